// Sends chunks to other members that request them.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/transfer/fresh_chunks.hpp>
#include <lockstep/cluster/transfer/passing_chunks.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/transport.hpp>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep {

/// `Member` is a lockstep::member and `Reader` a content_reader. Runs on the event loop.
template <class Member, class Reader>
class chunk_server {
public:
    chunk_server(Member& member, Reader& reader, const detail::passing_chunks& passing)
        : member_(member), reader_(reader), passing_(passing) {
        static_assert(detail::offers_peers<Member>);
    }

    /// Answers a query. Drops it if it exceeds `chunks_max` or `serving_max`; the peer then retries.
    void handle(node_id from, const chunk_query& q) {
        if (q.chunks.size() > chunks_max || serving_[from] >= serving_max) return;
        chunk_answer begun{q.id, std::vector<shared_bytes>(q.chunks.size())};
        std::vector<content_hash> here;
        std::vector<std::size_t> places;
        for (std::size_t i = 0; i < q.chunks.size(); ++i) {
            begun.chunks[i] = passing_.find(q.chunks[i].hash);
            if (!begun.chunks[i].empty() || !reader_.may_read(q.chunks[i].hash)) continue;
            begun.chunks[i] = fresh_.find(q.chunks[i].hash);
            if (!begun.chunks[i].empty()) continue;
            here.push_back(q.chunks[i].hash);
            places.push_back(i);
        }
        ++serving_[from];
        auto send = [this, from, places,
                     answer = std::move(begun)](std::vector<std::optional<shared_bytes>> read) mutable {
            for (std::size_t i = 0; i < read.size(); ++i)
                if (read[i]) answer.chunks[places[i]] = *read[i];
            answers_[from].push_back(std::move(answer));
            drained(from);
            if (!member_.links().is_connected(from)) unreachable(from);  // it was lost during the read
        };
        reader_.read(here, std::move(send), side_lane::peers);  // even if `here` is empty, to keep answers in order
    }

    detail::fresh_chunks& fresh() noexcept { return fresh_; }

    /// Call when the peer may accept bulk messages again.
    void drained(node_id peer) {
        auto& waiting = answers_[peer];
        while (!waiting.empty() && member_.send(peer, waiting.front(), channel::bulk)) {
            waiting.pop_front();
            --serving_[peer];
        }
    }

    /// Drops the answers queued for the peer, which will repeat its queries.
    void unreachable(node_id peer) {
        serving_[peer] -= answers_[peer].size();
        answers_[peer].clear();
    }

    bool is_idle() const {
        return std::ranges::all_of(serving_, [](const auto& peer) { return peer.second == 0; });
    }

private:
    static constexpr std::size_t chunks_max = 256;  ///< maximum number of chunks in one query
    static constexpr std::size_t serving_max = 16;  ///< pending answers per peer: its queries, and their repetition

    Member& member_;
    Reader& reader_;
    const detail::passing_chunks& passing_;
    detail::fresh_chunks fresh_;
    std::map<node_id, std::size_t> serving_;               ///< number of answers being read or queued, per peer
    std::map<node_id, std::deque<chunk_answer>> answers_;  ///< answers queued until the bulk channel has room
};

}  // namespace lockstep
