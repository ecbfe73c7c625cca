// The shapes of the user's command that the members have told, and those that the cluster has agreed on. Only log
// entries change the table, so it is equal on every node at every index. Pure.
#pragma once

#include <lockstep/cluster/machine/mark_format.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

namespace lockstep {

class shape_table {
public:
    /// A majority of the members sets the first shape of a version. It takes all of them to change it.
    const command_shapes& agreed() const noexcept { return agreed_; }
    /// Whether `node` is a member, and has not told these shapes last.
    bool lacks(node_id node, const command_shapes& shapes) const {
        return told_.contains(node) && told_.at(node) != shapes;
    }

    void set_members(const std::set<node_id>& members) {
        std::erase_if(told_, [&](const auto& known) { return !members.contains(known.first); });
        for (const node_id member : members) told_[member];
        agree();
    }
    void take(const log_mark& mark) {
        if (!lacks(mark.member, mark.shapes)) return;
        told_[mark.member] = mark.shapes;
        agree();
    }

    void append_to(byte_buffer& to) const {
        append_shapes(to, agreed_);
        for (const auto& [member, shapes] : told_) {
            append_le(to, member.value);
            append_shapes(to, shapes);
        }
    }
    /// Reads all that is left.
    static shape_table read(byte_reader& from) {
        shape_table table;
        table.agreed_ = read_shapes(from);
        while (from.left() != 0) {
            const node_id member(from.number<std::uint64_t>());
            table.told_[member] = read_shapes(from);
        }
        return table;
    }

    /// Snapshots use the row of `no_node`, which is no member, for other numbers.
    static void append_extra_row(byte_buffer& to, const command_shapes& numbers) {
        if (numbers.empty()) return;
        append_le(to, no_node.value);
        append_shapes(to, numbers);
    }
    command_shapes take_extra_row() {
        auto row = told_.extract(no_node);
        return row ? std::move(row.mapped()) : command_shapes();
    }

private:
    /// Forgets the versions that no member tells any more.
    void agree() {
        const command_shapes before = std::exchange(agreed_, {});
        for (const auto& [member, shapes] : told_)
            for (const auto& [version, shape] : shapes) {
                const std::size_t needed = before.contains(version) ? told_.size() : told_.size() / 2 + 1;
                if (members_with(version, shape) >= needed) agreed_[version] = shape;
                else if (before.contains(version)) agreed_.emplace(version, before.at(version));
            }
    }
    std::size_t members_with(std::uint32_t version, const command_shape& shape) const {
        return static_cast<std::size_t>(std::ranges::count_if(told_, [&](const auto& known) {
            return known.second.contains(version) && known.second.at(version) == shape;
        }));
    }

    std::map<node_id, command_shapes> told_;  ///< has all members
    command_shapes agreed_;
};

}  // namespace lockstep
