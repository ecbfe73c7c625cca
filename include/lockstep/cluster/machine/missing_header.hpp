// Names the usual reason why cereal cannot serialize a standard type. cereal's own error advises writing serialize().
#pragma once

#include <cereal/cereal.hpp>

#include <tuple>
#include <type_traits>
#include <variant>

namespace lockstep {
template <class Event>
class feed;
}

namespace lockstep::detail {

/// A feed always has serialize(), so it is judged by its event. Otherwise cereal would fail deep inside the feed.
template <class T>
struct judged_part {
    using type = T;
};
template <class Event>
    requires(!std::is_empty_v<Event>)
struct judged_part<feed<Event>> {
    using type = Event;
};
template <class T>
using judged_part_t = typename judged_part<std::remove_cvref_t<T>>::type;

// clang-format off
template <class T>
concept like_standard_type = std::is_class_v<T> && !std::is_empty_v<T> &&
    (requires { typename T::value_type; } || requires { typename T::element_type; } ||
     requires { typename T::period; } || requires { std::tuple_size<T>::value; } ||
     requires { std::variant_size<T>::value; });

template <class T, class Archive>
concept lacks_output_header = like_standard_type<std::remove_cvref_t<T>> &&
    !cereal::traits::is_output_serializable<judged_part_t<T>, Archive>::value;
template <class T, class Archive>
concept lacks_input_header = like_standard_type<std::remove_cvref_t<T>> &&
    !cereal::traits::is_input_serializable<judged_part_t<T>, Archive>::value;
// clang-format on

template <class... Fields>
void ask_for_header() {
    static_assert(sizeof...(Fields) == 0,
                  "one of these fields cannot be serialized. Include cereal's header for each standard type, such as "
                  "<cereal/types/vector.hpp>. A type of your own needs serialize(): see docs/concepts/replicable.md");
}

}  // namespace lockstep::detail
