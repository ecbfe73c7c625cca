// Gives the files of one batch their committed owners, ACLs and attributes. Blocking: a part of the materialiser.
#pragma once

#include <lockstep/folder/mirror/local/account_book.hpp>
#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/mirror/local/set_metadata.hpp>

namespace lockstep::sync::detail {

/// The members need stores_metadata. Each leaves in `action.record.seen` what the file has afterwards.
template <file_system FileSystem>
class metadata_writer {
public:
    using file = typename FileSystem::file;

    metadata_writer(FileSystem& fs, folder::metadata_scope scope)
        : fs_(fs), scope_(scope), accounts_(fs, scope.owners) {}

    /// The parts that a step must set, in this machine's numbers. After an error, `outcome` names the account.
    result<file_metadata> wanted_by(const disk_action& action, disk_outcome& outcome) {
        const folder::shared_metadata& committed = action.record.metadata;
        const bool is_in_place = action.what == disk_action::kind::set_attributes && action.expected;
        metadata_parts parts = is_in_place ? scope_.outdated(action.expected->metadata, committed) : scope_.parts();
        if (is_in_place && action.expected->mode != action.record.mode) parts |= scope_.parts() & acls_part;
        auto wanted = accounts_.for_disk(committed->only(parts));
        if (!wanted) outcome.account = accounts_.failed_at();
        return wanted;
    }

    /// For a file in staging that has `mode`. Returns whether it has changed.
    result<attributes_given> give(file& staged, disk_action& action, const file_metadata& wanted, std::uint32_t mode) {
        auto present = fs_.read_metadata(staged, scope_.parts());
        if (!present) return present.error();
        const disk_rights from{mode, std::move(*present)};
        auto stored = set_metadata(fs_, staged, from, goal(action, from, mode, wanted));
        if (!stored) return stored.error();
        action.record.seen = std::move(*stored);
        return attributes_given{.changed = *action.record.seen != from.metadata};
    }

    /// For a file in place that has `present_mode`. Returns the mode that goes with the new metadata. Fails with
    /// would_block if a user has changed the metadata. Call undo() after any other error of the step.
    result<std::uint32_t> change(file& opened, disk_action& action, const file_metadata& wanted,
                                 std::uint32_t present_mode, std::uint32_t mode) {
        before_.reset();
        auto present = fs_.read_metadata(opened, scope_.parts());
        if (!present) return present.error();
        const file_metadata& seen = *action.expected->seen;
        if (present->differences(seen) != 0) return make_error_code(errc::would_block);
        before_ = disk_rights{present_mode, std::move(*present)};
        const disk_rights to = goal(action, *before_, mode, wanted);
        const auto stored = set_metadata(fs_, opened, *before_, to);
        if (!stored) return stored.error();
        action.record.seen = stored->only(seen.known() | wanted.known());
        return to.mode;
    }

    /// Takes the last change() back, since a scan would take half a step for a user's edit.
    result<> undo(file& opened, const disk_action& action) {
        if (!before_) return {};
        const auto now = read_rights(fs_, opened, scope_.parts());
        if (!now) return now.error();
        LOCKSTEP_TRY(
            set_metadata(fs_, opened, *now, rights_after(*now, type_of(action), before_->mode, before_->metadata)));
        return fs_.sync_file(opened);
    }

private:
    static file_type type_of(const disk_action& action) noexcept {
        return action.record.type == folder::entry_type::directory ? file_type::directory : file_type::regular;
    }

    /// An attribute that is too large here stays, unless the cluster has a newer value for it.
    static disk_rights goal(const disk_action& action, const disk_rights& from, std::uint32_t mode,
                            const file_metadata& wanted) {
        disk_rights to = rights_after(from, type_of(action), mode, wanted);
        if (!to.metadata.xattrs || !action.expected || !action.expected->metadata->xattrs) return to;
        const file_xattrs& old = *action.expected->metadata->xattrs;
        std::erase_if(*to.metadata.xattrs, [&](const auto& one) {
            return from.metadata.is_oversized(one.first) && old.contains(one.first) && old.at(one.first) == one.second;
        });
        return to;
    }

    FileSystem& fs_;
    folder::metadata_scope scope_;
    account_book<FileSystem> accounts_;
    std::optional<disk_rights> before_;
};

}  // namespace lockstep::sync::detail
