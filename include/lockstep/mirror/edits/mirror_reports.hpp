// Messages about the replicated directory: that it is missing or back, that files in it are missing, that a move was
// undone, or that its file system stores coarse timestamps. Each is reported once. Does no I/O.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/folder/command.hpp>
#include <lockstep/folder/tree.hpp>
#include <lockstep/mirror/edits/edit_tracker.hpp>

#include <set>
#include <string>
#include <utility>

namespace lockstep {

class mirror_reports {
public:
    /// `root` is the native path of the replicated directory.
    mirror_reports(std::string root, unique_function<void(report)> observe)
        : root_(std::move(root)), observe_(std::move(observe)) {}

    /// Call when the directory cannot be read or written.
    void root_trouble(error_code why) {
        if (why == errc::too_many_open_files) {
            if (!std::exchange(told_no_files_, true))
                observe_({report::level::error, root_ + ": " + why.message() +
                                                    ": replication is slowed down. Raise the limit of open files"});
        } else if (why == errc::foreign_owner) {
            if (!std::exchange(told_missing_, true))
                observe_({report::level::error, root_ + "/.lockstep belongs to another user. Until it is the node's "
                                                        "own again, nothing is read or written in the directory"});
        } else if (!std::exchange(told_missing_, true)) {
            observe_({report::level::error, root_ + ": the directory or its marker file .lockstep/marker is missing (" +
                                                why.message() +
                                                "). Is its disk mounted? Until both are back, nothing is read or "
                                                "written there"});
        }
    }
    /// Call after each successful scan. Reports that the replicated directory is back, if it was missing.
    void root_read() {
        if (std::exchange(told_missing_, false))
            observe_({report::level::info, root_ + ": the directory is back, and replication resumes"});
    }

    /// Reports, once per volume (mounted file system), that it stores timestamps in whole seconds.
    void coarse(const std::set<std::string>& volumes) {
        for (const std::string& volume : volumes)
            if (told_coarse_.insert(volume).second)
                observe_(
                    {report::level::info, root_ + (volume.empty() ? "" : "/" + volume) +
                                              ": its file system keeps times in whole seconds, so two saves can have "
                                              "the same timestamp. This node therefore reads each changed file again "
                                              "after two seconds, or at once for a barrier. No action is needed"});
    }

    /// Reports files and directories that went missing without evidence of a removal, and those that have reappeared.
    void held(sync::edit_tracker& tracker) {
        for (const auto& held : tracker.take_newly_held())
            observe_({report::level::warning, held.path + ": " + sync::explain(held)});
        for (const auto& found : tracker.take_found_again())
            observe_({report::level::info, found.path + " is no longer missing"});
    }

    /// Call when the cluster refused a move. Warns if the move would have made paths too long or too deep. Other
    /// refusals are ordinary conflicts with another node's edit, and are not reported here.
    void refused_move(const folder::command& move, const folder::tree& committed) {
        const folder::entry* const e = committed.find(move.entry);
        const bool is_too_long = e && e->placement_version == move.placement_base &&
                                 committed.is_directory(move.where.parent) &&
                                 !committed.is_ancestor(move.entry, move.where.parent);
        if (!is_too_long) return;
        observe_({report::level::warning, move.path + ": moved back to " + *committed.path_of(move.entry) +
                                              ", because the move would make paths too long or too deep"});
    }

private:
    std::string root_;
    unique_function<void(report)> observe_;
    bool told_no_files_ = false;
    bool told_missing_ = false;          ///< the root was reported as missing, and not yet as back
    std::set<std::string> told_coarse_;  ///< volumes that coarse() has reported
};

}  // namespace lockstep
