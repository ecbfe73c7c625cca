// Deletes the old files that a large removal has left in staging. Freeing their blocks is the slowest part of a removal,
// so it runs beside the batches. After a crash or an error, the next start deletes the remaining files.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/mirror/local/root.hpp>
#include <lockstep/mirror/local/volumes.hpp>

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class staging_sweeper {
public:
    /// Beyond this number, batches delete their old files themselves.
    static constexpr std::size_t waiting_max = 1 << 14;
    /// Large files share the lane, and wait for one job.
    static constexpr std::ptrdiff_t job_files_max = 32;

    explicit staging_sweeper(Context& context) : context_(context) {}
    staging_sweeper(const staging_sweeper&) = delete;
    staging_sweeper& operator=(const staging_sweeper&) = delete;

    /// A mounted volume may be removed once its batch has ended, so only the root's volume is swept.
    bool has_room(const std::string& volume) const noexcept { return volume.empty() && waiting_.size() < waiting_max; }
    bool idle() const noexcept { return !is_running_; }

    void add(const std::vector<std::string>& names) {
        waiting_.insert(waiting_.end(), names.begin(), names.end());
        if (!is_running_) sweep();
    }

private:
    void sweep() {
        is_running_ = !waiting_.empty();
        if (!is_running_) return;
        const auto first = waiting_.end() - std::min(job_files_max, std::ssize(waiting_));
        std::vector<std::string> names(first, waiting_.end());
        waiting_.erase(first, waiting_.end());
        context_.rt.offload(
            lane::large,
            [&fs = context_.fs, root = context_.root, names = std::move(names)] { remove(fs, root, names); },
            alive_.guard([this] { sweep(); }));
    }

    static void remove(typename Context::file_system_type& fs, const sync::root_location& where,
                       const std::vector<std::string>& names) {
        auto root = sync::open_root(fs, where);
        if (!root) return;
        auto staging = sync::open_staging(fs, *root, {});
        if (!staging) return;
        for (const std::string& name : names) (void)fs.remove_file(*staging, name);
    }

    Context& context_;
    std::vector<std::string> waiting_;
    bool is_running_ = false;
    lifetime alive_;
};

}  // namespace lockstep::detail
