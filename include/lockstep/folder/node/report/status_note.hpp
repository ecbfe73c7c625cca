// What a node tells its peers for their status: its machine's name and its transfers. Format:
// docs/internals/formats/messages.md.
#pragma once

#include <lockstep/base/ids.hpp>

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep {

struct status_note {
    /// A note travels as the text of a synced_report with this id.
    static constexpr std::uint64_t report_id = ~std::uint64_t{0} - 2;
    static constexpr std::size_t name_bytes_max = 255;
    /// A text of this size gets no further transfer, so that notes cannot fill a slow link.
    static constexpr std::size_t full_bytes = 512;

    struct transfer {
        std::uint64_t content = 0;  ///< as in transfer_status
        node_id source;             ///< the note's own node if that sends the file
        std::uint64_t bytes = 0;
        std::uint64_t arrived = 0;
        std::string path;
    };
    std::string machine;
    std::vector<transfer> transfers{};

    std::string text() const {
        std::string out = machine.substr(0, name_bytes_max) + '\0';
        for (const transfer& one : transfers) {
            if (out.size() >= full_bytes) break;
            for (const std::uint64_t number : {one.content, one.source.value, one.bytes, one.arrived})
                out += std::to_string(number) + '\0';
            out += one.path + '\0';
        }
        return out;
    }

    /// Returns nothing for a malformed text.
    static std::optional<status_note> read(std::string_view rest) {
        status_note note;
        if (!take(rest, note.machine) || note.machine.size() > name_bytes_max) return std::nullopt;
        while (!rest.empty()) {
            transfer one;
            for (std::uint64_t* number : {&one.content, &one.source.value, &one.bytes, &one.arrived})
                if (!take(rest, *number)) return std::nullopt;
            if (!take(rest, one.path) || one.arrived > one.bytes) return std::nullopt;
            note.transfers.push_back(std::move(one));
        }
        return note;
    }

private:
    static bool take(std::string_view& rest, std::string& field) {
        const auto end = rest.find('\0');
        if (end == std::string_view::npos) return false;
        field = rest.substr(0, end);
        rest.remove_prefix(end + 1);
        return true;
    }
    static bool take(std::string_view& rest, std::uint64_t& number) {
        std::string digits;
        if (!take(rest, digits)) return false;
        const char* const end = digits.data() + digits.size();
        const auto parsed = std::from_chars(digits.data(), end, number);
        return parsed.ec == std::errc{} && parsed.ptr == end;
    }
};

}  // namespace lockstep
