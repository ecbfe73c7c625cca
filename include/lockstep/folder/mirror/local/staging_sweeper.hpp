// Deletes files in staging that nothing refers to: those of a large removal, and those whose deletion has failed.
// Freeing blocks is the slowest part of a removal, so it runs beside the batches. A start deletes the remaining files.
// A draft is not deleted, but gets its name back (see discard_built()).
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/mirror/local/thin_files.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// Runs on the event loop.
template <runtime Runtime, file_system FileSystem>
class staging_sweeper {
public:
    /// Beyond this number, batches delete their old files themselves, and a failed deletion is not repeated.
    static constexpr std::size_t waiting_max = 1 << 14;
    /// Large files share the lane, and wait for one job.
    static constexpr std::size_t job_files_max = 32;
    static constexpr duration retry_after = std::chrono::seconds(1);

    /// `thin` is told of the drafts that return. It may be null.
    staging_sweeper(Runtime& rt, FileSystem& fs, const sync::root_location& root, sync::thin_files* thin = nullptr)
        : rt_(rt), fs_(fs), root_(root), thin_(thin) {}

    /// Takes over from recovery: the files that it could not delete, by volume, and the volumes that were absent.
    void start(const std::map<std::string, std::vector<std::string>>& undeleted, std::set<std::string> absent) {
        uncleared_ = std::move(absent);
        for (const auto& [volume, names] : undeleted) add(volume, names);
    }

    /// A mounted volume may be removed once its batch has ended, so only the root's volume takes a large removal.
    bool has_room(const std::string& volume) const noexcept { return volume.empty() && waiting_.size() < waiting_max; }
    bool idle() const noexcept { return !is_running_; }
    /// Whether a file is still there because its deletion has failed.
    bool is_stuck() const noexcept { return is_stuck_; }
    /// The volumes that were absent at the start. Only a start deletes the files that an earlier run has left there.
    const std::set<std::string>& uncleared_volumes() const noexcept { return uncleared_; }

    /// Precondition: no later file gets one of these names.
    void add(const std::string& volume, const std::vector<std::string>& names) {
        for (const std::string& name : names) waiting_.push_back({volume, name});
        if (!is_running_) sweep();
    }
    /// Call when the deletion of a file has failed. The precondition is that of add().
    void add_failed(const std::string& volume, const std::string& name) {
        is_stuck_ = true;
        if (failed_.empty()) rt_.schedule(rt_.now() + retry_after, alive_.guard([this] { retry(); }));
        if (failed_.size() < waiting_max) failed_.push_back({volume, name});
    }

private:
    struct file {
        std::string volume;
        std::string name;
    };

    void retry() {
        for (const file& f : std::exchange(failed_, {})) add(f.volume, {f.name});
    }

    void sweep() {
        is_running_ = !waiting_.empty();
        if (!is_running_) {
            is_stuck_ = !failed_.empty();
            return;
        }
        const std::string volume = waiting_.back().volume;
        std::vector<std::string> names;
        for (; !waiting_.empty() && waiting_.back().volume == volume && names.size() < job_files_max;
             waiting_.pop_back())
            names.push_back(std::move(waiting_.back().name));
        const bool has_drafts =
            std::ranges::any_of(names, [](const std::string& name) { return !sync::draft_named_in(name).empty(); });
        lockstep::offload(
            rt_, lane::large, [&fs = fs_, root = root_, volume, names] { return remove(fs, root, volume, names); },
            alive_.guard([this, volume, has_drafts](const std::vector<std::string>& left) {
                for (const std::string& name : left) add_failed(volume, name);
                if (has_drafts && thin_) thin_->staging_changed();
                sweep();
            }));
    }

    /// Returns the names that are worth another try. Blocking.
    static std::vector<std::string> remove(FileSystem& fs, const sync::root_location& where, const std::string& volume,
                                           const std::vector<std::string>& names) {
        auto root = sync::open_root(fs, where);
        auto staging = root ? sync::open_staging(fs, *root, volume) : root.error();
        std::vector<std::string> left;
        for (const std::string& name : names) {
            const bool is_left = staging ? sync::discard_built(fs, *staging, name) : is_transient(staging.error());
            if (is_left) left.push_back(name);
        }
        return left;
    }

    Runtime& rt_;
    FileSystem& fs_;
    const sync::root_location& root_;
    sync::thin_files* thin_;
    std::vector<file> waiting_;
    std::vector<file> failed_;
    std::set<std::string> uncleared_;
    bool is_running_ = false;
    bool is_stuck_ = false;
    lifetime alive_;
};

}  // namespace lockstep::detail
