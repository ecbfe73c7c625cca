#include <sim/commands/reductions.hpp>

#include <sim/faults/fault_mix.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <sstream>
#include <string>

namespace lockstep::sim::commands {
namespace {

template <class F>
void for_each_list(scenario& s, F f) {
    f(s.faults);
    f(s.edits);
    f(s.operations);
}

/// In sixteenths.
std::uint64_t draw_share(random_generator& random) { return one_of(random, std::array{1u, 2u, 4u, 8u, 8u, 12u, 14u}); }

template <auto List>
void drop_piece(random_generator& random, scenario& s) {
    auto& list = s.*List;
    const std::size_t count = (list.size() * draw_share(random) + 15) / 16;
    const auto from = list.begin() + static_cast<std::ptrdiff_t>(random.below(list.size() - count + 1));
    list.erase(from, from + static_cast<std::ptrdiff_t>(count));
}

/// Drops the items that agree with a random one in `key`, or all others.
template <class Item, class Key>
void drop_by(random_generator& random, std::vector<Item>& list, Key key) {
    if (list.empty()) return;
    const auto chosen = key(one_of(random, list));
    const bool keeps = random.one_in(3);
    std::erase_if(list, [&](const Item& item) { return (key(item) == chosen) != keeps; });
}
void drop_kind(random_generator& random, scenario& s) {
    drop_by(random, s.faults, [](const fault& f) { return f.kind; });
}
void drop_user(random_generator& random, scenario& s) {
    drop_by(random, s.edits, [](const planned_edit& e) { return e.node; });
}
void drop_path(random_generator& random, scenario& s) {
    drop_by(random, s.edits, [](const planned_edit& e) { return e.what.path; });
}

/// Cuts a span of time out of the run. Its invitations stay, since later steps need those members.
void drop_span(random_generator& random, scenario& s) {
    const duration length = s.faulty / 16 * static_cast<int>(draw_share(random));
    const duration from = draw(random, {}, s.faulty - length);
    for (fault& f : s.faults)
        if (f.kind == fault_kind::invite && f.at < from + length) f.at = std::min(f.at, from);
    for_each_list(s, [&](auto& list) {
        std::erase_if(list, [&](const auto& item) { return item.at > from && item.at < from + length; });
        for (auto& item : list)
            if (item.at > from) item.at -= length;
    });
    s.faulty -= length;
}

void drop_options(random_generator& random, scenario& s) {
    const std::uint64_t share = draw_share(random);
    std::istringstream lines(to_text(s));
    std::string kept;
    for (std::string line; std::getline(lines, line);) {
        const bool is_option = line.starts_with("set ") || line.starts_with("without ") || line.starts_with("idle ");
        const bool makes_quiet = line.ends_with("-one-in 0");
        const bool sets_tier = line.starts_with("set spaced-faults ") || line.starts_with("set overlapping-faults ");
        if (!is_option || makes_quiet || sets_tier || random.below(32) >= share) kept += line + "\n";
    }
    if (parsed_scenario parsed = parse_scenario(kept); parsed.wrong.empty()) s = std::move(parsed.what);
}

}  // namespace

std::size_t steps_of(const scenario& s) { return s.faults.size() + s.edits.size() + s.operations.size(); }

scenario until(scenario s, duration end) {
    s.faulty = std::min(s.faulty, end);
    for_each_list(s, [&](auto& list) { std::erase_if(list, [&](const auto& item) { return item.at >= s.faulty; }); });
    return s;
}

scenario draw_reduction(random_generator& random, const scenario& s) {
    using reduction = void (*)(random_generator&, scenario&);
    constexpr reduction reductions[] = {&drop_piece<&scenario::faults>,
                                        &drop_piece<&scenario::edits>,
                                        &drop_piece<&scenario::edits>,
                                        &drop_piece<&scenario::operations>,
                                        &drop_kind,
                                        &drop_user,
                                        &drop_path,
                                        &drop_span,
                                        &drop_span,
                                        &drop_options};
    constexpr std::uint64_t seeds = 1'000'000;
    scenario smaller = s;
    one_of(random, reductions)(random, smaller);
    if (to_text(smaller) == to_text(s) || random.one_in(3)) smaller.seed = random.below(seeds);
    const parsed_scenario parsed = parse_scenario(to_text(smaller));
    return parsed.wrong.empty() ? parsed.what : s;
}

}  // namespace lockstep::sim::commands
