// A directory as a plain map, and what a user's edits do to it. It shares no code with the library's trees.
#pragma once

#include <sim/disk/file_version.hpp>
#include <sim/disk/inode_rights.hpp>
#include <sim/folder/users/edit_order.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::sim::turns {

inline constexpr std::uint32_t new_file_mode = 0644, new_directory_mode = 0755;

enum class item_type : std::uint8_t { nothing, file, directory, link };

struct item {
    item_type type = item_type::nothing;
    std::string bytes{};        ///< of a file, or the target of a link
    std::uint32_t mode = 0;     ///< 0 for a link
    std::int64_t mtime_ns = 0;  ///< only of a file
    std::uint64_t id = 0;       ///< follows the item through moves and saves. No disk shows it, so it is not compared
    inode_metadata metadata{};
    bool is_synced = false;  ///< its user has called fsync for these bytes. Not compared either

    file_version version() const { return file_version::of(as_bytes(bytes), mtime_ns); }
    inode_rights rights() const { return {mode, metadata}; }
    bool exists() const noexcept { return type != item_type::nothing; }
    friend bool operator==(const item& a, const item& b) {
        return a.type == b.type && a.mode == b.mode && a.mtime_ns == b.mtime_ns && a.bytes == b.bytes &&
               a.metadata == b.metadata;
    }
};

/// By path, such as "d/a".
using plain_tree = std::map<std::string, item>;

/// Returns an item of the type `nothing` for a free path.
const item& item_at(const plain_tree& tree, const std::string& path);
/// Empty for a path at the top.
std::string parent_of(const std::string& path);
std::string name_of(const std::string& path);
bool is_at_or_below(std::string_view path, std::string_view top);
/// The file that `save` writes, and then renames to `path`.
std::string draft_of(const std::string& path);
/// For "d/a.conflict-n2-17.txt" and its hidden form, it returns "d/a.txt". Other paths stay as they are.
std::string original_of(const std::string& path);

/// Returns the tree after the edit, or nothing if it is impossible or changes nothing. `number` is not 0 and unique: it
/// makes the new bytes, and the id of a new item.
std::optional<plain_tree> edited(plain_tree tree, const edit_order& edit, std::uint64_t number, std::int64_t now_ns);

struct mismatch {
    std::string kind;  ///< such as "wrong mode"
    std::string text;  ///< the path, what was expected, and what was found
};
std::string to_text(const item& what);
mismatch mismatch_at(const std::string& path, const item& expected, const item& found);
std::optional<mismatch> first_mismatch(const plain_tree& expected, const plain_tree& found);
/// Like first_mismatch(), but `found` may have further paths.
std::optional<mismatch> first_loss(const plain_tree& expected, plain_tree found);

}  // namespace lockstep::sim::turns
