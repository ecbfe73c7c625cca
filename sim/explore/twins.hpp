// Validates fingerprints: two nodes with the same fingerprint must react the same to every input. If a core's
// fingerprint omitted relevant state, an exploration would merge two different states and miss the successors of one.
#pragma once

#include <sim/explore/assertions.hpp>
#include <sim/explore/fingerprint.hpp>
#include <sim/explore/member.hpp>
#include <sim/explore/renaming.hpp>

#include <cstddef>
#include <deque>
#include <optional>
#include <string>

namespace lockstep::sim::explore {

namespace detail {
template <class Driver>
fingerprint print_of_step(member<Driver> m, happening h, std::uint64_t what, const raft::message* received) {
    static const renaming same_names = renamings(nodes_max, false).front();
    fingerprint_maker maker(same_names);
    try {
        const doings done = m.step(h, what, received);
        m.fingerprint_into(maker);
        raft::fingerprint_into(maker, done.sent);
        raft::fingerprint_into(maker, done.applied);
        for (const raft::read_result& r : done.reads) maker.number(r.id << 8 | r.index.value << 1 | (r.ok ? 1u : 0u));
        maker.bytes(as_bytes(done.wrong));
    } catch (const assertion_seen& seen) {
        maker.bytes(as_bytes(seen.text));
    }
    return maker.value();
}
}  // namespace detail

/// Describes an input to which `a` and `b` react differently, or returns nullopt. Tries every local event, and the
/// newest `messages_max` messages addressed to the node.
template <class Driver>
std::optional<std::string> difference_of_twins(const member<Driver>& a, const member<Driver>& b,
                                               const std::deque<raft::message>& messages, std::size_t messages_max) {
    const auto differs = [&](happening h, std::uint64_t what, const raft::message* received) {
        return detail::print_of_step(a, h, what, received) != detail::print_of_step(b, h, what, received);
    };
    const bool leads = a.core().state_role() == raft::role::leader;
    for (const happening h : {happening::time_out, happening::crash, happening::read})
        if (differs(h, 1, nullptr)) return "local event " + std::to_string(static_cast<int>(h));
    for (const happening h : {happening::beat, happening::propose})
        if (leads && differs(h, 1, nullptr)) return "a heartbeat timer or a proposal";
    for (const happening h : {happening::written, happening::crash_written})
        if (a.write() && differs(h, 0, nullptr)) return "the end of a write";
    if (a.may_change() && differs(happening::change, 0, nullptr)) return "the change of members";
    if (!leads && differs(happening::lapse, 0, nullptr)) return "the expiry of leader contact";
    if (!leads && differs(happening::alarm, 0, nullptr)) return "the report that the leader is gone";
    std::size_t tried = 0;
    for (auto m = messages.rbegin(); m != messages.rend() && tried < messages_max; ++m) {
        if (m->to != a.core().self()) continue;
        ++tried;
        if (differs(happening::receive, 0, &*m)) return "message " + std::to_string(m->body.index());
    }
    return std::nullopt;
}

}  // namespace lockstep::sim::explore
