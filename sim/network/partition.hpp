// Pure functions that compute the directed links cut by a partition; `links::cut` applies the result. The shapes are
// those of Jepsen's nemeses (one node, halves, bridge, ring of majorities), plus one-way cuts.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/random.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// A link as (sender, receiver).
using directed_link = std::pair<node_id, node_id>;
using cut_links = std::set<directed_link>;

enum class partition_kind : std::uint8_t { total, one, one_hears_nothing, one_is_unheard, minority, bridge, ring };
inline constexpr std::size_t partition_kind_count = 7;

inline std::string_view name_of(partition_kind kind) noexcept {
    switch (kind) {
        case partition_kind::total: return "total";
        case partition_kind::one: return "one node";
        case partition_kind::one_hears_nothing: return "one hears nothing";
        case partition_kind::one_is_unheard: return "one is unheard";
        case partition_kind::minority: return "minority";
        case partition_kind::bridge: return "bridge";
        case partition_kind::ring: return "ring of majorities";
    }
    return "";
}

/// All links from one of `from` to one of `to`, in that direction only.
inline cut_links one_way(std::span<const node_id> from, std::span<const node_id> to) {
    cut_links cut;
    for (node_id a : from)
        for (node_id b : to)
            if (a != b) cut.emplace(a, b);
    return cut;
}

/// All links between the two sides, in both directions.
inline cut_links apart(std::span<const node_id> a, std::span<const node_id> b) {
    cut_links cut = one_way(a, b);
    cut.merge(one_way(b, a));
    return cut;
}

inline cut_links total(std::span<const node_id> nodes) { return one_way(nodes, nodes); }

/// Those of `nodes` that are not in `side`.
inline std::vector<node_id> others(std::span<const node_id> nodes, std::span<const node_id> side) {
    std::vector<node_id> rest;
    for (node_id n : nodes)
        if (!std::ranges::contains(side, n)) rest.push_back(n);
    return rest;
}

/// Splits the nodes into two sides that cannot reach each other. Node `shared` stays connected to both.
inline cut_links bridge(std::span<const node_id> nodes, node_id shared) {
    const std::vector<node_id> rest = others(nodes, {&shared, 1});
    const std::span<const node_id> all(rest);
    return apart(all.first(rest.size() / 2), all.subspan(rest.size() / 2));
}

/// Connects each node to a different majority, counting itself. The nodes form a ring in the given order, and each
/// reaches only its nearest neighbours. Cuts nothing if there are fewer than four nodes.
inline cut_links ring(std::span<const node_id> nodes) {
    cut_links cut;
    const std::size_t n = nodes.size();
    const std::size_t reach = (n / 2 + 1) / 2;  // neighbours on each side; at least n / 2 in total
    for (std::size_t a = 0; a < n; ++a) {
        for (std::size_t b = 0; b < n; ++b) {
            const std::size_t there = (b + n - a) % n;
            if (std::min(there, n - there) > reach) cut.emplace(nodes[a], nodes[b]);
        }
    }
    return cut;
}

/// Builds a partition in which `target` (the leader, say) is the isolated node, in the minority, or the bridge. The
/// other nodes are placed at random. If there are too few nodes for `kind`, only `target` is isolated.
inline cut_links partition(partition_kind kind, std::span<const node_id> nodes, node_id target,
                           random_generator& random) {
    const std::span<const node_id> one(&target, 1);
    std::vector<node_id> rest = others(nodes, one);
    for (std::size_t i = rest.size(); i > 1; --i) std::swap(rest[i - 1], rest[random.below(i)]);
    switch (kind) {
        case partition_kind::total: return total(nodes);
        case partition_kind::one: break;
        case partition_kind::one_hears_nothing: return one_way(rest, one);
        case partition_kind::one_is_unheard: return one_way(one, rest);
        case partition_kind::minority: {
            std::vector<node_id> side{target};
            while ((side.size() + 1) * 2 < nodes.size()) side.push_back(rest[side.size() - 1]);
            return apart(side, others(nodes, side));
        }
        case partition_kind::bridge: {
            if (nodes.size() < 3) break;
            rest.push_back(target);
            return bridge(rest, target);
        }
        case partition_kind::ring: {
            if (nodes.size() < 4) break;
            rest.push_back(target);
            return ring(rest);
        }
    }
    return apart(one, rest);
}

/// Classifies a partition, or returns nullopt if no shape matches. A minority of one node is partition_kind::one.
inline std::optional<partition_kind> shape_of(const cut_links& cut, std::span<const node_id> nodes) {
    const auto open = [&](node_id a, node_id b) { return !cut.contains({a, b}); };
    const auto reached_from = [&](node_id first, const std::vector<node_id>& among) {
        std::vector<node_id> side{first};
        for (std::size_t i = 0; i < side.size(); ++i)
            for (const node_id n : among)
                if (!std::ranges::contains(side, n) && (open(side[i], n) || open(n, side[i]))) side.push_back(n);
        return side;
    };
    /// If the cut splits `among` into two fully connected sides, returns the smaller. Otherwise the result is empty.
    const auto smaller_side = [&](const std::vector<node_id>& among) -> std::vector<node_id> {
        if (among.empty()) return {};
        std::vector<node_id> side = reached_from(among.front(), among);
        std::vector<node_id> rest = others(among, side);
        if (rest.empty() || cut != apart(side, rest)) return {};
        return side.size() < rest.size() ? side : rest;
    };
    const std::vector<node_id> all(nodes.begin(), nodes.end());
    if (cut.empty()) return std::nullopt;
    if (cut == total(nodes)) return partition_kind::total;
    if (const auto side = smaller_side(all); !side.empty() && 2 * side.size() < all.size())
        return side.size() == 1 ? partition_kind::one : partition_kind::minority;
    for (const node_id& n : all) {
        const std::span<const node_id> one(&n, 1);
        const std::vector<node_id> rest = others(nodes, one);
        if (cut == one_way(rest, one)) return partition_kind::one_hears_nothing;
        if (cut == one_way(one, rest)) return partition_kind::one_is_unheard;
        if (!smaller_side(rest).empty()) return partition_kind::bridge;
    }
    for (const node_id a : all) {
        std::size_t heard = 1;
        for (const node_id b : all) {
            if (open(a, b) != open(b, a)) return std::nullopt;
            heard += a != b && open(a, b) ? 1 : 0;
        }
        if (2 * heard <= all.size() || heard == all.size()) return std::nullopt;
    }
    return partition_kind::ring;
}

/// Counts a run's partitions by shape. Overlapping faults and custom cuts in a scenario may match no shape.
struct partition_counts {
    std::array<std::uint64_t, partition_kind_count> of_shape{};
    std::uint64_t of_none = 0;
    std::uint64_t at_leader = 0;  ///< faults aimed at the leader
    std::uint64_t at_next = 0;    ///< faults aimed at the likely next leader
};

}  // namespace lockstep::sim
