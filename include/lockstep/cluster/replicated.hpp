// Replicates a state machine of your own on every node of a cluster. Most programs use lockstep/cluster.hpp instead.
// folder_node does the same for a directory.
//
//   propose() ──► command_origin ──► member (consensus, log) ──► session_table ──► Machine::apply() ──► `applied`
#pragma once

#include <lockstep/cluster/member/commands/command_origin.hpp>
#include <lockstep/cluster/member/commands/session_table.hpp>
#include <lockstep/cluster/member/member.hpp>
#include <lockstep/cluster/node/state/member_state.hpp>
#include <lockstep/cluster/node/state/node_start.hpp>
#include <lockstep/cluster/replicated_options.hpp>
#include <lockstep/concepts/policies.hpp>
#include <lockstep/concepts/state_machine.hpp>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// Runs on the event loop of one runtime. All objects passed to the constructor by reference must outlive this object.
/// Callbacks are always asynchronous, and may call, stop or destroy this object. Destroying it is like a crash of the
/// process: nothing durable is lost. After a restart the whole log is applied again, so start with a machine in its
/// initial state.
template <state_machine Machine, member_policies P>
class replicated {
    using runtime_type = typename P::runtime;
    using file_system_type = typename P::file_system;
    using state_type = member_state<file_system_type>;

public:
    replicated(replicated_options options, Machine& machine, runtime_type& rt, file_system_type& fs,
               typename P::byte_streams& streams, typename P::observer& observer)
        : options_(std::move(options)), machine_(machine), rt_(rt), fs_(fs),
          member_(of_member(options_), rt, fs, streams, observer, callbacks()), start_(member_, rt, fs, streams),
          origin_(of_origin(options_), rt.random()) {}
    replicated(const replicated&) = delete;
    replicated& operator=(const replicated&) = delete;
    ~replicated() { stop(); }

    /// Opens the state directory, the Raft log and the listening port. Calls `started` once; after an error, nothing is
    /// left running. The cluster forms automatically once all its members have started. Call only once.
    void start(unique_function<void(start_result)> started) {
        member_.begin_start(std::move(started));
        start_.identify(
            options_.join, [] { return start_result{}; },
            [this](const state_request& request) { open_state(request); });
    }
    /// Valid once the member has started.
    node_id id() const noexcept { return options_.id; }

    /// Stops the member, and syncs the note of how far its log has got. No callback follows.
    void stop() {
        alive_.end();
        start_.stop();
        member_.stop();
        member_.notes().finish(/*writes=*/!member_.disk().hangs());
    }

    /// Proposes a command, which all nodes apply exactly once and in the same order. Without a leader, the command
    /// waits. Commands of one node are applied in the order of their proposals. `applied` is called once the command is
    /// durable on a majority and applied here. If this node ends before that, the command may still be applied.
    /// Errors: would_block (proposals_max, proposal_bytes_max), too_large (command_bytes_max), halted (stopped).
    result<> propose(shared_bytes command, unique_function<void(log_index)> applied = {}) {
        if (member_.life().stopped()) return make_error_code(errc::halted);
        member_.turn_soon();  // commands of one turn of the loop are sent together
        return origin_.add(std::move(command), std::move(applied), rt_.now());
    }

    /// Calls `done` once everything that any node had committed before this call is applied here. Without a leader,
    /// this waits. Errors: would_block (reads_max), halted.
    result<> read_barrier(unique_function<void()> done) {
        if (member_.life().stopped()) return make_error_code(errc::halted);
        if (reads_.size() + reads_asked_ >= options_.reads_max) return make_error_code(errc::would_block);
        reads_.push_back(std::move(done));
        member_.turn_soon();
        return {};
    }

    /// Gives an invitation for one new member of a cluster with keys. With `replaces`, the newcomer takes the place of
    /// that member once it is in sync. The invitation ends after `invitation_lifetime`, or when this member stops.
    invite_result invite(node_id replaces = no_node) { return member_.invite(replaces, options_.invitation_lifetime); }
    /// Changes the members, or the leader. Calls `done` once that is committed or refused, or after `timeout`.
    void change_members(const member_change& change, duration timeout, unique_function<void(change_result)> done) {
        member_.changes().change(change, timeout, std::move(done));
    }
    /// Call before stop(), so that the others need not wait for an election timeout if this node leads.
    void hand_over(unique_function<void()> done) { member_.changes().hand_over(std::move(done)); }
    members_status members() const { return member_.status_of_members(); }

    node_id leader() const { return member_.leader(); }
    /// What the member waits for, for messages. Empty if it takes part in the cluster.
    std::string waiting_for() const {
        return member_.life().stopped() ? "nothing: it has stopped" : member_.condition().waiting_for();
    }
    /// Whether the member stopped because of an error. The observer has received the reason.
    bool failed() const noexcept { return member_.life().failed(); }
    /// That error: errc::removed if the cluster has removed this node.
    error_code failure() const noexcept { return member_.life().failure(); }

    // For tests and the simulator's invariant checks.
    const raft::core* core() const noexcept { return member_.core(); }
    const typename P::transport& transport() const noexcept { return member_.links().transport(); }
    /// Test hook: called after each applied log entry, including the empty entries that new leaders append.
    std::function<void(const raft::entry&)> on_applied;

private:
    static member_options of_member(const replicated_options& o) {
        member_options m;
        m.id = o.id;
        m.directory = o.directory;
        m.listen = o.listen;
        m.advertise = o.advertise;
        m.peers = o.peers;
        m.founders = o.founders;
        m.found_anew = o.found_anew;
        m.group = o.group;
        m.raft = o.raft;
        m.turn_interval = o.formation_interval;
        m.digest_interval = o.digest_interval;
        return m;
    }
    static command_origin_options of_origin(const replicated_options& o) {
        command_origin_options origin;
        origin.self = o.id;
        origin.command_bytes_max = o.command_bytes_max;
        origin.proposals_max = o.proposals_max;
        origin.proposal_bytes_max = o.proposal_bytes_max;
        origin.resend_after = o.resend_after;
        origin.resend_lost_after = o.formation_interval;
        return origin;
    }

    member_callbacks callbacks() {
        member_callbacks from;
        from.begun = [this] { begun(); };
        from.apply = [this](const raft::entry& e) { return apply(e); };
        from.digest = [this] { return sessions_.digest(machine_.digest()); };
        from.leader_elected = [this] {
            origin_.leader_came(rt_.now());
            member_.turn_soon();
        };
        from.proposals_lost = [this] { origin_.lost(rt_.now()); };
        from.turn = [this] { turn(); };
        from.failed = [this] { stop(); };
        return from;
    }

    void open_state(const state_request& request) {
        options_.id = request.id;
        origin_.set_self(request.id);
        auto job = [&fs = fs_, options = options_, request] {
            return state_type::open(fs, options, request, /*is_of_machine=*/false);
        };
        start_.open(std::move(job), [this](const typename state_type::opened& opened) {
            member_.open_log({}, [this, with = opened.start()]() mutable {
                start_.ask_before_leaving(with, inquiry::brief);
                member_.start(std::move(with));
            });
        });
    }

    /// Called once the cluster is known. Opens a session for this node's commands.
    void begun() {
        sessions_ = session_table(member_.members().founders());
        origin_.open({}, rt_.now());
        member_.turn_soon();
    }

    /// Applies a log entry. Skipping a malformed command is safe, because every node skips it. A command in a newer
    /// format stops this node: newer releases apply it, so skipping it would make the states diverge.
    result<> apply(const raft::entry& e) {
        if (e.kind == raft::entry_kind::command) {
            const auto command = decode_numbered(e.data);
            if (command) apply(e.index, *command);
            else if (command.error() == errc::newer_format) return command.error();
        } else if (e.kind == raft::entry_kind::configuration) {
            const auto members = raft::decode_configuration(e.data.view());
            if (!members) return members.error();
            sessions_.set_members(*members);
        }
        if (on_applied && !member_.life().stopped()) on_applied(e);
        return {};
    }

    void apply(log_index index, const numbered_command& command) {
        using outcome = session_table::outcome;
        const outcome what = sessions_.take(index, command);
        if (what == outcome::next) machine_.apply(index, command.payload);
        if (command.origin != options_.id) return;
        member_.turn_soon();
        if (command.kind == numbered_command::what::open) {
            member_.worked();
            if (!origin_.opening_applied(index, command, sessions_.session_of(options_.id), rt_.now()))
                member_.life().fail_as_superseded();
        } else if (auto applied = origin_.command_applied(command, what, rt_.now())) {
            rt_.post(alive_.guard([applied = std::move(applied), index] { applied(index); }));
        }
    }

    void turn() {
        if (!member_.core()) return;
        for (auto& piece : origin_.take(rt_.now(), member_.are_settled())) member_.propose(std::move(piece));
        for (auto& read : std::exchange(reads_, {})) ask(std::move(read));
    }

    /// Sends a read barrier to the leader. If no leader confirms it, the next turn() sends it again.
    void ask(unique_function<void()> done) {
        ++reads_asked_;
        member_.read_barrier([this, done = std::move(done)](bool ok, log_index) mutable {
            if (!ok) {
                --reads_asked_;
                return reads_.push_back(std::move(done));
            }
            rt_.post(alive_.guard([this, done = std::move(done)] {
                --reads_asked_;  // a read counts against reads_max until its callback runs
                done();
            }));
        });
    }

    replicated_options options_;
    Machine& machine_;
    runtime_type& rt_;
    file_system_type& fs_;
    member<P> member_;
    node_start<P> start_;

    session_table sessions_;
    command_origin origin_;
    std::vector<unique_function<void()>> reads_;  // reads to be sent
    std::size_t reads_asked_ = 0;                 // reads that were sent and not answered
    lifetime alive_;
};

}  // namespace lockstep
