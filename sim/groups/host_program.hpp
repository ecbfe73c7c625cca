// The process of a simulated host: the shipped host_node, and a group_node for each member that runs there.
#pragma once

#include <sim/groups/counting_store.hpp>
#include <sim/groups/watched_policies.hpp>
#include <sim/members/census.hpp>
#include <sim/user_machine/machine_program.hpp>

#include <lockstep/cluster/groups/host_node.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// The shipped transport, with the options of its machine. Its frames are bundles, which no checker reads.
struct bundle_transport : stream_transport<sim_runtime, sim_streams> {
    bundle_transport(sim_runtime& rt, sim_streams& streams)
        : stream_transport(rt, streams, streams.transport_options()), runtime_(rt) {}

    result<> start(const hello& self, const std::string& listen, std::vector<peer_address> peers,
                   transport_callbacks callbacks) {
        arrange_gone_reports(callbacks, runtime_);
        return stream_transport::start(self, listen, std::move(peers), std::move(callbacks));
    }

private:
    sim_runtime& runtime_;
};

/// The shipped log. Asserts that no copy follows the erasure of its group: few recoveries would reveal that.
class record_log : public sim_wal {
public:
    using sim_wal::sim_wal;

    /// Gets the first and the last slot of each read.
    std::function<void(log_index, log_index)> before_read;

    void read(log_index from, log_index to, std::size_t bytes_max, records_handler done) {
        if (before_read) before_read(from, to);
        sim_wal::read(from, to, bytes_max, std::move(done));
    }

    void append(log_batch batch, appended_handler done) {
        for (const log_record& stored : batch.records) {
            if (storage::detail::is_summary(stored)) continue;
            const auto record = storage::detail::decode_group_record(stored).value();
            LOCKSTEP_ASSERT(record.serial > erased_at_[record.group]);
            if (record.kind == storage::detail::group_record_kind::erasure) erased_at_[record.group] = record.serial;
        }
        sim_wal::append(std::move(batch), std::move(done));
    }

private:
    std::map<group_id, storage::detail::log_slot> erased_at_;
};

struct sim_host_policies : sim_policies<program_observer> {
    using transport = bundle_transport;
    using log_storage = record_log;
};
using sim_host = lockstep::detail::host_node<sim_host_policies>;

/// One run of one member.
struct hosted_member {
    enum class phase : std::uint8_t { starting, running, handing_over, ending };

    hosted_member(sim_host& host, sim_file_system& fs, member_watch& checkers, const cluster_options& options,
                  const tunables& t)
        : watch(checkers), group(host.parts(), watch.place.group, options, counting_kind(watch, t, fs), fs, observer,
                                 machine_tuning_of(t.node)) {}

    member_watch& watch;
    phase is = phase::starting;
    std::uint64_t pending_calls = 0;
    bool has_served = false;  ///< it has answered a command that was sent after the faults
    program_observer observer;
    lockstep::detail::group_node<watched_policies> group;
};

inline group_host_options host_options_of(const scenario& s, node_id host, std::vector<peer_address> hosts) {
    group_host_options o{.id = host, .directory = host_path, .listen = machine_address(host.value)};
    o.hosts = std::move(hosts);
    o.starts_max = s.tuned.hosts.starts_max;
    o.catch_ups_max = s.tuned.hosts.catch_ups_max;
    return o;
}

inline lockstep::detail::host_tuning host_tuning_of(const tunables& t) {
    return {.links = t.hosts.links,
            .log = t.hosts.log,
            .reused_log_bytes = t.policies.log.segment_size,
            .has_keys = t.hosts.has_keys};
}

struct host_program {
    host_program(const scenario& what, node_system& s, host_watch& checkers, std::vector<peer_address> hosts)
        : system(s), watch(checkers), workers(s.runtime, what.tuned.hosts.workers),
          host(host_options_of(what, id(), std::move(hosts)), s.runtime, s.file_system, s.streams, workers, observer,
               host_tuning_of(what.tuned)) {}

    node_id id() const noexcept { return system.who->node; }
    hosted_member* find(group_id group) { return members.contains(group) ? &members.at(group) : nullptr; }
    /// Of the first group.
    const raft::core* core() const {
        return members.contains(first_group) ? members.at(first_group).group.node().core() : nullptr;
    }

    /// The last steps of a `group_host`, also after its failure. Then its process ends.
    void shut_down() {
        is_ending = true;
        host.stop();
        for (auto& [group, m] : members) m.group.stop();
        for (auto& [group, m] : members) m.group.node().abandon_calls();
        host.finish();
        watch.box().crash(crash_kind::process);
    }

    node_system& system;
    host_watch& watch;
    bool has_listed = false;   ///< the program knows the stored groups, and may start some
    bool is_stopping = false;  ///< the members hand over and end
    bool is_ending = false;    ///< the process is about to end
    program_observer observer;
    sim_workers workers;
    sim_host host;
    std::map<group_id, hosted_member> members;
};

/// The hosts, as clients and the operator reach them.
struct host_site {
    std::function<host_program*(node_id)> program_of;

    /// Null unless the host takes calls.
    host_program* open(node_id host) const {
        host_program* const p = program_of(host);
        return p && p->has_listed && p->host.is_open() && !p->is_ending ? p : nullptr;
    }
    /// Null unless the member takes calls.
    hosted_member* serving(group_place place) const {
        hosted_member* const m = open(place.host) ? open(place.host)->find(place.group) : nullptr;
        return m && m->is == hosted_member::phase::running ? m : nullptr;
    }
};

}  // namespace lockstep::sim
