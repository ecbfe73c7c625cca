// The Raft state machine of one node. It performs no I/O: inputs are plain values, and the caller polls for outputs. A
// core can be copied cheaply.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/base/random.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/raft/byte_ledger.hpp>
#include <lockstep/raft/configuration_history.hpp>
#include <lockstep/raft/entry.hpp>
#include <lockstep/raft/fingerprint.hpp>
#include <lockstep/raft/io.hpp>
#include <lockstep/raft/lease.hpp>
#include <lockstep/raft/log_view.hpp>
#include <lockstep/raft/message.hpp>
#include <lockstep/raft/options.hpp>
#include <lockstep/raft/progress.hpp>
#include <lockstep/raft/quorum.hpp>
#include <lockstep/raft/read_barrier.hpp>
#include <lockstep/raft/write_tracker.hpp>

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace lockstep::raft {

/// One member of one Raft group. The caller passes inputs to step(), then calls take_output() and carries out
/// everything in the output. Inputs that are stepped before one take_output() form a batch.
///
/// Invalid messages from peers are ignored. Violated invariants of the core itself are assertions. Not thread-safe. The
/// core keeps no references to its arguments.
///
/// Source: Ongaro, "Consensus: Bridging Theory and Practice", chapters 3, 4.3 (joint consensus), 6.4 (reads,
/// leases), 9.6 (pre-vote), 10.2 (pipelining).
class core {
public:
    /// The most nodes whose disks a core remembers. It never forgets the disk of a member.
    static constexpr std::size_t known_disks_max = 4 * members_max + readers_max;
    /// The most bytes of entries that stay in memory although nobody waits for them. If this node becomes leader, it
    /// sends them to followers that are slightly behind. Older entries are read back from storage.
    static constexpr std::size_t delivered_bytes_max = std::size_t{64} << 10;

    /// Precondition: the snapshot is not before the base, and the configurations are valid. Fixed members are 1 to 9
    /// voters, among them `initial.self`, but not `no_node`.
    LOCKSTEP_DECL core(const options& o, const initial_state& initial, time_point now);

    /// Processes one input. If `now` is earlier than in a previous call, the latest time so far is used.
    LOCKSTEP_DECL void step(const input_value& in, time_point now);
    /// Returns everything that the caller must do before the next step. Appends, acknowledgements and writes are formed
    /// here, so that inputs of one batch share them.
    LOCKSTEP_DECL output take_output(commit_notices notices = commit_notices::at_once);
    /// The time at which the caller must step an input::wake.
    LOCKSTEP_DECL time_point deadline() const;

    node_id self() const noexcept { return self_; }
    role state_role() const noexcept { return role_; }
    lockstep::term current_term() const noexcept { return hard_.term; }
    node_id voted_for() const noexcept { return hard_.voted_for; }
    node_id leader() const noexcept { return leader_; }
    log_index commit_index() const noexcept { return commit_; }
    log_index last_index() const noexcept { return log_.last_index(); }
    log_index durable_index() const noexcept { return writes_.durable(); }
    log_index applied_index() const noexcept { return applied_; }
    /// The position before the first entry of the log; never after snapshot().
    const log_position& base() const noexcept { return log_.base(); }
    /// The position of the newest durable snapshot; never after applied_index().
    const log_position& snapshot() const noexcept { return snapshot_; }
    std::optional<lockstep::term> term_at(log_index index) const { return log_.term_at(index); }
    /// The entries from `from` on, up to the first one that is not in memory.
    std::vector<entry> entries_in_memory(log_index from) const {
        return log_.slice(from, last_index(), /*bytes_max=*/SIZE_MAX, /*entries_max=*/SIZE_MAX);
    }
    /// The terms of the entries after base(), in ascending order.
    const std::vector<term_run>& runs() const noexcept { return log_.runs(); }

    /// The newest configuration in the log. It is in force, committed or not. The next step() or take_output()
    /// invalidates references to configurations.
    const configuration_at& configuration() const noexcept { return configurations_.newest(); }
    const configuration_at& committed_configuration() const noexcept { return configurations_.at(commit_); }
    /// The configuration in force at `index`. Precondition: `index` is not before snapshot().
    const configuration_at& configuration_of(log_index index) const noexcept { return configurations_.at(index); }
    /// The configuration in force at snapshot(), and then all later ones.
    const std::vector<configuration_at>& configurations() const noexcept { return configurations_.all(); }
    /// The voters of configuration(), without those that are only outgoing.
    const std::set<node_id>& voters() const noexcept { return voters_.incoming; }
    /// Whether configuration() lists this node's disk in either set of voters.
    bool is_voter() const noexcept { return votes_; }
    /// Whether this node leads, has committed an entry of its term, and has no change or transfer in progress.
    LOCKSTEP_DECL bool may_change_configuration() const;
    /// The node to which this leader is handing over; otherwise no_node.
    node_id transferee() const noexcept { return transfer_ ? transfer_->to : no_node; }
    /// Whether this node leads, and input::rely_on_witness is in force.
    bool relies_on_witness() const noexcept { return role_ == role::leader && relies_on_witness_; }

    /// The other members, in ascending order of id. Only valid on the leader.
    const std::vector<progress>& peers() const noexcept { return peers_; }
    std::size_t uncommitted_bytes() const noexcept { return uncommitted_.bytes(); }
    /// Bytes of entries that were returned in output::commit and are not applied yet.
    std::size_t applying_bytes() const noexcept { return applying_.bytes(); }
    /// Bytes of log entries in memory, and the durable part of them. durable_window_bytes() is linear in the number of
    /// durable entries in memory.
    std::size_t window_bytes() const noexcept { return log_.window_bytes(); }
    std::size_t durable_window_bytes() const noexcept { return log_.window_bytes_to(writes_.durable()); }
    /// Asserts that the counts of bytes are right. Linear in the entries in memory.
    void check_invariants() const {
        uncommitted_.check_invariants();
        applying_.check_invariants();
        LOCKSTEP_ASSERT(log_.window_bytes() == log_.window_bytes_to(log_.last_index()));
    }
    /// Hashes all state that influences the core's decisions, except the random generator and absolute times. For
    /// timers, only their present effect counts, for example whether the leader counts as alive.
    template <fingerprint_sink Sink>
    void fingerprint_into(Sink& sink) const;
    LOCKSTEP_DECL std::uint64_t fingerprint() const;

private:
    /// From input::peer_gone until a leader, a decided vote, a better candidate, another node's term or the time-out.
    enum class failover : std::uint8_t { none, waits_for_disk, has_asked, stands };

    struct leadership_transfer {
        node_id to;
        time_point deadline;
        std::uint64_t told_in_round = 0;   // the heartbeat round in which timeout_now was last sent
        std::vector<shared_bytes> held{};  // commands that were proposed during the transfer
        std::size_t held_bytes = 0;
    };

    template <fingerprint_sink Sink>
    void fingerprint_of_members_into(Sink& sink) const;
    template <fingerprint_sink Sink>
    void fingerprint_of_peers_into(Sink& sink) const;

    // core.ipp: dispatch
    LOCKSTEP_DECL void on(const message& m);
    LOCKSTEP_DECL void on(const input::propose& p);
    LOCKSTEP_DECL void on(const input::read_barrier& r);
    LOCKSTEP_DECL void on(const input::persisted& p);
    LOCKSTEP_DECL void on(const input::applied& a);
    LOCKSTEP_DECL void on(const input::fetched& f);
    LOCKSTEP_DECL void on(const input::peer_unreachable& p);
    LOCKSTEP_DECL void on(const input::yield_leadership&);
    LOCKSTEP_DECL void on(const input::wake&);
    LOCKSTEP_DECL void forget_delivered();
    LOCKSTEP_DECL void check_order() const;
    LOCKSTEP_DECL bool admits(const message& m);
    LOCKSTEP_DECL bool check_term(const message& m);
    LOCKSTEP_DECL bool follow_sender(const message& m);
    LOCKSTEP_DECL progress* find_peer(node_id id);
    LOCKSTEP_DECL void reply(const message& to, message_body body);
    LOCKSTEP_DECL void send(node_id to, message_body body);

    // election.ipp
    LOCKSTEP_DECL void become_follower(lockstep::term t, node_id leader);
    LOCKSTEP_DECL void become_pre_candidate();
    LOCKSTEP_DECL void become_candidate(bool transfer);
    LOCKSTEP_DECL void become_leader();
    LOCKSTEP_DECL void set_role(role r);
    LOCKSTEP_DECL void set_leader(node_id leader);
    LOCKSTEP_DECL void start_vote(const vote_request& request);
    LOCKSTEP_DECL void count_ballots();
    LOCKSTEP_DECL void handle(const message& m, const vote_request& v);
    LOCKSTEP_DECL void handle(const message& m, const vote_reply& v);
    LOCKSTEP_DECL bool leader_is_alive() const;
    LOCKSTEP_DECL bool has_promised() const;
    LOCKSTEP_DECL bool heard_by_quorum() const;
    LOCKSTEP_DECL void rearm_election();
    LOCKSTEP_DECL void on(const input::round_trip& r);
    LOCKSTEP_DECL void on(const input::arriving& a);

    // failover.ipp
    LOCKSTEP_DECL void on(const input::peer_gone& p);
    LOCKSTEP_DECL void ask_in_failover();
    LOCKSTEP_DECL void retry_if_split();
    LOCKSTEP_DECL bool goes_before(node_id rival, const vote_request& request) const;
    LOCKSTEP_DECL void give_way();

    // members.ipp
    LOCKSTEP_DECL static configuration_at first_configuration(const initial_state& initial);
    LOCKSTEP_DECL static disk_id fixed_disk(bool counts);
    LOCKSTEP_DECL void adopt_configuration();
    LOCKSTEP_DECL void append_configuration(const entry& e);
    LOCKSTEP_DECL void truncate_configurations(log_index from);
    LOCKSTEP_DECL disk_id disk_of(node_id peer) const;
    LOCKSTEP_DECL void remember_disk(node_id peer, disk_id disk);
    LOCKSTEP_DECL void on(const input::peer_standing& p);
    LOCKSTEP_DECL bool is_only_voter() const;
    LOCKSTEP_DECL bool may_stand() const;
    LOCKSTEP_DECL bool may_vote() const;
    LOCKSTEP_DECL bool configuration_is_settled() const;
    LOCKSTEP_DECL void on(const input::change_configuration& c);
    LOCKSTEP_DECL void end_joint_configuration();
    LOCKSTEP_DECL void write_configuration(const raft::configuration& c);
    LOCKSTEP_DECL void step_down_if_demoted();

    // transfer.ipp
    LOCKSTEP_DECL void on(const input::transfer_leadership& t);
    LOCKSTEP_DECL void continue_transfer();
    LOCKSTEP_DECL void hold_proposals(leadership_transfer& transfer, const std::vector<shared_bytes>& commands);
    LOCKSTEP_DECL void end_transfer();
    LOCKSTEP_DECL void handle(const message& m, const timeout_now&);

    // replication.ipp
    LOCKSTEP_DECL void handle(const message& m, const append_request& a);
    LOCKSTEP_DECL void handle(const message& m, const append_reply& a);
    LOCKSTEP_DECL void handle(const message& m, const heartbeat& h);
    LOCKSTEP_DECL void handle(const message& m, const heartbeat_reply& h);
    LOCKSTEP_DECL void handle(const message& m, const forwarded_proposal& p);
    LOCKSTEP_DECL void take_proposals(const std::vector<shared_bytes>& commands);
    LOCKSTEP_DECL void drop_proposals(std::size_t commands, const char* why);
    LOCKSTEP_DECL bool accept_entries(const append_request& a);
    LOCKSTEP_DECL void advance_commit(log_index to);
    LOCKSTEP_DECL void count_replicas();
    LOCKSTEP_DECL void start_round(bool with_readers = true);
    LOCKSTEP_DECL void on(const input::rely_on_witness& r);
    LOCKSTEP_DECL log_index last_for(const progress& p) const;
    LOCKSTEP_DECL void replicate_to(progress& p);
    LOCKSTEP_DECL bool may_hold(commit_notices notices) const;
    LOCKSTEP_DECL void tell_commit(progress& p, bool hold);
    LOCKSTEP_DECL bool send_append(progress& p);

    // snapshots.ipp
    LOCKSTEP_DECL void on(const input::snapshot_saved& s);
    LOCKSTEP_DECL void on(const input::snapshot_installed& s);
    LOCKSTEP_DECL void on(const input::install_failed& f);
    LOCKSTEP_DECL void handle(const message& m, const snapshot_offer& s);
    LOCKSTEP_DECL void offer_snapshot(progress& p);
    LOCKSTEP_DECL void restart_log(const std::optional<configuration_at>& at_snapshot);
    LOCKSTEP_DECL void acknowledge_position(log_index index);

    // reads.ipp
    LOCKSTEP_DECL void handle(const message& m, const read_request& r);
    LOCKSTEP_DECL void handle(const message& m, const read_reply& r);
    LOCKSTEP_DECL void register_read(node_id origin, std::uint64_t id);
    LOCKSTEP_DECL std::uint64_t proven_round();
    LOCKSTEP_DECL bool lease_holds();
    LOCKSTEP_DECL void release_reads();
    LOCKSTEP_DECL void answer(const pending_read& r, bool ok, log_index index);
    LOCKSTEP_DECL void fail_reads();

    // output.ipp
    LOCKSTEP_DECL void form_write();
    LOCKSTEP_DECL void acknowledge();
    LOCKSTEP_DECL void hand_out_committed();
    LOCKSTEP_DECL void form_fetch();
    LOCKSTEP_DECL void need_fetch(node_id peer, log_index from);

    options options_;
    node_id self_;
    random_generator random_;
    time_point now_;

    bool fixed_members_;
    disk_id disk_;
    std::map<node_id, disk_id> disks_;  // of other nodes, as last reported
    configuration_history configurations_;
    joint_voters voters_;  // the ids of the newest configuration's voters
    bool votes_ = false;   // whether it lists `disk_`

    role role_ = role::follower;
    hard_state hard_;
    node_id leader_;
    time_point leader_heard_;    // its last whole message
    time_point leader_noticed_;  // its last sign of life
    duration round_trip_{};
    time_point election_deadline_;
    bool own_vote_counts_ = false;  // set once this node's own vote is durable; immediately for a pre-vote
    failover failover_ = failover::none;

    log_view log_;
    write_tracker writes_;
    log_index commit_;
    log_position snapshot_;
    std::optional<log_position> begin_anew_;  // if set, the next write clears the log and starts it after this position
    std::vector<message> held_until_durable_;  // votes and vote requests, sent once the hard state is durable

    // Used by followers.
    log_index verified_;     // the log matches this term's leader up to here
    bool owes_ack_ = false;  // an acknowledgement must be sent
    log_index acked_;        // last index acknowledged in this term
    std::optional<install_request> installing_;

    // Used by leaders; candidates count ballots in `peers_`.
    std::vector<progress> peers_;  // all other members
    std::uint64_t round_ = 0;
    round_times round_times_;  // used only with leases
    time_point heartbeat_deadline_;
    log_index term_begin_;  // the first entry that this leader appended in its term
    byte_ledger uncommitted_;
    std::optional<leadership_transfer> transfer_;
    bool lease_given_up_ = false;  // a transfer began in this term
    bool relies_on_witness_ = false;

    // Applying entries, and reading old entries back from storage.
    log_index handed_out_;
    log_index applied_;
    byte_ledger applying_;
    struct fetch_need {
        node_id peer;  // no_node: this node needs the entries to apply them
        log_index from;
    };
    std::deque<fetch_need> fetch_needs_;
    std::optional<fetch_request> fetching_;
    node_id fetched_for_;
    time_point fetch_retry_;

    read_barrier leader_reads_;    // on a leader: reads that wait for a heartbeat round
    read_barrier follower_reads_;  // on a follower: reads that wait for the leader's answer
    output out_;
};

}  // namespace lockstep::raft

#include <lockstep/raft/impl/core_fingerprint.hpp>

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/raft/impl/core.ipp>
#include <lockstep/raft/impl/election.ipp>
#include <lockstep/raft/impl/failover.ipp>
#include <lockstep/raft/impl/members.ipp>
#include <lockstep/raft/impl/output.ipp>
#include <lockstep/raft/impl/reads.ipp>
#include <lockstep/raft/impl/replication.ipp>
#include <lockstep/raft/impl/snapshots.ipp>
#include <lockstep/raft/impl/transfer.ipp>
#endif
