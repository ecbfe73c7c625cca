// What a node gives to its member: options, stored state and callbacks.
#pragma once

#include <lockstep/base/certificate_files.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/codec/envelope.hpp>
#include <lockstep/cluster/member/roster.hpp>
#include <lockstep/cluster/member/start/log_evidence.hpp>
#include <lockstep/cluster/member/start/log_note.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/raft/io.hpp>
#include <lockstep/raft/options.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep {

/// A node in the cluster that it is about to leave by `found_anew`.
struct former_cluster {
    hello self;
    log_position log_end;
    roster known;
    bool is_copy = false;  ///< its state directory is one, such as a restored backup
};

inline constexpr std::string_view verdict_file_name = "diverged";

/// The file that tells a later run that this node's state has differed from the majority's.
struct kept_verdict {
    std::optional<digest_report> outvoted{};  ///< this node's digest; empty if there is no file
    /// Durably replaces or removes the file. Blocking; runs outside the event loop.
    std::function<result<>(const std::optional<digest_report>&)> write{};
    /// How to replace a state that is not loaded from the snapshot. A node that sets it checks that state itself.
    std::string remedy{};
};

/// Where a member keeps its log_note. Both functions block, and run on lane::files while the member runs.
struct note_file {
    std::function<result<>(const log_note&, bool syncs)> write{};
    std::function<journal_end()> find_journal_end{};  ///< may be empty
};

/// The arguments of member::start(), known once the state directory and the log are open.
struct member_start {
    /// Replaces the identity file and fsyncs it. Blocking; runs outside the event loop.
    using identity_writer = std::function<result<>(const node_identity&)>;

    node_identity identity;
    identity_writer write_identity;
    bool copy_reported = false;  ///< the caller has already warned that the state directory is a copy
    log_position snapshot;       ///< position of the snapshot that the log continues from
    /// The configuration of that snapshot, unless it is the founding one.
    std::optional<raft::configuration_at> configuration{};
    member_files files{};
    /// Replaces the file `members` and fsyncs it. Blocking; runs outside the event loop.
    std::function<result<>(const raft::configuration_at&)> write_members{};
    /// Writes the file `key` with the purpose `securing`, and fsyncs it. Blocking; runs outside the event loop.
    std::function<result<>(const private_key&)> write_key{};
    /// If set, it gets each command of the log behind the snapshot, before the node talks to any peer.
    std::function<void(log_index, const shared_bytes&)> see_logged{};
    /// If set, `found_anew` writes nothing until this function has called its handler without an error.
    std::function<void(former_cluster, unique_function<void(start_result)>)> may_leave{};
    bool has_files = false;    ///< the state describes files outside it, which a rollback may have spared
    log_position committed{};  ///< as in raft::initial_state
    kept_verdict verdict{};
    log_note noted{};  ///< by an earlier run
    note_file note{};
    detail::log_evidence evidence{};
    bool is_log_doubted = false;  ///< the log may have lost writes, even if `evidence` proves nothing
    /// If set, `found_anew` calls it once the former members are refused, with the configuration of the new cluster. It
    /// may store another snapshot, and gives its handler the position of the one that the log continues from.
    std::function<void(const raft::configuration&, unique_function<void(log_position)>)> has_left{};
};

struct member_options {
    node_id id;
    std::string directory;            ///< holds the Raft log and the identity file
    std::string listen;               ///< "host:port"
    std::vector<peer_address> peers;  ///< the other members
    group_id group;                   ///< the same on all members
    /// The log format that this kind of node reports in 0.6. The handshake refuses a peer below it.
    std::uint8_t peer_log_format_min = revival_log_format;
    raft::options raft;
    duration turn_interval = std::chrono::milliseconds(200);
    std::uint64_t digest_interval = 1024;  ///< log entries between checks that the members' states agree
    option_names names{};
    std::string advertise{};  ///< the address at which the others reach this member; if empty: `listen`
    /// In place of `peers`: all founders, the same list on every node. It counts only for an empty state directory. A
    /// node that it omits waits to be added.
    std::vector<peer_address> founders{};
    /// A name for a new cluster, which this node founds alone from its stored state. It does nothing in the
    /// cluster that was founded under this name, nor in its successors.
    std::string found_anew{};
    log_index found_anew_at{};  ///< only recorded and compared. The rewind is the node's job
    /// How long a node listens before it founds a cluster with its peers. Members of a lost one may still dial it.
    duration founding_wait{};
    /// The node's disk counts as hanging if a job of these lanes does. The other lanes may run a user's code.
    std::vector<lane> disk_lanes{lane::log, lane::files, lane::reads, lane::chunks};
    std::vector<peer_address> addresses{};  ///< dialled besides the stored addresses, as those in `founders` are
    bool takes_all_kinds = false;           ///< the node can work as a reader or a witness, and so invites them
    bool reader = false;                    ///< the node joins and starts only as a reader
    bool take = false;                      ///< a join gives the key the purpose `taking`
    /// The node finds its cluster by a list of names. Without `advertise`, its address comes from set_address().
    bool has_names = false;
    node_id preferred_leader{};        ///< the voter to which this member hands over when it leads
    duration rest_after{};             ///< without work for this long, links and timers rest (link_rests.hpp); 0: never
    std::uint64_t upload_limit = 0;    ///< bytes a second, to all peers together; 0: none
    certificate_files certificates{};  ///< unless empty, the node must call member::use_certificates()
    duration note_interval{};          ///< the least time between two writes of the log_note
    bool syncs_note = true;            ///< whenever the log comes to rest, and not only at a stop
};

/// Callbacks from a member to the node that owns it. All run on the event loop. `install`, `message`, `intercept`,
/// `peer_up`, `peer_down`, `peer_drained`, `peer_interrupted` and `readiness` may be empty.
struct member_callbacks {
    /// The cluster is known and the consensus core runs: the member takes proposals from now on.
    unique_function<void()> begun;
    /// Called for each committed entry in order, including leaders' empty entries. Returns an error if this program
    /// cannot read the entry. The member then stops, because skipping the entry would make its state diverge.
    unique_function<result<>(const raft::entry&)> apply;
    /// The digest of the applied state. Members that applied the same entries have the same one.
    unique_function<std::uint64_t()> digest;
    /// Fetch this snapshot from another member, because the logs no longer contain all entries that this node lacks.
    unique_function<void(const raft::install_request&)> install;
    /// A message that the member does not handle itself.
    unique_function<void(node_id from, envelope_body&)> message;
    /// A message for the consensus core. The node passes it to step(), now or later. If this callback is empty, the
    /// core gets each message at once.
    unique_function<void(raft::message)> intercept;
    unique_function<void(node_id)> peer_up;  ///< not called for readers and witnesses
    unique_function<void(node_id)> peer_down;
    unique_function<void(node_id)> peer_drained;  ///< the peer's send queue has room for bulk messages again
    unique_function<void()> leader_elected;
    unique_function<void()> proposals_lost;  ///< commands that were proposed may have to be proposed again
    /// Called every member::turn_interval() once started. Also called after turn_soon(), even before start().
    unique_function<void()> turn;
    /// The member failed. The node must stop the member and its own other parts.
    unique_function<void()> failed;
    /// Called after `failed`, and may be empty. A text that it returns is reported instead of the member's own reason.
    unique_function<std::string()> cause_of_failure;
    /// Answers the leader, who waits with a change of members. Called once the query's index is applied. If this
    /// callback is empty, that is all that a node needs.
    unique_function<readiness_report(const readiness_query&)> readiness;
    /// Whether `apply` only queues the entry. The node then steps raft::input::applied and shares its digests
    /// itself, and `digest` may be empty.
    bool applies_later = false;
    unique_function<void(node_id)> peer_interrupted;  ///< bulk or urgent messages to or from the peer may be lost
    /// The highest node_identity::session that a peer is known to have stored. May be empty.
    unique_function<std::uint64_t(node_id)> session_of;
    /// Optional, with `applies_later`. Takes the place of `apply`, and gets a whole run of entries.
    unique_function<void(std::vector<raft::entry>)> queue;
    /// Whether the node can store no contents now. May be empty.
    unique_function<bool()> is_full;
    /// Whether the node should not take over as the preferred leader now, although it keeps up. May be empty.
    unique_function<bool()> declines_to_lead;
    /// As the leader, the member is about to append these commands. The callback may change or remove them. May be empty.
    unique_function<void(std::vector<shared_bytes>&)> check;
};

/// Whether listening has failed because the address is none of this machine's, as in another network.
inline bool is_absent_address(const error_code& why) {
    return why == errc::address_unavailable || why == errc::host_not_found;
}

/// The address at which others can reach the member. Empty if it has none, or listens on all of its machine's.
inline std::string reachable_address(const member_options& o) {
    const std::string& address = o.advertise.empty() && !o.has_names ? o.listen : o.advertise;
    const std::string_view host = std::string_view(address).substr(0, address.rfind(':'));
    const bool is_any = host.find_first_not_of("0.:[]") == std::string_view::npos;
    return is_any || o.listen.empty() ? std::string() : address;
}

}  // namespace lockstep
