// Predicts the state of the disk partway through a plan: overlays the effects of the steps so far on the current state.
#pragma once

#include <lockstep/folder/tree/local_entry.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <concepts>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::folder {

/// The known state of a disk: entries by id, and by parent and name. A parked entry (one that was moved temporarily
/// to the staging directory) is found only by id. children() returns the ids of the entries in a directory, in a
/// stable order. find() returns a pointer or an optional.
template <class V>
concept disk_view = requires(const V& view, entry_id id, std::string_view name) {
    static_cast<bool>(view.find(id));
    { *view.find(id) } -> std::convertible_to<const local_entry&>;
    { view.child(id, name) } -> std::same_as<std::optional<entry_id>>;
    { view.children(id) } -> std::same_as<std::vector<entry_id>>;
};

namespace detail {

template <disk_view View>
class disk_overlay {
public:
    explicit disk_overlay(const View& under) : under_(under) {}

    const local_entry* find(entry_id id) const {
        if (const auto changed = entries_.find(id); changed != entries_.end())
            return changed->second ? &*changed->second : nullptr;
        const auto [at, is_new] = unchanged_.try_emplace(id);
        if (is_new)
            if (auto found = under_.find(id)) at->second = std::move(*found);
        return at->second ? &*at->second : nullptr;
    }

    std::optional<entry_id> child(const placement& where) const {
        if (const auto changed = names_.find(where); changed != names_.end()) return changed->second;
        return under_.child(where.parent, where.name);
    }

    std::vector<entry_id> children(entry_id parent) const {
        std::vector<entry_id> ids;
        for (const entry_id id : under_.children(parent)) {
            if (entries_.find(id) == entries_.end()) ids.push_back(id);
        }
        for (auto name = names_.lower_bound({parent, {}}); name != names_.end(); ++name) {
            if (name->first.parent != parent) break;
            if (name->second) ids.push_back(*name->second);
        }
        return ids;
    }

    /// Returns the path of an entry, or nothing if the entry is unknown, or if it or an ancestor is parked in staging.
    std::optional<std::string> path_of(entry_id id) const {
        std::string path;
        while (id != root_entry) {
            const local_entry* e = find(id);
            if (!e || e->parked) return std::nullopt;
            path = path.empty() ? e->where.name : e->where.name + "/" + path;
            id = e->where.parent;
        }
        return path;
    }
    std::optional<std::string> path_of(const placement& where) const {
        auto path = path_of(where.parent);
        if (path) *path += path->empty() ? where.name : "/" + where.name;
        return path;
    }

    /// Whether `id` is below `above`, at any depth. An entry that is parked in staging has no ancestors.
    bool is_below(entry_id above, entry_id id) const {
        while (id != root_entry) {
            const local_entry* e = find(id);
            if (!e || e->parked) return false;
            id = e->where.parent;
            if (id == above) return true;
        }
        return false;
    }

    std::size_t depth(entry_id id) const {
        std::size_t names = 0;
        while (id != root_entry) {
            const local_entry* e = find(id);
            if (!e || e->parked) break;
            ++names;
            id = e->where.parent;
        }
        return names;
    }

    void put(const local_entry& e) {
        leave(e.id);
        if (!e.parked) names_[e.where] = e.id;
        entries_[e.id] = e;
    }
    void erase(entry_id id) {
        leave(id);
        entries_[id] = std::nullopt;
    }

private:
    void leave(entry_id id) {
        const local_entry* old = find(id);
        if (old && !old->parked) names_[old->where] = std::nullopt;
    }

    const View& under_;
    mutable std::map<entry_id, std::optional<local_entry>> unchanged_;  ///< what find() has copied from `under_`
    std::map<entry_id, std::optional<local_entry>> entries_;
    std::map<placement, std::optional<entry_id>> names_;
};

}  // namespace detail
}  // namespace lockstep::folder
