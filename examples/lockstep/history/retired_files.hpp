// Hands the large files that a command replaces or removes to the node, since a thin file may be the last copy of its
// content. The node then treats them like the files that it has retired itself. Names: docs/internals/formats/spares.md.
#pragma once

#include <lockstep/os/posix_file_system.hpp>

#include <functional>
#include <string>
#include <string_view>

namespace program {

/// Works on one volume, and only renames. So it needs no room.
class retired_files {
public:
    using file_system = lockstep::os::posix_file_system;
    using directory = file_system::directory;

    /// Marks a file in `.lockstep` that a killed command did not pass on.
    static constexpr std::string_view left_over_prefix = "replaced-";
    /// Ends the name of a user's file in `.lockstep`. It is random, because with --user-group all users may enter that
    /// directory, and could open a file whose name they know.
    static std::string unused_suffix();

    /// Takes the volume's `.lockstep` and `.lockstep/staging`.
    retired_files(file_system& files, directory control, directory staging);

    /// Moves a file out of `parent`. `sha256` is the hash of its content, or empty if that is unknown.
    lockstep::result<> take(const directory& parent, std::string_view name, const std::string& sha256);
    /// Like take(), for a file over which `overwrite` renames another. If that fails, the file stays.
    lockstep::result<> take_replaced(const directory& parent, std::string_view name, const std::string& sha256,
                                     const std::function<lockstep::result<>()>& overwrite);

private:
    file_system& files_;
    directory control_, staging_;
};

}  // namespace program
