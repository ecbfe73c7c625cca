// The metadata of a file: its owner, its ACLs and its attributes `user.*`. Mode and mtime are not part of it.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep {

/// How a node matches the users and groups of other nodes with its own.
enum class owner_matching : std::uint8_t { off, names, numbers };

constexpr const char* to_string(owner_matching how) noexcept {
    return how == owner_matching::off ? "off" : how == owner_matching::names ? "names" : "numbers";
}

enum class account_kind : std::uint8_t { user, group };

/// A user or a group.
struct system_account {
    std::uint32_t number = 0;
    /// Empty if it has none, and in all calls of a file system. In the replicated tree, see also folder::has_name().
    std::string name{};
    friend auto operator<=>(const system_account&, const system_account&) = default;
};

struct file_owner {
    system_account user{};
    system_account group{};
    friend bool operator==(const file_owner&, const file_owner&) = default;
};

/// The numbers are those of Linux.
enum class acl_tag : std::uint8_t { owner = 1, user = 2, owning_group = 4, group = 8, mask = 16, others = 32 };

struct acl_entry {
    acl_tag tag = acl_tag::owner;
    system_account who{};     ///< only for `user` and `group`
    std::uint8_t rights = 0;  ///< rwx
    bool has_account() const noexcept { return tag == acl_tag::user || tag == acl_tag::group; }
    friend auto operator<=>(const acl_entry&, const acl_entry&) = default;
};

/// Sorted.
using acl_entries = std::vector<acl_entry>;

enum class acl_kind : std::uint8_t { access, defaults };

struct file_acls {
    acl_entries access{};    ///< without `owner` and `others`, which the mode has; empty if the mode says all
    acl_entries defaults{};  ///< only of a directory
    bool setgid = false;     ///< only of a directory
    friend bool operator==(const file_acls&, const file_acls&) = default;
};

using file_xattrs = std::map<std::string, std::string>;

/// Limits the sum of xattr_bytes() of one file.
inline constexpr std::size_t xattrs_bytes_max = 64 << 10;

constexpr std::size_t xattr_bytes(std::string_view name, std::size_t value_bytes) noexcept {
    return 8 + name.size() + value_bytes;
}

/// Other attributes grant privileges, or describe an inode.
constexpr bool is_replicated_xattr(std::string_view name) noexcept {
    return name.starts_with("user.") && name != "user." && !name.starts_with("user.overlay.") && name.size() <= 255 &&
           !name.contains('\0');
}

/// A set of the three parts of file_metadata.
using metadata_parts = unsigned;
inline constexpr metadata_parts owner_part = 1, acls_part = 2, xattrs_part = 4, all_metadata_parts = 7;

/// An absent part is unknown.
struct file_metadata {
    std::optional<file_owner> owner{};
    std::optional<file_acls> acls{};
    std::optional<file_xattrs> xattrs{};
    std::vector<std::string> oversized{};  ///< only on a disk: the attributes beyond xattrs_bytes_max, sorted

    metadata_parts known() const noexcept {
        return (owner ? owner_part : 0) | (acls ? acls_part : 0) | (xattrs ? xattrs_part : 0);
    }
    bool is_oversized(const std::string& name) const { return std::ranges::binary_search(oversized, name); }

    /// The parts that both know, and that differ.
    metadata_parts differences(const file_metadata& other) const {
        return known() & other.known() &
               ((owner != other.owner ? owner_part : 0) | (acls != other.acls ? acls_part : 0) |
                (xattrs != other.xattrs ? xattrs_part : 0));
    }

    /// A copy that has these parts from `other`.
    file_metadata with(metadata_parts parts, const file_metadata& other) const {
        const auto source = [&](metadata_parts part) { return (parts & part) != 0 ? &other : this; };
        return {source(owner_part)->owner, source(acls_part)->acls, source(xattrs_part)->xattrs,
                source(xattrs_part)->oversized};
    }
    file_metadata only(metadata_parts parts) const { return with(~parts, {}); }

    /// Calls change(account_kind, system_account&) for each user and group, and sorts the ACLs again.
    template <class Change>
    void change_accounts(Change change) {
        if (owner) {
            change(account_kind::user, owner->user);
            change(account_kind::group, owner->group);
        }
        if (!acls) return;
        for (acl_entries* const list : {&acls->access, &acls->defaults}) {
            for (acl_entry& e : *list)
                if (e.has_account()) change(e.tag == acl_tag::user ? account_kind::user : account_kind::group, e.who);
            std::sort(list->begin(), list->end());
        }
    }

    friend bool operator==(const file_metadata&, const file_metadata&) = default;
};

}  // namespace lockstep
