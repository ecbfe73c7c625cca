// The requests for locks, which are part of the tree: a queue for each name. The first request of a queue holds the lock.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace lockstep::folder {

inline constexpr std::size_t lock_requests_max = 1024;  ///< of all names together
inline constexpr std::size_t lock_name_bytes_max = 255;
inline constexpr duration lock_ttl_min = std::chrono::seconds(2);
inline constexpr duration lock_ttl_max = std::chrono::hours(1);

inline bool valid_lock_name(std::string_view name) noexcept {
    const auto is_control = [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; };
    return !name.empty() && name.size() <= lock_name_bytes_max && std::ranges::none_of(name, is_control);
}
constexpr bool valid_lock_ttl(duration ttl) noexcept { return ttl >= lock_ttl_min && ttl <= lock_ttl_max; }

struct lock_request {
    std::string name;
    entry_id id;        ///< the session and the sequence number of its `lock` command
    log_index fence;    ///< the index of that command
    log_index renewed;  ///< the last entry that made it, made it first or renewed it
    std::uint32_t ttl_ms = 0;

    duration ttl() const noexcept { return std::chrono::milliseconds(ttl_ms); }
    friend bool operator==(const lock_request&, const lock_request&) = default;
};

/// Requests in order of name, and then of fence.
using lock_requests = std::span<const lock_request>;

inline bool is_before(const lock_request& a, const lock_request& b) noexcept {
    return a.name != b.name ? a.name < b.name : a.fence < b.fence;
}

inline lock_requests queue_of(lock_requests all, const std::string& name) {
    return std::ranges::equal_range(all, name, {}, &lock_request::name);
}

inline const lock_request* find_request(lock_requests queue, entry_id id) noexcept {
    for (const lock_request& request : queue)
        if (request.id == id) return &request;
    return nullptr;
}

/// Calls f(lock_requests) with the queue of each name.
template <class F>
void for_each_queue(lock_requests all, F f) {
    while (!all.empty()) {
        const lock_requests queue = queue_of(all, all.front().name);
        f(queue);
        all = all.subspan(queue.size());
    }
}

}  // namespace lockstep::folder
