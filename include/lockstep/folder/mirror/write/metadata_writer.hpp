// Gives the files of one batch their committed owners, ACLs and attributes. Blocking: a part of the materialiser.
#pragma once

#include <lockstep/folder/mirror/local/account_book.hpp>
#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/mirror/local/file_sync.hpp>
#include <lockstep/folder/mirror/local/set_metadata.hpp>

#include <set>

namespace lockstep::sync::detail {

/// The members need stores_metadata. Each leaves in `action.record.seen` what the file has afterwards.
template <file_system FileSystem>
class metadata_writer {
public:
    using file = typename FileSystem::file;

    metadata_writer(FileSystem& fs, folder::metadata_scope scope)
        : fs_(fs), scope_(scope), accounts_(fs, scope.owners) {}

    /// The parts that a step must set, in this machine's numbers. If accounts are missing, sets `action.record.fit`.
    /// After an error, `outcome` names the account.
    result<file_metadata> wanted_by(disk_action& action, disk_outcome& outcome) {
        local_record& record = action.record;
        metadata_parts parts = parts_of(action);
        if (!scope_.has_owners()) return record.metadata->only(parts);
        auto fitted = fit(record, parts, outcome);
        // Owner, ACLs and mode are fitted together.
        if (fitted && !fitted->missing.empty() && (parts & rights_parts) != rights_parts)
            fitted = fit(record, parts | rights_parts, outcome);
        if (!fitted) return fitted.error();
        const shared_fit next({std::move(fitted->missing), record.mode & ~fitted->mode});
        if (next != last_fit_) last_fit_ = next;
        record.fit = last_fit_;
        record.has_outdated_rights = false;
        if (record.fit) fitted_.insert(record.id);
        return std::move(fitted->metadata);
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
        return sync_users_file(fs_, opened);
    }

private:
    static constexpr metadata_parts rights_parts = owner_part | acls_part;

    metadata_parts parts_of(const disk_action& action) const {
        if (action.what != disk_action::kind::set_attributes || !action.expected) return scope_.parts();
        metadata_parts parts = scope_.outdated(action.expected->metadata, action.record.metadata);
        if (action.expected->mode != action.record.mode) parts |= acls_part;
        if (action.expected->fit || fitted_.contains(action.entry)) parts |= rights_parts;
        return parts & scope_.parts();
    }

    result<fitted_rights> fit(const local_record& record, metadata_parts parts, disk_outcome& outcome) {
        // A number that this node has sent means this machine's account, even if that has got a name meanwhile.
        const auto match = [&, in_book = matches_of(accounts_)](account_kind kind, const system_account& who) {
            if (is_sent_bare_by(scope_.self, who)) return result<system_account>(system_account{who.number});
            auto found = in_book(kind, who);
            if (!found && found.error() != errc::unknown_account) outcome.account = accounts_.failed_at();
            return found;
        };
        return fit_rights(record.mode, record.metadata->only(parts), fs_.own_accounts(), match);
    }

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
    shared_fit last_fit_;        ///< lets a run of equal files share one value
    std::set<entry_id> fitted_;  ///< by this batch, so the `expected` of their later steps does not tell
};

}  // namespace lockstep::sync::detail
