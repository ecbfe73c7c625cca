// Narrows the mode of a path whose group or ACL stays on this node. Other nodes give the path their own group, and what
// it inherits there. So a group or an ACL entry that a user has chosen here counts as a missing account. Pure.
#pragma once

#include <lockstep/folder/mirror/local/missing_accounts.hpp>

#include <algorithm>
#include <cstdint>

namespace lockstep::sync::detail {

inline acl_entries listed_accounts(acl_entries list) {
    std::erase_if(list, [](const acl_entry& e) { return !e.has_account(); });
    return list;
}

/// What a new path gets in its directory, without anybody's choice.
struct usual_accounts {
    system_account group{};
    acl_entries listed{};

    /// `self` are the accounts of the node. Precondition: `parent` knows its owner and its ACLs.
    static usual_accounts in(const file_metadata& parent, const file_owner& self) {
        return {parent.acls->setgid ? parent.owner->group : self.group, listed_accounts(parent.acls->defaults)};
    }
};

/// The bits of `mode` that could let somebody in on another node who is shut out here. For example, 040 of the mode
/// 0640 with a chosen group. Precondition: `path` knows its owner and its ACLs.
inline std::uint32_t local_bits_of(std::uint32_t mode, const file_metadata& path, const usual_accounts& usual) {
    fitted_rights rights{mode, path};
    const acl_entries listed = listed_accounts(path.acls->access);
    for (const acl_entry& e : listed)
        if (!std::ranges::contains(usual.listed, e)) rights.missing.insert({kind_of(e), e.who});
    // An inherited entry that was taken away here returns elsewhere, and the group's bits decide whether it counts.
    const bool lacks_entry = !std::includes(listed.begin(), listed.end(), usual.listed.begin(), usual.listed.end());
    if (path.owner->group != usual.group || lacks_entry)
        rights.missing.insert({account_kind::group, path.owner->group});
    if (!rights.missing.empty()) narrow(rights);
    return mode & ~rights.mode;
}

}  // namespace lockstep::sync::detail
