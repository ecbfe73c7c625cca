// Renames without replacing, for file systems and kernels without RENAME_NOREPLACE. Not for users of the library.
#pragma once

#include <lockstep/os/impl/portable_calls.hpp>

#include <cstdio>
#include <unistd.h>

namespace lockstep::os::detail {

/// Creates a hard link with the new name, which never replaces a file, and then removes the old name.
/// Directories cannot have hard links, so they are renamed after checking that the new name is free. At worst, that
/// replaces an empty directory created after the check.
inline result<> rename_in_steps(int from, const char* name, int to, const char* new_name, bool is_directory) {
    if (is_directory) {
        const auto there = plain_status_of(to, new_name);
        if (there) return make_error_code(errc::already_exists);
        if (there.error() != errc::not_found) return there.error();
        return done(::renameat(from, name, to, new_name));
    }
    if (::linkat(from, name, to, new_name, 0) != 0) return file_error(errno);
    if (::unlinkat(from, name, 0) == 0) return {};
    const error_code why = file_error(errno);
    (void)::unlinkat(to, new_name, 0);
    return why;
}

}  // namespace lockstep::os::detail
