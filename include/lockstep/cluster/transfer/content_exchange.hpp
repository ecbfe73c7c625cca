// Gives the other parts of a node access to the chunks of large contents. Chunks are read, stored, fetched from other
// members and served to them. Before a content is proposed, a majority fetches it.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/transfer/chunk_fetcher.hpp>
#include <lockstep/cluster/transfer/chunk_gatherer.hpp>
#include <lockstep/cluster/transfer/chunk_server.hpp>
#include <lockstep/cluster/transfer/chunk_writer.hpp>
#include <lockstep/cluster/transfer/content_preparer.hpp>
#include <lockstep/cluster/transfer/content_reader.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <algorithm>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace lockstep {

struct exchange_callbacks {
    /// A write to the chunk store failed, and it is unknown which chunks are durable. The node must stop.
    unique_function<void(const storage_error&)> failed;
    unique_function<void()> damaged;   ///< a stored chunk is damaged, and was removed
    unique_function<void(bool)> room;  ///< called with false when the disk is full, and true when it has room again
};

/// `Member` is a lockstep::member and `Store` an open storage::chunk_store. Runs on the event loop.
template <class Member, runtime Runtime, file_system FileSystem, class Store>
class content_exchange {
    using reader = content_reader<Runtime, FileSystem, Store>;
    using writer = chunk_writer<Runtime, Store>;
    using fetcher = chunk_fetcher<Member, Runtime, Store, reader, writer>;
    using gatherer = chunk_gatherer<Member, Runtime, reader>;

public:
    using id = typename fetcher::id;

    content_exchange(Member& member, Runtime& rt, FileSystem& fs, Store& store, exchange_callbacks callbacks,
                     content::pull_options pulls = {})
        : member_(member), rt_(rt), store_(store), damaged_(std::move(callbacks.damaged)),
          reader_(rt, fs, store, [this] { damaged(); }),
          writer_(rt, store, {std::move(callbacks.failed), std::move(callbacks.room), [this] { member_.turn_soon(); }}),
          fetcher_(member, rt, store, reader_, writer_, pulls), preparer_(member, rt, fetcher_),
          server_(member, reader_, passing_), gatherer_(member, rt, reader_, passing_, pulls) {
        static_assert(detail::offers_peers<Member>);
    }
    content_exchange(const content_exchange&) = delete;
    content_exchange& operator=(const content_exchange&) = delete;

    // --- local chunks ------------------------------------------------------------------------------------------------

    /// Call before the first turn(), if the node keeps chunks outside its packs too.
    void use_files(content::plain_files& plain) noexcept { reader_.use_files(plain); }
    content::plain_files* files() const noexcept { return reader_.files(); }
    bool may_be_thin(std::uint64_t size) const { return files() && files()->concerns(size); }
    bool would_be_thin(const content::file_label& file) const { return files() && files()->would_be_thin(file); }

    /// Whether the packs have the chunk.
    bool has(const content_hash& chunk) { return store_.has(chunk); }
    /// Whether the packs or a file have it.
    bool holds(const content_hash& chunk) { return has(chunk) || (files() && files()->holds(chunk)); }
    /// `done` gets nullopt for each chunk that cannot be read.
    void read_chunks(const std::vector<content_hash>& hashes,
                     unique_function<void(std::vector<std::optional<shared_bytes>>)> done) {
        reader_.read(hashes, std::move(done));
    }
    /// Lets one background job read many chunks; see content_reader::stream().
    template <class Job, class Done>
    void stream_chunks(lane on, const std::vector<content_hash>& hashes, Job job, Done done) {
        reader_.stream(on, hashes, std::move(job), std::move(done));
    }
    error_code read_shortage() const noexcept { return reader_.shortage(); }
    /// Lists the chunks of a manifest in file order. `done` gets nullopt if the list cannot be read now.
    void list_chunks(const content_hash& manifest,
                     unique_function<void(std::optional<std::vector<content::chunk_ref>>)> done) {
        reader_.list(manifest, std::move(done));
    }
    /// Reads a small content into memory. `done` gets nullopt if it cannot be read now.
    void read_whole(const content_hash& manifest, unique_function<void(std::optional<shared_bytes>)> done) {
        reader_.read_whole(manifest, std::move(done));
    }
    /// Makes chunks durable; see chunk_writer. Fetches that wait for them go on.
    void store(
        std::vector<content::named_chunk> chunks, unique_function<void()> done,
        unique_function<bool()> wanted = [] { return true; }) {
        auto stored = [this, names = content::hashes_of(chunks), then = std::move(done)] {
            fetcher_.stored(names);
            then();
        };
        writer_.store(std::move(chunks), std::move(stored), std::move(wanted));
    }
    /// Like store(), for the chunks of a snapshot. They draw on the store's reserve while it is open.
    void store_for_snapshot(std::vector<content::named_chunk> chunks, unique_function<void()> done) {
        writer_.store(std::move(chunks), std::move(done), [] { return true; }, [this] { return is_reserve_open_; });
    }
    /// Open the reserve only for a snapshot that releases chunks. Others would use it up.
    void open_reserve(bool is_open) noexcept { is_reserve_open_ = is_open; }
    /// Of the store's disk, as last measured.
    std::optional<std::uint64_t> free_bytes() const { return store_.status().free_bytes; }
    bool is_full() const noexcept { return writer_.is_full(); }
    /// Unlike is_full(), this is false if only descriptors are short.
    bool is_disk_full() const noexcept { return is_full() && why_full() == errc::no_space; }
    void set_lacks_room(bool lacks_room) { writer_.set_lacks_room(lacks_room); }
    error_code why_full() const noexcept { return writer_.why_full(); }

    // --- chunks that others have; see chunk_fetcher ------------------------------------------------------------------

    /// Calls `done` once all of `what` is durable here: single chunks, or a manifest with every chunk that it lists.
    /// The manifest may be given by its hash.
    template <class What>
    id ensure(What&& what, node_id source, unique_function<void()> done) {
        return fetcher_.ensure(std::forward<What>(what), source, std::move(done));
    }
    /// Like ensure(), but goes without the chunks of a thin file that all members lack.
    id ensure_unless_gone(const shared_bytes& manifest, node_id source, unique_function<void()> done) {
        return fetcher_.ensure(manifest, source, std::move(done), /*may_be_gone=*/true);
    }
    /// Call before the content of a file is fetched.
    void expect(const content_hash& manifest, const content::file_label& file) {
        if (files()) files()->expect(manifest, file);
    }
    void excuse(id ticket, log_position at = {}) { fetcher_.excuse(ticket, at); }
    /// See chunk_gatherer.
    id gather(std::vector<content::chunk_ref> chunks, node_id source, gathered_handler done,
              bool may_be_relayed = false) {
        const id ticket = next_id();
        gatherer_.gather(ticket, std::move(chunks), source, std::move(done), may_be_relayed);
        return ticket;
    }
    id next_id() noexcept { return fetcher_.next_id(); }
    void doubt() { fetcher_.doubt(); }
    void let_draw(id ticket) { fetcher_.let_draw(ticket); }
    /// While paused, no chunks are requested from peers.
    void pause_fetching(bool paused) { fetcher_.pause(paused); }
    void cancel(id ticket) {
        fetcher_.cancel(ticket);
        gatherer_.cancel(ticket);
    }
    bool complete(const shared_bytes& manifest) const { return fetcher_.complete(manifest); }
    bool awaits(const content_hash& chunk) const { return fetcher_.awaits(chunk); }
    std::uint64_t bytes_missing() const noexcept {
        return fetcher_.bytes_missing() + (files() ? files()->bytes_missing() : 0);
    }
    std::vector<fetch_progress> progress(std::size_t count_max) const { return fetcher_.progress(count_max); }

    // --- contents that are to be proposed; see content_preparer ------------------------------------------------------

    id prepare(const shared_bytes& manifest, unique_function<void()> done, const content::file_label& file = {}) {
        return preparer_.prepare(manifest, std::move(done), label_to_send(file));
    }
    void send_ahead(std::span<const content::chunk_ref> chunks, std::optional<std::uint64_t> first = {},
                    const content::file_label& file = {}) {
        preparer_.send_ahead(chunks, first, label_to_send(file));
    }
    detail::fresh_chunks& fresh() noexcept { return server_.fresh(); }
    void stop_preparing(id ticket) { preparer_.stop_preparing(ticket); }
    void withdraw_ahead(const content::file_label& file = {}) { preparer_.withdraw_ahead(label_to_send(file)); }
    void hint(const shared_bytes& manifest, node_id from, unique_function<void()> arrived = {}) {
        preparer_.hint(manifest, from, std::move(arrived));
    }
    void applied(const shared_bytes& manifest) { preparer_.applied(manifest); }
    void forget_unconfirmed_requests() {
        preparer_.forget_unconfirmed_requests();
        passing_.clear();
    }
    std::size_t preparing() const noexcept { return preparer_.preparing(); }

    /// Call when a garbage collection begins. Adds the manifests and chunks of transfers in progress, which must be
    /// kept.
    void begin_collection(std::vector<content_hash>& manifests, std::vector<content_hash>& chunks) {
        fetcher_.begin_collection(manifests, chunks);
        preparer_.add_roots(manifests, chunks);
    }

    // --- other members -----------------------------------------------------------------------------------------------

    void handle(node_id from, const chunk_query& q) { server_.handle(from, q); }
    void handle(node_id from, const chunk_answer& a) {
        if ((a.id & chunk_query::unstored) != 0) {
            fetcher_.overtaken(from, gatherer_.asked_at(a));
            gatherer_.handle(from, a);
        } else {
            gatherer_.overtaken(from, fetcher_.asked_at(a));
            fetcher_.handle(from, a);
        }
    }
    void handle(node_id from, const prepare_query& q) { preparer_.handle(from, q); }
    void handle(node_id from, const prepare_answer& a) { preparer_.handle(from, a); }
    bool has_silent_peer() const { return fetcher_.has_silent_peer() || gatherer_.has_silent_peer(); }
    bool has_peers() const { return !member_.members().data_peers().empty(); }
    void drained(node_id peer) { server_.drained(peer); }
    /// Call when a bulk connection to or from the peer has ended.
    void interrupted(node_id peer) {
        fetcher_.interrupted(peer);
        gatherer_.interrupted(peer);
        member_.turn_soon();
    }
    void reachable(node_id peer) {
        fetcher_.reachable(peer);
        gatherer_.reachable(peer);
        preparer_.reachable(peer);
        member_.turn_soon();
    }
    void unreachable(node_id peer) {
        fetcher_.unreachable(peer);
        gatherer_.unreachable(peer);
        preparer_.unreachable(peer);
        server_.unreachable(peer);
        member_.turn_soon();
    }

    void turn() {
        fetcher_.turn();
        gatherer_.turn(/*may_ask=*/!fetcher_.is_paused());
        if (writer_.is_full()) preparer_.forget_stale_requests();
        preparer_.turn();
        writer_.turn();
        passing_.turn(rt_.now());
    }
    /// The time at which turn() must be called next.
    time_point deadline() const {
        return std::min(
            {fetcher_.deadline(), gatherer_.deadline(), preparer_.deadline(), writer_.deadline(), passing_.deadline()});
    }

    /// Whether no chunk waits for this disk, and no peer for an answer.
    bool is_idle() const { return writer_.is_idle() && !fetcher_.awaits_store() && server_.is_idle(); }
    void check_invariants() const { fetcher_.check_invariants(); }

private:
    /// A label names a file that may be thin. None is, until the log format is raised.
    content::file_label label_to_send(const content::file_label& file) const {
        return may_be_thin(UINT64_MAX) ? file : content::file_label{};
    }

    void damaged() {
        fetcher_.doubt();
        damaged_();
    }

    Member& member_;
    Runtime& rt_;
    Store& store_;
    unique_function<void()> damaged_;
    reader reader_;
    writer writer_;
    fetcher fetcher_;
    content_preparer<Member, Runtime, fetcher> preparer_;
    detail::passing_chunks passing_;
    chunk_server<Member, reader> server_;
    gatherer gatherer_;
    bool is_reserve_open_ = false;
};

}  // namespace lockstep
