// Decides which missing chunks to request from which peer. No I/O: the caller reports wanted chunks, reachable peers
// and their answers, and sends the queries that the plan returns. A window for each peer limits the queries, so that
// answers fill the link and flood neither the network nor the node.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/base/sha256.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/content/chunk.hpp>
#include <lockstep/content/hash_each.hpp>
#include <lockstep/content/peer_window.hpp>
#include <lockstep/content/pull_options.hpp>
#include <lockstep/content/relay_wait.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

namespace lockstep::content {

struct pull_query {
    node_id to;
    std::uint64_t id = 0;  ///< repeated in the answer
    std::vector<chunk_ref> chunks;
    friend bool operator==(const pull_query&, const pull_query&) = default;
};

using chunks_by_hash = std::map<content_hash, shared_bytes>;

/// Hashes the chunks of an answer, and leaves out the empty ones. Slow: call it in a job.
inline chunks_by_hash by_hash(const std::vector<shared_bytes>& chunks) {
    std::vector<byte_view> views;
    for (const auto& chunk : chunks) views.push_back(chunk.view());
    const std::vector<content_hash> hashes = detail::hash_each(views);
    chunks_by_hash named;
    for (std::size_t i = 0; i < chunks.size(); ++i)
        if (!chunks[i].empty()) named.emplace(hashes[i], chunks[i]);
    return named;
}

/// Several callers may want the same chunk; it is requested only once. A chunk is wanted until stored() is called, so
/// it is requested again if it could not be written.
class pull_plan {
public:
    explicit pull_plan(pull_options o = {}) : options_(o) {}

    /// Marks a chunk as wanted, and increments its reference count. Node `source` probably has the chunk and is
    /// asked first. A chunk that `is_urgent` for any caller overtakes the others; see take_queries().
    void want(const chunk_ref& chunk, node_id source, bool is_urgent = false) {
        auto [at, fresh] = wanted_.try_emplace(chunk.hash);
        item& wanted = at->second;
        ++wanted.reasons;
        if (source != no_node) wanted.source = source;
        if (is_urgent) make_urgent(wanted);
        if (!fresh) return;
        wanted.chunk = chunk;
        wanted.order = next_order_++;
        reopen(wanted);
        bytes_ += chunk.bytes;
    }
    /// Call after want() if the other members fetch the chunk too. A slow source then need not send it to each of them.
    void let_relay(const content_hash& hash) {
        if (const auto at = wanted_.find(hash); at != wanted_.end()) at->second.may_be_relayed = true;
    }
    /// Undoes one want(). When the reference count reaches 0, the chunk is forgotten.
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
    /// Whether each reachable peer is silent, or has lacked the chunk twice. Once may be a file that was being renamed.
    bool is_absent(const content_hash& hash) const {
        const auto at = wanted_.find(hash);
        if (at == wanted_.end() || at->second.state == progress::arrived || peers_.empty()) return false;
        return std::ranges::all_of(peers_, [&lacking = at->second.absent_at](const auto& peer) {
            const auto answers = lacking.find(peer.first);
            return answers != lacking.end() && (peer.second.is_silent || answers->second.times >= 2);
        });
    }

    bool has_silent_peer() const {
        return std::ranges::any_of(peers_, [](const auto& peer) { return peer.second.is_silent; });
    }

    void reachable(node_id peer) { peers_[peer]; }
    /// Forgets the peer. The chunks in its unanswered queries will be requested from other peers.
    void unreachable(node_id peer) {
        interrupted(peer);
        peers_.erase(peer);
    }
    /// Call when answers of the peer may be lost. Their chunks are requested again at once.
    void interrupted(node_id peer) {
        const auto at = peers_.find(peer);
        while (at != peers_.end() && !at->second.queries.empty()) give_up(*at->second.queries.begin());
    }
    /// Tells what the transport knows: the peer's round trip, or 0, and when a part of an answer last arrived.
    void measured(node_id peer, duration round_trip, time_point arriving_at) {
        const auto at = peers_.find(peer);
        if (at == peers_.end()) return;
        at->second.window.set_round_trip(round_trip);
        progressed(at->second, arriving_at);
    }
    /// When an unanswered query was sent; time_point{} for any other id.
    time_point asked_at(std::uint64_t id) const {
        const auto at = queries_.find(id);
        return at == queries_.end() ? time_point{} : at->second.request.at;
    }
    /// Call when the peer answers a query that another plan has sent at `sent_at`. This plan's earlier queries are then
    /// probably lost, and must expire although data keep arriving.
    void overtaken(node_id peer, time_point sent_at) {
        const auto at = peers_.find(peer);
        if (at == peers_.end()) return;
        for (const std::uint64_t id : at->second.queries)
            if (asked_at(id) < sent_at) at->second.newest_answered = std::max(at->second.newest_answered, id);
    }
    /// Tells who this node is, and who leads, if anybody. The choice of a relay depends on that.
    void set_members(node_id self, node_id leader) noexcept {
        self_ = self;
        leader_ = leader;
    }
    std::vector<node_id> peers() const {
        std::vector<node_id> nodes;
        for (const auto& [node, p] : peers_) nodes.push_back(node);
        return nodes;
    }

    /// Processes a peer's answer, also to a query that was given up. `had` says for each chunk of the query whether
    /// the peer sent it. Returns the chunks that are still wanted and have not arrived before.
    std::vector<chunk_ref> answered(node_id from, std::uint64_t id, std::span<const bool> had, time_point now) {
        const bool is_late = given_up_.contains(id);
        auto& known = is_late ? given_up_ : queries_;
        const auto at = known.find(id);
        if (at == known.end() || at->second.to != from || had.size() != at->second.chunks.size()) return {};
        const sent_query query = std::move(known.extract(at).mapped());
        std::vector<chunk_ref> arrived;
        std::uint64_t received = 0;
        for (std::size_t i = 0; i < had.size(); ++i) {
            if (had[i]) received += query.chunks[i].bytes;
            const auto found = wanted_.find(query.chunks[i].hash);
            if (found == wanted_.end() || found->second.state == progress::arrived) continue;
            item& wanted = found->second;
            if (had[i]) {
                wanted.state = progress::arrived;
                wanted.asked = 0;
                open_[wanted.waits_in].erase(wanted.order);
                arrived.push_back(wanted.chunk);
                if (from != wanted.source && peers_.contains(wanted.source))
                    peers_.at(wanted.source).relayed.passed_on(wanted.chunk.bytes, now);
            } else if (wanted.asked == id) {
                mark_absent(wanted, from, now);
                reopen(wanted);
            }
        }
        busy_at_ = now;
        const auto sender = peers_.find(from);
        if (sender == peers_.end()) return arrived;
        peer_state& peer = sender->second;
        peer.queries.erase(id);
        peer.is_silent = false;
        if (!is_late) peer.window.answered(query.request, received, now);
        const duration silence = now - std::max(query.request.at, std::exchange(peer.answered_at, now));
        peer.timeout = std::max(2 * silence, peer.timeout / 2);
        progressed(peer, now);
        peer.newest_answered = std::max(peer.newest_answered, id);
        return arrived;
    }

    /// Returns the queries to send now. Urgent and ordinary chunks take turns, so that neither kind starves the other.
    /// Of each kind, the chunks that have been wanted longest come first.
    std::vector<pull_query> take_queries(time_point now) {
        expire(now);
        choose_relays(now);
        std::map<node_id, pull_query> filling;
        std::vector<pull_query> out;
        retry_at_ = never;
        std::array next{open_[urgent].begin(), open_[ordinary].begin()};
        std::array<std::size_t, 2> passed_over{};
        while (has_room(filling)) {
            const queue in_turn = next[turn_] != open_[turn_].end() ? turn_ : other_than(turn_);
            auto& at = next[in_turn];
            if (at == open_[in_turn].end()) break;
            item& wanted = wanted_.at(at->second);
            const node_id to = choose(wanted, filling, passed_over[in_turn] < relay_wait::polled_chunks, now);
            if (to == no_node) {
                if (wanted.may_be_relayed) ++passed_over[in_turn];
                ++at;
                continue;
            }
            pull_query& query = filling[to];
            std::size_t bytes = wanted.chunk.bytes;
            for (const auto& chunk : query.chunks) bytes += chunk.bytes;
            const auto bytes_max =
                std::min<std::uint64_t>(options_.query_bytes_max, peers_.at(to).window.query_bytes());
            if (!query.chunks.empty() && (bytes > bytes_max || query.chunks.size() >= options_.query_chunks_max)) {
                send(to, std::exchange(query, {}), now, out);
                continue;  // choose a peer for this chunk again: `to` may have no more room
            }
            query.chunks.push_back(wanted.chunk);
            wanted.state = progress::asked;
            at = open_[in_turn].erase(at);
            turn_ = other_than(in_turn);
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

    void check_invariants() const {
        std::uint64_t wanted = 0;
        for (const auto& [hash, one] : wanted_) wanted += one.chunk.bytes;
        LOCKSTEP_ASSERT(wanted == bytes_);
        for (const auto& [node, peer] : peers_) {
            std::uint64_t requested = 0;
            for (const std::uint64_t id : peer.queries) requested += queries_.at(id).request.bytes;
            LOCKSTEP_ASSERT(requested == peer.window.requested());
        }
    }

private:
    using relay_wait = detail::relay_wait;
    enum class progress : std::uint8_t { open, asked, arrived };
    enum queue : std::uint8_t { urgent, ordinary };
    struct absence {
        time_point until{};  ///< when the peer can be asked again
        unsigned times = 0;  ///< how often the peer lacked the chunk
        time_point at{};     ///< when it last did
    };
    struct item {
        chunk_ref chunk;
        std::uint64_t order = 0;
        std::size_t reasons = 0;
        node_id source;
        progress state = progress::open;
        queue waits_in = ordinary;
        std::uint64_t asked = 0;               ///< id of the query that requests the chunk; 0 if none
        std::map<node_id, absence> absent_at;  ///< peers that lacked the chunk
        bool may_be_relayed = false;
        time_point relayed_since = never;
    };
    struct peer_state {
        std::set<std::uint64_t> queries;
        peer_window window;
        duration timeout{};  ///< about twice the recent pauses between its answers; used if above answer_within
        time_point answered_at{};
        bool is_silent = false;             ///< a query has expired since its last answer
        std::uint64_t newest_answered = 0;  ///< id of a query that was answered or overtaken
        relay_wait relayed;                 ///< for the chunks whose source this peer is
    };
    struct sent_query {
        node_id to;
        std::vector<chunk_ref> chunks;
        peer_window::request request;
        time_point until;
    };
    /// The longest timeout, as a multiple of answer_within. The timeout doubles whenever a query expires. Without this
    /// limit, a silent peer would delay the chunks requested from it ever longer.
    static constexpr int timeout_max = 64;
    /// How many queries that were given up are remembered, for the sake of late answers.
    static constexpr std::size_t given_up_max = 256;
    /// After a rest of this length, the measurements of the links no longer count.
    static constexpr duration rates_kept_for = std::chrono::seconds(10);
    using filling_queries = std::map<node_id, pull_query>;

    static queue other_than(queue one) noexcept { return one == urgent ? ordinary : urgent; }
    void make_urgent(item& wanted) {
        wanted.waits_in = urgent;
        if (open_[ordinary].erase(wanted.order) != 0) reopen(wanted);
    }

    /// Records that the peer lacks the chunk, and backs off exponentially before asking that peer again.
    void mark_absent(item& wanted, node_id from, time_point now) {
        constexpr unsigned doublings_max = 3;
        absence& a = wanted.absent_at[from];
        a.at = now;
        a.until = now + options_.ask_again_after * (1 << std::min(a.times++, doublings_max));
    }

    duration timeout_of(const peer_state& peer) const {
        return std::clamp(peer.timeout, options_.answer_within, timeout_max * options_.answer_within);
    }
    /// Gives more time to the queries whose answers may be behind the data that arrive. A peer answers in order, so a
    /// query that a later one has overtaken is probably lost.
    void progressed(const peer_state& peer, time_point at) {
        for (auto id = peer.queries.upper_bound(peer.newest_answered); id != peer.queries.end(); ++id) {
            time_point& until = queries_.at(*id).until;
            until = std::max(until, at + timeout_of(peer));
        }
    }

    bool has_room(const filling_queries& filling) const {
        return std::any_of(peers_.begin(), peers_.end(), [&](const auto& p) { return room_at(p.first, filling); });
    }
    bool room_at(node_id node, const filling_queries& filling) const {
        const peer_state& peer = peers_.at(node);
        const auto mine = filling.find(node);
        const bool begun = mine != filling.end() && !mine->second.chunks.empty();
        return begun || (peer.queries.size() < options_.queries_per_peer && peer.window.has_room());
    }

    std::optional<std::uint64_t> rate_of(node_id peer) const {
        return peers_.at(peer).window.rate(options_.query_bytes_max / 32);
    }

    bool may_relay(node_id node, node_id source) const {
        return node != source && (node == self_ || (peers_.contains(node) && !peers_.at(node).is_silent));
    }

    /// All members come to the same choice: the leader, which needs each content first, or else the lowest id.
    node_id first_relay_for(node_id source) const {
        if (leader_ != no_node && may_relay(leader_, source)) return leader_;
        for (const auto& [node, peer] : peers_)
            if (node < self_ && may_relay(node, source)) return node;
        return self_;
    }

    /// `self_` if this node asks the source, which sends at `rate`. If the first relay is not clearly faster, all nodes
    /// may have the same upload limit. They then form a chain by their ids, so that each sends one copy.
    node_id relay_for(node_id source, std::uint64_t rate) const {
        const auto speed_of = [this](node_id node) { return rate_of(node).value_or(UINT64_MAX); };
        const node_id first = first_relay_for(source);
        if (first == self_ || speed_of(first) / 4 > rate) return first;
        node_id before = first;
        for (const auto& [node, peer] : peers_)
            if (node < self_ && node != first && may_relay(node, source) && speed_of(node) > rate / 2) before = node;
        return speed_of(before) > rate / 2 ? before : self_;
    }

    void choose_relays(time_point now) {
        const bool has_rested = queries_.empty() && now - busy_at_ >= rates_kept_for;
        for (auto& [node, peer] : peers_) {
            if (has_rested || peer.relayed.is_outdated()) peer.window.forget_rate();
            const std::uint64_t rate = rate_of(node).value_or(relay_wait::slow_rate);
            const node_id relay = rate < relay_wait::slow_rate ? relay_for(node, rate) : self_;
            if (relay != self_) peer.relayed.use(relay, rate, now);
            else peer.relayed.end();
        }
    }

    /// The peer that takes the place of the chunk's source for now, or `no_node`.
    node_id relay_of(item& wanted, time_point now) {
        const auto source = wanted.may_be_relayed ? peers_.find(wanted.source) : peers_.end();
        if (source == peers_.end() || wanted.absent_at.contains(wanted.source)) return no_node;
        const relay_wait& wait = source->second.relayed;
        // A lone short content is not worth the wait.
        const bool is_worth_it = wanted.relayed_since != never || bytes_ > options_.query_bytes_max / 4;
        if (wait.relay() == no_node || !is_worth_it) return no_node;
        wanted.relayed_since = std::min(wanted.relayed_since, now);
        const time_point until = wait.waits_until(wanted.relayed_since, now);
        if (until <= now) return no_node;
        retry_at_ = std::min(retry_at_, until);
        return wait.relay();
    }

    /// Chooses the peer to ask: `wanted.source` or its relay if it is available, else the peer with the fewest
    /// unanswered queries. A silent peer is asked only if the others lack the chunk: its disk may hang.
    node_id choose(item& wanted, const filling_queries& filling, bool is_polled, time_point now) {
        const node_id relay = relay_of(wanted, now);
        const node_id preferred = relay == no_node ? wanted.source : relay;
        const auto may_ask_at = [&](node_id node) {
            if (node == wanted.source && node != preferred) return never;
            const auto absent = wanted.absent_at.find(node);
            if (absent == wanted.absent_at.end()) return now;
            return node == relay && is_polled ? absent->second.at + relay_wait::poll_interval : absent->second.until;
        };
        const bool avoids_silent = std::ranges::any_of(
            peers_, [&](const auto& other) { return !other.second.is_silent && may_ask_at(other.first) <= now; });
        node_id best = no_node;
        for (const auto& [node, p] : peers_) {
            if (const time_point at = may_ask_at(node); now < at) {
                retry_at_ = std::min(retry_at_, at);
                continue;
            }
            if ((p.is_silent && avoids_silent) || !room_at(node, filling)) continue;
            if (node == preferred) return node;
            if (best == no_node || p.queries.size() < peers_.at(best).queries.size()) best = node;
        }
        return best;
    }

    void send(node_id to, pull_query query, time_point now, std::vector<pull_query>& out) {
        query.to = to;
        query.id = next_query_++;
        std::uint64_t bytes = 0;
        for (const auto& chunk : query.chunks) {
            wanted_.at(chunk.hash).asked = query.id;
            bytes += chunk.bytes;
        }
        peer_state& peer = peers_[to];
        peer.queries.insert(query.id);
        queries_.try_emplace(query.id,
                             sent_query{to, query.chunks, peer.window.asked(bytes, now), now + timeout_of(peer)});
        out.push_back(std::move(query));
    }

    void expire(time_point now) {
        std::vector<std::uint64_t> late;
        for (const auto& [id, query] : queries_)
            if (query.until <= now) late.push_back(id);
        for (const std::uint64_t id : late) {
            const sent_query& query = queries_.at(id);
            // Without a transport that reports arriving bytes, only a longer timeout lets slow answers come in time.
            peer_state& peer = peers_.at(query.to);
            peer.is_silent = true;
            peer.timeout = std::max(peer.timeout, 2 * (query.until - std::max(query.request.at, peer.answered_at)));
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
        peer_state& peer = peers_.at(at->second.to);
        peer.queries.erase(id);
        peer.window.given_up(at->second.request);
        if (given_up_.size() == given_up_max) given_up_.erase(given_up_.begin());
        given_up_.insert(queries_.extract(at));
    }

    void reopen(item& wanted) {
        wanted.state = progress::open;
        wanted.asked = 0;
        open_[wanted.waits_in].try_emplace(wanted.order, wanted.chunk.hash);
    }

    void erase(std::map<content_hash, item>::iterator at) {
        bytes_ -= at->second.chunk.bytes;
        open_[at->second.waits_in].erase(at->second.order);
        wanted_.erase(at);
    }

    pull_options options_;
    std::map<content_hash, item> wanted_;
    std::array<std::map<std::uint64_t, content_hash>, 2> open_;  ///< for each queue: chunks not requested yet, in order
    queue turn_ = urgent;
    std::map<node_id, peer_state> peers_;
    std::map<std::uint64_t, sent_query> queries_;
    std::map<std::uint64_t, sent_query> given_up_;
    std::uint64_t next_order_ = 1;
    std::uint64_t next_query_ = 1;
    std::uint64_t bytes_ = 0;
    time_point retry_at_ = never;
    time_point busy_at_{};  ///< when the last answer came
    node_id self_;
    node_id leader_;
};

}  // namespace lockstep::content
