// Fsyncs users' large files outside the writer's batches. Such a call can take minutes, and all other edits wait for a
// batch. The kernel reports a failed write to one fsync only, so every error here stops the node.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/tree.hpp>
#include <lockstep/mirror/local/disk_types.hpp>
#include <lockstep/mirror/local/staging.hpp>

#include <map>
#include <string>
#include <utility>

namespace lockstep::detail {

enum class fsync_state : std::uint8_t { running, synced, missed };

/// Returns `missed` if the inode of `disk` cannot be opened at `path`. An error is that of the fsync. Blocking.
template <file_system FileSystem>
result<fsync_state> sync_users_file(FileSystem& fs, const sync::root_location& where, const std::string& path,
                                    const file_status& disk) {
    auto root = sync::open_root(fs, where);
    if (!root) return fsync_state::missed;
    const sync::split_path at(path);
    auto parent = fs.open_directory_at(root->root, at.parent);
    if (!parent) return fsync_state::missed;
    auto file = fs.open_file(*parent, at.name, open_mode::read, 0);
    if (!file) return fsync_state::missed;
    const auto now = fs.status(*file);
    if (!now || !sync::same_inode(*now, disk)) return fsync_state::missed;
    LOCKSTEP_TRY(fs.sync_file(*file));
    return fsync_state::synced;
}

/// `Context` is a mirror_context. `wanted` is the tree for which steps are planned. Runs on the event loop.
template <class Context>
class large_file_syncs {
public:
    static constexpr std::size_t head_starts_max = 16;

    /// `ended` is called whenever an fsync of request() ends.
    large_file_syncs(Context& context, unique_function<void(entry_id)> ended)
        : context_(context), ended_(std::move(ended)) {}

    /// Lets the disk write a file while it is read and sent. The fsync after its commit then has little to do.
    void give_head_start(const std::string& path, const file_status& disk) {
        if (!is_large(disk.size) || head_starts_ == head_starts_max) return;
        ++head_starts_;
        run(path, disk, [this](fsync_state) { --head_starts_; });
    }

    /// Whether the entry's steps must wait for a call of request(), or for an fsync. They wait for one attempt only. If
    /// that cannot open the file, the step finds out why.
    bool holds_back(entry_id id, const folder::tree& wanted) const {
        const sync::known_record file = context_.unconfirmed.contains(id) ? local_.find(id) : std::nullopt;
        if (!file || file->type != folder::entry_type::file || !is_large(file->size)) return false;
        const folder::entry* const e = wanted.find(id);
        if (!e || e->hash != file->hash || !local_.path_of(id)) return false;
        const attempt* const made = attempt_for(*file);
        return !made || made->what == fsync_state::running;
    }

    /// Starts the fsync that the entry's steps need. Returns true if `ended` will be called for the entry.
    bool request(entry_id id, const folder::tree& wanted) {
        if (context_.tracker.is_busy(id) || !holds_back(id, wanted)) return false;
        if (is_running(id)) return true;
        const sync::local_record file = *local_.find(id);
        attempts_[id] = {file, fsync_state::running};
        run(*local_.path_of(id), file.disk, [this, id](fsync_state end) {
            if (!context_.unconfirmed.contains(id)) attempts_.erase(id);
            else attempts_.at(id).what = end;
            ended_(id);
        });
        return true;
    }

    /// Whether the content that the step finds was fsynced after it was read.
    bool covers(const sync::disk_action& step) const {
        const attempt* const made = attempt_for(step.expected ? *step.expected : step.record);
        return made && made->what == fsync_state::synced;
    }

    /// Call when the entry needs no more steps.
    void forget(entry_id id) {
        if (!is_running(id)) attempts_.erase(id);
    }

private:
    struct attempt {
        sync::local_record file;
        fsync_state what = fsync_state::running;
    };

    bool is_large(std::uint64_t size) const noexcept {
        return size > context_.options.piece_bytes && size != sync::local_version_size;
    }
    bool is_running(entry_id id) const {
        return attempts_.contains(id) && attempts_.at(id).what == fsync_state::running;
    }

    /// Null if the file has changed since the last attempt began.
    const attempt* attempt_for(const sync::local_record& file) const {
        const auto at = attempts_.find(file.id);
        if (at == attempts_.end()) return nullptr;
        const sync::local_record& then = at->second.file;
        const bool is_same = then.content_version == file.content_version && then.hash == file.hash;
        return is_same && sync::same_state(then.disk, file.disk) ? &at->second : nullptr;
    }

    /// After an error, a later fsync would succeed although data is lost. So no `done` is called any more.
    void run(const std::string& path, const file_status& disk, unique_function<void(fsync_state)> done) {
        offload(
            context_.rt, side_lane::syncs,
            [&fs = context_.fs, root = context_.root, path, disk] { return sync_users_file(fs, root, path, disk); },
            alive_.guard([this, path, then = std::move(done)](const result<fsync_state>& synced) {
                if (has_failed_) return;
                if (synced) return then(*synced);
                has_failed_ = true;
                if (synced.error() != errc::halted) context_.reports.write_failed(path, synced.error());
            }));
    }

    Context& context_;
    const sync::local_tree& local_ = context_.tracker.local();
    unique_function<void(entry_id)> ended_;
    std::map<entry_id, attempt> attempts_;  ///< of entries in the writer's backlog
    std::size_t head_starts_ = 0;           ///< those that have not ended
    bool has_failed_ = false;
    lifetime alive_;
};

}  // namespace lockstep::detail
