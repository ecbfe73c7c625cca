// Names the usual reason why cereal cannot serialize a standard type. cereal's own error advises writing serialize().
#pragma once

#include <cereal/cereal.hpp>

#include <tuple>
#include <type_traits>
#include <variant>

namespace lockstep::detail {

// clang-format off
template <class T>
concept like_standard_type = std::is_class_v<T> && !std::is_empty_v<T> &&
    (requires { typename T::value_type; } || requires { typename T::element_type; } ||
     requires { typename T::period; } || requires { std::tuple_size<T>::value; } ||
     requires { std::variant_size<T>::value; });

template <class T, class Archive>
concept lacks_output_header = like_standard_type<std::remove_cvref_t<T>> &&
    !cereal::traits::is_output_serializable<std::remove_cvref_t<T>, Archive>::value;
template <class T, class Archive>
concept lacks_input_header = like_standard_type<std::remove_cvref_t<T>> &&
    !cereal::traits::is_input_serializable<std::remove_cvref_t<T>, Archive>::value;
// clang-format on

template <class... Fields>
void ask_for_header() {
    static_assert(sizeof...(Fields) == 0,
                  "one of these fields cannot be serialized. Include cereal's header for each standard type, such as "
                  "<cereal/types/vector.hpp>. A type of your own needs serialize(): see docs/concepts/replicable.md");
}

}  // namespace lockstep::detail
