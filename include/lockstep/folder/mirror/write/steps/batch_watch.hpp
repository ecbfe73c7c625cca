// Spares the second read of the files that a batch puts in place. A user's write in the clock tick of a rename need
// not change the timestamps, so such a file is normally hashed again. One watch for the whole batch can rule that write
// out. Huge files have a watch each, which also tolerates readers (placement_watch.hpp). Blocking.
#pragma once

#include <lockstep/folder/mirror/local/placement_watch.hpp>
#include <lockstep/folder/mirror/write/steps/batch.hpp>

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync::detail {

template <class FileSystem>
class batch_watch {
public:
    void begin(FileSystem&, typename FileSystem::directory&, std::span<disk_step>) {}
    void trust_untouched(FileSystem&) {}
};

template <watches_files FileSystem>
class batch_watch<FileSystem> {
public:
    /// Call while the new files are in staging. Lifetime: the steps must outlive this object.
    void begin(FileSystem& fs, typename FileSystem::directory& staging, std::span<disk_step> steps) {
        std::vector<std::string> names;
        for (disk_step& step : steps) {
            const file_status& built = step.staged.disk;
            if (!step.is_done() || built.type != file_type::regular || built.size >= watched_bytes_min) continue;
            names.push_back(step.staged.name);
            outcomes_.push_back(&step.outcome);
        }
        if (auto begun = fs.watch_files(staging, names)) watch_.emplace(std::move(*begun));
    }

    /// Call after the steps. Trusts the timestamps of the new files, unless a program has touched any of them.
    void trust_untouched(FileSystem& fs) {
        std::erase_if(outcomes_, needs_read);
        if (!watch_ || outcomes_.empty()) return;
        const auto ctime_of = [](const disk_outcome* outcome) { return outcome->record.disk.ctime_ns; };
        if (!fs.check_untouched(*watch_, ctime_of(std::ranges::max(outcomes_, {}, ctime_of)))) return;
        for (disk_outcome* const outcome : outcomes_) outcome->record.stamps_trusted = true;
    }

private:
    /// A later write may get just the mtime of a file that comes from a node whose clock is ahead.
    static bool needs_read(const disk_outcome* outcome) {
        const file_status& placed = outcome->record.disk;
        return outcome->what != disk_outcome::status::done || outcome->scan_again || placed.mtime_ns > placed.ctime_ns;
    }

    std::optional<typename FileSystem::files_watch> watch_;
    std::vector<disk_outcome*> outcomes_;
};

}  // namespace lockstep::sync::detail
