// Lists the conflict copies of the last day, until a user renames or removes them. Does no I/O.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/folder/conflict_mark.hpp>
#include <lockstep/folder/tree.hpp>
#include <lockstep/node/status.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace lockstep {

class conflict_copies {
public:
    static constexpr std::size_t kept_max = 1000;  ///< only the newest ones are listed
    static constexpr duration kept_for = std::chrono::hours(24);

    /// Sets the end of the log at the start of the node. Conflicts up to there are not reported again.
    void start(log_index log_end) { log_end_ = log_end; }

    /// Call after the entry at `index` has changed the entries `touched` of `tree`. Returns one line for the log for
    /// each new conflict copy.
    std::vector<std::string> applied(log_index index, const std::vector<entry_id>& touched, const folder::tree& tree,
                                     std::int64_t now_ns) {
        std::vector<std::string> lines;
        for (const entry_id id : touched) {
            const auto* entry = tree.find(id);
            const auto mark = entry ? folder::conflict_mark_of(entry->where.name) : std::nullopt;
            if (!mark || mark->index != index) continue;
            const bool is_news = index > log_end_;
            add(*entry, *mark, is_news ? now_ns : std::min(entry->mtime_ns, now_ns));
            if (is_news) lines.push_back(line(*tree.path_of(id), mark->node));
        }
        return lines;
    }

    /// Call after `tree` was loaded from a snapshot. A snapshot does not contain the times of conflicts, so the mtimes
    /// of the files are used.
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
