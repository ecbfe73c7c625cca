// Runs the barriers that were requested on this node, and takes part in other nodes' barriers. Does no I/O.
//
//   flush: wait until the edits saved on this node are committed ─► Raft read barrier, giving log index N
//   ─► the leader asks every reachable node ─► each disk has all changes up to N
//
// Some edits cannot be replicated until a user acts, for example an edit of an unreadable file. The barrier first waits
// for all other edits. If the problem persists, the barrier then fails and lists the paths.
//
// The result names the nodes that the leader did not wait for. A barrier for all members repeats its query until there
// are none. If the leader's answer does not list the nodes, this node asks them itself.
//
// A barrier may be limited to a path. Only edits and troubles at, above or below that path then count.
//
// A reader has no edits for other nodes. It takes the place of the leader in its own barriers, and asks only itself.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/codec/envelope.hpp>
#include <lockstep/cluster/codec/folder_wire.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/folder/mirror/barrier/barrier_desk.hpp>
#include <lockstep/folder/mirror/barrier/left_out.hpp>
#include <lockstep/folder/mirror/local/status.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>

namespace lockstep {

namespace detail {

/// What barriers need of a lockstep::member.
template <class M>
concept barrier_member = requires(M& m, node_id peer, const envelope_body& message, void (*done)(bool, log_index)) {
    m.id();
    m.kind();
    m.turn_soon();
    m.leader();
    m.is_leader();
    m.read_barrier(done);
    m.send(peer, message, channel::urgent);
    m.members().data_peers();
    m.members().peers_of(member_kind::reader);
    m.members().joining();
    m.links().reachable();
    m.links().round_trip(peer);
};

}  // namespace detail

/// `Member` is a lockstep::member. `Disk` is a node_condition, which tells how far this node's directory is, and has its
/// mirror. Runs on the event loop. All objects passed by reference must outlive it.
template <class Member, class Runtime, class Disk>
class barriers {
public:
    /// How long a barrier for the reachable nodes waits for the nodes that it asks itself, beyond their round trip.
    static constexpr duration direct_answers_wait = std::chrono::seconds(1);
    /// After this time without a leader, a node tells the others so. Ordinary elections are over sooner.
    static constexpr duration leaderless_max = std::chrono::seconds(5);

    /// Repeats unanswered queries every `retry`.
    barriers(Member& member, Runtime& rt, const Disk& disk, duration retry)
        : member_(member), rt_(rt), disk_(disk), retry_(retry) {
        static_assert(detail::barrier_member<Member>);
    }
    /// No `done` is called afterwards.
    void stop() noexcept { alive_.end(); }

    /// Numbers new barriers from `number` + 1. The leader may still answer barriers from before a restart, so each run
    /// of the node must use different numbers.
    void number_from(std::uint64_t number) { last_ = number; }

    /// Starts a barrier, and returns a number with which give_up() can cancel it. Unless cancelled, the barrier calls
    /// `done` exactly once. It times out in the first turn() after `deadline`.
    std::uint64_t add(time_point deadline, unique_function<void(barrier_result)> done,
                      barrier_scope scope = barrier_scope::reachable_nodes, covered_edits edits = {}) {
        const std::uint64_t id = ++last_;
        open_barrier& open = open_[id];
        open.number = id;
        open.scope = scope;
        open.path = std::move(edits.path);
        open.searches = edits.searches;
        open.done = std::move(done);
        open.asked_at = rt_.now();
        open.deadline = std::make_shared<time_point>(deadline);
        if (disk_.mirror()) begin(id);
        member_.turn_soon();
        return id;
    }

    /// Cancels a barrier without calling its `done` callback. If the barrier has already ended, this has no effect, and
    /// the callback may still run.
    void give_up(std::uint64_t number) {
        const auto at = std::ranges::find_if(open_, [&](const auto& open) { return open.second.number == number; });
        if (at == open_.end()) return;
        *at->second.deadline = {};  // the flush shares this deadline, so it is cancelled too
        open_.erase(at);
        member_.turn_soon();
    }

    /// Starts the barriers that were requested during start-up. Call once the node has begun to replicate.
    void begin_all() {
        for (auto& [id, open] : open_) begin(id);
    }

    /// Lets the next turn() repeat the requests that a former leader has not answered.
    void leader_elected() {
        for (auto& [id, open] : open_)
            if (open.ask_at != time_point{}) open.ask_at = rt_.now();
    }

    void handle(node_id from, const progress_query&) {
        send(from, to_wire(progress_report{disk_.synced_index(), obstacle()}));
    }
    void handle(node_id from, const life_query&) { send(from, to_wire(life_report{disk_.synced_index(), obstacle()})); }
    /// Is treated like the query of a barrier. The answer repeats the id, and so arrives as a trouble_report.
    void handle(node_id from, const trouble_query& q) { handle(from, to_wire(q)); }
    template <class Query>
    void handle(node_id from, const path_note<Query>& note) {
        path_notes_.insert_or_assign(from, note);
    }
    void handle(node_id from, const synced_query& q) {
        const std::string path = take_path(from, q);
        if (can_report(q.index)) report({from, q.id}, q.index, path);
    }
    void handle(node_id from, const synced_report& r) {
        desk_.report(from, r.id, r.synced, r.unwritable);
        answered_directly(from, r);
        member_.turn_soon();
    }
    void handle(node_id from, const path_arrival& arrival) {
        desk_.arrived(from, arrival);
        for (auto& [id, open] : open_)
            if (open.answer && arrival.covers(open.path, *open.index)) open.answer->unconfirmed.erase(from);
        member_.turn_soon();
    }
    void handle(node_id from, const barrier_query& q) {
        const std::string path = take_path(from, q);
        if (member_.is_leader()) ask_all(from, q, path);
    }
    void handle(node_id, const barrier_verdict& v) { answered(v.id, v.state, v.missing, {}); }
    void handle(node_id, const barrier_answer& a) {
        if (a.ok) answered(a.id, barrier_state::in_step, {}, read_node_list(a.missing));
        else answered(a.id, barrier_state::waits, a.missing, {});
    }

    /// Call this when time has passed, or when something changed that a barrier may wait for.
    void turn() {
        const time_point now = rt_.now();
        leaderless_since_ = member_.leader() == no_node ? std::min(leaderless_since_, now) : never;
        std::erase_if(waiting_reports_, [now](const auto& each) { return each.second.expires <= now; });
        for (auto& [key, waiting] : std::map(waiting_reports_))
            if (disk_.has_written(waiting.index, waiting.path)) report(key, waiting.index, waiting.path);
        for (auto at = open_.begin(); at != open_.end();) turn(at++, now);  // which may erase the barrier
        if (!keeps_desk() || desk_.empty()) return desk_.clear();
        for (const auto& verdict : desk_.verdicts(member_.links().reachable(), now, member_.members().joining())) {
            if (verdict.origin == member_.id()) answered(verdict.id, verdict.what, verdict.missing, verdict.waited_for);
            else answer(verdict);
        }
    }

    /// Fails the barriers whose deadline has passed. Call instead of turn() until the node has joined its cluster.
    void expire() {
        for (auto at = open_.begin(); at != open_.end();) {
            auto next = std::next(at);
            if (*at->second.deadline <= rt_.now()) finish(at, {false, waiting_text(disk_.waiting_for())});
            at = next;
        }
    }

    /// Adds the oldest barrier to the node status: how long it has waited, and for what.
    void fill(mirror_status& status) const {
        const auto first = std::ranges::min_element(open_, {}, [](const auto& open) { return open.second.asked_at; });
        if (first == open_.end()) return;
        const open_barrier& open = first->second;
        std::string missing = open.begun ? open.missing : waiting_text(disk_.waiting_for());
        if (missing.empty()) missing = disk_.undecided();
        status.barrier = waiting_barrier{rt_.now() - open.asked_at, std::move(missing)};
    }

private:
    /// The leader's last answer other than `waits`.
    struct final_answer {
        barrier_state what = barrier_state::in_step;
        std::string missing;
        std::set<node_id> unconfirmed;  ///< the nodes that are not known to have answered
        time_point wait_until{};        ///< when a barrier for the reachable nodes stops waiting for them
    };
    struct open_barrier {
        std::uint64_t number = 0;  ///< returned by add(). Unlike the key in open_, it survives flush_again()
        unique_function<void(barrier_result)> done;
        std::shared_ptr<time_point> deadline;
        time_point asked_at{};
        std::string missing;  ///< what the barrier waits for after its flush
        bool begun = false;
        std::optional<left_out> left;    ///< set after the flush: edits that cannot be replicated
        std::optional<log_index> index;  ///< the log index that every disk must reach
        time_point ask_at{};
        barrier_scope scope = barrier_scope::reachable_nodes;
        std::string path;
        bool searches = true;
        std::optional<final_answer> answer;
    };
    using open_map = std::map<std::uint64_t, open_barrier>;
    /// A query of the leader that waits until this disk has reached `index`.
    struct waiting_report {
        log_index index;
        std::string path;
        std::optional<time_point> retried_at;
        time_point expires;  ///< the leader repeats its query for as long as the barrier is open
    };
    using report_key = std::pair<node_id, std::uint64_t>;  ///< the leader, and its number of the barrier

    void send(node_id to, const envelope_body& message) { member_.send(to, message, channel::urgent); }
    template <class Query>
    void send(node_id to, const Query& query, const std::string& path) {
        if (!path.empty()) send(to, to_wire(path_note<Query>{query.id, path}));
        send(to, query);
    }
    /// The path that a query is about. Empty for the whole directory. Call once for each query.
    template <class Query>
    std::string take_path(node_id from, const Query& query) {
        const auto at = path_notes_.find(from);
        const auto* const note = at == path_notes_.end() ? nullptr : std::get_if<path_note<Query>>(&at->second);
        if (!note || note->query_id != query.id) return {};
        std::string path = note->path;
        path_notes_.erase(at);
        return path;
    }

    bool keeps_desk() const { return member_.is_leader() || member_.kind() == member_kind::reader; }
    std::set<node_id> peers_in(barrier_scope scope) const {
        if (member_.kind() == member_kind::reader && !has_all_members(scope)) return {};
        std::set<node_id> nodes = member_.members().data_peers();
        if (has_readers(scope))
            for (const node_id reader : member_.members().peers_of(member_kind::reader)) nodes.insert(reader);
        return nodes;
    }

    /// What this node waits for, for the status of other nodes. Includes an unreadable file: it may hold an edit, and
    /// nothing else would tell them so.
    std::string obstacle() {
        std::string waits = disk_.waiting_for();
        if (!waits.empty() || !disk_.mirror()) return waits;
        if (leaderless_since_ <= rt_.now() - leaderless_max) return "a leader";
        const auto path = disk_.mirror()->edits_left_out().first_unreadable();
        return path ? "read access to " + (path->empty() ? "its directory" : *path) : waits;
    }

    duration longest_round_trip() const {
        duration longest{};
        for (const node_id peer : member_.members().data_peers())
            longest = std::max(longest, member_.links().round_trip(peer));
        return longest;
    }

    /// Makes a sentence of the result of `waiting_for`, which is a phrase such as "a leader".
    static std::string waiting_text(const std::string& waiting_for) {
        return waiting_for.empty() ? "this node is still starting" : "this node waits for " + waiting_for;
    }

    void begin(std::uint64_t id) {
        auto& open = open_.at(id);
        if (open.begun) return;
        open.begun = true;
        flush(id);
    }

    void flush(std::uint64_t id) {
        auto flushed = [this, id] {
            const auto at = open_.find(id);
            if (at == open_.end()) return;
            // A repeated flush may only shrink the list: paths that are new in it were edited after the barrier began.
            left_out left = disk_.mirror()->edits_left_out().about(at->second.path);
            if (at->second.left) left.keep_common(*at->second.left);
            at->second.left = std::move(left);
            confirm(id);
        };
        const open_barrier& open = open_.at(id);
        disk_.mirror()->flush(std::move(flushed), open.deadline, {open.path, open.searches});
    }

    void confirm(std::uint64_t id) {
        auto at = open_.find(id);
        if (at == open_.end()) return;
        if (disk_.has_top_edit()) {
            at->second.ask_at = rt_.now() + retry_;
            return;
        }
        at->second.missing = "no leader has confirmed yet which edits are committed";
        member_.read_barrier([this, id](bool ok, log_index index) {
            auto open = open_.find(id);
            if (open == open_.end()) return;
            if (ok) open->second.index = index;
            else open->second.ask_at = rt_.now() + retry_;
            member_.turn_soon();
        });
    }

    void turn(open_map::iterator at, time_point now) {
        auto& open = at->second;
        if (auto why = refusal_of(member_.kind(), open.scope); !why.empty()) return finish(at, {false, std::move(why)});
        if (can_conclude(open, now)) return conclude(at);
        if (open.answer) open.missing = unconfirmed_text(open.answer->unconfirmed);
        if (*open.deadline <= now) {
            const std::string waits = disk_.waiting_for();  // for example, the replicated directory is missing
            if (!open.begun || !waits.empty()) return finish(at, {false, waiting_text(waits)});
            return finish(at, {false, open.missing.empty() ? disk_.undecided() : open.missing});
        }
        if (open.index && open.ask_at <= now) {
            open.ask_at = now + retry_;
            if (open.answer) ask_directly(at);
            const node_id leader = member_.leader();
            const bool with_readers =
                has_readers(open.scope) && !member_.members().peers_of(member_kind::reader).empty();
            const barrier_query query{at->first, *open.index, with_readers};
            if (keeps_desk()) ask_all(member_.id(), query, open.path);
            else if (leader != no_node) send(leader, query, open.path);
            else open.missing = "there is no leader";
        } else if (open.begun && !open.index && open.ask_at != time_point{} && open.ask_at <= now) {
            open.ask_at = {};
            confirm(at->first);
        }
    }

    /// Takes an answer of the leader. `waited_for` is empty if the answer does not list the nodes.
    void answered(std::uint64_t id, barrier_state what, const std::string& missing,
                  const std::set<node_id>& waited_for) {
        auto at = open_.find(id);
        if (at == open_.end() || !at->second.index) return;
        open_barrier& open = at->second;
        if (what == barrier_state::waits) {
            if (!open.answer) open.missing = missing;
            return;
        }
        const time_point now = rt_.now();
        if (!waited_for.empty()) {
            open.answer = final_answer{what, missing, peers_in(open.scope), now};
            open.answer->unconfirmed.insert(member_.id());
            for (node_id node : waited_for) open.answer->unconfirmed.erase(node);
        } else if (!open.answer || open.answer->what != what) {
            open.answer =
                final_answer{what, missing, peers_in(open.scope), now + direct_answers_wait + longest_round_trip()};
            ask_directly(at);
        }
        if (can_conclude(open, now)) conclude(at);
    }

    void ask_directly(open_map::iterator at) {
        for (node_id node : at->second.answer->unconfirmed)
            if (node != member_.id()) send(node, synced_query{at->first, *at->second.index}, at->second.path);
    }

    void answered_directly(node_id from, const synced_report& r) {
        const auto at = open_.find(r.id);
        if (at == open_.end() || !at->second.answer) return;
        final_answer& last = *at->second.answer;
        const bool fails_anyway = last.what == barrier_state::unwritable && !r.unwritable.empty();
        if (r.synced >= *at->second.index || fails_anyway) last.unconfirmed.erase(from);
    }

    std::string unconfirmed_text(const std::set<node_id>& nodes) const {
        std::string text;
        for (node_id node : nodes)
            text += (text.empty() ? "node " : "; node ") + std::to_string(node.value) +
                    " is unreachable or not in sync yet";
        const auto is_reader = [this](node_id node) {
            return member_.members().peers_of(member_kind::reader).contains(node);
        };
        if (std::ranges::any_of(nodes, is_reader))
            text += ". A reader with an empty volume joins under a new id: remove the member with its old id";
        return text;
    }

    /// A busy leader may take this very node for unreachable, and answer without it. It is then asked again.
    bool can_conclude(const open_barrier& open, time_point now) const {
        if (!open.answer || open.answer->unconfirmed.contains(member_.id())) return false;
        if (open.answer->unconfirmed.empty()) return true;
        return !has_all_members(open.scope) && std::min(open.answer->wait_until, *open.deadline) <= now;
    }

    void conclude(open_map::iterator at) {
        const left_out& left = *at->second.left;
        if (!left.is_within(disk_.mirror()->edits_left_out())) return flush_again(at);
        const final_answer& last = *at->second.answer;
        // The leader's text may name the same paths. They are then not repeated.
        const bool said = left.empty() || last.missing.contains(left.text());
        barrier_result result{true, {}};
        if (last.what == barrier_state::unwritable)
            result = {false, last.missing + (said ? "" : "; " + left.text()), barrier_failure::unwritable};
        else if (!left.empty())
            result = {false, left.text() + "; everything else is on every reachable node", left.why()};
        result.not_waited_for.assign(last.unconfirmed.begin(), last.unconfirmed.end());
        finish(at, std::move(result));
    }

    /// Restarts the barrier, because an edit that its flush skipped is no longer blocked. For example, a user made an
    /// unreadable file readable. The edit is older than the barrier, so the barrier must wait for it.
    void flush_again(open_map::iterator at) {
        auto node = open_.extract(at);
        node.key() = ++last_;  // a new id, so that late answers to the first attempt are ignored
        open_barrier& open = node.mapped();
        open.index.reset();
        open.answer.reset();
        open.ask_at = {};
        open.missing.clear();
        open_.insert(std::move(node));
        flush(last_);
    }

    void finish(open_map::iterator at, barrier_result result) {
        auto done = std::move(at->second.done);
        open_.erase(at);
        rt_.post(
            alive_.guard([done = std::move(done), result = std::move(result)]() mutable { done(std::move(result)); }));
    }

    void ask_all(node_id origin, const barrier_query& query, const std::string& path) {
        const log_index index = query.index;
        std::set<node_id> asked = peers_in(scope_with(/*all_members=*/false, query.with_readers));
        asked.insert(member_.id());
        const std::uint64_t number = desk_.ask(origin, query.id, index, rt_.now(), asked, path);
        const auto& open = desk_.open().at(number);
        for (node_id peer : asked)
            if (peer != member_.id() && !open.answered.contains(peer)) send(peer, synced_query{number, index}, path);
        if (can_report(index)) report({member_.id(), number}, index, path);
        member_.turn_soon();
    }

    void answer(const barrier_desk::verdict& verdict) {
        if (verdict.what == barrier_state::unwritable)
            send(verdict.origin, barrier_verdict{verdict.id, verdict.what, verdict.missing});
        const bool ok = verdict.what == barrier_state::in_step;
        send(verdict.origin, barrier_answer{verdict.id, ok, ok ? node_list_text(verdict.waited_for) : verdict.missing});
    }

    /// Whether this node can answer the leader's query. A node that is not replicating yet answers only if it already
    /// knows that it cannot write.
    bool can_report(log_index index) const { return disk_.mirror() || !disk_.unwritable_at(index, {}).empty(); }

    /// Answers the leader if this disk has all changes of `path` up to log index `index`, or if unwritable paths prevent
    /// that. In addition, remembers the query until the disk has them, so that turn() can answer then.
    void report(const report_key& key, log_index index, const std::string& path) {
        const auto [to, number] = key;
        const bool is_written = disk_.has_written(index, path);
        if (is_written && disk_.mirror() && !disk_.mirror()->secure_records(index)) {
            (void)wait_to_report(key, index, path);
            return;
        }
        const std::string unwritable = is_written ? std::string{} : still_unwritable(key, index, path);
        if (is_written) waiting_reports_.erase(key);
        if (!is_written && unwritable.empty()) return;
        const log_index synced = disk_.synced_index();
        const bool has_only_path = is_written && synced < index;
        if (to != member_.id())
            send(to, has_only_path ? to_wire(path_arrival{index, path}) : synced_report{number, synced, unwritable});
        else if (has_only_path) desk_.arrived(to, {index, path});
        else desk_.report(to, number, synced, unwritable);
    }

    waiting_report& wait_to_report(const report_key& key, log_index index, const std::string& path) {
        waiting_report& waiting = waiting_reports_[key];
        waiting.index = index;
        waiting.path = path;
        waiting.expires = rt_.now() + barrier_desk::silence_max;
        return waiting;
    }

    /// The unwritable paths to report to the leader. A user may have fixed the cause just before the barrier, so the
    /// writes are retried first. The result is empty for half a retry interval, to give that attempt time.
    std::string still_unwritable(const report_key& key, log_index index, const std::string& path) {
        waiting_report& waiting = wait_to_report(key, index, path);
        if (!waiting.retried_at && !disk_.unwritable_at(index, path).empty()) {
            waiting.retried_at = rt_.now();
            if (disk_.mirror()) disk_.mirror()->retry_writes();
        }
        const bool was_retried = waiting.retried_at && rt_.now() - *waiting.retried_at >= retry_ / 2;
        return was_retried ? disk_.finally_unwritable_at(index, path) : std::string{};
    }

    Member& member_;
    Runtime& rt_;
    const Disk& disk_;
    const duration retry_;
    barrier_desk desk_;
    /// The last note of each peer, until its query arrives.
    std::map<node_id, std::variant<path_note<barrier_query>, path_note<synced_query>>> path_notes_;
    open_map open_;
    std::map<report_key, waiting_report> waiting_reports_;
    std::uint64_t last_ = 0;
    time_point leaderless_since_ = never;
    lifetime alive_;
};

}  // namespace lockstep
