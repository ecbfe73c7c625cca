// Serializes the types of C++23 for which cereal has no header: std::expected and the flat containers.
// Format: docs/internals/formats/machines.md.
#pragma once

#include <lockstep/cluster/machine/byte_pipes.hpp>

#include <cereal/cereal.hpp>

#include <cstdint>
#include <expected>
#include <flat_map>
#include <type_traits>
#include <utility>

#if __has_include(<flat_set>)  // libc++ 20 lacks it
#include <flat_set>
#endif

namespace lockstep::archives {

template <class T>
inline constexpr bool flat_container = false;
template <class... Parts>
inline constexpr bool flat_container<std::flat_map<Parts...>> = true;
template <class... Parts>
inline constexpr bool flat_container<std::flat_multimap<Parts...>> = true;
#if __has_include(<flat_set>)
template <class... Parts>
inline constexpr bool flat_container<std::flat_set<Parts...>> = true;
template <class... Parts>
inline constexpr bool flat_container<std::flat_multiset<Parts...>> = true;
#endif

template <class T>
concept has_mapped_type = requires { typename T::mapped_type; };

template <class T>
inline constexpr bool is_expected = false;
template <class T, class Error>
inline constexpr bool is_expected<std::expected<T, Error>> = true;

/// Only the archives of this library have version(). A program's own serialize() for such a type keeps its bytes.
template <class T, class Archive>
concept newer_type_for = (is_expected<T> || flat_container<T>) && requires(Archive& ar) { ar.version(); } &&
                         !cereal::traits::has_non_member_serialize<T, Archive>::value;

/// Writes the same bytes as a variant of the value and the error.
template <class Archive, class T, class Error>
void save_expected(Archive& ar, const std::expected<T, Error>& outcome) {
    ar(std::int32_t{outcome.has_value() ? 0 : 1});
    if (!outcome.has_value()) ar(outcome.error());
    else if constexpr (!std::is_void_v<T>) ar(*outcome);
}
template <class Archive, class T, class Error>
void load_expected(Archive& ar, std::expected<T, Error>& outcome) {
    std::int32_t index = 0;
    ar(index);
    if (index == 0) {
        outcome = std::expected<T, Error>();
        if constexpr (!std::is_void_v<T>) ar(*outcome);
    } else if (index == 1) {
        outcome = std::expected<T, Error>(std::unexpect);
        ar(outcome.error());
    } else {
        throw unfitting_bytes("serialize() reads a std::expected where none was written");
    }
}

/// The hint that puts an item behind `last`, if their keys are equal.
template <class Keyed>
auto hint_behind(Keyed& items, [[maybe_unused]] typename Keyed::iterator last) {
#ifdef __GLIBCXX__
    if constexpr (requires { typename Keyed::hasher; }) return last;
#endif
    return items.end();
}

/// Appends each item to a map or a set. That takes linear time, and keeps the order of equal keys.
template <class Archive, class Keyed>
void load_keyed(Archive& ar, Keyed& items) {
    cereal::size_type count = 0;
    ar(cereal::make_size_tag(count));
    items.clear();
    for (auto last = items.end(); count > 0; --count) {
        auto key = typename Keyed::key_type();
        ar(key);
        if constexpr (has_mapped_type<Keyed>) {
            last = items.emplace_hint(hint_behind(items, last), std::move(key), typename Keyed::mapped_type());
            ar(last->second);
        } else {
            last = items.emplace_hint(hint_behind(items, last), std::move(key));
        }
    }
}

}  // namespace lockstep::archives

// These two take any `T`, so that a program's own save() and load() for such a type are the better match.
namespace cereal {

template <class Archive, lockstep::archives::newer_type_for<Archive> T>
void save(Archive& ar, const T& value) {
    if constexpr (lockstep::archives::is_expected<T>) {
        using lockstep::archives::save_expected;  // an archive may have its own
        save_expected(ar, value);
    } else {
        ar(make_size_tag(static_cast<size_type>(value.size())));
        if constexpr (lockstep::archives::has_mapped_type<T>)
            for (const auto& [key, mapped] : value) ar(make_map_item(key, mapped));
        else
            for (const auto& key : value) ar(key);
    }
}
template <class Archive, lockstep::archives::newer_type_for<Archive> T>
void load(Archive& ar, T& value) {
    if constexpr (lockstep::archives::is_expected<T>) lockstep::archives::load_expected(ar, value);
    else lockstep::archives::load_keyed(ar, value);
}

}  // namespace cereal
