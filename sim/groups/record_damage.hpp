// Remembers the damaged records of one group on one host, for as long as they can cost its member something. The
// checkers excuse a loss only meanwhile.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/concepts/log_storage.hpp>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <vector>

namespace lockstep::sim {

/// Damage ends when the log no longer needs the record. If the host has noticed it before that, it ends with the
/// member's next start, because only then does the member learn of the repair.
class record_damage {
public:
    /// A record without entries has `first` after `last`.
    void add(log_index first, log_index last, time_point now) { records_.push_back({first, last, now}); }

    bool exists() const noexcept { return !records_.empty(); }
    /// The lowest damaged entry, or an index above all entries.
    log_index first_entry() const {
        log_index lowest(std::numeric_limits<std::uint64_t>::max());
        for (const record& r : records_)
            if (r.has_entries()) lowest = std::min(lowest, r.first);
        return lowest;
    }
    /// The highest damaged entry, or 0.
    log_index last_entry() const {
        log_index highest;
        for (const record& r : records_)
            if (r.has_entries()) highest = std::max(highest, r.last);
        return highest;
    }

    /// The host has warned of some damage in its log.
    void noticed() {
        for (record& r : records_) r.is_noticed = true;
    }
    void head_written() {
        for (record& r : records_) r.is_dead |= !r.has_entries();
    }
    /// A host has read and repaired its whole log, in a process that began at this time.
    void recovered(time_point began_at) {
        for (record& r : records_) r.is_dead |= r.since <= began_at;
    }
    /// Call regularly with the durable state of the group's log.
    void look(const recovered_log& now) {
        for (record& r : records_)
            r.is_dead |= r.has_entries() && (r.last <= now.base.index || r.first > now.last_index);
        std::erase_if(records_, [](const record& r) { return r.is_dead && !r.is_noticed; });
    }

    void start_begins() {
        for (record& r : records_) r.ends_with_start = r.is_dead;
    }
    void start_succeeded() {
        std::erase_if(records_, [](const record& r) { return r.ends_with_start; });
    }

private:
    struct record {
        log_index first;
        log_index last;
        time_point since;
        bool is_dead = false;
        bool is_noticed = false;
        bool ends_with_start = false;

        bool has_entries() const noexcept { return first <= last; }
    };

    std::vector<record> records_;
};

}  // namespace lockstep::sim
