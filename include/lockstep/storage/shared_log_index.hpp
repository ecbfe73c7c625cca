// Knows the live records of a shared log: those that hold the head or a current entry of a group. Pure. It learns of a
// record only once that is durable, so every record in the index survives a crash.
#pragma once

#include <lockstep/storage/shared_log_format.hpp>
#include <lockstep/storage/shared_log_space.hpp>
#include <lockstep/storage/shared_log_summary.hpp>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

namespace lockstep::storage::detail {

/// Includes both ends.
struct entry_range {
    log_index first{1};
    log_index last{};

    bool is_empty() const noexcept { return first > last; }
};

/// The live records of one group. It reports each change of them to the space.
class group_index {
public:
    /// A record, and the last of its entries that is current.
    struct holder {
        stored_place place;
        log_index last;
    };

    explicit group_index(shared_log_space& space) : space_(space) {}

    /// Takes an append, a reset or a drop. The head tells which entries end.
    void write(const group_record& record) {
        release_head();
        cut_after(record.first() - 1);
        cut_through(record.head.base.index);
        set_head(record);
        record.for_each_entry([&](const group_entry& e) { add_entries({e.index, e.term}, {record.place, e.index}); });
    }

    /// The two steps that also build a recovered group. The entries come in ascending order, and have one term.
    void set_head(const group_record& record) {
        serial_ = record.serial;
        head_ = record.head;
        if (record.count != 0) return;
        bare_head_ = record.place;
        hold(record.place);
    }
    void add_entries(log_run run, holder in) {
        if (runs_.empty() || runs_.back().term != run.term) runs_.push_back(run);
        if (extents_.empty() || extents_.back().slot != in.place.slot) {
            extents_.push_back({in.place.slot, in.place.bytes});
            hold(in.place);
        }
        extents_.back().last = low_bits(in.last);
    }

    /// Lets a copy replace its original. Precondition: the original is live.
    void move_to(const group_record& copy) {
        log_slot& slot = copy.count == 0 ? bare_head_.value().slot : extents_.at(extent_of(first_kept(copy))).slot;
        release({slot, copy.place.bytes});
        hold(copy.place);
        slot = copy.place.slot;
    }

    void release_all() {
        release_head();
        cut_through(head_.last);
    }

    bool is_live(const group_record& record) const {
        if (record.count == 0) return bare_head_ && bare_head_->slot == record.place.slot;
        const std::optional<holder> found = holder_of(first_kept(record));
        return found && found->place.slot == record.place.slot;
    }

    std::optional<holder> holder_of(log_index entry) const {
        if (entry <= head_.base.index || entry > head_.last) return std::nullopt;
        const extent& found = extents_[extent_of(entry)];
        return holder{found.place(), last_of(found)};
    }

    /// The entries from the first to the last that these slots hold. Nothing if they hold no live record.
    std::optional<entry_range> entries_in(slot_range slots) const {
        std::optional<entry_range> found;
        log_index first = head_.base.index + 1;
        for (const extent& e : extents_) {
            if (slots.contains(e.slot)) found = entry_range{found ? found->first : first, last_of(e)};
            first = last_of(e) + 1;
        }
        if (!found && bare_head_ && slots.contains(bare_head_->slot)) return entry_range{};
        return found;
    }

    log_slot serial() const noexcept { return serial_; }
    const group_head& head() const noexcept { return head_; }
    recovered_log describe() const { return {head_.term, head_.voted_for, head_.base, runs_, head_.last, 0}; }
    std::uint64_t live_bytes() const noexcept { return live_bytes_; }

private:
    /// The current entries of one record. They follow those of the extent before. A host may have millions of extents.
    struct extent {
        log_slot slot;
        std::uint32_t bytes = 0;
        std::uint32_t last = 0;  ///< the low bits of an index, which is at most group_entries_max after the base

        stored_place place() const noexcept { return {slot, bytes}; }
    };
    static_assert(sizeof(extent) == 16);

    static std::uint32_t low_bits(log_index index) noexcept { return static_cast<std::uint32_t>(index.value); }
    log_index last_of(const extent& e) const noexcept {
        return head_.base.index + std::uint32_t{e.last - low_bits(head_.base.index)};
    }
    std::size_t extent_of(log_index entry) const {
        const auto found = std::ranges::partition_point(extents_, [&](const extent& e) { return last_of(e) < entry; });
        return static_cast<std::size_t>(found - extents_.begin());
    }
    /// If a record has any current entry, then this is the first.
    log_index first_kept(const group_record& record) const { return std::max(record.first(), head_.base.index + 1); }

    void cut_after(log_index last) {
        if (last >= head_.last) return;
        const std::size_t kept = last <= head_.base.index ? 0 : extent_of(last) + 1;
        for (; extents_.size() > kept; extents_.pop_back()) release(extents_.back().place());
        if (!extents_.empty()) extents_.back().last = low_bits(last);
        std::erase_if(runs_, [&](const log_run& run) { return run.first > last; });
    }

    void cut_through(log_index base) {
        for (; !extents_.empty() && last_of(extents_.front()) <= base; extents_.pop_front())
            release(extents_.front().place());
        if (extents_.empty()) return runs_.clear();
        const auto second = std::ranges::upper_bound(runs_, base + 1, {}, &log_run::first);
        runs_.erase(runs_.begin(), second - 1);
        runs_.front().first = base + 1;
    }

    void release_head() {
        if (bare_head_) release(*bare_head_);
        bare_head_.reset();
    }
    void hold(stored_place record) {
        space_.hold(record);
        live_bytes_ += record.bytes;
    }
    void release(stored_place record) {
        space_.release(record);
        live_bytes_ -= record.bytes;
    }

    shared_log_space& space_;
    group_head head_;
    log_slot serial_;                        ///< of the newest record
    std::optional<stored_place> bare_head_;  ///< the newest record, if it has no entries; else the last extent is that
    std::deque<extent> extents_;
    std::vector<log_run> runs_;
    std::uint64_t live_bytes_ = 0;
};

class shared_log_index {
public:
    explicit shared_log_index(std::uint64_t piece_bytes) : space_(piece_bytes) {}
    shared_log_index(const shared_log_index&) = delete;
    shared_log_index& operator=(const shared_log_index&) = delete;

    /// Takes the next record of the inner log. Precondition: it is durable.
    void apply(const group_record& record) {
        space_.add(record.place);
        if (record.kind == group_record_kind::erasure) erase(record.group);
        else if (record.is_copy()) groups_.at(record.group).move_to(record);
        else find_or_add(record.group).write(record);
    }

    bool is_live(const group_record& record) const {
        const group_index* const group = find(record.group);
        return group != nullptr && group->is_live(record);
    }
    std::optional<group_index::holder> holder_of(group_id id, log_index entry) const {
        const group_index* const group = find(id);
        return group != nullptr ? group->holder_of(entry) : std::nullopt;
    }

    log_summary summary() const {
        log_summary all{{log_slot(1), space_.last()}};
        for (const auto& [id, group] : groups_) all.owners.push_back({id, group.serial()});
        return all;
    }

    const group_index* find(group_id id) const {
        const auto found = groups_.find(id);
        return found == groups_.end() ? nullptr : &found->second;
    }
    group_index& find_or_add(group_id id) { return groups_.try_emplace(id, space_).first->second; }
    const std::map<group_id, group_index>& groups() const noexcept { return groups_; }
    shared_log_space& space() noexcept { return space_; }

private:
    /// The erasure itself is never live. The records that it hides are all before it, so they leave the log first.
    void erase(group_id id) {
        find_or_add(id).release_all();
        groups_.erase(id);
    }

    shared_log_space space_;
    std::map<group_id, group_index> groups_;
};

}  // namespace lockstep::storage::detail
