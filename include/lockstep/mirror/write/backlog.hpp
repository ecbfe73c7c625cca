// The files and directories whose committed state is not yet on this node's disk, each with the log index of its first
// missing change. An entry is "ready" if its disk steps can be planned; the others wait for a command or a scan. The
// oldest are planned first, so that entries that change constantly cannot delay the rest.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/ids.hpp>

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace lockstep::sync {

class backlog {
public:
    /// Notes that the change at `index` is not on the disk yet, and makes the entry ready for take(). An entry that is
    /// already in the backlog keeps its earlier index.
    void add(entry_id id, log_index index) {
        const auto [at, fresh] = since_.try_emplace(id, index);
        if (fresh) by_index_.emplace(index, id);
        deferred_.erase(id);
        ready_.emplace(at->second, id);
    }

    /// Hides the entry from take() until the next ready_all() or add().
    void defer(entry_id id) {
        const auto at = since_.find(id);
        if (at == since_.end()) return;
        ready_.erase({at->second, id});
        deferred_.insert(id);
    }
    /// Hides the entry from take() until the next add().
    void suspend(entry_id id) {
        const auto at = since_.find(id);
        if (at != since_.end()) ready_.erase({at->second, id});
    }
    void ready_all() {
        for (entry_id id : deferred_) ready_.emplace(since_.at(id), id);
        deferred_.clear();
    }

    /// Call when the disk holds the committed state of the entry.
    void done(entry_id id) {
        const auto at = since_.find(id);
        if (at == since_.end()) return;
        by_index_.erase({at->second, id});
        ready_.erase({at->second, id});
        deferred_.erase(id);
        since_.erase(at);
    }

    /// Call when the disk holds all changes of the entry up to `index`, but maybe not the later ones.
    void reached(entry_id id, log_index index) {
        const auto at = since_.find(id);
        if (at == since_.end() || at->second > index) return;
        const bool was_ready = ready_.erase({at->second, id}) > 0;
        by_index_.erase({at->second, id});
        at->second = index + 1;
        by_index_.emplace(at->second, id);
        if (was_ready) ready_.emplace(at->second, id);
    }

    /// Takes up to `count_max` ready entries, the oldest first. They are not ready again before add() or ready_all().
    std::vector<entry_id> take(std::size_t count_max) {
        std::vector<entry_id> ids;
        while (!ready_.empty() && ids.size() < count_max) {
            ids.push_back(ready_.begin()->second);
            ready_.erase(ready_.begin());
        }
        return ids;
    }

    bool has_ready() const noexcept { return !ready_.empty(); }
    bool has_deferred() const noexcept { return !deferred_.empty(); }
    std::size_t deferred() const noexcept { return deferred_.size(); }
    bool empty() const noexcept { return since_.empty(); }
    std::size_t size() const noexcept { return since_.size(); }

    /// The first log index whose changes are not all on the disk.
    std::optional<log_index> first() const {
        if (by_index_.empty()) return std::nullopt;
        return by_index_.begin()->first;
    }
    std::optional<log_index> since(entry_id id) const {
        const auto at = since_.find(id);
        return at == since_.end() ? std::nullopt : std::optional(at->second);
    }

    /// Whether f(id) is true for any entry whose first unwritten change is at `index` or earlier.
    template <class F>
    bool any_up_to(log_index index, F f) const {
        for (auto at = by_index_.begin(); at != by_index_.end() && at->first <= index; ++at)
            if (f(at->second)) return true;
        return false;
    }

    /// Calls f(id) for each entry whose first unwritten change is at `index` or later.
    template <class F>
    void for_each_from(log_index index, F f) const {
        for (auto at = by_index_.lower_bound({index, {}}); at != by_index_.end(); ++at) f(at->second);
    }

    /// Calls f(id, index) in order of the index.
    template <class F>
    void for_each(F f) const {
        for (const auto& [index, id] : by_index_) f(id, index);
    }

    /// Asserts that every entry is ordered by its own index, and is ready, deferred or neither. Complexity: O(n log n).
    void check_invariants() const {
        LOCKSTEP_ASSERT(by_index_.size() == since_.size());
        for (const auto& [id, index] : since_) LOCKSTEP_ASSERT(by_index_.contains({index, id}));
        for (const key& ready : ready_) LOCKSTEP_ASSERT(by_index_.contains(ready) && !deferred_.contains(ready.second));
        for (const entry_id id : deferred_) LOCKSTEP_ASSERT(since_.contains(id));
    }

private:
    using key = std::pair<log_index, entry_id>;
    std::map<entry_id, log_index> since_;
    std::set<key> by_index_;
    std::set<key> ready_;
    std::set<entry_id> deferred_;
};

}  // namespace lockstep::sync
