// Says which chunks of a holdings_query this node has, to itself and to other members.
#pragma once

#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/transport.hpp>

#include <set>

namespace lockstep {

/// `Member` is a lockstep::member and `Exchange` its content_exchange. Runs on the event loop.
template <class Member, class Exchange>
class holdings_server {
public:
    holdings_server(Member& member, Exchange& exchange) : member_(member), exchange_(exchange) {
        static_assert(detail::offers_peers<Member>);
    }

    /// `done` never runs inside the call.
    void find(const holdings_query& query, unique_function<void(holdings_answer)> done) {
        holdings_answer answer{query.id, {}};
        std::vector<content_hash> in_files;
        for (const content_hash& chunk : query.chunks) {
            if (!exchange_.holds(chunk)) continue;
            (query.reads && !exchange_.has(chunk) ? in_files : answer.held).push_back(chunk);
        }
        exchange_.read_chunks(in_files, [in_files, answer, then = std::move(done)](const auto& read) mutable {
            for (std::size_t i = 0; i < read.size(); ++i)
                if (read[i]) answer.held.push_back(in_files[i]);
            then(std::move(answer));
        });
    }

    /// Drops a query beyond `serving_max`. The peer repeats it.
    void handle(node_id from, const holdings_query& query) {
        if (serving_.count(from) >= serving_max) return;
        find(query, [this, at = serving_.insert(from)](const holdings_answer& answer) {
            member_.send(*at, answer, channel::urgent);
            serving_.erase(at);
        });
    }

private:
    static constexpr std::size_t serving_max = 4;  ///< for each peer

    Member& member_;
    Exchange& exchange_;
    std::multiset<node_id> serving_;
};

}  // namespace lockstep
