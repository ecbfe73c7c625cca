// The program that `lockstep watch` runs, and the file that remembers how far it has come.
#pragma once

#include "../client/local_node.hpp"

#include <lockstep/base/result.hpp>

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace program {

/// The absolute path of an executable file. A name with a slash starts at `here`; any other is looked for in $PATH.
std::optional<std::string> find_program(const std::string& name, const std::string& here);

/// Runs `file` in `directory` with no shell, and waits for it. Its input is each path with "./" before it and a NUL
/// behind it. Returns how it failed, or nothing.
std::string run_program(const std::string& file, std::vector<std::string> words, const std::string& directory,
                        const std::set<std::string>& paths, std::uint64_t index);

/// The index in a cursor file. Empty if the file is missing or empty. Complains if it has other text, or if it could not
/// be written.
std::optional<std::string> read_cursor(const local_node& node, const std::string& path);
/// After a crash, the file has the old index or the new one.
lockstep::result<> write_cursor(const local_node& node, const std::string& path, std::uint64_t index);

}  // namespace program
