// The user's machine as the simulator sees it: behind a few functions, so that the simulated cluster is no template.
#pragma once

#include <sim/user_machine/field_printer.hpp>
#include <sim/user_machine/value_comparison.hpp>

#include <lockstep/base/random.hpp>
#include <lockstep/machine/calls.hpp>
#include <lockstep/machine/replicable.hpp>

#include <concepts>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::sim {

struct drawn_command {
    machine_command encoded;
    /// Applies the user's object itself, which has not passed through serialize(). Returns false if the answer does not
    /// equal itself after serialize().
    std::function<bool(any_machine&, const apply_context&, byte_sink& answer)> apply_original;
    std::function<std::string()> text;
};

/// A `const void*` is what any_machine::get() returns.
struct machine_subject {
    machine_kind kind;
    /// If set, nodes run this version until the scenario upgrades them. It must give the same answers.
    std::optional<machine_kind> older{};
    std::function<drawn_command(random_generator&)> draw{};
    std::function<std::string(const shared_bytes&, std::uint32_t version)> answer_text{};
    std::function<bool(const void*)> holds{};               ///< may be empty
    std::function<bool(const void*, const void*)> equal{};  ///< empty if the machine has no operator==
    /// Whether an answer that a machine of an older version wrote says the same as `expected`.
    std::function<bool(const shared_bytes& old, std::uint32_t version, const shared_bytes& expected)> agrees{};
    bool takes_flaws = false;  ///< the scenario may plant a machine_flaw
};

namespace detail {

template <class T>
byte_buffer encoded(const T& value, std::uint32_t version) {
    byte_sink to;
    archives::write_value(to, value, version);
    return std::move(to.held());
}
template <class T>
T decoded(const shared_bytes& bytes, std::uint32_t version) {
    auto value = T();
    archives::read_value(bytes, value, version);
    return value;
}

template <replicable M>
bool apply_original(const typename M::command& command, any_machine& to, const apply_context& at, byte_sink& out) {
    using answer_type = typename M::answer;
    constexpr std::uint32_t version = version_of_machine<M>();
    const answer_type answer = apply_to(*const_cast<M*>(static_cast<const M*>(to.get())), command, at);
    archives::write_value(out, answer, version);
    const auto bytes = shared_bytes::copy_of(byte_view(out.held()));
    try {
        const auto received = decoded<answer_type>(bytes, version);
        // An operator== that compares pointers tells all copies apart.
        return seem_equal(answer, received) || !seem_equal(received, decoded<answer_type>(bytes, version));
    } catch (const unfitting_bytes&) {
        return false;
    }
}

/// Fields that the old version lacks do not count.
template <replicable M>
bool agrees(const shared_bytes& old, std::uint32_t version, const shared_bytes& expected) {
    using answer_type = typename M::answer;
    auto answer = decoded<answer_type>(expected, version_of_machine<M>());
    const byte_buffer wanted = encoded(answer, version);
    if (encoded(decoded<answer_type>(old, version), version) == wanted) return true;
    archives::read_value(old, answer, version);  // save() may write the new fields at any version
    return encoded(answer, version) == wanted;
}

template <replicable M>
drawn_command erased(typename M::command drawn) {
    const auto command = std::make_shared<const typename M::command>(std::move(drawn));
    const std::uint32_t version = version_of<M>(*command);
    byte_sink bytes;
    archives::write_value(bytes, *command, version);
    return {{.bytes = shared_bytes(std::move(bytes.held())), .version = version},
            [command](any_machine& to, const apply_context& at, byte_sink& out) {
                return apply_original<M>(*command, to, at, out);
            },
            [command, version] { return fields_of(*command, version); }};
}

}  // namespace detail

/// `holds` may be empty.
template <replicable M>
machine_subject subject_of(std::function<typename M::command(random_generator&)> draw,
                           std::function<bool(const M&)> holds, std::optional<machine_kind> older = {}) {
    machine_subject s{kind_of<M>(), std::move(older)};
    s.draw = [next = std::move(draw)](random_generator& random) { return detail::erased<M>(next(random)); };
    s.agrees = &detail::agrees<M>;
    s.answer_text = [](const shared_bytes& bytes, std::uint32_t version) {
        return fields_of(detail::decoded<typename M::answer>(bytes, version), version);
    };
    if (holds) s.holds = [test = std::move(holds)](const void* m) { return test(*static_cast<const M*>(m)); };
    if constexpr (std::equality_comparable<M>)
        s.equal = [](const void* a, const void* b) { return *static_cast<const M*>(a) == *static_cast<const M*>(b); };
    return s;
}

}  // namespace lockstep::sim
