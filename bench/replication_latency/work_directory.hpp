// The temporary directory in which the nodes of a benchmark keep their files.
#pragma once

#include "measure.hpp"

#include <cstdlib>
#include <filesystem>
#include <string>

namespace bench {

/// The destructor removes the directory with its contents.
class work_directory {
public:
    explicit work_directory(const std::string& where) : path_(where + "/lockstep-bench-XXXXXX") {
        if (::mkdtemp(path_.data()) == nullptr)
            throw failure("--directory " + where + ": cannot make a directory there");
    }
    ~work_directory() {
        std::error_code ignored;
        std::filesystem::remove_all(path_, ignored);
    }
    work_directory(const work_directory&) = delete;
    work_directory& operator=(const work_directory&) = delete;
    std::filesystem::path path() const { return path_; }

private:
    std::string path_;
};

}  // namespace bench
