// Keeps a directory closed while a node takes the cluster's files. Its local rights may be all that protects the files
// that were there before. So it gets a wider mode, or another owner, group or ACL, only after they have left, or have
// their own new rights. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/tree/move_order.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <cstdint>
#include <map>

namespace lockstep::sync::detail {

/// For the steps of one plan. Lifetime: the trees must outlive this object.
class shielded_files {
public:
    shielded_files(const local_tree& local, const folder::tree& committed, folder::metadata_scope scope)
        : local_(local), committed_(committed), scope_(scope) {}

    /// Call for each step, in order. Takes from it what would open a directory too early. Returns false if nothing is
    /// left of the step.
    bool restrain(disk_action& step) {
        if (step.record.type != folder::entry_type::directory || !step.expected) return true;
        const bool sets_rights = step.what == disk_action::kind::set_attributes;
        local_record& old = *step.expected;
        if (const auto held = held_.find(step.entry); held != held_.end()) {
            give(old, held->second);
            give(step.record, held->second);
            return !sets_rights;
        }
        if (!sets_rights) return true;
        if (!has_other_accounts(old, step.record))
            return folder::detail::wider_for_others(step.record.mode, old.mode) == 0 || !shields_files(step.entry);
        if (!shields_files(step.entry)) return true;

        const std::uint32_t mode = mode_for_both(old, step.record);
        give(step.record, held_[step.entry] = {mode, folder::edited(old.metadata, mode)});
        return mode != old.mode;
    }

private:
    struct rights {
        std::uint32_t mode = 0;
        folder::shared_metadata metadata;
    };

    static void give(local_record& record, const rights& given) {
        record.mode = given.mode;
        record.metadata = given.metadata;
    }

    /// The cluster's files arrive while the directory has its old group and ACL. So these accounts keep only the rights
    /// that everybody has, before and after.
    static std::uint32_t mode_for_both(const local_record& old, const local_record& next) {
        const std::uint32_t both = old.mode & next.mode;
        const bool may_deny = next.metadata->acls && !next.metadata->acls->access.empty();
        const std::uint32_t everybody = may_deny ? 0 : both & (both >> 3) & 07;
        return (old.mode & ~077u) | (next.mode & folder::sticky_bit) | everybody << 3 | everybody;
    }

    template <class Entry>
    bool has_other_accounts(const local_record& here, const Entry& wanted) const {
        return (scope_.outdated(here.metadata, wanted.metadata) & ~xattrs_part) != 0;
    }

    /// Whether others could use something below the directory that the committed tree does not give them.
    bool shields_files(entry_id directory) const {
        return std::ranges::any_of(local_.children(directory), [this](entry_id id) {
            const local_record here = *local_.find(id);
            const folder::entry* const wanted = committed_.find(id);
            const bool is_directory = here.type == folder::entry_type::directory;
            if (!wanted) return !is_directory || shields_files(id);
            if (is_local_version(here)) return true;
            if (here.type == folder::entry_type::symlink) return false;
            return folder::detail::wider_for_others(here.mode, wanted->mode) != 0 ||
                   has_other_accounts(here, *wanted) || (is_directory && shields_files(id));
        });
    }

    const local_tree& local_;
    const folder::tree& committed_;
    folder::metadata_scope scope_;
    std::map<entry_id, rights> held_;  ///< the directories that keep their accounts, with their rights after the plan
};

}  // namespace lockstep::sync::detail
