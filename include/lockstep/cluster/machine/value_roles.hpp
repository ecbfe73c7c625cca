// Tells a state_hasher the role of each type that cereal serializes.
#pragma once

#include <lockstep/cluster/machine/derived.hpp>
#include <lockstep/cluster/machine/state_hasher.hpp>

#include <cereal/cereal.hpp>

#include <queue>
#include <ranges>
#include <tuple>
#include <type_traits>
#include <variant>

namespace cereal::memory_detail {
template <class T>
struct PtrWrapper;
}

namespace lockstep::detail {

template <class T, template <class...> class Template>
inline constexpr bool is_instance_of = false;
template <class... Arguments, template <class...> class Template>
inline constexpr bool is_instance_of<Template<Arguments...>, Template> = true;

// clang-format off
template <class T>
concept like_standard_type = std::is_class_v<T> && !std::is_empty_v<T> &&
    (requires { typename T::value_type; } || requires { typename T::element_type; } ||
     requires { typename T::period; } || requires { std::tuple_size<T>::value; } ||
     requires { std::variant_size<T>::value; });
// clang-format on

template <class T, class Archive>
consteval value_role role_of() {
    namespace traits = cereal::traits;
    if constexpr (!std::is_class_v<T> || is_instance_of<T, cereal::SizeTag> || is_instance_of<T, cereal::BinaryData> ||
                  is_instance_of<T, cereal::MapItem>)
        return value_role::ordered;
    else if constexpr (is_instance_of<T, cereal::NameValuePair> || std::is_base_of_v<traits::detail::BaseCastBase, T> ||
                       std::is_same_v<T, derived_member>)
        return value_role::wrapper;
    else if constexpr (traits::has_member_serialize<T, Archive>::value || traits::has_member_save<T, Archive>::value)
        return value_role::user;
    else if constexpr (is_instance_of<T, cereal::memory_detail::PtrWrapper> || requires { typename T::element_type; })
        return value_role::pointer;
    else if constexpr (requires { typename T::hasher; }) return value_role::unordered;
    else if constexpr (is_instance_of<T, std::priority_queue>) return value_role::heap;
    else if constexpr (like_standard_type<T> && std::ranges::range<T> && !requires { typename T::key_type; })
        return value_role::sequence;
    else return like_standard_type<T> ? value_role::ordered : value_role::user;
}

}  // namespace lockstep::detail
