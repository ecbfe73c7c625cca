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
    copy,    ///< write the file's bytes to `to`, in place
    read,    ///< keep the file open for reading
    decay,   ///< the disk changes a bit, without an event or a timestamp
    map,     ///< overwrite the first bytes through a memory mapping
    detour,  ///< create the file while its top-level directory is outside the root for a moment
    // For these three, `to` says what to set (rights_edits.hpp).
    chown,
    setfacl,
    setfattr,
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
    bool opens = false;          ///< the edit opens the path, so it accepts "held DURATION"
    std::string_view example{};  ///< of `to`, if that is no path
};
inline constexpr edit_grammar edit_grammars[] = {
    {.name = ""},
    {.name = "write", .number = edit_number::bytes, .may_sync = true, .opens = true},
    {.name = "overwrite", .number = edit_number::bytes, .may_sync = true, .opens = true},
    {.name = "save", .number = edit_number::bytes, .may_sync = true, .opens = true},
    {.name = "append", .number = edit_number::bytes, .opens = true},
    {.name = "truncate", .number = edit_number::bytes, .opens = true},
    {.name = "rewrite"},
    {.name = "patch"},
    {.name = "remove"},
    {.name = "remove-tree"},
    {.name = "mkdir"},
    {.name = "move", .to = true},
    {.name = "symlink", .to = true},
    {.name = "link", .to = true},
    {.name = "chmod", .number = edit_number::mode, .opens = true},
    {.name = "touch", .opens = true},
    {.name = "copy", .to = true, .may_sync = true},
    {.name = "read", .opens = true},
    {.name = "decay"},
    {.name = "map", .opens = true},
    {.name = "detour", .opens = true},
    {.name = "chown", .to = true, .example = "ann:bob"},
    {.name = "setfacl", .to = true, .example = "u:ann:rw-"},
    {.name = "setfattr", .to = true, .example = "user.a=1"},
};
inline constexpr std::uint64_t ordered_bytes_max = 1'000'000;

/// Whether users may edit `path`: it must be below the root and outside the node's control directory.
/// The one exception lets a scenario remove the content files.
inline bool is_edited_path(std::string_view path) {
    if (path == ".lockstep/contents") return true;
    for (bool first = true;; first = false) {
        const std::string_view name = path.substr(0, path.find('/'));
        if (name.empty() || name == "." || name == ".." || (first && name == ".lockstep")) return false;
        if (name.size() == path.size()) return true;
        path.remove_prefix(name.size() + 1);
    }
}

}  // namespace lockstep::sim
