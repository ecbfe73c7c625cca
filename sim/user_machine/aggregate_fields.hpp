// The fields of an aggregate, by structured bindings. A type that has no such binding only fails a concept.
// Boost.PFR cannot serve: it fails to compile for bases, arrays and anonymous unions, and dangles for bit-fields.
#pragma once

#include <boost/preprocessor/repetition/enum_params.hpp>
#include <boost/preprocessor/repetition/repeat.hpp>
#include <boost/preprocessor/repetition/repeat_from_to.hpp>

#include <cstddef>
#include <cstdlib>
#include <string_view>
#include <type_traits>
#include <utility>

namespace lockstep::sim::detail {

#define LOCKSTEP_SIM_FIELDS_END 33
inline constexpr std::size_t fields_max = LOCKSTEP_SIM_FIELDS_END - 1;

template <class T>
consteval bool is_unnamed() {
    const std::string_view function = __PRETTY_FUNCTION__;
    return function.contains("(anonymous struct") || function.contains("<unnamed struct");
}

// Each of these converts to a kind of element. They are never called, but constexpr constructors need a definition.
// NOLINTBEGIN(google-explicit-constructor)
struct any_value {
    template <class Element>
    operator Element() const {
        std::abort();
    }
};
struct any_reference {
    template <class Element>
    operator Element&() const {
        std::abort();
    }
};
/// A base of `T`, or what may be an anonymous member.
template <class T>
struct any_obstacle {
    template <class Element, class = std::enable_if_t<std::is_base_of_v<Element, T> || std::is_union_v<Element> ||
                                                      is_unnamed<Element>()>>
    operator Element() const {
        std::abort();
    }
};
// NOLINTEND(google-explicit-constructor)

/// About the first `Count` elements of an aggregate. Empty braces initialise exactly one element, also an array.
template <std::size_t Count>
struct elements;

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wmissing-field-initializers"
#pragma GCC diagnostic ignored "-Wmissing-braces"
#pragma GCC diagnostic ignored "-Wconversion"

template <>
struct elements<0> {
    template <class T, class Next>
    static constexpr bool precede = requires { T{Next()}; };
};

// clang-format off
#define LOCKSTEP_SIM_BRACES(z, n, unused) {},
#define LOCKSTEP_SIM_ELEMENTS(z, n, unused)                                                                      \
    template <>                                                                                                  \
    struct elements<n> {                                                                                         \
        template <class T>                                                                                       \
        static constexpr bool exist = requires { T{BOOST_PP_REPEAT_##z(n, LOCKSTEP_SIM_BRACES, )}; };            \
        template <class T, class Next>                                                                           \
        static constexpr bool precede = requires { T{BOOST_PP_REPEAT_##z(n, LOCKSTEP_SIM_BRACES, ) Next()}; };   \
        static auto visit(const auto& value, auto visitor) {                                                     \
            const auto& [BOOST_PP_ENUM_PARAMS_Z(z, n, field)] = value;                                           \
            return visitor(BOOST_PP_ENUM_PARAMS_Z(z, n, field));                                                 \
        }                                                                                                        \
    };
BOOST_PP_REPEAT_FROM_TO(1, LOCKSTEP_SIM_FIELDS_END, LOCKSTEP_SIM_ELEMENTS, )
#undef LOCKSTEP_SIM_ELEMENTS
#undef LOCKSTEP_SIM_BRACES
#undef LOCKSTEP_SIM_FIELDS_END
// clang-format on

#pragma GCC diagnostic pop

/// 0 if the fields cannot be bound, or cannot be counted for certain.
template <class T, std::size_t Known = 0>
consteval std::size_t count_fields() {
    using known = elements<Known>;
    if constexpr (Known == fields_max || known::template precede<T, any_obstacle<T>>) return 0;
    else if constexpr (elements<Known + 1>::template exist<T>) return count_fields<T, Known + 1>();
    // NOLINTNEXTLINE(misc-redundant-expression): the template arguments differ
    else return known::template precede<T, any_value> || known::template precede<T, any_reference> ? 0 : Known;
}

template <class T>
concept tuple_like = requires { std::tuple_size<T>::value; };

template <class T>
concept has_visible_fields = std::is_class_v<T> && std::is_aggregate_v<T> && !tuple_like<T> && (count_fields<T>() != 0);

/// Returns `visitor(fields...)`.
template <has_visible_fields T>
auto visit_fields(const T& value, auto visitor) {
    return elements<count_fields<T>()>::visit(value, visitor);
}

}  // namespace lockstep::sim::detail
