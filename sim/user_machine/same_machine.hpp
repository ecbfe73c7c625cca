// Checks that every copy of the user's machine behaves like the reference machine, throws nothing and satisfies `holds`.
// A failure here is a fault of the user's code, so its text is for the user.
#pragma once

#include <sim/core/world.hpp>
#include <sim/user_machine/history_text.hpp>
#include <sim/user_machine/machine_copy.hpp>
#include <sim/user_machine/machine_findings.hpp>
#include <sim/user_machine/run_evidence.hpp>
#include <sim/user_machine/store/real_directory.hpp>

#include <bit>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::sim {

/// After a failure of the run, its functions do nothing.
class same_machine {
public:
    static constexpr std::string_view name = "same_machine";  ///< failure::checker

    same_machine(world& w, const machine_subject& subject)
        : world_(w), subject_(subject), history_(subject, w.seed()) {}

    const machine_history& history() const noexcept { return history_; }
    bool is_repeatable() { return history_.is_repeatable(); }
    /// Precondition: `kind` is a member of the subject. Both members may have the same version.
    bool is_older(const machine_kind& kind) const noexcept { return &kind != &subject_.kind; }
    /// Later failures are of other kinds, so that shrinking keeps the faults of a failure in a cluster.
    void leave_cluster() noexcept { is_alone_ = true; }

    /// After a failure it repeats the last command, so that `draw_from` never sees a broken state.
    drawn_command draw(random_generator& random) {
        if (!drawn_ || !world_.failed()) drawn_ = history_.draw(random);
        return *drawn_;
    }

    /// Call when a command is applied for the first time in the cluster.
    void commit(const apply_context& at, std::uint64_t number, const drawn_command& command) {
        append({at, number, command});
    }
    /// The same for on_time().
    void commit_timer(const apply_context& at) {
        append({at, 0, {{}, {}, [] { return std::string("on_time()"); }}, /*is_timer=*/true});
    }

    /// Gives `copy` the next command of the history.
    void apply(machine_copy& copy, byte_sink& answer) {
        // The trial costs about as much as a load, so each load pays for one.
        if (is_alone_ && !subject_.kind.open && copy.loaded_after == copy.commands) apply_during_snapshot(copy, answer);
        else apply_next(copy, answer);
    }

    /// Precondition: `copy.commands` is that of the snapshot.
    void load(machine_copy& copy, byte_source& from, std::uint32_t version) {
        copy.loaded_after = copy.commands;
        const char* const unreadable = subject_.kind.open ? causes::from_checkpoint.cause : causes::unreadable_snapshot;
        if (const auto thrown = attempt([&] { copy.machine->load(from, version); }, &copy))
            return accuse("load throws", copy.name + " cannot load a snapshot: " + *thrown,
                          subject_.older && version <= subject_.older->version ? causes::changed_snapshot : unreadable);
        check_invariants(copy, "after loading a snapshot that ends with ");
    }
    void save(const std::string& who, const unique_function<void()>& step) {
        if (const auto thrown = attempt(step))
            accuse("save throws", who + " cannot save a snapshot: " + *thrown,
                   subject_.kind.open ? "commit() or checkpoint() throws."
                                      : "serialize(), snapshot() or the copy constructor throws.");
    }

    /// Compares the whole state, if `copy` is as far as the reference.
    void compare(const machine_copy& copy) {
        if (copy.commands != history_.size() || copy.is_older) return;
        std::string how;
        if (const auto thrown = attempt([&] { how = history_.difference_in_reads(*copy.machine); }, &copy))
            return accuse("read throws", "`read` throws after " + command_text(copy.commands) + ": " + *thrown,
                          "`read` does not accept every state, or serialize() leaves out a field that it needs.");
        const auto compare_states = [&] {
            if (how.empty()) how = history_.difference(*copy.machine);
            if (how.empty() && copy.has_other_feed) how = "a feed differs, and gives its events other cursors";
            if (how.empty() && subject_.findings) history_.compare_fields(*copy.machine, subject_.findings->fields);
        };
        if (const auto thrown = attempt(compare_states, &copy))
            return accuse("round trip throws",
                          "the machine of " + copy.name + " cannot be saved and loaded: " + *thrown,
                          "serialize() throws, or does not read the same fields as it, or snapshot(), writes.");
        if (!how.empty())
            differs(copy, detail::accusation::other_state,
                    "has another state than the reference machine after " + command_text(copy.commands) + ": " + how);
    }

    /// Call when a node itself has found the machine at fault. `what` continues a sentence about the node.
    void node_objects(node_id id, const std::string& what) {
        if (world_.failed()) return;
        const bool wants_cause = !subject_.evidence || subject_.evidence->wants_cause;
        const std::string cause =
            wants_cause ? history_.likely_cause(/*has_loaded=*/true, nullptr) + " Or " + causes::other_bytes : "";
        world_.fail(exit_class::correctness,
                    "node " + std::to_string(id.value) + " " + what + ".\nLikely cause: " + cause, "a node objects");
    }

private:
    friend class same_store;

    void apply_next(machine_copy& copy, byte_sink& answer) {
        if (world_.failed()) return;
        const history_step& step = history_[copy.commands++];
        const auto give = [&] {
            const std::uint64_t cursors =
                lockstep::detail::feed_notes::cursors_reached_by([&] { step.give_to(*copy.machine, answer); });
            if (!copy.is_older && cursors != step.feed_cursors) copy.has_other_feed = true;
        };
        if (const auto thrown = attempt(give, &copy))
            return differs(copy, "throws", "throws an exception at " + command_text(copy.commands) + ": " + *thrown);
        const auto given = shared_bytes::copy_of(byte_view(answer.held()));
        const std::uint32_t version = version_of(copy);
        world_.judged(checker_id::same_machine);
        if (!history_.is_right(step, given, version))
            return differs(copy, detail::accusation::other_answer,
                           "answers " + command_text(copy.commands) + " with " +
                               detail::answer_text(subject_, given, version) + ", but the reference machine answers " +
                               detail::answer_text(subject_, step.answer, subject_.kind.version));
        // The other checkers know one encoding of each answer.
        if (copy.is_older) answer.held().assign(step.answer.view().begin(), step.answer.view().end());
        check_invariants(copy, "after ");
    }

    /// A node writes a snapshot while it applies later commands.
    void apply_during_snapshot(machine_copy& copy, byte_sink& answer) {
        frozen_machine frozen;
        std::uint64_t before = 0, after = 0;
        save(copy.name, [&] {
            before = detail::fingerprint_of_state(copy.machine->freeze(), version_of(copy));
            frozen = copy.machine->freeze();
        });
        apply_next(copy, answer);
        save(copy.name, [&] { after = detail::fingerprint_of_state(frozen, version_of(copy)); });
        if (before != after)
            accuse("shared data", command_text(copy.commands) + " changes a snapshot that was begun before it",
                   causes::shared_data, &copy);
    }

    void append(const history_step& step) {
        bool survives = true;
        const std::size_t count = history_.size() + 1;
        if (const auto thrown = attempt([&] { survives = history_.append(step); }))
            return accuse("apply throws",
                          (step.is_timer ? "the machine throws an exception in " : "apply() throws an exception at ") +
                              command_text(count) + ": " + *thrown,
                          "apply() refuses a command by throwing. That stops every node, at each start. Return the "
                          "refusal in the answer.");
        if (!step.command.refusal.empty())
            return accuse("refused command", "a node refuses " + command_text(count),
                          std::string(step.command.refusal));
        if (!survives)
            return accuse("answer", "the answer to " + command_text(count) + " changes on its way to the caller",
                          "serialize() leaves out a field of the answer.");
        ask("holds", [&] { return history_.holds(history_.reference()); });
        ask("check_step", [&] { return history_.check_last_step(); });
        ask("check_transition", [&] { return history_.check_last_transition(); });
        if (subject_.findings && !world_.failed()) note(history_.last(), *subject_.findings);
    }

    /// Asks a check of the user about the reference machine.
    void ask(const std::string& check, const unique_function<judgement()>& question) {
        judgement result;
        bool is_foreign = true;
        const auto thrown = attempt([&] {
            try {
                result = question();
            } catch (const std::exception&) {
                is_foreign = false;
                throw;
            }
        });
        if (!thrown && result) return;
        const std::string what = "`" + check + (thrown ? "` throws (" + *thrown + ")" : "` is false") + " after " +
                                 command_text(history_.size()) +
                                 (result.reason().empty() ? "" : ": " + result.reason());
        if (thrown && is_foreign) accuse(detail::accusation::framework, what, causes::framework_assertion);
        else accuse(thrown ? check + " throws" : check, what, causes::wrong_logic);
    }

    void note(const history_step& step, detail::machine_findings& found) {
        if (!step.is_timer) {
            detail::count_answer(found.answers, step.command.kind, step.answer_kind);
            if (subject_.older && step.command.encoded.version <= subject_.older->version) found.has_old_command = true;
        } else if (step.due && *step.due <= step.at.now && !found.timer_stays_due) {
            ++timers_left_due_;  // the trial costs a snapshot, so it gets ever rarer
            if (std::has_single_bit(timers_left_due_))
                attempt([&] { found.timer_stays_due = history_.has_stuck_timer(); });
        }
    }

    std::uint32_t version_of(const machine_copy& copy) const {
        return copy.is_older ? subject_.older->version : subject_.kind.version;
    }

    /// Returns the text of the exception that the user's code throws. A failing disk is the node's business.
    std::optional<std::string> attempt(const unique_function<void()>& job, const machine_copy* of = nullptr) const {
        if (world_.failed()) return std::nullopt;
        if (subject_.evidence) subject_.evidence->running = steps_of(of);
        storage_error error = run_guarded(job);
        if (subject_.evidence) subject_.evidence->running = {};
        if (!error.code) return std::nullopt;
        if (error.code != errc::machine_failed) throw broken_pipe{error.code};
        return real_directory::without_paths(std::move(error.detail));
    }

    void check_invariants(const machine_copy& copy, const char* when) {
        if (copy.commands == 0 || version_of(copy) != subject_.kind.version) return;
        judgement holds;
        bool has_digest = true, has_due = true;
        const auto thrown = attempt(
            [&] {
                if (!copy.is_older) holds = history_.holds(*copy.machine);
                has_digest = copy.machine->digest() == history_[copy.commands - 1].digest;
                has_due = copy.machine->next_due() == history_[copy.commands - 1].due;
            },
            &copy);
        if (!thrown && holds && has_digest && has_due) return;
        const std::string other = has_digest ? "next_due()" : "digest()";
        const std::string what = thrown  ? "throws in `holds` or digest() (" + *thrown + ") "
                                 : holds ? "has another " + other + " than the reference machine "
                                         : "violates `holds`, unlike the reference machine, ";
        differs(copy, holds ? "digest differs" : "holds differs",
                what + when + command_text(copy.commands) + (holds.reason().empty() ? "" : ": " + holds.reason()));
    }

    void differs(const machine_copy& copy, const std::string& kind, const std::string& what) {
        const bool wants_cause = !subject_.evidence || subject_.evidence->wants_cause;
        accuse(kind, copy.name + " " + what + ".\n" + detail::past_of(history_, copy),
               wants_cause ? history_.likely_cause(copy.loaded_after.has_value(), copy.origin) : "", &copy);
    }

    /// Without a copy, those of the reference.
    detail::copy_past steps_of(const machine_copy* copy) const {
        if (!copy) return {&history_};
        return {&history_, copy->commands, copy->loaded_after};
    }

    void accuse(const std::string& kind, const std::string& what, const std::string& cause,
                const machine_copy* differing = nullptr) {
        if (world_.failed()) return;
        const detail::copy_past past = steps_of(differing);
        const std::string text = what + ".\nLikely cause: " + cause;
        if (subject_.evidence) {
            detail::accusation& failed = subject_.evidence->failed.emplace(kind, past);
            failed.text = text;
            failed.is_of_node = differing && !is_alone_;
        }
        world_.fail(exit_class::correctness, text + "\n" + detail::last_steps(subject_, history_, past.end()),
                    is_alone_ ? kind + ", without a cluster" : kind);
    }

    /// Counts from 1.
    std::string command_text(std::size_t count) const {
        return count == 0 ? "no command" : detail::step_name(subject_, history_[count - 1]);
    }

    world& world_;
    const machine_subject& subject_;
    machine_history history_;
    std::optional<drawn_command> drawn_;
    std::uint64_t timers_left_due_ = 0;
    bool is_alone_ = false;
};

}  // namespace lockstep::sim
