// Acts on signs that the states of two members have come apart: digests that differ, logs that have forked, and entries
// that a peer has lost.
#pragma once

#include <lockstep/cluster/member/digest_watch.hpp>
#include <lockstep/cluster/member/fork_watch.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/cluster/member/rollback_watch.hpp>
#include <lockstep/cluster/member/start/start_checks.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/transport.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member>
class divergence_checks {
public:
    divergence_checks(Member& member, fork_watch& forks) : member_(member), forks_(forks) {
        static_assert(detail::offers_life_cycle<Member> && detail::offers_core<Member> &&
                      detail::offers_membership<Member> && detail::offers_storage<Member>);
    }

    /// Both are for digests that name no snapshot. A node that a majority contradicts stops.
    void share(const digest_report& mine) {
        for (const node_id peer : member_.members().data_peers()) member_.send(peer, mine);
        handle(member_.id(), mine);
    }
    void handle(node_id from, const digest_report& said) {
        const auto found = compare(from, {said.index, said.digest});
        if (found && found->verdict == digest_verdict::outvoted) condemn(found->mine, [this] { stop_outvoted(); });
    }

    /// Takes the digest of a member, which may be this one, and reports each peer that begins to differ. Returns
    /// nothing if the digest is known, or if all agree at its index.
    std::optional<digest_finding> compare(node_id from, const machine_digest& said) {
        digest_watch& watch = said.state ? states_ : digests_;
        if (!is_member(from) || !watch.say(from, said)) return std::nullopt;
        if (from == member_.id() && repeats_verdict(said)) return digest_finding{said, {}, digest_verdict::outvoted};
        if (from == member_.id()) loaded_ = said.loaded;
        else if (peers_[from].differing_load != said.loaded) peers_[from].differing_load.reset();
        auto found = watch.compare(said.index, member_.id(), member_.members().voters());
        if (!found) return found;
        if (first_difference_ == log_index{}) first_difference_ = said.index;
        for (const auto& [peer, loaded] : found->differing) {
            if (!peers_[peer].differing_load) report_difference(peer, loaded, found->mine);
            peers_[peer].differing_load = loaded;
        }
        return found;
    }
    /// Records for later runs that a majority contradicts this node. `recorded` must lead to stop_outvoted(). Only the
    /// first call has an effect.
    void condemn(const machine_digest& mine, unique_function<void()> recorded) {
        if (std::exchange(is_condemned_, true)) return;
        member_.write_verdict({mine.index, mine.digest}, [this, mine, then = std::move(recorded)](error_code error) {
            stop_text_ = stop_text(mine, error);
            then();
        });
    }
    bool is_condemned() const noexcept { return is_condemned_; }
    void stop_outvoted() { member_.life().fail(stop_text_); }
    /// 0 if this run has seen none.
    log_index first_difference() const noexcept { return first_difference_; }

    /// A connected peer that differs, and whose state comes from an older snapshot than this node's; or no_node.
    /// It is `last_choice` only if there is no other.
    node_id peer_with_older_load(node_id last_choice) const {
        node_id chosen = no_node;
        for (const auto& [id, peer] : peers_) {
            const bool is_older =
                peer.differing_load && *peer.differing_load < loaded_ && member_.links().is_connected(id);
            if (is_older && (chosen == no_node || chosen == last_choice)) chosen = id;
        }
        return chosen;
    }
    /// A restarted peer has lost the state that differed.
    void connected(const hello& peer) {
        std::erase_if(peers_, [this](const auto& known) { return !is_member(known.first); });
        peer_state& known = peers_[peer.node];
        known.takes_state_hashes = peer.log_format >= terms_log_format;
        if (std::exchange(known.run, peer.run) == peer.run) return;
        known.differing_load.reset();
        forks_.forget(peer.node);
    }
    bool takes_state_hashes(node_id peer) const { return peers_.contains(peer) && peers_.at(peer).takes_state_hashes; }

    /// Takes the terms of a peer's standing report.
    void hear(node_id from, const std::vector<term_span>& terms) {
        const bool was_forked = forks_.is_forked(from);
        if (const raft::core* const core = member_.core()) forks_.follow(*core);
        forks_.hear(from, terms, member_.leader());
        if (was_forked || !forks_.is_forked(from)) return;
        member_.observe(report::level::error,
                        node_text(from) + " has committed other entries than this node, because a voter was rolled "
                                          "back or restored. The two do not vote with each other");
    }

    /// Call before the core gets a message. Returns false if it must not. The member may then have failed.
    bool admits(const raft::message& m) {
        const fork_verdict verdict = forks_.judge(*member_.core(), m);
        if (verdict == fork_verdict::stop) member_.life().fail_with(lost_commits_failure(m.from));
        if (verdict != fork_verdict::none) return false;
        if (const auto* answer = std::get_if<raft::append_reply>(&m.body)) watch_for_rollback(m.from, m.term, *answer);
        return true;
    }
    bool lost_entries(node_id peer) const { return member_.is_leader() && rollbacks_.lost_entries(peer); }

private:
    struct peer_state {
        std::uint64_t run = 0;
        std::optional<log_index> differing_load{};  ///< machine_digest::loaded of its state, if that has differed
        bool takes_state_hashes = false;
    };

    bool is_member(node_id node) const { return member_.members().known().newest().members.contains(node); }

    /// Whether the log has led to the wrong state again. The others do not send their old digests a second time.
    bool repeats_verdict(const machine_digest& mine) const {
        return member_.verdict().outvoted == digest_report{mine.index, mine.digest};
    }

    std::string stop_text(const machine_digest& mine, const error_code& unwritten) const {
        const std::string& remedy = member_.verdict().remedy;
        const std::string file = verdict_path(member_.options());
        std::string text = outvoted_text(mine.index) + ": this node stops. ";
        if (unwritten)
            text += "Do not start it with this state: " + file + " cannot be written (" + unwritten.message() + "). ";
        else if (repeats_verdict(mine))
            text += "Its log has led to the same state again. Correct its program, or remove " + file +
                    " if the program is right. ";
        return text + (remedy.empty() ? "If it has a snapshot, it needs a new state directory" : remedy);
    }

    void report_difference(node_id peer, log_index loaded, const machine_digest& mine) {
        std::string text = "the states of this node and " + node_text(peer) + " differ at log index " +
                           std::to_string(mine.index.value) + ". Likely cause: ";
        if (loaded != mine.loaded)
            text += "serialize() leaves out a field, which " + node_text(loaded > mine.loaded ? peer : member_.id()) +
                    " lost when it loaded a snapshot. Or ";
        member_.observe(report::level::error, text + "the nodes do not apply commands deterministically");
    }

    void watch_for_rollback(node_id from, term at, const raft::append_reply& answer) {
        const raft::progress* known = member_.progress_of(from);
        if (!known || at != member_.core()->current_term() || !rollbacks_.lost_entries(from, answer, *known)) return;
        member_.observe(report::level::error,
                        node_text(from) + " lacks entries that it had acknowledged: its disk was rolled back or is "
                                          "damaged. Stop it, and replace it with a new member");
    }

    Member& member_;
    fork_watch& forks_;
    digest_watch digests_;
    digest_watch states_;
    std::map<node_id, peer_state> peers_;
    log_index loaded_;  ///< of this node's newest digest
    log_index first_difference_;
    bool is_condemned_ = false;
    std::string stop_text_;
    rollback_watch rollbacks_;
};

}  // namespace lockstep
