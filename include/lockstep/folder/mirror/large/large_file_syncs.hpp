// Fsyncs users' large files on a lane of their own. Such a call can take minutes, and only the file's own proposal may
// wait for it. The kernel reports a failed write to one fsync only, so every error here stops the node.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>

#include <string>
#include <utility>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class large_file_syncs {
public:
    static constexpr std::size_t head_starts_max = 16;

    explicit large_file_syncs(Context& context) : context_(context) {}

    /// Lets the disk write a file while it is read and sent. The fsync after the read then has little to do.
    void give_head_start(const std::string& path, sync::inode_sync sync) {
        if (head_starts_ == head_starts_max) return;
        ++head_starts_;
        run(path, std::move(sync), [this] { --head_starts_; });
    }

    /// After an error, a later fsync would succeed although data is lost. So no `done` is called any more.
    void run(const std::string& path, sync::inode_sync sync, unique_function<void()> done) {
        offload(
            context_.rt, side_lane::syncs, [once = std::move(sync)]() mutable { return std::exchange(once, {})(); },
            alive_.guard([this, path, then = std::move(done)](const result<>& synced) {
                if (has_failed_) return;
                if (synced) return then();
                has_failed_ = true;
                if (synced.error() != errc::halted) context_.reports.write_failed(path, synced.error());
            }));
    }

private:
    Context& context_;
    std::size_t head_starts_ = 0;  ///< those that have not ended
    bool has_failed_ = false;
    lifetime alive_;
};

}  // namespace lockstep::detail
