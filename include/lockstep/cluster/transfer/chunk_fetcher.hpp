// Fetches chunks from other members. content/pull_plan decides which member to ask for each chunk.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/content/manifest.hpp>
#include <lockstep/content/plain_files.hpp>
#include <lockstep/content/pull_plan.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace lockstep {

/// How far the fetch of one content is.
struct fetch_progress {
    content_hash manifest;
    node_id source;
    std::uint64_t bytes = 0;
    std::uint64_t arrived = 0;  ///< includes the chunks that were here before; 0 until the chunk list is known
};

/// `Member` is a lockstep::member, `Store` a storage::chunk_store. `Reader` and `Writer` are its content_reader and
/// chunk_writer. Runs on the event loop.
template <class Member, runtime Runtime, class Store, class Reader, class Writer>
class chunk_fetcher {
public:
    using id = std::uint64_t;

    chunk_fetcher(Member& member, Runtime& rt, Store& store, Reader& reader, Writer& writer,
                  content::pull_options pulls)
        : member_(member), rt_(rt), store_(store), reader_(reader), writer_(writer), plan_(pulls),
          short_bytes_max_(pulls.query_bytes_max), last_(rt.random() >> 1) {
        static_assert(detail::offers_core<Member> && detail::offers_peers<Member>);
    }

    /// Calls `done` once the manifest and every chunk that it lists are durable here. `source` probably has them, and
    /// is asked first. Retries until success or cancel(). Precondition: the bytes are a well-formed manifest.
    /// With `may_be_gone`, the fetch of a content that may be thin also ends once all members lack the rest of it.
    id ensure(const shared_bytes& manifest, node_id source, unique_function<void()> done, bool may_be_gone = false) {
        const auto list = content::decode_manifest(manifest.view());
        LOCKSTEP_ASSERT(list.has_value());
        const id ticket = begin(source, std::move(done));
        wish& w = wishes_.at(ticket);
        w.list = *list;
        w.manifest = sha256(manifest.view());
        w.may_be_gone = may_be_gone && may_be_thin(w);
        if (w.may_be_gone) holding_log_[ticket] = {};
        if (store_.has(*w.manifest)) {
            advance(ticket);
        } else {
            w.awaited.try_emplace(*w.manifest, 0);
            awaiting_[*w.manifest].insert(ticket);
            keep({{*w.manifest, manifest}});
        }
        member_.turn_soon();
        return ticket;
    }
    /// Fetches the manifest with this hash and every chunk that it lists. Calls `done` once all are durable here.
    id ensure(const content_hash& manifest, node_id source, unique_function<void()> done) {
        if (const auto passed = sources_.extract(manifest); passed && source == no_node) source = passed.mapped();
        const id ticket = begin(source, std::move(done));
        wishes_.at(ticket).manifest = manifest;
        request(ticket, {{manifest, usual_manifest_bytes}});
        member_.turn_soon();
        return ticket;
    }
    /// Fetches individual chunks. Calls `done` once all are durable here.
    id ensure(std::vector<content::chunk_ref> chunks, node_id source, unique_function<void()> done) {
        const id ticket = begin(source, std::move(done));
        wish& w = wishes_.at(ticket);
        w.now = stage::chunks;
        w.list.emplace().refs = chunks;
        request(ticket, chunks);
        member_.turn_soon();
        return ticket;
    }
    /// Lets the chunks of this fetch draw on the store's reserve.
    void let_draw(id ticket) {
        if (const auto at = wishes_.find(ticket); at != wishes_.end()) at->second.may_draw = true;
    }
    /// Call if the other members fetch the same chunks now; see pull_plan::let_relay().
    void let_relay(id ticket) {
        const auto at = wishes_.find(ticket);
        if (at == wishes_.end()) return;
        at->second.may_be_relayed = true;
        for (const auto& [hash, bytes] : at->second.awaited) plan_.let_relay(hash);
    }
    /// Lets the fetch of a committed content end without its data, if that would go into a draft or no reachable peer
    /// has it. A user may have destroyed it.
    ///
    /// With `at`, that log entry waits for the fetch, and is recorded as committed before the fetch ends. A node with
    /// a budget for spares then waits for no data of a content that may be thin. Its writer fetches them later.
    void excuse(id ticket, log_position at) {
        const auto w = wishes_.find(ticket);
        if (w == wishes_.end() || w->second.now == stage::passing || !reader_.files()) return;
        w->second.may_be_gone = false;
        (at.index == log_index{} ? excused_ : holding_log_)[ticket] = at;
    }

    void cancel(id ticket) {
        if (!wishes_.contains(ticket)) return;
        stop_fetching(ticket);
        wishes_.erase(ticket);
    }
    /// Call with chunks that have become durable here without this fetcher.
    void stored(const std::vector<content_hash>& chunks) {
        for (const auto& hash : chunks) here(hash);
    }
    bool is_paused() const noexcept { return paused_; }
    content::plain_files* files() const noexcept { return reader_.files(); }

    void pause(bool paused) {
        paused_ = paused;
        member_.turn_soon();
    }
    /// Whether the manifest and all its chunks are known to be in the local store.
    bool complete(const shared_bytes& manifest) const { return complete_.contains(sha256(manifest.view())); }
    /// Call when damaged chunks were found. Clears the cache behind complete(), since any content may be affected.
    void doubt() { complete_.clear(); }

    /// Returns a request id that is unique in this run, and unlikely to match one of an earlier run.
    id next_id() noexcept { return ++last_; }

    /// Whether a chunk is being fetched or stored.
    bool awaits(const content_hash& chunk) const { return awaiting_.contains(chunk); }

    /// Call when a garbage collection begins. Adds the manifests and chunks of pending requests, which must be kept.
    /// Also clears the cache behind complete(), which forces new lookups in the store. A lookup protects a chunk from
    /// the running collection.
    void begin_collection(std::vector<content_hash>& manifests, std::vector<content_hash>& chunks) {
        complete_.clear();
        for (const auto& [ticket, w] : wishes_) {
            if (w.manifest) manifests.push_back(*w.manifest);
            else chunks.append_range(content::hashes_of(w.list->refs));
        }
    }

    /// Hashes the received chunks outside the event loop, and stores those that are wanted. The next query does not
    /// wait for that.
    void handle(node_id from, const chunk_answer& a) {
        const auto had = std::make_unique<bool[]>(a.chunks.size());
        for (std::size_t i = 0; i < a.chunks.size(); ++i) had[i] = !a.chunks[i].empty();
        auto arrived = plan_.answered(from, a.id, {had.get(), a.chunks.size()}, rt_.now());
        member_.turn_soon();
        if (arrived.empty()) return;
        std::size_t bytes = 0;
        for (const auto& chunk : a.chunks) bytes += chunk.size();
        unstored_bytes_ += bytes;
        offload(
            rt_, lane::reads, [chunks = a.chunks] { return content::by_hash(chunks); },
            alive_.guard([this, from, bytes, refs = std::move(arrived)](const chunks_by_hash& named) {
                unstored_bytes_ -= bytes;
                verify(from, refs, named);
            }));
    }

    time_point asked_at(const chunk_answer& a) const { return plan_.asked_at(a.id); }
    void overtaken(node_id peer, time_point sent_at) { plan_.overtaken(peer, sent_at); }
    bool has_silent_peer() const { return plan_.has_silent_peer(); }
    void reachable(node_id peer) { plan_.reachable(peer); }
    void unreachable(node_id peer) { plan_.unreachable(peer); }
    void interrupted(node_id peer) { plan_.interrupted(peer); }

    void turn() {
        let_pass(holding_log_);
        let_pass(excused_);
        const bool is_idle = plan_.chunks() == 0 && plan_.deadline() == never;
        if (is_idle || rests()) return;
        plan_.set_members(member_.id(), member_.leader());
        for (const node_id peer : plan_.peers())
            plan_.measured(peer, member_.links().round_trip(peer), member_.links().arriving_at(peer, channel::bulk));
        for (auto& query : plan_.take_queries(rt_.now()))
            member_.send(query.to, chunk_query{query.id, std::move(query.chunks)}, channel::urgent);
    }
    /// The time at which turn() must be called next.
    time_point deadline() const { return rests() ? never : plan_.deadline(); }

    std::uint64_t bytes_missing() const noexcept { return plan_.bytes(); }
    /// The oldest fetches of whole contents, each content once.
    std::vector<fetch_progress> progress(std::size_t count_max) const {
        std::vector<fetch_progress> all;
        for (const auto& [ticket, w] : wishes_) {
            if (all.size() == count_max) break;
            if (!w.manifest || !w.list || std::ranges::contains(all, *w.manifest, &fetch_progress::manifest)) continue;
            const bool is_listed = w.now == stage::chunks && !w.awaited.empty();
            const std::uint64_t missing = is_listed ? std::min(w.awaited_bytes, w.list->bytes) : w.list->bytes;
            const auto drafted = reader_.files() ? reader_.files()->drafted(ticket) : std::nullopt;
            all.push_back({*w.manifest, w.source, w.list->bytes, drafted.value_or(w.list->bytes - missing)});
        }
        return all;
    }

    bool awaits_store() const noexcept { return unstored_bytes_ != 0; }
    void check_invariants() const { plan_.check_invariants(); }

private:
    static constexpr std::size_t unstored_bytes_max = 16 << 20;  ///< limit for received bytes that are not durable yet
    static constexpr std::size_t complete_max = 1 << 16;
    /// What a manifest counts for in a query. Its size is unknown, and is larger only for files of many gigabytes.
    static constexpr std::uint32_t usual_manifest_bytes = 2 << 10;
    static constexpr std::size_t excused_at_once = 64;
    static constexpr std::size_t sources_max = 4096;
    using chunks_by_hash = content::chunks_by_hash;

    /// The steps of a fetch. `pieces` fetches a chunk list that is too long for the manifest, and is itself chunked.
    enum class stage : std::uint8_t { manifest, pieces, chunks, passing };
    struct wish {
        std::optional<content_hash> manifest;   ///< hash of the manifest to fetch; empty when fetching single chunks
        std::optional<content::manifest> list;  ///< the decoded manifest; empty until it is fetched
        stage now = stage::manifest;            ///< what is being fetched
        node_id source;
        std::map<content_hash, std::uint32_t> awaited;  ///< with their sizes
        std::uint64_t awaited_bytes = 0;
        bool may_draw = false;
        bool may_be_relayed = false;
        bool may_be_gone = false;
        unique_function<void()> done;
    };

    /// No more chunks are requested during a pause, or while too many received bytes wait for the disk.
    bool rests() const noexcept { return paused_ || unstored_bytes_ >= unstored_bytes_max; }

    void verify(node_id from, const std::vector<content::chunk_ref>& refs, const chunks_by_hash& named) {
        std::vector<content::named_chunk> arrived;
        for (const auto& ref : refs) {
            const auto at = named.find(ref.hash);
            if (at == named.end()) plan_.refused(ref.hash, from, rt_.now());
            else arrived.push_back({at->first, at->second});
        }
        keep(std::move(arrived));
        member_.turn_soon();
    }

    id begin(node_id source, unique_function<void()> done) {
        const id ticket = next_id();
        wish& w = wishes_[ticket];
        w.source = source;
        w.done = std::move(done);
        return ticket;
    }

    void request(id ticket, const std::vector<content::chunk_ref>& refs) {
        wish& w = wishes_.at(ticket);
        for (const auto& ref : refs) {
            if (store_.has(ref.hash) || !w.awaited.try_emplace(ref.hash, ref.bytes).second) continue;
            w.awaited_bytes += ref.bytes;
            plan_.want(ref, w.source, is_urgent(w));
            if (w.may_be_relayed) plan_.let_relay(ref.hash);
            awaiting_[ref.hash].insert(ticket);
        }
        if (w.awaited.empty()) return advance(ticket);
        member_.turn_soon();  // turn() sends the queries
    }

    /// Chunk lists and short contents overtake the data of long ones, since the log may wait for them.
    bool is_urgent(const wish& w) const {
        return w.manifest && (w.now != stage::chunks || w.list->bytes <= short_bytes_max_);
    }

    bool may_be_thin(const wish& w) const {
        return w.manifest && reader_.files() && reader_.files()->concerns(w.list->bytes);
    }

    /// Only the chunks that no file has or takes go into the packs.
    void request_data(id ticket, const std::vector<content::chunk_ref>& refs) {
        const wish& w = wishes_.at(ticket);
        if (!may_be_thin(w)) return request(ticket, refs);
        if (w.may_be_gone) {  // a draft would end at the first gap
            std::vector<content::chunk_ref> missing = refs;
            std::erase_if(missing, [this](const content::chunk_ref& ref) { return reader_.files()->holds(ref.hash); });
            return request(ticket, missing);
        }
        reader_.files()->receive(
            ticket, *w.manifest, refs, w.source,
            [this, ticket](const std::vector<content::chunk_ref>& rest) { request(ticket, rest); });
    }

    void stop_fetching(id ticket) {
        wish& w = wishes_.at(ticket);
        // If ensure() was given the manifest's bytes, the manifest only waits for the local disk. It was never
        // requested from `plan_`, so it must not be released there.
        const bool asked = w.now != stage::manifest || !w.list;
        for (const auto& [hash, bytes] : std::exchange(w.awaited, {})) {
            if (asked) plan_.release(hash);
            forget_awaiting(hash, ticket);
        }
        excused_.erase(ticket);
        holding_log_.erase(ticket);
        if (reader_.files()) reader_.files()->cancel(ticket);
    }

    bool may_pass(id ticket) const {
        const wish& w = wishes_.at(ticket);
        if (w.now != stage::chunks || !may_be_thin(w)) return false;
        if (w.awaited.empty()) return reader_.files()->drafted(ticket).has_value();
        // During a pause, a file of this node may be about to supply the data.
        if (!w.may_be_gone && holding_log_.contains(ticket) && reader_.files()->has_budget() && !paused_) return true;
        if (!w.may_be_gone) return member_.members().data_peers().empty() || plan_.is_absent(w.awaited.begin()->first);
        const bool all_answer =
            std::ranges::includes(plan_.peers(), member_.members().data_peers()) && !plan_.has_silent_peer();
        const auto is_absent = [this](const auto& chunk) { return plan_.is_absent(chunk.first); };
        return all_answer && std::ranges::all_of(w.awaited, is_absent);
    }

    void let_pass(const std::map<id, log_position>& fetches) {
        id next = 0;
        for (std::size_t count = 0; count < excused_at_once && fetches.lower_bound(next) != fetches.end(); ++count) {
            const auto [ticket, at] = *fetches.lower_bound(next);
            next = ticket + 1;
            if (may_pass(ticket)) pass(ticket, at);
        }
    }

    void pass(id ticket, log_position at) {
        wish& w = wishes_.at(ticket);
        sometimes(w.may_be_gone ? probe::undecided_content_passed : probe::committed_content_passed);
        stop_fetching(ticket);
        w.now = stage::passing;
        if (sources_.size() == sources_max) sources_.clear();
        sources_[*w.manifest] = w.source;
        member_.turn_soon();
        auto end = [this, ticket] {
            if (const auto ended = wishes_.extract(ticket)) ended.mapped().done();
        };
        if (at.index == log_index{}) end();
        else reader_.files()->record_committed(at, std::move(end));
    }

    /// Continues a request after everything that it waited for has arrived.
    void advance(id ticket) {
        wish& w = wishes_.at(ticket);
        if (w.now == stage::manifest) {
            if (!w.list) return read_manifest(ticket, *w.manifest);
            w.now = w.list->level == 1 ? stage::chunks : stage::pieces;
            return w.now == stage::chunks ? request_data(ticket, w.list->refs) : request(ticket, w.list->refs);
        }
        if (w.now == stage::pieces) {
            w.now = stage::chunks;
            return reader_.read_pieces(w.list->refs, [this, ticket](result<std::vector<content::chunk_ref>> chunks) {
                const auto at = wishes_.find(ticket);
                if (at == wishes_.end()) return;
                if (chunks) return request_data(ticket, *chunks);
                // The manifest points to a chunk that should contain a chunk list, but does not decode as one. Fetching
                // it again would return the same bytes, so the request stays incomplete.
                if (chunks.error() == errc::corrupt) return;
                at->second.now = stage::pieces;  // a part of the chunk list is unreadable: fetch it again
                request(ticket, at->second.list->refs);
            });
        }
        auto done = std::move(w.done);
        if (complete_.size() >= complete_max) complete_.clear();
        if (w.manifest) complete_.insert(*w.manifest);
        excused_.erase(ticket);
        holding_log_.erase(ticket);
        wishes_.erase(ticket);
        done();
    }

    void read_manifest(id ticket, const content_hash& manifest) {
        reader_.read({manifest}, [this, ticket, manifest](std::vector<std::optional<shared_bytes>> read) {
            const auto at = wishes_.find(ticket);
            if (at == wishes_.end()) return;
            if (!read.front()) return request(ticket, {{manifest, usual_manifest_bytes}});
            auto list = content::decode_manifest(read.front()->view());
            if (!list) return;  // not the hash of a manifest: the request can never be completed
            at->second.list = std::move(*list);
            advance(ticket);
        });
    }

    /// Stores chunks that arrived, and continues the requests that wait for them.
    void keep(std::vector<content::named_chunk> chunks) {
        if (chunks.empty()) return;
        std::size_t bytes = 0;
        for (const auto& chunk : chunks) bytes += chunk.bytes.size();
        unstored_bytes_ += bytes;
        std::vector<content_hash> names = content::hashes_of(chunks);
        auto wanted = [this, bytes, names] {
            if (std::ranges::any_of(names, [this](const auto& name) { return awaiting_.contains(name); })) return true;
            unstored_bytes_ -= bytes;
            return false;
        };
        auto draws = [this, names] {
            return std::ranges::any_of(names, [this](const content_hash& name) { return may_draw_for(name); });
        };
        auto done = [this, bytes, names = std::move(names)] {
            unstored_bytes_ -= bytes;
            for (const auto& name : names) here(name);
            member_.turn_soon();
        };
        writer_.store(std::move(chunks), std::move(done), std::move(wanted), std::move(draws));
    }

    bool may_draw_for(const content_hash& hash) const {
        const auto at = awaiting_.find(hash);
        return at != awaiting_.end() && std::ranges::any_of(at->second, [this](id ticket) {
                   const auto waits = wishes_.find(ticket);
                   return waits != wishes_.end() && waits->second.may_draw;
               });
    }

    void here(const content_hash& hash) {
        plan_.stored(hash);
        const auto at = awaiting_.find(hash);
        if (at == awaiting_.end()) return;
        const auto tickets = std::move(at->second);
        awaiting_.erase(at);
        for (const id ticket : tickets) {
            const auto waits = wishes_.find(ticket);
            if (waits == wishes_.end()) continue;
            if (const auto had = waits->second.awaited.extract(hash)) waits->second.awaited_bytes -= had.mapped();
            if (waits->second.awaited.empty()) advance(ticket);
        }
    }

    void forget_awaiting(const content_hash& hash, id ticket) {
        const auto at = awaiting_.find(hash);
        if (at == awaiting_.end()) return;
        at->second.erase(ticket);
        if (at->second.empty()) awaiting_.erase(at);
    }

    Member& member_;
    Runtime& rt_;
    Store& store_;
    Reader& reader_;
    Writer& writer_;
    content::pull_plan plan_;
    std::uint64_t short_bytes_max_;  ///< a content is short if it fits into one query
    std::map<id, wish> wishes_;
    /// The fetches that may end without their data. Those of log entries are apart, so that no others delay them.
    std::map<id, log_position> holding_log_, excused_;
    std::map<content_hash, node_id> sources_;  ///< of the contents that have passed, for their next fetch
    std::map<content_hash, std::set<id>> awaiting_;
    std::set<content_hash> complete_;  ///< cache of manifests whose chunks are all stored; may be cleared at any time
    std::size_t unstored_bytes_ = 0;
    bool paused_ = false;
    id last_;  ///< the last request id; starts at random, so that answers to an earlier run match no query
    lifetime alive_;
};

}  // namespace lockstep
