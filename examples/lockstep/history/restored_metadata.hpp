// Decides which mode, owner, ACLs and attributes a restore gives to a path: the old ones, as far as its node replicates
// them and it may set them. The rest is narrowed, so that the path lets nobody in whom the old version shut out.
#pragma once

#include "history_client.hpp"
#include "path_rights.hpp"

#include <lockstep/folder/mirror/local/account_book.hpp>
#include <lockstep/folder/mirror/local/missing_accounts.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <map>
#include <optional>
#include <string>

namespace program {

/// What a path is to get.
struct chosen_rights {
    path_rights first{};  ///< in this machine's numbers; its unknown parts are kept or inherited
    /// Holds with any group. It is for a user who may not give the group of `first`, or a disk that refuses its ACL.
    std::optional<path_rights> fallback{};
    lockstep::file_metadata in_cluster{};  ///< what the path will hand on to entries that arrive without an owner
    std::optional<path_rights> real{};     ///< what the node is to send, if `first` has stand-ins
    std::string refusal{};                 ///< why the path cannot be restored; or empty
};

class restored_metadata {
public:
    /// Call once the process has the rights with which it writes. `to` is the directory of --to, or empty.
    restored_metadata(node_connection& node, const std::string& to);

    /// Whether a restore of `wanted` would leave `present` as it is.
    bool is_same(const tree_item& present, const tree_item& wanted);
    /// `replaced` is the cluster's entry whose place the path takes, or null.
    chosen_rights choose(const std::string& path, const tree_item& wanted, const parent_directory& parent,
                         const tree_item* replaced);
    void note_fallback(const std::string& path, const chosen_rights& chosen);
    /// Names the parts that were wanted and left out, for the user. Empty if there are none.
    std::string left_out_text() const;

    /// These give rights whose accounts can be compared with each other.
    path_rights rights_of(const tree_item& item) const;
    /// A directory that cannot be read counts as `unreadable`.
    std::optional<path_rights> rights_on_disk(const std::string& directory, std::uint32_t unreadable);
    /// The directory that holds the topmost paths.
    const parent_directory& top() const { return top_; }

private:
    struct narrowed_paths {
        std::string first;
        std::uint64_t count = 0;
    };

    void compare_tops(const std::string& replicated, const std::string& to);
    chosen_rights with_accounts(const std::string& path, const path_rights& old, bool is_link);
    chosen_rights without_accounts(const std::string& path, const path_rights& old, const parent_directory& parent,
                                   const tree_item& wanted, const tree_item* replaced);
    chosen_rights with_present_accounts(const std::string& path, path_rights old, const tree_item& replaced);
    void note_narrowed(const std::string& path, const char* why);

    lockstep::os::posix_file_system files_;
    const std::string directory_;
    const bool is_copy_;                           ///< the command has --to
    const lockstep::folder::metadata_scope node_;  ///< what the node replicates
    lockstep::folder::metadata_scope scope_;       ///< the part of it that this process can restore in full
    lockstep::file_owner node_accounts_;
    lockstep::sync::detail::account_book<lockstep::os::posix_file_system> accounts_;
    parent_directory top_;
    /// With --to: the group of paths whose former group no node has sent, if they would inherit other rights.
    std::optional<lockstep::system_account> presumed_group_;

    lockstep::metadata_parts left_out_ = 0;
    bool lacks_past_ = false;
    lockstep::sync::missing_accounts missing_;        ///< whose stand-ins stay
    lockstep::sync::missing_accounts awaited_;        ///< whose names the node sends
    std::map<std::string, narrowed_paths> narrowed_;  ///< by reason
};

}  // namespace program
