#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/parse_number.hpp>
#include <lockstep/folder/history/archive.hpp>

#include <algorithm>
#include <iterator>

namespace lockstep::history {
namespace detail {

inline constexpr std::string_view purged_prefix = "purged-";
inline constexpr const char* unfinished_name = "new";
inline constexpr const char* prepared_name = "gap";

/// Sorts like the number.
inline std::string segment_name(log_index first) {
    constexpr std::size_t digits = 20;
    const std::string number = std::to_string(first.value);
    return std::string(digits - number.size(), '0') + number;
}

inline std::size_t weight_of(const stored_record& r) noexcept { return std::max<std::size_t>(r.edits.size(), 1); }

/// A gap has the time of its installation, and a clock may have been ahead for a while. Later records know better.
inline std::vector<stored_record> with_rising_times(std::vector<stored_record> records) {
    for (std::size_t i = records.size(); i-- > 1;)
        records[i - 1].at.time_ms = std::min(records[i - 1].at.time_ms, records[i].at.time_ms);
    return records;
}

}  // namespace detail

/// Older segments are not checked: their heads come from the disk, and reading finds a break between them.
LOCKSTEP_DECL void archive::check_invariants() const {
    // The next write continues the last file at its end.
    LOCKSTEP_ASSERT(open_.has_value() == !stored_.empty());
    if (open_) {
        LOCKSTEP_ASSERT(open_->head().start == stored_.back().head.start && open_->end() == written_);
        LOCKSTEP_ASSERT(open_->bytes() == stored_.back().bytes);
    }
    // The tail is one chain up to end(). Its unwritten records continue the chain on the disk.
    LOCKSTEP_ASSERT(unwritten_ <= tail_.size());
    LOCKSTEP_ASSERT(unwritten_ == 0 || tail_[tail_.size() - unwritten_].previous == written_.index);
    log_index reached = tail_.empty() ? end() : tail_.front().previous;
    std::size_t weight = 0;
    for (const stored_record& r : tail_) {
        LOCKSTEP_ASSERT(r.previous == reached && r.at.index > reached);
        reached = r.at.index;
        weight += detail::weight_of(r);
    }
    LOCKSTEP_ASSERT(reached == end() && weight == tail_weight_);
    LOCKSTEP_ASSERT(weight <= (unwritten_ == tail_.size() ? unwritten_weight_max : tail_weight_max));
}

// --- starting -------------------------------------------------------------------------------------------------------

LOCKSTEP_DECL archive::opened archive::open(const point& snapshot, const folder::tree& tree, log_index log_end) {
    drops_unreadable_ = true;
    return try_open(snapshot, tree, log_end).value();
}

LOCKSTEP_DECL bool archive::holds_up_start(error_code why) const {
    return why && why != errc::not_found && why != errc::corrupt && !drops_unreadable_;
}

LOCKSTEP_DECL result<archive::opened> archive::try_open(const point& snapshot, const folder::tree& tree,
                                                        log_index log_end) {
    LOCKSTEP_ASSERT(stored_.empty() && tail_.empty());
    auto found = find_chain(snapshot, tree, log_end);
    if (found) return found;
    stored_.clear();
    open_.reset();
    purged_name_.clear();
    return found;
}

LOCKSTEP_DECL result<archive::opened> archive::find_chain(const point& snapshot, const folder::tree& tree,
                                                          log_index log_end) {
    const auto purged = find_files();
    if (!purged) return purged.error();
    if (const error_code why = adopt_prepared_gap(snapshot.index).error(); holds_up_start(why)) return why;
    const log_index last = std::max(snapshot.index, log_end);
    auto found = continue_from(snapshot, tree, last);
    if (holds_up_start(found.error())) return found;
    if (!found) {
        if (!stored_.empty())
            trouble_ =
                "does not fit this node's snapshot, and begins anew at index " + std::to_string(snapshot.index.value);
        begin_anew(snapshot);
        found = opened{snapshot, tree};
    }
    // A note beyond the log is from another log.
    if (*purged <= last) found->purged = *purged;
    return found;
}

/// Reads the heads, and returns the index that note_purged() was given. A file without a head leaves a break in the
/// chain, which reading finds.
LOCKSTEP_DECL result<log_index> archive::find_files() {
    auto names = files_->list();
    if (holds_up_start(names.error())) return names.error();
    if (!names) return log_index{};
    std::ranges::sort(*names);
    log_index purged;
    for (const std::string& name : *names) {
        if (name.starts_with(detail::purged_prefix)) {
            if (!purged_name_.empty()) (void)files_->remove(purged_name_);
            purged_name_ = name;
            purged = log_index(parse_number<std::uint64_t>(name.substr(detail::purged_prefix.size())).value_or(0));
        } else if (parse_number<std::uint64_t>(name) || name == detail::unfinished_name) {
            const auto read = files_->read(name, segment::head_bytes);
            if (holds_up_start(read.error())) return read.error();
            const auto found = read && name != detail::unfinished_name ? segment::open(read->bytes) : std::nullopt;
            if (found) stored_.push_back({name, found->head(), read->file_bytes});
            else (void)files_->remove(name);
        }
    }
    return purged;
}

LOCKSTEP_DECL result<> archive::adopt_prepared_gap(log_index snapshot) {
    const auto read = files_->read(detail::prepared_name, segment::head_bytes);
    if (!read) return read.error();
    const auto found = segment::open(read->bytes);
    if (!found || found->head().gap_to != snapshot) return files_->remove(detail::prepared_name);
    // The chain's own gap is better: the node may have applied more entries after it prepared this one.
    for (std::size_t number = 0; number < stored_.size(); ++number) {
        if (stored_[number].head.gap_to != snapshot) continue;
        const auto own = load(number, snapshot);
        if (holds_up_start(own.error())) return own.error();
        if (!own || own->records.empty()) continue;
        prepared_to_ = snapshot;
        return {};
    }
    const log_index from = found->head().start.index;
    for (; !stored_.empty() && stored_.back().head.start.index >= from; stored_.pop_back())
        (void)files_->remove(stored_.back().name);
    const std::string name = detail::segment_name(from + 1);
    LOCKSTEP_TRY(files_->rename(detail::prepared_name, name));
    stored_.push_back({name, found->head(), read->file_bytes});
    return {};
}

LOCKSTEP_DECL result<archive::opened> archive::continue_from(const point& snapshot, const folder::tree& tree,
                                                             log_index last) {
    const error_code misfit = make_error_code(errc::corrupt);
    std::size_t number = 0;
    while (number + 1 < stored_.size() && stored_[number + 1].head.start.index < snapshot.index) ++number;
    if (stored_.empty() || stored_[number].head.start.index > snapshot.index) return misfit;
    opened found{stored_[number].head.start, tree};
    for (; number < stored_.size() && stored_[number].head.start == found.end; ++number) {
        if (stored_[number].head.gap_to > snapshot.index) break;
        const auto read = load(number, last);
        if (holds_up_start(read.error())) return read.error();
        if (!read) break;
        for (const stored_record& r : read->records) {
            if (r.at.index > snapshot.index) {
                if (found.end.digest != found.tree.entries_digest()) return misfit;
                redo(r, found.tree);
            }
            found.end = r.at;
            if (r.node != no_node) found.last_edit_ms = r.at.time_ms;
        }
        open_ = read->whole;
        found.written_ms = read->mtime_ms;
    }
    if (!open_ || found.end.index < snapshot.index || found.end.digest != found.tree.entries_digest()) return misfit;
    for (; stored_.size() > number; stored_.pop_back()) (void)files_->remove(stored_.back().name);
    stored_.back().bytes = open_->bytes();
    (void)files_->write_from(stored_.back().name, open_->bytes(), {});
    written_ = found.end;
    may_have_hole_ = true;
    return found;
}

LOCKSTEP_DECL void archive::begin_anew(const point& at) {
    drop_segments(stored_.size());
    tail_.clear();
    tail_weight_ = 0;
    unwritten_ = 0;
    written_ = at;
    (void)begin_segment(nullptr);
}

// --- writing --------------------------------------------------------------------------------------------------------

LOCKSTEP_DECL void archive::append(std::vector<stored_record> records) {
    unwritten_ += records.size();
    for (const stored_record& r : records) tail_weight_ += detail::weight_of(r);
    std::ranges::move(records, std::back_inserter(tail_));
    if (unwritten_ == 0) return;
    auto written = write_unwritten();
    if (written.error() == errc::not_found || written.error() == errc::truncated) {
        lose_segments(stored_.size());
        written = write_unwritten();
    }
    const bool has_recovered = written && write_error_;
    if (!written && !write_error_) trouble_ = "cannot be written: " + written.error().message();
    write_error_ = written.error();
    if (has_recovered && is_sync_due_) (void)sync();

    for (; tail_weight_ > tail_weight_max && tail_.size() > unwritten_; tail_.pop_front())
        tail_weight_ -= detail::weight_of(tail_.front());
    if (tail_weight_ <= unwritten_weight_max) return;
    const point last = tail_.back().at;
    trouble_ = "cannot be written, and begins anew at index " + std::to_string(last.index.value);
    begin_anew(last);
}

LOCKSTEP_DECL result<> archive::write_unwritten() {
    while (unwritten_ != 0) {
        std::size_t next = tail_.size() - unwritten_;
        if (!open_ || tail_[next].gap_from || (!open_->is_empty() && open_->bytes() >= segment_bytes_))
            LOCKSTEP_TRY(begin_segment(&tail_[next]));
        segment longer = *open_;
        byte_buffer bytes;
        do longer.add(tail_[next++], bytes);
        while (next < tail_.size() && !tail_[next].gap_from && longer.bytes() < segment_bytes_);
        LOCKSTEP_TRY(files_->write_from(stored_.back().name, open_->bytes(), bytes));
        if (stored_.size() == 1 && open_->is_empty()) first_time_ms_ = tail_[tail_.size() - unwritten_].at.time_ms;
        open_ = longer;
        stored_.back().bytes = longer.bytes();
        written_ = longer.end();
        unwritten_ = tail_.size() - next;
    }
    return {};
}

/// An empty segment is replaced, since the new one gets its name.
LOCKSTEP_DECL result<> archive::begin_segment(const stored_record* first) {
    segment_head head{written_};
    if (first && first->gap_from) head = {written_, first->gap_from, first->at.index};
    const bool replaces = open_ && open_->is_empty();
    if (open_ && !replaces) LOCKSTEP_TRY(sync_open_segment());
    const std::string name = replaces ? stored_.back().name : detail::segment_name(written_.index + 1);
    byte_buffer bytes;
    const segment fresh(head, bytes);
    LOCKSTEP_TRY(files_->write_from(name, 0, bytes));
    if (replaces) stored_.pop_back();
    stored_.push_back({name, head, fresh.bytes()});
    open_ = fresh;
    return {};
}

LOCKSTEP_DECL result<> archive::sync() {
    is_sync_due_ = true;
    if (open_) LOCKSTEP_TRY(sync_open_segment());
    if (unwritten_ != 0) return write_error_;
    is_sync_due_ = false;
    if (prepared_to_ && *prepared_to_ <= written_.index) forget_prepared_gap();
    return {};
}

/// After a failed sync, later ones succeed without writing the lost pages. The hole would cut off all older records, so
/// the segment is written anew. If the page cache has lost them too, the segment is damaged, and the chain begins here.
LOCKSTEP_DECL result<> archive::sync_open_segment() {
    const result<> whole = may_have_hole_ ? rewrite_open_segment() : result<>();
    if (!open_) return whole;
    const result<> synced = files_->sync(stored_.back().name);
    may_have_hole_ = !whole || !synced;
    return whole ? synced : whole;
}

LOCKSTEP_DECL result<> archive::rewrite_open_segment() {
    const auto records = open_->is_empty() ? std::vector<stored_record>() : read_segment(written_.index);
    if (!records) return records.error();
    return replace_segment(stored_.size() - 1, stored_.back().head, *records);
}

LOCKSTEP_DECL result<> archive::prepare_gap(const point& from, const stored_record& gap) {
    LOCKSTEP_TRY(sync());
    byte_buffer bytes;
    segment({from, gap.gap_from, gap.at.index}, bytes).add(gap, bytes);
    prepared_to_ = gap.at.index;
    result<> done = files_->write_from(detail::prepared_name, 0, bytes);
    if (done) done = files_->sync(detail::prepared_name);
    if (!done) forget_prepared_gap();
    return done;
}

LOCKSTEP_DECL void archive::forget_prepared_gap() {
    prepared_to_.reset();
    (void)files_->remove(detail::prepared_name);
}

LOCKSTEP_DECL void archive::note_purged(log_index index) {
    const std::string name = std::string(detail::purged_prefix) + detail::segment_name(index);
    if (name == purged_name_ || !files_->write_from(name, 0, {})) return;
    if (!purged_name_.empty()) (void)files_->remove(purged_name_);
    purged_name_ = name;
}

// --- reading --------------------------------------------------------------------------------------------------------

LOCKSTEP_DECL result<archive::loaded> archive::load(std::size_t number, log_index last) {
    const auto read = files_->read(stored_[number].name, stored_[number].bytes);
    if (!read) return read.error();
    const auto found = segment::open(read->bytes);
    if (!found || found->head().start != stored_[number].head.start) return make_error_code(errc::corrupt);
    loaded out{*found, read->mtime_ms};
    while (auto r = out.whole.next(read->bytes, last)) out.records.push_back(std::move(*r));
    if (number == 0 && !out.records.empty()) first_time_ms_ = out.records.front().at.time_ms;
    return out;
}

/// Reads the segment that covers this index.
LOCKSTEP_DECL result<std::vector<stored_record>> archive::read_segment(log_index inside) {
    LOCKSTEP_ASSERT(start().index < inside && inside <= written_.index);
    std::size_t number = stored_.size() - 1;
    while (stored_[number].head.start.index >= inside) --number;
    const point& last = number + 1 < stored_.size() ? stored_[number + 1].head.start : written_;
    auto read = load(number, last.index);
    const bool is_damaged = read || read.error() == errc::corrupt || read.error() == errc::not_found;
    if (read && read->whole.end() == last) {
        if (unreadable_ == stored_[number].name) unreadable_.clear();
        return std::move(read->records);
    }
    if (lockstep::detail::is_shortage(read.error())) return read.error();
    // Any other error may pass, so it counts as damage only the second time.
    if (!is_damaged && std::exchange(unreadable_, stored_[number].name) != stored_[number].name) return read.error();
    lose_segments(number + 1);
    return make_error_code(errc::not_found);
}

LOCKSTEP_DECL result<std::vector<stored_record>> archive::read_after(log_index after) {
    if (after < start().index) return make_error_code(errc::not_found);
    const auto is_earlier = [after](const stored_record& r) { return r.at.index <= after; };
    if (after >= (tail_.empty() ? written_.index : tail_.front().previous))
        return detail::with_rising_times({std::ranges::partition_point(tail_, is_earlier), tail_.end()});
    auto records = read_segment(after + 1);
    if (!records) return records;
    std::erase_if(*records, is_earlier);
    return detail::with_rising_times(std::move(*records));
}

LOCKSTEP_DECL result<std::vector<stored_record>> archive::read_up_to(log_index last) {
    std::vector<stored_record> records;
    if (!tail_.empty() && last >= tail_.front().at.index) records.assign(tail_.begin(), tail_.end());
    else last = std::min(last, written_.index);
    // If the first record of a segment is beyond `last`, the one before it ends the preceding segment.
    for (log_index inside = last; records.empty() && inside > start().index;) {
        auto read = read_segment(inside);
        if (!read) return read;
        inside = read->front().previous;
        if (read->front().at.index <= last) records = std::move(*read);
    }
    records = detail::with_rising_times(std::move(records));
    std::erase_if(records, [&](const stored_record& r) { return r.at.index > last || r.at.index <= start().index; });
    return records;
}

LOCKSTEP_DECL extent archive::range() const {
    extent out{start().index, std::min(start().time_ms, first_time_ms_.value_or(start().time_ms))};
    for (const stored& s : stored_) {
        out.bytes += s.bytes;
        if (s.head.gap_from && s.head.gap_to <= written_.index) out.gaps.push_back({*s.head.gap_from, s.head.gap_to});
    }
    for (std::size_t i = tail_.size() - unwritten_; i < tail_.size(); ++i)
        if (const auto from = tail_[i].gap_from) out.gaps.push_back({*from, tail_[i].at.index});
    return out;
}

// --- dropping -------------------------------------------------------------------------------------------------------

LOCKSTEP_DECL void archive::drop_up_to(log_index last) {
    while (stored_.size() > 1 && stored_[1].head.start.index <= last) drop_segments(1);
    if (stored_.empty() || last <= start().index) return;
    const auto read = load(0, stored_.size() > 1 ? stored_[1].head.start.index : written_.index);
    if (!read) return;
    const auto& records = read->records;
    const auto kept = std::ranges::partition_point(records, [last](const auto& r) { return r.at.index <= last; });
    if (kept == records.begin() || (stored_.size() == 1 && read->whole.end() != written_)) return;

    if (replace_segment(0, {std::prev(kept)->at}, {kept, records.end()})) first_time_ms_.reset();
}

LOCKSTEP_DECL result<> archive::rewrite(const std::function<bool(stored_record&)>& change) {
    for (stored_record& r : tail_) change(r);
    for (std::size_t number = 0; number < stored_.size(); ++number) {
        const point& last = number + 1 < stored_.size() ? stored_[number + 1].head.start : written_;
        auto read = load(number, last.index);
        if (!read) return read.error();
        if (read->whole.end() != last) return make_error_code(errc::corrupt);
        bool has_changed = false;
        for (stored_record& r : read->records) has_changed = change(r) || has_changed;
        if (!has_changed) continue;
        LOCKSTEP_TRY(replace_segment(number, stored_[number].head, read->records));
        LOCKSTEP_TRY(files_->sync(stored_[number].name));
    }
    return {};
}

LOCKSTEP_DECL result<> archive::replace_segment(std::size_t number, const segment_head& head,
                                                std::span<const stored_record> records) {
    byte_buffer bytes;
    segment fresh(head, bytes);
    for (const stored_record& r : records) fresh.add(r, bytes);
    const std::string unfinished = detail::unfinished_name;
    result<> done = files_->write_from(unfinished, 0, bytes);
    if (done) done = files_->sync(unfinished);
    if (done) done = files_->rename(unfinished, stored_[number].name);
    if (!done) {
        (void)files_->remove(unfinished);
        return done;
    }
    stored_[number].head = fresh.head();
    stored_[number].bytes = fresh.bytes();
    if (number + 1 == stored_.size()) open_ = fresh;
    return {};
}

LOCKSTEP_DECL void archive::drop_segments(std::size_t count) {
    for (; count != 0; --count, stored_.pop_front()) (void)files_->remove(stored_.front().name);
    if (stored_.empty()) open_.reset();
    first_time_ms_.reset();
}

LOCKSTEP_DECL void archive::lose_segments(std::size_t count) {
    drop_segments(count);
    trouble_ = "is damaged, and now begins at index " + std::to_string(start().index.value);
}

}  // namespace lockstep::history
