// Finds the changes that have arrived on this disk, by comparing the local tree with its last copy. Every scan and
// every write ends in that tree, so no kind of change needs code of its own, and none waits for another. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/local/tree_difference.hpp>
#include <lockstep/folder/node/report/folder_authors.hpp>
#include <lockstep/folder/node/report/folder_change_queue.hpp>
#include <lockstep/folder/tree/conflict_mark.hpp>

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep {

/// A node creates its feed for the first reader. Lifetime: `committed` must outlive the feed.
class folder_change_feed {
public:
    folder_change_feed(const folder::tree& committed, std::uint64_t random) : committed_(committed), queue_(random) {}

    folder_change_queue& queue() noexcept { return queue_; }

    /// Call after each command that has changed the committed tree.
    void applied(log_index index, node_id author, const std::vector<entry_id>& touched) {
        authors_.applied(index, author, touched, committed_);
    }

    /// Queues the changes since the last call. The first call only takes note of the tree. The entries `made_up` have
    /// names that are not on the disk (edit_tracker::made_up_names), so they count as absent.
    void look_at(sync::local_tree disk, const std::set<entry_id>& made_up, node_id self) {
        self_ = self;
        for (const entry_id id : made_up) {
            record hidden = *disk.find(id);
            hidden.parked = true;
            disk.put(hidden);
        }
        if (!reported_) reported_ = disk;
        if (auto steps = sync::tree_difference::between(*reported_, disk, folder_change_queue::changes_max))
            for (sync::path_step& step : *steps) queue_.add(describe(std::move(step), disk));
        else queue_.add_gap();
        reported_ = std::move(disk);
    }

private:
    using record = sync::local_record;

    folder_change describe(sync::path_step step, const sync::local_tree& disk) const {
        const sync::known_record old = reported_->find(step.entry);
        const sync::known_record now = disk.find(step.entry);
        folder_change change{.path = std::move(step.path), .from = std::move(step.from)};
        switch (step.what) {
            case sync::path_step::kind::write:
                change.what = folder_change::kind::written;
                change.author = author_of_write(old, *now);
                break;
            case sync::path_step::kind::move:
                change.what = folder_change::kind::moved;
                change.author = author_of_place(old, *now);
                break;
            case sync::path_step::kind::remove:
                change.what = folder_change::kind::removed;
                change.author = now ? author_of_place(old, *now) : author_of_removal(*old);
                break;
        }
        const std::string_view name = std::string_view(change.path).substr(change.path.rfind('/') + 1);
        change.conflict_copy = folder::conflict_mark_of(name).has_value();
        return change;
    }

    // An edit on this disk changes its record at once, and gets a version only when it is committed.

    node_id author_of(folder::version version) const {
        return version == folder::version{} ? self_ : authors_.of(version);
    }
    node_id author_of_write(const sync::known_record& old, const record& now) const {
        if (old && sync::same_content(*old, now)) return author_of_place(old, now);
        return old && old->content_version == now.content_version ? self_ : author_of(now.content_version);
    }
    node_id author_of_place(const sync::known_record& old, const record& now) const {
        const bool is_own = old && old->where != now.where && old->placement_version == now.placement_version;
        return is_own ? self_ : author_of(now.placement_version);
    }
    node_id author_of_removal(const record& old) const {
        const bool is_own = committed_.find(old.id) || old.placement_version == folder::version{};
        return authors_.of_removal(old.id).value_or(is_own ? self_ : no_node);
    }

    const folder::tree& committed_;
    node_id self_;
    folder_authors authors_;
    std::optional<sync::local_tree> reported_;  ///< the directory as the queued changes describe it
    folder_change_queue queue_;
};

}  // namespace lockstep
