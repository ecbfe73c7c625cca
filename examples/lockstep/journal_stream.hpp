// Recognises an output that leads to systemd's journal. The journal adds the time to each line, and takes the line's
// priority from a prefix such as "<4>".
#pragma once

#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <string>

namespace program {

inline bool is_journal(int output) {
    const char* const named = std::getenv("JOURNAL_STREAM");
    struct ::stat found{};
    return named && ::fstat(output, &found) == 0 &&
           named == std::to_string(found.st_dev) + ":" + std::to_string(found.st_ino);
}

/// The beginning of a line on standard error.
inline const char* error_priority() { return is_journal(STDERR_FILENO) ? "<3>" : ""; }

}  // namespace program
