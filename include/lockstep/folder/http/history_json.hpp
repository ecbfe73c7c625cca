// Records and entries as JSON. The keys are a stable interface: docs/http_api.md.
#pragma once

#include <lockstep/folder/history/record.hpp>
#include <lockstep/folder/http/status_json.hpp>
#include <lockstep/folder/http/time_text.hpp>

#include <boost/json/object.hpp>

#include <string>
#include <string_view>
#include <utility>

namespace lockstep::detail {

inline constexpr std::string_view base64_digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

inline std::string to_base64(std::string_view bytes) {
    std::string text;
    unsigned bits = 0, count = 0;
    for (const char c : bytes) {
        bits = bits << 8 | static_cast<unsigned char>(c);
        for (count += 8; count >= 6; count -= 6) text += base64_digits[bits >> (count - 6) & 63];
    }
    if (count != 0) text += base64_digits[bits << (6 - count) & 63];
    text.append((4 - text.size() % 4) % 4, '=');
    return text;
}

/// Stops at the padding, or at any other character that is no digit.
inline std::string from_base64(std::string_view text) {
    std::string bytes;
    unsigned bits = 0, count = 0;
    for (const char c : text.substr(0, text.find_first_not_of(base64_digits))) {
        bits = bits << 6 | static_cast<unsigned>(base64_digits.find(c));
        count += 6;
        if (count < 8) continue;
        count -= 8;
        bytes += static_cast<char>(bits >> count);
    }
    return bytes;
}

/// Sets `key`, and also `key`_base64 if the path is not UTF-8.
inline void put_path(boost::json::object& to, const std::string& key, std::string_view path) {
    const std::string text = json_text(path);
    to[key] = text;
    if (text != path) to[key + "_base64"] = to_base64(path);
}

/// The bytes that put_path() was given. Empty if the key is missing.
inline std::string get_path(const boost::json::object& from, const std::string& key) {
    if (const auto* coded = from.if_contains(key + "_base64"); coded && coded->is_string())
        return from_base64(coded->get_string());
    const auto* text = from.if_contains(key);
    return text && text->is_string() ? std::string(text->get_string()) : std::string();
}

/// In the order of history::change::kind.
inline constexpr const char* change_names[] = {"created", "changed", "attributes", "moved", "removed"};

inline const char* name_of(folder::entry_type type) {
    return type == folder::entry_type::file ? "file" : type == folder::entry_type::directory ? "directory" : "symlink";
}

inline boost::json::object to_json_object(const history::change& change) {
    boost::json::object out;
    out["what"] = change_names[static_cast<std::size_t>(change.what)];
    put_path(out, "path", change.path);
    if (!change.old_path.empty()) put_path(out, "old_path", change.old_path);
    if (!change.conflict_of.empty()) put_path(out, "conflict_of", change.conflict_of);
    out["type"] = name_of(change.type);
    out["size"] = change.size;
    if (!change.on_disk) out["on_disk"] = false;
    if (!change.owner.empty()) out["owner"] = json_text(change.owner);
    return out;
}

inline boost::json::object to_json_object(const history::record& record) {
    boost::json::object out{
        {"index", record.index.value}, {"time", rfc3339_text(record.time_ms)}, {"node", record.node.value}};
    if (record.gap_from) out["gap_from"] = record.gap_from->value;
    boost::json::array& changes = out["changes"].emplace_array();
    for (const history::change& change : record.changes) changes.emplace_back(to_json_object(change));
    return out;
}

inline boost::json::object to_json_object(std::string_view path, const folder::entry& entry) {
    boost::json::object out;
    put_path(out, "path", path);
    out["type"] = name_of(entry.type);
    out["mode"] = entry.mode;
    out["size"] = entry.size;
    out["mtime_ns"] = entry.mtime_ns;
    out["sha256"] = entry.hash.empty() ? std::string() : entry.hash.to_string();
    if (entry.metadata->owner) out["owner"] = json_text(folder::owner_text(*entry.metadata->owner));
    if (entry.metadata) out["metadata"] = to_base64(as_text(byte_view(folder::encode_metadata(*entry.metadata))));
    return out;
}

}  // namespace lockstep::detail
