// The files of a state directory that say who the members are, and who this node is: `members` and `key`. Blocking.
// Format: docs/internals/formats/members.md.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/cluster/codec/state.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/storage/durable_file.hpp>

#include <cstring>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep {

inline constexpr std::string_view members_file_name = "members";
inline constexpr std::string_view key_file_name = "key";

/// The path of a directory's parent, and its name there.
inline std::pair<std::string, std::string> split_directory_path(std::string path) {
    while (path.size() > 1 && path.back() == '/') path.pop_back();
    const auto slash = path.rfind('/');
    if (slash == std::string::npos) return {".", path};
    return {slash == 0 ? "/" : path.substr(0, slash), path.substr(slash + 1)};
}

/// Reads the files that exist. `path` names the state directory in the result's text.
template <file_system FileSystem>
start_result read_member_files(FileSystem& fs, typename FileSystem::directory& state, const std::string& path,
                               member_files& files) {
    const auto failed = [&](std::string_view name, const error_code& why) {
        const std::string what = path + "/" + std::string(name) + ": " + why.message();
        if (!detail::is_damage(why)) return start_result{why, what};
        if (name == key_file_name) return detail::lost_key_failure(why, what);
        if (files.purpose == key_purpose::secured) return detail::unreadable_state(why, what);
        if (files.purpose == key_purpose::securing)
            return detail::unreadable_state(why, what + ". Keep that file, or the node would accept open links again");
        return start_result{why, what + ". Remove that file, and start the node with its founders or peers, if it had "
                                        "any. It then takes the members from its log, and keeps its vote"};
    };
    files = {};
    if (const auto key = storage::read_file(fs, state, key_file_name)) {
        auto& bytes = files.key.emplace().bytes;
        if (key->size() == bytes.size() + 1) files.purpose = static_cast<key_purpose>(key->back());
        const bool has_purpose = files.purpose >= key_purpose::joining && files.purpose <= key_purpose::taking;
        if (key->size() != bytes.size() && !has_purpose) return failed(key_file_name, errc::corrupt);
        std::memcpy(bytes.data(), key->data(), bytes.size());
    } else if (key.error() != errc::not_found) {
        return failed(key_file_name, key.error());
    }
    auto bytes = storage::read_file(fs, state, members_file_name);
    if (!bytes) return bytes.error() == errc::not_found ? start_result{} : failed(members_file_name, bytes.error());
    auto members = decode_members(shared_bytes(std::move(*bytes)));
    if (!members) return failed(members_file_name, members.error());
    files.members = std::move(*members);
    return {};
}

template <file_system FileSystem>
result<> write_members(FileSystem& fs, typename FileSystem::directory& state, const raft::configuration_at& members) {
    return storage::replace_file_durably(fs, state, members_file_name, encode_members(members).view());
}

/// Like every durable file, it gets the mode 0600.
template <file_system FileSystem>
result<> write_key(FileSystem& fs, typename FileSystem::directory& state, const private_key& key, key_purpose purpose) {
    byte_buffer bytes;
    append_bytes(bytes, std::as_bytes(std::span(key.bytes)));
    if (purpose != key_purpose::founding) bytes.push_back(static_cast<std::byte>(purpose));
    return storage::replace_file_durably(fs, state, key_file_name, byte_view(bytes));
}

namespace detail {

/// Call once `members` has the keyed flag. Without this second record, the loss of that file would open the links again.
template <file_system FileSystem>
result<> mark_key_as_secured(FileSystem& fs, typename FileSystem::directory& state) {
    member_files files;
    if (const start_result why = read_member_files(fs, state, {}, files); why.code) return why.code;
    if (!files.key || files.purpose != key_purpose::securing) return {};
    return write_key(fs, state, *files.key, key_purpose::secured);
}

}  // namespace detail

}  // namespace lockstep
