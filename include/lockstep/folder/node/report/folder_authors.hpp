// Remembers which node made each recent command, since the tree stores only log indexes. Does no I/O.
#pragma once

#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep {

class folder_authors {
public:
    /// A disk that is further behind the log gets changes without an author.
    static constexpr std::size_t commands_max = 100'000;

    /// Call after the command at `index` has changed the entries `touched` of `tree`.
    void applied(log_index index, node_id author, const std::vector<entry_id>& touched, const folder::tree& tree) {
        command made{index, author, {}};
        for (const entry_id id : touched) {
            removed_at_.erase(id);
            if (tree.find(id)) continue;
            removed_at_.emplace(id, index);
            made.removed.push_back(id);
        }
        commands_.push_back(std::move(made));
        if (commands_.size() > commands_max) forget_oldest();
    }

    /// `no_node` if the command is unknown.
    node_id of(log_index index) const {
        const auto at = std::ranges::lower_bound(commands_, index, {}, &command::index);
        return at != commands_.end() && at->index == index ? at->author : no_node;
    }
    std::optional<node_id> of_removal(entry_id id) const {
        const auto at = removed_at_.find(id);
        return at == removed_at_.end() ? std::nullopt : std::optional(of(at->second));
    }

private:
    struct command {
        log_index index;
        node_id author;
        std::vector<entry_id> removed;
    };

    void forget_oldest() {
        const command& oldest = commands_.front();
        for (const entry_id id : oldest.removed)
            if (const auto at = removed_at_.find(id); at != removed_at_.end() && at->second == oldest.index)
                removed_at_.erase(at);
        commands_.pop_front();
    }

    std::deque<command> commands_;  ///< by index
    std::map<entry_id, log_index> removed_at_;
};

}  // namespace lockstep
