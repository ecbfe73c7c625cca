// The recent calls, commands, notes and crashes of a simulated service, and the choice of those that a report shows.
#pragma once

#include <sim/core/world.hpp>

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
    void remove(std::uint64_t number) { steps_.erase(number); }
    /// Makes text() prefer the notes that share a numbered name with the reason of a failed check.
    void focus_on(std::string_view reason) { focus_ = numbered_names(reason); }

    /// Each line begins with a line feed.
    std::string text() const {
        if (steps_.empty()) return {};
        const std::set<std::uint64_t> shown = choose();
        std::string lines = shown.size() == steps_.size() ? "\nAll steps:" : "\nThe last steps, and some earlier ones:";
        const std::size_t width = 2 + in_seconds(steps_.rbegin()->second.at).size();
        for (const std::uint64_t number : shown) {
            const std::string time = in_seconds(steps_.at(number).at);
            lines += "\n" + std::string(width - time.size(), ' ') + time + "  " + said(steps_.at(number));
        }
        return lines;
    }

private:
    static std::string said(const service_step& step) {
        return (step.node == no_node ? "state:  " : "node " + std::to_string(step.node.value) + ": ") + step.text();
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
    std::uint64_t last_number_ = 0;
    std::set<std::string> focus_;
};

}  // namespace lockstep::sim::detail
