// The changes that a node has reported, but could not write to its directory. No event tells when it has written them.
// So their events are read again, since `on_disk` describes the time of reading.
#pragma once

#include "event_feed.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace program {

struct changed_paths {
    std::set<std::string> written, unwritten;
};
/// For a gap, the `watched` path stands for all below it.
changed_paths paths_of(const event_feed::event& one, const std::string& watched);

class unwritten_changes {
public:
    static constexpr std::chrono::milliseconds poll_interval{250};

    /// Lifetime: `place` must outlive this object.
    unwritten_changes(const local_node& place, std::string watched) : place_(place), watched_(std::move(watched)) {}

    void add(std::uint64_t index, std::set<std::string> paths);
    /// The paths that were written since. Call every `poll_interval`, unless empty().
    std::set<std::string> take_written();

    bool empty() const { return paths_.empty(); }
    bool is_full() const { return paths_.size() >= events_max; }
    /// No change up to this index waits.
    std::uint64_t written_up_to() const { return empty() ? UINT64_MAX : paths_.begin()->first - 1; }

private:
    using clock = std::chrono::steady_clock;
    static constexpr std::size_t events_max = 100'000;

    void check(const event_feed::event& one, std::set<std::string>& written);

    const local_node& place_;
    std::string watched_;
    std::map<std::uint64_t, std::set<std::string>> paths_;  ///< by index
    std::optional<event_feed> feed_;                        ///< set while the events are read again
    std::int64_t events_read_ = 0;
    clock::time_point read_at_;
};

}  // namespace program
