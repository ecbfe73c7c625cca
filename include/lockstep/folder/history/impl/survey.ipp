#pragma once

#include <lockstep/folder/history/survey.hpp>

#include <lockstep/content/chunk.hpp>

#include <algorithm>
#include <tuple>

namespace lockstep::history {
namespace detail {

inline constexpr std::int64_t minute_ms = 60'000, hour_ms = 60 * minute_ms;

/// Whether a multiple of `step` is at or after `from`, and before `to`.
inline bool passes_full(std::int64_t step, std::int64_t from, std::int64_t to) noexcept {
    return (from + step - 1) / step < (to + step - 1) / step;
}

/// Replaced contents give way before removed ones. Those of full hours go only by age, like their records.
inline auto rank_of(const old_content& c) noexcept {
    return std::tuple(c.current_at, c.removed && c.current_at != old_content::span::full_hour, c.record, c.hash);
}

}  // namespace detail

LOCKSTEP_DECL survey::survey(const options& limits, std::int64_t age_clock_ms, log_index spared)
    : age_(limits.age), spared_(limits.age_doubt.empty() ? log_index{} : spared), now_ms_(age_clock_ms) {}

LOCKSTEP_DECL std::int64_t survey::age_ms_of(const stored_record& r) const {
    const duration age = r.at.index <= spared_ ? std::max(age_, options{}.age) : age_;
    return std::chrono::floor<std::chrono::milliseconds>(age).count();
}

LOCKSTEP_DECL void survey::add(const stored_record& r) {
    constexpr std::uint64_t entry_bytes = 1024, sample_bytes = 4096;
    add_times(r);
    bytes_ += bytes_of(r);
    const std::size_t samples = bytes_up_to_.size();
    if (samples > 1 && bytes_up_to_.back().second - bytes_up_to_[samples - 2].second < sample_bytes)
        bytes_up_to_.pop_back();
    bytes_up_to_.emplace_back(r.at.index, bytes_);

    // The tree before the record was at most larger by what the record replaced.
    std::uint64_t tree_bytes = r.tree_bytes, tree_entries = r.tree_entries;
    for (const edit& e : r.edits) {
        if (!e.before || (e.after && e.after->entry.content_version == e.before->entry.content_version)) continue;
        const folder::entry& old = e.before->entry;
        tree_bytes += old.size - std::min(old.size, e.after ? e.after->entry.size : 0);
        tree_entries += e.after ? 0u : 1u;
        first_versions_.try_emplace(old.id, old.content_version);
        if (old.size != 0) add_ended(old, !e.after, r);
        if (!e.after) first_versions_.erase(old.id);
    }
    largest_bytes_ = std::max(largest_bytes_, tree_bytes + tree_bytes / 256 + tree_entries * entry_bytes);
    largest_chunks_ = std::max(largest_chunks_, 2 * tree_entries + tree_bytes / (content::chunking{}.average / 2));
    if (contents_.size() > 2 * chunks_max()) tidy();
}

LOCKSTEP_DECL void survey::add_times(const stored_record& r) {
    // What was there before the first record may have been there for long.
    if (!last_time_ms_ || detail::passes_full(detail::minute_ms, *last_time_ms_, r.at.time_ms))
        minute_began_ = r.at.index;
    if (!last_time_ms_ || detail::passes_full(detail::hour_ms, *last_time_ms_, r.at.time_ms)) {
        hour_began_ = r.at.index;
        first_versions_.clear();
    }
    last_time_ms_ = r.at.time_ms;
    const std::int64_t expiry = r.at.age_clock_ms + std::max(age_ms_of(r), detail::hour_ms);
    if (expiry <= now_ms_) too_old_ = r.at.index;
    else next_expiry_ms_ = std::min(next_expiry_ms_, expiry);
}

LOCKSTEP_DECL void survey::add_ended(const folder::entry& old, bool removed, const stored_record& r) {
    old_content c{old.hash, old.manifest, old_content::span::brief, removed, r.at.index, first_index_of(r)};
    // Undoing a removal needs the last content, however briefly the file had it. So the life of the file counts.
    const log_index since = removed ? first_versions_.at(old.id) : old.content_version;
    if (since < hour_began_) c.current_at = old_content::span::full_hour;
    else if (since < minute_began_) c.current_at = old_content::span::full_minute;
    const std::int64_t expiry = r.at.age_clock_ms + age_ms_of(r);
    if (expiry <= now_ms_) return;
    next_expiry_ms_ = std::min(next_expiry_ms_, expiry);
    contents_.push_back(c);
}

/// Leaves each content once, with the best rank of its versions, and no more of them than could be kept.
LOCKSTEP_DECL void survey::tidy() {
    const auto key_of = [](const old_content& c) { return std::tie(c.hash, c.manifest); };
    std::ranges::sort(contents_, {}, key_of);
    std::size_t count = 0;
    for (const old_content& c : contents_) {
        if (count == 0 || key_of(contents_[count - 1]) != key_of(c)) contents_[count++] = c;
        old_content& best = contents_[count - 1];
        const log_index record = std::max(best.record, c.record), ended = std::max(best.ended, c.ended);
        if (detail::rank_of(c) > detail::rank_of(best)) best = c;
        best.record = record;
        best.ended = ended;
    }
    contents_.resize(count);
    std::ranges::sort(contents_, std::greater{}, detail::rank_of);
    contents_.resize(static_cast<std::size_t>(std::min<std::uint64_t>(count, chunks_max())));
}

LOCKSTEP_DECL std::vector<old_content> survey::take_contents(const purged_contents& purged) {
    std::erase_if(contents_, [&](const old_content& c) { return purged.covers(c.hash, c.ended); });
    tidy();
    return std::move(contents_);
}

LOCKSTEP_DECL log_index survey::last_to_drop(std::uint64_t bytes_max) const {
    if (bytes_ <= bytes_max) return too_old_;
    const auto first = std::ranges::lower_bound(bytes_up_to_, bytes_ - bytes_max, {}, [](auto& s) { return s.second; });
    return std::max(too_old_, first->first);
}

}  // namespace lockstep::history
