// Checks what a machine_node promises its callers:
// - a call ends once, with an answer or with an error that has a reason;
// - a command is applied at most once, and a request of a session once for all its calls;
// - a command is not applied after an error other than outcome_unknown, nor after a later one of its node;
// - a node whose program has changed the command sends none;
// - an answer is that of the reference machine;
// - a linearizable read sees all that was answered or read before it began.
// A command enters the history after its call and before its answer. So the history's order fits real time.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/computer/machine.hpp>
#include <sim/user_machine/machine_history.hpp>

#include <lockstep/cluster/node/cluster_options.hpp>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

enum class call_kind : std::uint8_t { command, opening, read, local_read, wait, snapshot };

class call_promises final : public onlooker {
public:
    /// Gets the error of a call, in a later event. If the process ends first, the error is outcome_unknown.
    using continuation = std::function<void(error_code)>;

    /// Only the limits in `options` count.
    call_promises(world& w, const machine_history& history, cluster_options options, bool is_stored = false)
        : onlooker(w), history_(history), options_(std::move(options)), is_stored_(is_stored) {}

    /// Returns the command's number. A request is added once, however many calls carry it.
    std::uint64_t add(drawn_command command) {
        const request_id& request = command.encoded.request;
        sessions_[request.client].sent = std::max(sessions_[request.client].sent, request.number);
        bytes_max_ = std::max(bytes_max_, command.encoded.bytes.size() + sizeof(std::uint64_t));
        commands_.push_back({std::move(command), {}, {}});
        return commands_.size() - 1;
    }
    const drawn_command& command(std::uint64_t number) const { return commands_[number].drawn; }
    /// The last request of each session, oldest session first.
    std::vector<request_id> last_requests() const {
        std::vector<request_id> all;
        for (const auto& [client, s] : sessions_)
            if (client != client_id{}) all.push_back({client, s.sent});
        return all;
    }
    /// The size of the largest command so far.
    std::size_t command_bytes_max() const noexcept { return bytes_max_; }

    /// Returns the call's number. `command` counts for call_kind::command.
    std::uint64_t begin(const machine& m, call_kind kind, duration timeout, continuation then,
                        std::uint64_t command = 0) {
        process& p = processes_[m.id()];
        std::set<std::uint64_t>& queue = p.queues[queue_of(kind)];
        const std::size_t alike = queue.size();
        const bool is_read = queue_of(kind) == call_kind::read || kind == call_kind::wait;
        const std::size_t limit = is_read ? options_.reads_max : options_.proposals_max;
        if (alike > limit && kind != call_kind::snapshot) wrong(m.id(), "keeps more pending calls than its limit");
        const bool may_block = kind == call_kind::snapshot || alike >= limit ||
                               (!is_read && alike != 0 && (alike + 1) * bytes_max_ > options_.proposal_bytes_max);
        calls_.push_back({&m, kind, command, kind == call_kind::read ? seen_ : p.seen,
                          deadline_after(m.clock().now(), timeout), may_block, std::move(then)});
        const std::uint64_t number = calls_.size() - 1;
        p.pending.insert(number);
        queue.insert(number);
        if (kind == call_kind::command) commands_.at(command).calls.push_back(number);
        if (kind == call_kind::opening) ++openings_;
        return number;
    }
    void cancelling(std::uint64_t number) { calls_[number].is_cancelled = true; }
    void needs_leader(std::uint64_t number) { calls_[number].needs_leader = true; }
    /// Holds for the node's present process.
    void has_changed_command(node_id node) { processes_[node].has_changed_command = true; }
    void must_see(std::uint64_t number, std::size_t commands) {
        calls_[number].floor = std::max(calls_[number].floor, commands);
    }

    /// Call when a node has applied a command that is not in the history yet, before it is appended.
    void applying(node_id node, std::uint64_t number) {
        sent_command& c = commands_.at(number);
        if (c.position) return wrong(node, "applies a command for the second time");
        c.position = history_.size();
        if (!may_be_applied(c)) return wrong(node, "applies a command whose call has ended with a certain error");
        const auto is_open = [this](std::uint64_t n) { return calls_[n].may_act && n >= settled_[calls_[n].at->id()]; };
        if (std::ranges::none_of(c.calls, is_open))
            return wrong(node, "applies a command after a later one of its node");
        const request_id& request = c.drawn.encoded.request;
        if (c.drawn.encoded.kind != machine_command::what::request) settled_[calls_[c.calls[0]].at->id()] = c.calls[0];
        else if (std::exchange(sessions_[request.client].applied, request.number) > request.number)
            wrong(node, "applies a request after a later one of its session");
    }

    void command_ended(std::uint64_t number, error_code error, const machine_answer& answer) {
        call& c = end(number, error);
        const node_id node = c.at->id();
        const sent_command* const sent = c.kind == call_kind::command ? &commands_[c.command] : nullptr;
        c.may_act = !error || error == errc::outcome_unknown;
        if (sent && c.may_act && processes_[node].has_changed_command)
            return wrong(node, "sends a command that the other members cannot read");
        if (sent && sent->position && !may_be_applied(*sent))
            return wrong(node, "ends the call of an applied command with \"" + error.message() + "\"");
        if (error) return;
        settled_[node] = std::max(settled_[node], number);
        if (const auto& others = processes_[node].queues[call_kind::command];
            !others.empty() && *others.begin() < number)
            return wrong(node, "answers a command while the call of an earlier one goes on");
        if (!sent) return;
        if (!sent->position) return wrong(node, "answers a command that is not applied");
        const history_step& step = history_[*sent->position];
        if (answer.index != step.at.index || answer.bytes != step.answer)
            return wrong(node, "gives a caller another answer than that of its command", step.at.index);
        saw(c, *sent->position + 1, /*is_linearizable=*/true);
    }

    /// `commands` is the length of the history that the reader saw.
    void read_ended(std::uint64_t number, error_code error, std::size_t commands) {
        const call& c = end(number, error);
        if (error) return;
        if (commands < c.floor)
            return wrong(c.at->id(), "serves a stale read: it lacks the command", history_[c.floor - 1].at.index);
        saw(c, commands, c.kind == call_kind::read);
    }
    /// The snapshot must cover `applied`. `durable` is the index of the one on the node's disk.
    void snapshot_ended(std::uint64_t number, error_code error, log_index at, log_index applied, log_index durable) {
        const node_id node = end(number, error).at->id();
        if (!error && (at < applied || durable < at))
            wrong(node, "reports a snapshot that is too old or not durable", at);
    }

    /// The node may end calls with halted from now on. Returns false if it was stopping already.
    bool begin_stop(node_id node) { return !std::exchange(processes_[node].is_stopping, true); }
    /// `abandon` stops the node, which must end all its calls.
    void stop(node_id node, const std::function<void()>& abandon) {
        processes_[node].is_stopping = true;
        abandon();
        if (has_pending(node)) wrong(node, "has stopped, and leaves a call without an end");
    }
    void ended(node_id node) override {
        for (const std::uint64_t number : std::exchange(processes_[node], {}).pending)
            go_on(number, errc::outcome_unknown);
    }

    bool has_pending(node_id node) { return !processes_[node].pending.empty(); }
    std::size_t seen_on(node_id node) { return processes_[node].seen; }
    std::uint64_t calls() const noexcept { return calls_.size(); }
    std::uint64_t unknown() const noexcept { return unknown_; }

private:
    struct call {
        const machine* at = nullptr;
        call_kind kind = call_kind::command;
        std::uint64_t command = 0;
        std::size_t floor = 0;  ///< a read must see this many commands
        time_point deadline;    ///< on the node's clock
        bool may_block = false;
        continuation then;
        bool is_cancelled = false;
        bool needs_leader = false;
        bool may_act = true;  ///< false after an error that promises no effect
    };
    struct sent_command {
        drawn_command drawn;
        std::vector<std::uint64_t> calls;
        std::optional<std::size_t> position;  ///< in the history
    };
    struct process {
        std::set<std::uint64_t> pending;
        std::map<call_kind, std::set<std::uint64_t>> queues;  ///< the same calls, by queue_of()
        bool has_changed_command = false;
        std::size_t seen = 0;  ///< the longest history that it has shown to a caller
        bool is_stopping = false;
    };
    struct session {
        std::uint64_t sent = 0, applied = 0;  ///< the highest request numbers
    };

    /// The calls of one queue share a limit.
    static call_kind queue_of(call_kind kind) {
        return kind == call_kind::opening ? call_kind::command : kind == call_kind::local_read ? call_kind::read : kind;
    }
    bool may_be_applied(const sent_command& c) const {
        return std::ranges::any_of(c.calls, [this](std::uint64_t n) { return calls_[n].may_act; });
    }
    void saw(const call& c, std::size_t commands, bool is_linearizable) {
        std::size_t& here = processes_[c.at->id()].seen;
        here = std::max(here, commands);
        if (is_linearizable) seen_ = std::max(seen_, commands);
    }

    call& end(std::uint64_t number, error_code error) {
        call& c = calls_[number];
        world_.judged(checker_id::call_promises);
        if (processes_[c.at->id()].pending.erase(number) == 0) wrong(c.at->id(), "ends a call twice");
        processes_[c.at->id()].queues[queue_of(c.kind)].erase(number);
        if (error && !has_reason(c, error))
            wrong(c.at->id(), "ends a call with \"" + error.message() + "\" for no reason");
        go_on(number, error);
        return c;
    }
    void go_on(std::uint64_t number, error_code error) {
        unknown_ += error == errc::outcome_unknown ? 1U : 0U;
        if (continuation then = std::exchange(calls_[number].then, {}))
            world_.schedule({}, trace_kind::user, nullptr, number, [next = std::move(then), error] { next(error); });
    }

    bool has_reason(const call& c, error_code error) {
        if (error == errc::timed_out) return c.at->clock().now() >= c.deadline;
        if (error == errc::cancelled) return c.is_cancelled;
        if (error == errc::no_leader) return c.needs_leader;
        if (error == errc::would_block) return c.may_block;
        if (error == errc::halted) return processes_[c.at->id()].is_stopping;
        if (error == errc::outcome_unknown) return queue_of(c.kind) == call_kind::command;
        // A snapshot fails with the error of its disk. A damaged spool file is `corrupt`. A machine on disk throws that error.
        if (c.kind == call_kind::snapshot)
            return error == errc::no_space || error == errc::io_error || error == errc::corrupt ||
                   lockstep::detail::is_shortage(error) || (is_stored_ && error == errc::machine_failed);
        if (c.kind != call_kind::command) return false;
        const machine_command& sent = commands_[c.command].drawn.encoded;
        const bool is_in_term = sent.kind == machine_command::what::in_term;
        if (error == errc::not_leader) return is_in_term;
        if (error == errc::newer_format)
            return sent.version > 1 || is_in_term || processes_[c.at->id()].has_changed_command;
        if (error == errc::too_large) return bytes_max_ > options_.command_bytes_max;
        if (sent.kind != machine_command::what::request) return false;
        if (error == errc::stale_request) return sessions_[sent.request.client].sent > sent.request.number;
        return error == errc::session_expired && openings_ > options_.sessions_max;
    }

    const machine_history& history_;
    const cluster_options options_;
    const bool is_stored_;
    std::deque<call> calls_;
    std::deque<sent_command> commands_;
    std::map<node_id, process> processes_;
    std::map<node_id, std::uint64_t> settled_;  ///< the node's calls with lower numbers can have no further effect
    std::map<client_id, session> sessions_;
    std::size_t seen_ = 0;  ///< the longest history that an answer or a linearizable read has shown
    std::size_t bytes_max_ = 0;
    std::uint64_t openings_ = 0;
    std::uint64_t unknown_ = 0;
};

}  // namespace lockstep::sim
