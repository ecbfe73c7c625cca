// The simulated world: an event queue, virtual time, a seed, and a running hash of all events. It is independent of the
// nodes, disks and networks that schedule the events. A run is a pure function of its seed.
#pragma once

#include <sim/core/checker.hpp>
#include <sim/core/checker_id.hpp>
#include <sim/core/event_queue.hpp>

#include <lockstep/base/checksum.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/base/random.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <source_location>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sim {

class trace_recorder;

/// One lifetime of a node's process. Objects acting for the process hold this token and stop once `alive` is false.
struct incarnation {
    node_id node;
    std::uint64_t number = 0;
    bool alive = true;
    time_point runs_from{};  ///< the process is paused or busy until this time, and its events are postponed
    duration event_time{};   ///< how long each event keeps the process busy
};
using life = std::shared_ptr<incarnation>;

/// The category of an event. It is included in the trace hash.
enum class trace_kind : std::uint8_t {
    world,
    post,
    timer,
    job,
    job_done,
    fs_call,
    user,
    kernel,
    network,
    message,
    fault
};
inline constexpr std::string_view trace_kind_names[] = {"world", "post",   "timer",   "job",     "job_done", "fs_call",
                                                        "user",  "kernel", "network", "message", "fault"};
inline std::string_view to_string(trace_kind k) noexcept { return trace_kind_names[static_cast<std::size_t>(k)]; }

/// An event that ran, and the trace's hash after it.
struct ran_event {
    std::uint64_t number = 0;  ///< 1, 2, …
    time_point at{};
    trace_kind kind = trace_kind::world;
    node_id node;
    std::uint64_t digest = 0;
    std::uint64_t hash = 0;
    friend bool operator==(const ran_event&, const ran_event&) = default;
};

class world {
public:
    explicit world(std::uint64_t seed) : seed_(seed), trace_(mix64(seed)) {}
    world(const world&) = delete;
    world& operator=(const world&) = delete;

    std::uint64_t seed() const noexcept { return seed_; }
    time_point now() const noexcept { return now_; }
    /// The world's wall-clock time, in nanoseconds since the Unix epoch.
    std::int64_t wall_ns() const noexcept { return epoch_ns + now_.time_since_epoch().count(); }

    /// Returns an independent random generator for `purpose`. Drawing from it does not affect any other generator.
    random_generator fork(std::string_view purpose, std::uint64_t number = 0) const noexcept {
        return random_generator(mix64(seed_ ^ mix64(number)) ^ checksum(as_bytes(purpose)));
    }

    /// Runs `f` at `at`, or at the current time if that is later. Drops the event if `who` is set and has died by then.
    event_key schedule(time_point at, trace_kind kind, life who, std::uint64_t digest, task f) {
        return events_.add(std::max(at, now_), event{kind, std::move(who), digest, cause_, std::move(f)});
    }
    event_key after(duration delay, trace_kind kind, life who, std::uint64_t digest, task f) {
        return schedule(now_ + delay, kind, std::move(who), digest, std::move(f));
    }
    /// Has no effect on an event that already ran, or that was postponed because its node is paused or busy.
    void cancel(const event_key& key) { events_.remove(key); }

    /// Removes and returns a dead incarnation's pending tasks. The caller destroys them once they are unreferenced.
    std::vector<task> take_events_of(const life& who) {
        std::vector<task> taken;
        for (event& e : events_.take_if([&](const event& waiting) { return waiting.who == who; }))
            taken.push_back(std::move(e.run));
        return taken;
    }

    /// Runs the next event. Returns false if there is none or the run has failed.
    bool step() {
        const event_key* first = failure_ ? nullptr : next();
        if (!first) return false;
        now_ = first->at;
        const event e = events_.take_first();
        cause_ = e.cause;
        acting_ = e.who ? e.who->node : no_node;
        if (e.who) e.who->runs_from = std::max(e.who->runs_from, now_ + e.who->event_time);
        count_event(e.kind, acting_);
        trace(e.kind, acting_, e.digest);
        e.run();
        for (checker* c : checkers_) c->after_event(*this);
        if (after_event_) after_event_({executed_, now_, e.kind, acting_, e.digest, trace_});
        return true;
    }

    /// Runs all events due at or before `at`, then advances the time to `at`.
    void run_until(time_point at) {
        for (const event_key* first = nullptr; !failure_ && (first = next()) && first->at <= at;) step();
        if (!failure_ && now_ < at) now_ = at;
    }

    /// Runs until the predicate holds, testing it after each event. Returns false if it does not hold by `deadline`.
    template <class Predicate>
    bool run_until(Predicate predicate, time_point deadline) {
        while (!predicate()) {
            const event_key* first = failure_ ? nullptr : next();
            if (!first || first->at > deadline) {
                if (!failure_ && now_ < deadline) now_ = deadline;
                return false;
            }
            step();
        }
        return true;
    }

    /// Mixes an action into the trace hash.
    void trace(trace_kind kind, node_id node, std::uint64_t digest) noexcept {
        const auto time = static_cast<std::uint64_t>(now_.time_since_epoch().count());
        const std::uint64_t what = (static_cast<std::uint64_t>(kind) << 56) ^ (node.value << 48);
        trace_ = mix64(trace_ ^ mix64(time ^ mix64(what ^ mix64(digest))));
    }
    std::uint64_t trace_hash() const noexcept { return trace_; }
    std::uint64_t events_executed() const noexcept { return executed_; }
    /// The node whose process runs the present event, or no_node.
    node_id acting_node() const noexcept { return acting_; }

    /// Sets a callback that is called after each event and its checks.
    void set_after_event(std::function<void(const ran_event&)> f) { after_event_ = std::move(f); }
    /// Sets the trace recorder (sim/trace/recorder.hpp). Null disables tracing.
    void set_recorder(trace_recorder* r) noexcept { recorder_ = r; }
    trace_recorder* recorder() const noexcept { return recorder_; }
    /// The id of the last trace record made by the running event, or else by the event that scheduled it. 0 if none.
    std::uint64_t cause() const noexcept { return cause_; }
    void set_cause(std::uint64_t id) noexcept { cause_ = id; }

    /// Checkers run in the order in which they were added. They must outlive the world's last step.
    void add_checker(checker& c) { checkers_.push_back(&c); }
    void check_end() {
        for (checker* c : checkers_)
            if (!failure_) c->at_end(*this);
    }
    /// Fails the run. Only the first failure is kept. The checker's name is taken from the caller's source file, so
    /// each checker needs a file of its own.
    void fail(exit_class what, std::string text, const std::source_location& by = std::source_location::current()) {
        fail(what, std::move(text), {}, by);
    }
    void fail(exit_class what, std::string text, std::string kind,
              const std::source_location& by = std::source_location::current()) {
        if (failure_) return;
        std::string_view file = by.file_name();
        file.remove_prefix(file.rfind('/') + 1);
        failure_ = failure{what, std::move(text), std::string(file.substr(0, file.find('.'))), std::move(kind)};
    }
    /// Adds what the checker could not know to the text of the failure. Precondition: failed().
    void locate_failure(const std::string& where) { failure_->text += ", in " + where; }
    const std::optional<failure>& failed() const noexcept { return failure_; }
    /// A checker calls this when it has a case before it that nothing excuses.
    void judged(checker_id by) noexcept { judged_[static_cast<std::size_t>(by)] = 1; }
    /// 1 for each checker that has judged something, and 0 for the others.
    const std::array<std::uint64_t, checker_count>& judgements() const noexcept { return judged_; }

    /// The event budget, a token bucket: its rate per virtual second, and its burst size. A run that exceeds the budget
    /// fails as a livelock.
    static constexpr std::uint64_t events_per_second_max = 500'000;
    static constexpr std::uint64_t events_at_once_max = 5'000'000;

    /// 2026-01-01 00:00:00 UTC.
    static constexpr std::int64_t epoch_ns = 1'767'225'600'000'000'000;

private:
    void count_event(trace_kind kind, node_id node) {
        ++executed_;
        if (now_ >= second_end_) {
            const auto seconds = static_cast<std::uint64_t>((now_ - second_end_) / std::chrono::seconds(1)) + 1;
            second_end_ += std::chrono::seconds(seconds);
            in_excess_ -= std::min(in_excess_, seconds * events_per_second_max);
            of_second_ = {};
        }
        ++of_second_[static_cast<std::size_t>(kind)][node.value % nodes_told_apart];
        if (++in_excess_ > events_at_once_max) fail(exit_class::liveness, "livelock: " + most_of_second());
    }

    /// Describes the most frequent combination of event kind and node in the current virtual second.
    std::string most_of_second() const {
        std::size_t kind = 0, node = 0;
        std::uint64_t all = 0;
        for (std::size_t k = 0; k < of_second_.size(); ++k)
            for (std::size_t n = 0; n < of_second_[k].size(); ++n) {
                all += of_second_[k][n];
                if (of_second_[k][n] > of_second_[kind][node]) kind = k, node = n;
            }
        return std::to_string(of_second_[kind][node]) + " of " + std::to_string(all) +
               " events in one second are of kind " + std::string(to_string(static_cast<trace_kind>(kind))) +
               (node == 0 ? "" : ", on node " + std::to_string(node));
    }

    struct event {
        trace_kind kind = trace_kind::world;
        life who;
        std::uint64_t digest = 0;
        std::uint64_t cause = 0;
        task run;
    };

    /// Returns the key of the next event to run, or null if there is none. Drops the events of dead incarnations, and
    /// postpones those of paused or busy ones, preserving their order.
    const event_key* next() {
        while (const event_key* first = events_.first()) {
            const life& who = events_.front().who;
            if (!who || (who->alive && who->runs_from <= first->at)) return first;
            if (who->alive) events_.put_off_first(who->runs_from);
            else (void)events_.take_first();
        }
        return nullptr;
    }

    std::uint64_t seed_;
    time_point now_{};
    std::uint64_t executed_ = 0;
    node_id acting_;
    time_point second_end_{};
    std::uint64_t in_excess_ = 0;                        ///< events not yet covered by the per-second budget
    static constexpr std::size_t nodes_told_apart = 16;  // node ids are counted modulo this number
    /// Event counts of the current virtual second, by kind and node.
    std::array<std::array<std::uint64_t, nodes_told_apart>, std::size(trace_kind_names)> of_second_{};
    std::uint64_t trace_;
    std::uint64_t cause_ = 0;
    trace_recorder* recorder_ = nullptr;
    std::function<void(const ran_event&)> after_event_;
    event_queue<event> events_;
    std::vector<checker*> checkers_;
    std::optional<failure> failure_;
    std::array<std::uint64_t, checker_count> judged_{};
};

/// Overrides the current trace cause for the lifetime of this object.
class cause_scope {
public:
    cause_scope(world& w, std::uint64_t cause) : world_(w), before_(w.cause()) { w.set_cause(cause); }
    ~cause_scope() { world_.set_cause(before_); }
    cause_scope(const cause_scope&) = delete;
    cause_scope& operator=(const cause_scope&) = delete;

private:
    world& world_;
    std::uint64_t before_;
};

/// Such as "node 3".
inline std::string node_name(node_id id) { return "node " + std::to_string(id.value); }

/// A random delay in [low, high].
inline duration draw(random_generator& random, duration low, duration high) {
    return duration(static_cast<duration::rep>(
        random.between(static_cast<std::uint64_t>(low.count()), static_cast<std::uint64_t>(high.count()))));
}

}  // namespace lockstep::sim
