// The bytes of the files `outcomes-N`. Format: docs/internals/formats/machines.md.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/checksum.hpp>
#include <lockstep/cluster/machine/outcomes/outcomes.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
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
            append_bytes(to, bytes_le(version, static_cast<std::uint8_t>(of.is_newest)));
            for (const type_layout* layout : {&of.command, &of.answer, &of.state}) append_text(to, *layout);
        }
    });
}

inline void append(byte_buffer& to, const outcome_record& record) {
    const auto [hash, digest, cheap] = record.state.value_or(state_print{});
    const int kind = entries + (hash ? has_hash : 0) + (digest ? has_digest : 0) + (cheap ? is_cheap : 0);
    append_block(to, [&] {
        append_bytes(to, bytes_le(static_cast<std::uint8_t>(kind), record.at.index.value, record.at.term.value));
        if (hash) append_bytes(to, bytes_le(hash->values, hash->order, hash->scheme));
        if (digest) append_bytes(to, bytes_le(digest->version, digest->value));
        for (const entry_outcome outcome : record.entries) append_le(to, std::to_underlying(outcome));
    });
}

/// Collects the files of a node, oldest first.
class reader {
public:
    static constexpr std::size_t states_max = 4096;  ///< of more prints, a start repeats only some

    /// `first` is the position of the stored state. `counts` says whether the log has an entry: it may have lost some.
    reader(log_position first, std::function<bool(log_position)> counts) : all_{first}, counts_(std::move(counts)) {}

    /// Takes the blocks up to the first damaged one. Returns the highest index that they name.
    log_index add_file(byte_view bytes) {
        log_index highest;
        layouts_ = std::make_shared<layouts_by_version>();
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
            std::erase_if(all_.states, [&](const auto& at) { return !at.second.state->is_cheap && at.first != last; });
        }
        return std::move(all_);
    }

private:
    void add_layouts(byte_reader& from) {
        layouts_by_version block;
        while (from.left() != 0) {
            const auto version = from.number<std::uint32_t>();
            const bool is_newest = from.number<std::uint8_t>() != 0;
            all_.layouts[version] = block[version] = {from.text(), from.text(), from.text(), is_newest};
        }
        layouts_ = std::make_shared<const layouts_by_version>(std::move(block));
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
        if (state.hash || state.digest) add_state({at, {}, state, layouts_});

        const std::size_t end = at.index - all_.first.index, count = from.left() / sizeof(entry_outcome);
        if (count != 0 && std::exchange(used_layouts_, layouts_) != layouts_)
            all_.layouts_from[at.index + 1 - std::min(count, end)] = layouts_;
        for (std::size_t left = count; left > 0; --left)
            if (const entry_outcome outcome{from.number<std::uint32_t>()}; left <= end)
                all_.entries[end - left] = outcome;
        return at.index;
    }

    void add_state(outcome_record record) {
        if (all_.states.size() == states_max)
            std::erase_if(all_.states, [drops = false](const auto&) mutable { return drops = !drops; });
        const log_index at = record.at.index;
        all_.states[at] = std::move(record);
    }

    recorded_outcomes all_;
    shared_layouts layouts_;       ///< the last ones of the present file
    shared_layouts used_layouts_;  ///< the last ones in `layouts_from`
    std::function<bool(log_position)> counts_;
};

}  // namespace lockstep::outcome_format
