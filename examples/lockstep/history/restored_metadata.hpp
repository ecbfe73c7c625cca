// Decides which owners, ACLs and attributes a restore brings back: those that its node replicates and it may set.
#pragma once

#include "history_client.hpp"

#include <lockstep/folder/mirror/local/account_book.hpp>
#include <lockstep/os/posix_file_system.hpp>

namespace program {

class restored_metadata {
public:
    /// Call once the process has the rights with which it writes.
    explicit restored_metadata(node_connection& node);

    /// Whether a restore of `wanted` would leave `present` as it is.
    bool is_same(const tree_item& present, const tree_item& wanted);
    /// The parts to set, in this machine's numbers. After an error, failed_at() names the account.
    lockstep::result<lockstep::file_metadata> for_disk(const tree_item& wanted);
    const std::string& failed_at() const { return accounts_.failed_at(); }
    /// Names the parts that were wanted and left out, for the user. Empty if there are none.
    std::string left_out_text() const;

private:
    lockstep::os::posix_file_system files_;
    lockstep::folder::metadata_scope scope_;
    lockstep::sync::detail::account_book<lockstep::os::posix_file_system> accounts_;
    lockstep::metadata_parts left_out_ = 0;
    bool lacks_past_ = false;
};

}  // namespace program
