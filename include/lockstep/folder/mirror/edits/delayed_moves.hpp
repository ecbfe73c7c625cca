// Holds directory moves that are not proposed yet, and decides which are proposed together and in which order. Edits
// inside a directory are proposed before its move, or other nodes would show the moved directory without them. A move
// that frees a name waits for another directory to take that name. A file's move is held only as an opening (opening.hpp).
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/folder/mirror/edits/publication_wait.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace lockstep::sync {

class delayed_moves {
public:
    struct move {
        folder::placement from;  ///< the directory's committed place
        std::uint64_t generation = 0;
        bool incomplete = false;  ///< edits made in the directory before the move are not all scanned yet
        std::optional<publication_wait> wait{};
        time_point due = never;  ///< when the move stops waiting for scans or for a second rename
    };
    struct step {
        entry_id directory;
        bool is_last = true;  ///< false: the new place is still taken, so the directory gets a temporary name first
        std::uint64_t generation = 0;
    };

    bool empty() const noexcept { return moves_.empty(); }
    bool contains(entry_id directory) const { return moves_.contains(directory); }
    /// The directory whose delayed move frees this place. No other entry can get the place before that move.
    std::optional<entry_id> leaving(const folder::placement& place) const {
        const auto at = leaving_.find(place);
        return at == leaving_.end() ? std::nullopt : std::optional(at->second);
    }
    /// The directory's committed place. Precondition: its move is delayed.
    const folder::placement& place(entry_id directory) const { return moves_.at(directory).from; }
    /// The directories whose delayed moves free a place in `parent`.
    std::vector<entry_id> leaving_from(entry_id parent) const {
        std::vector<entry_id> all;
        for (auto at = leaving_.lower_bound({parent, {}}); at != leaving_.end() && at->first.parent == parent; ++at)
            all.push_back(at->second);
        return all;
    }
    std::vector<entry_id> entries() const {
        std::vector<entry_id> all;
        for (const auto& [id, m] : moves_) all.push_back(id);
        return all;
    }
    template <class F>
    bool any_of(F matches) const {
        return std::ranges::any_of(moves_, [&](const auto& m) { return matches(m.first); });
    }
    template <class F>
    std::optional<std::uint64_t> oldest_generation(F counts) const {
        std::optional<std::uint64_t> oldest;
        for (const auto& [id, m] : moves_)
            if (counts(id)) oldest = std::min(oldest.value_or(m.generation), m.generation);
        return oldest;
    }
    /// The earliest time after `now` at which a move stops waiting.
    time_point next_due(time_point now) const {
        time_point next = never;
        for (const auto& [id, m] : moves_)
            if (m.due > now) next = std::min(next, m.due);
        return next;
    }

    /// Delays the move of a directory. `from` is its committed place; the local tree has the new one. If a move of the
    /// directory is already delayed, `from` is ignored.
    void add(entry_id directory, const folder::placement& from, std::uint64_t generation, bool incomplete) {
        const auto [at, fresh] = moves_.try_emplace(directory, move{from, generation});
        at->second.incomplete = at->second.incomplete || incomplete;
        if (fresh) leaving_[from] = directory;
        else at->second.generation = std::min(at->second.generation, generation);
    }
    bool erase(entry_id directory) {
        const auto at = moves_.find(directory);
        if (at == moves_.end()) return false;
        forget_place(directory, at->second.from);
        moves_.erase(at);
        return true;
    }
    /// Call when proposing to move the directory to the temporary name `where`. Its final move stays delayed.
    void passed_to(entry_id directory, folder::placement where) {
        move& m = moves_.at(directory);
        forget_place(directory, m.from);
        leaving_[where] = directory;
        m.from = std::move(where);
    }

    /// The moves to propose now, in order. `is_complete(entry_id, move&)` returns whether the edits inside a directory
    /// are proposed. Move A depends on move B if B frees A's destination, or moves an ancestor of that destination.
    /// Dependent moves form a group, which waits until all its directories are complete.
    template <class F>
    std::vector<step> ready(const local_tree& local, F is_complete) {
        std::map<entry_id, entry_id> leaders;  // union-find of the groups; each leader maps to itself
        for (const auto& [id, m] : moves_) leaders.emplace(id, id);
        const auto leader = [&](entry_id id) {
            while (leaders.at(id) != id) id = leaders.at(id);
            return id;
        };
        for (const auto& [id, m] : moves_)
            for (entry_id before : needs(id, local)) leaders.at(leader(before)) = leader(id);
        std::set<entry_id> waiting;
        for (auto& [id, m] : moves_)
            if (!is_complete(id, m)) waiting.insert(leader(id));
        std::vector<step> steps;
        std::map<entry_id, bool> placed;  // by directory: false while its dependencies are visited, then true
        for (const auto& [id, m] : moves_)
            if (!waiting.contains(leader(id))) add_steps(id, local, placed, steps);
        return steps;
    }

    /// Asserts that each moving directory has a record in `local`, and that each place being left belongs to a move.
    void check_invariants(const local_tree& local) const {
        for (const auto& [id, m] : moves_) LOCKSTEP_ASSERT(local.find(id));
        for (const auto& [from, id] : leaving_) LOCKSTEP_ASSERT(contains(id) && place(id) == from);
    }

private:
    void forget_place(entry_id directory, const folder::placement& from) {
        if (const auto at = leaving_.find(from); at != leaving_.end() && at->second == directory) leaving_.erase(at);
    }

    /// The delayed moves that must come before this one.
    std::vector<entry_id> needs(entry_id id, const local_tree& local) const {
        std::vector<entry_id> before;
        const known_record record = local.find(id);
        if (!record) return before;
        if (const auto other = leaving(record->where); other && *other != id) before.push_back(*other);
        for (known_record above = local.find(record->where.parent); above; above = local.find(above->where.parent))
            if (moves_.contains(above->id)) before.push_back(above->id);
        return before;
    }

    void add_steps(entry_id id, const local_tree& local, std::map<entry_id, bool>& placed,
                   std::vector<step>& steps) const {
        if (!placed.try_emplace(id, false).second) return;
        bool is_free = true;
        for (entry_id before : needs(id, local)) {
            add_steps(before, local, placed, steps);
            is_free = is_free && placed.at(before);
        }
        placed.at(id) = true;
        steps.push_back({id, is_free, moves_.at(id).generation});
    }

    std::map<entry_id, move> moves_;
    std::map<folder::placement, entry_id> leaving_;
};

}  // namespace lockstep::sync
