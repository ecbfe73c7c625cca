// Shrinks a failing scenario by delta debugging (Zeller and Hildebrandt, 2002). Removes faults, edits, operations and
// nodes, and resets tunables to their defaults, as long as the failure stays the same. The caller runs the candidates.
#pragma once

#include <sim/core/scenario.hpp>

#include <algorithm>
#include <functional>
#include <set>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Whether two runs are judged by the same promise. Without `overlapping-faults`, stricter checkers would apply.
/// Without `spaced-faults`, they would apply to faults that overlap. Either could fail a correct product.
inline bool has_same_tier(const scenario& a, const scenario& b) noexcept {
    return a.tuned.spaced_faults == b.tuned.spaced_faults && a.tuned.overlapping_faults == b.tuned.overlapping_faults;
}

class shrinker {
public:
    /// `fails` returns whether a scenario fails in the same way as `first`. It is called at most `runs_max` times.
    shrinker(scenario first, std::function<bool(const scenario&)> fails, std::uint64_t runs_max)
        : smallest_(std::move(first)), fails_(std::move(fails)), runs_left_(runs_max) {}

    scenario run() {
        for (std::size_t before = size() + 1; before > size() && runs_left_ != 0;) {
            before = size();
            fewer_nodes();
            fewer(&scenario::faults);
            fewer(&scenario::edits);
            fewer(&scenario::operations);
            fewer(&scenario::story);
            shorter_end();
            usual_values();
        }
        return std::move(smallest_);
    }

private:
    std::size_t size() const {
        return smallest_.faults.size() + smallest_.edits.size() + smallest_.operations.size() + smallest_.nodes +
               smallest_.story.size() + smallest_.without.size() + (smallest_.idle != duration::zero()) + varied();
    }

    bool take(scenario candidate) {
        if (runs_left_ == 0 || !has_same_tier(candidate, smallest_)) return false;
        --runs_left_;
        if (!fails_(candidate)) return false;
        smallest_ = std::move(candidate);
        return true;
    }

    /// Removes ever smaller ranges from the list, until no single item can be removed.
    template <class Item>
    void fewer(std::vector<Item> scenario::* list) {
        std::size_t piece = (smallest_.*list).size();
        while (piece != 0 && runs_left_ != 0) {
            bool less = false;
            for (std::size_t at = 0; at < (smallest_.*list).size();) {
                scenario candidate = smallest_;
                auto& items = candidate.*list;
                const auto from = items.begin() + static_cast<std::ptrdiff_t>(at);
                items.erase(from, from + static_cast<std::ptrdiff_t>(std::min(piece, items.size() - at)));
                if (take(std::move(candidate))) less = true;
                else at += piece;
            }
            if (piece == 1 && !less) return;
            piece = std::max<std::size_t>(piece / 2, 1);
        }
    }

    /// Tries to remove each node. Starts with the highest id, whose removal renumbers no other node.
    void fewer_nodes() {
        if (!smallest_.story.empty()) return;  // it needs a majority that moves on
        for (std::uint64_t id = smallest_.nodes; id != 0 && smallest_.nodes > 1; --id)
            take(without(smallest_, node_id(id)));
    }
    /// Removes node `gone` and all references to it, and renumbers the nodes with higher ids.
    static scenario without(scenario s, node_id gone) {
        --s.nodes;
        if (gone.value <= s.founders && s.founders > 1) --s.founders;
        const auto moved = [&](node_id id) { return id > gone ? node_id(id.value - 1) : id; };
        const auto move_up = [&](auto& list) {
            std::erase_if(list, [&](const auto& item) { return item.node == gone; });
            for (auto& item : list) item.node = moved(item.node);
        };
        move_up(s.edits);
        move_up(s.operations);
        move_up(s.expected);
        const auto move_up_in = [&](std::set<node_id>& ids) {
            std::set<node_id> left;
            for (const node_id id : ids)
                if (id != gone) left.insert(moved(id));
            ids = std::move(left);
        };
        for (fault& f : s.faults)
            for (some_nodes* who : {&f.who, &f.from_whom, &f.cue_from}) move_up_in(who->ids);
        move_up_in(s.without);
        while (2 * s.without.size() >= s.nodes) s.without.erase(s.without.begin());
        s.without_power = s.without_power && !s.without.empty();
        std::erase_if(s.faults, [](const fault& f) {
            const bool has_other_end = f.from_whom != some_nodes{};
            const bool needs_other_end = f.kind == fault_kind::cut || (f.kind == fault_kind::break_links && f.step);
            const bool needs_target =
                f.step || has_other_end || !fault_grammars[static_cast<std::size_t>(f.kind)].anybody;
            return (needs_target && f.who == some_nodes{}) || (needs_other_end && !has_other_end);
        });
        return s;
    }

    void shorter_end() {
        for (const auto shorten :
             {+[](scenario& s) { s.idle = {}; }, +[](scenario& s) { s.without.clear(), s.without_power = false; }}) {
            scenario candidate = smallest_;
            shorten(candidate);
            if (candidate.idle != smallest_.idle || candidate.without != smallest_.without) take(std::move(candidate));
        }
    }

    std::size_t varied() const {
        std::size_t count = 0;
        for_each_difference([&](std::size_t) { ++count; });
        return count;
    }
    template <class F>
    void for_each_difference(F f) const {
        const std::vector<std::uint64_t> usual = values_of({}), now = values_of(smallest_.tuned);
        for (std::size_t i = 0; i < usual.size(); ++i)
            if (usual[i] != now[i]) f(i);
    }
    static std::vector<std::uint64_t> values_of(const tunables& t) {
        std::vector<std::uint64_t> values;
        for_each_tunable(t, [&](std::string_view, const auto& v, auto, auto) { values.push_back(as_number(v)); });
        return values;
    }
    static std::uint64_t as_number(duration v) { return static_cast<std::uint64_t>(v.count()); }
    static std::uint64_t as_number(std::uint64_t v) { return v; }

    void usual_values() {
        std::vector<std::size_t> places;
        for_each_difference([&](std::size_t i) { places.push_back(i); });
        for (const std::size_t place : places) {
            scenario candidate = smallest_;
            set_usual(candidate.tuned, place);
            make_legal(candidate.tuned);
            if (values_of(candidate.tuned) != values_of(smallest_.tuned)) take(std::move(candidate));
        }
    }
    static void set_usual(tunables& t, std::size_t place) {
        const tunables usual;
        const auto copy = [&](auto& to, const auto& from) { to = from; };
        std::size_t i = 0;
        for_each_tunable(t, [&](std::string_view, auto& value, auto, auto) {
            if (i++ != place) return;
            std::size_t j = 0;
            for_each_tunable(usual, [&](std::string_view, const auto& u, auto, auto) {
                if constexpr (std::is_same_v<std::remove_cvref_t<decltype(u)>, std::remove_cvref_t<decltype(value)>>)
                    if (j == place) copy(value, u);
                ++j;
            });
        });
    }

    scenario smallest_;
    std::function<bool(const scenario&)> fails_;
    std::uint64_t runs_left_;
};

}  // namespace lockstep::sim
