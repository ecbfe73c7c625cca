// The file `taking` of the state directory (docs/internals/formats/journal.md). It lists the volumes on which the node
// takes the cluster's files, so that a restart goes on with that. Afterwards it stays, and is empty. Blocking.
#pragma once

#include <lockstep/base/endian.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/folder/mirror/local/shortage.hpp>
#include <lockstep/storage/durable_file.hpp>

#include <cstdint>
#include <optional>
#include <set>
#include <string_view>

namespace lockstep::detail {

inline constexpr std::string_view taking_file_name = "taking";

/// `tops` are the top directories of the volumes. `root_entry` stands for the whole directory.
template <file_system FileSystem>
result<> write_taking_note(FileSystem& fs, typename FileSystem::directory& state, const std::set<entry_id>& tops) {
    byte_buffer bytes;
    for (const entry_id& top : tops)
        for (const std::uint64_t number : {top.session.node.value, top.session.number, top.sequence})
            append_le(bytes, number);
    return storage::replace_file_durably(fs, state, taking_file_name, byte_view(bytes));
}

/// Nothing if there is no such file. A damaged one stands for the whole directory. Throws sync::detail::shortage.
template <file_system FileSystem>
std::optional<std::set<entry_id>> read_taking_note(FileSystem& fs, typename FileSystem::directory& state) {
    constexpr std::size_t number_bytes = sizeof(std::uint64_t), id_bytes = 3 * number_bytes;
    const auto bytes = sync::detail::conclusive(storage::read_file(fs, state, taking_file_name));
    if (bytes.error() == errc::not_found) return std::nullopt;
    if (!bytes || bytes->size() % id_bytes != 0) return std::set<entry_id>{root_entry};
    const auto number = [&bytes](std::size_t at) { return load_le<std::uint64_t>(bytes->data() + at); };
    std::set<entry_id> tops;
    for (std::size_t at = 0; at < bytes->size(); at += id_bytes)
        tops.insert({{node_id(number(at)), number(at + number_bytes)}, number(at + 2 * number_bytes)});
    return tops;
}

}  // namespace lockstep::detail
