// The real file system with only the calls that the concept requires.
#pragma once

#include <lockstep/os/posix_file_system.hpp>

namespace lockstep::testing {

class minimal_file_system : os::posix_file_system {
    using real = os::posix_file_system;

public:
    using real::directory, real::file, real::lock;

    using real::available_bytes, real::boot_id, real::clock_ns, real::lock_file;
    using real::has_writers, real::open_file, real::read_at, real::resize, real::write_at;
    using real::list, real::open_directory, real::open_directory_at, real::read_symlink, real::status;
    using real::make_directory, real::make_symlink, real::remove_directory, real::remove_file, real::rename;
    using real::set_directory_mode_at, real::set_mode, real::set_mtime, real::set_symlink_mtime;
    using real::sync_data, real::sync_directory, real::sync_file;

    /// A using-declaration would bring the optional overload along.
    result<file_status> status_at(const directory& dir, std::string_view name) { return real::status_at(dir, name); }
};

static_assert(file_system<minimal_file_system> && !reuses_status<minimal_file_system> &&
              !tells_sharing<minimal_file_system> && !stores_metadata<minimal_file_system>);

}  // namespace lockstep::testing
