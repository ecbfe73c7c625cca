// How a seed draws the limits of simulated hosts, and the faults of their groups.
#pragma once

#include <sim/core/tunables.hpp>
#include <sim/faults/fault.hpp>
#include <sim/groups/damage_finder.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <vector>

namespace lockstep::sim {

/// The limits are tiny. So the log is cleaned all the time, and groups wait for each other.
inline void draw_host_limits(const world& w, tunables& t) {
    random_generator random = w.fork("host limits");
    host_tunables& h = t.hosts;
    h.groups = random.between(3, random.one_in(4) ? 9 : 5);
    h.starts_max = random.between(1, 4);
    h.catch_ups_max = random.between(1, 3);
    h.log.slack_bytes = std::uint64_t{1} << random.between(6, 13);
    h.log.piece_bytes = std::size_t{1} << random.between(6, 12);
    h.log.batch_bytes_max = std::size_t{1} << random.between(7, 14);
    h.log.reads_max = random.between(1, 4);
    h.log.read_places_max = random.between(1, 8);
    if (!random.one_in(4)) h.links.bulk_queue_bytes_max = std::size_t{1} << random.between(0, 10);
    if (!random.one_in(4)) h.links.window_bytes = std::size_t{1} << random.between(0, 10);
    if (random.one_in(4)) h.links.queue_frames_max = random.between(16, 64);
    if (random.one_in(2)) t.node.pulls.query_chunks_max = 1;
    if (random.one_in(3)) h.ballast = std::chrono::seconds(random.between(2, 10));
    if (random.one_in(2)) t.runtime.job_time_max = std::chrono::milliseconds(random.between(2, 8));  // fuller batches
    t.policies.log.segment_size = random.between(12, 24) << 10;
    h.workers = random.between(1, 4);
    h.has_keys = random.one_in(3);
    t.machine_has_time = random.one_in(3);
    t.machine_on_disk = random.one_in(3);
    t.messages = false;  // links need connections that lose no frame
    t.runtime.lends_loop = false;
    t.upgraded_max = duration::zero();
}

namespace detail {

/// A crash that meets one of the steps after `cause`, or that soon recovers their result.
inline fault draw_crash_after(random_generator& random, const fault& cause, node_id host) {
    using std::chrono::milliseconds;
    fault f;
    f.at = cause.at + (random.one_in(2) ? duration() : draw(random, {}, milliseconds(1500)));
    f.who.ids = {host};
    f.how = random.one_in(3) ? crash_kind::process : crash_kind::power;
    f.at_sync = random.one_in(2);
    f.call = random.between(1, f.at_sync ? 6 : 30);
    f.lasts = draw(random, milliseconds(1), milliseconds(100));
    return f;
}

/// Damage at a random place is mostly found by the next start, or never. This damage waits until the host reads the
/// record.
inline void add_damage_for_readers(const world& w, node_id host, duration from, duration end,
                                   std::vector<fault>& faults) {
    using enum damage_finder;
    constexpr damage_finder readers[] = {cleaner, cleaner, cleaner, running_member, running_member, starting_member};
    random_generator random = w.fork("damage for readers");
    for (duration at = from + draw(random, {}, end / 8); at < end; at += draw(random, {}, end / 8)) {
        const damage_finder reader = readers[random.below(std::size(readers))];
        fault& f = faults.emplace_back();
        f.at = at;
        f.kind = fault_kind::damage_host;
        f.who.ids = {host};
        f.by = damage_for(reader, random.below(1000));
    }
}

}  // namespace detail

/// Returns faults before `end`, in any order.
inline std::vector<fault> draw_group_faults(const world& w, std::uint64_t hosts, std::uint64_t groups, duration end) {
    using enum fault_kind;
    using std::chrono::milliseconds;
    constexpr fault_kind kinds[] = {stop_group, stop_group, stop_group, stall_group, fail_group,
                                    fail_group, move_group, move_group, erase_group, desert_group};
    random_generator random = w.fork("group faults");
    const duration gap_max = milliseconds(random.between(300, 1500));
    std::vector<fault> faults;
    for (duration at = draw(random, {}, gap_max); at < end; at += draw(random, {}, gap_max)) {
        const node_id host(random.between(1, hosts));
        fault f;
        f.at = at;
        f.kind = kinds[random.below(std::size(kinds))];
        f.by = static_cast<std::int64_t>(random.between(2, groups));
        if (f.kind != erase_group) f.who.ids = {host};
        if (fault_grammars[static_cast<std::size_t>(f.kind)].lasts)
            f.lasts = draw(random, milliseconds(1), milliseconds(random.one_in(2) ? 50 : 4000));
        faults.push_back(f);
        if (f.kind == erase_group || random.one_in(6)) faults.push_back(detail::draw_crash_after(random, f, host));
    }
    std::erase_if(faults, [end](const fault& f) { return f.at >= end; });
    return faults;
}

/// In two thirds of the runs, members stop or throw in the middle of their work. In some, hosts drop each other from
/// their lists. In most, hosts crash soon after a member has replaced entries.
inline void add_group_interruptions(const world& w, std::uint64_t hosts, duration end, std::vector<fault>& faults) {
    using enum cue_moment;
    using std::chrono::milliseconds;
    constexpr cue_moment moments[] = {rare_call, rare_call, rare_job, rare_job, rare_message, rare_probe};
    random_generator random = w.fork("group interruptions");
    const auto add = [&](fault_kind kind, duration lasts_max) -> fault& {
        fault& f = faults.emplace_back();
        f.at = draw(random, end / 10, end * 9 / 10);
        f.kind = kind;
        if (kind != fault_kind::fail_group) f.lasts = draw(random, milliseconds(1), lasts_max);
        f.who.it = true;
        f.when = cue_of(moments[random.below(std::size(moments))]);
        return f;
    };
    for (std::uint64_t left = random.one_in(3) ? 0 : random.between(15, 45); left > 0; --left)
        add(random.one_in(4) ? fault_kind::fail_group : fault_kind::stop_group, milliseconds(50));
    for (std::uint64_t left = random.one_in(4) ? random.between(2, 8) : 0; left > 0; --left) {
        fault& f = add(fault_kind::unlist_host, milliseconds(500));
        f.by = static_cast<std::int64_t>(random.between(1, hosts));
    }
    // Only a recovery must tell replaced entries from current ones, and later writes soon hide the difference.
    for (std::uint64_t left = random.between(0, 4); left > 0; --left) {
        fault& f = add(fault_kind::crash, milliseconds(100));
        f.when = cue_named(cue_verb::reaches, "tail_truncated");
        f.how = crash_kind::process;
        f.at_sync = true;
        f.call = random.between(1, 3);
    }
}

/// Half of the runs lose or damage stored data, mostly on one host. Three quarters of the others fill a disk.
/// Where it cannot hide those faults, a running host also finds damage again and again.
inline void add_host_faults(const world& w, std::uint64_t hosts, duration end, std::vector<fault>& faults) {
    using enum fault_kind;
    constexpr fault_kind kinds[] = {wipe_host,   restore_host, restore_host, copy_host,
                                    damage_host, damage_host,  damage_host};
    constexpr std::int64_t by_max = 20'000;
    random_generator random = w.fork("host faults");
    node_id host(random.between(1, hosts));
    const auto add = [&](fault_kind kind) {
        fault f;
        f.at = draw(random, end / 8, end * 5 / 8);
        f.kind = kind;
        f.who.ids = {host};
        const fault_grammar& grammar = fault_grammars[static_cast<std::size_t>(kind)];
        const auto most = static_cast<std::uint64_t>(std::min(grammar.high, by_max));
        f.by = static_cast<std::int64_t>(random.between(static_cast<std::uint64_t>(grammar.low), most));
        if (kind == damage_host && waits_for_reader(static_cast<std::uint64_t>(f.by))) f.by += 2;
        if (grammar.lasts) f.lasts = duration(1) + draw(random, end / 32, end / 4);
        faults.push_back(f);
        f.at += f.lasts;
        if (kind == damage_host || random.one_in(3)) faults.push_back(detail::draw_crash_after(random, f, host));
    };
    const bool loses_data = random.one_in(2);
    if (loses_data) {
        for (std::uint64_t left = random.between(1, 3); left > 0; --left) {
            add(kinds[random.below(std::size(kinds))]);
            if (random.one_in(4)) host = node_id(random.between(1, hosts));
        }
    } else if (!random.one_in(4)) {
        std::erase_if(faults, [](const fault& f) { return f.kind == full; });  // it would excuse the host
        add(fill_host);
        host = node_id(host.value % hosts + 1);  // a damaged segment is kept, and so frees no room
    }
    // A damaged summary beside a damaged record would cost more groups their votes.
    if (!std::ranges::contains(faults, damage_host, &fault::kind))
        detail::add_damage_for_readers(w, host, end * (loses_data ? 5 : 2) / 8, end, faults);
    std::erase_if(faults, [end](const fault& f) { return f.at >= end; });
}

}  // namespace lockstep::sim
