// Prints the commands in the directory of a stopped `cluster` node, gives the state at any of them, and says whether this
// program would start there: docs/reference.md.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/cluster/embed/log_replays.hpp>
#include <lockstep/cluster/machine/replicable.hpp>

#ifndef LOCKSTEP_COMPILED_LOG_READER
#include <lockstep/cluster/embed/real_log_replays.hpp>
#include <lockstep/cluster/groups/embed/directory_check.hpp>
#endif

#include <concepts>
#include <cstdint>
#include <expected>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

namespace lockstep {

/// Reads the snapshot and the log of a node whose machine is in memory. It never writes, so the directory may be
/// read-only. The last entries of a log may be uncommitted.
///
/// Each function throws std::system_error, with a line that names the cause, if the files cannot be read or are damaged.
/// All of them block. Use a reader in one thread at a time. It holds no lock once it is constructed, and may fail after
/// a node has run on the directory.
template <replicable Machine>
class log_reader {
public:
    using command = typename Machine::command;

    /// `path` is the directory of a stopped node, a copy of it, or a file `dropped-log-N` that a rewind has left there.
    /// Also throws for a running node (errc::busy), and for another kind of directory.
    explicit log_reader(const std::filesystem::path& path)
        : log_(detail::open_log_replays(path.string(), kind_of<Machine>())) {}

    /// The index of the snapshot, or 0 if there is none.
    log_index first_index() const noexcept { return log_->first_index(); }
    /// The index of the last entry, or first_index() if none follows it.
    log_index last_index() const noexcept { return log_->last_index(); }

    /// Calls `f(index, command)` for each command after first_index() that a node would apply, oldest first. So it
    /// leaves out repeated requests and the cluster's own entries. Never calls apply(). Lets exceptions of `f` pass.
    template <std::invocable<log_index, const command&> F>
    void for_each(F f) const {
        log_->list([&f](log_index index, const shared_bytes& bytes, std::uint32_t version) {
            auto decoded = command();
            archives::read_value(bytes, decoded, version);
            std::invoke(f, index, std::as_const(decoded));
        });
    }

    /// The state after the entry at `index`, which must be from first_index() to last_index() (errc::invalid_argument).
    /// Each call loads the snapshot and replays the log as a node does. Lets exceptions of apply() and on_time() pass.
    Machine state_at(log_index index) const {
        return std::move(*std::static_pointer_cast<Machine>(log_->machine_at(index)));
    }

private:
    std::unique_ptr<detail::log_replays> log_;
};

/// Says whether this program would start on a copy of a node's directory, and apply all of its log. The error is the
/// node's own message, which names the first entry that differs. With `group`, `copy` is the directory of a host.
///
/// It never changes the copy, and throws nothing for a bad one. A machine on disk is opened on a temporary copy of its
/// files, and is not committed. Blocks about as long as a start.
template <replicable Machine>
[[nodiscard]] std::expected<void, std::string> check_directory(const std::filesystem::path& copy,
                                                               std::optional<group_id> group = std::nullopt) {
    std::optional<std::string> why = detail::find_start_failure(copy.string(), group, kind_of<Machine>());
    if (why) return std::unexpected(std::move(*why));
    return {};
}

}  // namespace lockstep
