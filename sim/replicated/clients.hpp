// The clients of a simulated cluster of replicated state machines. They send operations to nodes, wait for an answer or
// a timeout, and record the history of calls and results.
#pragma once

#include <sim/replicated/operations.hpp>
#include <sim/replicated/service.hpp>
#include <sim/trace/recorder.hpp>

#include <lockstep/base/result.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/testing/linearizability.hpp>

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

namespace lockstep::sim {

/// Must live until the world's last event.
template <service S>
class clients {
public:
    using input = typename S::input;
    using output = typename S::output;
    using operation = testing::operation<input, output>;
    using answered = unique_function<void(std::optional<output>)>;
    /// Sends an operation to a node, or to another if that one is down. After an error, the operation has no effect and
    /// `answered` is never called.
    using ask_function = unique_function<result<>(node_id, const input&, answered)>;

    /// `planned` must be sorted by time.
    clients(world& w, const client_options& options, std::vector<planned_operation> planned, ask_function ask)
        : world_(w), options_(options), planned_(std::move(planned)), ask_(std::move(ask)),
          each_(static_cast<std::size_t>(options.clients)) {}
    clients(const clients&) = delete;
    clients& operator=(const clients&) = delete;

    /// Starts the workload. Planned times are relative to this call.
    void start() {
        begun_ = world_.now();
        wait_for_next();
    }
    /// Cancels the operations that have not started.
    void stop() {
        planned_.clear();
        for (client& c : each_) c.due.clear();
    }

    /// Starts an extra operation outside the regular clients. Returns its index in the history, or
    /// nullopt if it was refused.
    std::optional<std::size_t> ask_now(node_id node, std::uint64_t number, operation_kind kind) {
        return ask({{}, node, number, kind}, options_.clients);
    }

    /// Times are event numbers, so different events never count as simultaneous. An unanswered operation
    /// may have taken effect.
    const std::vector<operation>& history() const noexcept { return history_; }
    /// Whether the operation with this number was answered.
    bool is_answered(std::uint64_t number) const {
        const auto place = std::find(numbers_.begin(), numbers_.end(), number);
        return place != numbers_.end() &&
               history_[static_cast<std::size_t>(place - numbers_.begin())].returned.has_value();
    }
    std::uint64_t unanswered() const {
        std::uint64_t count = 0;
        for (const operation& o : history_) count += !o.returned;
        return count;
    }

private:
    struct client {
        std::optional<std::size_t> waits_for;  ///< index of the pending operation in the history
        event_key gives_up{};
        std::deque<planned_operation> due;
    };
    /// A map from state partition (Model::part) to a count, if the service is a sequential model.
    template <class Model>
    struct counts_of {
        using type = std::monostate;
    };
    template <testing::sequential_model Model>
    struct counts_of<Model> {
        using type = std::map<std::remove_cvref_t<decltype(Model::part(std::declval<const input&>()))>, std::size_t>;
    };
    using unanswered_counts = typename counts_of<S>::type;
    static constexpr std::uint64_t draws_max = 1000;
    static constexpr std::size_t unanswered_max = 12;

    void wait_for_next() {
        if (next_ >= planned_.size()) return;
        const planned_operation& next = planned_[next_];
        world_.schedule(begun_ + next.at, trace_kind::user, nullptr, next.number, [this] {
            if (next_ >= planned_.size()) return;  // stopped meanwhile
            const planned_operation now = planned_[next_++];
            const std::size_t who = static_cast<std::size_t>(now.number % options_.clients);
            each_[who].due.push_back(now);
            if (!each_[who].waits_for) go_on(who);
            wait_for_next();
        });
    }

    /// Ends the client's wait and starts its next due operation.
    void go_on(std::size_t who) {
        client& c = each_[who];
        c.waits_for.reset();
        while (!c.due.empty() && !c.waits_for) {
            const planned_operation next = c.due.front();
            c.due.pop_front();
            c.waits_for = ask(next, who);
        }
        if (!c.waits_for) return;
        c.gives_up = world_.after(options_.timeout, trace_kind::user, nullptr, who, [this, who] {
            tell(traced::done, *each_[who].waits_for, who, "given up: no answer");
            go_on(who);
        });
    }

    std::optional<std::size_t> ask(const planned_operation& what, std::size_t who) {
        const std::size_t place = history_.size();
        input wanted = input_of(what);
        // Read instead if the partition has so many unanswered proposals that linearizability would be
        // too costly to check.
        const std::size_t* beside = unanswered_beside(wanted);
        if (what.kind == operation_kind::any && beside && *beside >= unanswered_max)
            wanted = input_of({what.at, what.node, what.number, operation_kind::read});
        history_.push_back({who, moment(), std::nullopt, std::move(wanted), {}});
        numbers_.push_back(what.number);
        if (std::size_t* mine = unanswered_beside(history_.back().input)) ++*mine;
        const input in = history_.back().input;  // a copy: ask_ may grow the history
        const cause_scope own(world_, world_.cause());
        tell(traced::call, place, who, text_of(in, nullptr) + ", of node " + std::to_string(what.node.value));
        const result<> asked =
            ask_(what.node, in, [this, place, who](std::optional<output> heard) { hear(place, who, heard); });
        if (asked) return place;
        tell(traced::done, place, who, "given up: the node refused");
        if (std::size_t* mine = unanswered_beside(in)) --*mine;
        history_.pop_back();
        numbers_.pop_back();
        return std::nullopt;
    }

    void hear(std::size_t place, std::size_t who, const std::optional<output>& heard) {
        operation& o = history_[place];
        if (heard) {
            o.output = *heard;
            o.returned = moment();
            if (std::size_t* beside = unanswered_beside(o.input)) --*beside;
        }
        tell(traced::done, place, who, heard ? text_of(o.input, &o.output) : "nobody knows");
        if (who >= each_.size() || each_[who].waits_for != place) return;
        world_.cancel(each_[who].gives_up);
        go_on(who);
    }

    input input_of(const planned_operation& what) const {
        random_generator random = world_.fork("operation", what.number);
        for (std::uint64_t i = 0;; ++i) {
            const input in = S::draw(random);
            const bool proposes = S::command(in).has_value();
            if (what.kind == operation_kind::any || proposes == (what.kind == operation_kind::propose)) return in;
            LOCKSTEP_ASSERT(i < draws_max);  // fails if the service never draws this kind of operation
        }
    }
    /// The counter of unanswered proposals in the partition of `in`. Null for a read, or if the service has no model.
    std::size_t* unanswered_beside(const input& in) {
        if constexpr (testing::sequential_model<S>)
            if (S::command(in)) return &unanswered_[S::part(in)];
        return nullptr;
    }
    /// Records the start or end of an operation in the trace.
    void tell(traced what, std::size_t place, std::size_t who, std::string text) {
        if (trace_recorder* r = world_.recorder())
            r->record(trace_lane::client(who + 1), what, std::move(text), trace_values().add("call", place + 1));
    }
    static std::string text_of(const input& in, const output* out) {
        if constexpr (requires {
                          { S::text(in, out) } -> std::convertible_to<std::string>;
                      })
            return S::text(in, out);
        else return out ? "answered" : "an operation";
    }
    std::int64_t moment() const { return static_cast<std::int64_t>(world_.events_executed()); }

    world& world_;
    client_options options_;
    std::vector<planned_operation> planned_;
    ask_function ask_;
    std::vector<client> each_;
    std::vector<operation> history_;
    unanswered_counts unanswered_;        ///< unanswered proposals by partition
    std::vector<std::uint64_t> numbers_;  ///< the number of each operation in history_
    time_point begun_{};
    std::size_t next_ = 0;
};

}  // namespace lockstep::sim
