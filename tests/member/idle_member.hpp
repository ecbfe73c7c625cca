// The base of the test doubles of a member: node 1, without peers, leader or entries.
#pragma once

#include <lockstep/cluster/member/member_concepts.hpp>

#include <cstddef>
#include <set>
#include <string>
#include <vector>

namespace lockstep::member_doubles {

/// A double hides the functions that matter to its test. It also stands in for each part of the member that the test
/// needs: its life(), log(), members() or links() returns the double itself.
struct idle_member {
    static node_id id() { return node_id(1); }
    static member_kind kind() { return member_kind::data; }
    static member_options options() { return {}; }
    static void observe(report::level, const std::string&, report_kind = {}) {}
    static void turn_soon() {}

    static void open_log(log_position, const unique_function<void()>&) {}
    static void refuse_start(const start_result&) {}
    static void fail(const std::string&, error_code) {}
    static void fail_with(const start_result&) {}
    static void fail_writing(const std::string&, error_code) {}
    static void fail_writing_log(const storage_error&) {}
    static bool stopped() { return false; }

    static const raft::core* core() { return nullptr; }
    static bool is_leader() { return false; }
    static node_id leader() { return no_node; }
    static term current_term() { return {}; }
    static const raft::progress* progress_of(node_id) { return nullptr; }
    static bool gives_snapshot_to(node_id) { return false; }
    static void step(const raft::input_value&) {}
    static void yield_leadership() {}
    static void propose(const std::vector<shared_bytes>&) {}
    static auto are_settled() {
        return [](time_point) { return true; };
    }
    static void read_barrier(const unique_function<void(bool, log_index)>&) {}

    static log_index base_index() { return {}; }
    static log_index applied_index() { return {}; }
    static log_index commit_index() { return {}; }
    static log_index durable_index() { return {}; }
    static log_index stored_index() { return {}; }
    static log_index last_index() { return {}; }
    static bool had(log_position) { return false; }
    static std::uint64_t bytes() { return 0; }
    static duration_histogram sync_durations() { return {}; }
    static void read(log_index, log_index, std::size_t, const unique_function<void(std::vector<raft::entry>)>&) {}

    static bool send(node_id, const envelope_body&, channel = channel::control) { return false; }
    static bool relies_on_witness() { return false; }
    static std::set<node_id> data_peers() { return {}; }
    static std::set<node_id> peers_of(member_kind) { return {}; }
    static bool is_quorum(const std::set<node_id>&) { return true; }
    static bool is_connected(node_id) { return true; }
    static duration round_trip(node_id) { return {}; }
    static time_point arriving_at(node_id, channel) { return {}; }
};

}  // namespace lockstep::member_doubles
