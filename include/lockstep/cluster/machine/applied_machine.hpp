// Runs everything that touches the user's machine on one lane, in order, so that slow user code delays no heartbeat.
// Entries that are committed while the lane works form the next batch.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/machine/batch_timer.hpp>
#include <lockstep/cluster/machine/machine_state.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/snapshot/kept_snapshot.hpp>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

namespace lockstep {

/// A machine_state as of log position `at`.
struct machine_snapshot {
    log_position at{};
    shared_bytes manifest{};  ///< empty for a machine on disk, unless a checkpoint was made or received
    /// Set in a snapshot that was loaded. The state is moved out when it becomes the applied one.
    std::shared_ptr<machine_state> loaded{};
    std::optional<raft::configuration_at> configuration{};  ///< in force at `at`; empty if that is the founding one
};

/// What a node needs to know of a state that replaces its own.
struct installed_state {
    session_table nodes;
    std::uint32_t version_reached = 1;
    mark_state marks{};
    std::string warning{};  ///< for the observer; usually empty
};

namespace detail {
inline installed_state installed_state_of(const machine_state& state) {
    return {state.nodes(), state.version_reached(), state.marks(), state.load_warning()};
}
}  // namespace detail

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member, runtime Runtime>
class applied_machine : public kept_snapshot<Member, Runtime, machine_snapshot> {
public:
    /// A node of this kind scans no folder, so the lane is free, also in a runtime of the user.
    static constexpr lane machine_lane = lane::scan;
    /// Entries that no caller waits for are applied after this time, or once they are this many.
    static constexpr duration gather_time_max = std::chrono::milliseconds(10);
    static constexpr std::size_t gathered_entries_max = 256;

    /// Calls `batch_applied` after applied() has advanced.
    applied_machine(Member& member, Runtime& rt, machine_kind kind, std::uint64_t digest_interval,
                    unique_function<void(applied_batch)> batch_applied)
        : kept_snapshot<Member, Runtime, machine_snapshot>(member, rt), member_(member), rt_(rt),
          kind_(std::move(kind)), digest_interval_(digest_interval), batch_applied_(std::move(batch_applied)) {
        static_assert(detail::offers_life_cycle<Member>);
    }
    applied_machine(const applied_machine&) = delete;
    applied_machine& operator=(const applied_machine&) = delete;
    ~applied_machine() { stop(); }

    std::shared_ptr<machine_state> fresh_state() const {
        return std::make_shared<machine_state>(kind_, digest_interval_);
    }
    std::shared_ptr<const stop_flag> stopping() const noexcept { return stop_; }

    /// A node without a snapshot passes an empty one at position 0, and calls create() next.
    void begin(machine_snapshot snapshot, snapshot_record_writer write) {
        if (snapshot.loaded) state_ = std::move(snapshot.loaded);
        if (state_) at_start_ = detail::installed_state_of(*state_);
        this->begin_with(std::move(snapshot), std::move(write));
    }
    bool has_state() const noexcept { return state_ != nullptr; }
    /// Like run(), on a new state.
    template <class Job, class Done>
    void create(Job job, Done done) {
        state_ = fresh_state();
        run(std::move(job), std::move(done));
    }
    /// Call if the start has replayed entries. The core delivers them all the same, and applied() follows it.
    void replayed(log_index last, installed_state state) {
        replayed_ = last;
        at_start_ = std::move(state);
    }
    /// Whether the state is still beyond applied(), and so must not be saved.
    bool is_ahead() const noexcept { return this->applied().index < replayed_; }
    /// Call once the cluster is known, before the first entry. Returns what the snapshot of the start holds.
    installed_state found(const founding_record& record, std::set<node_id> founders) {
        origin_ = origin_of(record);
        if (is_lost_) return {session_table()};
        if (this->applied().index == log_index{} || is_stored())
            run(
                [origin = origin_, ids = std::move(founders)](machine_state& state) {
                    state.set_origin(origin);
                    state.found(ids);
                    return true;
                },
                [](bool) {});
        return std::move(at_start_);
    }
    /// No callback follows.
    void stop() {
        *stop_ = true;
        alive_.end();
        batch_timer_.stop();
    }

    /// Call for each run of committed log entries, in order.
    void add(std::vector<raft::entry> run) {
        if (queued_.empty()) queued_ = std::move(run);
        else queued_.insert(queued_.end(), std::move_iterator(run.begin()), std::move_iterator(run.end()));
    }
    bool is_idle() const noexcept { return jobs_ == 0; }
    /// How long the lane has worked on its present job.
    duration busy_time() const { return is_idle() ? duration::zero() : rt_.now() - job_began_at_; }
    /// Whether the queued entries may wait for more. Ask only if no caller waits for them.
    bool gathers() {
        const bool may_wait = !queued_.empty() && queued_.size() < gathered_entries_max && batch_timer_.goes_on();
        has_gathered_ |= may_wait;
        return may_wait;
    }
    /// Whether gathers() has let one of the queued entries wait.
    bool has_gathered() const noexcept { return has_gathered_; }
    /// Gives the queued entries to the lane, up to the first state mark. `after` follows them in the same job.
    void flush(unique_function<void(const machine_state&, applied_batch&)> after = {}) {
        if (queued_.empty() || is_lost_) return;
        batch_timer_.batch_left();
        std::vector<raft::entry> taken = std::exchange(queued_, {});
        if (const auto mark = std::ranges::find_if(taken, is_state_mark); mark != taken.end()) {
            queued_.assign(std::move_iterator(mark + 1), std::move_iterator(taken.end()));
            taken.erase(mark + 1, taken.end());
        }
        has_gathered_ = has_gathered_ && !queued_.empty();
        const job_length length = length_of(taken);
        auto job = [entries = std::move(taken), then = std::move(after), self = member_.id(),
                    stop = stop_](machine_state& state) mutable {
            applied_batch batch = state.apply(std::move(entries), self, *stop);
            if (then) then(state, batch);
            if (batch.failure.code) *stop = true;
            return batch;
        };
        run(
            std::move(job),
            [this](applied_batch batch) {
                if (!batch.entries.empty()) this->set_applied({batch.entries.back().index, batch.entries.back().term});
                batch_applied_(std::move(batch));
            },
            length);
    }

    /// Replaces the state with the newest snapshot. `done` gets nothing if the log has brought the state that far.
    /// The queued entries come first, and `after_batch()` returns the argument for each flush().
    void install_newest(const auto& after_batch,
                        unique_function<void(const machine_snapshot&, std::optional<installed_state>)> done) {
        while (!queued_.empty() && !is_lost_) flush(after_batch());
        const machine_snapshot snapshot = this->newest_snapshot();
        auto job = [loaded = snapshot.loaded, origin = origin_, stop = stop_](machine_state& state) -> replacement {
            machine_state other = std::move(*loaded);  // a large machine takes long to destroy, so that happens here
            if (other.position().index <= state.position().index) return {};
            if (storage_error failure = other.reopen(); failure.code) {
                *stop = true;
                return {std::nullopt, std::move(failure)};
            }
            other.set_origin(origin);
            std::swap(state, other);
            return {detail::installed_state_of(state)};
        };
        ++installs_;
        run(std::move(job), [this, snapshot, then = std::move(done)](replacement r) {
            --installs_;
            if (r.failure.code) return stop_node("while a checkpoint was installed", r.failure);
            if (r.installed) this->set_applied(snapshot.at);
            is_lost_ = false;
            then(snapshot, std::move(r.installed));
        });
    }
    bool is_installing() const noexcept { return installs_ != 0; }
    /// Call after begin() if the log cannot bring the state up to the snapshot. Entries then wait for an install.
    void lose() noexcept {
        is_lost_ = true;
        this->set_applied({});
    }
    bool is_lost() const noexcept { return is_lost_; }

    // --- a machine on disk -------------------------------------------------------------------------------------------

    bool is_stored() const noexcept { return kind_.open != nullptr; }

    /// Commits, and runs `next(const machine_state&)` before any other job. `done` gets the position and the result of
    /// `next`. A failed commit may have undone commands, so it stops the node instead.
    template <class Next, class Done>
    void commit(bool durable, Next next, Done done) {
        struct committed {
            storage_error failure;
            log_position at;
            std::invoke_result_t<Next&, const machine_state&> made{};
        };
        auto job = [durable, then = std::move(next), stop = stop_](machine_state& state) {
            committed out{state.commit(durable), state.position()};
            if (out.failure.code) *stop = true;
            else out.made = then(state);
            return out;
        };
        run(std::move(job), [this, then = std::move(done)](committed out) mutable {
            if (out.failure.code) stop_node("in commit()", out.failure);
            else then(out.at, std::move(out.made));
        });
    }
    /// Commits for a stop, so that the next start applies nothing. The log covers a failure. Blocking. Precondition:
    /// stop() was called, and no background job runs.
    void finish() {
        if (state_ && state_->has_unsaved()) (void)state_->commit(/*durable=*/true);
    }
    /// Null if there is none. Precondition: stop() was called, and no background job runs.
    const machine_state* stopped_state() const noexcept { return state_.get(); }
    /// Runs the machine's destructor in the calling thread. Only finish() may follow.
    void destroy_state() noexcept { state_.reset(); }

    // -----------------------------------------------------------------------------------------------------------------

    void stop_node(const std::string& when, const storage_error& failure) {
        member_.life().fail("the machine failed " + when + ", this node stops (" + failure.detail + ")", failure.code);
    }

    /// Runs `job(machine_state&)` on the lane, and passes its result to `done`. The owner's next turn follows.
    template <class Job, class Done>
    void run(Job job, Done done, job_length length = job_length::any) {
        if (is_idle()) job_began_at_ = rt_.now();
        ++jobs_;
        auto unless_stopped = [state = state_, stop = stop_, work = std::move(job)]() mutable {
            return *stop ? std::nullopt : std::optional(std::tuple(work(*state)));
        };
        offload(rt_, machine_lane, std::move(unless_stopped),
                alive_.guard([this, then = std::move(done)](auto made) mutable {
                    --jobs_;
                    if (!is_idle()) job_began_at_ = rt_.now();
                    member_.turn_soon();
                    if (made) then(std::get<0>(std::move(*made)));
                }),
                length);
    }

    /// Reads the state, so no job may run meanwhile.
    void check_invariants() const { state_->check_invariants(); }

private:
    struct replacement {
        std::optional<installed_state> installed{};
        storage_error failure{};
    };
    static constexpr std::size_t brief_entries_max = 16;
    static constexpr std::size_t brief_bytes_max = 64 << 10;

    static job_length length_of(const std::vector<raft::entry>& entries) {
        if (entries.size() > brief_entries_max) return job_length::any;
        std::size_t bytes = 0;
        for (const raft::entry& e : entries) bytes += e.data.size();
        return bytes <= brief_bytes_max ? job_length::brief : job_length::any;
    }

    Member& member_;
    Runtime& rt_;
    machine_kind kind_;
    std::uint64_t digest_interval_;
    unique_function<void(applied_batch)> batch_applied_;
    std::shared_ptr<machine_state> state_;  ///< after begin(), only jobs of the lane may access the state
    std::shared_ptr<stop_flag> stop_ = std::make_shared<stop_flag>(false);
    installed_state at_start_;
    cluster_origin origin_;
    log_index replayed_;
    std::vector<raft::entry> queued_;  ///< bounded by raft::options::apply_bytes_max
    std::size_t jobs_ = 0;
    time_point job_began_at_{};
    std::size_t installs_ = 0;  ///< among the jobs
    bool is_lost_ = false;
    bool has_gathered_ = false;
    batch_timer<Member, Runtime> batch_timer_{member_, rt_, gather_time_max};
    lifetime alive_;
};

}  // namespace lockstep
