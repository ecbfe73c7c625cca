// The file `boot` of the state directory (docs/internals/formats/journal.md). It tells a start whether the machine has
// rebooted, and how the last run has ended. Pure.
#pragma once

#include <lockstep/base/parse_number.hpp>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep::detail {

struct boot_note {
    /// In place of a boot id that cannot be read, since an empty `running_in` means a clean stop.
    static constexpr std::string_view unknown_boot = "unknown";

    std::string recovered_in;            ///< the id of the boot in which the journal was last compared with the disk
    std::string running_in;              ///< the id of the boot in which the node last started
    bool was_cut = false;                ///< see sync::journal_state
    bool has_durable_proposals = false;  ///< likewise
    bool has_lost_records = false;       ///< the journal was damaged or missing, and no recovery has followed
    std::uint64_t stop_mark = 0;         ///< see stop_marks.hpp; 0: none
    std::uint64_t journal_bytes = 0;     ///< the size of the journal at a clean stop
    std::string mounts{};                ///< the mount ids of the volumes at the last start, each followed by a space

    std::string text() const {
        std::string lines = recovered_in + "\n" + running_in;
        for (const bool flag : {was_cut, has_durable_proposals, has_lost_records}) lines += flag ? "\n1" : "\n0";
        return lines + "\n" + std::to_string(stop_mark) + "\n" + std::to_string(journal_bytes) + "\n" + mounts;
    }

    /// Missing lines count as empty.
    static boot_note parse(std::string_view text) {
        const auto line = [&text] {
            const std::string_view first = text.substr(0, text.find('\n'));
            text.remove_prefix(std::min(text.size(), first.size() + 1));
            return first;
        };
        const auto number = [&line] { return parse_number<std::uint64_t>(line()).value_or(0); };
        return {
            std::string(line()), std::string(line()), number() != 0, number() != 0, number() != 0, number(), number(),
            std::string(line())};
    }
    friend bool operator==(const boot_note&, const boot_note&) = default;
};

}  // namespace lockstep::detail
