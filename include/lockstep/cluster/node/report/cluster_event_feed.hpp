// The newest events of a node, and the readers that wait for more. A cursor is a position in this queue. So readers take
// no events from each other, and a slow one costs nothing. Until somebody asks, the feed does no work.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/node/report/status_events.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

namespace lockstep {

using events_handler = unique_function<void(error_code, cluster_events)>;

/// `Node` has status(), and brief_status() with all that events_between() compares. Runs on the event loop.
template <class Node, runtime Runtime>
class cluster_event_feed {
public:
    /// A reader that is further behind gets `missed`.
    static constexpr std::size_t events_max = 1024;
    static constexpr std::size_t readers_max = 1024;

    cluster_event_feed(const Node& node, Runtime& rt) : node_(node), rt_(rt) {}

    /// May call `done` inside this call.
    void add(std::uint64_t ticket, std::uint64_t cursor, events_handler done) {
        begin();
        look();
        if (cursor != end()) done({}, since(cursor));
        else if (readers_.size() >= readers_max) done(errc::would_block, {});
        else readers_.try_emplace(ticket, std::move(done));
    }
    void give_up(std::uint64_t ticket, error_code why) {
        if (const auto ended = readers_.extract(ticket)) ended.mapped()(why, {});
    }
    void abandon() {
        while (!readers_.empty()) give_up(readers_.begin()->first, errc::halted);
    }
    /// look() calls `listener` whenever it finds events.
    void set_listener(unique_function<void()> listener) {
        begin();
        listener_ = std::move(listener);
    }

    /// Call whenever the status may have changed.
    void look() {
        if (first_ == 0) return;
        cluster_status now = node_.brief_status();
        const std::vector<cluster_event> found = events_between(seen_, now);
        seen_ = std::move(now);
        if (found.empty()) return;
        const std::uint64_t awaited = end();
        for (const cluster_event& e : found) keep(e);
        if (!readers_.empty()) answer_readers(since(awaited));
        if (listener_) listener_();
    }

private:
    /// Cursors start at a random point, so that those of another run are unknown. None is 0.
    void begin() {
        if (first_ != 0) return;
        first_ = rt_.random() / 2 + 1;
        seen_ = node_.brief_status();
    }
    std::uint64_t end() const noexcept { return first_ + events_.size(); }

    void keep(const cluster_event& e) {
        events_.push_back(e);
        if (events_.size() <= events_max) return;
        events_.pop_front();
        ++first_;
    }
    cluster_events since(std::uint64_t cursor) const {
        cluster_events news{.cursor = end(), .missed = cursor < first_ || cursor > end(), .status = node_.status()};
        if (news.missed) return news;
        for (; cursor != end(); ++cursor) news.events.push_back(events_[cursor - first_]);
        return news;
    }
    void answer_readers(const cluster_events& news) {
        for (const auto& [ticket, done] : std::exchange(readers_, {})) done({}, news);
    }

    const Node& node_;
    Runtime& rt_;
    std::uint64_t first_ = 0;  ///< the cursor before the oldest event; 0 until somebody asks
    cluster_status seen_;
    std::deque<cluster_event> events_;
    std::map<std::uint64_t, events_handler> readers_;  ///< by ticket; all have the cursor end()
    unique_function<void()> listener_;
};

}  // namespace lockstep
