// Checks a source file against the layer table and the banned names. These functions do no I/O: layers_test.cpp reads
// the files and passes in their paths and texts.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::layers {

using names = std::set<std::string, std::less<>>;

/// The headers that an area may include besides its own and the standard library's.
struct area_rule {
    names areas;                ///< areas of the library
    names foreign;              ///< path prefixes of third-party headers
    bool deterministic = true;  ///< runs in the simulator, so may not use clocks, randomness, threads or getenv
};

/// The area of "include/lockstep/raft/core.hpp" is "raft", that of "sim/core/world.hpp" is "sim", that of the simulator's
/// program (sim/main.cpp, sim/commands/) is "commands", and that of a header directly in include/lockstep is "".
/// Each folder of cluster/, folder/ and folder/mirror/ is an area, such as "folder/mirror/scan".
std::string area_of(std::string_view path);

/// Each is built on those before it.
enum class wing : std::uint8_t { base, library, directory };
/// The simulator and src.hpp count as the directory, since they may include everything.
wing wing_of(std::string_view path);
/// Returns a message for each #include of a later wing.
std::vector<std::string> check_wing(std::string_view path, std::string_view text);

/// The table of docs/internals/architecture.md, by area.
const std::map<std::string, area_rule, std::less<>>& layer_table();

/// Replaces comments and the contents of literals with spaces. Quoted paths in #include lines are kept.
std::string without_comments_and_literals(std::string_view text);

/// The targets of the #include lines of a text, without brackets or quotes.
std::vector<std::string> includes_of(std::string_view text);

/// Returns a message for each forbidden #include in a file.
std::vector<std::string> check_includes(std::string_view path, std::string_view text);

/// Returns a message for each use of a name that is banned in the file's area.
std::vector<std::string> check_names(std::string_view path, std::string_view text);

/// Returns a message for each forbidden transitive include. `files` has the absolute paths of all files that the
/// compiler read for the area's headers.
std::vector<std::string> check_reached(std::string_view area, const std::vector<std::string>& files);

/// The paths in a make rule as the compiler's -M writes it.
std::vector<std::string> parse_dependencies(std::string_view rule);

}  // namespace lockstep::layers
