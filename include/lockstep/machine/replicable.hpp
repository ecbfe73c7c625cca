// The `replicable` concept: the plain struct that a `cluster` replicates. See docs/concepts/replicable.md.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/machine/any_machine.hpp>
#include <lockstep/machine/archives.hpp>
#include <lockstep/machine/lowest_version.hpp>
#include <lockstep/machine/shape_archive.hpp>

#include <concepts>
#include <cstdint>
#include <memory>
#include <type_traits>
#include <utility>

namespace lockstep {

template <class T>
concept serializable =
    std::default_initializable<T> && cereal::traits::is_output_serializable<T, archives::writer>::value &&
    cereal::traits::is_input_serializable<T, archives::reader>::value;

template <class M>
concept applies_with_index = requires(M& m, const typename M::command& command, log_index index) {
    { m.apply(command, index) } -> std::convertible_to<typename M::answer>;
};
template <class M>
concept applies_commands = applies_with_index<M> || requires(M& m, const typename M::command& command) {
    { m.apply(command) } -> std::convertible_to<typename M::answer>;
};

/// snapshot() returns a cheap object that is saved in place of a copy. It must write the same fields as the machine.
template <class M>
concept takes_snapshots = requires(const M& m) {
    requires cereal::traits::is_output_serializable<decltype(m.snapshot()), archives::writer>::value;
};

/// apply() must be deterministic: the same commands in the same order give the same answers on every node.
/// Optional: `std::uint64_t digest() const`, `static version` and `static version_of(const command&)`.
template <class M>
concept replicable = serializable<M> && serializable<typename M::command> && serializable<typename M::answer> &&
    applies_commands<M> &&(takes_snapshots<M> || std::copy_constructible<M>);

template <replicable M>
constexpr std::uint32_t version_of_machine() {
    // A field or a member function that happens to have this name is not the machine's version.
    if constexpr (requires { requires std::is_member_pointer_v<decltype(&M::version)>; }) return 1;
    else if constexpr (requires { static_cast<std::uint32_t>(M::version); })
        return static_cast<std::uint32_t>(M::version);
    else if constexpr (requires { M::version(); }) return static_cast<std::uint32_t>(M::version());
    else return 1;
}

/// False also if the version is not a constant.
template <class M>
concept has_one_version = requires {
    typename std::enable_if_t<version_of_machine<M>() == 1>;
};

/// The version in which a command is sent.
template <replicable M>
std::uint32_t version_of(const typename M::command& command) {
    if constexpr (requires { M::version_of(command); }) return static_cast<std::uint32_t>(M::version_of(command));
    else if constexpr (has_one_version<M>) return 1;
    else return archives::lowest_version(command, version_of_machine<M>());
}

template <replicable M>
typename M::answer apply_to(M& machine, const typename M::command& command, log_index index) {
    if constexpr (applies_with_index<M>) return machine.apply(command, index);
    else return machine.apply(command);
}

template <replicable M>
class machine_of final : public any_machine {
public:
    void apply(log_index index, const shared_bytes& bytes, std::uint32_t version, byte_sink& answer) override {
        auto command = typename M::command();
        archives::read_value(bytes, command, version);
        static_cast<void>(&archives::check_answer<typename M::answer>);
        archives::write_value(answer, apply_to(machine_, command, index), version_of_machine<M>());
    }
    std::uint64_t digest() const override {
        if constexpr (requires { machine_.digest(); }) return machine_.digest();
        else return 0;
    }
    frozen_machine freeze() const override {
        if constexpr (takes_snapshots<M>)
            return frozen(std::make_unique<decltype(machine_.snapshot())>(machine_.snapshot()));
        else return frozen(std::make_unique<M>(machine_));
    }
    void load(byte_source& from, std::uint32_t version) override { archives::read_value(from, machine_, version); }
    const void* get() const noexcept override { return &machine_; }

private:
    template <class Copy>
    static frozen_machine frozen(std::unique_ptr<Copy> copy) {
        return [kept = std::move(copy)](byte_sink& to, std::uint32_t version) {
            archives::write_value(to, *kept, version);
        };
    }

    M machine_ = M();
};

template <replicable M>
bool has_class_versions() {
    using archives::has_class_version;
    if constexpr (takes_snapshots<M>)
        if (has_class_version<std::remove_cvref_t<decltype(std::declval<const M&>().snapshot())>>()) return true;
    return has_class_version<M>() || has_class_version<typename M::command>() ||
           has_class_version<typename M::answer>();
}

template <replicable M>
machine_kind kind_of() {
    using command = typename M::command;
    machine_kind kind{[] { return std::make_unique<machine_of<M>>(); }, version_of_machine<M>(),
                      std::same_as<command, shared_bytes>, &has_class_versions<M>};
    kind.shape = &archives::shape_archive::shape_of<command>;
    kind.keeps_to = &archives::shape_archive::keeps_to<command>;
    if constexpr (!has_one_version<M>) kind.older_answer = &archives::without_loss<typename M::answer>;
    return kind;
}

}  // namespace lockstep
