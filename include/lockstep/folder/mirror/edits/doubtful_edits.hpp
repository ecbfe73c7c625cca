// Proposed edits whose chunks on this disk may be damaged or overwritten. Fetches these chunks again from other nodes.
// If no reachable node has them, the edit blocks all later edits of this session. The node cannot just drop it, because
// some log may hold it. So the node starts again: its next session settles whether the edit was applied, and recovery
// finds what is still to be sent.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/local/callbacks.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace lockstep {

/// `Exchange` is a content_exchange. Runs on the event loop of `rt`.
template <runtime Runtime, class Exchange>
class doubtful_edits {
public:
    doubtful_edits(Runtime& rt, Exchange& exchange, const sync::edit_tracker& tracker, folder_mirror_callbacks& node)
        : rt_(rt), exchange_(exchange), tracker_(tracker), node_(node) {}

    /// Call when damaged chunks were found on this disk. The affected files are unknown, so this fetches the missing
    /// chunks of every pending proposal.
    void add_all() {
        for (const auto& [sequence, proposal] : tracker_.proposals()) {
            if (proposal.manifest == content_hash{}) continue;
            if (!doubts_.try_emplace(sequence, doubt{rt_.now() + wait_max, {}}).second) continue;
            const auto wish =
                exchange_.ensure(proposal.manifest, no_node, alive_.guard([this, s = sequence] { doubts_.erase(s); }));
            if (const auto still = doubts_.find(sequence); still != doubts_.end()) still->second.wish = wish;
        }
    }

    /// When to call failure().
    time_point next_due() const {
        time_point next = never;
        for (const auto& [sequence, at] : doubts_) next = std::min(next, at.until);
        return next;
    }

    /// Returns a fatal error message if a pending proposal still lacks chunks after `wait_max`.
    std::optional<std::string> failure() {
        std::erase_if(doubts_, [this](const auto& d) {
            if (tracker_.proposals().contains(d.first)) return false;
            exchange_.cancel(d.second.wish);
            return true;
        });
        for (auto& [sequence, at] : doubts_) {
            if (at.until > rt_.now()) continue;
            const folder::command& edit = tracker_.proposals().at(sequence).command;
            if (node_.thin && node_.thin->concerns(edit.size)) {
                // A user's write is enough to get here, also on a node that is offline. A new session would not help
                // that node, so it waits until it has been in contact with the cluster at two timeouts in a row.
                const bool has_leader = node_.has_leader && node_.has_leader();
                const bool has_contact = has_leader || node_.thin->reaches_all_members();
                const bool had_contact = std::exchange(at.had_contact, has_contact);
                at.until = rt_.now() + wait_max;
                if (!had_contact || !has_contact) continue;
                return "an edit of " + edit.path +
                       " cannot be replicated: " + make_error_code(errc::no_content).message() +
                       ". This node must start again to read the file anew";
            }
            return "an edit of " + edit.path + " cannot be replicated: its content is damaged in the chunk store (" +
                   make_error_code(errc::corrupt).message() +
                   "), and no other node has supplied a copy. This node must start again to read the file anew";
        }
        return std::nullopt;
    }

private:
    struct doubt {
        time_point until;  ///< timeout for fetching the chunks
        typename Exchange::id wish;
        bool had_contact = false;  ///< at the last timeout
    };
    static constexpr duration wait_max = std::chrono::seconds(30);

    Runtime& rt_;
    Exchange& exchange_;
    const sync::edit_tracker& tracker_;
    folder_mirror_callbacks& node_;
    std::map<std::uint64_t, doubt> doubts_;  ///< by sequence number of the proposal
    lifetime alive_;
};

}  // namespace lockstep
