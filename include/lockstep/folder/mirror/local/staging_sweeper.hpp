// Deletes files in staging that nothing refers to: those of a large removal, and those whose deletion has failed.
// Freeing blocks is the slowest part of a removal, so it runs beside the batches. A start deletes the remaining files.
// The files of an absent disk wait for its return. A draft is not deleted, but gets its name back (see discard_built()).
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
    /// Whether a file is still there because its disk was absent at the last try.
    bool waits_for(const std::string& volume) const noexcept { return absent_.contains(volume); }
    /// The volumes that were absent at the start. Only a start deletes the files that an earlier run has left there.
    const std::set<std::string>& uncleared_volumes() const noexcept { return uncleared_; }

    /// Precondition: no later file gets one of these names.
    void add(const std::string& volume, const std::vector<std::string>& names) {
        for (const std::string& name : names) waiting_.push_back({volume, name});
        if (!is_running_) sweep();
    }
    /// Call when the deletion of a file has failed. The precondition is that of add().
    void add_failed(const std::string& volume, const std::string& name) {
        is_stuck_ = is_stuck_ || !waits_for(volume);
        if (failed_.empty()) rt_.schedule(rt_.now() + retry_after, alive_.guard([this] { retry(); }));
        if (failed_.size() < waiting_max) failed_.push_back({volume, name});
    }
    /// Call with the result of a deletion elsewhere. After not_found, the file may lie on a disk that is absent.
    void add_unless_deleted(const std::string& volume, const std::string& name, const result<>& deleted) {
        if (is_transient(deleted.error())) add_failed(volume, name);
        else if (!deleted) add(volume, {name});
    }

private:
    struct file {
        std::string volume;
        std::string name;
    };

    struct remains {
        std::vector<std::string> names;  ///< those that are worth another try
        bool is_absent = false;
    };

    void retry() {
        for (const file& f : std::exchange(failed_, {})) add(f.volume, {f.name});
    }

    void sweep() {
        is_running_ = !waiting_.empty();
        if (!is_running_) {
            is_stuck_ = std::ranges::any_of(failed_, [this](const file& f) { return !waits_for(f.volume); });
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
            alive_.guard([this, volume, has_drafts](const remains& left) {
                if (left.is_absent) absent_.insert(volume);
                else absent_.erase(volume);
                for (const std::string& name : left.names) add_failed(volume, name);
                if (has_drafts && thin_) thin_->staging_changed();
                sweep();
            }));
    }

    /// Blocking.
    static remains remove(FileSystem& fs, const sync::root_location& where, const std::string& volume,
                          std::vector<std::string> names) {
        auto root = sync::open_root(fs, where);
        const error_code why =
            !root || volume.empty() ? root.error() : sync::open_top_of_volume(fs, *root, volume).error();
        if (why) return {std::move(names), /*is_absent=*/!is_transient(why)};
        auto staging = sync::open_staging(fs, *root, volume);
        std::erase_if(names, [&](const std::string& name) {
            return !(staging ? sync::discard_built(fs, *staging, name) : is_transient(staging.error()));
        });
        return {std::move(names)};
    }

    Runtime& rt_;
    FileSystem& fs_;
    const sync::root_location& root_;
    sync::thin_files* thin_;
    std::vector<file> waiting_;
    std::vector<file> failed_;
    std::set<std::string> uncleared_;
    std::set<std::string> absent_;
    bool is_running_ = false;
    bool is_stuck_ = false;
    lifetime alive_;
};

}  // namespace lockstep::detail
