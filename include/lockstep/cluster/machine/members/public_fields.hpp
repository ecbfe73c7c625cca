// The fields of a struct, by structured bindings. A type that has no such binding only fails a concept.
// Boost.PFR cannot serve: it fails to compile for bases, arrays and anonymous unions, and dangles for bit-fields.
#pragma once

#include <type_traits>
#include <utility>

namespace lockstep::detail {

template <class T>
concept tuple_like = requires { std::tuple_size<T>::value; };

/// It has fields, and all of them are public, have names and belong to one class.
template <class T>
concept has_public_fields =
    std::is_class_v<T> && !tuple_like<T> && requires { requires __builtin_structured_binding_size(T) != 0; };

// Both compilers offer the packs of C++26 in C++23.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wc++26-extensions"

/// Returns `visitor(fields...)`. The argument for a bit-field is a copy.
template <has_public_fields T>
auto visit_fields(const T& value, auto visitor) {
    const auto& [... fields] = value;
    return visitor(fields...);
}

/// Says for each field whether it is plain: no reference, and neither const nor mutable.
template <has_public_fields T>
auto plain_fields(T& value) {
    [[maybe_unused]] auto& [... fields] = value;
    [[maybe_unused]] auto& [... of_const] = std::as_const(value);
    return std::integer_sequence<bool, !std::is_same_v<decltype(fields), decltype(of_const)>...>();
}

#pragma GCC diagnostic pop

}  // namespace lockstep::detail
