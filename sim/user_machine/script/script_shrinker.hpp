// Shrinks the history of a failure to the few steps that it needs, without a cluster. It removes ever smaller ranges.
// Removing a command may renumber the ids that later commands hold, so it also draws such commands again.
#pragma once

#include <sim/user_machine/crash_report.hpp>
#include <sim/user_machine/script/script_run.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::sim::detail {

class script_shrinker {
public:
    /// For a crash, use the object only within a part of a crash_report.
    script_shrinker(machine_subject subject, std::uint64_t seed, const accusation& failed)
        : subject_(std::move(subject)), seed_(seed), failed_(failed), random_(seed),
          work_max_((subject_.kind.open ? work_on_disk_max : work_in_memory_max) + passes_min * failed.steps.size()) {
        subject_.findings = nullptr;
    }

    /// Empty if no script fails in the same way.
    machine_script run() {
        if (!reproduce()) return {};
        remove_ranges();
        // A state may differ many commands before an answer shows it.
        takes_state_ = failed_.kind == accusation::other_answer && smallest_.size() > short_steps_max;
        if (commands_in(smallest_) > short_steps_max) draw_short_history();
        do {
            remove_ranges();
        } while (remove_with_repairs());
        return std::move(smallest_);
    }

private:
    // A user waits for the report. Work is counted in steps.
    static constexpr std::size_t work_in_memory_max = 150'000, work_on_disk_max = 10'000;
    static constexpr std::size_t passes_min = 6;    ///< over a long history
    static constexpr std::size_t work_of_load = 8;  ///< also of the new machines of a run
    static constexpr std::size_t loads_max = 256;
    static constexpr std::size_t repair_rounds = 3, repairs_per_round = 8;
    static constexpr std::size_t few_draws = 8, many_draws = 256, draws_per_step = 8;
    static constexpr std::size_t short_steps_max = 12;

    struct trial {
        bool is_taken = false;
        std::optional<std::size_t> changed{};  ///< the first command that got another kind of answer than before
    };

    /// The copy that failed may descend from many snapshots. Tries the simplest pasts first.
    bool reproduce() {
        using enum script_verb;
        const std::size_t end = failed_.steps.size(), recent = end - std::min(end, loads_max);
        const std::size_t loaded = failed_.loaded_after.value_or(end);
        if (take(with(load, end + 1, end)) || take(with(load, loaded, loaded)) || take(with(load, recent, end)))
            return true;
        if (!subject_.older) return false;
        machine_script upgraded = with(load, loaded, loaded);
        upgraded.insert(upgraded.begin(), {begin_old});
        return take(upgraded) || take(with(load_old, loaded, loaded)) || take(with(load_old, recent, end));
    }
    /// The failed history, with `load` at each position from `first` to `last`.
    machine_script with(script_verb load, std::size_t first, std::size_t last) const {
        machine_script steps;
        for (std::size_t at = 0;; ++at) {
            if (at >= first && at <= last) steps.push_back({load});
            if (at == failed_.steps.size()) return steps;
            steps.push_back({failed_.steps[at].is_timer ? script_verb::time : script_verb::apply, failed_.steps[at]});
        }
    }

    void remove_ranges() {
        for (std::size_t length = (smallest_.size() + 1) / 2; length != 0 && may_work();) {
            bool is_shorter = false;
            for (std::size_t at = 0; at < smallest_.size() && may_work();) {
                if (take(without(at, length))) is_shorter = true;
                else at += length;
            }
            if (length > 1 || !is_shorter) length /= 2;
        }
    }

    /// No repair can draw a stale token once its origin is removed. A new history has small ids from the start.
    void draw_short_history() {
        const std::size_t work_end = std::min(work_max_, work_ + work_max_ / 8);
        while (work_ < work_end) {
            work_ += work_of_load + short_steps_max;
            run_evidence evidence{.wants_cause = false};
            script_run run(subject_, seed_, evidence);
            const bool fails = fails_alike(run, [&] {
                for (std::size_t i = 0; i < short_steps_max && !run.failed(); ++i) {
                    script_step step;
                    step.given.command = run.draw(random_);
                    run.play(step);
                }
            });
            if (fails && take(run.played())) return;
        }
    }

    bool remove_with_repairs() {
        for (std::size_t round = 0; round < repair_rounds; ++round)
            for (std::size_t at = 0; at < smallest_.size() && may_work(); ++at)
                if (smallest_[at].verb == script_verb::apply && repair(without(at, 1), at)) return true;
        return false;
    }
    /// Without a changed answer as a hint, it suspects the last command, or any after the gap.
    bool repair(machine_script steps, std::size_t gap) {
        trial last = play(steps, {});
        for (std::size_t i = 0; i < repairs_per_round && !last.is_taken && gap < steps.size(); ++i) {
            const std::size_t guess =
                i < repairs_per_round / 2 ? steps.size() - 1 : random_.between(gap, steps.size() - 1);
            last = play(steps, std::max(gap, last.changed.value_or(guess)));
        }
        return last.is_taken;
    }

    bool take(machine_script steps) { return play(steps, {}).is_taken; }

    /// Keeps the played steps if they fail alike, and are fewer. Replaces the command at `redrawn` on the way; `steps`
    /// must then lack one earlier step of the smallest script.
    trial play(machine_script& steps, std::optional<std::size_t> redrawn) {
        trial result;
        run_evidence evidence{.wants_cause = false};
        script_run run(subject_, seed_, evidence);
        work_ += work_of_load;
        const bool fails = fails_alike(run, [&] {
            for (std::size_t at = 0; at < steps.size() && !run.failed(); ++at) {
                script_step& step = steps[at];
                const bool is_command = step.verb == script_verb::apply;
                work_ += script_line{step.verb}.has_time() ? 1 : work_of_load;
                if (is_command && at == redrawn) redraw(run, smallest_[at + 1].given.command, step.given.command);
                run.play(step);
                if (is_command && !run.failed() && !result.changed &&
                    run.history().last().answer_kind != step.given.answer_kind)
                    result.changed = at;
            }
            run.finish();
        });
        if (!fails) return result;
        machine_script played = run.played();
        result.is_taken = !played.empty() && (smallest_.empty() || size_of(played) < size_of(smallest_));
        if (result.is_taken) smallest_ = std::move(played);
        return result;
    }
    bool fails_alike(const script_run& run, const std::function<void()>& job) const {
        if (failed_.kind == accusation::crash) return crash_report::crashes(job) && run.is_in_machine();
        job();
        return run.failed() &&
               (run.failed()->kind == failed_.kind || (takes_state_ && run.failed()->kind == accusation::other_state));
    }
    /// Takes the most similar of some new commands. Among many, one may differ only in its id.
    void redraw(script_run& run, const drawn_command& old, drawn_command& command) {
        const std::size_t draws = random_.one_in(4) ? few_draws : many_draws;
        work_ += draws / draws_per_step;
        std::optional<std::size_t> least;
        for (std::size_t i = 0; i < draws; ++i) {
            drawn_command other = run.draw(random_);
            const std::size_t distance = differing_bytes(other.encoded.bytes.view(), old.encoded.bytes.view());
            if (other.kind != old.kind || distance == 0 || (least && distance >= *least)) continue;
            least = distance;
            command = std::move(other);
        }
    }
    static std::size_t differing_bytes(byte_view a, byte_view b) {
        std::size_t count = std::max(a.size(), b.size());
        for (std::size_t i = 0; i < std::min(a.size(), b.size()); ++i)
            if (a[i] == b[i]) --count;
        return count;
    }

    machine_script without(std::size_t at, std::size_t length) const {
        machine_script steps(smallest_.begin(), smallest_.begin() + static_cast<std::ptrdiff_t>(at));
        for (std::size_t next = at + length; next < smallest_.size(); ++next) steps.push_back(smallest_[next]);
        return steps;
    }
    static std::pair<std::size_t, std::size_t> size_of(const machine_script& steps) {
        return {commands_in(steps), steps.size()};
    }
    bool may_work() const noexcept { return work_ < work_max_; }

    machine_subject subject_;
    std::uint64_t seed_;
    const accusation& failed_;
    random_generator random_;
    std::size_t work_max_, work_ = 0;
    machine_script smallest_;
    bool takes_state_ = false;
};

}  // namespace lockstep::sim::detail
