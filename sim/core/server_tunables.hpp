// Which nodes have the options for servers, and which machines lack an account or refuse metadata.
#pragma once

#include <sim/disk/accounts.hpp>

#include <lockstep/folder/node/options.hpp>

#include <cstdint>

namespace lockstep::sim {

/// Whether a decimal digit is the machine's number.
inline bool lists(std::uint64_t digits, node_id machine) {
    while (digits != 0 && digits % 10 != machine.value) digits /= 10;
    return digits != 0;
}

/// Each number lists() machines.
struct server_tunables {
    std::uint64_t owners = 0, xattrs = 0;
    bool by_number = false;
    std::uint64_t late_accounts = 0, refusing_disks = 0;  ///< until the faults end
    std::uint64_t slow_lookups = 0;                       ///< likewise
    std::uint64_t disks_without_xattrs = 0;
    duration vanish_after{};  ///< for so long, the machines of `late_accounts` still have the account
    duration edits_apart{};   ///< if not 0: an edit is committed within this time, before the next one of its path
    /// Without `owners`: the disks tell a node of groups and ACLs, so that it narrows modes.
    bool local_accounts = false;

    bool any() const noexcept { return owners != 0 || xattrs != 0; }
    bool has_stand_ins() const noexcept { return (late_accounts != 0 || slow_lookups != 0) && !by_number; }

    void configure(node_options& o) const {
        if (lists(owners, o.id)) o.owners = by_number ? owner_matching::numbers : owner_matching::names;
        o.xattrs = lists(xattrs, o.id);
    }
    /// The parts that the node replicates, and that its disk stores.
    metadata_parts parts_of(node_id id) const {
        return (lists(owners, id) ? owner_part | acls_part : 0) |
               (lists(xattrs, id) && !lists(disks_without_xattrs, id) ? xattrs_part : 0);
    }
    machine_accounts accounts_of(node_id id, bool with_faults) const {
        return {.shift = by_number ? 0 : static_cast<std::uint32_t>(id.value),
                .lacks_account = with_faults && lists(late_accounts, id) && vanish_after == duration::zero(),
                .refuses_account = with_faults && lists(refusing_disks, id),
                .refuses_xattrs = lists(disks_without_xattrs, id),
                .is_slow = with_faults && lists(slow_lookups, id),
                .are_told = local_accounts && owners == 0};
    }
};

}  // namespace lockstep::sim
