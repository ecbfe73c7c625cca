// Compares an answer with its loaded copy, without serialize() and without a need for operator==.
// Parts that cannot be compared count as equal, so any type compiles.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/cluster/machine/members/public_fields.hpp>
#include <lockstep/cluster/machine/newer_types.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <concepts>
#include <cstring>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <ranges>
#include <tuple>
#include <variant>

namespace lockstep::sim::detail {

using lockstep::detail::tuple_like;
using lockstep::detail::visit_fields;

template <class T>
concept has_visible_fields = lockstep::detail::has_public_fields<T> && std::is_aggregate_v<T>;

template <class T, template <class...> class Template>
inline constexpr bool is_a = false;
template <template <class...> class Template, class... Arguments>
inline constexpr bool is_a<Template<Arguments...>, Template> = true;

template <class T>
concept complete = !std::is_void_v<T> && requires { sizeof(T); };
template <class T>
concept has_items = requires { typename T::value_type; };
template <class T>
concept allocates = requires { typename T::allocator_type; };
template <class T>
concept is_hashed = requires { typename T::hasher; };
template <class T>
concept has_period = requires { typename T::period; };
template <class T>
concept is_flat_map = archives::flat_container<T> && archives::has_mapped_type<T>;
template <class T>
concept ordered_items = std::ranges::forward_range<const T> && !is_hashed<T> && !is_flat_map<T> &&
                        (std::is_array_v<T> || tuple_like<T> || allocates<T> || archives::flat_container<T>);
template <class T>
concept owning_pointer = (is_a<T, std::unique_ptr> || is_a<T, std::shared_ptr>) && complete<typename T::element_type> &&
                         requires(const T& pointer) { *pointer; };

/// Whether `a == b` compiles. A container declares it even if its items lack it, and so does a struct that holds one.
template <std::size_t DepthLeft = 8>
struct equality {
    template <class T>
    static consteval bool compiles() {
        if constexpr (!complete<T> || std::same_as<T, shared_bytes>) return true;  // the former is a tag
        else if constexpr (std::is_array_v<T>) return compiles<std::remove_extent_t<T>>();
        else if constexpr (compiles_for_parts<T>()) return std::equality_comparable<T>;  // g++ compiles it to answer
        else return false;
    }
    template <class T>
    static consteval bool compiles_for_parts() {
        using inner = equality<DepthLeft - 1>;
        if constexpr (DepthLeft == 0) return false;  // a recursive type
        else if constexpr (has_visible_fields<T>)
            return decltype(visit_fields(std::declval<const T&>(), inner()))::value;
        else if constexpr (is_a<T, std::expected>) return inner::compiles_for_arguments(std::type_identity<T>());
        else if constexpr (has_items<T>) return inner::template compiles<typename T::value_type>();
        else if constexpr (tuple_like<T> || is_a<T, std::variant> || std::is_trivially_copyable_v<T>)
            return has_period<T> || inner::compiles_for_arguments(std::type_identity<T>());
        else return false;  // it may hide a container
    }
    template <class... Fields>
    auto operator()(const Fields&...) const {
        return std::bool_constant<(compiles<Fields>() && ...)>();
    }

    template <template <class...> class Template, class... Arguments>
    static consteval bool compiles_for_arguments(std::type_identity<Template<Arguments...>>) {
        return (compiles<std::remove_cvref_t<Arguments>>() && ...);
    }
    static consteval bool compiles_for_arguments(auto) { return true; }
};

/// Use an object for one comparison.
class value_comparison {
public:
    template <class T>
    bool same(const T& a, const T& b) {
        if constexpr (std::floating_point<T>) return a == b || (std::isnan(a) && std::isnan(b));
        else if constexpr (std::is_pointer_v<T>) return true;
        else if constexpr (ordered_items<T>) return same_items(a, b);
        else if constexpr (is_flat_map<T>) return same(a.keys(), b.keys()) && same(a.values(), b.values());
        else if constexpr (is_a<T, std::expected>) return same_outcomes(a, b);
        else if constexpr (is_a<T, std::optional>) return a && b ? same(*a, *b) : !a && !b;
        else if constexpr (owning_pointer<T>) return same_targets(a.get(), b.get());
        else if constexpr (is_a<T, std::pair> || is_a<T, std::tuple>)
            return same_elements(a, b, std::make_index_sequence<std::tuple_size_v<T>>());
        else if constexpr (is_a<T, std::variant>)
            return same_alternatives(a, b, std::make_index_sequence<std::variant_size_v<T>>());
        else if constexpr (has_visible_fields<T>) return same_fields(a, b) || is_excused(a, b);
        else return same_whole(a, b);
    }

private:
    static constexpr std::size_t pointers_max = 256;  ///< pointers may form a cycle

    template <class T>
    bool same_items(const T& a, const T& b) {
        using item = std::ranges::range_value_t<const T>;
        if constexpr (std::same_as<item, T>) return true;  // a JSON value is its own only item
        else return std::ranges::equal(a, b, [this](const item& x, const item& y) { return same(x, y); });
    }
    template <class T>
    bool same_outcomes(const T& a, const T& b) {
        if (a.has_value() != b.has_value()) return false;
        if (!a.has_value()) return same(a.error(), b.error());
        if constexpr (std::is_void_v<typename T::value_type>) return true;
        else return same(*a, *b);
    }
    template <class T>
    bool same_targets(const T* a, const T* b) {
        if (a == nullptr || b == nullptr) return a == b;
        ++pointers_;
        return pointers_ > pointers_max || same(*a, *b);
    }
    template <class T, std::size_t... Index>
    bool same_elements(const T& a, const T& b, std::index_sequence<Index...>) {
        return (same(std::get<Index>(a), std::get<Index>(b)) && ...);
    }
    template <class T, std::size_t... Index>
    bool same_alternatives(const T& a, const T& b, std::index_sequence<Index...>) {
        return a.index() == b.index() && ((a.index() != Index || same(std::get<Index>(a), std::get<Index>(b))) && ...);
    }
    template <class T>
    bool same_fields(const T& a, const T& b) {
        return visit_fields(a, [&](const auto&... of_a) {
            return visit_fields(b, [&](const auto&... of_b) { return same(std::tie(of_a...), std::tie(of_b...)); });
        });
    }

    /// A struct's own operator== may ignore a field, such as a cache.
    template <class T>
    static bool is_excused(const T& a, const T& b) {
        if constexpr (equality<>::compiles<T>()) return a == b;
        else return false;
    }
    template <class T>
    static bool same_whole(const T& a, const T& b) {
        if constexpr (equality<>::compiles<T>()) return a == b;
        else if constexpr (std::is_aggregate_v<T> && std::has_unique_object_representations_v<T>)
            return std::memcmp(std::addressof(a), std::addressof(b), sizeof(T)) == 0;
        else return true;
    }

    std::size_t pointers_ = 0;
};

template <class T>
concept comparable_struct = std::is_aggregate_v<T> && !tuple_like<T> && std::equality_comparable<T>;

/// False only if the values certainly differ.
template <class T>
bool seem_equal(const T& a, const T& b) {
    if constexpr (comparable_struct<T>) {
        const auto is_reflexive = [](const T& value) { return std::equal_to<>()(value, value); };  // a NaN is not
        if (is_reflexive(b)) return a == b;
    }
    return value_comparison().same(a, b);
}

}  // namespace lockstep::sim::detail
