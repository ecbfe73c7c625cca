// Keeps a directory closed on this disk while it has saves that the cluster has not decided yet. Another node has opened
// it without knowing them. They must be proposed from the closed place, so that they stay private: see
// folder/tree/late_edits.hpp. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/barrier/edit_flushes.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/large/large_file_reader.hpp>
#include <lockstep/folder/tree/late_edits.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace lockstep::detail {

/// `Context` is a mirror_context. Lifetime: the arguments must outlive this object.
template <class Context>
class unsent_saves {
public:
    unsent_saves(Context& context, const large_file_reader<Context>& large) : context_(context), large_(large) {}

    /// The directory waits in rounds, each for the saves that were found before it. Those that are found after the last
    /// round has begun count only once they are proposed, or a file that is saved all the time would keep it closed.
    bool lie_below(entry_id directory) {
        const std::optional<std::uint64_t> oldest = oldest_generation(directory);
        if (!oldest) return false;
        waiting_round& present = rounds_[directory];
        const bool is_over = present.number == 0 || *oldest > present.last_generation;
        if (is_over && present.number < rounds_max) present = {present.number + 1, context_.generation++};
        const bool waits = *oldest <= present.last_generation;
        if (waits) waiting_.insert(directory);
        return waits;
    }

    /// The directories that have had to wait since the last call. Plan them again.
    std::set<entry_id> take_waiting() { return std::exchange(waiting_, {}); }
    /// Call when the entry needs no more steps.
    void forget(entry_id id) { rounds_.erase(id); }

private:
    static constexpr unsigned rounds_max = 4;

    struct waiting_round {
        unsigned number = 0;                ///< from 1 on
        std::uint64_t last_generation = 0;  ///< of the saves that count
    };

    std::optional<std::uint64_t> oldest_generation(entry_id directory) const {
        const auto path = local_.path_of(directory);
        if (!path) return std::nullopt;
        std::optional<std::uint64_t> oldest;
        if (context_.scans.has_changes_in(*path)) oldest = context_.scans.oldest_generation(*path);
        if (large_.any_read_in(*path)) oldest = older_generation(oldest, large_.oldest_generation(*path));
        entry_id elsewhere = root_entry;  // the proposals come in runs with one parent
        for (const auto& [sequence, proposal] : context_.tracker.proposals()) {
            const entry_id parent = proposal.command.where.parent;
            // The cluster keeps such an edit private, however late it was found.
            const std::uint64_t generation =
                folder::detail::is_in_closed_place(proposal.command) ? 0 : proposal.generation;
            if (parent == elsewhere || (oldest && *oldest <= generation)) continue;
            if (sync::lies_in(local_.path_of(parent).value_or(""), *path)) oldest = generation;
            else elsewhere = parent;
        }
        return oldest;
    }

    Context& context_;
    const sync::local_tree& local_ = context_.tracker.local();
    const large_file_reader<Context>& large_;
    std::map<entry_id, waiting_round> rounds_;  ///< by directory
    std::set<entry_id> waiting_;
};

}  // namespace lockstep::detail
