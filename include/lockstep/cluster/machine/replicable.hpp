// The `replicable` concept: the plain struct that a `cluster` replicates. See docs/concepts/replicable.md.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/machine/any_machine.hpp>
#include <lockstep/cluster/machine/archives.hpp>
#include <lockstep/cluster/machine/derived.hpp>
#include <lockstep/cluster/machine/ignored_members.hpp>
#include <lockstep/cluster/machine/lowest_version.hpp>
#include <lockstep/cluster/machine/members/omitted_members.hpp>
#include <lockstep/cluster/machine/shape_archive.hpp>

#include <concepts>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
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
concept applies_with_context =
    !applies_with_index<M> && requires(M& m, const typename M::command& command, const apply_context& at) {
        { m.apply(command, at) } -> std::convertible_to<typename M::answer>;
    };
template <class M>
concept applies_commands =
    applies_with_index<M> || applies_with_context<M> || requires(M& m, const typename M::command& command) {
        { m.apply(command) } -> std::convertible_to<typename M::answer>;
    };

/// Every node calls on_time() at the first time entry that has reached next_due().
template <class M>
concept has_timers = requires(M& m, const M& cm, const apply_context& at) {
    { cm.next_due() } -> std::convertible_to<std::optional<cluster_time>>;
    m.on_time(at);
};
/// Half of the timers would be ignored in silence.
template <class M>
concept has_half_of_timers = !has_timers<M> && (
                                                   requires(M & m, apply_context& at) { m.on_time(at); } ||
                                                   requires(M & m) {
                                                       {
                                                           m.next_due()
                                                           } -> std::convertible_to<std::optional<cluster_time>>;
                                                   });

template <class M>
concept machine_of_commands = serializable<typename M::command> && serializable<typename M::answer> &&
                              applies_commands<M> && !has_half_of_timers<M>;

/// snapshot() returns a cheap object that is saved in place of a copy. It must write the same fields as the machine.
template <class M>
concept takes_snapshots = requires(const M& m) {
    requires cereal::traits::is_output_serializable<decltype(m.snapshot()), archives::writer>::value;
};

template <class M>
concept opens_directory = std::constructible_from<M, const std::filesystem::path&>;
template <class M>
concept commits_bookmarks = requires(M& m, const shared_bytes& bookmark, bool durable) { m.commit(bookmark, durable); };
template <class M>
concept tells_bookmark = requires(const M& m) {
    { m.bookmark() } -> std::convertible_to<shared_bytes>;
};
/// checkpoint() returns nothing, or a function that finishes the copy.
template <class Rest>
concept finishes_checkpoint = std::is_void_v<Rest> || std::invocable<Rest&> || std::invocable<Rest&, const stop_flag&>;
template <class M>
concept makes_checkpoints = requires(const M& m, const std::filesystem::path& to) {
    { m.checkpoint(to) } -> finishes_checkpoint;
};

/// A machine that keeps its state in a directory, such as a database. See docs/stored_machines.md.
template <class M>
concept stored_machine =
    machine_of_commands<M> && commits_bookmarks<M> && tells_bookmark<M> && makes_checkpoints<M> && opens_directory<M>;

/// apply() must be deterministic: the same commands in the same order give the same answers on every node.
/// Optional: `std::uint64_t digest() const`, `static version`, `static version_of(const command&)`, and timers.
template <class M>
concept replicable = stored_machine<M> ||
                     (machine_of_commands<M> && serializable<M> && (takes_snapshots<M> || std::copy_constructible<M>));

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
concept has_one_version = requires { typename std::enable_if_t<version_of_machine<M>() == 1>; };

/// The version in which a command is sent.
template <replicable M>
std::uint32_t version_of(const typename M::command& command) {
    if constexpr (detail::has_version_of<M>) return static_cast<std::uint32_t>(M::version_of(command));
    else if constexpr (has_one_version<M>) return 1;
    else return archives::lowest_version(command, version_of_machine<M>());
}

template <replicable M>
typename M::answer apply_to(M& machine, const typename M::command& command, const apply_context& at) {
    if constexpr (applies_with_index<M>) return machine.apply(command, at.index);
    else if constexpr (applies_with_context<M>) return machine.apply(command, at);
    else return machine.apply(command);
}

/// What machines in memory and on disk have in common.
template <replicable M>
class basic_machine_of : public any_machine {
public:
    basic_machine_of() : machine_() {}
    explicit basic_machine_of(const std::filesystem::path& directory) : machine_(directory) {}

    void apply(const apply_context& at, const shared_bytes& bytes, std::uint32_t version, byte_sink& answer) final {
        auto command = typename M::command();
        archives::read_value(bytes, command, version);
        static_cast<void>(&archives::check_answer<typename M::answer>);
        archives::write_value(answer, apply_to(machine_, command, at), version_of_machine<M>());
    }
    std::uint64_t digest() const final {
        if constexpr (detail::has_digest<M>) return machine_.digest();
        else return 0;
    }
    const void* get() const noexcept final { return &machine_; }

    std::optional<cluster_time> next_due() const final {
        if constexpr (has_timers<M>) return machine_.next_due();
        else return std::nullopt;
    }
    void on_time([[maybe_unused]] const apply_context& at) final {
        if constexpr (has_timers<M>) machine_.on_time(at);
    }

protected:
    M machine_;
};

template <replicable M>
class machine_of final : public basic_machine_of<M> {
    using basic_machine_of<M>::machine_;

public:
    frozen_machine freeze() const override {
        if constexpr (takes_snapshots<M>)
            return frozen(std::make_unique<decltype(machine_.snapshot())>(machine_.snapshot()));
        else return frozen(std::make_unique<M>(machine_));
    }
    void load(byte_source& from, std::uint32_t version) override { archives::read_value(from, machine_, version); }

private:
    template <class Copy>
    static frozen_machine frozen(std::unique_ptr<Copy> copy) {
        return [kept = std::move(copy)](byte_sink& to, std::uint32_t version) {
            if (takes_snapshots<M> && to.hasher()) to.hasher()->doubt_sequences();
            archives::write_value(to, *kept, version);
        };
    }
};

template <stored_machine M>
class stored_machine_of final : public basic_machine_of<M> {
    using basic_machine_of<M>::machine_;

public:
    using basic_machine_of<M>::basic_machine_of;

    void commit(const shared_bytes& bookmark, bool durable) override { machine_.commit(bookmark, durable); }
    shared_bytes bookmark() const override { return machine_.bookmark(); }
    checkpoint_rest checkpoint(const std::string& directory) const override {
        auto to = std::make_unique<const std::filesystem::path>(directory);  // the rest may refer to it
        using rest_type = decltype(machine_.checkpoint(*to));
        if constexpr (std::is_void_v<rest_type>) {
            machine_.checkpoint(*to);
            return {};
        } else {
            rest_type made = machine_.checkpoint(*to);
            return [rest = std::move(made), kept = std::move(to)]([[maybe_unused]] const stop_flag& stop) mutable {
                if constexpr (std::is_class_v<rest_type> && requires { rest.operator bool(); })
                    if (!rest) return;
                if constexpr (std::invocable<rest_type&, const stop_flag&>) rest(stop);
                else rest();
            };
        }
    }
};

template <replicable M>
bool has_class_versions() {
    using archives::has_class_version;
    if constexpr (takes_snapshots<M>)
        if (has_class_version<std::remove_cvref_t<decltype(std::declval<const M&>().snapshot())>>()) return true;
    return has_class_version<M>() || has_class_version<typename M::command>() ||
           has_class_version<typename M::answer>();
}

/// A layout is unknown if serialize() throws in this version.
template <replicable M>
machine_layouts layouts_of(std::uint32_t version) {
    const auto layout = [version](type_layout (*of)(std::uint32_t)) -> type_layout {
        try {
            return of(version);
        } catch (...) {
            return {};
        }
    };
    machine_layouts all{layout(&archives::layout_of<typename M::command>),
                        layout(&archives::layout_of<typename M::answer>)};
    if constexpr (!stored_machine<M>) all.state = layout(&archives::layout_of<M>);
    return all;
}

/// Why no node starts with this machine: serialize() leaves out a member of the state or the answer. Otherwise empty.
/// Those come out of apply(), when it is too late to refuse anything.
template <replicable M>
std::string_view refusal_of_machine() {
    if constexpr (!stored_machine<M>) {
        static const detail::omitted_members<M> of_state("machine", version_of_machine<M>());
        if (!of_state.first().empty()) return of_state.first();
    }
    static const detail::omitted_members<typename M::answer> of_answer("answer", version_of_machine<M>());
    return of_answer.first();
}

/// Why this command is not sent: it has a value in a member that serialize() leaves out. Otherwise empty.
template <replicable M>
std::string_view refusal_of_command(const typename M::command& command) {
    static const detail::omitted_members<typename M::command> omitted("command", version_of_machine<M>());
    return omitted.lost_in(command);
}

template <replicable M>
machine_kind kind_of() {
    using command = typename M::command;
    machine_kind kind{{}, version_of_machine<M>(), std::same_as<command, shared_bytes>, &has_class_versions<M>};
    if constexpr (stored_machine<M>)
        kind.open = [](const std::string& directory) { return std::make_unique<stored_machine_of<M>>(directory); };
    else kind.make = [] { return std::make_unique<machine_of<M>>(); };
    kind.has_time = applies_with_context<M> || has_timers<M>;
    kind.ignored_members = detail::ignored_members_of<M>(has_timers<M>);
    kind.refusal = &refusal_of_machine<M>;
    kind.shape = &archives::shape_archive::shape_of<command>;
    kind.former_shape = &archives::shape_archive::former_shape_of<command>;
    kind.keeps_to = &archives::shape_archive::keeps_to<command>;
    if constexpr (!has_one_version<M>) {
        kind.older_answer = &archives::without_loss<typename M::answer>;
        kind.answer_in = &archives::rewritten<typename M::answer>;
    }
    kind.has_digest = detail::has_digest<M>;
    kind.layouts = &layouts_of<M>;
    if constexpr (!std::same_as<command, shared_bytes>) kind.rewrite_command = &archives::rewrite<command>;
    return kind;
}

}  // namespace lockstep
