#pragma once

#include <lockstep/folder/tree/path.hpp>
#include <lockstep/folder/tree/tree_builder.hpp>

#include <algorithm>
#include <cstdint>
#include <numeric>
#include <utility>

namespace lockstep::folder {
namespace detail {

/// Whether every entry is at most depth_max below the root. `parents[i]` is the index of the parent of entry i, or
/// `parents.size()` for the root. Takes linear time, because each walk stops at the first entry of known depth.
inline bool all_end_at_the_root(const std::vector<std::size_t>& parents) {
    std::vector<std::uint8_t> depths(parents.size(), 0);  // 0: not known yet
    static_assert(depth_max < 256);
    for (std::size_t from = 0; from < parents.size(); ++from) {
        std::size_t steps = 0, at = from;
        for (; at != parents.size() && depths[at] == 0; at = parents[at])
            if (++steps > depth_max) return false;
        std::size_t depth = steps + (at == parents.size() ? 0 : depths[at]);
        if (depth > depth_max) return false;
        for (at = from; steps > 0; --steps, at = parents[at]) depths[at] = static_cast<std::uint8_t>(depth--);
    }
    return true;
}

}  // namespace detail

LOCKSTEP_DECL bool tree_builder::add(entry e) {
    if (!find_fault(e).empty() || (!entries_.empty() && !(entries_.back()->id < e.id))) return false;
    shared_entry known = similar_.share(e.id);
    entries_.push_back(known && e == *known ? std::move(known) : make_record(std::move(e)));
    return true;
}

LOCKSTEP_DECL bool tree_builder::add_session(node_id node, session_state state) {
    const node_id last = sessions_.empty() ? no_node : sessions_.back().first;  // no_node is lower than all nodes
    if (!(last < node) || state.number == 0) return false;
    sessions_.emplace_back(node, state);
    return true;
}

LOCKSTEP_DECL bool tree_builder::add_purge(purge p) {
    const log_index last = purges_.empty() ? log_index{} : purges_.back().index;
    if (p.index <= last || purges_.size() == purges_max || !(p.path.empty() || valid_path(p.path))) return false;
    purges_.push_back(std::move(p));
    return true;
}

LOCKSTEP_DECL bool tree_builder::add_lock(lock_request request) {
    if (!valid_lock_name(request.name) || !valid_lock_ttl(request.ttl())) return false;
    if (request.fence == log_index{} || request.renewed < request.fence || find_request(locks_, request.id))
        return false;
    if (locks_.size() == lock_requests_max || (!locks_.empty() && !is_before(locks_.back(), request))) return false;
    locks_.push_back(std::move(request));
    return true;
}

LOCKSTEP_DECL std::vector<std::size_t> tree_builder::by_place() const {
    std::vector<std::size_t> order(entries_.size());
    std::iota(order.begin(), order.end(), std::size_t{0});
    std::ranges::sort(order, {}, [this](std::size_t at) { return view_of(entries_[at]->where); });
    return order;
}

LOCKSTEP_DECL std::optional<std::size_t> tree_builder::find(entry_id id) const {
    const auto at = std::ranges::lower_bound(entries_, id, {}, [](const shared_entry& e) { return e->id; });
    if (at == entries_.end() || (*at)->id != id) return std::nullopt;
    return static_cast<std::size_t>(at - entries_.begin());
}

LOCKSTEP_DECL bool tree_builder::shaped(const std::vector<std::size_t>& by_place) const {
    std::vector<std::size_t> parents(entries_.size(), entries_.size());
    const entry* before = nullptr;
    std::size_t parent = entries_.size();
    for (const std::size_t at : by_place) {
        const entry& e = *entries_[at];
        if (before && before->where == e.where) return false;
        if (e.where.parent != (before ? before->where.parent : root_entry)) {
            const auto found = find(e.where.parent);
            if (!found || entries_[*found]->type != entry_type::directory) return false;
            parent = *found;
        }
        parents[at] = parent;
        before = &e;
    }
    return detail::all_end_at_the_root(parents);
}

LOCKSTEP_DECL result<tree> tree_builder::finish() {
    const tree_builder filled = std::exchange(*this, tree_builder(similar_));
    return filled.take();
}

LOCKSTEP_DECL result<tree> tree_builder::take() const {
    const std::vector<std::size_t> order = by_place();
    if (!shaped(order)) return make_error_code(errc::corrupt);
    tree t = tree::from_sorted(entries_, order);
    for (const auto& [node, state] : sessions_) t.set_session(node, state);
    for (const purge& p : purges_) t.add_purge(p);
    for (const lock_request& request : locks_) t.put_lock(request);
    return t;
}

}  // namespace lockstep::folder
