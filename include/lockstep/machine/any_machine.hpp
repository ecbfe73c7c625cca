// The user's machine behind a few virtual calls on bytes, so that a node is compiled once for all machines.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/machine/byte_pipes.hpp>
#include <lockstep/machine/command_shape.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

namespace lockstep {

/// Writes the state that a machine had when it was frozen. Shares nothing with the machine that is not immutable.
using frozen_machine = unique_function<void(byte_sink&, std::uint32_t version)>;

/// Every function may throw what the user's code throws.
class any_machine {
public:
    any_machine() = default;
    any_machine(const any_machine&) = delete;
    any_machine& operator=(const any_machine&) = delete;
    virtual ~any_machine() = default;

    virtual void apply(log_index index, const shared_bytes& command, std::uint32_t version, byte_sink& answer) = 0;
    /// 0 if the machine has no digest().
    virtual std::uint64_t digest() const = 0;
    virtual frozen_machine freeze() const = 0;
    /// Precondition: the machine is new.
    virtual void load(byte_source& from, std::uint32_t version) = 0;
    /// Points to the user's object.
    virtual const void* get() const noexcept = 0;
};

struct machine_kind {
    std::function<std::unique_ptr<any_machine>()> make;
    std::uint32_t version = 1;
    bool takes_bytes = false;  ///< its command is shared_bytes, so it can apply the log of a `replicated`
    /// May become true later, as more values are written. Any thread may call it.
    bool (*has_class_versions)() = [] { return false; };
    /// Both are from shape_archive, for the command. If they are null, no command is refused for its shape.
    command_shape (*shape)(std::uint32_t version) = nullptr;
    bool (*keeps_to)(const command_shape&, const shared_bytes& command, std::uint32_t version) = nullptr;
    /// Converts an answer to an older version, unless that loses a field. May be null.
    std::optional<shared_bytes> (*older_answer)(const shared_bytes&, std::uint32_t from, std::uint32_t to) = nullptr;
};

}  // namespace lockstep
