// Says in one short compile error that a field cannot be serialized. cereal's own errors are long, come once for each
// archive, and do not mention the usual reason, which is a missing header.
#pragma once

#include <cereal/cereal.hpp>

#include <type_traits>

namespace lockstep::detail {

/// The type whose serialize() cereal calls for a field.
template <class T>
struct serialized_type {
    using type = T;
};
template <class Base>
struct serialized_type<cereal::base_class<Base>> : serialized_type<std::remove_cv_t<Base>> {};
template <class Base>
struct serialized_type<cereal::virtual_base_class<Base>> : serialized_type<std::remove_cv_t<Base>> {};
template <class T>
struct serialized_type<cereal::DeferredData<T>> : serialized_type<std::remove_cvref_t<T>> {};

template <class Field>
using serialized_type_t = typename serialized_type<std::remove_cvref_t<Field>>::type;

template <class T, class Archive>
using serializer_count =
    std::conditional_t<Archive::is_saving::value, cereal::traits::detail::count_output_serializers<T, Archive>,
                       cereal::traits::detail::count_input_serializers<T, Archive>>;

/// cereal itself explains why two serializers are too many.
template <class T, class Archive>
concept lacks_serializer = std::is_pointer_v<T> || (!std::is_empty_v<T> && serializer_count<T, Archive>::value == 0);

/// Depends on no archive, so the compiler reports each type once.
template <class T>
void refuse_field() {
    static_assert(false,
                  "a field cannot be serialized. Give its type serialize(), or include cereal's header for that type "
                  "if there is one, such as <cereal/types/vector.hpp>: see docs/concepts/replicable.md");
}

}  // namespace lockstep::detail
