// The parameters of node, network, kernel and users that can vary between runs. One table gives the name and range of
// each. It is used to generate, print and parse scenarios.
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/computer/sim_transport.hpp>
#include <sim/core/server_tunables.hpp>
#include <sim/folder/users/planned_edit.hpp>
#include <sim/groups/host_tunables.hpp>
#include <sim/replicated/operations.hpp>
#include <sim/user_machine/machine_flaw.hpp>

#include <lockstep/cluster/replicated_options.hpp>
#include <lockstep/folder/node/options.hpp>
#include <lockstep/transport/options.hpp>

#include <algorithm>
#include <type_traits>

namespace lockstep::sim {

struct tunables {
    tunables() {
        node.collect_first_after = duration::zero();   // runs are too short for the default delay
        node.barriers_search = false;                  // checking every file would hide bugs in event handling
        node.reserve_bytes = 0;                        // a reserve of the real size would slow every run down
        node.state_check_interval = duration::zero();  // needed only where users remove `.lockstep`
        node.history.age = std::chrono::days(10);      // a scenario cannot express a month
        node.spares.check_every = node.history.age;    // likewise
        node.spare_max = all_spares;                   // see budget_of()
        node.history.enabled = false;                  // drawn for most seeds; a scenario asks for it
        node.rest_after = duration::zero();            // likewise, and shorter: runs have few long pauses
    }

    node_options node;  ///< common to all nodes, except for the id and addresses
    link_options links;
    network_options network;
    runtime_options runtime;
    kernel_event_options kernel_events;
    user_options user;
    client_options clients;                    ///< for the consensus and machine workloads
    std::uint64_t users_at_calls_one_in = 12;  ///< odds that a user's call runs just before a node's file-system call
    std::uint64_t races_one_in = 0;      ///< odds per call that a racing user edits the node's current path; 0: never
    duration barrier_pause_max{};        ///< longest pause between barrier requests to a node; 0: no barriers
    bool barrier_paths = false;          ///< half of the barriers and of the lock users name a path
    std::uint64_t delay_shape = 0;       ///< a delay_shape
    message_options frames;              ///< used if `messages` is set
    bool messages = false;               ///< use the message-level network model, which loses and duplicates frames
    stream_transport_options transport;  ///< used unless `messages` is set
    bool polling = false;                ///< nodes poll even if kernel events are available
    duration clock_offset_max{};         ///< largest initial offset of each wall clock, in either direction
    std::uint64_t clock_drift_max = 0;   ///< largest initial drift of each clock in ppm, in either direction
    /// Odds that a file refuses leases, so that nodes cannot detect its writers; 0: never.
    std::uint64_t leases_refused_one_in = 0;
    policy_options policies;  ///< log and watcher options of every node
    /// For check_upgrade(): the nodes get the newer machine one by one within this time; 0: no upgrades.
    duration upgraded_max{};
    replicated_options members;                ///< options of a replicated state machine that `node` does not cover
    duration stamp_grain{1};                   ///< timestamp resolution on `coarse_disks`
    std::uint64_t coarse_disks = 0;            ///< the first N machines have coarse timestamps
    std::uint64_t disks_without_exchange = 0;  ///< the first N machines cannot exchange two names atomically
    std::uint64_t disks_without_case = 0;      ///< the first N machines have case-insensitive file systems
    std::uint64_t shared_disks = 0;            ///< the first N machines use a network file system
    /// The first N machines ignore rename flags, until their node refuses to start on that file system.
    std::uint64_t unsafe_disks = 0;
    std::uint64_t savers = 0;           ///< the first N machines run a saver in addition to the user
    std::uint64_t mounts = 0;           ///< the first N machines have two nested mounts below the replicated directory
    std::uint64_t sessions_max = 4096;  ///< for the machine workload
    bool state_apart = false;  ///< nodes keep their state outside the replicated directory, and check their files
    std::uint64_t history_bytes_max = 0;  ///< 0: the node's default
    bool erases = false;                  ///< users purge and trim the history
    bool ignores = false;                 ///< users switch an ignore rule on and off, and write files that match it
    bool inspects = false;                ///< an operator probes `/readyz`, and runs `verify`
    bool feed = false;               ///< a client on each machine follows the feed of changes, or its node's events
    std::uint64_t machine_flaw = 0;  ///< a sim::machine_flaw, for the built-in machine
    bool machine_has_time = false;   ///< the built-in machine has timers
    bool machine_on_disk = false;    ///< the built-in machine is on disk, and takes no flaw
    bool rewinds = false;            ///< at the end, a copy of a node with a machine in memory is rewound
    /// With keys: the machines that are invited with these roles. Each decimal digit is the number of one.
    std::uint64_t learners = 0, readers = 0, witnesses = 0;
    std::uint64_t parts = 0;       ///< likewise: the readers that hold only a part of the tree
    std::uint64_t lock_users = 0;  ///< scripts that update a counter under a lock, on the machines in turn
    /// Unless it is zero, each of them runs one job of this length instead. They ask a second apart, from `lock_start` on.
    duration lock_work{};
    duration lock_start = std::chrono::seconds(3);
    duration lock_ttl = std::chrono::seconds(15);
    bool lies = false;  ///< readers send every kind of message
    /// The machines whose budget for spares is 0, and those with `spare_max`, as digits. The others keep all spares.
    std::uint64_t no_spares = 0, few_spares = 0;
    std::uint64_t spare_max = 10'000;
    std::uint64_t disks_without_clones = 0;  ///< the first N machines have no reflinks
    std::uint64_t many_files = disk_options{}.many_files;
    bool state_disk = false;     ///< with `state_apart`: the state has a file system of its own
    duration failover_within{};  ///< the limit of checkers/prompt_failover.hpp; 0: none
    duration commit_within{};    ///< the limit of folder/checkers/timely_edits.hpp; 0: none
    /// For folders, machines and groups: the node that all prefer as their leader; 0: none.
    std::uint64_t preferred_leader = 0;
    std::uint64_t rival_leader = 0;     ///< unless it is 0, the preferred node itself prefers this one
    std::uint64_t unstamped_disks = 0;  ///< on the first N machines, a write through a mapping changes no timestamp
    host_tunables hosts;
    server_tunables servers;
    duration close_time_max{};     ///< see disk_options::close_ns_max
    duration arrive_within{};      ///< the limit of folder/checkers/prompt_arrival.hpp; 0: none
    bool arrive_in_order = false;  ///< enables folder/checkers/write_order.hpp and whole_releases.hpp
    bool single_copies = false;    ///< enables folder/checkers/single_copies.hpp
    /// For a service: the odds that an answer becomes outcome_unknown while the faults last; 0: never.
    std::uint64_t lost_answers_one_in = 0;
    bool certificates = false;  ///< the nodes of the machine workload have them, unless `messages` is set
    /// With keys: the voters and learners that join with an old copy and the option `take`, as digits.
    std::uint64_t takers = 0;
    /// In a folder, a node's next fault waits until a barrier has passed on that node (faults/fault_spacing.hpp).
    bool spaced_faults = false;
    /// A fault may hit a node that is still recovering, so the directory's exact result is not judged.
    bool overlapping_faults = false;
};

inline bool has_certificates(const tunables& t) { return t.certificates && !t.messages; }

inline newcomer_role role_of(const tunables& t, node_id machine) {
    if (machine.value == 1) return newcomer_role::member;  // the founder has no invitation
    if (lists(t.witnesses, machine)) return newcomer_role::witness;
    if (lists(t.readers, machine)) return newcomer_role::reader;
    return lists(t.learners, machine) ? newcomer_role::learner : newcomer_role::member;
}

inline bool takes(const tunables& t, node_id machine) { return machine.value != 1 && lists(t.takers, machine); }
inline bool has_parts(const tunables& t, node_id machine) {
    return lists(t.parts, machine) && role_of(t, machine) == newcomer_role::reader;
}

inline node_id leader_preferred_by(const tunables& t, node_id machine) {
    return node_id(machine.value == t.preferred_leader && t.rival_leader != 0 ? t.rival_leader : t.preferred_leader);
}

inline std::uint64_t budget_of(const tunables& t, node_id machine) {
    if (lists(t.no_spares, machine)) return 0;
    return lists(t.few_spares, machine) ? t.spare_max : all_spares;
}
inline bool has_budgets(const tunables& t) { return t.no_spares != 0 || t.few_spares != 0; }
/// Whether users write files that are large enough to become thin, or twins.
inline bool has_thin_sizes(const tunables& t) { return t.node.spares.thin_bytes_min <= ordered_bytes_max; }

inline user_options user_options_of(const tunables& t, node_id machine) {
    user_options user = t.user;
    user.numbers_lines = has_thin_sizes(t);
    if (t.servers.any()) user.changed_parts = t.servers.parts_of(machine);
    return user;
}

/// Calls f(name, value, low, high) for each tunable, in a fixed order. `T` is tunables or const tunables. Values are
/// unsigned numbers, durations or bools.
template <class T, class F>
void for_each_tunable(T& t, F f) {
    using std::chrono::microseconds, std::chrono::milliseconds, std::chrono::seconds;
    const auto number = [&](std::string_view name, auto& value, std::uint64_t low, std::uint64_t high) {
        using value_type = std::remove_cvref_t<decltype(value)>;
        f(name, value, static_cast<value_type>(low), static_cast<value_type>(high));
    };
    const auto time = [&](std::string_view name, auto& value, duration low, duration high) {
        f(name, value, low, high);
    };
    const auto flag = [&](std::string_view name, auto& value) { f(name, value, false, true); };

    time("heartbeat", t.node.raft.heartbeat_interval, milliseconds(20), milliseconds(200));
    time("election-min", t.node.raft.election_timeout_min, milliseconds(250), milliseconds(1500));
    time("election-max", t.node.raft.election_timeout_max, milliseconds(500), milliseconds(4000));
    number("append-bytes", t.node.raft.append_bytes_max, 1, 1 << 20);
    number("append-entries", t.node.raft.append_entries_max, 1, 1024);
    number("inflight-messages", t.node.raft.inflight_messages_max, 1, 64);
    number("inflight-bytes", t.node.raft.inflight_bytes_max, 1, 16 << 20);
    number("uncommitted-bytes", t.node.raft.uncommitted_bytes_max, 64 << 10, 64 << 20);
    number("window-bytes", t.node.raft.window_bytes_max, 4 << 10, 32 << 20);
    number("apply-bytes", t.node.raft.apply_bytes_max, 1, 16 << 20);
    number("persist-bytes", t.node.raft.persist_bytes_max, 1, 16 << 20);
    number("lease-drift", t.node.raft.lease_drift_ppm, 1'000, 400'000);
    number("inline-max", t.node.inline_max, 0, 64 << 10);
    number("chunk-min", t.node.cuts.min, 32, 16 << 10);
    number("chunk-average", t.node.cuts.average, 128, 64 << 10);
    number("chunk-max", t.node.cuts.max, 512, 256 << 10);
    number("piece-bytes", t.node.piece_bytes, 256, 4 << 20);
    time("settle", t.node.settle, milliseconds(1), milliseconds(200));
    time("open-file-interval", t.node.open_file_interval, milliseconds(50), seconds(2));
    time("rescan-interval", t.node.rescan_interval, seconds(2), seconds(60));
    time("resend-after", t.node.resend_after, milliseconds(200), seconds(4));
    time("retry-after", t.node.retry_after, milliseconds(100), seconds(2));
    time("formation-interval", t.node.formation_interval, milliseconds(50), milliseconds(500));
    number("proposals-max", t.node.proposals_max, 1, 1024);
    number("proposal-bytes", t.node.proposal_bytes_max, 1, 24 << 20);
    number("content-cache", t.node.content_cache_bytes, 0, 64 << 20);
    number("batch-actions", t.node.batch_actions_max, 1, 256);
    number("batch-bytes", t.node.batch_bytes_max, 1, 16 << 20);
    number("log-bytes", t.node.log_bytes_max, 2 << 10, 64 << 20);
    number("log-tail", t.node.log_tail_bytes, 0, 16 << 20);
    number("pack-bytes", t.node.pack_bytes, 4 << 10, 64 << 20);
    number("collect-after", t.node.collect_after_bytes, 1 << 10, 256 << 20);
    number("journal-bytes", t.node.journal_bytes_min, 1 << 10, 4 << 20);
    number("digest-interval", t.node.digest_interval, 16, 1024);
    flag("polling", t.polling);

    time("back-off-min", t.transport.back_off_min, milliseconds(1), milliseconds(200));
    time("back-off-max", t.transport.back_off_max, milliseconds(50), seconds(3));
    time("handshake-timeout", t.transport.handshake_timeout, milliseconds(500), seconds(8));
    time("ping-interval", t.transport.ping_interval, milliseconds(100), seconds(2));
    time("silence-max", t.transport.silence_max, seconds(1), seconds(10));
    number("queue-bytes", t.transport.queue_bytes_max, 2 << 20, 96 << 20);
    number("bulk-queue-bytes", t.transport.bulk_queue_bytes_max, 64 << 10, 8 << 20);
    number("queue-frames", t.transport.queue_frames_max, 16, 8192);

    number("unstamped-disks", t.unstamped_disks, 0, 9);
    time("failover-within", t.failover_within, duration::zero(), seconds(10));
    number("write-bytes", t.transport.write_bytes, 1, 1 << 20);
    number("strangers-max", t.transport.strangers_max, 8, 64);

    time("delay-min", t.links.delay_min, microseconds(10), milliseconds(5));
    time("delay-max", t.links.delay_max, microseconds(100), milliseconds(60));
    number("slow-one-in", t.links.slow_one_in, 0, 2000);
    time("slow-max", t.links.slow_max, milliseconds(5), milliseconds(400));
    number("delay-shape", t.delay_shape, 0, 2);
    number("lost-one-in", t.links.lost_one_in, 20, 2000);
    number("burst-one-in", t.links.burst_one_in, 50, 5000);
    number("link-bytes-per-second", t.links.bytes_per_second, 50'000, 10'000'000);
    number("corrupted-one-in", t.network.corrupted_one_in, 100, 10'000);
    number("socket-buffer", t.network.buffer_max, 4 << 10, 256 << 10);
    number("split-one-in", t.network.split_one_in, 1, 100);
    number("link-queue-bytes", t.links.queue_bytes_max, 64 << 10, 1 << 20);
    number("burst-packets", t.links.burst_packets, 2, 200);
    flag("messages", t.messages);
    number("bulk-lost-one-in", t.frames.bulk_lost_one_in, 5, 1000);
    number("bulk-repeated-one-in", t.frames.bulk_repeated_one_in, 5, 1000);
    number("bulk-broken-one-in", t.frames.bulk_broken_one_in, 50, 5000);
    number("bulk-bytes-per-second", t.frames.bulk_bytes_per_second, 100'000, 32 << 20);

    time("job-start", t.runtime.job_start_max, microseconds(2), milliseconds(1));
    time("job-time", t.runtime.job_time_max, microseconds(20), milliseconds(8));
    number("stall-one-in", t.runtime.stall_one_in, 0, 5000);
    time("stall-max", t.runtime.stall_max, milliseconds(20), seconds(2));
    number("event-queue", t.kernel_events.queue_max, 8, 4096);
    number("watches-max", t.kernel_events.watches_max, 4, 8192);
    time("event-delay", t.kernel_events.delay_max, microseconds(10), milliseconds(50));
    number("event-dropped-one-in", t.kernel_events.dropped_one_in, 20, 2000);
    number("event-repeated-one-in", t.kernel_events.repeated_one_in, 5, 500);
    number("event-late-one-in", t.kernel_events.late_one_in, 10, 1000);
    number("event-halves-apart-one-in", t.kernel_events.apart_one_in, 2, 100);
    number("event-halved-one-in", t.kernel_events.halved_one_in, 4, 200);
    number("watch-refused-one-in", t.kernel_events.refused_one_in, 10, 1000);
    time("event-late", t.kernel_events.late_max, milliseconds(60), seconds(4));
    flag("no-kernel-events", t.kernel_events.fails_to_start);
    time("clock-offset", t.clock_offset_max, duration::zero(), std::chrono::hours(24));
    number("clock-drift", t.clock_drift_max, 0, 50'000);

    time("edit-pause", t.user.pause_max, milliseconds(20), seconds(2));
    time("edit-step", t.user.step_max, microseconds(100), milliseconds(50));
    time("edit-hold", t.user.hold_max, milliseconds(5), seconds(2));
    number("edit-bytes", t.user.bytes_max, 1, 40'000);
    number("names", t.user.names, 1, 40);
    number("depth", t.user.depth_max, 1, 6);
    number("synced-one-in", t.user.synced_one_in, 1, 20);
    number("slow-edit-one-in", t.user.slow_one_in, 1, 100);
    number("trees-one-in", t.user.trees_one_in, 1, 8);
    number("logs", t.user.logs, 0, 9);
    number("user-at-calls-one-in", t.users_at_calls_one_in, 2, 500);
    number("races-one-in", t.races_one_in, 10, 2000);

    number("frame-lost-one-in", t.frames.lost_one_in, 5, 1000);
    number("frame-repeated-one-in", t.frames.repeated_one_in, 5, 1000);
    number("frame-broken-one-in", t.frames.broken_one_in, 200, 10'000);
    number("clients", t.clients.clients, 1, 64);
    time("ask-pause", t.clients.pause_max, milliseconds(1), seconds(10));
    time("ask-timeout", t.clients.timeout, milliseconds(50), seconds(20));
    number("rewrites-one-in", t.user.rewrites_one_in, 1, 8);
    flag("hard-links", t.user.hard_links);
    number("frame-bytes", t.transport.frame_bytes_max, 1 << 20, 65 << 20);
    time("problem-interval", t.transport.problem_interval, seconds(1), seconds(60));
    number("problems-max", t.transport.problems_max, 1, 64);
    number("frame-queue-bytes", t.frames.queue_bytes_max, 64 << 10, 96 << 20);
    number("frame-bulk-queue-bytes", t.frames.bulk_queue_bytes_max, 64 << 10, 8 << 20);
    time("dial-interval", t.frames.dial_every, milliseconds(5), milliseconds(250));
    flag("frames-in-order", t.frames.in_order);
    number("event-read", t.kernel_events.read_max, 1, 256);
    time("refused-after", t.network.refused_after, milliseconds(500), seconds(8));
    number("segment-bytes", t.policies.log.segment_size, 8 << 10, 1 << 20);
    number("log-group-bytes", t.policies.log.group_bytes_max, 1, 8 << 20);
    number("store-group-bytes", t.node.store_group_bytes_max, 1, 8 << 20);
    time("racy", t.node.racy, milliseconds(50), seconds(2));
    time("unreadable", t.node.unreadable, milliseconds(200), seconds(30));
    number("unsettled-looks", t.node.unsettled_looks_max, 1, 10);
    number("large-files-at-once", t.node.large_files_at_once, 1, 16);
    number("query-bytes", t.node.pulls.query_bytes_max, 1, 1 << 20);
    number("query-chunks", t.node.pulls.query_chunks_max, 1, 256);
    number("queries-per-peer", t.node.pulls.queries_per_peer, 1, 8);
    time("answer-within", t.node.pulls.answer_within, seconds(2), seconds(30));
    time("ask-again-after", t.node.pulls.ask_again_after, milliseconds(50), seconds(5));
    time("hurry-pause", t.node.hurry_pause, seconds(2), seconds(30));
    time("collect-again-after", t.node.collect_again_after, seconds(5), seconds(30));
    time("poll-interval", t.policies.watcher.poll_interval, milliseconds(200), seconds(5));
    number("reads-max", t.members.reads_max, 1, 4096);
    time("collect-first-after", t.node.collect_first_after, duration::zero(), seconds(60));
    time("barrier-pause", t.barrier_pause_max, milliseconds(200), seconds(10));
    flag("barrier-paths", t.barrier_paths);
    time("flush-deadline", t.policies.watcher.flush_deadline, milliseconds(100), seconds(5));
    number("open-file-rate", t.node.open_file_rate, 2 << 10, 4 << 20);
    number("mounts", t.mounts, 0, 9);
    number("savers", t.savers, 0, 9);
    time("upgraded", t.upgraded_max, seconds(2), seconds(30));
    number("leases-refused", t.leases_refused_one_in, 1, 4);
    number("listed-chunks", t.node.cuts.listed_max, 1, 64);
    flag("closed-directories", t.user.closes_directories);
    time("stamp-grain", t.stamp_grain, duration(1), seconds(2));
    number("coarse-disks", t.coarse_disks, 0, 9);
    time("rewrite-pause", t.user.rewrite_pause_max, duration::zero(), seconds(2));
    number("shared-disks", t.shared_disks, 0, 9);
    number("unsafe-disks", t.unsafe_disks, 0, 9);
    number("disks-without-exchange", t.disks_without_exchange, 0, 9);
    number("disks-without-case", t.disks_without_case, 0, 9);
    flag("capitals", t.user.capitals);
    number("kept-max", t.node.kept_bytes_max, 0, 1 << 30);
    number("unused-bytes", t.node.unused_bytes_max, 8 << 10, 192 << 20);
    number("reserve-bytes", t.node.reserve_bytes, 4 << 10, 256 << 10);
    flag("state-apart", t.state_apart);
    time("invitation-lifetime", t.node.invitation_lifetime, seconds(2), std::chrono::hours(1));
    number("sessions-max", t.sessions_max, 1, 4096);
    time("round-trip", t.links.round_trip, duration::zero(), seconds(2));
    flag("history", t.node.history.enabled);
    time("history-age", t.node.history.age, duration::zero(), std::chrono::days(10));
    number("history-max", t.history_bytes_max, 0, 1 << 20);
    number("history-segment", t.node.history.segment_bytes, 512, 4 << 20);
    flag("erases", t.erases);
    flag("ignores", t.ignores);
    flag("feed", t.feed);
    flag("inspects", t.inspects);
    flag("spaced-faults", t.spaced_faults);
    flag("overlapping-faults", t.overlapping_faults);
    flag("on-loop", t.runtime.lends_loop);
    number("machine-flaw", t.machine_flaw, 0, static_cast<std::uint64_t>(machine_flaw::last));
    flag("machine-has-time", t.machine_has_time);
    flag("machine-on-disk", t.machine_on_disk);
    flag("rewinds", t.rewinds);
    number("learners", t.learners, 0, 98'765'432);
    number("readers", t.readers, 0, 98'765'432);
    number("parts", t.parts, 0, 98'765'432);
    number("witnesses", t.witnesses, 0, 98'765'432);
    number("takers", t.takers, 0, 98'765'432);
    flag("lies", t.lies);
    number("lock-users", t.lock_users, 0, 18);
    time("lock-work", t.lock_work, duration::zero(), seconds(60));
    time("lock-start", t.lock_start, seconds(1), seconds(60));
    time("lock-ttl", t.lock_ttl, seconds(2), seconds(3600));
    number("thin-min", t.node.spares.thin_bytes_min, 256, 1 << 20);
    number("no-spares", t.no_spares, 0, 987'654'321);
    number("few-spares", t.few_spares, 0, 987'654'321);
    number("spare-max", t.spare_max, 1, 1 << 30);
    time("refill-after", t.node.spares.refill_after, milliseconds(100), seconds(60));
    time("draft-kept-for", t.node.spares.draft_kept_for, milliseconds(500), seconds(60));
    time("check-every", t.node.spares.check_every, seconds(1), std::chrono::days(10));
    number("disks-without-clones", t.disks_without_clones, 0, 9);
    flag("state-disk", t.state_disk);
    time("commit-within", t.commit_within, duration::zero(), seconds(60));
    number("many-files", t.many_files, 1, 1'000);
    number("preferred-leader", t.preferred_leader, 0, 9);
    number("rival-leader", t.rival_leader, 0, 9);

    number("host-groups", t.hosts.groups, 1, 9);
    number("host-starts", t.hosts.starts_max, 1, 16);
    number("host-workers", t.hosts.workers, 1, 4);
    number("host-catch-ups", t.hosts.catch_ups_max, 1, 8);
    number("host-log-slack", t.hosts.log.slack_bytes, 1, 64 << 20);
    number("host-log-piece", t.hosts.log.piece_bytes, 1, 2 << 20);
    number("host-log-batch", t.hosts.log.batch_bytes_max, 1, 2 << 20);
    number("host-log-reads", t.hosts.log.reads_max, 1, 4);
    number("host-log-places", t.hosts.log.read_places_max, 1, 256);
    time("host-ballast", t.hosts.ballast, duration::zero(), seconds(60));
    number("host-window", t.hosts.links.window_bytes, 1, 4 << 20);
    number("host-bulk-queue-bytes", t.hosts.links.bulk_queue_bytes_max, 1, 4 << 20);
    number("host-queue-frames", t.hosts.links.queue_frames_max, 16, 8192);

    time("close-time", t.close_time_max, duration::zero(), milliseconds(500));
    time("call-time", t.runtime.call_time, duration::zero(), milliseconds(10));
    number("slow-lane", t.runtime.slow_lane, 0, lane_count + side_lane_count);
    flag("arrive-in-order", t.arrive_in_order);
    flag("single-copies", t.single_copies);
    time("arrive-within", t.arrive_within, duration::zero(), seconds(60));
    number("lost-answers", t.lost_answers_one_in, 0, 1000);
    flag("host-keys", t.hosts.has_keys);

    number("owners", t.servers.owners, 0, 987'654'321);
    flag("owners-by-number", t.servers.by_number);
    number("xattrs", t.servers.xattrs, 0, 987'654'321);
    flag("hide-conflicts", t.node.hide_conflicts);
    number("late-accounts", t.servers.late_accounts, 0, 987'654'321);
    time("accounts-vanish-after", t.servers.vanish_after, duration::zero(), seconds(600));
    time("edits-apart", t.servers.edits_apart, duration::zero(), seconds(600));
    number("slow-lookups", t.servers.slow_lookups, 0, 987'654'321);
    number("refusing-disks", t.servers.refusing_disks, 0, 987'654'321);
    number("disks-without-xattrs", t.servers.disks_without_xattrs, 0, 987'654'321);
    number("behind-firewall", t.network.behind_firewall, 0, 9);
    time("rest-after", t.node.rest_after, seconds(1), seconds(10));
    number("upload-limit", t.node.upload_limit, 500'000, 10'000'000);
    flag("certificates", t.certificates);
    flag("gone-reports", t.policies.reports_gone);
    number("false-gone-one-in", t.policies.false_gone_one_in, 0, 1000);
    flag("local-accounts", t.servers.local_accounts);
    flag("behind-proxy", t.network.behind_proxy);
}

/// Disables random faults.
inline void make_quiet(tunables& t) {
    t.runtime.stall_one_in = t.links.slow_one_in = t.links.lost_one_in = t.links.burst_one_in = 0;
    t.links.round_trip = duration::zero();
    t.links.bytes_per_second = t.network.corrupted_one_in = t.delay_shape = 0;
    t.frames.lost_one_in = t.frames.repeated_one_in = t.frames.broken_one_in = 0;
    auto& k = t.kernel_events;
    k.dropped_one_in = k.halved_one_in = k.repeated_one_in = k.late_one_in = k.apart_one_in = k.refused_one_in = 0;
    auto& frames = t.frames;
    frames.bulk_lost_one_in = frames.bulk_repeated_one_in = frames.bulk_broken_one_in = 0;
    t.clock_offset_max = duration::zero();
    t.clock_drift_max = 0;
}

/// Returns the initial file system options of a machine.
inline disk_options first_disk(const tunables& t, node_id node) {
    disk_options disk;
    disk.exchanges = node.value > t.disks_without_exchange;
    disk.clones = node.value > t.disks_without_clones;
    disk.many_files = t.many_files;
    disk.close_ns_max = t.close_time_max.count();
    disk.shared = node.value <= t.shared_disks;
    disk.stamps_mappings = node.value > t.unstamped_disks;
    disk.tells_case = node.value > t.disks_without_case;
    if (node.value > t.coarse_disks) return disk;
    disk.stamp_grain_ns = t.stamp_grain.count();
    disk.clock_grain_ns = std::max(disk.clock_grain_ns, disk.stamp_grain_ns);
    return disk;
}

/// Draws the initial clock offset and drift of a machine.
inline clock_options first_clock(const world& w, const tunables& t, node_id node) {
    random_generator random = w.fork("first clock", node.value);
    const auto about_zero = [&](std::int64_t most) {
        return static_cast<std::int64_t>(random.below(static_cast<std::uint64_t>(2 * most) + 1)) - most;
    };
    clock_options clock;
    clock.offset_ns = about_zero(t.clock_offset_max.count());
    clock.drift_ppm = static_cast<std::int32_t>(about_zero(static_cast<std::int64_t>(t.clock_drift_max)));
    return clock;
}

/// Adjusts tunables that depend on each other, so that their combination is valid.
inline void make_legal(tunables& t) {
    // That model sends only to nodes that it can dial.
    if (t.readers != 0 || t.network.behind_firewall != 0) t.messages = false;
    if (t.network.behind_proxy) t.messages = false;        // it has no connections to accept
    if (t.messages) t.node.rest_after = duration::zero();  // that model loses frames without a broken connection
    if (!t.state_apart) t.state_disk = false;
    if (t.spaced_faults) t.overlapping_faults = false;
    auto& raft = t.node.raft;
    raft.election_timeout_min = std::max(raft.election_timeout_min, 3 * raft.heartbeat_interval);
    raft.election_timeout_max = std::max(raft.election_timeout_max, raft.election_timeout_min * 3 / 2);
    auto& cuts = t.node.cuts;
    cuts.average = std::max(cuts.average, 2 * cuts.min);
    cuts.max = std::min(std::max(cuts.max, 2 * cuts.average), content::chunk_bytes_max);
    t.node.piece_bytes = std::max<std::size_t>(t.node.piece_bytes, cuts.max);
    t.node.log_tail_bytes = std::min(t.node.log_tail_bytes, t.node.log_bytes_max / 2);
    t.links.delay_max = std::max(t.links.delay_max, t.links.delay_min);
    t.links.slow_max = std::max(t.links.slow_max, t.links.delay_max);
    t.runtime.stall_max = std::max(t.runtime.stall_max, t.runtime.job_time_max);
    t.kernel_events.late_max = std::max(t.kernel_events.late_max, t.kernel_events.delay_max);
    auto& transport = t.transport;
    transport.back_off_max = std::max(transport.back_off_max, transport.back_off_min);
    transport.silence_max = std::max(transport.silence_max, 3 * transport.ping_interval);
    raft.uncommitted_bytes_max = std::max(raft.uncommitted_bytes_max, static_cast<std::size_t>(2 * t.node.inline_max));
    // A connection carries one buffer per round trip. An append must arrive well within the election timeout.
    const auto trips =
        static_cast<std::uint64_t>(std::max<std::int64_t>(1, raft.election_timeout_min / 3 / (2 * t.links.delay_max)));
    t.network.buffer_max = std::max<std::size_t>(t.network.buffer_max, t.node.inline_max / trips);
    raft.append_bytes_max = std::min<std::size_t>(raft.append_bytes_max, trips * t.network.buffer_max);
    // Keep chunk queries large enough to fetch about 64 KiB/s. Each costs a round trip and disk work at both ends.
    auto& pulls = t.node.pulls;
    const auto answers = static_cast<std::uint64_t>(
        std::max<std::int64_t>(1, std::chrono::seconds(1) / (2 * t.links.delay_max + 4 * t.runtime.job_time_max)));
    const std::uint64_t answer = (64 << 10) / answers / pulls.queries_per_peer;
    pulls.query_bytes_max = std::max<std::size_t>(pulls.query_bytes_max, answer);
    pulls.query_chunks_max =
        std::max<std::size_t>(pulls.query_chunks_max, std::min<std::uint64_t>(256, answer / cuts.average));
    // Every message must fit in a frame. A message can exceed its limit by one command, which may hold a manifest.
    const std::size_t largest = std::max({raft.append_bytes_max, t.node.proposal_bytes_max, t.node.piece_bytes});
    transport.frame_bytes_max =
        std::max<std::size_t>(transport.frame_bytes_max, largest + t.node.inline_max + (std::size_t{1} << 20));
}

}  // namespace lockstep::sim
