// Sorts commands and answers into a few kinds: by their alternatives, enumerators and flags, but not by their data.
#pragma once

#include <sim/user_machine/type_names.hpp>
#include <sim/user_machine/value_comparison.hpp>

#include <string>

namespace lockstep::sim::detail {

template <class T>
concept is_choice = std::same_as<T, bool> || std::is_enum_v<T> || is_a<T, std::optional> || is_a<T, std::variant>;

template <class T>
std::string name_of_choice([[maybe_unused]] const T& value) {
    if constexpr (std::same_as<T, bool>) return value ? "true" : "false";
    else if constexpr (std::is_enum_v<T>) return enumerator_name(value);
    else if constexpr (is_a<T, std::optional>) return value ? name_of_choice(*value) : "nullopt";
    else if constexpr (is_a<T, std::variant>)
        return std::visit([](const auto& held) { return name_of_choice(held); }, value);
    else if constexpr (std::is_arithmetic_v<T>) return "number";
    else if constexpr (std::same_as<T, std::string>) return "string";
    else return type_name<T>();
}

/// Such as "grant", "refusal::empty" or "{true, _}". Empty if all values of the type are of one kind.
template <class T>
std::string kind_of_value([[maybe_unused]] const T& value) {
    if constexpr (is_choice<T>) {
        return name_of_choice(value);
    } else if constexpr (has_visible_fields<T>) {
        return visit_fields(value, []<class... Field>(const Field&... fields) {
            std::string list;
            if (!(is_choice<Field> || ...)) return list;
            ((list += ", " + (is_choice<Field> ? name_of_choice(fields) : "_")), ...);
            return "{" + list.substr(2) + "}";
        });
    } else {
        return {};
    }
}

}  // namespace lockstep::sim::detail
