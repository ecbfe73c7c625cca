// One member of a cluster: transport, log, membership, consensus core, and the digests that members compare. It knows
// neither state machines nor files; `replicated` and `folder_node` are built on it.
//
//   propose() ──► raft::core, log ──► transport ──► the other members ──► apply
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/codec/envelope.hpp>
#include <lockstep/cluster/member/changes/member_changes.hpp>
#include <lockstep/cluster/member/commands/proposal_receipts.hpp>
#include <lockstep/cluster/member/divergence_checks.hpp>
#include <lockstep/cluster/member/hanging_disk.hpp>
#include <lockstep/cluster/member/may_send.hpp>
#include <lockstep/cluster/member/member_condition.hpp>
#include <lockstep/cluster/member/member_life.hpp>
#include <lockstep/cluster/member/member_links.hpp>
#include <lockstep/cluster/member/member_log.hpp>
#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/cluster/member/members_report.hpp>
#include <lockstep/cluster/member/newer_format.hpp>
#include <lockstep/cluster/member/note_keeper.hpp>
#include <lockstep/cluster/member/peer_standings.hpp>
#include <lockstep/cluster/member/replica.hpp>
#include <lockstep/cluster/member/start/certificate_use.hpp>
#include <lockstep/cluster/member/start/member_opening.hpp>
#include <lockstep/cluster/member/start/member_records.hpp>
#include <lockstep/cluster/member/start/member_recovery.hpp>
#include <lockstep/cluster/member/start/membership.hpp>
#include <lockstep/cluster/member/start/start_checks.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/cluster/member/witness_reliance.hpp>
#include <lockstep/concepts/policies.hpp>
#include <lockstep/concepts/secure_streams.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace lockstep {

/// Runs on the event loop of one runtime. The runtime, file system, streams and observer must outlive the member.
/// Destroying the member is like a crash of the process: nothing durable is lost.
template <member_policies P>
class member {
    using runtime_type = typename P::runtime;
    using replica_type = replica<runtime_type, typename P::log_storage>;
    using life_type = detail::member_life<typename P::observer>;

public:
    using started_handler = unique_function<void(start_result)>;
    static constexpr bool can_change_members = changes_peers<typename P::transport>;
    static constexpr bool can_have_keys =
        carries_joins<typename P::transport> && secure_streams<typename P::byte_streams>;

    member(member_options options, runtime_type& rt, typename P::file_system& fs, typename P::byte_streams& streams,
           typename P::observer& observer, member_callbacks callbacks)
        : options_(std::move(options)), rt_(rt), streams_(streams), observer_(observer),
          callbacks_(std::move(callbacks)), links_(options_, rt, streams), log_(rt, fs, options_.directory),
          membership_(options_.id, options_.peers, options_.directory, callbacks_for_membership()),
          records_(
              rt, [this] { condition_.tell_full_disk(); },
              [this](const std::string& file, const error_code& why) { life_.fail_writing(file, why); }),
          recovery_(*this, rt, log_, records_),
          changes_(*this, rt, options_.group, options_.raft.election_timeout_min) {}
    member(const member&) = delete;
    member& operator=(const member&) = delete;
    ~member() { stop(); }

    node_id id() const noexcept { return options_.id; }
    /// Known once the start has succeeded.
    member_kind kind() const noexcept { return membership_.known().own_kind(); }
    const member_options& options() const noexcept { return options_; }
    void observe(report::level level, std::string text, report_kind kind = report_kind::other) {
        if (kind == report_kind::lost_vote) text += detail::promotion_advice(options_.names);
        observer_.observe({level, std::move(text), kind});
    }

    /// The error that listening would give now.
    start_result try_listen() { return links_.try_listen(); }

    static bool is_address(std::string_view text) { return is_member_address<typename P::byte_streams>(text); }
    bool listens() const noexcept { return links_.listens(); }

    // --- the parts ---------------------------------------------------------------------------------------------------

    auto& life(this auto& self) noexcept { return self.life_; }
    detail::member_log<runtime_type, typename P::log_storage> log() const noexcept {
        return {log_, recovery_.log(), replica_.get()};
    }
    const membership& members() const noexcept { return membership_; }
    const member_links<P>& links() const noexcept { return links_; }
    const member_records<runtime_type>& records() const noexcept { return records_; }
    const peer_standings<member>& standings() const noexcept { return standings_; }
    const member_condition<member>& condition() const noexcept { return condition_; }
    auto& divergence(this auto& self) noexcept { return self.divergence_; }
    /// While its disk hangs, a member does not lead.
    const hanging_disk& disk() const noexcept { return disk_; }
    /// The node calls its finish() after stop().
    note_keeper<runtime_type>& notes() noexcept { return notes_; }

    // --- before the start, for a node that has no id yet (cluster/node/state/enrolment.hpp) ----------------------------------------

    void ask_to_join(const invitation& to, const join_request& request,
                     unique_function<void(result<join_answer>)> done) {
        if constexpr (can_have_keys) links_.ask_to_join(to, request, std::move(done));
    }
    void set_id(node_id id) {
        options_.id = id;
        membership_.set_self(id);
    }

    // --- starting: call begin_start(), open_log(), start(). life().refuse_start() aborts between any two -------------

    /// `started` is called once, when the start has succeeded or failed.
    void begin_start(started_handler started) {
        life_.begin_start(std::move(started));
        links_.begin_silence();
    }

    /// Reads the certificates of the options, if they name any. Call before anything listens.
    start_result use_certificates() {
        start_result why = detail::use_certificates<P>(options_.certificates, streams_,
                                                       alive_.guard([this](const report& r) { observer_.observe(r); }));
        has_certificates_ = !why.code && !options_.certificates.empty();
        return why;
    }
    std::optional<std::chrono::seconds> certificate_expiry() {
        return has_certificates_ ? detail::certificate_expiry<P>(streams_) : std::nullopt;
    }

    /// Opens the log, and ignores its entries up to `base`.
    void open_log(log_position base, unique_function<void()> opened) { recovery_.open_log(base, std::move(opened)); }

    void start(member_start with) {
        public_key key;
        if constexpr (can_have_keys)
            if (with.files.key) key = streams_.set_key(*with.files.key);
        recovery_.start(std::move(with), key, [this] { join(); });
    }

    // --- stopping ----------------------------------------------------------------------------------------------------

    /// Stops the member. No callback follows. Durable state stays as it is.
    void stop() {
        if (life_.stopped()) return;
        life_.mark_stopped();
        alive_.end();
        rt_.cancel(tick_);
        links_.transport().stop();
        log_.close();
        follow_core();
        notes_.stop();
        recovery_.stop();
        records_.stop();
        changes_.stop();
    }

    // --- the consensus core, which does not exist until `begun` is called --------------------------------------------

    const raft::core* core() const noexcept { return replica_ ? &replica_->core() : nullptr; }
    bool is_leader() const { return replica_ && replica_->core().state_role() == raft::role::leader; }
    node_id leader() const { return replica_ ? replica_->core().leader() : no_node; }

    term current_term() const { return replica_ ? replica_->core().current_term() : term{}; }
    /// The leader's record of a peer's replication progress. Null if this node is not the leader.
    const raft::progress* progress_of(node_id peer) const {
        if (!is_leader()) return nullptr;
        const auto& all = replica_->core().peers();
        const auto found = std::ranges::find(all, peer, &raft::progress::id);
        return found == all.end() ? nullptr : &*found;
    }
    /// Whether this node leads and the peer installs a snapshot, because the log no longer has its next entry.
    bool gives_snapshot_to(node_id peer) const {
        const raft::progress* known = progress_of(peer);
        return known && known->state == raft::progress_state::snapshot;
    }

    void step(raft::input_value&& input) {
        if (replica_) replica_->step(std::move(input));
    }
    /// Steps down as leader, so that another member can be elected. Does nothing in a cluster of one node.
    void yield_leadership() { step(raft::input::yield_leadership{}); }
    /// Precondition: `begun` was called.
    void propose(std::vector<shared_bytes> commands) { replica_->propose(std::move(commands)); }
    /// The function that outbox::resend_due() needs.
    auto are_settled() {
        return [this](time_point time) { return receipts_.are_settled(time, rt_.now()); };
    }
    /// Calls `done(true, …)` once everything that any member had committed before this call is applied here. Calls
    /// `done(false, …)` if no leader confirmed the commit index: try again. Precondition: `begun` was called.
    void read_barrier(unique_function<void(bool ok, log_index)> done) { replica_->read_barrier(std::move(done)); }

    // --- the other members -------------------------------------------------------------------------------------------

    /// Returns false if the message was dropped.
    bool send(node_id to, const envelope_body& message, channel on = channel::control) {
        if (!may_send(id(), kind(), membership_.kind_of(to), message, current_term())) return false;
        if (life_.stopped() || records_.is_retired() || disk_.bars_sending(message)) return false;
        const bool is_sent = links_.send(to, message, on);
        end_rest_if_stirred();
        return is_sent;
    }
    /// Whether the leader says that the witness takes the place of a data voter.
    bool relies_on_witness() const {
        return membership_.known().newest().has_voting_witness() &&
               standings_.of(leader()).value_or(member_standing{}).need == witness_need::relied_on;
    }
    /// Takes the address at which the key of a member, which may be this one, has answered.
    void set_address(node_id node, const std::string& address) { membership_.set_address(node, address); }
    /// Call once a leader has answered this node, which proves that the node is in the right cluster. From then on,
    /// meeting peers of another cluster does not stop the node.
    void worked() noexcept { membership_.worked(); }

    // --- changes of members ------------------------------------------------------------------------------------------

    member_changes<member, runtime_type>& changes() noexcept { return changes_; }
    /// Gives an invitation for one new node. With `replaces`, it takes the place of that member once it is in sync.
    invite_result invite(node_id replaces, duration lifetime, newcomer_role role = newcomer_role::member) {
        invitation_secret secret;
        if constexpr (can_have_keys) secret = streams_.new_secret();
        return changes_.invitations().invite(secret, replaces, lifetime, rt_.now(), role);
    }
    members_status status_of_members() const {
        members_status all = links_.with_reached_addresses(lockstep::status_of_members(
            membership_, [this](node_id peer) { return links_.is_connected(peer); },
            [this](node_id node) { return standings_.of(node); }));
        all.preferred_leader = options_.preferred_leader;
        all.encrypted = all.encrypted || has_certificates_;
        return all;
    }
    readiness_report readiness(const readiness_query& query) {
        if (query.key) make_key();
        readiness_report answer{query.index};
        if (log().applied_index() >= query.index)
            answer = callbacks_.readiness ? callbacks_.readiness(query)
                                          : readiness_report{query.index, true, true, true, true};
        if (declines_to_lead()) answer.in_sync = false;
        answer.encrypts = records_.files().is_keyed();
        answer.key = membership_.known().own().key;
        return answer;
    }
    /// Whether a configuration may go into the log. If not yet, it may soon.
    bool may_store_configurations() {
        records_.configure();
        return records_.is_configured();
    }

    // --- this node's identity and stored state -----------------------------------------------------------------------

    bool is_full() const { return records_.waits_for_room() || (callbacks_.is_full && callbacks_.is_full()); }
    /// Durably replaces the identity file, and then calls `done`. Waits while the disk is full. After other errors, the
    /// member fails.
    void write_identity(node_identity identity, unique_function<void()> done) {
        records_.write(std::move(identity), std::move(done));
    }
    /// The kept_verdict with which this run has started.
    const auto& verdict() const noexcept { return recovery_.state().verdict; }
    /// Durably records that a majority has contradicted this digest.
    void write_verdict(const digest_report& mine, unique_function<void(error_code)> done) {
        recovery_.write_verdict(mine, std::move(done));
    }
    typename P::log_storage& log_storage() noexcept { return log_; }
    std::uint64_t session_of(node_id peer) { return callbacks_.session_of ? callbacks_.session_of(peer) : 0; }

    // --- time -------------------------------------------------------------------------------------------------------

    /// Schedules the `turn` callback for the next round of the event loop. Repeated requests are merged.
    void turn_soon() {
        if (std::exchange(turn_posted_, true)) return;
        notes_.look_at_journal();
        hurry_tick();
        rt_.post(alive_.guard([this] {
            turn_posted_ = false;
            turn();
        }));
    }

    /// Whether this node has had no work for `rest_after`, and has exchanged only routine messages.
    bool is_at_rest() const { return links_.is_at_rest(); }
    /// Ends the rest of this node. Call for work that depends on timely turns, and may send no message.
    void stir() {
        links_.stir();
        end_rest_if_stirred();
    }
    /// The next turn comes within this time.
    duration turn_interval() const noexcept { return ticks_slowly_ ? rest_turn_interval : options_.turn_interval; }

    /// Calls `changed` after each turn, and whenever the leader, the members, a connection or a divergence may have changed.
    void watch(unique_function<void()> changed) { changed_ = std::move(changed); }

private:
    static constexpr duration rest_turn_interval = std::chrono::seconds(1);

    // --- starting ----------------------------------------------------------------------------------------------------

    /// Starts to talk to the other members, and completes the start.
    void join() {
        if (auto why = open_members(); why.code) return life_.refuse_start(std::move(why));
        const cluster_id cluster = records_.identity().founding ? records_.identity().founding->cluster : cluster_id{};
        const std::uint64_t run = rt_.random() | 1;
        const hello self{options_.id, records_.identity().disk, cluster, newest_log_format, run};
        forks_.open(recovery_.state().noted.terms, run);
        if (auto why = links_.start(self, membership_.known(), callbacks_for_transport()); why.code)
            return life_.refuse_start(std::move(why));
        tick();
        if (membership_.founded()) begin();
        life_.complete_start();
    }

    start_result open_members() {
        const member_files& files = recovery_.state().files;
        if (files.purpose == key_purpose::secured && !files.members)
            return detail::unreadable_state(errc::corrupt, options_.directory + "/members is missing");
        if (!listens()) options_.listen = stored_address(options_.id, files);
        const member_means means{listens(), files.key.has_value(), can_have_keys, can_change_members};
        if (auto why = open_membership(membership_, options_, records_.identity(), recovery_, means); why.code)
            return why;
        const roster& known = membership_.known();
        if (lists_learner(known.newest(), id()))
            if (std::string why = links_.do_without_absent_address(); !why.empty())
                observe(report::level::info, std::move(why));
        links_.follow(known);
        // After a crash, the snapshot may be ahead of the file, or the file ahead of the key's purpose.
        if (known.is_keyed() && !files.is_keyed()) records_.write(known.committed());
        else if (files.is_keyed() && files.purpose == key_purpose::securing) records_.write(*files.members);
        else if (known.has_changed() && !files.members) records_.write(known.committed_to_store());
        return {};
    }

    // --- forming a cluster -------------------------------------------------------------------------------------------

    membership_callbacks callbacks_for_membership() {
        membership_callbacks callbacks;
        callbacks.send = [this](node_id to, const envelope_body& message) { send(to, message); };
        callbacks.persist = [this](founding_record record, unique_function<void()> done) {
            auto founders = membership_.known().founders_to_store(record);
            recovery_.store_founding(std::move(record), std::move(founders), std::move(done));
        };
        callbacks.begin = [this] { begin(); };
        callbacks.tell = [this](raft::input::peer_standing standing) { step(standing); };
        callbacks.fail = [this](std::string why) { life_.fail(std::move(why), errc::wrong_cluster); };
        callbacks.warn = [this](std::string text) { observe(report::level::warning, std::move(text)); };
        callbacks.changed = [this](bool committed) { roster_changed(committed); };
        callbacks.waits_for_members = [this] { return links_.is_early(); };
        callbacks.fresh_cluster = [this] { return recovery_.template random_id<cluster_id>(); };
        return callbacks;
    }

    transport_callbacks callbacks_for_transport() {
        transport_callbacks callbacks;
        callbacks.frame =
            alive_.guard([this](node_id from, channel, const shared_bytes& frame) { received(from, frame); });
        callbacks.connected = alive_.guard([this](const hello& peer) {
            links_.take_hello(peer.node);  // an earlier one is outdated
            wake(peer.node);
            if (!membership_.is_guest(peer.node)) connected(peer);
            else if (replica_) links_.keep_hello(peer);
        });
        callbacks.disconnected = alive_.guard([this](node_id peer) {
            wake(peer);
            if (callbacks_.peer_down) callbacks_.peer_down(peer);
            step(raft::input::peer_unreachable{peer});
            tell_change();
        });
        callbacks.gone = alive_.guard([this](node_id peer) {
            links_.gone(peer);
            step(raft::input::peer_gone{peer});
            if (auto early = std::exchange(last_pre_vote_, {})) step(std::move(*early));
            turn_soon();  // a barrier may wait only for this peer
        });
        callbacks.drained = alive_.guard([this](node_id peer) {
            if (callbacks_.peer_drained) callbacks_.peer_drained(peer);
        });
        callbacks.interrupted = alive_.guard([this](node_id peer) {
            wake(peer);
            if (callbacks_.peer_interrupted) callbacks_.peer_interrupted(peer);
        });
        callbacks.problem =
            alive_.guard([this](std::string text) { observe(report::level::warning, std::move(text)); });
        callbacks.unknown_peer = alive_.guard(
            [this](std::string text) { observe(report::level::warning, std::move(text), report_kind::unknown_peer); });
        callbacks.another_cluster = alive_.guard([this](node_id peer) { membership_.met_another_cluster(peer); });
        callbacks.succeeded = alive_.guard([this](node_id by) { life_.fail_with(succeeded_failure(id(), by)); });
        callbacks.removed = alive_.guard([this](node_id) { leave(); });
        callbacks.already_running = alive_.guard([this](node_id by) {
            if (!membership_.has_worked_with_peers()) life_.fail_with(already_running_failure(options_.id, by));
        });
        callbacks.join = alive_.guard(
            [this](const public_key& key, const shared_bytes& bytes, unique_function<void(shared_bytes)> answer) {
                changes_.handle_join(key, bytes, std::move(answer));
            });
        return callbacks;
    }

    void connected(const hello& peer) {
        if (callbacks_.peer_up && membership_.kind_of(peer.node) == member_kind::data) callbacks_.peer_up(peer.node);
        changes_.forget(peer.node);
        follow_core();
        membership_.connected(peer);
        standings_.connected(peer);
        divergence_.connected(peer);
        tell_change();
    }

    /// Starts the consensus core, once the cluster is known.
    void begin() {
        links_.transport().set_cluster(membership_.cluster());
        // From here on, the guests are nodes of this cluster.
        if (membership_.known().admits_guests()) links_.follow(membership_.known());
        if (membership_.follows_only() && !recovery_.state().copy_reported) condition_.tell_lost_vote();
        replica_callbacks callbacks;
        callbacks.numbered = true;
        callbacks.check = std::move(callbacks_.check);
        callbacks.applies_later = callbacks_.applies_later;
        callbacks.send = [this](raft::message&& m) {
            if (!links_.try_beat(m, core()->configuration().value)) return;
            const std::pair way(m.to, is_urgent(m) ? channel::urgent : channel::control);
            send(way.first, envelope_body(std::move(m)), way.second);
        };
        callbacks.apply = [this](const raft::entry& e) { apply(e); };
        if (callbacks_.queue)
            callbacks.queue = [this](std::vector<raft::entry> run) {
                if (!life_.stopped()) callbacks_.queue(std::move(run));
            };
        if (callbacks_.install)
            callbacks.install = [this](const raft::install_request& wanted) { callbacks_.install(wanted); };
        callbacks.event = [this](const raft::event& e) {
            if (!life_.stopped()) std::visit([this](const auto& x) { this->on(x); }, e);
        };
        callbacks.fatal = [this](const storage_error& e) { life_.fail_writing_log(e); };
        callbacks.damaged = [this](const storage_error& e) {
            life_.fail("the Raft log cannot be read, this node stops (" + e.detail + ": " + e.code.message() + ")",
                       e.code);
        };
        callbacks.reconfigured = [this] { reconfigured(); };
        callbacks.stored = [this](const log_promise& reached) { notes_.stored(reached); };
        notes_.begin(recovery_.state().note, recovery_.state().noted, records_.identity(), recovery_.log());
        const raft::initial_state initial = initial_core_state(membership_, recovery_, rt_);
        replica_ = std::make_unique<replica_type>(rt_, log_, options_.raft, initial, std::move(callbacks));
        membership_.tell_all();
        callbacks_.begun();
    }

    // --- changes of members ------------------------------------------------------------------------------------------

    void reconfigured() {
        if (life_.stopped() || !records_.is_configured()) return;
        membership_.reconfigured(core()->committed_configuration(), core()->configurations());
        changes_.turn_soon();
        tell_change();
    }

    void roster_changed(bool committed) {
        const roster& known = membership_.known();
        if (known.is_removed()) return leave();
        if (known.is_keyed() && known.own().key.empty())
            return rt_.post(alive_.guard([this] { life_.fail_with(keyless_failure(options_.id)); }));
        for (const node_id peer : links_.follow(known)) forget(peer);
        if (known.committed().value.is_voter(options_.id, records_.identity().disk)) records_.forget_copy();
        if (!committed) return;
        if (known.is_keyed() && !records_.files().is_keyed())
            observe(report::level::info, "links are encrypted from now on");
        records_.write(known.committed_to_store());
        if (!changes_.requests().empty()) changes_.turn_soon();
        for (const node_id peer : membership_.peers()) membership_.notify(peer);
        changes_.invitations().reconfigured();
        condition_.tell_roles();
    }

    /// From then on this member of an open cluster also accepts encrypted connections. So it hears that the cluster has
    /// got keys even if it is away at that moment.
    void make_key() {
        if constexpr (can_have_keys) {
            if (!records_.needs_key() || !may_store_configurations()) return;
            const private_key key = streams_.new_key();
            records_.write(key, [this, key] {
                membership_.set_key(streams_.set_key(key));
                links_.follow(membership_.known());
            });
        }
    }

    /// False for a learner, whose readiness decides its promotion instead.
    bool declines_to_lead() const {
        if (!replica_ || !core()->is_voter()) return false;
        return callbacks_.declines_to_lead && callbacks_.declines_to_lead();
    }

    void forget(node_id peer) {
        if (callbacks_.peer_down) callbacks_.peer_down(peer);
        changes_.forget(peer);
        membership_.forget(peer);
        standings_.forget(peer);
        forks_.forget(peer);
    }

    /// Stops a node that was removed. If it asked for that itself, it first gets its answer.
    void leave() {
        changes_.requests().removed();
        rt_.post(alive_.guard([this] { life_.fail_with(removed_failure(options_.id)); }));
    }

    // --- output of the consensus core --------------------------------------------------------------------------------

    void apply(const raft::entry& e) {
        if (life_.stopped()) return;
        const result<> read = callbacks_.apply(e);
        if (life_.stopped()) return;
        if (!read) return life_.fail(unreadable_entry_text(e.index, read.error()), read.error());
        if (!callbacks_.applies_later && e.index.value % options_.digest_interval == 0)
            divergence_.share({e.index, callbacks_.digest()});
    }

    void on(const raft::role_changed&) {}
    void on(const raft::leader_changed& e) {
        links_.wake_all();
        end_rest_if_stirred();
        tell_change();
        if (e.leader == no_node) return;
        condition_.tell_leader(e);
        callbacks_.leader_elected();
        if (!changes_.requests().empty()) changes_.turn_soon();
    }
    void on(const raft::proposal_dropped&) { callbacks_.proposals_lost(); }

    // --- messages from other members ---------------------------------------------------------------------------------

    void received(node_id from, const shared_bytes& frame) {
        envelope decoded;
        envelope_body* const body = links_.decode(frame, decoded);
        if (!body) return;  // a peer whose messages cannot be read does not count as reachable
        if (records_.is_retired()) return;
        if (!may_send(from, membership_.kind_of(from), kind(), *body, current_term())) return;
        const auto* const change = std::get_if<member_message>(body);
        if (membership_.is_guest(from)) {
            if (change && std::holds_alternative<members_notice>(change->body)) received(from, change->body);
            return;
        }
        if (const std::optional<hello> kept = links_.take_hello(from)) connected(*kept);
        links_.heard(from, *body);
        end_rest_if_stirred();
        if (rest_note_in(*body)) return;
        if (auto* m = std::get_if<raft::message>(body)) return received(from, std::move(*m));
        if (auto* query = std::get_if<founding_query>(body)) membership_.handle(from, *query);
        else if (auto* state = std::get_if<founding_state>(body)) membership_.handle(from, *state);
        else if (auto* digest = std::get_if<digest_report>(body)) divergence_.handle(from, *digest);
        else if (change) received(from, change->body);
        else if (callbacks_.message) callbacks_.message(from, *body);
        tell_change();
    }

    void received(node_id from, raft::message m) {
        if (!replica_ || m.from != from || disk_.bars_receiving(m) || standings_.bars_receiving(m)) return;
        if (!records_.is_configured() && raft::carries_configuration(m) && !may_store_configurations())
            return;  // it is sent again
        if (!divergence_.admits(m)) return;
        const auto* const request = std::get_if<raft::vote_request>(&m.body);
        if (request && request->pre && kind() == member_kind::witness) last_pre_vote_ = m;
        if (callbacks_.intercept) callbacks_.intercept(std::move(m));
        else step(std::move(m));
    }
    void received(node_id from, const member_message_body& body) {
        if (const auto* notice = std::get_if<members_notice>(&body)) membership_.handle(from, *notice);
        else if (const auto* wish = std::get_if<founding_wish>(&body)) membership_.handle(from, *wish);
        else if (const auto* query = std::get_if<log_end_query>(&body)) receipts_.handle(from, *query);
        else if (const auto* answer = std::get_if<log_end_answer>(&body)) receipts_.handle(*answer);
        else if (const auto* standing = std::get_if<standing_report>(&body)) received(from, *standing);
        else changes_.handle(from, body);
    }
    void received(node_id from, const standing_report& said) {
        divergence_.hear(from, said.terms);
        // After a fork, it is too late to give up the vote: the other side may have no majority without it.
        if (forks_.is_forked(from)) return standings_.handle(from, said);
        if (!replica_ && lacks_session(said.receiver, records_.identity())) return;  // it is asked for again
        if (!replica_ || !proves_rollback(said.receiver, records_.identity(), *core()))
            return standings_.handle(from, said);
        recovery_.retire_disk([this, from] { life_.fail_with(rolled_back_failure(options_, from)); });
    }

    // --- time -------------------------------------------------------------------------------------------------------

    void tick() {
        if constexpr (tells_failure<typename P::log_storage>)
            if (replica_ && log_.failure().code) return life_.fail_writing_log(log_.failure());
        if (replica_) look_at_links();
        disk_.look(rt_);
        if (disk_.hangs()) yield_leadership();
        if (is_leader() && reliance_.is_needed(*this, rt_.now()) != core()->relies_on_witness())
            step(raft::input::rely_on_witness{!core()->relies_on_witness()});
        follow_core();
        notes_.turn(rt_.now());
        standings_.turn(rt_.now());
        turn();
        changes_.turn();
        condition_.turn();
        set_tick(ticks_slowly_ ? next_multiple(rt_.now(), rest_turn_interval) : rt_.now() + options_.turn_interval);
    }

    void follow_core() {
        if (!replica_) return;
        forks_.follow(*core());
        notes_.follow(*core(), forks_.terms());
    }

    void look_at_links() {
        if (links_.try_listen_again()) {
            observe(report::level::info, "listening for other nodes on " + options_.listen);
            links_.follow(membership_.known());
        }
        links_.begin_rests(*core());
        links_.report(core()->configuration().value, [this](raft::input_value&& in) { step(std::move(in)); });
        // A leader watches over the others, and wakes for its heartbeats anyway.
        ticks_slowly_ = is_at_rest() && !is_leader() && options_.turn_interval < rest_turn_interval;
        replica_->set_at_rest(ticks_slowly_);
    }

    void set_tick(time_point at) {
        if (tick_ != 0) rt_.cancel(tick_);
        tick_at_ = at;
        tick_ = rt_.schedule(at, alive_.guard([this] {
            tick_ = 0;
            tick();
        }));
    }
    /// Lets the next tick of a resting node come after the usual interval.
    void hurry_tick() {
        if (!ticks_slowly_ || tick_ == 0 || life_.stopped()) return;
        if (const time_point at = rt_.now() + options_.turn_interval; at < tick_at_) set_tick(at);
    }
    void end_rest_if_stirred() {
        if (!ticks_slowly_ || is_at_rest()) return;
        hurry_tick();
        ticks_slowly_ = false;
    }
    void wake(node_id peer) {
        links_.wake(peer);
        end_rest_if_stirred();
    }

    void turn() {
        membership_.turn();
        callbacks_.turn();
        tell_change();
    }

    void tell_change() const {
        if (changed_ && !life_.stopped()) changed_();
    }

    member_options options_;
    runtime_type& rt_;
    typename P::byte_streams& streams_;
    typename P::observer& observer_;
    member_callbacks callbacks_;
    member_links<P> links_;
    typename P::log_storage log_;
    membership membership_;

    life_type life_{options_, observer_, callbacks_};
    unique_function<void()> changed_;
    std::unique_ptr<replica_type> replica_;
    fork_watch forks_;
    note_keeper<runtime_type> notes_{rt_, options_};
    divergence_checks<member> divergence_{*this, forks_};
    proposal_receipts<member> receipts_{*this};
    peer_standings<member> standings_{*this, forks_};
    member_condition<member> condition_{*this};
    hanging_disk disk_{options_.disk_lanes};
    witness_reliance reliance_;
    /// A witness answers it again when the leader is gone. It may have refused just before, and unlike other voters, it
    /// sends no request of its own that would make the sender ask again.
    std::optional<raft::message> last_pre_vote_;

    member_records<runtime_type> records_;
    member_recovery<member, runtime_type, typename P::log_storage> recovery_;
    member_changes<member, runtime_type> changes_;

    timer_id tick_ = 0;  ///< 0 during a tick
    time_point tick_at_{};
    bool ticks_slowly_ = false;
    bool turn_posted_ = false;
    bool has_certificates_ = false;
    lifetime alive_;
};

}  // namespace lockstep
