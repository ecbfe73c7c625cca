// Installs another member's snapshot if the logs no longer contain all entries that this node lacks. Fetches the tree
// and all file contents that it references, and then replaces the applied state in one step. Contents found in this
// node's chunk store, log or directory are not fetched. A newer request replaces an earlier one, and reuses the chunks
// fetched so far.
//
// Only the new state releases the chunks of the old one. So on a full disk, the tree and the small contents draw on the
// reserve, and large contents are fetched after the installation. A majority has stored them.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/codec/node_messages.hpp>
#include <lockstep/member/newer_format.hpp>
#include <lockstep/mirror/local/local_source.hpp>
#include <lockstep/raft/io.hpp>
#include <lockstep/transfer/log_contents.hpp>
#include <lockstep/transfer/tree_store.hpp>

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// `Member` is a lockstep::member, `State` an applied_state and `Exchange` a content_exchange. Runs on the event loop.
template <class Member, class State, runtime Runtime, file_system FileSystem, class Exchange>
class catch_up {
    using source_type = sync::local_source<FileSystem>;

public:
    using contents_type = log_contents<Member, State, Runtime, Exchange>;
    struct callbacks_type {
        /// Creates a reader that cuts these files of the replicated directory into chunks, to avoid fetching them.
        unique_function<std::shared_ptr<source_type>(std::vector<sync::source_file>)> source;
        /// Replaces the applied state by the newest snapshot.
        unique_function<void(log_position)> install;
        /// Called if the snapshot's format is too new for this program. The node must stop.
        unique_function<void(std::string)> fail;
    };

    catch_up(Member& member, State& state, Runtime& rt, Exchange& exchange, tree_store<Runtime, Exchange>& trees,
             contents_type& contents, callbacks_type callbacks)
        : member_(member), state_(state), rt_(rt), exchange_(exchange), trees_(trees), contents_(contents),
          callbacks_(std::move(callbacks)) {}
    catch_up(const catch_up&) = delete;
    catch_up& operator=(const catch_up&) = delete;

    void begin(const raft::install_request& wanted) {
        // Defer the new request until the current job's writes are durable. On a full disk, that may take long.
        if (job_ && (job_->storing || job_->keeping)) {
            sometimes(probe::newer_snapshot_wanted_meanwhile);
            job_->next = wanted;
            return;
        }
        drop();
        job_ = std::make_shared<job>();
        job_->wanted = wanted;
        ask();
    }

    void handle(node_id from, const snapshot_answer& a) {
        if (!job_ || job_->asked_at == never || from != job_->wanted.from || a.at != job_->wanted.at) return;
        job_->asked_at = never;
        // An answer without a valid manifest means that the peer has replaced the requested snapshot.
        if (!content::decode_manifest(a.manifest.view())) {
            sometimes(probe::snapshot_gone_at_source);
            return fail();
        }
        job_->snapshot = {a.at, a.manifest, {}, job_->wanted.configuration};
        exchange_.let_draw(wait_for([&](auto done) { return exchange_.ensure(a.manifest, from, std::move(done)); },
                                    [this] { read(); }));
    }

    void turn() {
        // Keep a job that is writing: dropping it would also drop the deferred request in `next`.
        if (!job_ || job_->storing || job_->keeping) return;
        if (state_.applied().index >= job_->wanted.at.index) return drop();
        if (job_->asked_at != never && rt_.now() - job_->asked_at >= ask_again_after) ask();
        if (!job_->large.empty() && exchange_.is_full() && exchange_.why_full() == errc::no_space) leave_out_large();
    }
    bool under_way() const noexcept { return job_ != nullptr; }

    /// The snapshot that is being fetched. Parts that have not arrived yet are empty.
    tree_snapshot fetching() const { return job_ ? job_->snapshot : tree_snapshot{}; }

private:
    static constexpr duration ask_again_after = std::chrono::seconds(1);

    struct job {
        raft::install_request wanted;
        time_point asked_at = never;  ///< when the snapshot query was last sent; `never` once it is answered
        tree_snapshot snapshot;
        std::set<content_hash> manifests;        ///< manifests of the large files to fetch
        std::vector<content::chunk_ref> chunks;  ///< contents of the small files to fetch
        std::set<typename Exchange::id> waiting;
        std::vector<typename Exchange::id> large;   ///< the fetches of `manifests`
        bool storing = false;                       ///< local contents are being copied to the chunk store
        bool keeping = false;                       ///< the snapshot is being made durable, which cannot be undone
        std::optional<raft::install_request> next;  ///< a newer request, deferred until the writes have finished
    };

    /// Wraps a callback so that it does nothing once the current job has ended or been replaced.
    template <class F>
    auto guarded(F f) {
        return [mine = std::weak_ptr<job>(job_), f = std::move(f)](auto&&... args) mutable {
            if (mine.lock()) f(std::forward<decltype(args)>(args)...);
        };
    }

    void ask() {
        job_->asked_at = rt_.now();
        member_.send(job_->wanted.from, snapshot_query{job_->wanted.at});
    }

    void drop() {
        if (!job_) return;
        for (const auto ticket : job_->waiting) exchange_.cancel(ticket);
        job_.reset();
    }

    void fail() {
        const raft::install_request wanted = job_->wanted;
        drop();
        member_.step(raft::input::install_failed{wanted});
    }

    /// Calls `ask_for` to start a fetch. Calls `then` once all fetches of the current job have finished. Returns
    /// the ticket of the fetch.
    template <class Ask, class Then>
    typename Exchange::id wait_for(Ask ask_for, Then then) {
        auto ticket = std::make_shared<typename Exchange::id>();
        auto here = [this, ticket, then = std::move(then)]() mutable {
            if (job_->waiting.erase(*ticket) != 0 && job_->waiting.empty()) then();
        };
        // The callback may run before ask_for() returns the ticket, so defer its work to the event loop.
        *ticket = ask_for(guarded([this, here = std::move(here)]() mutable { rt_.post(guarded(std::move(here))); }));
        job_->waiting.insert(*ticket);
        return *ticket;
    }

    void read() {
        trees_.read(job_->snapshot.manifest, guarded([this](result<folder::tree> tree) {
                        if (tree.error() == errc::newer_format)
                            return callbacks_.fail(newer_format_text("the snapshot at index " +
                                                                     std::to_string(job_->wanted.at.index.value) +
                                                                     " received from another node"));
                        if (!tree) return fail();
                        job_->snapshot.tree = std::move(*tree);
                        keep_own();
                    }));
    }

    /// Copies the contents of the snapshot's small files from this node's log to the chunk store, to avoid fetching
    /// them.
    void keep_own() {
        job_->storing = true;
        std::set<content_hash> wanted;
        job_->snapshot.tree.for_each([&](const folder::entry& e) {
            for_each_inline_content(e, [&](const content::chunk_ref& ref) {
                if (!exchange_.has(ref.hash)) wanted.insert(ref.hash);
            });
        });
        contents_.keep(std::move(wanted), state_.newest_snapshot().at.index + 1, member_.log_end(),
                       guarded([this](std::set<content_hash> missing) { read_files(missing); }));
    }

    /// Looks for missing contents in the replicated directory, at the paths that the snapshot gives. Skips large files
    /// that the snapshot leaves unchanged, since their chunks are already in the store.
    void read_files(const std::set<content_hash>& missing) {
        const folder::tree& tree = job_->snapshot.tree;
        std::vector<sync::source_file> files;
        diff(state_.committed(), tree, [&](entry_id, const folder::entry*, const folder::entry* e) {
            if (!e || e->manifest == content_hash{} || !job_->manifests.insert(e->manifest).second) return;
            files.push_back({tree.path_of(e->id).value_or(std::string()), std::nullopt});
        });
        tree.for_each([&](const folder::entry& e) {
            for_each_inline_content(e, [&](const content::chunk_ref& ref) {
                if (!missing.contains(ref.hash)) return;
                job_->chunks.push_back(ref);
                if (e.type == folder::entry_type::file)
                    files.push_back({tree.path_of(e.id).value_or(std::string()), ref});
            });
        });
        read_on(callbacks_.source(std::move(files)));
    }

    void read_on(std::shared_ptr<source_type> source) {
        offload(
            rt_, lane::reads, [source] { return source->next(); },
            guarded([this, source](std::vector<content::named_chunk> found) {
                if (found.empty()) return fetch();
                exchange_.store(std::move(found), guarded([this, source] { read_on(source); }));
            }));
    }

    /// Fetches the contents that were not found locally from other members.
    void fetch() {
        job_->storing = false;
        if (const auto next = job_->next) return begin(*next);
        const auto manifests = std::exchange(job_->manifests, {});
        auto chunks = std::exchange(job_->chunks, {});
        const node_id from = job_->wanted.from;
        const auto then = [this] { keep(); };
        for (const auto& manifest : manifests)
            job_->large.push_back(
                wait_for([&](auto done) { return exchange_.ensure(manifest, from, std::move(done)); }, then));
        exchange_.let_draw(
            wait_for([&](auto done) { return exchange_.ensure(std::move(chunks), from, std::move(done)); }, then));
    }

    void leave_out_large() {
        sometimes(probe::snapshot_installed_for_want_of_room);
        for (const auto ticket : std::exchange(job_->large, {})) {
            exchange_.cancel(ticket);
            job_->waiting.erase(ticket);
        }
        if (job_->waiting.empty()) keep();
    }

    void keep() {
        if (state_.applied().index >= job_->wanted.at.index) return drop();
        job_->keeping = true;
        state_.keep_snapshot(job_->snapshot, {}, [this](bool kept) {
            const raft::install_request wanted = job_->wanted;
            const auto next = job_->next;
            job_.reset();
            if (kept) callbacks_.install(wanted.at);
            else member_.step(raft::input::install_failed{wanted});
            if (next) begin(*next);
        });
    }

    Member& member_;
    State& state_;
    Runtime& rt_;
    Exchange& exchange_;
    tree_store<Runtime, Exchange>& trees_;
    contents_type& contents_;
    callbacks_type callbacks_;
    std::shared_ptr<job> job_;
};

}  // namespace lockstep
