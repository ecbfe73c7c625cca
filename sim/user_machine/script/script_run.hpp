// Plays a fixed list of steps on the reference machine and one copy, without a cluster.
// Any part of a list must give a history that a cluster could have. So a run skips impossible steps, and adds the
// timers and the upgrade that a command implies.
#pragma once

#include <sim/user_machine/same_machine.hpp>
#include <sim/user_machine/script/script_line.hpp>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim::detail {

struct script_step {
    script_verb verb = script_verb::apply;
    history_step given{};  ///< for `apply` and `time`
};
using machine_script = std::vector<script_step>;

inline std::size_t commands_in(const machine_script& steps) {
    return static_cast<std::size_t>(std::ranges::count(steps, script_verb::apply, &script_step::verb));
}

class script_run {
public:
    /// Resets the failure in `evidence`, which must outlive the run.
    script_run(machine_subject subject, std::uint64_t seed, run_evidence& evidence)
        : evidence_(evidence), subject_(std::move(subject)), world_(seed) {
        subject_.evidence = &evidence_;
        evidence_.failed.reset();
        same_.leave_cluster();
    }

    /// Does nothing after a failure.
    void play(const script_step& step) {
        if (failed()) return;
        switch (step.verb) {
            case script_verb::apply: return apply(step.given);
            case script_verb::time: return pass_time(step.given.at);
            case script_verb::load: return load(step.verb);
            case script_verb::load_old: return subject_.older && !has_new_step_ ? load(step.verb) : void();
            case script_verb::begin_old: return subject_.older && verbs_.empty() ? begin_old() : void();
        }
    }
    void finish() { same_.compare(copy_); }
    void play_all(const machine_script& steps) {
        for (const script_step& step : steps) play(step);
        finish();
    }

    drawn_command draw(random_generator& random) { return same_.draw(random); }
    const machine_history& history() const noexcept { return same_.history(); }
    const std::optional<accusation>& failed() const noexcept { return evidence_.failed; }
    /// After a crash: whether it was in the machine or in a check.
    bool is_in_machine() const noexcept { return evidence_.running.history != nullptr; }

    /// The steps that have begun, with their answers.
    machine_script played() const {
        machine_script steps;
        std::size_t next = 0;
        for (const script_verb verb : verbs_)
            steps.push_back({verb, script_line{verb}.has_time() ? history()[next++] : history_step()});
        return steps;
    }

private:
    /// Steps keep their log indexes where they can, since a later command may hold one as a token.
    apply_context fitted(const apply_context& at) const {
        return {std::max(at.index, history().last_index() + 1), std::max(at.now, history().now())};
    }

    void apply(const history_step& step) {
        if (step.at.now > history().now()) pass_time({log_index(fitted(step.at).index.value - 1), step.at.now});
        if (subject_.older && step.command.encoded.version > subject_.older->version) upgrade();
        if (failed()) return;
        verbs_.push_back(script_verb::apply);
        same_.commit(fitted(step.at), 0, step.command);
        catch_up();
    }
    void pass_time(const apply_context& at) {
        if (subject_.older && !subject_.older->has_time) upgrade();
        if (failed() || history().next_due().value_or(cluster_time::max()) > at.now) return;
        verbs_.push_back(script_verb::time);
        same_.commit_timer(fitted(at));
        catch_up();
    }
    void catch_up() {
        byte_sink answer;
        same_.apply(copy_, answer);
    }

    void begin_old() {
        verbs_.push_back(script_verb::begin_old);
        copy_ = new_copy(subject_, machine_age::older);
    }
    void upgrade() {
        has_new_step_ = true;
        if (copy_.is_older && !failed()) load(script_verb::load);
    }
    void load(script_verb verb) {
        verbs_.push_back(verb);
        const bool is_old = copy_.is_older || verb == script_verb::load_old;
        const std::uint32_t version = is_old ? subject_.older->version : subject_.kind.version;
        byte_sink saved;
        same_.save(copy_.name, [&] { copy_.machine->freeze()(saved, version); });
        copy_ = new_copy(subject_, machine_age::newest);
        copy_.commands = history().size();
        byte_source from(saved.held());
        same_.load(copy_, from, version);
    }

    run_evidence& evidence_;
    machine_subject subject_;
    world world_;
    same_machine same_{world_, subject_};
    machine_copy copy_ = new_copy(subject_, machine_age::newest);
    std::vector<script_verb> verbs_;
    bool has_new_step_ = false;  ///< one that the older version cannot take
};

}  // namespace lockstep::sim::detail
