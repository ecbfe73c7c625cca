// Messages of a node that stops because it read data that a newer program wrote.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/ids.hpp>

#include <string>

namespace lockstep {

/// The message for data in a newer format. `what` names the data, for example "entry 7 of the Raft log".
inline std::string newer_format_text(const std::string& what) {
    return what + " has a newer format than this program supports: this node stops. Upgrade the program on this node "
                  "and start it again; nothing is lost";
}

/// The message of a node that stops because it cannot read a log entry.
inline std::string unreadable_entry_text(log_index index, const error_code& why) {
    const std::string entry = "entry " + std::to_string(index.value) + " of the Raft log";
    if (why == errc::newer_format) return newer_format_text(entry);
    return entry + " cannot be read, this node stops (" + why.message() + ")";
}

}  // namespace lockstep
