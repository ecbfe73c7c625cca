// The `log_storage` concept: durable storage for one Raft log, its term and its vote.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/base/unique_function.hpp>

#include <concepts>
#include <cstdint>
#include <string>
#include <vector>

namespace lockstep {

struct log_record {
    log_index index;
    lockstep::term term;
    std::uint8_t kind = 0;
    shared_bytes data;
    friend bool operator==(const log_record&, const log_record&) = default;
};

/// One atomic append. The indexes of `records` are contiguous. Once the batch is durable, its first record has replaced
/// any older record at that index and all after it.
struct log_batch {
    lockstep::term term;
    node_id voted_for;
    std::vector<log_record> records;
};

/// Consecutive records with the same term.
struct log_run {
    log_index first;
    lockstep::term term;
    friend bool operator==(const log_run&, const log_run&) = default;
};

struct recovered_log {
    lockstep::term term;
    node_id voted_for;
    /// The position before the first record. Dropped records may reappear after a restart, but never with gaps.
    log_position base;
    std::vector<log_run> runs;     ///< the records after `base`, in ascending order; empty if there are none
    log_index last_index;          ///< the index of `base` if there are no records
    std::uint64_t torn_bytes = 0;  ///< bytes cut from the end of the log: a write that a crash interrupted
};

/// Whether the log shows no trace of any write.
inline bool is_blank(const recovered_log& log) noexcept {
    return log.term == term{} && log.voted_for == no_node && log.last_index == log_index{};
}

/// Moves the start of `log` to just after `at`, if the log contains that position. Otherwise changes nothing.
inline void forget_before(recovered_log& log, log_position at) {
    if (at.index <= log.base.index || at.index > log.last_index) return;
    std::size_t run = 0;
    while (run + 1 < log.runs.size() && log.runs[run + 1].first <= at.index) ++run;
    if (log.runs[run].term != at.term) return;
    log.base = at;
    log.runs.erase(log.runs.begin(), log.runs.begin() + static_cast<std::ptrdiff_t>(run));
    log.runs.front().first = at.index + 1;
    if (at.index == log.last_index || (log.runs.size() > 1 && log.runs[1].first == at.index + 1))
        log.runs.erase(log.runs.begin());
}

/// An error with details for the operator: the file, the offset and what is wrong.
struct storage_error {
    error_code code;
    std::string detail;
};

/// A `log_storage` keeps one log. All calls and callbacks run on the event loop.
///
/// append: batches become durable in the order of the calls. `done` without an error means that this batch and all
/// before it survive a power failure. After a crash, the log equals the result of the first n appends, for an n that
/// includes every acknowledged one. After a failed append all later ones fail too, and the caller must stop.
///
/// open: returns a blank log only if nothing was written or everything was lost. A node writes a vote in term 0 before
/// it joins a cluster. If it finds a blank log later, it counts neither in elections nor in commits.
///
/// read: returns at least one record from the start of the range, contiguous, and about `bytes_max` bytes in total. A
/// record can be read once its append is done.
///
/// reset: removes all records. Once the reset is durable, the log starts just after the position `at`.
///
/// drop_prefix: the caller no longer needs the records up to `at`, whose append is done. The storage deletes them when
/// that is cheap, and may keep some forever. No crash may lose records after `at`.
template <class L>
concept log_storage =
    requires(L& l, const L& cl, log_batch batch, log_index from, log_index to, std::size_t bytes_max, log_position at,
             lockstep::term t, node_id voted_for, unique_function<void(recovered_log, storage_error)> opened,
             unique_function<void(storage_error)> appended,
             unique_function<void(std::vector<log_record>, storage_error)> records) {
        { l.open(std::move(opened)) };
        { l.append(std::move(batch), std::move(appended)) };
        { l.reset(at, t, voted_for, std::move(appended)) };
        { l.drop_prefix(at) };
        { l.read(from, to, bytes_max, std::move(records)) };
        { cl.bytes() } -> std::same_as<std::uint64_t>;  // size on disk
        { l.close() };
    };

/// Optional: a `log_storage` may make sure that dropped records leave its disk, as a purge of the history needs. After
/// begin_segment() has succeeded, drop_prefix() of all records appended before it makes has_older_segments() false.
template <class L>
concept erases_records = requires(L& l, const L& cl, unique_function<void(storage_error)> done) {
    { l.begin_segment(std::move(done)) };
    { cl.has_older_segments() } -> std::same_as<bool>;
};

/// Optional: a `log_storage` may fail in work that no call waits for. An idle node would never hear of that.
template <class L>
concept tells_failure = requires(const L& l) {
    { l.failure() } -> std::same_as<const storage_error&>;
};

/// Optional: a `log_storage` may keep about `bytes` of the space of dropped records, and write later records over them.
/// A node that erases records never calls this.
template <class L>
concept reuses_space = requires(L& l, std::uint64_t bytes) {
    { l.keep_for_reuse(bytes) };
};

/// Optional: a node that seldom reads its log says so. The log may then make appends cheaper, and reads slower.
template <class L>
concept bypasses_page_cache = requires(L& l) {
    { l.bypass_page_cache() };
};

}  // namespace lockstep
