// Decides which paths are scanned after a step of folder_writer, and which barriers wait for these scans. Does no I/O.
// edit_flushes.hpp explains barrier generations.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/mirror/local/time_grain.hpp>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

namespace lockstep {

/// `Context` is a mirror_context.
template <class Context>
class step_scans {
    using kind = sync::disk_action::kind;

public:
    explicit step_scans(Context& context) : context_(context) {}

    /// Call before a batch is planned.
    void batch_begins() noexcept { generation_ = context_.generation; }

    /// The barrier generation for an edit that a batch uncovers. The edit may be old, so all open barriers must wait.
    std::uint64_t oldest_waited_for() const {
        return std::min(generation_, context_.flushes.oldest().value_or(generation_));
    }

    /// Scans a place where the disk may differ from the local tree.
    void scan(sync::scan_target target) { context_.scans.add(std::move(target), generation_); }
    /// Like scan(), but all open barriers wait, since the scan may find a user's edit.
    void scan_for_edit(sync::scan_target target) { context_.scans.add(std::move(target), oldest_waited_for()); }

    /// Call when a step has succeeded, and `local` has its result.
    void done(const sync::disk_action& step, const sync::disk_outcome& outcome, const sync::local_tree& local) {
        const std::string& path = step.to_path.empty() ? step.path : step.to_path;
        // The scan of a new or moved directory also adds watches under its new path.
        if (step.record.type == folder::entry_type::directory) {
            if (step.what == kind::move) scan_for_edit({.path = path, .deep = true});
            else if (step.what == kind::make_directory) scan({.path = path, .deep = true});
        }
        // The other hard links of the file now have these attributes too.
        if (step.what == kind::set_attributes && outcome.record.disk.links > 1)
            for (auto& other : local.other_paths_of(outcome.record)) scan({.path = std::move(other)});
        scan_own_path(step.what, path, outcome);
    }

    /// Call when a step found that the disk differs from the local tree.
    void found_difference(const sync::disk_action& step, error_code why) {
        // The directory itself is as expected. A scan looks at few directories, but lists many.
        if (step.what == kind::remove_directory && why == errc::not_empty)
            return scan({.path = step.path, .inside = true});
        for (const auto& path : {step.path, step.to_path})
            if (!path.empty()) scan({.path = path});
        if (step.what == kind::remove_directory) scan({.path = step.path, .inside = true});
        if (step.parent) scan({.path = sync::split_path(step.to_path.empty() ? step.path : step.to_path).parent});
    }

private:
    /// Scans the file of a step if a user has changed it, or if its timestamps could hide such a change. Trusted ones
    /// can still hide a `setfacl` in the clock tick in which this node has set the attributes.
    void scan_own_path(kind what, const std::string& path, const sync::disk_outcome& outcome) {
        const bool changed = outcome.scan_again;
        if (!changed && outcome.record.stamps_trusted && what != kind::set_attributes) return;
        if (what == kind::confirm && outcome.record.maybe_open) {
            // A program may have the file open. The delay keeps the file from being read after every write.
            context_.scan_after(context_.options.open_file_interval, {.path = path}, generation_);
        } else if (what == kind::confirm && changed) {
            // This node has not moved the file, so the watcher has told each open barrier about the edits before it.
            scan({.path = path});
        } else if (changed || what == kind::move) {
            // The watcher reports an edit just before this node's rename only under the old path.
            scan_for_edit({.path = path});
        } else if (what != kind::park && !path.empty()) {
            const auto until_ns = sync::until_stamps_reveal_writes(outcome.record.disk, context_.fs.clock_ns(),
                                                                   sync::scan_request{}.racy_ns);
            context_.scan_after(sync::rescan_delay(until_ns, context_.options.racy), {.path = path}, generation_);
        }
    }

    Context& context_;
    std::uint64_t generation_ = 1;  ///< the barrier generation when the last batch began
};

}  // namespace lockstep
