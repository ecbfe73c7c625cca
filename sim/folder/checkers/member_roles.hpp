// Checks that each member keeps to the role of its invitation.
//
// - A learner votes only after a request.
// - No term, entry or address comes from a reader (folder/lying_readers.hpp), and it gets only committed entries.
// - A witness never stands, and is sent no command, content or name. It is never ahead of its leader's disk. It gets an
//   uncommitted entry only while its leader relies on it.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/members/census.hpp>

#include <lockstep/cluster/codec/envelope.hpp>

#include <functional>
#include <string_view>
#include <utility>

namespace lockstep::sim {

/// What a lying reader tries to get onto other disks. No honest node reaches this term.
inline constexpr term forged_term{std::uint64_t{1} << 40};
inline constexpr std::string_view forged_command = "\1forged", forged_address = "forged:1";

class member_roles final : public onlooker {
public:
    /// `may_rely` tells whether a node may send uncommitted entries to the witness now.
    member_roles(world& w, const census& members, std::function<bool(node_id)> may_rely)
        : onlooker(w), members_(members), may_rely_(std::move(may_rely)) {}

    void persisted(const seen_write& w) override {
        if (w.what.term >= forged_term) wrong(w.node, "has taken a term from a reader");
        for (const entry_mark& mark : w.what.entries)
            if (mark.digest == forged_digest_) wrong(w.node, "has taken a command from a reader");
        for (const auto& [index, c] : w.what.configurations) check(c, index);
    }

    void said(const seen_message& m) override {
        const node_id from = m.what.from, to = m.what.to;
        if (m.get<raft::vote_request>() && !members_.has_data(from)) wrong(from, "stands for election without data");
        const auto* const append = m.get<raft::append_request>();
        if (!append || append->entries.empty() || members_.has_data(to)) return;
        world_.judged(checker_id::member_roles);
        const raft::entry& last = append->entries.back();
        const bool to_witness = members_.kind_of(to) == member_kind::witness;
        if (last.index > members_.record().committed().index && !(to_witness && may_rely_(from)))
            wrong(from, std::string("sends an uncommitted entry to a ") + to_string(members_.kind_of(to)), last.index);
        if (!to_witness) return;
        if (!members_.record().log(from).holds({last.index, last.term}))
            wrong(from, "sends the witness an entry that is not on its own disk", last.index);
        for (const raft::entry& e : append->entries)
            if (e.kind != raft::entry_kind::configuration && !e.data.empty())
                wrong(from, "sends a command to the witness", e.index);
    }

    void said_other(node_id from, node_id to, const envelope_body& body) override {
        if (members_.kind_of(to) != member_kind::witness) return;
        const auto* const progress = std::get_if<synced_report>(&body);
        const bool is_of_members = std::holds_alternative<member_message>(body) ||
                                   std::holds_alternative<founding_query>(body) ||
                                   std::holds_alternative<founding_state>(body);
        if (!is_of_members && !std::holds_alternative<synced_query>(body) &&
            !(progress && progress->unwritable.empty()))
            wrong(from, "sends the witness a message that may hold a content or a name");
    }

private:
    void check(const raft::configuration& c, log_index at) {
        for (const auto& [id, member] : c.members) {
            if (member.kind != members_.kind_of(id))
                wrong(id, "is listed with another kind than it was invited as", at);
            if (member.address == forged_address) wrong(id, "is listed with an address from a reader", at);
            if (members_.role_of(id) == newcomer_role::learner && c.is_voter(id) && !members_.was_asked_for_role(id))
                wrong(id, "was invited as a learner, and votes unasked", at);
        }
    }

    const census& members_;
    std::function<bool(node_id)> may_rely_;
    const std::uint64_t forged_digest_ =
        mark_of({}, static_cast<std::uint64_t>(raft::entry_kind::command), as_bytes(forged_command)).digest;
};

}  // namespace lockstep::sim
