// Carries out the locks that clients of this node ask for, and proposes the expiry of other holders. Does no I/O.
//
//   flush ─► `lock` ─► first in the queue ─► this disk catches up ─► granted, `renew` … ─► flush ─► `unlock`
//
// Each step reads the committed tree rather than the outcome of a command, because a snapshot has no outcomes.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/member_kind.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/cluster/codec/folder_wire.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/start/new_cluster.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/folder/mirror/barrier/left_out.hpp>
#include <lockstep/folder/node/locks/absent_requesters.hpp>
#include <lockstep/folder/node/locks/earlier_holders.hpp>
#include <lockstep/folder/node/locks/edit_window.hpp>
#include <lockstep/folder/node/locks/edited_paths.hpp>
#include <lockstep/folder/node/locks/fetch_stall.hpp>
#include <lockstep/folder/node/locks/lock_expiry.hpp>
#include <lockstep/folder/node/locks/lock_lease.hpp>
#include <lockstep/folder/node/locks/lock_service.hpp>
#include <lockstep/folder/tree/apply.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace lockstep {

/// `Member` is a lockstep::member, `Disk` a node_condition, and `Session` a folder_session. Runs on the event loop. All
/// objects passed by reference must outlive it.
template <class Member, class Runtime, class Disk, class Session>
class lock_calls final : public lock_service {
public:
    /// A user may have just repaired an unwritable path. The new attempt to write it gets this time.
    static constexpr duration rewrite_max = std::chrono::milliseconds(500);

    lock_calls(Member& member, Runtime& rt, const Disk& disk, Session& session, const folder::tree& committed)
        : member_(member), rt_(rt), disk_(disk), session_(session), committed_(committed) {
        static_assert(detail::offers_life_cycle<Member> && detail::offers_core<Member> &&
                      detail::offers_membership<Member>);
    }
    /// No listener is called afterwards.
    void stop() noexcept { alive_.end(); }

    /// Call some time before stop(). Ends all calls that are not granted, and refuses new ones. Returns whether that
    /// has proposed a command.
    bool withdraw_waiters() {
        is_stopping_ = true;
        bool has_proposed = false;
        for (auto& [number, c] : calls_) {
            if (c.at >= stage::held || member_.life().stopped()) continue;
            has_proposed = has_proposed || c.request != entry_id{};
            fail_as_stopped(c);
        }
        return has_proposed;
    }

    /// The limit on the bytes of this node's undecided edits.
    std::size_t edit_bytes_max() const noexcept { return window_.bytes_max(); }

    std::uint64_t take(lock_options wanted, listener hear) override {
        call& c = calls_[++last_];
        c.number = last_;
        c.wanted = std::move(wanted);
        c.hear = std::make_shared<listener>(std::move(hear));
        if (c.wanted.waits()) c.deadline = deadline_after(rt_.now(), c.wanted.timeout);
        if (!folder::valid_lock_name(c.wanted.name) || !folder::valid_lock_ttl(c.wanted.ttl))
            fail(c, errc::invalid_argument, "the name or the ttl is invalid");
        else if (!folder::is_tree_path(c.wanted.path)) fail(c, errc::invalid_argument, "the path is invalid");
        else if (calls_.size() > folder::lock_requests_max) fail_as_full(c);
        else if (is_stopping_) fail_as_stopped(c);
        member_.turn_soon();
        return last_;
    }

    void renew(std::uint64_t number) override {
        call* const c = find(number);
        if (!c || !is_in_use(*c) || c->client_awaits) return;
        c->client_awaits = true;
        propose(*c, operation::renew);
    }

    void release(std::uint64_t number) override {
        call* const c = find(number);
        if (!c || c->at != stage::held) return abandon(number);
        absent_.releasing(queue_of(*c), rt_.now());
        flush(*c, stage::releasing);
    }

    void abandon(std::uint64_t number) override {
        call* const c = find(number);
        if (c && c->at < stage::held) fail(*c, errc::cancelled, "the request was withdrawn");
        else if (c && c->at == stage::held) c->at = stage::ended;
    }

    std::string evict(const std::string& name, std::uint64_t fence) override {
        if (std::string refusal(refusal_of(member_.kind())); !refusal.empty()) return refusal;
        if (!disk_.mirror() || member_.leader() == no_node) return why_stalled();
        const folder::lock_requests queue = folder::queue_of(committed_.locks(), name);
        if (queue.empty()) return "the lock is not held";
        const folder::lock_request& holder = queue.front();
        const std::uint64_t held = fence_of(holder.fence, member_.current_term());
        if (fence != 0 && fence != held) return "its holder has another fence";
        if (std::string sign = sign_of_life(holder); !sign.empty()) return sign;
        if (fence == 0)
            return "the holder on node " + std::to_string(holder.id.session.node.value) +
                   " is out of reach, and its program may still run. Make sure that it has ended, and then add "
                   "--gone " +
                   std::to_string(held);
        sometimes(probe::lock_eviction_proposed);
        pass_over_absent(queue);
        session_.submit(numbered(expiry_of(holder)));
        return {};
    }

    std::string replaced_path(const std::string& staged) const override {
        return disk_.mirror() ? disk_.mirror()->displaced_path(staged) : std::string();
    }

    void handle(node_id from, const renewal_note& m) {
        for (auto& [number, c] : calls_)
            if (from == member_.leader() && c.request.session.number == m.session && c.request.sequence == m.sequence)
                c.noted = std::max(c.noted, m.decided);
        member_.turn_soon();
    }
    void handle(node_id, const life_report&) { member_.turn_soon(); }

    /// Call for each command of any node.
    void applied(log_index index, const folder::command& command) {
        if (command.what == operation::unlock) holders_.released(command.path, command.entry.session.node, index);
    }

    /// Call when a command of this session was decided.
    void decided(const folder::command& command, folder::outcome_kind outcome) {
        using enum folder::outcome_kind;
        window_.decided(command.content.size());
        if (folder::is_about_lock(command.what) || calls_.empty()) return;
        const std::optional<std::string> now = committed_.path_of(command.entry);
        note_edit(now.value_or(command.path));
        if (outcome == folder::outcome_kind::applied || outcome == merged || outcome == no_op) return;
        const std::string path = command.path.empty() ? now.value_or("") : command.path;
        const std::string flaw = "the edit of " + path + (outcome == invalid ? " was refused" : " met a conflict");
        spoil(flaw, path);
        // A refused move concerns both of its places.
        if (now) spoil(flaw, *now);
    }

    /// Call when a snapshot has replaced the committed tree, before the mirror hears of it.
    void installed(log_index index) {
        holders_.unknown_up_to(index);
        sometimes(probe::lock_requests_installed, !committed_.locks().empty());
        if (!disk_.mirror()) return;
        const auto& edits = disk_.mirror()->tracker().proposals();
        if (!edits.empty() && is_decided(edits.begin()->first))
            spoil("this node caught up by a snapshot, and cannot tell whether its edits met a conflict");
    }

    /// Call when time has passed, entries were applied, or the disk has made progress.
    void turn() {
        const time_point now = rt_.now();
        expiry_.look(committed_.locks(), now);
        window_.turn(shortest_ttl(), now);
        if (!holders_.empty()) holders_.written_up_to(disk_.synced_index());
        if (disk_.mirror()) absent_.turn(committed_.locks(), now);
        if (member_.is_leader()) send_renewal_notes();
        if (disk_.mirror())
            folder::for_each_queue(committed_.locks(), [&](folder::lock_requests queue) { expire(queue, now); });
        if (calls_.empty()) return;
        const std::string of_node = why_stalled();
        for (auto& [number, c] : calls_) {
            const bool needs_contents = c.at < stage::held && c.at != stage::queued;
            const std::string own = of_node.empty() || c.wanted.path.empty() ? of_node : why_stalled(c.wanted.path);
            const std::string& stall = own.empty() && needs_contents ? fetches_.look(disk_, now) : own;
            c.stalled_since = stall.empty() ? never : std::min(c.stalled_since, now);
            advance(c, now);
            give_up_if_late(c, stall, now);
        }
        std::erase_if(calls_, [](const auto& each) { return each.second.at == stage::ended; });
    }

private:
    using operation = folder::operation;
    using event = lock_event::what;

    enum class stage : std::uint8_t {
        starting,     ///< until the node replicates
        flushing,     ///< until the edits from before the call are committed
        asking,       ///< until `lock` is applied
        queued,       ///< until the request is first
        catching_up,  ///< until this disk has the edits of the earlier holders
        held,         ///< until release()
        releasing,    ///< until the holder's edits are committed
        unlocking,    ///< until `unlock` is applied
        ended,
    };

    struct call {
        std::uint64_t number = 0;
        lock_options wanted;
        std::shared_ptr<listener> hear;
        stage at = stage::starting;
        time_point deadline = never;
        time_point stalled_since = never;
        entry_id request;
        std::uint64_t sequence = 0;  ///< of its last command
        time_point proposed_at{};    ///< of its last command
        std::uint64_t noted = 0;     ///< the sequence number in the leader's last renewal_note
        bool client_awaits = false;  ///< the last command is a renewal that the client has asked for
        log_index needed;
        time_point rewrite_until = never;
        std::shared_ptr<time_point> flush_until = std::make_shared<time_point>(never);
        std::optional<left_out> flushed;  ///< set when the last flush has ended, to the edits that it left out
        left_out left_before;             ///< the edits that were left out when the lock was granted
        std::string flaw;                 ///< why the holder's edits are not all committed under their names
        std::set<std::string> edited;     ///< as in lock_event
    };

    call* find(std::uint64_t number) {
        const auto found = calls_.find(number);
        return found == calls_.end() || found->second.at == stage::ended ? nullptr : &found->second;
    }
    static bool is_in_use(const call& c) noexcept { return c.at == stage::held || c.at == stage::releasing; }
    folder::lock_requests queue_of(const call& c) const { return folder::queue_of(committed_.locks(), c.wanted.name); }
    left_out left_out_of(const call& c) const { return disk_.mirror()->edits_left_out().about(c.wanted.path); }
    bool is_first(const call& c) const { return !queue_of(c).empty() && queue_of(c).front().id == c.request; }
    bool is_decided(std::uint64_t sequence) const { return committed_.session(member_.id())->last >= sequence; }
    bool is_renewed(const call& c) const { return c.noted >= c.sequence || is_decided(c.sequence); }

    // --- the stages --------------------------------------------------------------------------------------------------

    void advance(call& c, time_point now) {
        if (c.at == stage::starting) begin(c);
        if (c.at == stage::flushing && c.flushed) ask(c);
        if (c.at == stage::asking && is_decided(c.sequence)) c.at = stage::queued;
        if (c.at == stage::catching_up && !is_first(c)) c.at = stage::queued;
        if (c.at == stage::queued) wait_for_turn(c);
        if (c.at == stage::catching_up) catch_up(c, now);
        if (is_in_use(c)) hold(c);
        if (c.at == stage::releasing && c.flushed && !absent_.awaits_successor(queue_of(c), now)) unlock(c);
        if (c.at == stage::catching_up || c.at == stage::releasing) keep_alive(c, now);
        if (c.at == stage::unlocking && (is_decided(c.sequence) || is_unlock_late(c, now)))
            end(c, c.flaw.empty() ? lock_event{.kind = event::released, .edited = c.edited}
                                  : lock_event{event::spoiled, 0, errc::needs_person, c.flaw});
    }

    void begin(call& c) {
        if (const std::string refusal(refusal_of(member_.kind())); !refusal.empty())
            return end(c, {event::barred, 0, errc::refused, refusal});
        if (disk_.mirror() && member_.leader() != no_node) flush(c, stage::flushing);
    }

    void flush(call& c, stage next) {
        c.at = next;
        c.flushed.reset();
        auto done = [this, number = c.number] {
            if (call* const waiting = find(number)) waiting->flushed = left_out_of(*waiting);
            member_.turn_soon();
        };
        // One search is enough: the one that lets the next holder see all edits.
        disk_.mirror()->flush(alive_.guard(done), c.flush_until,
                              {c.wanted.path, /*searches=*/next == stage::releasing});
    }

    void ask(call& c) {
        c.at = stage::asking;
        propose(c, operation::lock);
    }

    void wait_for_turn(call& c) {
        if (is_first(c)) {
            c.at = stage::catching_up;
            c.needed = queue_of(c).front().renewed;
            return;
        }
        if (folder::find_request(queue_of(c), c.request)) return;
        c.request = {};  // it was refused, or has expired
        if (!c.wanted.waits() && !queue_of(c).empty()) return fail(c, errc::busy, holder_text(c));
        if (committed_.locks().size() == folder::lock_requests_max) return fail_as_full(c);
        ask(c);
    }

    void catch_up(call& c, time_point now) {
        c.left_before = left_out_of(c);
        if (const left_out missing = c.left_before.missing_paths(); !missing.empty())
            return fail(c, errc::needs_person, "this disk lacks " + missing.text());
        if (!has_caught_up(c)) return fail_if_unwritable(c, now);
        c.at = stage::held;
        tell(c, {event::granted, fence_of(queue_of(c).front().fence, member_.current_term())});
    }

    /// A path that this node cannot write fails the lock, whoever has edited it.
    bool has_caught_up(const call& c) const {
        if (disk_.has_written(c.needed, c.wanted.path)) return true;
        if (member_.log().applied_index() < c.needed || !disk_.unwritable_at(c.needed, c.wanted.path).empty())
            return false;
        sync::awaited_edits edits = holders_.edits_before(c.wanted.name);
        edits.of_nodes[member_.id()] = c.needed;  // an edit from before the call may have lost a conflict
        return disk_.mirror()->has_written(c.needed, c.wanted.path, edits);
    }

    void fail_if_unwritable(call& c, time_point now) {
        const std::string paths = disk_.finally_unwritable_at(c.needed, c.wanted.path);
        if (paths.empty()) return;
        if (c.rewrite_until <= now) return fail(c, errc::needs_person, "this node cannot write " + paths);
        if (c.rewrite_until != never) return;
        c.rewrite_until = now + rewrite_max;
        disk_.mirror()->retry_writes();
    }

    /// An ended request never returns. So one that is still first was renewed by each decided renewal.
    void hold(call& c) {
        if (!is_first(c)) return end(c, {event::lost, 0, errc::lock_lost, "it has expired, or was unlocked by force"});
        if (!c.client_awaits || !is_renewed(c)) return;
        sometimes(probe::lock_renewed_by_note, !is_decided(c.sequence));
        c.client_awaits = false;
        tell(c, {event::renewed});
    }

    /// Renews a lock that waits for this node's disk. A client that renews in time comes first.
    void keep_alive(call& c, time_point now) {
        const duration pause = 2 * c.wanted.ttl / lock_lease::renewals_per_ttl;
        if (is_renewed(c) && now - c.proposed_at >= pause) propose(c, operation::renew);
    }

    void unlock(call& c) {
        if (const left_out edits = c.flushed->changed_since(c.left_before); !edits.empty())
            c.flaw = "an edit is not committed: " + edits.text();
        sometimes(probe::lock_released, c.flaw.empty());
        c.at = stage::unlocking;
        propose(c, operation::unlock);
    }

    /// The holder's edits are committed. Its client must not give up because this node lags behind the edits of others.
    bool is_unlock_late(const call& c, time_point now) const {
        const duration patience = std::max(c.wanted.ttl, lock_lease::release_patience);
        return now - c.proposed_at >= patience / 3 && c.stalled_since == never;
    }

    void note_edit(const std::string& path) {
        for (auto& [number, c] : calls_) {
            if (!folder::overlaps(path, c.wanted.path)) continue;
            detail::add_edited_path(c.edited, folder::is_within(path, c.wanted.path) ? path : c.wanted.path);
        }
    }

    void spoil(const std::string& flaw, const std::string& path = {}) {
        for (auto& [number, c] : calls_)
            if (is_in_use(c) && c.flaw.empty() && folder::overlaps(path, c.wanted.path)) c.flaw = flaw;
    }

    // --- time limits -------------------------------------------------------------------------------------------------

    std::string why_stalled(const std::string& path = {}) const {
        if (const std::string what = disk_.waiting_for(); !what.empty()) return "this node waits for " + what;
        if (!disk_.mirror() || member_.leader() == no_node) return "this node waits for a leader";
        return disk_.mirror()->tracker().written_without_end(path);
    }

    /// A stalled node must not keep a lock alive for ever.
    void give_up_if_late(call& c, const std::string& stall, time_point now) {
        const bool is_stuck = c.stalled_since <= now - c.wanted.stall_max();
        if (c.at == stage::releasing && is_stuck) return end(c, {event::lost, 0, errc::lock_lost, stall});
        if (c.at >= stage::held) return;
        if (c.deadline <= now)
            return fail(c, errc::timed_out, "the time is over: " + (stall.empty() ? wait_text(c) : stall));
        const bool bears_stall = c.at == stage::queued || (c.deadline != never && c.at != stage::catching_up);
        if (is_stuck && !bears_stall) fail(c, errc::timed_out, stall);
    }

    std::string wait_text(const call& c) const {
        if (c.at == stage::flushing) return disk_.undecided();
        if (c.at == stage::queued) return holder_text(c);
        return c.at == stage::catching_up ? "this disk still lacks committed edits" : "no majority has answered";
    }
    std::string holder_text(const call& c) const {
        return "the lock is held on node " + std::to_string(queue_of(c).front().id.session.node.value);
    }

    std::optional<duration> shortest_ttl() const {
        duration ttl = duration::max();
        for (const folder::lock_request& request : committed_.locks()) ttl = std::min(ttl, request.ttl());
        for (const auto& [number, c] : calls_)
            if (c.at != stage::ended) ttl = std::min(ttl, c.wanted.ttl);
        return ttl == duration::max() ? std::nullopt : std::optional(ttl);
    }

    // --- the requests of all nodes -----------------------------------------------------------------------------------

    bool is_current(session_id session) const {
        return committed_.session(session.node).value_or(folder::session_state{}).number == session.number;
    }

    void send_renewal_notes() {
        const log_index told = noted_up_to_;
        folder::for_each_queue(committed_.locks(), [&](folder::lock_requests queue) {
            const folder::lock_request& holder = queue.front();
            const node_id node = holder.id.session.node;
            if (holder.renewed <= told || !is_current(holder.id.session)) return;
            noted_up_to_ = std::max(noted_up_to_, holder.renewed);
            if (node == member_.id() || !member_.links().is_connected(node)) return;
            const renewal_note note{holder.id.session.number, holder.id.sequence, committed_.session(node)->last};
            member_.send(node, to_wire(note), channel::urgent);
        });
    }

    /// Empty if there is none. That does not prove that the holder's program has ended.
    std::string sign_of_life(const folder::lock_request& holder) const {
        const node_id node = holder.id.session.node;
        if (!is_current(holder.id.session) || absent_.is_away(node, rt_.now())) return {};
        if (node != member_.id())
            return "its holder is on node " + std::to_string(node.value) + ", which answers: give this command there";
        for (const auto& [number, c] : calls_)
            if (c.request == holder.id && c.at != stage::ended)
                return "its holder is running on this node: end that program";
        return {};
    }

    void pass_over_absent(folder::lock_requests queue) {
        for (const folder::lock_request& waiter : absent_.pass_over(queue, rt_.now())) {
            sometimes(probe::lock_waiter_passed_over);
            session_.submit(numbered(expiry_of(waiter)));
        }
    }

    /// The leader also ends holders that nobody waits for. Otherwise they would fill the tree's requests in the end.
    void expire(folder::lock_requests queue, time_point now) {
        const folder::lock_request& holder = queue.front();
        if (!expiry_.is_due(holder, now)) return;
        const auto waits = [&](const auto& each) {
            const call& c = each.second;
            return c.at <= stage::queued && c.wanted.name == holder.name && c.request != holder.id;
        };
        const duration grace = std::max(lock_lease::release_patience - holder.ttl(), duration::zero());
        const bool tidies_up = member_.is_leader() && expiry_.is_due(holder, now - grace);
        if (!tidies_up && std::ranges::none_of(calls_, waits)) return;
        sometimes(probe::lock_expiry_proposed);
        const node_id node = holder.id.session.node;
        // A node falls silent after its last renewal, so it has not been silent for the whole ttl.
        const bool is_away = node != member_.id() && (!member_.links().is_connected(node) ||
                                                      member_.links().silence_of(node) >= holder.ttl() / 2);
        pass_over_absent(queue);
        for (folder::command& command : expiry_.expire(queue, is_away)) session_.submit(numbered(std::move(command)));
    }

    // --- effects -----------------------------------------------------------------------------------------------------

    folder::command numbered(folder::command command) {
        command.session = session_.id();
        command.sequence = disk_.mirror()->take_sequence();
        return command;
    }

    void propose(call& c, operation what) {
        if (what == operation::unlock && is_first(c)) pass_over_absent(queue_of(c));
        folder::command command = numbered(lock_command(what, c.wanted.name, c.request));
        if (what == operation::lock) {
            c.request = command.entry = {command.session, command.sequence};
            command.ttl_ms =
                static_cast<std::uint32_t>(std::chrono::ceil<std::chrono::milliseconds>(c.wanted.ttl).count());
            command.queues = c.wanted.waits();
        }
        c.sequence = command.sequence;
        c.proposed_at = rt_.now();
        session_.submit(std::move(command));
    }

    void tell(const call& c, lock_event news) {
        rt_.post(alive_.guard([hear = c.hear, told = std::move(news)] { (*hear)(told); }));
    }
    void end(call& c, lock_event last) {
        c.at = stage::ended;
        *c.flush_until = {};
        tell(c, std::move(last));
    }
    /// Precondition: the lock was not granted.
    void fail(call& c, errc why, std::string text) {
        if (c.request != entry_id{}) propose(c, operation::unlock);
        end(c, {event::failed, 0, why, std::move(text)});
    }
    void fail_as_stopped(call& c) { fail(c, errc::halted, "the node has stopped"); }
    void fail_as_full(call& c) {
        fail(c, errc::would_block,
             "there are already " + std::to_string(folder::lock_requests_max) + " requests for locks");
    }

    Member& member_;
    Runtime& rt_;
    const Disk& disk_;
    Session& session_;
    const folder::tree& committed_;
    lock_expiry expiry_;
    detail::earlier_holders holders_;
    absent_requesters<Member> absent_{member_};
    edit_window window_;
    fetch_stall fetches_;
    log_index noted_up_to_;  ///< the last renewal for which this node has sent a note
    bool is_stopping_ = false;
    std::map<std::uint64_t, call> calls_;  ///< by number
    std::uint64_t last_ = 0;
    lifetime alive_;
};

}  // namespace lockstep
