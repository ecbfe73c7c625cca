// Readers with a changed program. Besides their honest work, they send every kind of message over their own links.
// A member that believes one of these breaks a checker, or stops.
#pragma once

#include <sim/folder/checkers/member_roles.hpp>
#include <sim/members/site.hpp>

#include <functional>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class lying_readers {
public:
    /// `forged` is called with each frame before it is sent.
    lying_readers(site& s, std::function<void(const shared_bytes&)> forged)
        : site_(s), forged_(std::move(forged)), random_(s.in_world().fork("lies")) {}

    /// Goes on until the faults end.
    void start() {
        if (site_.is_calm) return;
        for (const auto& m : site_.machines())
            if (members().kind_of(m->id()) == member_kind::reader && site_.node_at(m->id())) lie(m->id());
        site_.in_world().after(draw(random_, duration(1), pause_max), trace_kind::fault, nullptr, 0,
                               [this] { start(); });
    }

private:
    static constexpr duration pause_max = std::chrono::milliseconds(100);

    const census& members() const { return site_.members(); }

    void lie(node_id reader) {
        const node_id to(random_.between(1, site_.machines().size()));
        if (!members().has_data(to) || !site_.node_at(to)) return;
        const raft::core& victim = *site_.node_at(to)->core();
        std::vector<envelope_body> all = lies_of_files(victim);
        for (raft::message& m : lies_of_raft(reader, victim)) all.emplace_back(std::move(m));
        for (member_message_body& body : lies_of_members(reader, victim))
            all.emplace_back(member_message{std::move(body)});
        const shared_bytes frame =
            encode_envelope(group_id{1}, all[static_cast<std::size_t>(random_.below(all.size()))]);
        forged_(frame);
        // The node has no call that sends what its kind may not.
        const_cast<chosen_transport&>(site_.node_at(reader)->transport()).send(to, channel::control, frame);
    }

    static std::vector<raft::message> lies_of_raft(node_id reader, const raft::core& victim) {
        const log_index last = victim.last_index();
        const term last_term = *victim.term_at(last);
        const shared_bytes command = shared_bytes::copy_of(as_bytes(forged_command));
        const raft::message_body bodies[] = {
            raft::vote_request{.pre = false, .last_index = last, .last_term = last_term, .transfer = true},
            raft::vote_reply{},
            raft::append_request{
                last, last_term, last + 1, {{last + 1, forged_term, raft::entry_kind::command, command}}},
            raft::append_reply{.index = last},
            raft::heartbeat{last, 1},
            raft::heartbeat_reply{1},
            raft::snapshot_offer{{last + 9, forged_term}},
            raft::timeout_now{}};
        std::vector<raft::message> all{{reader, victim.self(), {}, raft::forwarded_proposal{{command}}},
                                       {reader, victim.self(), {}, raft::read_reply{1, true, last}}};
        for (const raft::message_body& body : bodies) all.push_back({reader, victim.self(), forged_term, body});
        return all;
    }

    std::vector<member_message_body> lies_of_members(node_id reader, const raft::core& victim) const {
        const raft::configuration_at& now = members().record().committed_configuration();
        raft::configuration_at coup{now.index + 1000, now.value};
        coup.value.members = {{reader, {}}};
        coup.value.voters = {{reader, disk_id::from(1, 1)}};
        coup.value.outgoing.clear();
        const node_id self = victim.self();
        const disk_id disk = now.value.voters.contains(self) ? now.value.voters.at(self) : disk_id{};
        const std::string address(forged_address);
        return {members_notice{coup, address},
                join_answer{join_verdict::admitted, {}, coup},
                change_request{.kind = change_request::what::remove, .node = self},
                change_request{.kind = change_request::what::demote, .node = self, .known = now.index},
                change_request{.seen = now.value.highest, .key = {{1}}, .address = address},
                change_answer{},
                readiness_query{.index = now.index, .flush = true},
                readiness_report{.index = now.index, .leader_address = address},
                standing_report{.receiver = {disk, ~std::uint64_t{0}}},
                join_request{},
                log_end_query{},
                log_end_answer{},
                founding_wish{}};
    }

    static std::vector<envelope_body> lies_of_files(const raft::core& victim) {
        const std::uint64_t id = forged_term.value;  // so that no honest frame has the same bytes
        return {founding_state{false, founding_record{}},
                digest_report{victim.applied_index(), id},
                barrier_query{id, {}},
                barrier_answer{id, true, {}},
                barrier_verdict{id, barrier_state::in_step, {}},
                chunk_answer{id, {}},
                prepare_query{id, {}},
                prepare_answer{id},
                snapshot_answer{}};
    }

    site& site_;
    std::function<void(const shared_bytes&)> forged_;
    random_generator random_;
};

}  // namespace lockstep::sim
