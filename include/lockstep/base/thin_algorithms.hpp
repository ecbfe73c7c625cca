// Deprecated: use std::visit and std::erase_if.
#pragma once

#include <cstddef>
#include <utility>
#include <variant>
#include <vector>

namespace lockstep::thin {

/// Like std::visit, for one variant and no result.
template <class Visitor, class Variant>
void visit(Visitor visitor, Variant& variant) {
    const std::size_t held = variant.index();
    const auto visit_among = [&]<std::size_t... I>(std::index_sequence<I...>) {
        return ((held == I && (visitor(std::get<I>(variant)), true)) || ...);
    };
    if (!visit_among(std::make_index_sequence<std::variant_size_v<Variant>>())) throw std::bad_variant_access();
}

/// For a std::vector or a thin::deque.
template <class Sequence, class Predicate>
std::size_t erase_if(Sequence& items, Predicate is_unwanted) {
    const std::size_t before = items.size();
    std::size_t kept = 0;
    for (std::size_t i = 0; i < before; ++i) {
        if (is_unwanted(items[i])) continue;
        if (kept != i) items[kept] = std::move(items[i]);
        ++kept;
    }
    while (items.size() > kept) items.pop_back();
    return before - kept;
}

}  // namespace lockstep::thin
