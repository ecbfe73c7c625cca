// Tells which trees and contents the history of each node must have, given its limits, the purges and its faults.
// That is part of the exact result, so a run with overlapping faults demands none of them.
// Source: docs/internals/decisions/0029-history.md, "What is kept".
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/core/tunables.hpp>
#include <sim/faults/fault_log.hpp>
#include <sim/folder/checkers/committed_past.hpp>

#include <lockstep/folder/history/segment.hpp>

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <utility>

namespace lockstep::sim {

/// All arguments must outlive it.
class owed_history final : public checker {
public:
    owed_history(const world& w, const tunables& tuned, const fault_log& faults)
        : world_(w), tuned_(tuned), faults_(faults) {}

    void watch(machine& m) { nodes_[m.id()].box = &m; }

    /// Call after each entry that a node applies. Its log begins after `log_base`.
    void applied(node_id node, log_index index, const folder::tree& tree, log_index log_base) {
        if (past_.add(index, tree))
            for (auto& [id, each] : nodes_) each.committed_at[index] = each.age_clock();
        node_past& own = nodes_.at(node);
        if (lacks_room(node)) own.got_when_full.insert(index);
        else own.may_lack_records = false;
        own.recorded.insert(index);
        own.applied = index;
        own.durable = std::max(own.durable, log_base);
    }

    /// Call when a node's process starts.
    void started(node_id node) {
        node_past& own = nodes_.at(node);
        ++own.starts;
        const bool is_replaced = std::exchange(own.wipes, own.box->counts().wiped) != own.box->counts().wiped;
        // Excuse: "A disk that is full, damaged or replaced can cost a node its old versions."
        if (is_replaced || own.may_lack_records) own.durable = {};
        // Excuse: "A node that crashes and then needs a snapshot has a gap in its history, which can include its last edits"
        own.recorded.erase(own.recorded.upper_bound(own.durable), own.recorded.end());
        const inode_ptr file = own.box->disk().find(own.box->options().state + "/history/gap");
        if (const auto gap = file ? history::segment::open(file->content) : std::nullopt; gap && gap->head().gap_from)
            std::erase_if(own.recorded,
                          [&](log_index i) { return *gap->head().gap_from < i && i <= gap->head().gap_to; });
    }

    void after_event(world&) override {
        for (auto& [id, own] : nodes_) {
            const std::int64_t minute = duration(own.box->clock().wall_ns()) / std::chrono::minutes(1);
            first_minute_ = std::min(first_minute_, minute);
            last_minute_ = std::max(last_minute_, minute);
            if (!lacks_room(id)) continue;
            own.may_lack_records = true;
            for (log_index i = std::max(own.applied, own.full_up_to) + 1; i <= past_.newest(); ++i)
                own.got_when_full.insert(i);
            own.full_up_to = past_.newest();
        }
    }

    const committed_past& past() const noexcept { return past_; }
    machine& machine_of(node_id node) const { return *nodes_.at(node).box; }

    /// Whether the node can tell the paths of the files at this index.
    bool has_record(node_id node, log_index index) const {
        constexpr std::uint64_t bytes_dropped_at_once = 4096;
        if (!nodes_.at(node).recorded.contains(index)) return false;
        if (!is_younger(node, index, std::max(tuned_.node.history.age, records_age_min))) return false;
        const std::uint64_t limit = tuned_.history_bytes_max;
        return limit == 0 || past_.record_bytes_after(index) + bytes_dropped_at_once <= limit / 2;
    }

    bool owes_tree(node_id node, log_index index) const {
        return !tuned_.overlapping_faults && has_record(node, index);
    }

    /// Precondition: `file` is in the tree of `index`.
    bool owes_content(node_id node, log_index index, const folder::entry& file) const {
        const node_past& own = nodes_.at(node);
        const log_index ended = past_.end_of(file);
        if (!owes_tree(node, index)) return false;
        // Excuse: "A disk that is full, damaged or replaced can cost a node its old versions."
        if (own.got_when_full.contains(file.content_version) || ended <= own.full_up_to) return false;
        if (ended == committed_past::not_yet) return true;
        if (!is_younger(node, ended, tuned_.node.history.age) || !fits_limit(index)) return false;
        // A purge takes a content from all files that had it.
        const auto is_equal = [&](const committed_past::version& v) { return v.file.hash == file.hash; };
        return std::ranges::none_of(past_.files(), [&](const auto& other) {
            return std::ranges::any_of(other.second.versions, is_equal) && may_be_purged(node, index, other.first);
        });
    }

    /// Whether the node owes a content that was committed at `index`.
    bool owes_version(node_id node, log_index index) const {
        if (!owes_tree(node, index)) return false;
        bool is_owed = false;
        past_.tree_at(index).for_each([&](const folder::entry& e) {
            if (e.content_version == index && e.size != 0 && owes_content(node, index, e)) is_owed = true;
        });
        return is_owed;
    }

    /// Whether a purge after `index` may have taken the former versions of this file from the node.
    // Excuse: "A node does not know which names its files had in a gap"
    bool may_be_purged(node_id node, log_index index, entry_id file) const {
        const std::set<log_index>& recorded = nodes_.at(node).recorded;
        return std::ranges::any_of(past_.purges(), [&](const folder::purge& purge) {
            if (purge.index <= index) return false;
            const auto next = recorded.lower_bound(purge.index);
            const log_index known = next == recorded.end() ? past_.newest() : *next;
            // A concurrent edit may have brought the file back since.
            const auto is_removed_in_gap = [&](const committed_past::version& v) {
                return v.ended <= known && !recorded.contains(v.ended) && !past_.tree_at(v.ended).find(file);
            };
            return std::ranges::any_of(past_.files().at(file).versions, is_removed_in_gap) ||
                   past_.named_by(purge, known).contains(file);
        });
    }

private:
    /// The list of edits is kept for this long, even if old versions expire earlier.
    static constexpr duration records_age_min = std::chrono::hours(1);
    static constexpr duration tick_max = std::chrono::milliseconds(20);

    /// An upper bound, with the list of chunks.
    static std::uint64_t stored_bytes(const folder::entry& file, const content::chunking& cuts) {
        constexpr std::uint64_t bytes_per_chunk = 128;
        return file.size + (file.manifest.empty() ? 1 : file.size / cuts.min + 3) * bytes_per_chunk;
    }

    struct node_past {
        machine* box = nullptr;
        std::set<log_index> recorded;  ///< the applied entries, without those whose records a fault may have taken
        std::set<log_index> got_when_full;
        log_index applied, durable, full_up_to;
        std::map<log_index, time_point> committed_at;  ///< by age_clock()
        std::uint64_t starts = 0, wipes = 0;
        bool may_lack_records = false;  ///< a full disk may have taken a snapshot, but not the records before it

        /// A start cannot know for how long the node was down, and counts up to a day.
        time_point age_clock() const { return box->clock().now() + std::chrono::days(starts); }
    };

    bool lacks_room(node_id node) const {
        return faults_.troubles(node, world_.now() - room_noticed_within, {fault_kind::full});
    }

    bool is_younger(node_id node, log_index index, duration age) const {
        const node_past& own = nodes_.at(node);
        return own.age_clock() - own.committed_at.at(index) + tick_max < age;
    }

    /// Whether the limit holds the records, the versions that ended after `index`, and all that may rank above these.
    /// Those are the last version of a removed file, and one version of each file for each full minute.
    bool fits_limit(log_index index) const {
        if (tuned_.history_bytes_max == 0) return true;
        const auto minutes = static_cast<std::uint64_t>(last_minute_ - first_minute_ + 1);
        std::uint64_t bytes = past_.record_bytes_after({});
        for (const auto& [id, file] : past_.files()) {
            std::uint64_t older = 0, largest = 0;
            for (const committed_past::version& v : file.versions) {
                if (v.ended == committed_past::not_yet) continue;
                const std::uint64_t size = stored_bytes(v.file, tuned_.node.cuts);
                (v.ended > index ? bytes : older) += size;
                largest = std::max(largest, size);
            }
            bytes += std::min(older, largest * (file.removed() == committed_past::not_yet ? minutes : minutes + 1));
        }
        return bytes <= tuned_.history_bytes_max;
    }

    const world& world_;
    const tunables& tuned_;
    const fault_log& faults_;
    committed_past past_;
    std::map<node_id, node_past> nodes_;
    std::int64_t first_minute_ = INT64_MAX, last_minute_ = 0;  ///< that any wall clock has shown
};

}  // namespace lockstep::sim
