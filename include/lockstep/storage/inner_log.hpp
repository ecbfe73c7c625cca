// The optional calls by which a shared log survives damage and a full disk in its inner log. `wal` has them. Any other
// `log_storage` counts as undamaged and unlimited, until one of its calls fails.
#pragma once

#include <lockstep/concepts/log_storage.hpp>

#include <cstdint>
#include <limits>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::storage::detail {

/// The user of such a log never truncates or resets it, and awaits each append before the next.
struct sharing_terms {
    lockstep::term term;               ///< of all batches and records
    log_index durable;                 ///< the log is known to have reached this index
    std::uint64_t cleaning_bytes = 0;  ///< room to hold back, besides that for the copies of one segment
};

/// What open() has found.
struct log_damage {
    /// Includes both ends.
    struct hole {
        log_index first;
        log_index last;
    };

    std::string text{};         ///< for the operator; empty if the log is whole
    std::vector<hole> holes{};  ///< lost records, in ascending order; they must not be read
    bool has_lost_end = false;  ///< durable records may have followed the last one
};

/// An append of `bytes`, after which `kept_bytes` of room must be left.
struct room_demand {
    std::uint64_t bytes = 0;
    std::uint64_t kept_bytes = 0;
    bool is_urgent = false;  ///< if the disk has no room for a whole segment, a short one will do
};

/// The bytes of records that the log can take without more space from its disk.
struct log_room {
    static constexpr std::uint64_t unlimited = std::numeric_limits<std::uint64_t>::max() / 2;

    std::uint64_t in_current = unlimited;  ///< in the segment that is being written
    std::uint64_t in_next = 0;
    std::uint64_t ahead = 0;  ///< in all later segments, including the next
    std::uint64_t segment_bytes = 0;
    log_index oldest_end{};  ///< a drop up to here frees the oldest segment

    /// Whether the append can begin at once.
    bool fits(const room_demand& d) const noexcept {
        return d.bytes <= in_current && d.bytes + d.kept_bytes <= in_current + ahead;
    }
    /// Whether it can begin at once, or after a switch to the next segment.
    bool covers(const room_demand& d) const noexcept {
        return fits(d) || (d.bytes <= in_next && d.bytes + d.kept_bytes <= ahead);
    }
};

template <class Log>
concept is_sharable =
    requires(Log& log, sharing_terms terms, room_demand demand, unique_function<void(storage_error)> done) {
        { log.share(terms) };
        { log.damage() } -> std::same_as<log_damage>;
        { log.room() } -> std::same_as<log_room>;
        { log.make_room(demand, std::move(done)) };
    };

template <class Log>
void share_log(Log& log, const sharing_terms& terms) {
    if constexpr (is_sharable<Log>) log.share(terms);
}
template <class Log>
log_damage damage_of(Log& log) {
    if constexpr (is_sharable<Log>) return log.damage();
    else return {};
}
template <class Log>
log_room room_of(Log& log) {
    if constexpr (is_sharable<Log>) return log.room();
    else return {};
}
/// Precondition: the demand does not fit room_of(log).
template <class Log>
void make_room_in(Log& log, const room_demand& demand, [[maybe_unused]] unique_function<void(storage_error)> done) {
    if constexpr (is_sharable<Log>) log.make_room(demand, std::move(done));
}

}  // namespace lockstep::storage::detail
