// An edit that a scenario specifies explicitly instead of leaving it to the seed.
#pragma once

#include <lockstep/base/time.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep::sim {

enum class edit_verb : std::uint8_t {
    any,        ///< unspecified: the seed chooses the edit
    write,      ///< truncate the file and write in place
    overwrite,  ///< write in place without truncating
    save,       ///< write a temporary file and rename it over the path
    append,
    truncate,
    rewrite,  ///< overwrite three times in quick succession, keeping the size
    patch,    ///< overwrite, keeping the size and restoring the mtime, as image tagging tools do
    remove,
    remove_tree,
    mkdir,
    move,     ///< rename to `to`, replacing any existing entry
    symlink,  ///< create a symlink with target `to`
    link,     ///< create a hard link named `to`
    chmod,    ///< set the mode to `number`, which scenarios write in octal
    touch,
};

struct edit_order {
    edit_verb verb = edit_verb::any;
    std::string path;  ///< relative to the root
    std::string to;
    std::uint64_t number = 0;  ///< bytes, or a mode
    bool synced = false;       ///< sync the file and its ancestor directories
    duration held{};           ///< pause between the open and the first write, and between writes
    friend bool operator==(const edit_order&, const edit_order&) = default;
};

enum class edit_number : std::uint8_t { none, bytes, mode };

/// The syntax of an edit in a scenario: its keyword, and the arguments after the path.
struct edit_grammar {
    std::string_view name;
    bool to = false;
    edit_number number = edit_number::none;
    bool may_sync = false;
    bool opens = false;  ///< the edit opens the path, so it accepts "held DURATION"
};
inline constexpr edit_grammar edit_grammars[] = {
    {""},
    {"write", false, edit_number::bytes, true, true},
    {"overwrite", false, edit_number::bytes, true, true},
    {"save", false, edit_number::bytes, true, true},
    {"append", false, edit_number::bytes, false, true},
    {"truncate", false, edit_number::bytes, false, true},
    {"rewrite"},
    {"patch"},
    {"remove"},
    {"remove-tree"},
    {"mkdir"},
    {"move", true},
    {"symlink", true},
    {"link", true},
    {"chmod", false, edit_number::mode, false, true},
    {"touch", false, edit_number::none, false, true},
};
inline constexpr std::uint64_t ordered_bytes_max = 1'000'000;

/// Whether users may edit `path`: it must be below the root and outside the node's control directory.
inline bool is_edited_path(std::string_view path) {
    for (bool first = true;; first = false) {
        const std::string_view name = path.substr(0, path.find('/'));
        if (name.empty() || name == "." || name == ".." || (first && name == ".lockstep")) return false;
        if (name.size() == path.size()) return true;
        path.remove_prefix(name.size() + 1);
    }
}

}  // namespace lockstep::sim
