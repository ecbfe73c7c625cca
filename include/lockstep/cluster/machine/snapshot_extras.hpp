// What a snapshot says about itself and its sessions, in the extra row of its shape_table. Older programs skip the parts
// that they do not know. Format: docs/internals/formats/machines.md.
#pragma once

#include <lockstep/cluster/machine/command_shape.hpp>
#include <lockstep/cluster/machine/type_layout.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

namespace lockstep {

struct snapshot_extras {
    using numbers = std::map<std::uint64_t, std::uint64_t>;

    numbers replaced_counts{};  ///< as in feed_notes
    type_layout state{};
    type_layout answer{};      ///< unknown if there are no sessions
    numbers request_prints{};  ///< as in client_table

    command_shapes encode() const {
        command_shapes row{{0, replaced_counts}, {1, packed(state)}, {2, packed(answer)}, {3, request_prints}};
        std::erase_if(row, [](const auto& part) { return part.second.empty(); });
        return row;
    }
    static snapshot_extras decode(command_shapes row) {
        return {std::move(row[0]), unpacked(row[1]), unpacked(row[2]), std::move(row[3])};
    }

private:
    static numbers packed(const type_layout& text) {
        numbers words;
        for (std::size_t i = 0; i < text.size(); ++i)
            words[i / 8] |= std::uint64_t{static_cast<unsigned char>(text[i])} << (i % 8 * 8);
        return words;
    }
    static type_layout unpacked(const numbers& words) {
        type_layout text;
        for (auto [place, word] : words)
            for (; word != 0; word >>= 8) text.push_back(static_cast<char>(word & 0xffu));
        return text;
    }
};

}  // namespace lockstep
