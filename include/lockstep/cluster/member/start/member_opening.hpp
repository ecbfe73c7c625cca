// Derives the members and the first state of the consensus core from what a starting member has found on its disk.
// `Recovery` is a member_recovery that is ready.
#pragma once

#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/cluster/member/start/membership.hpp>
#include <lockstep/cluster/member/start/start_checks.hpp>

#include <cstdint>
#include <string>
#include <utility>

namespace lockstep {

/// The address at which the other members dial this one. Empty if there are none.
inline std::string stored_address(node_id self, const member_files& files) {
    if (!files.members) return {};
    const auto& all = files.members->value.members;
    return all.size() > 1 && all.contains(self) ? all.at(self).address : std::string();
}

/// Opens `members`. Returns why the start must be refused, if it must.
template <class Recovery>
start_result open_membership(membership& members, const member_options& options, const node_identity& identity,
                             const Recovery& found, const member_means& means) {
    const member_files& files = found.state().files;
    if (files.is_keyed() && !options.certificates.empty())
        return {errc::invalid_argument,
                "certificates: " + options.directory + " belongs to a cluster with keys, which cannot use them"};
    membership::stored stored{reachable_address(options),
                              files.is_keyed() ? found.key() : public_key{},
                              {},
                              found.logged(),
                              founders_at_start(options.founders, identity, files)};
    for (const auto* c : {&files.members, &found.state().configuration})
        if (*c) stored.committed.push_back(**c);
    if (auto wrong = members.open(identity, found.log(), stored); !wrong.empty())
        return {errc::wrong_cluster, std::move(wrong), start_option::peers};
    members.set_key(found.key());
    members.give_addresses(options.founders);
    members.give_addresses(options.addresses);
    if (const auto format = members.known().newest().log_format; format > newest_log_format)
        return {errc::newer_format,
                "the cluster of " + options.directory + " needs log format " + std::to_string(format)};
    if (options.reader && members.known().own_kind() != member_kind::reader)
        return no_reader_failure(options.directory);
    return check_roster(members.known(), means, options.directory);
}

/// Precondition: members.founded().
template <class Recovery, runtime Runtime>
raft::initial_state initial_core_state(const membership& members, const Recovery& found, Runtime& rt) {
    constexpr std::uint64_t terms_skipped = 100'000;
    const member_start& with = found.state();
    raft::initial_state initial =
        members.initial(found.log(), with.snapshot, rt.random(), with.configuration, found.logged());
    initial.committed = with.committed;
    // The only voter may have used later terms after this copy was made. If it used one again, its learners could
    // not tell its new entries from the lost ones.
    if (with.copy_reported && members.is_quorum({initial.self}) && !members.peers().empty())
        initial.hard = {initial.hard.term + terms_skipped + rt.random() % terms_skipped, no_node};
    return initial;
}

}  // namespace lockstep
