// The warning of a machine that uses class versions. cereal always writes those of its own program.
#pragma once

#include <lockstep/cluster/machine/any_machine.hpp>

namespace lockstep {

class class_version_warning {
public:
    static constexpr const char* text =
        "the machine uses a cereal class version (CEREAL_CLASS_VERSION), which cannot serve an upgrade node by node: "
        "old nodes get the new fields too, and stop. Raise the machine's `version`, and test ar.version() instead";

    explicit class_version_warning(const machine_kind& kind) noexcept : is_due_(kind.has_class_versions) {}

    /// Whether to warn now. Returns true at most once.
    bool take() {
        if (is_taken_) return false;
        is_taken_ = is_due_();
        return is_taken_;
    }

private:
    bool (*is_due_)();
    bool is_taken_ = false;
};

}  // namespace lockstep
