// The fixture of check_file_system for portable_file_system.
#pragma once

#include <lockstep/os/portable_file_system.hpp>

#include <tests/os/temporary_directory.hpp>

#include <sys/stat.h>

#include <string>

namespace lockstep::testing {

class portable_fixture {
public:
    using file_system = os::portable_file_system;
    static constexpr bool can_exchange = false;

    file_system& fs() { return fs_; }
    std::string root() const { return directory_.path(); }
    bool make_other(const std::string& name) const { return ::mkfifo((root() + "/" + name).c_str(), 0666) == 0; }

private:
    temporary_directory directory_;
    file_system fs_;
};

}  // namespace lockstep::testing
