// Records the outcomes of a node's entries, and decides when its state is hashed:
//
//   after each batch    if the state is small
//   at rest             so that the next start can check the last commands; under load, every few seconds
//   at a state mark     on all members, which compare their hashes; a busy one does it later, unless a command comes
//   at a stop
//
// The state is copied as for a snapshot. Unless it is small, the copy is hashed on another lane.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/machine/applied_machine.hpp>
#include <lockstep/cluster/machine/outcomes/hash_budget.hpp>
#include <lockstep/cluster/machine/outcomes/outcome_files.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop. All objects passed by reference must outlive it.
template <class Member, runtime Runtime, file_system FileSystem>
class outcome_keeper {
public:
    using files_type = outcome_files<FileSystem>;
    using hash_handler = unique_function<void(const machine_digest&)>;

    /// A state is small if it has at most this many bytes, and its last print took less than this time.
    static constexpr std::size_t small_bytes_max = 2048;
    static constexpr duration small_time_max = std::chrono::milliseconds(2);
    static constexpr duration rest_after = std::chrono::milliseconds(100);
    static constexpr duration print_after_max = std::chrono::seconds(5);

    /// `hashed` gets the hash of the state at a state mark.
    outcome_keeper(applied_machine<Member, Runtime>& machine, Runtime& rt, files_type files,
                   std::shared_ptr<hash_budget> budget, hash_handler hashed)
        : machine_(machine), rt_(rt), lane_(std::make_shared<lane_part>(std::move(files))),
          budget_(budget ? std::move(budget) : std::make_shared<hash_budget>()), hashed_(std::move(hashed)) {}
    void stop() noexcept { alive_.end(); }

    /// For jobs of the machine's lane.
    std::shared_ptr<files_type> files() const { return {lane_, &lane_->files}; }
    bool may_ask_for_hash() const { return budget_->for_asking.allows(rt_.now()); }
    /// Meanwhile, a snapshot would need the memory for a third copy.
    bool holds_copy() const noexcept { return holds_copy_; }

    /// The step that follows the next batch on the machine's lane.
    unique_function<void(const machine_state&, applied_batch&)> after_batch() const {
        return [lane = lane_, may_print = budget_->for_restarts.allows(rt_.now())](const machine_state& state,
                                                                                   applied_batch& batch) {
            if (batch.outcomes.empty()) return;
            outcome_record record{state.position(), std::move(batch.outcomes), {}, state.layouts()};
            if (may_print && lane->lacks_print(state)) record.state = lane->print_if_small(state, batch.print_time);
            lane->files.append(record);
        };
    }
    /// Call after each batch, before the next one begins. `may_copy` is false while a snapshot holds a copy.
    void applied(const applied_batch& batch, bool may_copy) {
        const time_point now = rt_.now();
        budget_->for_restarts.spend(batch.print_time, now);
        rest_at_ = now + rest_after;
        print_at_ = std::min(print_at_, now + print_after_max);
        has_applied_ = true;
        if (batch.ends_at_state_mark) print(machine_.applied().index, may_copy && budget_->for_marks.allows(now));
    }

    void turn(bool may_copy) {
        if (const log_index snapshot = machine_.newest_snapshot().at.index; snapshot > dropped_) {
            dropped_ = snapshot;
            on_lane([snapshot](lane_part& lane) { lane.files.drop_up_to(snapshot); });
        }
        const time_point now = rt_.now();
        if (now >= rest_at_) {
            rest_at_ = never;
            print_at_ = now;
            on_lane([](lane_part& lane) { lane.files.close(); });
        }
        // Behind a long job, the copy would be announced for long, and keep snapshots from beginning.
        const bool is_free = may_copy && !holds_copy_ && machine_.busy_time() < rest_after;
        if (!is_free) return;
        if (owed_mark_ && budget_->for_marks.allows(now)) return print(owed_mark_, /*may_copy=*/true);
        if (now < print_at_ || !budget_->for_restarts.allows(now)) return;
        print_at_ = never;
        print(std::nullopt, /*may_copy=*/true);
    }

    /// Blocking. Precondition: the node has stopped, and no background job runs.
    void finish(const machine_state* state) {
        if (state && has_applied_ && lane_->lacks_print(*state))
            lane_->add({state->position(), {}, state->print(), state->layouts()}, state->changed_at());
        lane_->files.sync();
        lane_->files.close();
    }

private:
    /// A simulated runtime has no such clock, and its hashes cost nothing.
    static time_point job_clock() {
        if constexpr (requires { Runtime::job_clock(); }) return Runtime::job_clock();
        else return {};
    }

    /// Only jobs of the machine's lane use it.
    struct lane_part {
        files_type files;
        log_index printed{};  ///< the last change that a print covers
        std::uint64_t loaded_bytes = 0;
        bool is_small = true;

        bool lacks_print(const machine_state& state) const { return state.changed_at() > printed; }

        std::optional<state_print> print_if_small(const machine_state& state, duration& cost) {
            if (std::exchange(loaded_bytes, state.loaded_bytes()) != state.loaded_bytes())
                is_small = loaded_bytes <= small_bytes_max;
            if (!is_small) return std::nullopt;
            const time_point begin = job_clock();
            std::optional<state_print> made = state.print(small_bytes_max);
            cost = job_clock() - begin;
            is_small = made && cost < small_time_max;
            if (!made) return made;
            made->is_cheap = is_small;
            printed = state.changed_at();
            return made;
        }
        void add(const outcome_record& record, log_index changed_at) {
            printed = std::max(printed, changed_at);
            if (record.state) files.append(record);
            files.close();
        }
    };

    /// A print on its way from the machine's lane to the hashing lane and back.
    struct printing {
        outcome_record record{};
        log_index changed_at{};
        log_index loaded{};
        std::optional<log_index> mark{};  ///< set if the members compare this print
        frozen_print rest{};
        duration cost{};
        std::uint64_t bytes = 0;
    };

    void on_lane(auto step) {
        auto job = [lane = lane_, work = std::move(step)](machine_state&) {
            work(*lane);
            return true;
        };
        machine_.run(std::move(job), [](bool) {});
    }

    void print(std::optional<log_index> mark, bool may_copy) {
        if (mark) owed_mark_.reset();
        may_copy = may_copy && !std::exchange(holds_copy_, true);
        auto begin = [lane = lane_, mark, may_copy](const machine_state& state) {
            printing p{{state.position(), {}, {}, state.layouts()}, state.changed_at(), state.stored().loaded};
            if (mark && state.compares_hashes() && state.is_unchanged_since(*mark)) p.mark = mark;
            if (!p.mark && !lane->lacks_print(state)) return p;
            p.record.state = lane->print_if_small(state, p.cost);
            if (p.record.state) lane->add(p.record, p.changed_at);
            if (p.record.state || !may_copy) return p;
            const time_point copying = job_clock();
            p.rest = state.freeze_print();
            p.cost += job_clock() - copying;
            return p;
        };
        machine_.run(std::move(begin), [this, may_copy](printing p) {
            if (p.rest) return hash_copy(std::move(p));
            if (may_copy) holds_copy_ = false;
            else if (p.mark && !p.record.state) owed_mark_ = p.mark;
            printed(p);
        });
    }

    void hash_copy(printing begun) {
        auto job = [p = std::move(begun), stop = machine_.stopping()]() mutable {
            const time_point begin = job_clock();
            p.record.state = std::exchange(p.rest, {})(*stop, p.bytes);
            p.cost += job_clock() - begin;
            return std::move(p);
        };
        offload(rt_, lane::large, std::move(job), alive_.guard([this](const printing& p) {
            holds_copy_ = false;
            const bool is_small = p.record.state && p.bytes <= small_bytes_max && p.cost < small_time_max;
            on_lane([record = p.record, changed_at = p.changed_at, is_small](lane_part& lane) {
                lane.add(record, changed_at);
                lane.is_small = is_small;
            });
            printed(p);
        }));
    }

    void printed(const printing& p) {
        const time_point now = rt_.now();
        if (!p.mark) return budget_->for_restarts.spend(p.cost, now);
        budget_->for_marks.spend(p.cost, now);
        budget_->for_asking.spend(p.cost, now);
        if (const std::optional<state_hash> hash = p.record.state.value_or(state_print{}).hash)
            hashed_({*p.mark, hash->values ^ hash->order, p.loaded, hash});
    }

    applied_machine<Member, Runtime>& machine_;
    Runtime& rt_;
    std::shared_ptr<lane_part> lane_;
    std::shared_ptr<hash_budget> budget_;
    hash_handler hashed_;
    log_index dropped_;                   ///< the snapshot whose files were removed
    std::optional<log_index> owed_mark_;  ///< a state mark at which this node could not copy its state
    time_point rest_at_ = never;
    time_point print_at_ = never;
    bool has_applied_ = false;  ///< a refused start writes nothing
    bool holds_copy_ = false;
    lifetime alive_;
};

}  // namespace lockstep
