// Lists the enabled and disabled faults and features of a run, for the start of its report. A planned fault is
// represented by its count, a random fault by its odds.
#pragma once

#include <sim/core/scenario.hpp>

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep::sim {

/// Calls f(name, value) for each feature controlled by a tunable. The value 0 means disabled.
template <class F>
void for_each_feature(const tunables& t, F f) {
    const auto on = [](bool yes) { return std::uint64_t{yes}; };
    f("slow-packets", t.links.slow_one_in);
    f("lost-packets", t.links.lost_one_in);
    f("bursts", t.links.burst_one_in);
    f("narrow-links", t.links.bytes_per_second);
    f("long-links", on(t.links.round_trip != duration::zero()));
    f("corrupted-bytes", t.network.corrupted_one_in);
    f("heavy-delays", t.delay_shape);
    f("frames", on(t.messages));
    f("stalled-jobs", t.runtime.stall_one_in);
    f("dropped-events", t.kernel_events.dropped_one_in);
    f("repeated-events", t.kernel_events.repeated_one_in);
    f("late-events", t.kernel_events.late_one_in);
    f("rename-halves-apart", t.kernel_events.apart_one_in);
    f("rename-halves-lost", t.kernel_events.halved_one_in);
    f("early-closes", on(t.close_time_max != duration::zero()));
    f("refused-watches", t.kernel_events.refused_one_in);
    f("no-kernel-events", on(t.kernel_events.fails_to_start));
    f("polling", on(t.polling));
    f("clocks-off", on(t.clock_offset_max != duration::zero()));
    f("clocks-drift", t.clock_drift_max);
    f("no-passes", on(t.node.rescan_interval == duration::zero()));
    f("trees", t.user.trees_one_in);
    f("rewrites", t.user.rewrites_one_in);
    f("hard-links", t.user.hard_links);
    f("logs", t.user.logs);
    f("mounts", t.mounts);
    f("savers", t.savers);
    f("lock-users", t.lock_users);
    f("leases-refused", t.leases_refused_one_in);
    f("closed-directories", on(t.user.closes_directories));
    f("coarse-stamps", t.coarse_disks);
    f("no-exchange", t.disks_without_exchange);
    f("shared-disks", t.shared_disks);
    f("unstamped-disks", t.unstamped_disks);
    f("unsafe-renames", t.unsafe_disks);
    f("case-ignored", t.disks_without_case);
    f("state-apart", on(t.state_apart));
    f("races", t.races_one_in);
    f("barriers", on(t.barrier_pause_max != duration::zero()));
    f("barrier-paths", on(t.barrier_paths));
    f("history", on(t.node.history.enabled));
    f("purges", on(t.erases));
    f("ignore-rules", on(t.ignores));
    f("feed", on(t.feed && t.node.history.enabled));
    f("learners", t.learners);
    f("readers", t.readers);
    f("parts", t.parts);
    f("witness", t.witnesses);
    f("takers", t.takers);
    f("lies", on(t.lies));
    f("budgets", on(has_budgets(t)));
    f("no-reflinks", t.disks_without_clones);
    f("state-disk", on(t.state_disk));
    f("owners", t.servers.owners);
    f("xattrs", t.servers.xattrs);
    f("hidden-conflicts", on(t.node.hide_conflicts));
    f("late-accounts", t.servers.late_accounts);
    f("vanishing-accounts", on(t.servers.vanish_after != duration::zero()));
    f("slow-lookups", t.servers.slow_lookups);
    f("refused-owners", t.servers.refusing_disks);
    f("refused-xattrs", t.servers.disks_without_xattrs);
    f("rests", on(t.node.rest_after != duration::zero()));
    f("upload-limit", t.node.upload_limit);
    f("rewinds", on(t.rewinds));
    f("gone-reports", on(t.policies.reports_gone));
    f("false-gone-reports", t.policies.false_gone_one_in);
    f("certificates", on(has_certificates(t)));
    f("upgrades", on(t.upgraded_max != duration::zero()));
}

/// Calls f(name, value, planned) for each feature and each kind of planned fault, whose value is its count. The value 0
/// means disabled.
template <class F>
void for_each_kind(const scenario& s, F f) {
    std::array<std::uint64_t, fault_kind_count> planned{};
    for (const fault& fault : s.faults) ++planned[static_cast<std::size_t>(fault.kind)];
    for (std::size_t k = 0; k < fault_kind_count; ++k) f(fault_grammars[k].name, planned[k], true);
    f("keys", s.keys, false);
    f("left-out", s.without.size(), true);
    f("idle", s.idle != duration::zero(), false);
    for_each_feature(s.tuned, [&](std::string_view name, std::uint64_t value) { f(name, value, false); });
}

/// Returns two lines that list the enabled and the disabled features.
inline std::string features_of(const scenario& s) {
    std::string on = "on:", off = "off:";
    for_each_kind(s, [&](std::string_view name, std::uint64_t value, bool planned) {
        std::string& line = value != 0 ? on : off;
        line += (line.back() == ':' ? " " : ", ") + std::string(name);
        if (value != 0 && planned) line += " x" + std::to_string(value);
    });
    return on + "\n" + off + "\n";
}

}  // namespace lockstep::sim
