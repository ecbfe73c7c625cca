// Copies one state of a database while another connection goes on writing to it.
#pragma once

#include "database.hpp"

#include <atomic>
#include <filesystem>

namespace sql {

class backup {
public:
    /// Holds on to the last commit of `source`, which must be in WAL mode. This is quick. Throws `fault`.
    backup(const database& source, std::filesystem::path file);

    /// Writes the file, on any thread. Throws `damage` for the source, or another `fault`. Returns early after `stop`.
    void operator()(const std::atomic<bool>& stop) const;

private:
    void check_source(const std::atomic<bool>& stop) const;

    database source_;
    std::filesystem::path file_;
};

}  // namespace sql
