// Checks that a witness gets an uncommitted entry only while too few data voters are sound. A voter is sound if no
// fault has hit it, it has kept its connections, and its leader has got prompt answers. That must hold for some seconds
// before the entry, and after it, since a broken connection shows late.
// Source: docs/operating/cluster.md.
#pragma once

#include <sim/faults/fault_log.hpp>
#include <sim/members/census.hpp>

#include <map>
#include <optional>

namespace lockstep::sim {

class needless_witness final : public onlooker {
public:
    needless_witness(world& w, const census& members, const fault_log& faults)
        : onlooker(w), members_(members), faults_(faults) {}

    void connected(node_id node, node_id peer, disk_id) override {
        if (node == leader_ || peer == leader_) peers_[node == leader_ ? peer : node].doubted_at = world_.now();
    }
    void persisted(const seen_write& w) override {
        if (!w.what.configurations.empty()) steady_since_ = world_.now();
    }
    void heard(const seen_message& m) override {
        if (m.what.to != leader_ || m.what.term != term_) return;
        follower& peer = peers_[m.what.from];
        doubt_if_late(peer);
        peer.heard_at = world_.now();
        if (const auto* reply = m.get<raft::append_reply>(); reply && !reply->rejected)
            peer.match = std::max(peer.match, reply->index);
    }
    void said(const seen_message& m) override {
        const auto* const append = m.get<raft::append_request>();
        if ((!append && !m.get<raft::heartbeat>()) || members_.kind_of(m.what.to) != member_kind::witness) return;
        if (m.what.term > term_) begin_term(m.what);
        if (m.what.term != term_) return;
        if (append && !append->entries.empty()) sent(append->entries.back().index);
        if (!suspect_ || world_.now() < suspect_->at + sound_after) return;
        if (has_sound_quorum(suspect_->at - sound_before))
            wrong(leader_, "relies on the witness, although enough data voters are sound,", suspect_->index);
        suspect_.reset();
    }

private:
    static constexpr duration prompt = std::chrono::milliseconds(500);
    static constexpr duration sound_before = std::chrono::seconds(3), sound_after = std::chrono::seconds(2);

    struct follower {
        time_point heard_at, doubted_at;
        log_index match;
    };
    struct early_entry {
        log_index index;
        time_point at;
    };

    void begin_term(const raft::message& m) {
        leader_ = m.from;
        term_ = m.term;
        steady_since_ = world_.now();
        peers_.clear();
        sent_at_.clear();
    }
    void sent(log_index last) {
        sent_at_.emplace(last, world_.now());
        if (suspect_ || !has_sound_quorum(world_.now() - sound_before)) return;
        world_.judged(checker_id::needless_witness);
        if (last > members_.record().committed().index) suspect_ = {last, world_.now()};
    }
    void doubt_if_late(follower& peer) const {
        const auto owed = sent_at_.upper_bound(peer.match);
        const time_point since = owed == sent_at_.end() ? peer.heard_at : std::min(peer.heard_at, owed->second);
        if (world_.now() - since > prompt) peer.doubted_at = world_.now();
    }

    bool has_sound_quorum(time_point since) {
        const auto is_sound = [&](node_id id) {
            if (id != leader_) doubt_if_late(peers_[id]);
            return members_.has_data(id) && members_.is_present(id) && members_.record().counts(id) &&
                   peers_[id].doubted_at < since && !faults_.troubles(id, since) &&
                   !faults_.troubles(id, since - room_noticed_within, {fault_kind::full});
        };
        return steady_since_ < since && is_sound(leader_) &&
               is_quorum_of(members_.record().configuration_of(leader_).value, is_sound);
    }

    const census& members_;
    const fault_log& faults_;
    node_id leader_;
    lockstep::term term_;
    time_point steady_since_;  ///< the last change of the term or of the members
    std::map<node_id, follower> peers_;
    std::map<log_index, time_point> sent_at_;  ///< to the witness, in this term
    std::optional<early_entry> suspect_;
};

}  // namespace lockstep::sim
