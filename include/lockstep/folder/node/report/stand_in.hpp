// Decides whether a node can stand in for another one of its kind. The rules for users: docs/operating/containers.md.
//
// A node must have caught up since it was last out of touch. Later edits that are on their way do not count, or else
// each large file would make all nodes unready.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/member/changes/awaited_role.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

namespace lockstep {

/// `Member` is a lockstep::member, and `Condition` a node_condition. Runs on the event loop.
/// Lifetime: the arguments must outlive this object.
template <class Member, class Condition>
class stand_in {
public:
    stand_in(Member& member, const Condition& node) : member_(member), node_(node) {
        static_assert(detail::offers_core<Member> && detail::offers_log<Member> && detail::offers_peers<Member> &&
                      detail::offers_storage<Member>);
    }

    /// Call in each turn of the member.
    void turn() {
        // A start has its own read barrier, which holds until the node loses touch.
        if (!node_.works()) needed_ = member_.log().applied_index();
        has_had_leader_ = has_had_leader_ || member_.leader() != no_node;
        if (has_had_leader_ && !is_reader() && is_out_of_touch()) {
            stage_ = stage::doubtful;
            question_.begin_anew();
        } else if (misses_files() && stage_ >= stage::writing) {
            stage_ = stage::writing;  // a disk that returns lacks the edits since it left
            needed_ = std::max(needed_, member_.log().applied_index());
        }
    }

    /// Call about once a second.
    void check() {
        if (!node_.works()) return;
        if (stage_ == stage::doubtful && !is_out_of_touch()) ask_leader();
        if (stage_ != stage::writing || misses_files()) return;
        const std::optional<log_index> whole_at = node_.mirror() ? node_.mirror()->whole_at() : needed_;
        if (!whole_at) return;
        needed_ = std::max(needed_, *whole_at);
        if (has_written()) stage_ = stage::current;
    }

    /// The end of the sentence "this node waits for …". Empty if the node can stand in.
    std::string waits_for() const {
        if (!node_.works()) return "its start to end";
        if (!is_reader() && member_.leader() == no_node) return "a leader";
        if (node_.mirror() && node_.mirror()->is_taking()) return "its first copy";
        if (misses_files()) return "the files that are missing here";
        if (!is_reader() && node_.tree.spares().damaged().count != 0) return "the repair of its damaged files";
        if (stage_ != stage::current) return "the edits that it has missed";
        return awaited_role(member_.core()->committed_configuration().value, member_.id(),
                            member_.records().identity().disk, node_.options.cluster.size());
    }

private:
    enum class stage : std::uint8_t { doubtful, asking, writing, current };

    bool is_reader() const { return member_.kind() == member_kind::reader; }

    bool misses_files() const {
        return node_.mirror() && (node_.mirror()->root_missing() || !node_.mirror()->tracker().held().empty());
    }

    bool is_out_of_touch() const {
        const bool is_passed_over =
            member_.kind() == member_kind::data && !member_.is_leader() && member_.relies_on_witness();
        return member_.leader() == no_node || node_.tree.is_catching_up() || node_.disk_trouble() || is_passed_over;
    }

    void ask_leader() {
        stage_ = stage::asking;
        member_.read_barrier(question_.guard([this](bool is_confirmed, log_index index) {
            stage_ = is_confirmed ? stage::writing : stage::doubtful;
            needed_ = index;
        }));
    }

    /// A path that waits for a person does not count, as long as the node has its content. But a reader must not
    /// serve requests while it lacks paths only because it cannot look their owners up.
    bool has_written() const {
        if (node_.synced_index() >= needed_) return true;
        if (is_reader() && node_.mirror() && node_.mirror()->obstacles().waits_for_lookups()) return false;
        return node_.mirror() && !node_.disk_trouble() && !node_.mirror()->obstacles().may_lack_content() &&
               !node_.finally_unwritable_at(needed_).empty();
    }

    Member& member_;
    const Condition& node_;
    stage stage_ = stage::writing;
    log_index needed_;  ///< while writing: the disk must have all edits up to here
    bool has_had_leader_ = false;
    lifetime question_;
};

}  // namespace lockstep
