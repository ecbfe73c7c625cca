// The files and directories whose committed state is not yet on this node's disk, each with the log index of its first
// missing change. An entry is "ready" if its disk steps can be planned; the others wait for a command or a scan. The
// oldest are planned first, so that entries that change constantly cannot delay the rest. Short flows may overtake them.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/folder/mirror/local/flow_queues.hpp>
#include <lockstep/folder/mirror/write/awaited_edits.hpp>
#include <lockstep/folder/mirror/write/write_flow.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace lockstep::sync {

class backlog {
public:
    /// Notes that the change at `index` is not on the disk yet, and makes the entry ready for take(). An entry that is
    /// already in the backlog keeps its earlier index, and its earlier flows.
    void add(entry_id id, log_index index, std::optional<write_flow> flow = {}) {
        const auto [at, fresh] = entries_.try_emplace(id, waiting{index, {index, 0}, {}});
        if (fresh) by_index_.emplace(index, id);
        // Changes of unknown authors may be this author's, so they are not overtaken in their directory.
        if (flow && ready_in({no_node, flow->top}) != 0) flow->author = no_node;
        std::vector<write_flow>& flows = at->second.flows;
        if (flow && !std::ranges::contains(flows, *flow)) {
            hide(id);
            flows.push_back(*flow);
        }
        deferred_.erase(id);
        make_ready(id);
    }

    /// Notes how many bytes must be written for the entry. Precondition: it is in the backlog.
    void weigh(entry_id id, std::uint64_t bytes) { bytes_ += bytes - std::exchange(entries_.at(id).bytes, bytes); }

    /// Lets the entry wait behind all changes before `index`, even if an earlier change of it is missing too.
    void move_back(entry_id id, log_index index) { move_to(id, {index, 0}); }

    /// Call when the batch with the number `batch` has not got the entry done; numbers grow from 1. From the second such
    /// batch on, the entry waits behind all changes up to `index`, and behind the entries that were tried longer ago.
    /// So paths that fail again and again delay no others, and each of them gets its turn.
    void tried_in_vain(entry_id id, std::uint64_t batch, log_index index) {
        const auto at = entries_.find(id);
        if (at == entries_.end()) return;
        const std::uint64_t before = std::exchange(at->second.tried_in, batch);
        if (before != 0 && before != batch) move_to(id, {index, batch});
    }

    /// Hides the entry from take() until the next ready_all() or add().
    void defer(entry_id id) {
        hide(id);
        if (entries_.contains(id)) deferred_.insert(id);
    }
    /// Hides the entry from take() until the next add().
    void suspend(entry_id id) { hide(id); }
    void ready_all() {
        for (entry_id id : std::exchange(deferred_, {})) make_ready(id);
    }

    /// Call when the disk holds the committed state of the entry.
    void done(entry_id id) {
        const auto at = entries_.find(id);
        if (at == entries_.end()) return;
        hide(id);
        by_index_.erase({at->second.since, id});
        deferred_.erase(id);
        bytes_ -= at->second.bytes;
        entries_.erase(at);
    }

    /// Call when the disk holds all changes of the entry up to `index`, but maybe not the later ones.
    void reached(entry_id id, log_index index) {
        const auto at = entries_.find(id);
        if (at == entries_.end() || at->second.since > index) return;
        by_index_.erase({at->second.since, id});
        at->second.since = index + 1;
        by_index_.emplace(index + 1, id);
        move_back(id, index + 1);
    }

    /// Takes up to `count_max` ready entries, the oldest first. They are not ready again before add() or ready_all().
    std::vector<entry_id> take(std::size_t count_max) {
        std::vector<entry_id> ids;
        while (!ready_.empty() && ids.size() < count_max) {
            ids.push_back(ready_.begin()->second);
            hide(ids.back());
        }
        return ids;
    }

    /// Like take(), from the shortest flows of each author. The authors share `count_max`, and each gets at least one.
    /// Takes nothing from the flow of the oldest entry, and nothing if take() would get all entries.
    /// An entry for which `keeps_place(id, flow)` is true holds the rest of its flow back.
    template <class F>
    std::vector<entry_id> take_overtaking(std::size_t count_max, F keeps_place) {
        if (ready_.size() <= count_max) return {};
        const auto may_overtake = [&](const key& k) {
            const std::vector<write_flow>& flows = entries_.at(k.second).flows;
            if (k == *ready_.begin() || keeps_place(k.second, flows.back())) return false;
            const auto is_head_of = [&](const write_flow& f) { return by_author_.at(f.author).oldest(f.top) == k; };
            return flows.size() == 1 || std::ranges::all_of(flows, is_head_of);
        };
        std::set<key> taken;
        for (const auto& [author, queues] : by_author_) {
            if (author == no_node) continue;
            const auto keys = queues.shortest(std::max<std::size_t>(1, count_max / by_author_.size()), may_overtake);
            taken.insert(keys.begin(), keys.end());
        }
        std::vector<entry_id> ids;
        for (const auto& [place, id] : taken) {
            ids.push_back(id);
            hide(id);
        }
        return ids;
    }

    /// Whether an older entry than `id` is ready in another flow that may be of the same author.
    bool has_older_elsewhere(entry_id id, const write_flow& flow) const {
        const auto has_older = [&](node_id author) {
            return by_author_.contains(author) && by_author_.at(author).has_older(key_of(id), flow.top);
        };
        return has_older(flow.author) || has_older(no_node);
    }
    std::size_t ready() const noexcept { return ready_.size(); }
    std::size_t ready_in(const write_flow& flow) const {
        const auto at = by_author_.find(flow.author);
        return at == by_author_.end() ? 0 : at->second.length(flow.top);
    }
    bool has_ready() const noexcept { return !ready_.empty(); }
    bool has_deferred() const noexcept { return !deferred_.empty(); }
    std::size_t deferred() const noexcept { return deferred_.size(); }
    bool empty() const noexcept { return entries_.empty(); }
    std::size_t size() const noexcept { return entries_.size(); }
    std::uint64_t bytes() const noexcept { return bytes_; }

    /// The first log index whose changes are not all on the disk.
    std::optional<log_index> first() const {
        if (by_index_.empty()) return std::nullopt;
        return by_index_.begin()->first;
    }
    /// The same among the entries for which `counts(id)` is true. Asks in order of the index, up to the first of them.
    template <class F>
    std::optional<log_index> first_of(F counts) const {
        for (const auto& [index, id] : by_index_)
            if (counts(id)) return index;
        return std::nullopt;
    }
    std::optional<log_index> since(entry_id id) const {
        const auto at = entries_.find(id);
        return at == entries_.end() ? std::nullopt : std::optional(at->second.since);
    }

    /// Call when an attempt to write the entry has failed.
    void failed(entry_id id) {
        if (const auto at = entries_.find(id); at != entries_.end()) at->second.has_failed = true;
    }
    /// Whether the unwritten changes of the entry may be among `edits`. An entry that has failed always counts, so that
    /// its trouble is reported. Precondition: it is in the backlog.
    bool may_lack(entry_id id, const awaited_edits& edits) const {
        const waiting& entry = entries_.at(id);
        const auto is_awaited = [&](const write_flow& flow) { return edits.include(flow.author, entry.since); };
        return entry.has_failed || entry.flows.empty() || std::ranges::any_of(entry.flows, is_awaited);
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
        LOCKSTEP_ASSERT(by_index_.size() == entries_.size());
        for (const auto& [id, entry] : entries_) LOCKSTEP_ASSERT(by_index_.contains({entry.since, id}));
        for (const key& ready : ready_)
            LOCKSTEP_ASSERT(ready == key_of(ready.second) && !deferred_.contains(ready.second));
        for (const entry_id id : deferred_) LOCKSTEP_ASSERT(entries_.contains(id));
    }

private:
    /// A place in the order of planning: a log index, and the number of a batch that has failed, or 0.
    using rank = std::pair<log_index, std::uint64_t>;
    using key = std::pair<rank, entry_id>;
    struct waiting {
        log_index since;
        rank place;                     ///< not before `since`
        std::vector<write_flow> flows;  ///< of its unwritten changes
        std::uint64_t bytes = 0;
        std::uint64_t tried_in = 0;  ///< the latest batch that has not got it done
        bool has_failed = false;
    };

    key key_of(entry_id id) const { return {entries_.at(id).place, id}; }
    void move_to(entry_id id, rank place) {
        const bool was_ready = hide(id);
        waiting& entry = entries_.at(id);
        entry.place = std::max(entry.place, place);
        if (was_ready) make_ready(id);
    }
    void make_ready(entry_id id) {
        const waiting& entry = entries_.at(id);
        if (!ready_.emplace(entry.place, id).second) return;
        for (const write_flow& flow : entry.flows) by_author_[flow.author].insert(flow.top, {entry.place, id});
    }
    /// Returns whether the entry was ready.
    bool hide(entry_id id) {
        const auto at = entries_.find(id);
        if (at == entries_.end() || ready_.erase({at->second.place, id}) == 0) return false;
        for (const write_flow& flow : at->second.flows) {
            auto& queues = by_author_.at(flow.author);
            queues.erase(flow.top, {at->second.place, id});
            if (queues.empty()) by_author_.erase(flow.author);
        }
        return true;
    }

    std::map<entry_id, waiting> entries_;
    std::map<node_id, detail::flow_queues<entry_id, key>> by_author_;  ///< the ready entries
    std::set<std::pair<log_index, entry_id>> by_index_;
    std::set<key> ready_;
    std::set<entry_id> deferred_;
    std::uint64_t bytes_ = 0;
};

}  // namespace lockstep::sync
