// Asks the members of a cluster whether it is alive or has a successor, before one of them founds a new cluster from
// its state.
//
// The question is a pre-vote. It changes nothing. A member refuses it if it hears a leader, or has a newer log. Two
// nodes that ask at the same time get each other's question.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/member/member_links.hpp>
#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/cluster/member/node_names.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <variant>

namespace lockstep {

enum class inquiry : std::uint8_t {
    brief,     ///< objects only if two clusters would be the result
    thorough,  ///< also if a member knows more than this node, or if the cluster lacks only this node
};

/// Runs on the event loop. `rt` and `streams` must outlive it, and no other transport may use `streams` meanwhile.
template <member_policies P>
class former_members {
public:
    former_members(member_options options, former_cluster former, inquiry kind, typename P::runtime& rt,
                   typename P::byte_streams& streams)
        : options_(std::move(options)), former_(std::move(former)), is_thorough_(kind == inquiry::thorough), rt_(rt),
          links_(options_, rt, streams) {}

    /// Calls `done` once, perhaps inside this call. The error is `refused` if the node should stay in its cluster.
    /// The questions go on until stop(), so that no other member begins a cluster while this one prepares its own.
    void ask(unique_function<void(start_result)> done) {
        done_ = std::move(done);
        for (const auto& [node, disk] : former_.known.newest().voters)
            if (is_thorough_ && node != options_.id && former_.known.address_of(node).empty())
                return finish(node_text(node) + " cannot be asked, since its address is not stored");
        if (former_.known.peers().empty()) return finish({});
        // A member behind NAT must dial this node. On another machine, the stored address may be unavailable.
        if (options_.listen.empty()) options_.listen = former_.known.address_of(options_.id);
        if (links_.try_listen().code) options_.listen.clear();
        links_.follow(former_.known);
        if (auto why = links_.start(former_.self, former_.known, callbacks()); why.code) return finish(why.text);
        ask_all(is_thorough_ ? thorough_rounds : brief_rounds);
    }
    /// No callback follows.
    void stop() {
        alive_.end();
        links_.transport().stop();
    }

private:
    /// Only the last answers count, since a member believes in a stopped leader for an election timeout.
    static constexpr int thorough_rounds = 20;
    static constexpr int brief_rounds = 8;
    static constexpr duration pause = std::chrono::milliseconds(250);
    /// Above every real term, so that no member refuses because of its own term.
    static constexpr term asked_term{std::uint64_t{1} << 61};

    transport_callbacks callbacks() {
        transport_callbacks c;
        c.frame = [this](node_id from, channel, const shared_bytes& frame) { received(from, frame); };
        c.connected = [this](const hello& peer) { disks_[peer.node] = peer.disk; };
        c.removed = [this](node_id by) { objections_[by] = "says that the cluster has removed this node"; };
        c.already_running = [this](node_id by) { objections_[by] = "is connected to another process of this node"; };
        c.succeeded = [this](node_id by) { successor_ = by; };
        c.disconnected = [this](node_id peer) { answering_.erase(peer); };
        c.drained = [](node_id) {};
        c.interrupted = [](node_id) {};
        c.another_cluster = [](node_id) {};
        c.problem = [](const std::string&) {};
        return c;
    }

    void ask_all(int rounds_left) {
        const raft::vote_request question{
            .pre = true, .last_index = former_.log_end.index, .last_term = former_.log_end.term};
        for (const auto& [peer, disk] : disks_)
            links_.send(peer, raft::message{options_.id, peer, asked_term, question}, channel::urgent);
        rt_.schedule(rt_.now() + pause, alive_.guard([this, rounds_left] {
            ask_all(std::max(rounds_left - 1, 0));
            if (done_ && (rounds_left == 1 || knows_enough())) finish(objection());
        }));
    }

    bool knows_enough() const {
        if (successor_ != no_node) return true;
        return !is_thorough_ && answering_.size() == former_.known.peers().size();
    }

    void received(node_id from, const shared_bytes& frame) {
        envelope decoded;
        const envelope_body* const body = links_.decode(frame, decoded);
        const auto* const m = body ? std::get_if<raft::message>(body) : nullptr;
        if (m && m->term == asked_term && std::holds_alternative<raft::vote_request>(m->body)) rival_ = from;
        const auto* const reply = m ? std::get_if<raft::vote_reply>(&m->body) : nullptr;
        if (!reply || former_.known.kind_of(from) == member_kind::reader) return;
        answering_.insert(from);
        if (reply->granted) objections_.erase(from);
        else if (former_.known.kind_of(from) == member_kind::witness)
            objections_[from] = "is the witness, and knows a leader, or of edits that only another server has";
        else objections_[from] = "has a newer log than this node, or knows a leader";
    }

    bool can_elect(const std::set<node_id>& nodes) const {
        return former_.known.newest().is_quorum([&](node_id node, disk_id disk) {
            return nodes.contains(node) && disk == (node == options_.id ? former_.self.disk : disks_.at(node));
        });
    }

    /// The members never dial a copy that runs at another address, so it may found a cluster beside theirs.
    bool is_rehearsal() const {
        const auto& members = former_.known.newest().members;
        const std::string& own = former_.known.own().address;
        const auto listed = members.find(options_.id);
        return former_.is_copy && !own.empty() && listed != members.end() && listed->second.address != own;
    }

    std::string objection() const {
        if (successor_ != no_node)
            return "the cluster was already founded anew, and its successor answers at the address of " +
                   node_text(successor_) + ". Add this node to it as a new member, with an empty directory";
        if (rival_ != no_node) return node_text(rival_) + " is founding the cluster anew too. Do that on one node only";
        const std::string alive = "the cluster is alive: " + nodes_text(answering_) + " can elect a leader";
        if (is_thorough_) return can_elect(answering_) ? alive : doubt();
        if (!can_elect(answering_) || is_rehearsal()) return {};
        return alive + ". Start this node without found_anew, or stop the others first";
    }

    std::string doubt() const {
        if (!objections_.empty()) return node_text(objections_.begin()->first) + " " + objections_.begin()->second;
        // The stop of this node may have ended a working majority.
        std::set<node_id> survivors = answering_;
        survivors.insert(options_.id);
        if (answering_.empty() || !can_elect(survivors)) return {};
        return "the cluster lacks only this node: " + nodes_text(survivors) + " can elect a leader";
    }

    void finish(std::string refusal) {
        const auto done = std::exchange(done_, {});
        if (refusal.empty()) done({});
        else done({errc::refused, std::move(refusal), start_option::found_anew});
    }

    member_options options_;
    former_cluster former_;
    const bool is_thorough_;
    typename P::runtime& rt_;
    member_links<P> links_;
    unique_function<void(start_result)> done_;
    std::map<node_id, disk_id> disks_;
    std::set<node_id> answering_;
    std::map<node_id, std::string> objections_;
    node_id successor_ = no_node;  ///< the peer at whose address one answers
    node_id rival_ = no_node;      ///< a peer that asks too
    lifetime alive_;
};

}  // namespace lockstep
