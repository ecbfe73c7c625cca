// Brings chunks into memory from the nearest place: the packs, this node's files, or other members. Stores none.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/transfer/passing_chunks.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/content/pull_plan.hpp>

#include <map>
#include <memory>
#include <optional>

namespace lockstep {

/// Gets the chunks in the order of the request, or nothing if no reachable member has one of them.
using gathered_handler = unique_function<void(std::optional<std::vector<shared_bytes>>)>;

/// `Member` is a lockstep::member and `Reader` a content_reader. Runs on the event loop.
template <class Member, runtime Runtime, class Reader>
class chunk_gatherer {
public:
    chunk_gatherer(Member& member, Runtime& rt, Reader& reader, detail::passing_chunks& passing,
                   content::pull_options pulls)
        : member_(member), rt_(rt), reader_(reader), passing_(passing), plan_(pulls) {
        static_assert(detail::offers_core<Member> && detail::offers_peers<Member>);
    }

    /// Waits while no peer is reachable. `done` never runs inside the call. Callers limit the bytes that they request.
    /// `may_be_relayed`: the other members fetch the same chunks now; see pull_plan::let_relay().
    void gather(std::uint64_t ticket, std::vector<content::chunk_ref> chunks, node_id source, gathered_handler done,
                bool may_be_relayed) {
        request& r = requests_[ticket];
        r.chunks = std::move(chunks);
        r.source = source;
        r.may_be_relayed = may_be_relayed;
        r.done = std::move(done);
        std::vector<content_hash> near;
        for (const content::chunk_ref& chunk : r.chunks)
            if (r.bytes.try_emplace(chunk.hash).second && reader_.may_read(chunk.hash)) near.push_back(chunk.hash);
        if (near.empty() && !r.chunks.empty()) return ask_peers(r);
        reader_.read(near, [this, ticket, near](std::vector<std::optional<shared_bytes>> read) {
            const auto at = requests_.find(ticket);
            if (at == requests_.end()) return;
            for (std::size_t i = 0; i < read.size(); ++i)
                if (read[i]) at->second.bytes.at(near[i]) = std::move(*read[i]);
            ask_peers(at->second);
            if (at->second.missing.empty()) end(ticket);
        });
    }

    void cancel(std::uint64_t ticket) {
        if (const auto r = requests_.extract(ticket))
            for (const content_hash& hash : r.mapped().missing) plan_.release(hash);
    }

    void handle(node_id from, const chunk_answer& a) {
        const auto had = std::make_unique<bool[]>(a.chunks.size());
        for (std::size_t i = 0; i < a.chunks.size(); ++i) had[i] = !a.chunks[i].empty();
        auto refs = plan_.answered(from, a.id & ~chunk_query::unstored, {had.get(), a.chunks.size()}, rt_.now());
        member_.turn_soon();
        if (refs.empty()) return;
        offload(
            rt_, lane::reads, [chunks = a.chunks] { return content::by_hash(chunks); },
            alive_.guard([this, from, sent = std::move(refs)](const content::chunks_by_hash& named) {
                verify(from, sent, named);
            }));
    }

    void turn(bool may_ask) {
        if (requests_.empty()) return;
        const bool is_alone = member_.members().data_peers().empty();
        const auto is_absent = [&](const content_hash& hash) { return is_alone || plan_.is_absent(hash); };
        std::vector<std::uint64_t> hopeless;
        for (const auto& [ticket, r] : requests_)
            if (!r.missing.empty() && is_absent(*r.missing.begin())) hopeless.push_back(ticket);
        for (const std::uint64_t ticket : hopeless) end(ticket);
        if (!may_ask) return;
        plan_.set_members(member_.id(), member_.leader());
        for (const node_id peer : plan_.peers())
            plan_.measured(peer, member_.links().round_trip(peer), member_.links().arriving_at(peer, channel::bulk));
        for (auto& query : plan_.take_queries(rt_.now()))
            member_.send(query.to, chunk_query{query.id | chunk_query::unstored, std::move(query.chunks)},
                         channel::urgent);
    }
    time_point deadline() const { return requests_.empty() ? never : plan_.deadline(); }

    time_point asked_at(const chunk_answer& a) const { return plan_.asked_at(a.id & ~chunk_query::unstored); }
    void overtaken(node_id peer, time_point sent_at) { plan_.overtaken(peer, sent_at); }
    bool has_silent_peer() const { return plan_.has_silent_peer(); }
    void reachable(node_id peer) { plan_.reachable(peer); }
    void unreachable(node_id peer) { plan_.unreachable(peer); }
    void interrupted(node_id peer) { plan_.interrupted(peer); }

private:
    struct request {
        std::vector<content::chunk_ref> chunks;
        node_id source;
        bool may_be_relayed = false;
        content::chunks_by_hash bytes;   ///< empty for a chunk that has not arrived
        std::set<content_hash> missing;  ///< the chunks that peers are asked for
        gathered_handler done;
    };

    void ask_peers(request& r) {
        for (const content::chunk_ref& chunk : r.chunks) {
            if (!r.bytes.at(chunk.hash).empty() || !r.missing.insert(chunk.hash).second) continue;
            plan_.want(chunk, r.source);
            if (r.may_be_relayed) plan_.let_relay(chunk.hash);
        }
        member_.turn_soon();
    }

    void verify(node_id from, const std::vector<content::chunk_ref>& sent, const content::chunks_by_hash& named) {
        std::vector<std::uint64_t> complete;
        for (const content::chunk_ref& chunk : sent) {
            if (!named.contains(chunk.hash)) {
                plan_.refused(chunk.hash, from, rt_.now());
                continue;
            }
            plan_.stored(chunk.hash);
            for (auto& [ticket, r] : requests_) {
                if (r.missing.erase(chunk.hash) == 0) continue;
                r.bytes.at(chunk.hash) = named.at(chunk.hash);
                if (r.may_be_relayed) passing_.add(chunk.hash, named.at(chunk.hash), rt_.now());
                if (r.missing.empty()) complete.push_back(ticket);
            }
        }
        for (const std::uint64_t ticket : complete) end(ticket);
        member_.turn_soon();
    }

    void end(std::uint64_t ticket) {
        const auto at = requests_.find(ticket);
        if (at == requests_.end()) return;  // cancelled by the handler of another request
        request& r = at->second;
        std::optional<std::vector<shared_bytes>> all;
        if (r.missing.empty()) {
            all.emplace();
            for (const content::chunk_ref& chunk : r.chunks) all->push_back(r.bytes.at(chunk.hash));
        }
        const gathered_handler done = std::move(r.done);
        cancel(ticket);
        done(std::move(all));
    }

    Member& member_;
    Runtime& rt_;
    Reader& reader_;
    detail::passing_chunks& passing_;
    content::pull_plan plan_;
    std::map<std::uint64_t, request> requests_;
    lifetime alive_;
};

}  // namespace lockstep
