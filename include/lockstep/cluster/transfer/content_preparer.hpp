// Ensures that a majority of the members has the chunks of a large content before the content is proposed.
#pragma once

#include <lockstep/base/member_kind.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/transfer/chunks_ahead.hpp>
#include <lockstep/cluster/transfer/upload_backlog.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/content/manifest.hpp>
#include <lockstep/content/plain_files.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// `Member` is a lockstep::member and `Fetcher` a chunk_fetcher. Runs on the event loop.
template <class Member, runtime Runtime, class Fetcher>
class content_preparer {
public:
    using id = typename Fetcher::id;

    content_preparer(Member& member, Runtime& rt, Fetcher& fetcher) : member_(member), rt_(rt), fetcher_(fetcher) {
        static_assert(detail::offers_core<Member> && detail::offers_peers<Member>);
    }

    /// Calls `done` once the leader and a majority of each set of voters have stored the content durably. Precondition:
    /// the content is in this node's chunk store.
    id prepare(const shared_bytes& manifest, unique_function<void()> done, const content::file_label& file) {
        const id ticket = fetcher_.next_id();
        preparations_[ticket] = {manifest, file, {}, std::move(done), rt_.now(), rt_.now() + renew_after};
        for (const node_id peer : member_.members().data_peers())
            member_.send(peer, prepare_query{ticket, manifest, file});
        wait_for_limit(ticket, manifest);
        if (preparations_.size() == 1) ask_again_at_ = rt_.now() + ask_again_after;
        member_.turn_soon();
        return ticket;
    }

    /// Lets the peers start to fetch chunks of a content that is still being read. Nobody answers, and nothing is
    /// repeated: prepare() covers these chunks too. Precondition: they are in this node's chunk store.
    ///
    /// With `first`, the chunks follow each other in a new file, from that number on. Peers may then begin to build it.
    void send_ahead(std::span<const content::chunk_ref> chunks, std::optional<std::uint64_t> first,
                    const content::file_label& file) {
        while (!chunks.empty()) {
            const auto part = chunks.first(std::min(chunks.size(), content::refs_direct_max));
            chunks = chunks.subspan(part.size());
            const prepare_query query{first ? prepare_query::ahead_in_order + *first : prepare_query::ahead,
                                      shared_bytes(content::encode(content::build_manifest(part)->what)), file};
            for (const node_id peer : member_.members().data_peers()) member_.send(peer, query, channel::bulk);
            if (first) *first += part.size();
        }
    }

    /// Call if the content will not be proposed. Peers stop fetching it. They keep the chunks that they have until a
    /// garbage collection, so a renamed file or a similar version need not travel again.
    void stop_preparing(id ticket) {
        if (preparations_.erase(ticket) != 0) withdraw({ticket, {}});
    }
    /// Like stop_preparing(), for the chunks of send_ahead(). Without a label, that includes the chunks of other files.
    /// Their prepare() asks for them again.
    void withdraw_ahead(const content::file_label& file) { withdraw({prepare_query::ahead, {}, file}); }

    void handle(node_id from, const prepare_query& q) {
        if (q.is_withdrawal()) return stop_fetching_for(from, q);
        const auto list = content::decode_manifest(q.manifest.view());
        if (!list) return;
        if (q.is_ahead()) return fetch_ahead(from, q, list->refs);
        if (auto* const files = fetcher_.files()) files->expect(sha256(q.manifest.view()), {q.file.path, list->bytes});
        ahead_.asked(from, list->bytes, rt_.now(), q.file.path);
        fetch_for(from, q.manifest, q.id, q.file.path);
    }
    /// Fetches a content that a peer proposes, and then calls `arrived`. A later handler for this peer and content
    /// replaces it. It is dropped if the peer stops asking. Precondition: the bytes are a well-formed manifest.
    void hint(const shared_bytes& manifest, node_id from, unique_function<void()> arrived) {
        fetch_for(from, manifest, std::nullopt);
        if (!arrived) return;
        const auto wish = for_peers_.find({from, sha256(manifest.view())});
        if (wish == for_peers_.end()) arrived();
        else wish->second.arrived = std::move(arrived);
    }
    void handle(node_id from, const prepare_answer& a) {
        if (a.id == newest_) keeping_up_.insert(from);
        const auto at = preparations_.find(a.id);
        if (at == preparations_.end()) return;
        at->second.ready.insert(from);
        member_.turn_soon();
    }

    /// Call when a command that references the manifest was applied. Unpins the content, since the committed tree or
    /// the log protects it from garbage collection from then on.
    void applied(const shared_bytes& manifest) {
        if (!pins_.empty()) pins_.erase(sha256(manifest.view()));
    }
    /// Adds the contents that this node or a peer is about to propose. Garbage collection must keep them.
    void add_roots(std::vector<content_hash>& manifests, std::vector<content_hash>& chunks) {
        ahead_.add_roots(chunks, rt_.now());
        for (const auto& [ticket, p] : preparations_) manifests.push_back(sha256(p.manifest.view()));
        std::erase_if(pins_, [now = rt_.now()](const auto& pin) { return pin.second <= now; });
        for (const auto& [manifest, until] : pins_) manifests.push_back(manifest);
    }

    void unreachable(node_id peer) { keeping_up_.erase(peer); }
    void reachable(node_id peer) {
        keeping_up_.insert(peer);
        for (const auto& [query, until] : withdrawals_)
            if (rt_.now() < until) member_.send(peer, query, channel_of(query));
        for (const auto& [ticket, p] : preparations_)
            if (!p.ready.contains(peer)) member_.send(peer, prepare_query{ticket, p.manifest, p.file});
    }

    /// Call while the disk is full. Stops fetching a content if the proposing peer has not repeated its request lately.
    /// A user may have removed the file to make room.
    void forget_stale_requests() {
        ahead_.clear();
        forget_peers(fetched_for - stale_after);
    }

    /// Call for a purge. A query that came after its command protects a content that nobody will propose. Even one
    /// that has just arrived may be old, so all are forgotten. A peer repeats the queries that it still needs, and
    /// their chunks are then fetched again, as after a restart.
    void forget_unconfirmed_requests() {
        pins_.clear();
        ahead_.clear();
        forget_peers(fetched_for);
    }

    void turn() {
        if (!limited_.empty()) drain_limited();
        const bool needs_peers = !preparations_.empty() && !are_enough({});
        for (auto at = preparations_.begin(); at != preparations_.end();) {
            const auto next = std::next(at);
            const bool is_held = limited_.contains(at->first) && !have_all(at->second);
            if (!is_held && (!needs_peers || !at->second.ready.empty()) && prepared(at->second)) {
                auto done = std::move(at->second.done);
                preparations_.erase(at);
                done();
            }
            at = next;
        }
        if (forget_peers_at_ <= rt_.now()) forget_peers({});
        if (ask_again_at_ <= rt_.now()) ask_again();
    }
    /// The time at which turn() must be called next.
    time_point deadline() const { return std::min(preparations_.empty() ? never : ask_again_at_, forget_peers_at_); }
    std::size_t preparing() const noexcept { return preparations_.size(); }

private:
    static constexpr std::size_t pins_max = 1 << 16;
    /// With this many fetches for peers, what they send ahead is left to their prepare().
    static constexpr std::size_t fetches_ahead_max = 1024;
    static constexpr std::size_t withdrawals_max = 1024;
    /// Under an upload limit, a content may get only one part in so many, beside the log and a large file.
    static constexpr std::uint64_t parts_of_limit = 3;
    static constexpr duration limit_tolerance = std::chrono::seconds(2);
    static constexpr duration ask_again_after = std::chrono::seconds(1);
    /// Bytes of queries that are repeated to one peer after each `ask_again_after`; at least one query is.
    static constexpr std::size_t repeated_bytes_max = 1 << 10;
    /// Every query is repeated after this time, so that the peer goes on fetching (`fetched_for`).
    static constexpr duration renew_after = std::chrono::seconds(25);
    /// How long a content that was fetched for a peer is protected from garbage collection.
    static constexpr duration pinned_for = std::chrono::seconds(60);
    /// How long fetching a content continues after the peer's last request for it.
    static constexpr duration fetched_for = std::chrono::seconds(60);
    /// While the disk is full, fetching a content stops this long after the peer's last request for it.
    static constexpr duration stale_after = std::chrono::seconds(5);

    struct peer_wish {
        id ticket{};
        time_point until;
        std::set<id> questions;  ///< ids of the peer's unanswered queries
        unique_function<void()> arrived;
        std::optional<std::string> ahead_of;  ///< for chunks that were sent ahead: the path in their label
    };
    struct withdrawal {
        prepare_query query;
        time_point until;  ///< by then, peers have stopped fetching anyway
    };
    struct preparation {
        shared_bytes manifest;
        content::file_label file;
        std::set<node_id> ready;
        unique_function<void()> done;
        time_point began;
        time_point renew_at;
    };

    /// A withdrawal must not overtake the query that it withdraws.
    static channel channel_of(const prepare_query& q) noexcept {
        return q.is_ahead() ? channel::bulk : channel::control;
    }

    void withdraw(prepare_query query) {
        for (const node_id peer : member_.members().data_peers()) member_.send(peer, query, channel_of(query));
        while (!withdrawals_.empty() &&
               (withdrawals_.size() == withdrawals_max || withdrawals_.front().until <= rt_.now()))
            withdrawals_.pop_front();
        withdrawals_.push_back({std::move(query), rt_.now() + fetched_for});
    }

    /// A fetch goes on while another query or a proposal waits for it: two files may have the same content.
    void stop_fetching_for(node_id peer, const prepare_query& q) {
        if (auto* const files = fetcher_.files(); files && q.is_ahead()) files->withdraw_ahead(peer, q.file);
        for (auto at = for_peers_.lower_bound({peer, {}}); at != for_peers_.end() && at->first.first == peer;) {
            peer_wish& wish = at->second;
            const bool is_withdrawn = q.is_ahead() ? wish.ahead_of == q.file.path : wish.questions.erase(q.id) != 0;
            if (is_withdrawn && wish.questions.empty() && !wish.arrived) {
                fetcher_.cancel(wish.ticket);
                at = for_peers_.erase(at);
            } else {
                ++at;
            }
        }
    }

    void fetch_for(node_id peer, const shared_bytes& manifest, std::optional<id> question,
                   const std::string& path = {}) {
        const auto key = std::pair(peer, sha256(manifest.view()));
        fetch(key, manifest, question, [this, key, path, bytes = content::decode_manifest(manifest.view())->bytes] {
            const auto had = for_peers_.extract(key);
            ahead_.arrived(key.first, bytes, path);
            if (pins_.size() < pins_max) pins_[key.second] = rt_.now() + pinned_for;
            for (const id q : had.mapped().questions) member_.send(key.first, prepare_answer{q}, channel::urgent);
            if (had.mapped().arrived) had.mapped().arrived();
        });
    }
    void fetch_ahead(node_id peer, const prepare_query& q, const std::vector<content::chunk_ref>& chunks) {
        std::optional<std::uint64_t> first;
        if (q.id != prepare_query::ahead) first = q.id - prepare_query::ahead_in_order;
        if (auto* const files = fetcher_.files(); files && files->take_ahead(peer, q.file, first, chunks)) return;
        if (for_peers_.size() >= fetches_ahead_max || !ahead_.add(peer, chunks, rt_.now(), q.file.path)) return;
        const auto key = std::pair(peer, sha256(content::encode_piece(chunks)));
        fetch(key, chunks, std::nullopt, [this, key] { for_peers_.erase(key); });
        if (const auto waits = for_peers_.find(key); waits != for_peers_.end()) waits->second.ahead_of = q.file.path;
    }
    /// Starts or prolongs a fetch for a peer. `done` must remove it from for_peers_.
    template <class What>
    void fetch(const std::pair<node_id, content_hash>& key, const What& what, std::optional<id> question,
               unique_function<void()> done) {
        const auto [at, is_new] = for_peers_.try_emplace(key);
        at->second.until = rt_.now() + fetched_for;
        if (question) at->second.questions.insert(*question);
        if (forget_peers_at_ == never) forget_peers_at_ = at->second.until;
        if (!is_new) return;
        const id ticket = fetcher_.ensure(what, key.first, std::move(done));
        fetcher_.let_relay(ticket);
        if (const auto waits = for_peers_.find(key); waits != for_peers_.end()) waits->second.ticket = ticket;
    }

    /// Cancels each fetch whose peer has stopped repeating its request. The content may be gone from all nodes, so the
    /// fetch might never end. `early` shortens the timeout.
    void forget_peers(duration early) {
        forget_peers_at_ = never;
        for (auto at = for_peers_.begin(); at != for_peers_.end();) {
            if (at->second.until - early > rt_.now()) {
                forget_peers_at_ = std::min(forget_peers_at_, at++->second.until);
            } else {
                fetcher_.cancel(at->second.ticket);
                at = for_peers_.erase(at);
            }
        }
    }

    /// Repeats the oldest queries: they may be lost, or the peer's disk may be full (`stale_after`). Repeating those of
    /// hundreds of files each time would fill a slow link.
    void ask_again() {
        const time_point now = rt_.now();
        ask_again_at_ = now + ask_again_after;
        const std::set<node_id> peers = member_.members().data_peers();
        std::map<node_id, std::size_t> repeated_bytes;
        for (auto& [ticket, p] : preparations_) {
            const bool renews = p.renew_at <= now;
            if (renews) p.renew_at = now + renew_after;
            for (const node_id peer : peers) {
                if (p.ready.contains(peer) || now - p.began < 2 * member_.links().round_trip(peer)) continue;
                if (!renews && repeated_bytes[peer] >= repeated_bytes_max) continue;
                repeated_bytes[peer] += p.manifest.size();
                member_.send(peer, prepare_query{ticket, p.manifest, p.file});
            }
        }
    }

    /// The log of a peer waits for a content that cannot be thin. So under an upload limit, such a content travels to all
    /// peers before it is proposed, while later edits can still overtake it.
    void wait_for_limit(id ticket, const shared_bytes& manifest) {
        if (member_.options().upload_limit == 0) return;
        newest_ = ticket;
        const auto list = content::decode_manifest(manifest.view());
        const auto* const files = fetcher_.files();
        if (list && !(files && files->concerns(list->bytes))) limited_.add(ticket, list->bytes, rt_.now());
    }
    /// A peer that is slower than the limit explains is not waited for again until it has caught up.
    void drain_limited() {
        const std::uint64_t shares = parts_of_limit * std::max<std::size_t>(keeping_up_.size(), 1);
        const auto has_arrived = [this](id ticket) {
            return !preparations_.contains(ticket) || have_all(preparations_.at(ticket));
        };
        const auto too_late = [this](id ticket) {
            std::erase_if(keeping_up_, [&](node_id peer) { return !preparations_.at(ticket).ready.contains(peer); });
        };
        limited_.drain(member_.options().upload_limit / shares + 1, rt_.now(), has_arrived, too_late);
    }
    bool have_all(const preparation& p) const { return std::ranges::includes(p.ready, keeping_up_); }

    bool prepared(const preparation& p) const {
        const node_id leader = member_.leader();
        if (leader == no_node || (leader != member_.id() && !p.ready.contains(leader))) return false;
        return are_enough(p.ready);
    }
    bool are_enough(std::set<node_id> ready) const {
        ready.insert(member_.id());
        if (member_.relies_on_witness()) ready.insert_range(member_.members().peers_of(member_kind::witness));
        return member_.members().is_quorum(ready);
    }

    Member& member_;
    Runtime& rt_;
    Fetcher& fetcher_;
    std::map<id, preparation> preparations_;
    std::map<content_hash, time_point> pins_;  ///< manifests fetched for peers, and until when they must be kept
    std::map<std::pair<node_id, content_hash>, peer_wish> for_peers_;  ///< contents being fetched at a peer's request
    std::deque<withdrawal> withdrawals_;  ///< for peers that were not connected; the oldest comes first
    chunks_ahead ahead_;
    // Under an upload limit:
    detail::upload_backlog limited_{limit_tolerance};  ///< by ticket: the contents that wait for `keeping_up_`
    std::set<node_id> keeping_up_;                     ///< the connected peers, without those that were too slow
    std::optional<id> newest_;                         ///< the last ticket

    time_point forget_peers_at_ = never;
    time_point ask_again_at_ = never;
};

}  // namespace lockstep
