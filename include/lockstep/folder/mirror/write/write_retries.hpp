// Decides when the writer tries an entry again whose step could not be done: after a short pause if something else must
// happen first, with a back-off if the disk refused it, and at once under a temporary name if its name is taken.
// Does no I/O.
//
// A batch that has failed is not planned again unchanged. So the entries that have put its steps there wait as well,
// such as a directory whose first 256 files cannot be removed. What fails twice goes to the end of the backlog.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>
#include <lockstep/folder/mirror/write/backlog.hpp>
#include <lockstep/folder/mirror/write/taken_names.hpp>
#include <lockstep/folder/mirror/write/unwritable.hpp>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop. Lifetime: the arguments must outlive this object.
template <class Context>
class write_retries {
public:
    write_retries(Context& context, sync::backlog& backlog, unwritable_paths& unwritable, taken_names& names)
        : context_(context), backlog_(backlog), unwritable_(unwritable), names_(names) {}

    /// Makes the deferred entries ready no later than `at`.
    void retry_by(time_point at) { retry_at_ = std::min(retry_at_, at); }

    /// Call for each plan, with folder::plan::interrupted.
    void planned(std::vector<entry_id> interrupted) {
        ++batch_;
        interrupted_ = std::move(interrupted);
    }
    /// Call if the batch has only the first steps that the entry needs, although the plan had all.
    void interrupt(entry_id entry) { interrupted_.push_back(entry); }

    /// Call for a step that is left out of its batch.
    void defer(const sync::disk_action& action) {
        context_.unconfirmed.add_again(action);
        defer(action.entry);
        for (const entry_id id : interrupted_) defer(id);
    }

    /// Call for a step that has found the disk changed, or that depends on a step that has failed.
    void defer_failed(const sync::disk_action& action) {
        defer(action);
        tried_in_vain(action.entry);
    }

    /// `account` is the one that could not be looked up, if that was the reason.
    void cannot_write(entry_id entry, const std::string& path, error_code why, const std::string& account) {
        const bool is_on_root = sync::volume_of(context_.tracker.local(), path).empty();
        if (auto said = unwritable_.add(entry, path, why, is_on_root, account)) context_.node.observe(std::move(*said));
        tried_in_vain(entry);
        backlog_.failed(entry);
        backlog_.suspend(entry);
        if (write_again_at_ == never) write_again_at_ = context_.now() + unwritable_.next_pause() * retry_after();
    }

    /// Gives the entry a temporary name, because this file system equates its name with another file's (`A` and `a`).
    /// Returns false if the cluster has removed the entry, or if too many temporary names were taken as well.
    bool rename_for_now(const sync::disk_action& action, const sync::disk_outcome& outcome) {
        const folder::entry* const wanted = context_.committed.find(action.entry);
        if (!wanted) return false;
        const sync::local_tree& local = context_.tracker.local();
        const auto other = outcome.taken_by ? local.find_inode(*outcome.taken_by, wanted->where.parent) : std::nullopt;
        const bool is_known = other && !other->parked && other->where.parent == wanted->where.parent &&
                              sync::may_be_one_name(other->where.name, wanted->where.name);
        const bool is_new = !names_.contains(wanted->id);
        if (!names_.add(*wanted, is_known ? other->where.name : std::string{})) return false;
        if (is_new && names_.size() <= unwritable_paths::named_max)
            context_.node.observe({report::level::error, context_.committed.path_of(wanted->id).value_or("") +
                                                             ": cannot be written: " + outcome.error.message()});
        if (!is_known && write_again_at_ == never)
            write_again_at_ = context_.now() + unwritable_paths::pause_max * retry_after();
        context_.unconfirmed.add_again(action);
        plan_again(wanted->id);
        return true;
    }

    /// Makes the unwritable entries ready without waiting for the back-off.
    void end_back_off() {
        write_again_at_ = context_.now();
        wake(write_again_at_);
    }

    time_point next_due() const { return std::min(retry_at_, write_again_at_); }
    void wake(time_point now) {
        if (retry_at_ <= now) {
            retry_at_ = never;
            backlog_.ready_all();
        }
        if (write_again_at_ <= now) {
            write_again_at_ = never;
            names_.free_unknown([this](entry_id id) { plan_again(id); });
            for (const auto& [id, trouble] : unwritable_.items()) plan_again(id);
        }
    }

private:
    duration retry_after() const { return context_.options.retry_after; }
    void defer(entry_id id) {
        backlog_.defer(id);
        retry_by(context_.now() + retry_after());
    }
    void tried_in_vain(entry_id entry) {
        const log_index next = context_.committed_index + 1;
        backlog_.tried_in_vain(entry, batch_, next);
        for (const entry_id id : std::exchange(interrupted_, {})) {
            defer(id);
            backlog_.tried_in_vain(id, batch_, next);
        }
    }
    void plan_again(entry_id id) { backlog_.add(id, context_.committed_index); }

    Context& context_;
    sync::backlog& backlog_;
    unwritable_paths& unwritable_;
    taken_names& names_;
    std::uint64_t batch_ = 1;            ///< the number of the latest plan
    std::vector<entry_id> interrupted_;  ///< by the limits of that plan
    time_point retry_at_ = never;        ///< for the deferred entries
    time_point write_again_at_ = never;  ///< for the unwritable ones
};

}  // namespace lockstep::detail
