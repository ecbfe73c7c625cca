// The bytes of the files `outcomes-N`. Format: docs/internals/formats/machines.md.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/checksum.hpp>
#include <lockstep/cluster/machine/outcomes/outcomes.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

namespace lockstep::outcome_format {

// The first byte of a block is `layouts`, or a sum of the others.
inline constexpr std::uint8_t layouts = 0, entries = 1, has_hash = 2, has_digest = 4, is_cheap = 8;

inline void append_block(byte_buffer& to, const auto& append_fields) {
    const std::size_t begin = to.size() + sizeof(std::uint32_t);
    to.resize(begin);
    append_fields();
    const byte_view fields = byte_view(to).subspan(begin);
    std::ranges::copy(bytes_le(static_cast<std::uint32_t>(fields.size())), &to[begin - sizeof(std::uint32_t)]);
    append_le(to, static_cast<std::uint32_t>(checksum(fields)));
}

inline void append(byte_buffer& to, const layouts_by_version& all) {
    append_block(to, [&] {
        append_le(to, layouts);
        for (const auto& [version, of] : all) {
            append_le(to, version);
            for (const type_layout* layout : {&of.command, &of.answer, &of.state}) append_text(to, *layout);
        }
    });
}

inline void append(byte_buffer& to, const outcome_record& record) {
    const auto [hash, digest, cheap] = record.state.value_or(state_print{});
    const int kind = entries + (hash ? has_hash : 0) + (digest ? has_digest : 0) + (cheap ? is_cheap : 0);
    append_block(to, [&] {
        append_bytes(to, bytes_le(static_cast<std::uint8_t>(kind), record.at.index.value, record.at.term.value));
        if (hash) append_bytes(to, bytes_le(hash->values, hash->order, hash->unordered));
        if (digest) append_bytes(to, bytes_le(digest->version, digest->value));
        for (const entry_outcome outcome : record.entries) append_le(to, std::to_underlying(outcome));
    });
}

/// Collects the files of a node, oldest first.
class reader {
public:
    /// `first` is the position of the stored state. `counts` says whether the log has an entry: it may have lost some.
    reader(log_position first, std::function<bool(log_position)> counts) : all_{first}, counts_(std::move(counts)) {}

    /// Takes the blocks up to the first damaged one. Returns the highest index that they name.
    log_index add_file(byte_view bytes) {
        log_index highest;
        for (byte_reader file(bytes);;) {
            const byte_view fields = file.bytes(file.number<std::uint32_t>());
            const auto sum = file.number<std::uint32_t>();
            if (file.failed() || sum != static_cast<std::uint32_t>(checksum(fields))) return highest;
            byte_reader from(fields);
            if (const auto kind = from.number<std::uint8_t>(); kind == layouts) add_layouts(from);
            else highest = std::max(highest, add_record(kind, from));
        }
    }

    /// A start repeats only the last of the prints that are not cheap.
    recorded_outcomes finish() {
        if (!all_.states.empty()) {
            const log_index last = all_.states.rbegin()->first;
            std::erase_if(all_.states, [&](const auto& at) { return !at.second.is_cheap && at.first != last; });
        }
        return std::move(all_);
    }

private:
    void add_layouts(byte_reader& from) {
        while (from.left() != 0) {
            machine_layouts& of = all_.layouts[from.number<std::uint32_t>()];
            of = {from.text(), from.text(), from.text()};
        }
    }

    log_index add_record(std::uint8_t kind, byte_reader& from) {
        const auto number = [&from] { return from.number<std::uint64_t>(); };
        const log_position at{log_index(number()), term(number())};
        if (at.index <= all_.first.index || !counts_(at)) return at.index;
        if (at.index > all_.last.index) all_.last = at;
        all_.entries.resize(all_.last.index - all_.first.index, entry_outcome::unknown);

        state_print state{.is_cheap = (kind & is_cheap) != 0};
        if ((kind & has_hash) != 0) state.hash = {number(), number(), from.number<std::uint32_t>()};
        if ((kind & has_digest) != 0) state.digest = {from.number<std::uint32_t>(), number()};
        if (state.hash || state.digest) all_.states[at.index] = state;

        const std::size_t end = at.index - all_.first.index;
        for (std::size_t left = from.left() / sizeof(entry_outcome); left > 0; --left)
            if (const entry_outcome outcome{from.number<std::uint32_t>()}; left <= end)
                all_.entries[end - left] = outcome;
        return at.index;
    }

    recorded_outcomes all_;
    std::function<bool(log_position)> counts_;
};

}  // namespace lockstep::outcome_format
