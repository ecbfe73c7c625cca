// A temporary directory, which is removed with its contents.
#pragma once

#include <stdlib.h>
#include <unistd.h>  // macOS declares mkdtemp() here

#include <filesystem>
#include <stdexcept>
#include <string>

namespace lockstep::testing {

class temporary_directory {
public:
    temporary_directory() : path_((std::filesystem::temp_directory_path() / "lockstep-test-XXXXXX").string()) {
        if (::mkdtemp(path_.data()) == nullptr) throw std::runtime_error("cannot make a temporary directory");
    }
    temporary_directory(const temporary_directory&) = delete;
    temporary_directory& operator=(const temporary_directory&) = delete;
    ~temporary_directory() {
        std::error_code ignored;
        std::filesystem::remove_all(path_, ignored);
    }
    const std::string& path() const noexcept { return path_; }

private:
    std::string path_;
};

}  // namespace lockstep::testing
