// Lists the conflict copies of the last 24 hours for the node status. A copy leaves the list when a user renames or
// removes it. Does no I/O.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/folder/node/status.hpp>
#include <lockstep/folder/tree/conflict_mark.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace lockstep {

class conflict_copies {
public:
    static constexpr std::size_t kept_max = 1000;  ///< maximum length of the list; the oldest copies are dropped
    static constexpr duration kept_for = std::chrono::hours(24);

    /// Call at startup with the last index of the Raft log. The node applies the log entries up to that index again,
    /// and must not warn about their conflicts a second time.
    void start(log_index log_end) { log_end_ = log_end; }
    bool is_replayed(log_index index) const noexcept { return index <= log_end_; }

    /// Call after applying the log entry at `index`. `touched` lists the files and directories that it changed in
    /// `tree`. Returns a warning for each new conflict copy.
    std::vector<std::string> applied(log_index index, const std::vector<entry_id>& touched, const folder::tree& tree,
                                     std::int64_t now_ns) {
        std::vector<std::string> lines;
        for (const entry_id id : touched) {
            const auto* entry = tree.find(id);
            const auto mark = entry ? folder::conflict_mark_of(entry->where.name) : std::nullopt;
            if (!mark || mark->index != index) continue;
            const bool is_news = !is_replayed(index);
            add(*entry, *mark, is_news ? now_ns : std::min(entry->mtime_ns, now_ns));
            if (is_news) lines.push_back(line(*tree.path_of(id), mark->node));
        }
        return lines;
    }

    /// Rebuilds the list after `tree` was loaded from a snapshot. A snapshot does not say when a conflict happened, so
    /// the mtime of the conflict copy is used instead.
    void find_in(const folder::tree& tree) {
        copies_.clear();
        tree.for_each([&](const folder::entry& entry) {
            if (const auto mark = folder::conflict_mark_of(entry.where.name)) add(entry, *mark, entry.mtime_ns);
        });
    }

    void fill(node_status& status, const folder::tree& tree, std::int64_t now_ns) const {
        for (const auto& [id, copy] : copies_) {
            const auto* entry = tree.find(id);
            const duration age(std::max<std::int64_t>(0, now_ns - copy.made_ns));
            if (!entry || age > kept_for || folder::conflict_mark_of(entry->where.name) != copy.mark) continue;
            status.conflict_copies.push_back({*tree.path_of(id), copy.mark.node, copy.mark.index, age});
        }
        std::ranges::sort(status.conflict_copies, {}, &conflict_copy::age);
    }

private:
    struct known_copy {
        folder::conflict_mark mark;
        std::int64_t made_ns = 0;
    };

    static std::string line(const std::string& path, node_id node) {
        return "conflicting edits of one file: the edit made on node " + std::to_string(node.value) + " is kept as " +
               path + ". Compare both files, then remove or rename this copy";
    }

    void add(const folder::entry& entry, const folder::conflict_mark& mark, std::int64_t made_ns) {
        copies_[entry.id] = {mark, made_ns};
        if (copies_.size() <= kept_max) return;
        copies_.erase(std::ranges::min_element(copies_, {}, [](const auto& copy) { return copy.second.made_ns; }));
    }

    std::map<entry_id, known_copy> copies_;
    log_index log_end_;
};

}  // namespace lockstep
