// Keeps a node from sending a command that the other members cannot read, because its program has changed the command
// under the same version. Pure.
#pragma once

#include <lockstep/cluster/machine/command_format.hpp>
#include <lockstep/cluster/machine/machine_state.hpp>

#include <algorithm>
#include <cstdint>
#include <ranges>
#include <string>
#include <utility>

namespace lockstep {

/// Leaves out a version in which serialize() throws.
inline command_shapes shapes_of(const machine_kind& kind) {
    command_shapes shapes;
    for (std::uint32_t i = 0; kind.shape && i < std::min(kind.version, shaped_versions_max); ++i) {
        const std::uint32_t version = i == 0 ? 1 : kind.version - (i - 1);
        run_guarded([&] { shapes.emplace(version, kind.shape(version)); });
    }
    if (kind.has_time) shapes[timed_shape_version];
    return shapes;
}

class shape_gate {
public:
    enum class verdict : std::uint8_t { send, wait, refuse };

    explicit shape_gate(const machine_kind& kind) : own_(shapes_of(kind)), keeps_to_(kind.keeps_to) {
        if (kind.former_shape == nullptr) return;
        for (const std::uint32_t version : own_ | std::views::keys)
            if (version != timed_shape_version)
                run_guarded([&] { former_.emplace(version, kind.former_shape(version)); });
    }

    const command_shapes& own() const noexcept { return own_; }
    void set_agreed(const command_shapes& agreed) {
        agreed_ = agreed;
        for (const auto& [version, former] : former_)
            if (agreed.contains(version) && agreed.at(version) == former) agreed_[version] = own_.at(version);
        has_marks_ = true;
        is_open_ = std::ranges::all_of(own_, [&](const auto& mine) {
            return agreed_.contains(mine.first) && agreed_.at(mine.first) == mine.second;
        });
    }

    /// Whether the log has a mark. Commands of the kind `in_term` follow the first one.
    bool has_marks() const noexcept { return has_marks_; }

    /// Whether all commands may be sent, without a call of judge().
    bool is_open() const noexcept { return is_open_; }
    /// `payload` is an encoded machine_command. `may_wait` says that members may be about to tell their shapes.
    verdict judge(const shared_bytes& payload, bool may_wait) {
        const machine_command c = *decode_machine_command(payload);
        if (c.kind == machine_command::what::open_session || !own_.contains(c.version)) return verdict::send;
        if (!agreed_.contains(c.version)) return may_wait ? verdict::wait : verdict::send;
        if (fits(c, agreed_.at(c.version))) return verdict::send;
        if (may_wait) return verdict::wait;
        refused_version_ = c.version;
        return verdict::refuse;
    }

    /// The version of the last refused command; 0 if there is none.
    std::uint32_t refused_version() const noexcept { return refused_version_; }
    /// The lowest version in which this node cannot read the others' commands; 0 if there is none.
    std::uint32_t conflicting_version() const {
        for (const auto& [version, shape] : own_)
            if (agreed_.contains(version) && shapes_conflict(shape, agreed_.at(version))) return version;
        return 0;
    }
    static std::string advice(std::uint32_t version) {
        return "This program's command of version " + std::to_string(version) +
               " differs from that of other members: raise `version`, and keep the bytes of older versions as they "
               "were";
    }

private:
    bool fits(const machine_command& c, const command_shape& agreed) const {
        const command_shape& mine = own_.at(c.version);
        if (mine == agreed) return true;
        if (shapes_conflict(mine, agreed)) return false;
        bool is_known = false;
        run_guarded([&] { is_known = keeps_to_(agreed, c.bytes, c.version); });
        return is_known;
    }

    command_shapes own_;
    command_shapes former_;  ///< count as `own_`, since they stay agreed until all members have left release 0.6
    decltype(machine_kind::keeps_to) keeps_to_;
    command_shapes agreed_;
    bool has_marks_ = false;
    bool is_open_ = true;  ///< before the first mark, no shapes are known
    std::uint32_t refused_version_ = 0;
};

}  // namespace lockstep
