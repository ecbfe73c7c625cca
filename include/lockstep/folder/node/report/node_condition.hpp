// The condition of a folder_node: whether it is ready, what it waits for, and which of its disks accepts no writes.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/errc.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/history/host.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/mirror/local/status.hpp>
#include <lockstep/folder/mirror/write/unwritable.hpp>
#include <lockstep/folder/node/options.hpp>
#include <lockstep/folder/node/status.hpp>
#include <lockstep/folder/node/top_condition.hpp>
#include <lockstep/folder/tree/path.hpp>
#include <lockstep/folder/tree/top_mode.hpp>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

namespace lockstep {

/// A node passes through the phases in this order. One that stops stays in its phase.
enum class folder_phase : std::uint8_t {
    starting,     ///< until this run's session is open; there is no mirror
    recovering,   ///< the mirror exists and collects hints, while recovery examines the directory
    replicating,  ///< the mirror scans and writes the directory
    witnessing,   ///< in place of the last two: a witness has no mirror
};

namespace detail {

/// `obstacle` names a path and what is wrong with it, or is empty.
inline std::string taking_text(const std::string& obstacle) {
    const std::string text = "this node is still taking the cluster's files, so edits made here go aside";
    return obstacle.empty() ? text : text + ". It waits for " + obstacle;
}

}  // namespace detail

/// A view of the parts of a node. Lifetime: the parts must outlive the view.
template <class Member, class Tree, class Recovery, class Mirror>
struct node_condition {
    static_assert(detail::offers_life_cycle<Member> && detail::offers_core<Member> && detail::offers_log<Member> &&
                  detail::offers_membership<Member> && detail::offers_storage<Member> &&
                  detail::offers_monitors<Member>);

    const node_options& options;
    const Member& member;
    const Tree& tree;
    const Recovery& recovery;
    const folder_phase& phase;
    const std::unique_ptr<Mirror>& owned_mirror;
    const detail::top_condition& top;

    /// Null until the node replicates.
    Mirror* mirror() const { return phase == folder_phase::replicating ? owned_mirror.get() : nullptr; }

    /// Whether the start is over.
    bool works() const { return phase >= folder_phase::replicating; }

    node_state state() const {
        if (member.life().stopped()) return node_state::stopped;
        if (member.disk().hangs()) return node_state::disk_failing;
        if (!member.core() && !member.records().waits_for_room())
            return member.members().is_open() ? node_state::waiting : node_state::starting;
        if (const error_code why = disk_trouble())
            return why == errc::no_space              ? node_state::disk_full
                   : why == errc::too_many_open_files ? node_state::too_many_open_files
                                                      : node_state::disk_failing;
        if (!works()) return recovery.error() ? node_state::root_missing : node_state::starting;
        if (mirror() && mirror()->root_missing()) return node_state::root_missing;
        return member.members().follows_only() ? node_state::following : node_state::ready;
    }

    /// The error that prevents writes to one of this node's disks, if any. A missing replicated directory does not
    /// count as a disk error.
    error_code disk_trouble() const {
        if (mirror() && mirror()->root_missing()) return {};
        if (member.records().waits_for_room()) return errc::no_space;
        const error_code why = mirror() ? mirror()->disk_trouble() : recovery.error();
        if (is_disk_trouble(why)) return why;
        return tree.is_full() ? tree.why_full() : error_code{};
    }

    /// What the node waits for, for messages. Empty if it waits for nothing.
    std::string waiting_for() const {
        if (member.disk().hangs()) return "the disk of " + hanging_path() + ", which hangs";
        if (!member.core()) return member.condition().waiting_for();
        if (member.records().waits_for_room()) return full_state();
        if (recovery.error()) return recovery.explain();
        if (tree.is_full()) return tree.explain_full();
        if (const error_code why = disk_trouble()) return "the disk of " + options.directory + ": " + why.message();
        if (tree.is_catching_up()) return "a snapshot from another node";
        if (auto why = member.condition().without_majority(); !why.empty()) return why;
        if (!works()) return member.leader() == no_node ? "a leader" : "the edits that it has missed";
        if (mirror() && mirror()->root_missing()) return "its directory, which is gone";
        return top.awaited();
    }

    /// Like waiting_for(), but also names the files that the node cannot read or that are held.
    std::string blocked_by() const {
        std::string why = waiting_for();
        return why.empty() && mirror() ? mirror()->edits_left_out().text() : why;
    }

    /// The log index up to which all edits have been written to this node's directory.
    log_index synced_index() const {
        const log_index applied = member.log().applied_index();
        if (!mirror()) return works() ? applied : log_index{};
        const auto first = mirror()->first_behind();
        const log_index written = first && *first <= applied ? *first - 1 : applied;
        const auto newest = top.is_replicated ? folder::top_of(tree.committed()) : std::nullopt;
        return newest && newest->number() != top.followed ? std::min(written, top.followed_at) : written;
    }

    /// Whether the top directory has a mode that is not committed yet. No flush of the mirror waits for that.
    bool has_top_edit() const { return top.has_edit; }

    /// Whether this node's directory has all edits up to `index` at, above and below `path`.
    bool has_written(log_index index, const std::string& path) const {
        if (synced_index() >= index) return true;
        return !path.empty() && mirror() && member.log().applied_index() >= index && mirror()->has_written(index, path);
    }

    /// Like synced_index(), but passes over the entries that wait for a person.
    history::arrivals arrived() const {
        if (!mirror()) return {};
        history::arrivals out{member.log().applied_index()};
        if (const auto first = mirror()->first_awaited(out.unwritten); first && *first <= out.index)
            out.index = *first - 1;
        return out;
    }

    std::vector<history::kept_file> kept_files() const {
        std::vector<history::kept_file> files;
        if (!mirror()) return files;
        mirror()->for_each_kept([&](const auto& item) {
            const std::string staging = folder::join(sync::control_directory, sync::staging_name);
            files.push_back({item.expected.hash, folder::join(folder::join(item.volume, staging), item.staged)});
        });
        return files;
    }

    /// Names the paths that this node cannot write without a user's help, for edits up to log index `index`. Empty if
    /// there are none. Only edits at, above or below `path` count.
    std::string unwritable_at(log_index index, const std::string& path = {}) const {
        if (tree.is_full() && index > synced_index()) return tree.explain_full();
        if (!top.obstacle.empty()) return "into a top directory that it cannot close: " + top.obstacle;
        if (mirror()) return mirror()->unwritable_at(index, path);
        if (member.records().waits_for_room()) return full_state();
        const error_code why = recovery.error();
        return is_disk_trouble(why) ? recovery.failed_path() + ": " + why.message() : std::string{};
    }
    /// Names the paths that remain unwritable once all other edits up to `index` are written. Empty until then.
    std::string finally_unwritable_at(log_index index, const std::string& path = {}) const {
        const bool is_blocked = !mirror() || tree.is_full() || !top.obstacle.empty();
        return is_blocked ? unwritable_at(index, path) : mirror()->finally_unwritable_at(index, path);
    }

    /// Why a barrier still waits for this node's own edits.
    std::string undecided() const {
        LOCKSTEP_ASSERT(phase == folder_phase::replicating);
        if (mirror()->is_taking()) return detail::taking_text(mirror()->obstacle_to_taking());
        const std::string text = "edits on this node are not committed yet";
        if (const auto why = mirror()->tracker().written_without_end(); !why.empty()) return text + ": " + why;
        if (member.leader() == no_node) return text + ": there is no leader";
        mirror_status status;
        mirror()->fill(status);
        if (status.large_edits == 0) return text;
        return text + ": still " + status.transfers.front().what + " " + status.transfers.front().path;
    }

private:
    /// The lanes `files` and `reads` work in both directories.
    std::string hanging_path() const {
        const auto& disk = member.disk();
        if (disk.hangs(lane::log) || disk.hangs(lane::chunks)) return state_path(options);
        if (disk.hangs(lane::scan) || disk.hangs(lane::large) || options.state_directory.empty())
            return options.directory;
        return options.directory + " or of " + options.state_directory;
    }
    std::string full_state() const {
        return "the disk of " + state_path(options) + ": " + make_error_code(errc::no_space).message();
    }
};

}  // namespace lockstep
