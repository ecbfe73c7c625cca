// Keeps the Raft log short. At a size limit, or if the log keeps many old chunks, saves a snapshot of the applied
// state and drops the log entries that it covers. A tail stays for slow followers. Compaction runs in the background and
// blocks nothing.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/snapshot/log_extent.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/raft/io.hpp>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace lockstep {

struct compaction_options {
    std::uint64_t log_bytes_max = 64 << 20;   ///< compact once the applied entries in the log reach this size
    std::uint64_t log_tail_bytes = 16 << 20;  ///< bytes of log that a compaction keeps for slow followers
    duration retry_after = std::chrono::seconds(1);
    /// Minimum time between snapshots requested by hurry() or doubt_newest().
    duration hurry_pause = std::chrono::seconds(10);
};

/// `Member` is a lockstep::member and `State` a kept_snapshot. snapshot_keeper describes `Snapshots`. Runs on the event
/// loop.
template <class Member, class State, runtime Runtime, class Snapshots>
class compaction {
    using snapshot_type = typename Snapshots::snapshot_type;

public:
    compaction(Member& member, State& state, Runtime& rt, Snapshots& snapshots, compaction_options options)
        : member_(member), state_(state), rt_(rt), snapshots_(snapshots), options_(options),
          extent_(options.log_tail_bytes / 64 + 1) {
        static_assert(detail::offers_core<Member> && detail::offers_log<Member>);
    }
    compaction(const compaction&) = delete;
    compaction& operator=(const compaction&) = delete;

    void limit_log(std::uint64_t bytes_max) {
        options_.log_bytes_max = std::min(options_.log_bytes_max, bytes_max);
        options_.log_tail_bytes = std::min(options_.log_tail_bytes, bytes_max / 4);
    }

    void applied(log_index index, std::size_t bytes) { extent_.add(index, bytes + entry_overhead); }

    /// Call when a snapshot of another member has replaced the applied state.
    void installed(log_index index) { extent_.cut(index); }

    /// Begins a compaction if one is due, or retries one that has failed.
    void turn() {
        if (under_way_) return;
        if (release_to_ && rt_.now() >= retry_at_) return begin_release();
        if (rt_.now() < not_before_) return;
        if (!hurried_ && !doubtful_ && extent_.bytes() < snapshots_.log_bytes_due(options_.log_bytes_max)) return;
        const log_index newest = state_.newest_snapshot().at.index;
        if (state_.applied().index > newest || (doubtful_ && newest != log_index{})) return begin();
        hurried_ = doubtful_ = false;
    }
    /// Call when the disk is full. The next turn() compacts the log however short it is, and keeps no tail. Garbage
    /// collection can then remove the chunks that only the dropped log entries referenced.
    void hurry() noexcept { hurried_ = true; }
    /// Call when many chunks are kept only for the snapshot and for the log entries up to `index`. The next turn()
    /// replaces the snapshot and drops these entries, even those in the tail. Then calls `done`.
    void release(log_index index, unique_function<void()> done) {
        release_to_ = std::max(index, release_to_.value_or(index));
        released_ = std::move(done);
    }
    /// Whether a release() is not done yet.
    bool is_releasing() const noexcept { return release_to_ || releasing_to_; }
    /// Call when damaged chunks were found. If the newest snapshot needs them, no follower can install it. So a new
    /// snapshot is saved, however short the log is. A compaction that is already running does not count, because it may
    /// have reused the damaged chunks.
    void doubt_newest() noexcept { doubtful_ = true; }
    /// Call when a follower installing our snapshot requests a chunk that we lack. An earlier run may have discarded
    /// the chunk as damaged, and stopped before it replaced the snapshot. So if such requests continue for
    /// `lacking_max`, a new snapshot is saved.
    void newest_lacks_something() {
        const log_index newest = state_.newest_snapshot().at.index;
        if (std::exchange(lacking_, newest) != newest) lacking_since_ = rt_.now();
        else if (rt_.now() - lacking_since_ >= lacking_max) {
            lacking_ = {};
            doubt_newest();
        }
    }
    bool under_way() const noexcept { return under_way_; }
    /// Size of the applied entries in the log.
    std::uint64_t log_bytes() const noexcept { return extent_.bytes(); }
    /// The number of completed compactions.
    std::uint64_t count() const noexcept { return count_; }
    /// The snapshot that is being saved.
    const snapshot_type& saving() const noexcept { return saving_; }

    void check_invariants() const {
        const log_index base = member_.log().base_index(), applied = state_.applied().index;
        // A durable snapshot covers every dropped entry.
        LOCKSTEP_ASSERT(base <= state_.newest_snapshot().at.index);
        LOCKSTEP_ASSERT(extent_.fits(base, applied));
        LOCKSTEP_ASSERT(saving_.at.index <= applied);
        // A compaction that has ended protects no chunks, and has answered or requeued its release().
        LOCKSTEP_ASSERT(under_way_ || (saving_.at.index == log_index{} && saving_.manifest.empty() && !releasing_to_));
    }

private:
    static constexpr std::size_t entry_overhead = 32;  ///< estimated size of a log entry without its data
    /// How long requests for missing chunks are tolerated: the follower may still be fetching an older snapshot.
    static constexpr duration lacking_max = std::chrono::seconds(5);

    void begin_release() {
        const log_index to = *std::exchange(release_to_, std::nullopt);
        const log_index applied = state_.applied().index, newest = state_.newest_snapshot().at.index;
        if (applied < newest || (applied == newest && to <= member_.log().base_index())) return released_();
        releasing_to_ = to;
        begin();
    }
    /// The index up to which a compaction with a tail drops the log.
    log_index before_tail() const {
        return std::max(extent_.before_tail(options_.log_tail_bytes), releasing_to_.value_or(log_index{}));
    }

    void begin() {
        under_way_ = true;
        doubted_ = std::exchange(doubtful_, false);
        snapshots_.save(saving_, [this](const std::string& failure) { failure.empty() ? keep() : fail(failure); });
    }

    void keep() {
        const bool all = std::exchange(hurried_, false);
        const log_index drop_to = all ? saving_.at.index : std::min(before_tail(), saving_.at.index);
        if (all || doubted_) not_before_ = rt_.now() + options_.hurry_pause;
        // The same snapshot as the newest: this pass only rewrote damaged chunks, so the log stays as it is.
        const snapshot_type& newest = state_.newest_snapshot();
        if (saving_.at == newest.at && saving_.manifest == newest.manifest && !releasing_to_) return end();
        state_.keep_snapshot(saving_, drop_to, [this, at = saving_.at, drop_to](bool kept) {
            end();
            // Saving fails if a newer snapshot was installed meanwhile, or if the disk is full. Retry later.
            if (!kept) {
                sometimes(probe::compaction_overtaken);
                doubtful_ |= doubted_;
                not_before_ = std::max(not_before_, rt_.now() + options_.retry_after);
                return release_later();
            }
            extent_.cut(drop_to);
            ++count_;
            member_.step(raft::input::snapshot_saved{at.index, drop_to});
            if (!std::exchange(releasing_to_, std::nullopt)) return;
            sometimes(probe::log_cut_for_its_chunks);
            released_();
        });
    }

    void fail(const std::string& why) {
        not_before_ = rt_.now() + options_.retry_after;
        doubtful_ |= doubted_;
        end();
        release_later();
        member_.observe(report::level::warning, "the Raft log could not be compacted: " + why);
    }
    void release_later() {
        if (!releasing_to_) return;
        if (!release_to_) release_to_ = releasing_to_;
        releasing_to_.reset();
        retry_at_ = rt_.now() + options_.retry_after;
    }
    void end() {
        saving_ = {};
        under_way_ = false;
    }

    Member& member_;
    State& state_;
    Runtime& rt_;
    Snapshots& snapshots_;
    compaction_options options_;
    log_extent extent_;  ///< measures the log in steps of 1/64 of log_tail_bytes
    log_index lacking_;  ///< index of our snapshot when a follower last requested a missing chunk
    time_point lacking_since_{};
    snapshot_type saving_;
    time_point not_before_{};
    std::optional<log_index> release_to_;    ///< the argument of a release() that has not begun
    std::optional<log_index> releasing_to_;  ///< the same for the running compaction
    unique_function<void()> released_;
    time_point retry_at_{};  ///< of a release() that failed
    std::uint64_t count_ = 0;
    bool under_way_ = false;
    bool hurried_ = false;
    bool doubtful_ = false;
    bool doubted_ = false;  ///< the running compaction was requested because of damaged chunks
};

}  // namespace lockstep
