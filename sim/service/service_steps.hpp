// The recent calls, commands, notes and crashes of a simulated service, and the choice of those that a report shows.
#pragma once

#include <sim/core/world.hpp>
#include <sim/service/process.hpp>

#include <lockstep/base/errc.hpp>

#include <boost/asio/error.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sim::detail {

struct service_step {
    enum class what : std::uint8_t { call, open_call, failed_call, leadership, applied, note, lifetime };

    what kind;
    node_id node;                       ///< no_node for a step of the state machine
    std::function<std::string()> text;  ///< most steps are never printed
    std::uint64_t command = 0;          ///< the checksum of its command; 0 without one
    time_point at{};
};

/// Such as "1.250s".
inline std::string in_seconds(time_point at) {
    const auto ms = std::chrono::floor<std::chrono::milliseconds>(at.time_since_epoch()).count();
    return std::to_string(ms / 1000) + "." + std::to_string(1000 + ms % 1000).substr(1) + "s";
}

/// The usual errors have the names that the user's code has for them.
inline std::string text_of_error(error_code error) {
    if (error == errc::outcome_unknown) return "outcome_unknown";
    if (error == errc::timed_out) return "timed_out";
    if (error == errc::not_leader) return "not_leader";
    if (error == errc::no_leader) return "no_leader";
    return error == boost::asio::error::operation_aborted ? "operation_aborted" : "error: " + error.message();
}

/// Each word with a digit, together with the word before it, such as "order 8".
inline std::set<std::string> numbered_names(std::string_view text) {
    constexpr std::string_view gaps = " \n\"'`,:;=#(){}[]";
    std::set<std::string> names;
    std::string before;
    for (std::size_t at = text.find_first_not_of(gaps); at < text.size();) {
        const std::size_t end = text.find_first_of(gaps, at);
        std::string word(text.substr(at, end - at));
        if (word.ends_with('.')) word.pop_back();
        if (word.find_first_of("0123456789") != std::string::npos) names.insert(before + " " + word);
        before = std::move(word);
        at = text.find_first_not_of(gaps, end);
    }
    return names;
}

class service_steps {
public:
    static constexpr std::size_t kept_max = 65'536;
    static constexpr std::size_t shown_max = 12;
    static constexpr std::size_t shown_calls_max = 30;

    /// `log` gets each step, and may be empty.
    service_steps(const world& w, std::function<void(std::string)> log) : world_(w), log_(std::move(log)) {}

    /// Returns the step's number.
    std::uint64_t add(service_step step) {
        step.at = world_.now();
        if (log_)
            log_(std::to_string(step.at.time_since_epoch() / std::chrono::milliseconds(1)) + " ms, " + said(step));
        if (steps_.size() == kept_max) steps_.erase(steps_.begin());
        steps_.try_emplace(steps_.end(), ++last_number_, std::move(step));
        return last_number_;
    }
    void add(service_step::what kind, node_id node, std::string text) {
        add({kind, node, [line = std::move(text)] { return line; }});
    }
    /// Adds the step of a call that has not ended. Returns its number for end_call().
    std::uint64_t begin_call(node_id caller, std::function<std::string()> name, std::uint64_t command = 0) {
        const std::uint64_t number =
            add({service_step::what::open_call, caller, [name] { return name() + " ..."; }, command});
        open_calls_.try_emplace(number,
                                service_step{service_step::what::open_call, caller, std::move(name), 0, world_.now()});
        return number;
    }
    /// Replaces that step by `result`.
    void end_call(std::uint64_t number, service_step result) {
        steps_.erase(number);
        open_calls_.erase(number);
        add(std::move(result));
    }
    /// The calls of the node keep their steps, but nobody waits for them any more.
    void add_crash(node_id node) {
        add(service_step::what::lifetime, node, "crashes");
        std::erase_if(open_calls_, [node](const auto& call) { return call.second.node == node; });
    }
    /// Makes text() prefer the notes that share a numbered name with the reason of a failed check.
    void focus_on(std::string_view reason) { focus_ = numbered_names(reason); }

    /// Each line begins with a line feed.
    std::string text() const {
        if (steps_.empty()) return {};
        const std::set<std::uint64_t> shown = choose();
        std::string lines = shown.size() == steps_.size() ? "\nAll steps:" : "\nThe last steps, and some earlier ones:";
        for (const std::uint64_t number : shown) lines += line_of_step(steps_.at(number));
        return lines;
    }
    /// Equal calls of one process share a line, so that a thousand idle followers hide no other call.
    std::string text_of_open_calls() const {
        if (open_calls_.empty()) return "\nAll calls have ended.";
        std::vector<const service_step*> distinct;
        std::map<std::string, std::size_t> counts;
        for (const auto& [number, call] : open_calls_)
            if (++counts[said(call)] == 1) distinct.push_back(&call);
        std::string lines = "\nThe calls that have not ended, oldest first:";
        for (std::size_t i = 0; i < std::min(distinct.size(), shown_calls_max); ++i) {
            const std::size_t count = counts.at(said(*distinct[i]));
            lines += line_of_step(*distinct[i]) + (count == 1 ? "" : ", " + std::to_string(count) + " times");
        }
        if (distinct.size() > shown_calls_max)
            lines += "\n  and " + std::to_string(distinct.size() - shown_calls_max) + " later ones";
        return lines;
    }

private:
    static std::string said(const service_step& step) {
        return (step.node == no_node ? "state:  " : name_of_process(step.node) + ": ") + step.text();
    }
    std::string line_of_step(const service_step& step) const {
        const std::size_t width = 2 + in_seconds(steps_.rbegin()->second.at).size();
        const std::string time = in_seconds(step.at);
        return "\n" + std::string(width - time.size(), ' ') + time + "  " + said(step);
    }

    bool is_in_focus(const service_step& step) const {
        if (focus_.empty() || step.kind != service_step::what::note) return false;
        return std::ranges::any_of(numbered_names(step.text()),
                                   [this](const std::string& name) { return focus_.contains(name); });
    }

    /// In a busy service, the cause of a failure is seldom among the very last steps. So the steps that most often
    /// explain one come first, however old they are.
    std::set<std::uint64_t> choose() const {
        using what = service_step::what;
        std::set<std::uint64_t> chosen;
        const auto take_last = [&](std::size_t count, const auto& fits) {
            for (auto at = steps_.rbegin(); at != steps_.rend() && count != 0 && chosen.size() < shown_max; ++at) {
                if (!fits(at->second)) continue;
                chosen.insert(at->first);
                --count;
            }
        };
        const auto any = [](const service_step&) { return true; };
        const auto of_kind = [](what kind) { return [kind](const service_step& s) { return s.kind == kind; }; };
        const service_step& last = steps_.rbegin()->second;
        take_last(2, any);
        take_last(3, [this](const service_step& s) { return is_in_focus(s); });
        take_last(4, [&](const service_step& s) { return last.command != 0 && s.command == last.command; });
        std::set<std::string> terms;  // several coroutines may learn of one
        take_last(2,
                  [&](const service_step& s) { return s.kind == what::leadership && terms.insert(s.text()).second; });
        take_last(2, of_kind(what::lifetime));
        take_last(3, of_kind(what::note));
        take_last(2, of_kind(what::failed_call));
        take_last(3, [&](const service_step& s) { return s.node == last.node; });
        take_last(shown_max, any);
        return chosen;
    }

    const world& world_;
    std::function<void(std::string)> log_;
    std::map<std::uint64_t, service_step> steps_;
    std::map<std::uint64_t, service_step> open_calls_;  ///< apart from `steps_`, which forgets old ones
    std::uint64_t last_number_ = 0;
    std::set<std::string> focus_;
};

}  // namespace lockstep::sim::detail
