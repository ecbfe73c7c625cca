// Finds entries that are stuck with a temporary name in the committed tree, and schedules renaming them back. When two
// directories swap names, one gets a temporary name for a moment. That name stays if the proposing node stops halfway,
// or if a concurrent edit prevents a removal that the final rename needs. Does no I/O.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/tree/entry.hpp>

#include <algorithm>
#include <chrono>
#include <map>
#include <vector>

namespace lockstep {

class temporary_names {
public:
    /// How long a node waits before it renames an entry whose temporary name it proposed itself.
    static constexpr duration own_wait = std::chrono::seconds(3);
    /// How long a node waits if another node proposed the temporary name. That node may be waiting for large files, so
    /// this exceeds waiting_links::large_wait_max.
    static constexpr duration wait = std::chrono::seconds(70);
    /// Nodes with higher ids wait longer, so that normally only one node renames the entry.
    static constexpr duration wait_by_number = std::chrono::seconds(2);

    /// Call after each change of an entry in the committed tree. `now_there` is the entry, or null if it was removed.
    /// `here` is this node's id.
    void changed(entry_id id, const folder::entry* now_there, node_id here, time_point now) {
        if (!now_there || !sync::name_before_temporary(now_there->where.name)) {
            due_.erase(id);
            return;
        }
        due_.try_emplace(id, now + wait + wait_by_number * static_cast<int>(here.value % 16));
    }
    /// Call when a command of this node has changed the entry. If it has a temporary name, the shorter `own_wait`
    /// applies.
    void changed_by_this_node(entry_id id, time_point now) {
        if (const auto at = due_.find(id); at != due_.end()) at->second = std::min(at->second, now + own_wait);
    }

    bool empty() const noexcept { return due_.empty(); }
    time_point next_due() const {
        time_point next = never;
        for (const auto& [id, at] : due_) next = std::min(next, at);
        return next;
    }
    /// The entries to rename now. An entry that still has its temporary name after `own_wait` is returned again.
    std::vector<entry_id> take_due(time_point now) {
        std::vector<entry_id> all;
        for (auto& [id, at] : due_) {
            if (at > now) continue;
            all.push_back(id);
            at = now + own_wait;
        }
        return all;
    }

private:
    std::map<entry_id, time_point> due_;
};

}  // namespace lockstep
