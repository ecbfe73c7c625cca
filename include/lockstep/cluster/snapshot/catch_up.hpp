// Installs another member's snapshot if the logs no longer contain all entries that this node lacks. Fetches the
// snapshot and all contents that it references, and then replaces the applied state in one step. Contents that this
// node has are not fetched. A newer request replaces an earlier one, and reuses the chunks fetched so far.
//
// Only the new state releases the chunks of the old one. So on a full disk, the snapshot and the small contents draw on
// the reserve, and large contents are fetched after the installation. A majority has stored them.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/newer_format.hpp>
#include <lockstep/cluster/snapshot/missing_contents.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/content/manifest.hpp>
#include <lockstep/raft/io.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// The message of a node that stops because it could not load the snapshot `name`. Empty if a new copy may help.
inline std::string unusable_snapshot_text(const std::string& name, const storage_error& error) {
    if (error.code == errc::newer_format) return newer_format_text(name);
    return error.code == errc::machine_failed ? name + " cannot be loaded: " + error.detail : std::string();
}

namespace detail {

/// A runtime that many nodes share may let only some of them fetch a snapshot at a time. await_catch_up() runs its task
/// in this node's turn. follow_catch_up() learns whether the node still needs that turn, and how many bytes it has got.
template <class R>
concept limits_catch_ups = requires(R& r, task fetch, bool is_under_way, std::uint64_t bytes_received) {
    { r.await_catch_up(std::move(fetch)) };
    { r.follow_catch_up(is_under_way, bytes_received) };
};

}  // namespace detail

/// `Member` is a lockstep::member, `State` a kept_snapshot and `Exchange` a content_exchange. snapshot_keeper describes
/// `Snapshots`. Runs on the event loop.
template <class Member, class State, runtime Runtime, class Exchange, class Snapshots>
class catch_up {
    using snapshot_type = typename Snapshots::snapshot_type;

public:
    /// `install` replaces the applied state by the newest snapshot.
    catch_up(Member& member, State& state, Runtime& rt, Exchange& exchange, Snapshots& snapshots,
             unique_function<void(log_position)> install)
        : member_(member), state_(state), rt_(rt), exchange_(exchange), snapshots_(snapshots),
          install_(std::move(install)) {
        static_assert(detail::offers_life_cycle<Member> && detail::offers_core<Member> && detail::offers_peers<Member>);
    }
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
        if (fetches_) return ask_in_turn();
        job_->snapshot = {.at = wanted.at, .manifest = {}, .configuration = wanted.configuration};
        keep();
    }
    /// From now on, takes only the position and the configuration of a snapshot, with an empty state.
    void fetch_nothing() noexcept { fetches_ = false; }

    void handle(node_id from, const snapshot_answer& a) {
        if (!job_ || job_->ask_again_at == never || from != job_->wanted.from || a.at != job_->wanted.at) return;
        job_->ask_again_at = never;
        // An answer without a valid manifest means that the peer has replaced the requested snapshot.
        if (!content::decode_manifest(a.manifest.view())) {
            sometimes(probe::snapshot_gone_at_source);
            return fail();
        }
        job_->snapshot = {.at = a.at, .manifest = a.manifest, .configuration = job_->wanted.configuration};
        exchange_.let_draw(wait_for([&](auto done) { return exchange_.ensure(a.manifest, from, std::move(done)); },
                                    [this] { read(); }));
    }

    void turn() {
        if constexpr (detail::limits_catch_ups<Runtime>)
            rt_.follow_catch_up(under_way(), member_.links().transport().counters().bulk_bytes_received);
        // Keep a job that is writing: dropping it would also drop the deferred request in `next`.
        if (!job_ || job_->storing || job_->keeping) return;
        if (state_.applied().index >= job_->wanted.at.index) return drop();
        if (job_->ask_again_at <= rt_.now()) ask();
        if (!job_->large.empty() && exchange_.is_disk_full()) leave_out_large();
    }
    bool under_way() const noexcept { return job_ != nullptr; }

    /// The snapshot that is being fetched. Parts that have not arrived yet are empty.
    snapshot_type fetching() const { return job_ ? job_->snapshot : snapshot_type{}; }

private:
    static constexpr duration ask_again_after = std::chrono::seconds(1);
    static constexpr duration pause_max = std::chrono::seconds(8);

    struct job {
        raft::install_request wanted;
        time_point ask_again_at = never;   ///< when to repeat the snapshot query; `never` once it is answered
        duration pause = ask_again_after;  ///< doubles with each query, since the answer may only be slow
        snapshot_type snapshot;
        std::set<typename Exchange::id> waiting;
        std::vector<typename Exchange::id> large;   ///< the fetches of large contents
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

    void ask_in_turn() {
        if constexpr (detail::limits_catch_ups<Runtime>) rt_.await_catch_up(guarded([this] { ask(); }));
        else ask();
    }

    void ask() {
        job_->ask_again_at = rt_.now() + job_->pause + 2 * member_.links().round_trip(job_->wanted.from);
        job_->pause = std::min(2 * job_->pause, pause_max);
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
        snapshots_.load(job_->snapshot, guarded([this](snapshot_type loaded, const storage_error& error) {
                            const std::string name = "the snapshot at index " +
                                                     std::to_string(job_->wanted.at.index.value) +
                                                     " received from another node";
                            if (auto why = unusable_snapshot_text(name, error); !why.empty())
                                return member_.life().fail(std::move(why), error.code);
                            if (error.code) return fail();
                            job_->snapshot = std::move(loaded);
                            gather();
                        }));
    }

    void gather() {
        job_->storing = true;
        snapshots_.gather(job_->snapshot, guarded([this](missing_contents missing) { fetch(std::move(missing)); }));
    }

    /// Fetches the contents that were not found locally from other members.
    void fetch(missing_contents missing) {
        job_->storing = false;
        if (const auto next = job_->next) return begin(*next);
        const node_id from = job_->wanted.from;
        const auto then = [this] { keep(); };
        for (const auto& manifest : missing.manifests)
            job_->large.push_back(
                wait_for([&](auto done) { return exchange_.ensure(manifest, from, std::move(done)); }, then));
        for (const auto ticket : job_->large) exchange_.excuse(ticket);
        exchange_.let_draw(wait_for(
            [&](auto done) { return exchange_.ensure(std::move(missing.chunks), from, std::move(done)); }, then));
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
            if (kept) install_(wanted.at);
            else member_.step(raft::input::install_failed{wanted});
            if (next) begin(*next);
        });
    }

    Member& member_;
    State& state_;
    Runtime& rt_;
    Exchange& exchange_;
    Snapshots& snapshots_;
    unique_function<void(log_position)> install_;
    std::shared_ptr<job> job_;
    bool fetches_ = true;
};

}  // namespace lockstep
