// The committed commands with their right answers, and the reference machine that gave these. It gets each command
// once, in log order, and never loads a snapshot. Experiments with further machines tell why another one differs.
#pragma once

#include <sim/user_machine/causes.hpp>
#include <sim/user_machine/history_step.hpp>

#include <lockstep/cluster/machine/machine_state.hpp>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::sim {

namespace detail {

/// Ignores the order of the bytes, since equal unordered containers write their items in different orders.
inline std::uint64_t fingerprint_of_state(const frozen_machine& state, std::uint32_t version) {
    byte_sink to;
    state(to, version);
    std::uint64_t sum = 0;
    for (const std::byte b : to.held()) sum += mix64(std::to_integer<std::uint64_t>(b) + 1);
    return sum;
}

}  // namespace detail

/// Every function may throw what the user's code throws.
class machine_history {
public:
    /// `seed` selects the reads by which states are compared.
    explicit machine_history(const machine_subject& subject, std::uint64_t seed = 0)
        : subject_(subject), seed_(seed), reference_(subject.kind.make()),
          before_(subject.check_step || subject.check_transition ? subject.kind.make() : nullptr),
          has_equality_(static_cast<bool>(subject.equal)), due_(reference_->next_due()) {}

    /// Returns false if the answer does not survive its serialize().
    bool append(history_step next) {
        if (before_ && !steps_.empty()) advance_before();
        next.commands = commands_before(size()) + (next.is_timer ? 0 : 1);
        history_step& step = steps_.emplace_back(std::move(next));
        byte_sink answer;
        bool survives = true;
        step.feed_cursors = lockstep::detail::feed_notes::cursors_reached_by(
            [&] { survives = step.give_original_to(*reference_, answer); });
        step.answer = shared_bytes(std::move(answer.held()));
        step.is_answered = !step.is_timer;
        if (step.is_answered && survives) {
            step.answer_kind = subject_.answer_kind(step.answer);
            if (subject_.remember) subject_.remember(recent_, step.answer);
        }
        step.digest = reference_->digest();
        step.due = due_ = reference_->next_due();
        commit_if_due(*reference_);
        return survives;
    }
    // These ask `check_step` and `check_transition` about the last step.
    judgement check_last_step() const {
        if (!subject_.check_step || last().is_timer) return true;
        return subject_.check_step(before_->get(), last().command, last().answer, reference_->get());
    }
    judgement check_last_transition() const {
        if (!subject_.check_transition) return true;
        const drawn_command* const command = last().is_timer ? nullptr : &last().command;
        return subject_.check_transition(before_->get(), last().at, command, last().answer, reference_->get());
    }
    drawn_command draw(random_generator& random) {
        return subject_.draw_from ? subject_.draw_from(random, reference_->get(), recent_) : subject_.draw(random);
    }

    const history_step& last() const { return steps_.back(); }
    /// Does not count timers.
    std::size_t commands_before(std::size_t position) const {
        return position == 0 ? 0 : steps_[position - 1].commands;
    }
    std::size_t size() const noexcept { return steps_.size(); }
    const history_step& operator[](std::size_t position) const { return steps_.at(position); }
    const any_machine& reference() const noexcept { return *reference_; }
    log_index last_index() const noexcept { return steps_.empty() ? log_index{} : steps_.back().at.index; }
    cluster_time now() const noexcept { return steps_.empty() ? cluster_time{} : steps_.back().at.now; }
    std::optional<cluster_time> next_due() const noexcept { return due_; }
    /// Null if the log entry has not reached the machine.
    const history_step* find(log_index index) const {
        const auto is_earlier = [index](const history_step& step) { return step.at.index < index; };
        const auto found = std::partition_point(steps_.begin(), steps_.end(), is_earlier);
        return found != steps_.end() && found->at.index == index ? &*found : nullptr;
    }

    /// `version` is that of the machine that gave the answer.
    bool is_right(const history_step& step, const shared_bytes& answer, std::uint32_t version) const {
        if (version == subject_.kind.version || step.is_timer) return answer == step.answer;
        bool agrees = false;
        run_guarded([&] { agrees = subject_.agrees(answer, version, step.answer); });
        return agrees;
    }

    judgement holds(const any_machine& m) const { return subject_.holds ? subject_.holds(m.get()) : judgement(); }

    /// Whether a copy of the reference keeps its due timer. An on_time() may handle only a few timers in each call.
    bool has_stuck_timer() const {
        const auto m = reloaded(*reference_);
        const auto is_due = [&] { return m->next_due().value_or(cluster_time::max()) <= now(); };
        for (std::size_t call = 1; call <= timer_calls_max && is_due(); ++call)
            m->on_time({last_index() + call, now() + std::chrono::seconds(call)});
        return m->next_due() == due_;
    }

    /// As difference(), but by the user's `read`.
    std::string difference_in_reads(const any_machine& m) const {
        for (std::uint64_t i = 0; subject_.read && i < reads_per_comparison; ++i) {
            random_generator first(mix64(mix64(seed_) + last_index().value) + i), second = first;
            const std::string got = subject_.read(m.get(), first), wanted = subject_.read(reference_->get(), second);
            if (got == wanted) continue;
            const auto common = static_cast<std::size_t>(std::ranges::mismatch(got, wanted).in1 - got.begin());
            const std::size_t cut = common - std::min(common, field_printer::text_max / 2);
            const auto shown = [cut](const std::string& text) {
                return (cut == 0 ? "" : "...") + field_printer::text_of(text.substr(cut));
            };
            return "`read` returns " + shown(got) + " instead of " + shown(wanted);
        }
        return {};
    }
    /// Does nothing if the user has said how to compare states.
    void compare_fields(const any_machine& m, detail::field_findings& found) const {
        if (subject_.compare_fields && !has_equality_) subject_.compare_fields(m.get(), reference_->get(), found);
    }

    /// How a machine that has applied the whole history differs from the reference; empty if it does not.
    std::string difference(const any_machine& m) {
        if (m.digest() != reference_->digest()) return "digest() returns another value";
        if (subject_.kind.open)  // equal states may have different files
            return has_equality_ && !subject_.equal(m.get(), reference_->get()) ? "operator== tells the two apart" : "";
        if (std::string how = difference_in_feeds(m); !how.empty()) return how;
        // Loading may bring a state into a normal form.
        if (fingerprint(m) != fingerprint(*reference_) &&
            fingerprint(*reloaded(m)) != fingerprint(*reloaded(*reference_)))
            return "serialize() writes other values";
        if (!has_equality_ || subject_.equal(m.get(), reference_->get())) return {};
        // An operator== that compares pointers tells all machines apart.
        has_equality_ = subject_.equal(reloaded(m)->get(), reloaded(m)->get());
        return has_equality_ ? "operator== tells the two apart" : "";
    }

    /// Whether a new machine behaves as the reference did.
    bool is_repeatable() { return !repeat(way::original); }

    /// Why a machine differs from the reference, as far as repeating the history shows it. `origin` may be null.
    std::string likely_cause(bool has_loaded, const store_origin* origin) {
        using namespace causes;
        const char* const forgets = subject_.kind.open ? forgetful_store : forgetful;
        if (!is_repeatable()) return impure;
        if (const auto at = repeat(way::encoded)) {
            if (at != repeat(way::encoded)) return impure;
            return subject_.kind.version == 1 ? short_command : low_version;
        }
        if (const auto at = has_loaded ? repeat(way::reloaded) : std::nullopt)
            return at == repeat(way::reloaded) ? forgets : impure;
        if (subject_.older) return cause_between_versions();
        if (origin) return origin->cause;
        return has_loaded ? std::string(forgets) + " Or " + impure : impure;
    }

private:
    /// A machine on disk may be slow with a longer transaction than any node leaves open.
    static constexpr std::size_t steps_per_commit = 100;
    /// A repetition loads only after this many first and last commands of a long history.
    static constexpr std::size_t repeated_loads_max = 512;
    static constexpr std::uint64_t reads_per_comparison = 16;
    static constexpr std::size_t timer_calls_max = 4096;

    enum class way : std::uint8_t {
        original,    ///< as the reference got the commands
        encoded,     ///< the commands pass through serialize()
        reloaded,    ///< the machine does too, after each command
        downgraded,  ///< the same with snapshots of the older version, until the first newer command
    };

    void commit_if_due(any_machine& m) const {
        if (size() % steps_per_commit == 0) m.commit(shared_bytes::copy_of("a bookmark"), /*durable=*/false);
    }

    void advance_before() {
        byte_sink answer;
        last().give_original_to(*before_, answer);
        commit_if_due(*before_);
    }

    /// Followers read a feed, so it is never a cache, and counts whatever else the user compares.
    std::string difference_in_feeds(const any_machine& m) const {
        if (!subject_.difference_in_feeds) return {};
        const std::string how = subject_.difference_in_feeds(m.get(), reference_->get());
        // An event's operator== that compares pointers tells all copies apart.
        const bool is_real =
            !how.empty() && how != subject_.difference_in_feeds(reloaded(m)->get(), reloaded(m)->get());
        return is_real ? how : "";
    }

    const char* cause_between_versions() {
        const machine_kind& older = *subject_.older;
        const auto m = older.make();
        for (const history_step& step : steps_) {
            if (step.command.encoded.version > older.version || (step.is_timer && !older.has_time)) break;
            byte_sink answer;
            if (run_guarded([&] { step.give_to(*m, answer); }).code) return causes::changed_command;
            if (!is_right(step, shared_bytes(std::move(answer.held())), older.version)) return causes::changed_answer;
        }
        return repeat(way::downgraded) ? causes::dropped_field : causes::changed_state;
    }

    /// Gives the history to a new machine. Returns the position at which it first differs, if it does.
    std::optional<std::size_t> repeat(way how) {
        std::size_t at = 0;
        bool is_equal = false;
        run_guarded([&] {
            auto m = subject_.kind.make();
            std::uint32_t version = how == way::downgraded ? subject_.older->version : subject_.kind.version;
            for (; at < size(); ++at) {
                const history_step& step = steps_[at];
                byte_sink answer;
                const std::uint64_t feed_cursors = lockstep::detail::feed_notes::cursors_reached_by([&] {
                    if (how == way::original) step.give_original_to(*m, answer);
                    else step.give_to(*m, answer);
                });
                if (step.command.encoded.version > version) version = subject_.kind.version;
                if (how >= way::reloaded && std::min(at, size() - at) < repeated_loads_max) m = reloaded(*m, version);
                if (!std::ranges::equal(answer.held(), step.answer.view()) || m->digest() != step.digest ||
                    m->next_due() != step.due || feed_cursors != step.feed_cursors || !holds(*m))
                    return;
            }
            is_equal = difference_in_reads(*m).empty() && difference(*m).empty();
        });
        return is_equal ? std::nullopt : std::optional(at);
    }

    std::unique_ptr<any_machine> reloaded(const any_machine& m) const { return reloaded(m, subject_.kind.version); }
    std::unique_ptr<any_machine> reloaded(const any_machine& m, std::uint32_t version) const {
        const byte_buffer bytes = saved(m, version);
        byte_source from(bytes);
        auto loaded = subject_.kind.make();
        loaded->load(from, version);
        return loaded;
    }
    static byte_buffer saved(const any_machine& m, std::uint32_t version) {
        byte_sink to;
        m.freeze()(to, version);
        return std::move(to.held());
    }
    std::uint64_t fingerprint(const any_machine& m) const {
        return detail::fingerprint_of_state(m.freeze(), subject_.kind.version);
    }

    const machine_subject& subject_;
    std::uint64_t seed_;
    std::unique_ptr<any_machine> reference_;
    std::unique_ptr<any_machine> before_;  ///< a second reference, one step behind; only for the checks of steps
    detail::recent_answers recent_;
    std::deque<history_step> steps_;
    bool has_equality_;
    std::optional<cluster_time> due_;  ///< of the reference
};

}  // namespace lockstep::sim
