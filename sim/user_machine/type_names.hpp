// The names of the user's enumerators, for reports. g++ and clang put them into __PRETTY_FUNCTION__.
#pragma once

#include <lockstep/cluster/machine/members/type_name.hpp>

#include <array>
#include <bit>
#include <cstddef>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace lockstep::sim::detail {

using lockstep::detail::last_argument;
using lockstep::detail::signature_with_type;
using lockstep::detail::type_name;
using lockstep::detail::unqualified;

/// With an `auto` parameter, clang may merge the functions for equal values of two enumerations.
template <class Enum, Enum Value>
const char* signature_with_value() {
    return __PRETTY_FUNCTION__;
}

template <class T>
bool is_of_a_library() {
    const std::string_view name = last_argument(signature_with_type<T>());
    return name.starts_with("std::") || name.starts_with("cereal::") || name.starts_with("boost::") ||
           name.starts_with("lockstep::strong");
}

/// Each value costs a function for each enumeration.
inline constexpr std::size_t named_values_max = 32;

template <class Enum, std::size_t Number>
const char* signature_with_number() {
    constexpr auto number = static_cast<std::underlying_type_t<Enum>>(Number);
    if constexpr (requires { signature_with_value<Enum, std::bit_cast<Enum>(number)>(); })
        return signature_with_value<Enum, std::bit_cast<Enum>(number)>();
    else return "[Value = 0]";  // outside the range of the enumeration
}

/// "colour::red", or "colour(77)" for a value that is large or has no name.
template <class Enum>
std::string enumerator_name(Enum value) {
    static const auto names = []<std::size_t... Number>(std::index_sequence<Number...>) {
        return std::array{unqualified(last_argument(signature_with_number<Enum, Number>()))...};
    }(std::make_index_sequence<named_values_max>());
    const auto number = +static_cast<std::underlying_type_t<Enum>>(value);
    const auto place = static_cast<std::size_t>(number);
    const bool has_name = place < names.size() && names[place].find_first_of("0123456789'") != 0;
    return type_name<Enum>() + (has_name ? "::" + names[place] : "(" + std::to_string(number) + ")");
}

}  // namespace lockstep::sim::detail
