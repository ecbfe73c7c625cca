// Reads fields of a node's JSON answers. A missing key, or a value of another kind, is no error.
#pragma once

#include <lockstep/admin/escapes.hpp>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::wording {

/// The text under a key, in a form that a terminal can show. "?" if the key is missing.
inline std::string text_of(const boost::json::object& from, std::string_view key) {
    const auto* value = from.if_contains(key);
    if (!value) return "?";
    return value->is_string() ? printable(value->get_string()) : boost::json::serialize(*value);
}

/// The number under a key, or 0 if the key is missing or has another kind of value.
inline std::uint64_t number_of(const boost::json::object& from, std::string_view key) {
    const auto* value = from.if_contains(key);
    if (value && value->is_uint64()) return value->get_uint64();
    return value && value->is_int64() && value->get_int64() > 0 ? static_cast<std::uint64_t>(value->get_int64()) : 0;
}

inline bool has(const boost::json::object& from, std::string_view key, boost::json::kind kind) {
    const auto* value = from.if_contains(key);
    return value && value->kind() == kind;
}

inline bool is_true(const boost::json::object& from, std::string_view key) {
    const auto* value = from.if_contains(key);
    return value && value->is_bool() && value->get_bool();
}

/// The objects in the array under a key. Empty if the key is missing.
inline std::vector<const boost::json::object*> list_of(const boost::json::object& from, std::string_view key) {
    std::vector<const boost::json::object*> items;
    const auto* list = from.if_contains(key);
    if (!list || !list->is_array()) return items;
    for (const auto& item : list->get_array())
        if (item.is_object()) items.push_back(&item.get_object());
    return items;
}

/// The object under a key. Empty if the key is missing.
inline const boost::json::object& group_of(const boost::json::object& from, std::string_view key) {
    static const boost::json::object none;
    const auto* group = from.if_contains(key);
    return group && group->is_object() ? group->get_object() : none;
}

}  // namespace lockstep::wording
