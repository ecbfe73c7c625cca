// Chooses the paths of the next scan. Directories with few changes get every other turn, and the oldest changes get the
// rest. Does no I/O.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/mirror/local/flow_queues.hpp>
#include <lockstep/folder/mirror/local/ignore_view.hpp>
#include <lockstep/folder/mirror/scan/scan_queue.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class scan_turns {
public:
    struct turn {
        sync::scan_queue::batch scans;
        std::size_t names_max = 0;  ///< to read
        std::size_t bytes_max = 0;  ///< to read
    };

    explicit scan_turns(Context& context) : context_(context) {}

    std::optional<turn> next() {
        const std::size_t room = context_.room_for_proposals(), limit = context_.options.proposals_max;
        if (context_.scans.idle() || room == 0) return std::nullopt;
        // With less room, most findings of a usual turn could not be proposed, and would need another scan.
        const bool has_room = room >= limit / 4;
        const std::size_t reserve = std::clamp<std::size_t>(limit / 8, 1, names_min);
        if (std::exchange(latest_room_, room) != room || has_room) fruitless_turns_ = 0;
        const bool is_due = !std::exchange(has_overtaken_, false) || !has_room;
        if (is_due && fruitless_turns_ < fruitless_turns_max && allows_overtaking()) {
            auto scans = context_.scans.take_overtaking(std::min({room, reserve, files_that_fit()}),
                                                        [this](const auto& target) { return may_overtake(target); });
            has_overtaken_ = !scans.targets.empty();
            sometimes(probe::scan_overtook, has_overtaken_);
            if (has_overtaken_) {
                ++fruitless_turns_;
                return turn{std::move(scans), names_min, bytes_to_read()};
            }
        }
        if (!has_room) return std::nullopt;
        const std::size_t names = std::clamp(room - reserve, names_min, context_.turn_size(names_max));
        return turn{context_.scans.take(names), names, bytes_to_read()};
    }
    /// Call when the findings of a scan have been proposed.
    void scanned() { was_scarce_ = context_.scarce_bytes().has_value(); }

private:
    static constexpr std::size_t names_max = 512;
    /// Most names are unchanged, and tiny scans are slow. Findings beyond the limit of proposals are scanned again.
    static constexpr std::size_t names_min = sync::detail::short_turn(names_max);
    /// A scan may request itself again until an older one has run, and that one may wait for room as long as the node
    /// has no majority.
    static constexpr unsigned fruitless_turns_max = 256;
    static constexpr std::size_t bytes_min = 32 << 10;
    static constexpr std::size_t bytes_max = 24 << 20;

    /// On a slow link, a few files are already a long line.
    std::size_t files_that_fit() const {
        if (!was_scarce_ && !context_.scarce_bytes()) return SIZE_MAX;
        return 1 + bytes_to_read() / std::max<std::size_t>(context_.options.inline_max, 1);
    }

    /// Edits beyond the limit would be read in vain. But many scans read only unchanged files, and must stay large.
    std::size_t bytes_to_read() const {
        const std::size_t fitting =
            context_.scarce_bytes().value_or(was_scarce_ ? context_.options.proposal_bytes_max / 2 : bytes_max);
        return std::clamp(fitting, bytes_min, bytes_max);
    }

    /// Only events show which files have left their names. And new ignore rules hold for all later changes.
    bool allows_overtaking() const {
        return context_.scanned_once && !context_.watcher.counters().polling &&
               !context_.scans.is_ready(std::string(folder::ignore_file_name));
    }

    /// A file that has left its name may have been moved or copied to a path whose scan still waits. If its removal came
    /// first, the cluster would lack the content for a while.
    bool may_overtake(const sync::scan_target& target) const {
        const auto known = context_.tracker.local().resolve(target.path);
        return !known || (!target.user_removed && !context_.tracker.is_missing(*known));
    }

    Context& context_;
    bool has_overtaken_ = false;  ///< the latest turn
    bool was_scarce_ = false;     ///< the latest scan has left little room for further bytes
    std::size_t latest_room_ = 0;
    unsigned fruitless_turns_ = 0;  ///< since an edit was last proposed or decided
};

}  // namespace lockstep::detail
