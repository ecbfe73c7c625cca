// Decides which missing chunks to request from which peer. No I/O: the caller reports wanted chunks, reachable peers
// and their answers, and sends the queries that the plan returns. Queries are limited in size, so that answers
// cannot flood the node.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/content/chunk.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <utility>
#include <vector>

namespace lockstep::content {

struct pull_options {
    std::size_t query_bytes_max = 1 << 20;  ///< total size of the chunks in a query; a larger chunk is requested alone
    std::size_t query_chunks_max = 64;
    std::size_t queries_per_peer = 3;                   ///< unanswered queries per peer
    duration answer_within = std::chrono::seconds(10);  ///< initial timeout; it grows for peers that need longer
    /// Delay before a peer that lacked a chunk is asked for it again. The delay doubles with each miss, up to 8
    /// times this value.
    duration ask_again_after = std::chrono::milliseconds(500);
};

struct pull_query {
    node_id to;
    std::uint64_t id = 0;  ///< repeated in the answer
    std::vector<chunk_ref> chunks;
    friend bool operator==(const pull_query&, const pull_query&) = default;
};

/// Several callers may want the same chunk; it is requested only once. A chunk is wanted until stored() is called, so
/// it is requested again if it could not be written.
class pull_plan {
public:
    explicit pull_plan(pull_options o = {}) : options_(o) {}

    /// Marks a chunk as wanted, and increments its reference count. Node `source` probably has the chunk and is
    /// asked first.
    void want(const chunk_ref& chunk, node_id source) {
        auto [at, fresh] = wanted_.try_emplace(chunk.hash);
        item& wanted = at->second;
        ++wanted.reasons;
        if (source != no_node) wanted.source = source;
        if (!fresh) return;
        wanted.chunk = chunk;
        wanted.order = next_order_++;
        open_.emplace(wanted.order, chunk.hash);
        bytes_ += chunk.bytes;
    }
    /// Undoes one want(). When the reference count reaches 0, the chunk is forgotten and a late answer is ignored.
    void release(const content_hash& hash) {
        const auto at = wanted_.find(hash);
        if (at != wanted_.end() && --at->second.reasons == 0) erase(at);
    }
    /// Call when the chunk has been stored. Forgets the chunk, however many callers wanted it.
    void stored(const content_hash& hash) {
        const auto at = wanted_.find(hash);
        if (at != wanted_.end()) erase(at);
    }
    /// Call when the chunk arrived but could not be stored. Requests it again.
    void not_stored(const content_hash& hash) {
        const auto at = wanted_.find(hash);
        if (at != wanted_.end() && at->second.state == progress::arrived) reopen(at->second);
    }
    /// Call when peer `from` sent data that do not match the hash. Requests the chunk again, from other peers first.
    void refused(const content_hash& hash, node_id from, time_point now) {
        const auto at = wanted_.find(hash);
        if (at != wanted_.end()) mark_absent(at->second, from, now);
        not_stored(hash);
    }
    bool wants(const content_hash& hash) const { return wanted_.contains(hash); }

    void reachable(node_id peer) { peers_[peer]; }
    /// Forgets the peer. The chunks in its unanswered queries will be requested from other peers.
    void unreachable(node_id peer) {
        const auto at = peers_.find(peer);
        if (at == peers_.end()) return;
        for (const std::uint64_t id : std::exchange(at->second.queries, {})) give_up(id);
        peers_.erase(at);
    }

    /// Processes a peer's answer. `had` says for each chunk of the query whether the peer sent it. Returns the chunks
    /// that arrived and are still wanted. Returns nothing if the query is unknown or was given up.
    std::vector<chunk_ref> answered(node_id from, std::uint64_t id, std::span<const bool> had, time_point now) {
        const auto at = queries_.find(id);
        if (at == queries_.end() || at->second.to != from || had.size() != at->second.chunks.size()) return {};
        std::vector<chunk_ref> arrived;
        for (std::size_t i = 0; i < had.size(); ++i) {
            const auto wanted = wanted_.find(at->second.chunks[i].hash);
            if (wanted == wanted_.end() || wanted->second.asked != id) continue;
            if (had[i]) {
                wanted->second.state = progress::arrived;
                wanted->second.asked = 0;
                arrived.push_back(wanted->second.chunk);
            } else {
                mark_absent(wanted->second, from, now);
                reopen(wanted->second);
            }
        }
        peer_state& peer = peers_[from];
        peer.queries.erase(id);
        peer.timeout = std::max({options_.answer_within, 2 * (now - at->second.at), peer.timeout / 2});
        queries_.erase(at);
        return arrived;
    }

    /// Returns the queries to send now. Chunks that have been wanted longest come first.
    std::vector<pull_query> take_queries(time_point now) {
        expire(now);
        std::map<node_id, pull_query> filling;
        std::vector<pull_query> out;
        retry_at_ = never;
        for (auto at = open_.begin(); at != open_.end() && has_room(filling);) {
            item& wanted = wanted_.at(at->second);
            const node_id to = choose(wanted, filling, now);
            if (to == no_node) {
                ++at;
                continue;
            }
            pull_query& query = filling[to];
            std::size_t bytes = wanted.chunk.bytes;
            for (const auto& chunk : query.chunks) bytes += chunk.bytes;
            if (!query.chunks.empty() &&
                (bytes > options_.query_bytes_max || query.chunks.size() >= options_.query_chunks_max)) {
                send(to, std::exchange(query, {}), now, out);
                continue;  // choose a peer for this chunk again: `to` may have reached queries_per_peer
            }
            query.chunks.push_back(wanted.chunk);
            wanted.state = progress::asked;
            at = open_.erase(at);
        }
        for (auto& [to, query] : filling)
            if (!query.chunks.empty()) send(to, std::move(query), now, out);
        return out;
    }

    /// When to call take_queries() next if nothing else happens.
    time_point deadline() const {
        time_point at = retry_at_;
        for (const auto& [id, query] : queries_) at = std::min(at, query.until);
        return at;
    }

    std::size_t chunks() const noexcept { return wanted_.size(); }
    std::uint64_t bytes() const noexcept { return bytes_; }

private:
    enum class progress : std::uint8_t { open, asked, arrived };
    struct absence {
        time_point until{};  ///< when the peer can be asked again
        unsigned times = 0;  ///< how often the peer lacked the chunk
    };
    struct item {
        chunk_ref chunk;
        std::uint64_t order = 0;
        std::size_t reasons = 0;
        node_id source;
        progress state = progress::open;
        std::uint64_t asked = 0;               ///< id of the query that requests the chunk; 0 if none
        std::map<node_id, absence> absent_at;  ///< peers that lacked the chunk
    };
    struct peer_state {
        std::set<std::uint64_t> queries;
        duration timeout{};  ///< about twice the peer's recent response time; used if above answer_within
    };
    struct sent_query {
        node_id to;
        std::vector<chunk_ref> chunks;
        time_point at;
        time_point until;
    };
    /// The longest timeout, as a multiple of answer_within. The timeout doubles whenever a query expires. Without this
    /// limit, a silent peer would delay the chunks requested from it ever longer.
    static constexpr int timeout_max = 64;
    using filling_queries = std::map<node_id, pull_query>;

    /// Records that the peer lacks the chunk, and backs off exponentially before asking that peer again.
    void mark_absent(item& wanted, node_id from, time_point now) {
        constexpr unsigned doublings_max = 3;
        absence& a = wanted.absent_at[from];
        a.until = now + options_.ask_again_after * (1 << std::min(a.times++, doublings_max));
    }

    bool has_room(const filling_queries& filling) const {
        return std::any_of(peers_.begin(), peers_.end(), [&](const auto& p) { return room_at(p.first, filling); });
    }
    bool room_at(node_id node, const filling_queries& filling) const {
        const auto& queries = peers_.at(node).queries;
        const auto mine = filling.find(node);
        const bool begun = mine != filling.end() && !mine->second.chunks.empty();
        return queries.size() + (begun ? 1 : 0) < options_.queries_per_peer || begun;
    }

    /// Chooses the peer to ask: `wanted.source` if it is available, else the peer with the fewest unanswered queries.
    node_id choose(item& wanted, const filling_queries& filling, time_point now) {
        node_id best = no_node;
        for (const auto& [node, p] : peers_) {
            if (const auto absent = wanted.absent_at.find(node); absent != wanted.absent_at.end()) {
                if (now < absent->second.until) {
                    retry_at_ = std::min(retry_at_, absent->second.until);
                    continue;
                }
            }
            if (!room_at(node, filling)) continue;
            if (node == wanted.source) return node;
            if (best == no_node || p.queries.size() < peers_.at(best).queries.size()) best = node;
        }
        return best;
    }

    void send(node_id to, pull_query query, time_point now, std::vector<pull_query>& out) {
        query.to = to;
        query.id = next_query_++;
        for (const auto& chunk : query.chunks) wanted_.at(chunk.hash).asked = query.id;
        peer_state& peer = peers_[to];
        peer.queries.insert(query.id);
        queries_.emplace(query.id,
                         sent_query{to, query.chunks, now, now + std::max(options_.answer_within, peer.timeout)});
        out.push_back(std::move(query));
    }

    void expire(time_point now) {
        std::vector<std::uint64_t> late;
        for (const auto& [id, query] : queries_)
            if (query.until <= now) late.push_back(id);
        for (const std::uint64_t id : late) {
            const sent_query& query = queries_.at(id);
            peer_state& peer = peers_[query.to];
            peer.queries.erase(id);
            // Allow more time after a timeout. On a slow link, all answers would come too late otherwise.
            peer.timeout =
                std::min(std::max(peer.timeout, 2 * (query.until - query.at)), timeout_max * options_.answer_within);
            for (const auto& chunk : query.chunks)
                if (const auto wanted = wanted_.find(chunk.hash); wanted != wanted_.end())
                    wanted->second.absent_at[query.to].until = now + options_.ask_again_after;
            give_up(id);
        }
    }

    void give_up(std::uint64_t id) {
        const auto at = queries_.find(id);
        for (const auto& chunk : at->second.chunks) {
            const auto wanted = wanted_.find(chunk.hash);
            if (wanted != wanted_.end() && wanted->second.asked == id) reopen(wanted->second);
        }
        queries_.erase(at);
    }

    void reopen(item& wanted) {
        wanted.state = progress::open;
        wanted.asked = 0;
        open_.emplace(wanted.order, wanted.chunk.hash);
    }

    void erase(std::map<content_hash, item>::iterator at) {
        bytes_ -= at->second.chunk.bytes;
        open_.erase(at->second.order);
        wanted_.erase(at);
    }

    pull_options options_;
    std::map<content_hash, item> wanted_;
    std::map<std::uint64_t, content_hash> open_;  // wanted chunks that are not requested yet, in order
    std::map<node_id, peer_state> peers_;
    std::map<std::uint64_t, sent_query> queries_;
    std::uint64_t next_order_ = 1;
    std::uint64_t next_query_ = 1;
    std::uint64_t bytes_ = 0;
    time_point retry_at_ = never;
};

}  // namespace lockstep::content
