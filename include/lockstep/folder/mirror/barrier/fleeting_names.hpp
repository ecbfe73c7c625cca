// Makes the removal of files durable that no scan has seen. A program may fsync a file and remove it at once. Nothing is
// proposed then, but a power failure after the next barrier must not bring the file back.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/watcher.hpp>
#include <lockstep/folder/mirror/local/directory_sync.hpp>

#include <cstddef>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class fleeting_names {
public:
    /// Only the latest directories are kept. The kernel writes the others back by itself.
    static constexpr std::size_t directories_max = 64;

    explicit fleeting_names(Context& context) : context_(context) {}

    void hinted(const hint& h) {
        if (!h.removed || context_.tracker.local().resolve(h.path)) return;
        std::string directory = sync::split_path(h.path).parent;
        std::erase(directories_, directory);
        if (directories_.size() == directories_max) directories_.erase(directories_.begin());
        directories_.push_back(std::move(directory));
    }

    /// May call `done` before it returns. A failed fsync stops the node instead.
    void make_durable(unique_function<void()> done) {
        if (directories_.empty() && syncs_ == 0) return done();
        unsynced_.insert(directories_.begin(), directories_.end());
        directories_.clear();
        ++syncs_;
        sync_all(unsynced_, std::move(done));
    }

private:
    void sync_all(const std::set<std::string>& paths, unique_function<void()> done) {
        offload(
            context_.rt, lane::files,
            [&fs = context_.fs, root = context_.root, paths] { return sync::sync_names(fs, root, paths); },
            alive_.guard([this, paths, done = std::move(done)](const result<>& synced) mutable {
                if (is_shortage(synced.error())) return retry_later(paths, std::move(done));
                --syncs_;
                for (const std::string& path : paths) unsynced_.erase(path);
                if (synced) done();
                else if (synced.error() != errc::halted) context_.reports.write_failed("a directory", synced.error());
            }));
    }

    void retry_later(const std::set<std::string>& paths, unique_function<void()> done) {
        auto retry = [this, paths, then = std::move(done)]() mutable { sync_all(paths, std::move(then)); };
        context_.rt.schedule(context_.now() + context_.options.retry_after, alive_.guard(std::move(retry)));
    }

    Context& context_;
    std::vector<std::string> directories_;  ///< the latest is last
    std::set<std::string> unsynced_;        ///< a later barrier syncs them too, since it may overtake a retry
    std::size_t syncs_ = 0;                 ///< in progress
    lifetime alive_;
};

}  // namespace lockstep::detail
