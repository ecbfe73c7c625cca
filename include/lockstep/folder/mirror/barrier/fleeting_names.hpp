// Makes the removal of files durable that no scan has seen. A program may fsync a file and remove it at once. Nothing is
// proposed then, but a power failure after the next barrier must not bring the file back. The same holds for rights that
// a directory had only between two scans.
//
// So a barrier syncs the directories that the watcher has reported, and those in which it has reported the removal of an
// unknown name. Such events are missing after a start, after an overflow and while the watcher polls. Then it syncs each
// directory whose ctime has changed since the last such pass, which after a start is all of them.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/watcher.hpp>
#include <lockstep/folder/mirror/edits/edit_syncs.hpp>
#include <lockstep/folder/mirror/local/time_grain.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// The ctimes at which directories were synced. The root is `root_entry`.
using synced_ctimes = std::map<entry_id, std::int64_t>;

/// Adds each known directory to `syncs` whose ctime is not the one in `before`. Returns the ctimes that are durable after
/// these syncs. Blocking.
template <file_system FileSystem>
result<synced_ctimes> add_changed_directories(FileSystem& fs, const sync::root_location& where,
                                              const sync::local_tree& local, const synced_ctimes& before,
                                              sync::edit_syncs& syncs) {
    auto root = sync::open_root(fs, where);
    if (!root) return make_error_code(root.error() == errc::halted ? errc::halted : errc::would_block);
    std::vector<entry_id> directories{root_entry};
    local.for_each([&](const sync::local_record& record) {
        if (record.type == folder::entry_type::directory) directories.push_back(record.id);
    });
    synced_ctimes after;
    for (const entry_id id : directories) {
        const auto path = id == root_entry ? std::optional(std::string()) : local.path_of(id);
        if (!path) continue;
        auto opened = fs.open_directory_at(root->root, *path);
        const auto now = opened ? fs.status(*opened) : result<file_status>(opened.error());
        if (is_shortage(now.error()) || now.error() == errc::halted) return now.error();
        // The directory has moved since the scan, a mount hides it, or the scan has reported it as unreadable.
        if (!now || (id != root_entry && !sync::same_inode(*now, local.find(id)->disk))) continue;
        const auto synced = before.find(id);
        if (synced == before.end() || synced->second != now->ctime_ns) syncs.directories.emplace(*path, *now);
        if (sync::stamps_reveal_writes(*now, fs.clock_ns(), sync::scan_request{}.racy_ns)) after[id] = now->ctime_ns;
    }
    return after;
}

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class fleeting_names {
public:
    /// Further directories count as lost events.
    static constexpr std::size_t directories_max = 1024;

    /// `woken` is called after syncs for which barriers have waited.
    fleeting_names(Context& context, unique_function<void()> woken) : context_(context), woken_(std::move(woken)) {}

    void hinted(const hint& h) {
        if (h.what == hint::kind::everything) lacks_events_ = true;
        const sync::known_record known = context_.tracker.local().find_path(h.path);
        if (h.removed && !known) add(sync::split_path(h.path).parent);
        else if (!h.removed && known && known->type == folder::entry_type::directory) add(h.path);
    }

    /// Call once the barrier's scans have ended, so that the local tree has the directories at their present paths. May
    /// call `done` before it returns. A failed fsync stops the node instead.
    void make_durable(unique_function<void()> done) {
        waiting_.push_back(std::move(done));
        if (!is_syncing_) begin();
    }

private:
    struct sync_round {
        sync::edit_syncs hinted;
        bool checks_all = false;
        std::vector<unique_function<void()>> waiting;
    };

    void add(std::string directory) {
        if (directories_.size() == directories_max) lacks_events_ = true;
        else directories_.insert(std::move(directory));
    }

    void begin() {
        sync_round next{{}, std::exchange(lacks_events_, false), std::exchange(waiting_, {})};
        for (const std::string& path : std::exchange(directories_, {})) {
            const sync::known_record known = context_.tracker.local().find_path(path);
            next.hinted.directories.emplace(path, known ? known->disk : file_status{});
        }
        is_syncing_ = true;
        if (next.checks_all || !next.hinted.empty()) run(std::move(next));
        else end(next);
    }

    void run(sync_round r) {
        auto job = [&fs = context_.fs, root = context_.root, local = context_.tracker.local(), syncs = r.hinted,
                    checks_all = r.checks_all, ctimes = ctimes_]() mutable -> result<> {
            auto next = checks_all ? add_changed_directories(fs, root, local, *ctimes, syncs) : synced_ctimes();
            if (!next) return next.error();
            LOCKSTEP_TRY(sync::sync_edits(fs, root, syncs));
            if (checks_all) *ctimes = std::move(*next);
            return {};
        };
        auto ended = [this, same = std::move(r)](const result<>& synced) mutable {
            if (synced.error() == errc::halted) return;
            if (sync::must_sync_again(synced.error())) return retry_later(std::move(same));
            if (!synced) return context_.reports.write_failed("a directory", synced.error());
            end(same);
            woken_();
        };
        offload(context_.rt, lane::files, std::move(job), alive_.guard(std::move(ended)));
    }

    void retry_later(sync_round r) {
        auto retry = [this, again = std::move(r)]() mutable { run(std::move(again)); };
        context_.rt.schedule(context_.now() + context_.options.retry_after, alive_.guard(std::move(retry)));
    }

    void end(sync_round& r) {
        for (auto& done : r.waiting) done();
        is_syncing_ = false;
        if (!waiting_.empty()) begin();
    }

    Context& context_;
    unique_function<void()> woken_;
    std::set<std::string> directories_;
    bool lacks_events_ = true;
    bool is_syncing_ = false;
    std::vector<unique_function<void()>> waiting_;  ///< for the next round
    /// Only the running job uses them.
    std::shared_ptr<synced_ctimes> ctimes_ = std::make_shared<synced_ctimes>();
    lifetime alive_;
};

}  // namespace lockstep::detail
