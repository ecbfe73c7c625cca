// A command gives a read-only directory its owner's permissions while it works there, and then owes it the real mode.
// A note on the disk lets the next restore set the modes that a killed command still owed.
// Format: docs/internals/formats/commands.md.
#pragma once

#include <lockstep/os/posix_file_system.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace program {

/// Paths are relative to the top directory.
class owed_modes {
public:
    using file_system = lockstep::os::posix_file_system;
    using directory = file_system::directory;
    using failure_handler = std::function<void(const std::string& path, lockstep::error_code)>;

    /// The note goes into `control`, the top's `.lockstep`. Without one, it goes into the user's state home.
    owed_modes(file_system& files, const directory& top, std::optional<directory> control);

    /// Call before the directory gets the owner's permissions. A note that cannot be written is no error, so that a
    /// command can still make room on a full disk.
    void owe(const std::string& path, std::uint32_t mode);
    void forget(const std::string& path);
    /// Sets the modes that this command owes.
    void settle(const failure_handler& failed);
    /// Sets the modes that killed commands owe, unless a user has set another one since. Returns their number.
    std::uint64_t settle_abandoned();

private:
    struct note {
        directory place;
        std::string name;
        file_system::lock lock;  ///< tells other commands that this one is alive
        file_system::file file;
        std::uint64_t size = 0;
    };

    lockstep::result<note> begin_note();
    void append(const std::string& path, std::uint32_t mode);
    std::uint64_t settle_notes_in(directory& place);
    /// Returns the permissions that the directory has lost.
    lockstep::result<std::uint32_t> take_back(const std::string& path, std::uint32_t mode);

    file_system& files_;
    const directory& top_;
    std::optional<directory> control_;
    std::string prefix_;  ///< of the names of this top's notes
    std::map<std::string, std::uint32_t> modes_;
    std::optional<note> note_;
};

}  // namespace program
