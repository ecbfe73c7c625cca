// The user's machine behind a few virtual calls on bytes, so that a node is compiled once for all machines.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/machine/byte_pipes.hpp>
#include <lockstep/cluster/machine/cluster_time.hpp>
#include <lockstep/cluster/machine/command_shape.hpp>
#include <lockstep/cluster/machine/outcomes/outcomes.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep {

/// Writes the state that a machine had when it was frozen. Shares nothing with the machine that is not immutable.
using frozen_machine = unique_function<void(byte_sink&, std::uint32_t version)>;

/// Finishes a checkpoint while the machine goes on. It may end early once the flag is set. May be empty.
using checkpoint_rest = unique_function<void(const stop_flag&)>;

/// Every function may throw what the user's code throws.
class any_machine {
public:
    any_machine() = default;
    any_machine(const any_machine&) = delete;
    any_machine& operator=(const any_machine&) = delete;
    virtual ~any_machine() = default;

    virtual void apply(const apply_context& at, const shared_bytes& command, std::uint32_t version,
                       byte_sink& answer) = 0;
    /// 0 if the machine has no digest().
    virtual std::uint64_t digest() const = 0;
    /// Points to the user's object.
    virtual const void* get() const noexcept = 0;

    // A machine with timers.
    virtual std::optional<cluster_time> next_due() const { return std::nullopt; }
    virtual void on_time(const apply_context& /*at*/) {}

    // A machine in memory.
    virtual frozen_machine freeze() const { return {}; }
    /// Writes the machine's state for a hash. Works on a copy, because the user's serialize() may change its object.
    virtual void save(byte_sink& to, std::uint32_t version) const { freeze()(to, version); }
    /// Precondition: the machine is new.
    virtual void load(byte_source& /*from*/, std::uint32_t /*version*/) {}

    // A machine on disk.
    virtual void commit(const shared_bytes& /*bookmark*/, bool /*durable*/) {}
    virtual shared_bytes bookmark() const { return {}; }
    virtual checkpoint_rest checkpoint(const std::string& /*directory*/) const { return {}; }
};

struct machine_kind {
    std::function<std::unique_ptr<any_machine>()> make;  ///< empty for a machine on disk
    std::uint32_t version = 1;
    bool takes_bytes = false;  ///< its command is shared_bytes, so it can apply the log of a `replicated`
    /// May become true later, as more values are written. Any thread may call it.
    bool (*has_class_versions)() = [] { return false; };
    /// Both are from shape_archive, for the command. If they are null, no command is refused for its shape.
    command_shape (*shape)(std::uint32_t version) = nullptr;
    bool (*keeps_to)(const command_shape&, const shared_bytes& command, std::uint32_t version) = nullptr;
    /// Converts an answer to an older version, unless that loses a field. May be null.
    std::optional<shared_bytes> (*older_answer)(const shared_bytes&, std::uint32_t from, std::uint32_t to) = nullptr;
    /// Opens a machine on disk in an existing directory. Empty for a machine in memory.
    std::function<std::unique_ptr<any_machine>(const std::string& directory)> open{};
    bool has_time = false;                       ///< it takes an apply_context, so its log needs time entries
    std::vector<std::string> ignored_members{};  ///< a warning for each one with a wrong signature
    /// Why a node must not start with this machine, or empty. Runs the user's code.
    std::string_view (*refusal)() = [] { return std::string_view(); };
    bool has_digest = false;
    // Each of the following may be null, and may throw what serialize() throws.
    machine_layouts (*layouts)(std::uint32_t version) = nullptr;
    /// Converts an answer to an older version, even if that loses a field.
    shared_bytes (*answer_in)(const shared_bytes&, std::uint32_t from, std::uint32_t to) = nullptr;
    /// Decodes a command, and writes it again.
    void (*rewrite_command)(const shared_bytes& command, std::uint32_t version, byte_sink& to) = nullptr;
    /// What release 0.6 tells in place of `shape`.
    command_shape (*former_shape)(std::uint32_t version) = nullptr;
};

}  // namespace lockstep
