// Proposed edits whose chunks on this disk may be damaged. Fetches these chunks again from other nodes. If no node has
// them, the edit can never be committed, and it blocks all later edits of this session. Then the node must stop.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/local/thin_files.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace lockstep {

/// `Exchange` is a content_exchange. Runs on the event loop of `rt`.
template <runtime Runtime, class Exchange>
class doubtful_edits {
public:
    doubtful_edits(Runtime& rt, Exchange& exchange, const sync::edit_tracker& tracker,
                   const sync::thin_files* thin_files)
        : rt_(rt), exchange_(exchange), tracker_(tracker), thin_(thin_files) {}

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
            if (thin_ && thin_->concerns(edit.size)) {
                // A user's write is enough to get here. So all members get their time to answer.
                const bool asks_all = thin_->reaches_all_members();
                at.until = rt_.now() + wait_max;
                if (!std::exchange(at.asks_all, asks_all) || !asks_all) continue;
                return "an edit of " + edit.path +
                       " cannot be replicated: " + make_error_code(errc::no_content).message() +
                       ". This node stops; restart it to read the file again";
            }
            return "an edit of " + edit.path + " cannot be replicated: its content is damaged in the chunk store (" +
                   make_error_code(errc::corrupt).message() +
                   "), and no other node has supplied a copy. This node stops; restart it to read the file again";
        }
        return std::nullopt;
    }

private:
    struct doubt {
        time_point until;  ///< timeout for fetching the chunks
        typename Exchange::id wish;
        bool asks_all = false;  ///< all members were reachable at the last timeout
    };
    static constexpr duration wait_max = std::chrono::seconds(30);

    Runtime& rt_;
    Exchange& exchange_;
    const sync::edit_tracker& tracker_;
    const sync::thin_files* thin_;           ///< may be null
    std::map<std::uint64_t, doubt> doubts_;  ///< by sequence number of the proposal
    lifetime alive_;
};

}  // namespace lockstep
