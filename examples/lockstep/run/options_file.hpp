// Reads the file of `lockstep run --config`. Format: docs/operating/service.md.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

namespace program {

/// Why a file that an option names cannot be used.
struct file_refusal {
    std::string text{};  ///< empty if it can
    /// A disk that is mounted late, or an agent that delivers secrets, may still bring the file.
    bool is_unreadable = false;
};

struct known_option {
    bool is_flag = false;
    bool repeats = false;
    bool is_given = false;  ///< the command line has it
};
using known_options = std::map<std::string, known_option>;  ///< by name, without the dashes

struct options_file {
    static constexpr std::size_t bytes_max = std::size_t{64} << 10;

    struct setting {
        std::size_t line = 0;
        std::string key;
        std::string value;  ///< empty only for a flag
    };

    /// Fills `settings`, without the flags that are set to false.
    file_refusal read(const known_options& known);
    /// "FILE:LINE: " of the setting with which `message` begins, as in "--listen x: …". Empty if there is none.
    std::string place_of(const std::string& message) const;

    std::string path;
    std::vector<setting> settings{};
};

}  // namespace program
