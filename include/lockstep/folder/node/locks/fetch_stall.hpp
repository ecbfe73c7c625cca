// Notices that a node waits for contents, and that none arrive. Reads no clock.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/folder/mirror/local/status.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

class fetch_stall {
public:
    static constexpr duration look_interval = std::chrono::milliseconds(500);
    static constexpr std::size_t fetches_max = 64;

    /// `Disk` is a node_condition. Returns the stall as a sentence, or nothing.
    template <class Disk>
    const std::string& look(const Disk& disk, time_point now) {
        if (now < look_at_) return text_;
        look_at_ = now + look_interval;
        text_.clear();
        const std::vector<std::uint64_t> before = std::exchange(progress_, {});
        const auto fetches = disk.tree.exchange().progress(fetches_max);
        const std::uint64_t missing = disk.tree.exchange().bytes_missing();
        if (!disk.mirror() || (fetches.empty() && missing == 0)) return text_;
        mirror_status status;
        disk.mirror()->fill(status);
        progress_ = {missing, disk.synced_index().value};
        for (const auto& fetch : fetches) progress_.push_back(fetch.arrived);
        for (const transfer_status& one : status.transfers) progress_.push_back(one.done);
        // On a slow link, those numbers stand still for the whole of a large message.
        for (const node_id peer : disk.member.members().data_peers()) {
            const time_point last_bytes = disk.member.links().arriving_at(peer, channel::bulk);
            progress_.push_back(static_cast<std::uint64_t>(last_bytes.time_since_epoch().count()));
        }
        // This node does not see how far its own large edits have got.
        if (progress_ != before || status.large_edits != 0) return text_;
        const std::string file = status.transfers.empty() ? "a file" : status.transfers.front().path;
        text_ = "this node waits for " + file + ", which no node sends";
        return text_;
    }

private:
    std::vector<std::uint64_t> progress_;  ///< numbers of which one changes while a fetch advances
    time_point look_at_{};
    std::string text_;
};

}  // namespace lockstep
