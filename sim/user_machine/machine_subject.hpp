// The user's machine as the simulator sees it: behind a few functions, so that the simulated cluster is no template.
#pragma once

#include <sim/user_machine/field_printer.hpp>

#include <lockstep/base/random.hpp>
#include <lockstep/machine/calls.hpp>
#include <lockstep/machine/replicable.hpp>

#include <concepts>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>

namespace lockstep::sim {

struct drawn_command {
    machine_command encoded;
    /// Applies the user's object itself, which has not passed through serialize(). Returns false if the answer does not
    /// equal itself after serialize().
    std::function<bool(any_machine&, log_index, byte_sink& answer)> apply_original;
    std::function<std::string()> text;
};

/// A `const void*` is what any_machine::get() returns.
struct machine_subject {
    machine_kind kind;
    /// If set, nodes run this version until the scenario upgrades them. It must give the same answers.
    std::optional<machine_kind> older{};
    std::function<drawn_command(random_generator&)> draw{};
    std::function<std::string(const shared_bytes&)> answer_text{};
    std::function<bool(const void*)> holds{};               ///< may be empty
    std::function<bool(const void*, const void*)> equal{};  ///< empty if the machine has no operator==
};

namespace detail {

/// The containers of std claim to be comparable even if their items are not.
template <class T>
concept comparable_struct = std::is_aggregate_v<T> && std::equality_comparable<T> && !requires {
    std::tuple_size<T>::value;
};

template <class T>
T decoded(const shared_bytes& bytes, std::uint32_t version) {
    auto value = T();
    archives::read_value(bytes, value, version);
    return value;
}

template <replicable M>
bool apply_original(const typename M::command& command, any_machine& to, log_index index, byte_sink& out) {
    using answer_type = typename M::answer;
    constexpr std::uint32_t version = version_of_machine<M>();
    const answer_type answer = apply_to(*const_cast<M*>(static_cast<const M*>(to.get())), command, index);
    archives::write_value(out, answer, version);
    if constexpr (comparable_struct<answer_type>) {
        const auto bytes = shared_bytes::copy_of(byte_view(out.held()));
        const auto received = decoded<answer_type>(bytes, version);
        // An answer with a pointer or a NaN never equals its copy.
        return received == answer || received != decoded<answer_type>(bytes, version);
    } else {
        return true;
    }
}

template <replicable M>
drawn_command erased(typename M::command drawn) {
    const auto command = std::make_shared<const typename M::command>(std::move(drawn));
    const std::uint32_t version = version_of<M>(*command);
    byte_sink bytes;
    archives::write_value(bytes, *command, version);
    return {{.bytes = shared_bytes(std::move(bytes.held())), .version = version},
            [command](any_machine& to, log_index index, byte_sink& out) {
                return apply_original<M>(*command, to, index, out);
            },
            [command, version] { return fields_of(*command, version); }};
}

}  // namespace detail

/// `holds` may be empty.
template <replicable M>
machine_subject subject_of(std::function<typename M::command(random_generator&)> draw,
                           std::function<bool(const M&)> holds) {
    machine_subject s{kind_of<M>()};
    s.draw = [next = std::move(draw)](random_generator& random) { return detail::erased<M>(next(random)); };
    s.answer_text = [](const shared_bytes& bytes) {
        constexpr std::uint32_t version = version_of_machine<M>();
        return fields_of(detail::decoded<typename M::answer>(bytes, version), version);
    };
    if (holds) s.holds = [test = std::move(holds)](const void* m) { return test(*static_cast<const M*>(m)); };
    if constexpr (std::equality_comparable<M>)
        s.equal = [](const void* a, const void* b) { return *static_cast<const M*>(a) == *static_cast<const M*>(b); };
    return s;
}

}  // namespace lockstep::sim
