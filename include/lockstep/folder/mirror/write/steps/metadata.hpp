// What the steps do for replicated metadata. Each function does nothing on a node that replicates none.
#pragma once

#include <lockstep/folder/mirror/write/steps/batch.hpp>

#include <concepts>

namespace lockstep::sync::detail {

/// Sets `step.wanted` and the record's `fit`, or fails the step. Call before anything is built or announced.
template <file_system FileSystem, class Journal>
void find_wanted_metadata(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    if constexpr (stores_metadata<FileSystem>) {
        // A node that has lost its option keeps narrowed rights, until the cluster has another mode for the path.
        local_record& record = step.action.record;
        if (step.action.expected && step.action.expected->mode != record.mode && !batch.request.scope.has_owners())
            record.fit = {};
        if (batch.request.scope.empty()) return;
        auto wanted = batch.metadata.wanted_by(step.action, step.outcome);
        if (wanted && step.action.is_trial) step.retry();
        else if (wanted) step.wanted = std::move(*wanted);
        else step.fail(wanted.error());
    }
}

/// The `seen` of a step's intent. A new file may still inherit the parts that the cluster does not know.
inline folder::shared_metadata announced_metadata(const disk_step& step) {
    const file_metadata& seen = *step.action.record.seen;
    if (step.action.what == disk_action::kind::set_attributes) return seen.with(step.wanted.known(), step.wanted);
    return seen.only(step.wanted.known());
}

/// For the step's new file while it is open.
template <file_system FileSystem, class Journal>
result<> give_metadata(disk_batch<FileSystem, Journal>& batch, disk_step& step, typename FileSystem::file& built) {
    if constexpr (stores_metadata<FileSystem>)
        if (!batch.request.scope.empty())
            LOCKSTEP_TRY(batch.metadata.give(built, step.action, step.wanted, mode_on_disk(step.action.record)));
    return {};
}

/// For the step's file, link or directory in staging. Updates `step.staged.disk`.
template <file_system FileSystem, class Journal>
result<attributes_given> give_metadata(disk_batch<FileSystem, Journal>& batch, disk_step& step) {
    if constexpr (stores_metadata<FileSystem>) {
        if (batch.request.scope.empty()) return attributes_given{};
        auto built = batch.fs.open_entry(*batch.staging, step.staged.name);
        if (!built) return built.error();
        const auto before = batch.fs.status(*built);
        if (!before) return before.error();
        auto given = batch.metadata.give(*built, step.action, step.wanted, before->mode);
        const auto after = batch.fs.status(*built);
        if (!after) return after.error();
        step.staged.disk = *after;
        return given;
    }
    return attributes_given{};
}

/// Takes change_metadata() back. If that fails, the node stops, and recovery finds the half-made step.
template <file_system FileSystem, class Journal, class Handle>
void undo_metadata(disk_batch<FileSystem, Journal>& batch, disk_step& step, Handle& opened) {
    if constexpr (stores_metadata<FileSystem>) {
        if (batch.request.scope.empty()) return;
        if constexpr (std::same_as<Handle, typename FileSystem::file>) {
            if (auto undone = batch.metadata.undo(opened, step.action); !undone)
                batch.stop(undone.error(), step.action.path);
        } else if (auto itself = batch.fs.open_entry(opened, "")) {
            undo_metadata(batch, step, *itself);
        } else {
            batch.stop(itself.error(), step.action.path);
        }
    }
}

/// Changes the metadata of an open file or directory in place. Returns the mode that it must get instead of `mode`.
/// Returns nothing if the step has ended.
template <file_system FileSystem, class Journal, class Handle>
std::optional<std::uint32_t> change_metadata(disk_batch<FileSystem, Journal>& batch, disk_step& step, Handle& opened,
                                             const file_status& present, std::uint32_t mode) {
    if constexpr (stores_metadata<FileSystem>) {
        if (batch.request.scope.empty()) return mode;
        if constexpr (std::same_as<Handle, typename FileSystem::file>) {
            const auto changed = batch.metadata.change(opened, step.action, step.wanted, present.mode, mode);
            if (changed) return *changed;
            undo_metadata(batch, step, opened);
            if (changed.error() == errc::would_block) step.retry();
            else step.fail(changed.error());
        } else if (auto itself = batch.fs.open_entry(opened, "")) {
            return change_metadata(batch, step, *itself, present, mode);
        } else {
            step.fail(itself.error());
        }
        return std::nullopt;
    }
    return mode;
}

}  // namespace lockstep::sync::detail
