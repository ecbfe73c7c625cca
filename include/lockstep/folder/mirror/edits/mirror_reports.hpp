// Messages about the replicated directory: that it is missing, back or failing, that files in it are missing, that a
// move was undone, or that its file system stores coarse timestamps. Each is reported once. Does no I/O.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/local/callbacks.hpp>
#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <set>
#include <string>
#include <utility>

namespace lockstep {

class mirror_reports {
public:
    /// `root` is the native path of the replicated directory. Lifetime: `node` must outlive this object.
    mirror_reports(std::string root, const folder_mirror_callbacks& node) : root_(std::move(root)), node_(node) {}

    /// Call when the directory cannot be read or written.
    void root_trouble(error_code why) {
        if (why == errc::too_many_open_files) {
            if (!std::exchange(told_no_files_, true))
                node_.observe(
                    {report::level::error,
                     root_ + ": " + why.message() + ": replication is slowed down. Raise the limit of open files"});
        } else if (why == errc::foreign_owner) {
            if (!std::exchange(told_missing_, true))
                node_.observe(
                    {report::level::error,
                     root_ + "/.lockstep belongs to another user. Until it is the node's own again, nothing is read "
                             "or written in the directory"});
        } else if (!std::exchange(told_missing_, true)) {
            node_.observe({report::level::error,
                           root_ + ": the directory or its marker file .lockstep/marker is missing (" + why.message() +
                               "). Is its disk mounted? Until both are back, nothing is read or written there"});
        }
    }
    /// Stops the node. Call when a write has failed in a way that leaves durability unknown.
    void write_failed(const std::string& what, error_code why) const {
        node_.fatal("writing to " + root_ + " failed, this node stops (" + what + ": " + why.message() + ")");
    }
    /// Call with the result of a write to the journal. Any error but a full disk stops the node, and gives false.
    bool journal_goes_on(const result<>& written) const {
        if (written || written.error() == errc::no_space) return true;
        if (written.error() != errc::halted)
            node_.fatal("writing the journal failed, this node stops (" + written.error().message() + ")");
        return false;
    }
    /// Reports files that may be torn, and the versions that stay private since an edit has lost against them.
    void lost_edits(sync::edit_tracker& tracker) const {
        for (const std::string& path : tracker.take_torn())
            node_.observe({report::level::warning,
                           path + ": differs after a boot, and a power failure may have left it incomplete. The "
                                  "cluster's version keeps the name, and this one becomes a conflict copy"});
        for (const std::string& path : tracker.take_private_winners())
            node_.observe({report::level::warning,
                           path + ": kept private, because the edit made on this node has lost against this version. "
                                  "To publish it, change its mode"});
    }
    /// Call after each successful scan. Reports that the replicated directory is back, if it was missing.
    void root_read() {
        if (std::exchange(told_missing_, false))
            node_.observe({report::level::info, root_ + ": the directory is back, and replication resumes"});
    }

    /// Reports, once per volume (mounted file system), that it stores timestamps in whole seconds.
    void coarse(const std::set<std::string>& volumes) {
        for (const std::string& volume : volumes)
            if (told_coarse_.insert(volume).second)
                node_.observe(
                    {report::level::info, root_ + (volume.empty() ? "" : "/" + volume) +
                                              ": its file system keeps times in whole seconds, so two saves can have "
                                              "the same timestamp. This node therefore reads each changed file again "
                                              "after two seconds, or at once for a barrier. No action is needed"});
    }

    /// Reports files and directories that went missing without evidence of a removal, and those that have reappeared.
    void held(sync::edit_tracker& tracker) {
        for (const auto& held : tracker.take_newly_held())
            node_.observe({report::level::warning, held.path + ": " + sync::explain(held)});
        for (const auto& found : tracker.take_found_again())
            node_.observe({report::level::info, found.path + " is no longer missing"});
    }

    /// Call when the cluster refused a move. Warns if the move would have made paths too long or too deep. Other
    /// refusals are ordinary conflicts with another node's edit, and are not reported here.
    void refused_move(const folder::command& move, const folder::tree& committed) {
        const folder::entry* const e = committed.find(move.entry);
        const bool is_too_long = e && e->placement_version == move.placement_base &&
                                 committed.is_directory(move.where.parent) &&
                                 !committed.is_ancestor(move.entry, move.where.parent);
        if (!is_too_long) return;
        node_.observe({report::level::warning, move.path + ": moved back to " + *committed.path_of(move.entry) +
                                                   ", because the move would make paths too long or too deep"});
    }

private:
    std::string root_;
    const folder_mirror_callbacks& node_;
    bool told_no_files_ = false;
    bool told_missing_ = false;          ///< the root was reported as missing, and not yet as back
    std::set<std::string> told_coarse_;  ///< volumes that coarse() has reported
};

}  // namespace lockstep
