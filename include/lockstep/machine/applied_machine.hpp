// Runs everything that touches the user's machine on one lane, in order, so that slow user code delays no heartbeat.
// Entries that are committed while the lane works form the next batch.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/thin_shared.hpp>
#include <lockstep/machine/batch_timer.hpp>
#include <lockstep/machine/machine_state.hpp>
#include <lockstep/snapshot/kept_snapshot.hpp>

#include <chrono>
#include <memory>
#include <optional>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

namespace lockstep {

/// A machine_state as of log position `at`.
struct machine_snapshot {
    log_position at{};
    shared_bytes manifest{};
    /// Set in a snapshot that was loaded. The state is moved out when it becomes the applied one.
    std::shared_ptr<machine_state> loaded{};
    std::optional<raft::configuration_at> configuration{};  ///< in force at `at`; empty if that is the founding one
};

/// What a node needs to know of a state that replaces its own.
struct installed_state {
    session_table nodes;
    std::uint32_t version_reached = 1;
    mark_state marks{};
};

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member, runtime Runtime>
class applied_machine : public kept_snapshot<Member, Runtime, machine_snapshot> {
public:
    /// A node of this kind scans no folder, so the lane is free, also in a runtime of the user.
    static constexpr lane machine_lane = lane::scan;

    /// Calls `batch_applied` after applied() has advanced.
    applied_machine(Member& member, Runtime& rt, machine_kind kind, std::uint64_t digest_interval,
                    unique_function<void(applied_batch)> batch_applied)
        : kept_snapshot<Member, Runtime, machine_snapshot>(member, rt), member_(member), rt_(rt),
          kind_(std::move(kind)), digest_interval_(digest_interval), batch_applied_(std::move(batch_applied)) {}
    applied_machine(const applied_machine&) = delete;
    applied_machine& operator=(const applied_machine&) = delete;
    ~applied_machine() { stop(); }

    std::shared_ptr<machine_state> fresh_state() const {
        return thin::make_shared<machine_state>(kind_, digest_interval_);
    }
    std::shared_ptr<const stop_flag> stopping() const noexcept { return stop_; }

    /// A node without a snapshot passes an empty one at position 0, and calls create() next.
    void begin(machine_snapshot snapshot, snapshot_record_writer write) {
        state_ = std::move(snapshot.loaded);
        if (state_) at_start_ = {state_->nodes(), state_->version_reached(), state_->marks()};
        this->begin_with(std::move(snapshot), std::move(write));
    }
    bool has_state() const noexcept { return state_ != nullptr; }
    void create(unique_function<void(const storage_error&)> done) {
        state_ = fresh_state();
        run([](machine_state& state) { return state.create(); }, std::move(done));
    }
    /// Call once the cluster is known, before the first entry. Returns what the snapshot of the start holds.
    installed_state found(std::set<node_id> founders) {
        if (this->applied().index == log_index{})
            run(
                [ids = std::move(founders)](machine_state& state) {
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

    /// Call for each committed log entry, in order.
    void add(const raft::entry& e) { queued_.push_back(e); }
    bool is_idle() const noexcept { return jobs_ == 0; }
    /// Whether the queued entries may wait for more. Ask only if no caller waits for them.
    bool gathers() { return !queued_.empty() && batch_timer_.goes_on(); }
    /// Gives the queued entries to the lane.
    void flush() {
        if (queued_.empty()) return;
        batch_timer_.batch_left();
        const job_length length = length_of(queued_);
        auto job = [entries = std::exchange(queued_, {}), self = member_.id(),
                    stop = stop_](machine_state& state) mutable {
            applied_batch batch = state.apply(std::move(entries), self, *stop);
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
    void install_newest(unique_function<void(const machine_snapshot&, std::optional<installed_state>)> done) {
        flush();
        const machine_snapshot snapshot = this->newest_snapshot();
        auto job = [loaded = snapshot.loaded](machine_state& state) -> std::optional<installed_state> {
            machine_state other = std::move(*loaded);  // a large machine takes long to destroy, so that happens here
            if (other.position().index <= state.position().index) return std::nullopt;
            std::swap(state, other);
            return installed_state{state.nodes(), state.version_reached(), state.marks()};
        };
        run(std::move(job), [this, snapshot, then = std::move(done)](std::optional<installed_state> installed) {
            if (installed) this->set_applied(snapshot.at);
            then(snapshot, std::move(installed));
        });
    }

    /// Runs `job(machine_state&)` on the lane, and passes its result to `done`. The owner's next turn follows.
    template <class Job, class Done>
    void run(Job job, Done done, job_length length = job_length::any) {
        ++jobs_;
        auto unless_stopped = [state = state_, stop = stop_, work = std::move(job)]() mutable {
            return *stop ? std::nullopt : std::optional(std::tuple(work(*state)));
        };
        offload(rt_, machine_lane, std::move(unless_stopped),
                alive_.guard([this, then = std::move(done)](auto made) mutable {
                    --jobs_;
                    member_.turn_soon();
                    if (made) then(std::get<0>(std::move(*made)));
                }),
                length);
    }

    /// Reads the state, so no job may run meanwhile.
    void check_invariants() const { state_->check_invariants(); }

private:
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
    std::shared_ptr<stop_flag> stop_ = thin::make_shared<stop_flag>(false);
    installed_state at_start_;
    std::vector<raft::entry> queued_;  ///< bounded by raft::options::apply_bytes_max
    std::size_t jobs_ = 0;
    batch_timer<Member, Runtime> batch_timer_{member_, rt_};
    lifetime alive_;
};

}  // namespace lockstep
