// The user's machine as the simulator sees it: behind a few functions, so that the simulated cluster is no template.
#pragma once

#include <sim/user_machine/field_printer.hpp>
#include <sim/user_machine/judgement.hpp>
#include <sim/user_machine/state_comparison.hpp>
#include <sim/user_machine/value_kind.hpp>

#include <lockstep/base/random.hpp>
#include <lockstep/cluster/machine/calls.hpp>
#include <lockstep/cluster/machine/replicable.hpp>

#include <concepts>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::sim {

namespace detail {
struct machine_findings;
struct run_evidence;
/// Null, or a std::deque of the user's answers.
using recent_answers = std::shared_ptr<void>;
inline constexpr std::size_t recent_answers_max = 64;
}  // namespace detail

struct drawn_command {
    machine_command encoded;
    /// Applies the user's object itself, which has not passed through serialize(). Returns false if the answer does not
    /// equal itself after serialize().
    std::function<bool(any_machine&, const apply_context&, byte_sink& answer)> apply_original;
    std::function<std::string()> text;
    std::shared_ptr<const void> original{};
    std::string kind{};          ///< see value_kind.hpp
    std::string_view refusal{};  ///< why a node would not send it
};

/// A `const void*` is what any_machine::get() returns.
struct machine_subject {
    machine_kind kind;
    /// If set, nodes run this version until the scenario upgrades them. It must give the same answers.
    std::optional<machine_kind> older{};
    std::function<drawn_command(random_generator&)> draw{};
    std::function<std::string(const shared_bytes&, std::uint32_t version)> answer_text{};
    std::function<judgement(const void*)> holds{};          ///< may be empty
    std::function<bool(const void*, const void*)> equal{};  ///< empty if the machine has no operator==
    /// Whether an answer that a machine of an older version wrote says the same as `expected`.
    std::function<bool(const shared_bytes& old, std::uint32_t version, const shared_bytes& expected)> agrees{};
    bool takes_flaws = false;  ///< the scenario may plant a machine_flaw

    std::string name{};  ///< of the machine's type
    bool takes_index = false;
    std::function<drawn_command(const shared_bytes&, std::uint32_t version)> decode{};
    std::function<std::string(const shared_bytes&)> answer_kind{};

    // These may be empty. See machine_test.
    std::function<drawn_command(random_generator&, const void*, detail::recent_answers&)> draw_from{};
    std::function<void(detail::recent_answers&, const shared_bytes&)> remember{};
    std::function<judgement(const void*, const drawn_command&, const shared_bytes& answer, const void*)> check_step{};
    std::function<std::string(const void*, random_generator&)> read{};
    std::function<void(const void* got, const void* wanted, detail::field_findings&)> compare_fields{};
    std::function<std::string(const void* got, const void* wanted)> difference_in_feeds{};
    /// The command is null for on_time().
    std::function<judgement(const void*, const apply_context&, const drawn_command*, const shared_bytes& answer,
                            const void*)>
        check_transition{};

    // Where runs leave what they have seen. Both may be null.
    detail::machine_findings* findings = nullptr;
    detail::run_evidence* evidence = nullptr;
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
            [command, version] { return fields_of(*command, version); },
            command,
            kind_of_value(*command),
            refusal_of_command<M>(*command)};
}

template <replicable M>
std::deque<typename M::answer>& answers_in(recent_answers& recent) {
    if (!recent) recent = std::make_shared<std::deque<typename M::answer>>();
    return *static_cast<std::deque<typename M::answer>*>(recent.get());
}
template <replicable M>
void remember(recent_answers& recent, const shared_bytes& answer) {
    auto& answers = answers_in<M>(recent);
    if (answers.size() == recent_answers_max) answers.pop_front();
    archives::read_value(answer, answers.emplace_back(), version_of_machine<M>());
}

/// The fields of a machine on disk are handles and paths.
template <replicable M>
void compare_fields([[maybe_unused]] const void* got, [[maybe_unused]] const void* wanted, field_findings& found) {
    if constexpr (stored_machine<M>) found.hidden.insert(type_name<M>());
    else state_comparison::run(*static_cast<const M*>(got), *static_cast<const M*>(wanted), found);
}

}  // namespace detail

/// `holds` may be empty.
template <replicable M>
machine_subject subject_of(std::function<typename M::command(random_generator&)> draw,
                           std::function<judgement(const M&)> holds, std::optional<machine_kind> older = {}) {
    machine_subject s{kind_of<M>(), std::move(older)};
    s.draw = [next = std::move(draw)](random_generator& random) { return detail::erased<M>(next(random)); };
    s.name = detail::type_name<M>().empty() ? "unnamed" : detail::type_name<M>();
    s.takes_index = applies_with_index<M>;
    s.decode = [](const shared_bytes& bytes, std::uint32_t version) {
        return detail::erased<M>(detail::decoded<typename M::command>(bytes, version));
    };
    s.answer_kind = [](const shared_bytes& bytes) {
        return detail::kind_of_value(detail::decoded<typename M::answer>(bytes, version_of_machine<M>()));
    };
    s.agrees = &detail::agrees<M>;
    s.answer_text = [](const shared_bytes& bytes, std::uint32_t version) {
        return fields_of(detail::decoded<typename M::answer>(bytes, version), version);
    };
    if (holds) s.holds = [test = std::move(holds)](const void* m) { return test(*static_cast<const M*>(m)); };
    if constexpr (std::equality_comparable<M>)
        s.equal = [](const void* a, const void* b) { return *static_cast<const M*>(a) == *static_cast<const M*>(b); };
    if constexpr (detail::holds_feed<M>)
        s.difference_in_feeds = [](const void* got, const void* wanted) {
            return detail::state_comparison::difference_in_feeds(*static_cast<const M*>(got),
                                                                 *static_cast<const M*>(wanted));
        };
    return s;
}

}  // namespace lockstep::sim
