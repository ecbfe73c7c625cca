// Lists the members of the user's struct, with functions that change and hash them without serialize(). Any type
// compiles. With reflection, the list has names, and also the private and the inherited members.
#pragma once

#include <lockstep/base/checksum.hpp>
#include <lockstep/base/random.hpp>
#include <lockstep/cluster/machine/archives.hpp>
#include <lockstep/cluster/machine/members/public_fields.hpp>
#include <lockstep/cluster/machine/members/type_name.hpp>

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <ranges>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#ifdef __cpp_impl_reflection
#include <meta>
#endif

namespace lockstep::detail {

struct struct_member {
    std::string_view name{};  ///< empty without reflection
    /// Null for a member that is never judged: a reference, a bit-field, or one that is const or mutable.
    void* address = nullptr;
    std::size_t size = 0;
    bool is_number = false;
    bool (*vary)(void*, int depth) = nullptr;  ///< see vary_value()
    std::uint64_t (*hash)(const void*) = nullptr;
};

/// In the order of their declarations. Empty if the members cannot be seen.
template <class T>
std::vector<struct_member> members_in(const T& value);

template <class T>
concept number_or_enum = std::is_arithmetic_v<T> || std::is_enum_v<T>;
template <class T>
concept serializes_itself = cereal::traits::has_member_serialize<T, archives::writer>::value ||
                            cereal::traits::has_member_save<T, archives::writer>::value;
/// A path, or a value of JSON, is its own item.
template <class T>
concept range_of_items = std::ranges::forward_range<const T> && !std::same_as<std::ranges::range_value_t<const T>, T>;
template <class T>
concept standard_variant = standard_type<T> && requires { std::variant_size<T>::value; };
template <class T>
concept standard_tuple = standard_type<T> && tuple_like<T> && !std::ranges::range<T>;
template <class T>
concept standard_optional = standard_type<T> && requires(T& held) {
    held.reset();
    held.emplace();
    held.has_value();
};
template <class T>
concept standard_time = standard_type<T> && requires { typename T::period; };

/// Adds one item to a standard container, if it holds data.
template <class T>
bool add_item(T& items, int depth);

/// Gives `value` another value. Returns false if it is no data, such as a mutex, a function, a pointer, or a container
/// of iterators. A class with private members stays as it is, and counts as data if it has serialize().
template <class T>
bool vary_value([[maybe_unused]] T& value, int depth) {
    constexpr int depth_max = 6;  // a type may be recursive
    if (++depth > depth_max) return false;
    if constexpr (std::is_const_v<T> || std::is_volatile_v<T>) {
        return false;
    } else if constexpr (number_or_enum<T>) {
        value = static_cast<T>(std::equal_to<>()(value, T()));
        return true;
    } else if constexpr (std::same_as<T, shared_bytes>) {
        value = shared_bytes(byte_buffer(value.size() + 1));
        return true;
    } else if constexpr (standard_time<T>) {
        if constexpr (requires { typename T::clock; }) value = value == T() ? T(typename T::duration(1)) : T();
        else value = T(value == T() ? 1 : 0);
        return true;
    } else if constexpr (standard_optional<T>) {
        if (!value) return vary_value(value.emplace(), depth);
        return vary_value(*value, depth);
    } else if constexpr (standard_variant<T>) {
        std::visit([depth](auto& held) { vary_value(held, depth); }, value);
        return true;
    } else if constexpr (standard_tuple<T>) {
        return std::apply([depth](auto&... parts) { return (vary_value(parts, depth) && ...); }, value);
    } else if constexpr (range_of_items<T> && (std::is_array_v<T> || (standard_type<T> && tuple_like<T>))) {
        return std::size(value) != 0 && vary_value(value[0], depth);
    } else if constexpr (standard_type<T>) {
        return add_item(value, depth);
    } else {
        bool is_data = serializes_itself<T>;
        // The destructor of another class may rely on its fields.
        if constexpr (has_public_fields<T> && (std::is_aggregate_v<T> || std::is_trivially_destructible_v<T>))
            for (const struct_member& m : members_in(value)) is_data |= m.address && m.vary(m.address, depth);
        return is_data;
    }
}

template <class T>
bool add_item([[maybe_unused]] T& items, [[maybe_unused]] int depth) {
    if constexpr (requires { items.emplace(typename T::key_type(), typename T::mapped_type()); }) {
        if constexpr (std::move_constructible<typename T::mapped_type>) {
            const auto item = std::make_unique<std::pair<typename T::key_type, typename T::mapped_type>>();
            if (!vary_value(*item, depth)) return false;
            items.emplace(std::move(item->first), std::move(item->second));
            return true;
        }
    } else if constexpr (requires {
                             requires std::movable<typename T::value_type>;
                             typename T::value_type();
                         }) {
        const auto item = std::make_unique<typename T::value_type>();
        if (!vary_value(*item, depth)) return false;
        if constexpr (requires { items.push_back(std::move(*item)); }) items.push_back(std::move(*item));
        else if constexpr (requires { items.push(std::move(*item)); }) items.push(std::move(*item));
        else if constexpr (requires { typename T::key_type; }) items.emplace(std::move(*item));
        else return false;
        return true;
    }
    return false;
}

/// Covers all that vary_value() changes. The order of items does not count.
template <class T>
std::uint64_t hash_value([[maybe_unused]] const T& value) {
    std::uint64_t hash = 0;
    [[maybe_unused]] const auto add = [&hash](std::uint64_t part) { hash = mix64(hash ^ part); };
    if constexpr (std::is_volatile_v<T>) return 0;
    else if constexpr (std::is_enum_v<T>) add(hash_value(std::to_underlying(value)));
    else if constexpr (std::is_floating_point_v<T>) add(std::hash<long double>()(static_cast<long double>(value)));
    else if constexpr (std::is_integral_v<T>) add(static_cast<std::uint64_t>(value));
    else if constexpr (std::same_as<T, shared_bytes>) add(checksum(value.view()));
    else if constexpr (standard_time<T>) {
        if constexpr (requires { typename T::clock; }) add(hash_value(value.time_since_epoch()));
        else add(hash_value(value.count()));
    } else if constexpr (standard_optional<T>) {
        if (value) add(hash_value(*value));
    } else if constexpr (standard_variant<T>) {
        add(value.index());
        std::visit([&add](const auto& held) { add(hash_value(held)); }, value);
    } else if constexpr (standard_tuple<T>) {
        std::apply([&](const auto&... parts) { (add(hash_value(parts)), ...); }, value);
    } else if constexpr (range_of_items<T> && (std::is_array_v<T> || standard_type<T>)) {
        for (const auto& item : value) hash += mix64(hash_value(item));
    } else if constexpr (standard_type<T>) {
        if constexpr (requires { typename T::container_type; }) add(value.size());
    } else if constexpr (has_public_fields<T> || serializes_itself<T>) {
        for (const struct_member& m : members_in(value)) add(m.address ? m.hash(m.address) : 0);
    }
    return hash;
}

template <bool IsPlain, class T, class Field>
struct_member describe_member([[maybe_unused]] const T& owner, [[maybe_unused]] const Field& field,
                              std::string_view name = {}) {
    if constexpr (IsPlain && !std::is_volatile_v<Field>) {
        const auto offset = reinterpret_cast<std::uintptr_t>(std::addressof(field)) -
                            reinterpret_cast<std::uintptr_t>(std::addressof(owner));
        const bool is_copy = offset >= sizeof(T);  // of a bit-field
        if (!is_copy)
            return {name,
                    const_cast<Field*>(std::addressof(field)),
                    sizeof(Field),
                    number_or_enum<Field>,
                    [](void* at, int depth) { return vary_value(*static_cast<Field*>(at), depth); },
                    [](const void* at) { return hash_value(*static_cast<const Field*>(at)); }};
    }
    return {name};
}

#ifdef __cpp_impl_reflection

template <class T>
std::vector<struct_member> members_in([[maybe_unused]] const T& value) {
    std::vector<struct_member> all;
    if constexpr (std::is_class_v<T> && !standard_type<T>) {
        constexpr auto anywhere = std::meta::access_context::unchecked();
        static constexpr auto bases = std::define_static_array(std::meta::bases_of(^^T, anywhere));
        static constexpr auto fields = std::define_static_array(std::meta::nonstatic_data_members_of(^^T, anywhere));
        template for (constexpr std::meta::info base : bases) all.append_range(members_in(value.[:base:]));
        template for (constexpr std::meta::info field : fields) {
            constexpr std::meta::info type = std::meta::type_of(field);
            constexpr bool is_plain = std::meta::has_identifier(field) && !std::meta::is_mutable_member(field) &&
                                      !std::meta::is_const_type(type) && !std::meta::is_reference_type(type);
            if constexpr (is_plain)
                all.push_back(describe_member<true>(value, value.[:field:], std::meta::identifier_of(field)));
            else all.emplace_back();
        }
    }
    return all;
}

#else

template <class T>
std::vector<struct_member> members_in([[maybe_unused]] const T& value) {
    if constexpr (has_public_fields<T>) {
        const auto describe_all = [&value]<bool... IsPlain>(std::integer_sequence<bool, IsPlain...>) {
            return visit_fields(value, [&value](const auto&... fields) {
                return std::vector<struct_member>{describe_member<IsPlain>(value, fields)...};
            });
        };
        return describe_all(decltype(plain_fields(std::declval<T&>()))());
    } else {
        return {};
    }
}

#endif

}  // namespace lockstep::detail
