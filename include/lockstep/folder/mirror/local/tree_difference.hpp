// Describes the difference of two local trees as steps on paths, in an order in which a file system could take them.
// A parked entry counts as absent, with everything below it. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/local/local_tree.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

struct path_step {
    enum class kind : std::uint8_t {
        write,   ///< creates `path`, or changes its content
        move,    ///< renames `from` to `path`. Only a file or link can replace another one
        remove,  ///< a directory is empty by then
    };
    kind what;
    entry_id entry;
    std::string path;
    std::string from{};
};

inline bool same_content(const local_record& a, const local_record& b) noexcept {
    return a.type == b.type && (a.type == folder::entry_type::directory || a.hash == b.hash);
}

/// Replays the steps on a copy of the older tree, so that each step has the paths that hold at its moment. Entries
/// that wait for each other's place, as in a swap, cannot all move. One of them is removed and written again.
class tree_difference {
public:
    /// Returns nothing if more than `steps_max` steps are needed. Complexity: O(d log n) for d differences.
    static std::optional<std::vector<path_step>> between(const local_tree& before, const local_tree& after,
                                                         std::size_t steps_max) {
        tree_difference replay(before, after, steps_max);
        replay.run();
        if (replay.is_full()) return std::nullopt;
        return std::move(replay.steps_);
    }

private:
    tree_difference(const local_tree& before, const local_tree& after, std::size_t steps_max)
        : now_(before), after_(after), steps_max_(steps_max) {}

    bool is_full() const noexcept { return steps_.size() > steps_max_; }
    static bool is_in(const local_tree& tree, entry_id id) { return tree.path_of(id).has_value(); }
    static bool is_directory(const local_record& r) noexcept { return r.type == folder::entry_type::directory; }
    void note(path_step::kind what, entry_id id, std::string from = {}) {
        steps_.push_back({what, id, *now_.path_of(id), std::move(from)});
    }

    void run() {
        std::vector<entry_id> changed;
        diff(now_, after_, [&](entry_id id, const known_record& a, const known_record& b) {
            if (!a || !b || a->where != b->where || a->parked != b->parked || !same_content(*a, *b))
                changed.push_back(id);
        });
        arriving_.assign(changed.begin(), changed.end());
        for (; !arriving_.empty() && !is_full(); arriving_.pop_front()) {
            const entry_id id = arriving_.front();
            if (arrive(id) && !same_content(*now_.find(id), *after_.find(id))) rewrite(id);
        }
        for (const entry_id id : changed)
            if (!is_in(after_, id)) leave(id);
    }

    /// Whether the entry and all directories above it have their final places. No later step disturbs it then.
    bool has_arrived(entry_id id) const {
        while (id != root_entry) {
            const known_record here = now_.find(id);
            if (!here || here->parked || here->where != after_.find(id)->where) return false;
            id = here->where.parent;
        }
        return true;
    }

    /// Brings an entry to its final place. Fails if it has none, or if it waits for a caller of this function.
    bool arrive(entry_id id) {
        if (is_full() || !is_in(after_, id)) return false;
        if (has_arrived(id)) return true;
        if (!under_way_.insert(id).second) return false;
        const local_record goal = *after_.find(id);
        const bool arrived = arrive(goal.where.parent) && (has_arrived(id) || take_place(goal));
        under_way_.erase(id);
        return arrived;
    }

    bool take_place(const local_record& goal) {
        const auto occupant = now_.child(goal.where.parent, goal.where.name);
        if (occupant && !arrive(*occupant) && !is_full()) {
            const local_record old = *now_.find(*occupant);
            const bool is_successor = old.type == goal.type && !after_.find(old.id) && !is_in(now_, goal.id);
            if (is_successor) return succeed(old, goal.id);
            if (is_directory(old) || is_directory(goal)) leave(old.id);
            else now_.erase(old.id);
        }
        if (is_full()) return false;
        if (auto from = now_.path_of(goal.id)) move(goal, std::move(*from));
        else create(goal);
        return true;
    }

    /// Only the id has changed, for example because two nodes created the same directory.
    bool succeed(local_record old, entry_id successor) {
        forget(successor);
        const std::vector<entry_id> children = now_.children(old.id);
        now_.erase(std::exchange(old.id, successor));
        now_.put(old);
        for (const entry_id id : children) {
            local_record child = *now_.find(id);
            child.where.parent = successor;
            now_.put(child);
        }
        for (const entry_id id : after_.children(successor)) arriving_.push_back(id);
        arriving_.push_back(successor);  // its content may differ
        return true;
    }

    void move(const local_record& goal, std::string from) {
        local_record moved = *now_.find(goal.id);
        moved.where = goal.where;
        now_.put(moved);
        note(path_step::kind::move, goal.id, std::move(from));
    }

    void create(const local_record& goal) {
        forget(goal.id);
        now_.put(goal);
        note(path_step::kind::write, goal.id);
        for (const entry_id id : after_.children(goal.id)) arriving_.push_back(id);
    }

    void rewrite(entry_id id) {
        now_.put(*after_.find(id));
        note(path_step::kind::write, id);
    }

    /// Frees the place of an entry: moves it to its final place if it can, and removes it otherwise.
    void leave(entry_id id) {
        if (is_full() || !is_in(now_, id) || arrive(id)) return;
        for (const entry_id child : now_.children(id)) leave(child);
        if (is_full() || !is_in(now_, id)) return;
        note(path_step::kind::remove, id);
        now_.erase(id);
    }

    /// Erases records that have no path, so that they do not reappear unreported below a new directory.
    void forget(entry_id id) {
        for (const entry_id child : now_.children(id)) forget(child);
        now_.erase(id);
    }

    local_tree now_;
    const local_tree& after_;
    std::size_t steps_max_;
    std::deque<entry_id> arriving_;
    std::set<entry_id> under_way_;
    std::vector<path_step> steps_;
};

}  // namespace lockstep::sync
