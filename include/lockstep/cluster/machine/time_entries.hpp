// A time entry tells how long its leader has led. The cluster's time is the sum over all terms. The entry belongs to no
// session, since a lost or repeated one does no harm. Pure. Format: docs/internals/formats/machines.md.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/cluster/machine/cluster_time.hpp>

#include <cstdint>
#include <optional>

namespace lockstep {

inline constexpr std::uint8_t time_entry_version = 4;  ///< stands in the place of numbered_command::version

struct time_entry {
    duration led{};             ///< on the leader's monotonic clock, from some moment after its election
    std::uint32_t version = 1;  ///< of the leader's machine
};

inline bool is_time_entry(byte_view entry) noexcept {
    return !entry.empty() && entry.front() == std::byte{time_entry_version};
}
inline shared_bytes encode_time_entry(const time_entry& e) {
    return shared_bytes::copy_of(bytes_le(time_entry_version, static_cast<std::uint64_t>(e.led.count()), e.version));
}
/// Returns nothing for another entry, or a malformed one.
inline std::optional<time_entry> decode_time_entry(byte_view entry) {
    if (!is_time_entry(entry)) return std::nullopt;
    byte_reader from(entry.subspan(1));
    const time_entry e{duration(from.signed_number()), from.number<std::uint32_t>()};
    if (!from.finished()) return std::nullopt;
    return e;
}

/// The sum of the time entries that were applied.
struct logged_time {
    cluster_time now{};
    term last_term{};  ///< of the last time entry; 0 before the first
    duration led{};    ///< the most that an entry of that term has told

    bool has_begun() const noexcept { return last_term != term{}; }
    duration led_in(term t) const noexcept { return t == last_term ? led : duration::zero(); }

    void take(term of_entry, const time_entry& e) {
        const duration before = led_in(of_entry);
        last_term = of_entry;
        led = std::max(before, e.led);
        now += std::min(led - before, cluster_time::max() - now);
    }

    void append_to(byte_buffer& to) const {
        append_le(to, static_cast<std::uint64_t>(now.time_since_epoch().count()));
        append_le(to, last_term.value);
        append_le(to, static_cast<std::uint64_t>(led.count()));
    }
    static logged_time read(byte_reader& from) {
        return {cluster_time(duration(from.signed_number())), term(from.number<std::uint64_t>()),
                duration(from.signed_number())};
    }
};

/// What a leader needs to know of the state to propose time entries.
struct timer_state {
    logged_time time{};
    std::optional<cluster_time> due{};  ///< the machine's next_due()
    bool is_overdue = false;            ///< the last on_time() has left `due` in the past
};

}  // namespace lockstep
