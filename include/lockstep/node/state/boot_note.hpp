// The file `boot` of the state directory (docs/formats/journal.md). It tells a start whether the machine has rebooted,
// and whether the node had stopped cleanly before that. Pure.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep::detail {

struct boot_note {
    std::string recovered_in;  ///< the id of the boot in which the journal was last compared with the disk
    std::string running_in;    ///< the id of the boot in which the node last started; empty after a clean stop
    std::int64_t cut_ns = 0;   ///< see sync::boot_times

    std::string text() const { return recovered_in + "\n" + running_in + "\n" + std::to_string(cut_ns); }

    /// Missing lines count as empty.
    static boot_note parse(std::string_view text) {
        boot_note note;
        for (std::string* const line : {&note.recovered_in, &note.running_in}) {
            *line = text.substr(0, text.find('\n'));
            text.remove_prefix(std::min(text.size(), line->size() + 1));
        }
        (void)std::from_chars(text.data(), text.data() + text.size(), note.cut_ns);
        return note;
    }
    friend bool operator==(const boot_note&, const boot_note&) = default;
};

}  // namespace lockstep::detail
