// The part of log_reader and check_directory() that is the same for all machines, behind virtual calls.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/machine/any_machine.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace lockstep::os::detail {
class reading_file_system;
}

namespace lockstep::detail {

/// Its functions throw as those of log_reader do.
class log_replays {
public:
    using command_visitor = std::function<void(log_index, const shared_bytes&, std::uint32_t version)>;

    virtual ~log_replays() = default;

    virtual log_index first_index() const noexcept = 0;
    virtual log_index last_index() const noexcept = 0;
    /// The user's machine after the entry at `index`. Nothing else refers to it.
    virtual std::shared_ptr<void> machine_at(log_index index) const = 0;
    virtual void list(const command_visitor& visit) const = 0;
};

/// Defined in real_log_replays.hpp. The compiled clusters contain it, and define LOCKSTEP_COMPILED_LOG_READER.
template <class FileSystem = os::detail::reading_file_system>
std::unique_ptr<log_replays> open_log_replays(const std::string& path, machine_kind kind);

/// Why the node in `path`, or this group of the host there, would not start. Defined in directory_check.hpp, and
/// compiled like open_log_replays().
template <class FileSystem = os::detail::reading_file_system>
std::optional<std::string> find_start_failure(const std::string& path, std::optional<group_id> group,
                                              const machine_kind& kind);

}  // namespace lockstep::detail
