// Deletes the oldest files below `.lockstep/aside`, until the cluster's files fit on their disk. Blocking.
#pragma once

#include <lockstep/folder/mirror/displaced/aside_list.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>

#include <algorithm>
#include <compare>
#include <cstdint>
#include <iterator>
#include <numeric>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sync {

struct deleted_aside {
    std::uint64_t files = 0;
    std::string oldest{};  ///< the first and the last deleted file, relative to the root
    std::string newest{};
    std::uint64_t examined = 0;  ///< the number of files that were looked at
};

/// Lifetime: the arguments must outlive this object.
template <file_system FileSystem>
class aside_deleter {
    using directory = typename FileSystem::directory;

public:
    /// The journal and the reserve need room beside the files.
    static constexpr std::uint64_t margin_bytes = 4 << 20;

    aside_deleter(FileSystem& fs, directory& root, const std::vector<std::string>& volumes, deleted_aside& out)
        : fs_(fs), root_(root), volumes_(volumes), out_(out) {}

    /// Makes room for files of these sizes on the disk of `place`. Deletes nothing for a file that cannot fit anyway.
    void make_room(directory& place, std::vector<std::uint64_t> sizes) {
        const std::vector<std::string> volumes = volumes_beside(place);
        const auto available = fs_.available_bytes(place);
        if (volumes.empty() || !available) return;
        const std::uint64_t room = refuses_names(volumes.front()) ? 0 : *available;
        for (std::uint64_t& size : sizes) size = in_blocks(size);
        if (std::accumulate(sizes.begin(), sizes.end(), margin_bytes) <= room) return;

        const candidates found = find_candidates(volumes);
        const std::uint64_t needed = sum_within(std::move(sizes), room + found.bytes);
        if (needed == 0) return;
        // Some file systems report freed space late, so the sizes count.
        std::uint64_t expected = room;
        for (const candidate& file : found.oldest) {
            if (expected >= needed + margin_bytes) break;
            if (remove(file.kept_as)) expected += file.bytes;
        }
    }

private:
    static constexpr std::uint64_t block_bytes = 4096;
    static constexpr std::size_t candidates_max = 1 << 16;  ///< in one call

    struct candidate {
        std::int64_t moved_ns = 0;  ///< its ctime, which the move has set
        std::int64_t written_ns = 0;
        std::string kept_as;
        std::uint64_t bytes = 0;
        friend auto operator<=>(const candidate&, const candidate&) = default;
    };
    struct candidates {
        std::set<candidate> oldest;
        std::uint64_t bytes = 0;  ///< also of the newer files
    };

    static std::uint64_t in_blocks(std::uint64_t size) { return (size / block_bytes + 1) * block_bytes; }

    /// Adds up the smallest sizes, as long as the sum stays within `limit`.
    static std::uint64_t sum_within(std::vector<std::uint64_t> sizes, std::uint64_t limit) {
        std::ranges::sort(sizes);
        std::uint64_t sum = 0;
        for (const std::uint64_t size : sizes)
            if (size <= limit - sum) sum += size;
        return sum;
    }

    /// The volumes that have files aside on the disk of `place`.
    std::vector<std::string> volumes_beside(directory& place) {
        const auto disk = fs_.status(place);
        std::vector<std::string> volumes = volumes_;
        std::erase_if(volumes, [&](const std::string& volume) {
            auto top = fs_.open_directory_at(root_, aside_path(volume));
            if (!top || !disk) return true;
            const auto status = fs_.status(*top);
            return !status || status->device != disk->device;
        });
        return volumes;
    }

    /// The free space shows neither an exhausted quota nor a lack of inodes.
    bool refuses_names(const std::string& volume) {
        constexpr std::string_view probe_name = ".~0~";
        auto top = fs_.open_directory_at(root_, aside_path(volume));
        if (!top) return false;
        const auto made = fs_.make_directory(*top, probe_name, 0700);
        (void)fs_.remove_directory(*top, probe_name);
        return made.error() == errc::no_space;
    }

    candidates find_candidates(const std::vector<std::string>& volumes) {
        candidates found;
        const auto add = [&](aside_file file) {
            ++out_.examined;
            const split_path at(file.kept_as);
            auto parent = fs_.open_directory_at(root_, at.parent);
            if (!parent) return;
            const auto status = fs_.status_at(*parent, at.name);
            if (!status) return;
            found.bytes += in_blocks(status->size);
            found.oldest.insert({status->ctime_ns, status->mtime_ns, std::move(file.kept_as), in_blocks(status->size)});
            if (found.oldest.size() > candidates_max) found.oldest.erase(std::prev(found.oldest.end()));
        };
        for (const std::string& volume : volumes) for_each_aside(fs_, root_, volume, add);
        return found;
    }

    bool remove(const std::string& kept_as) {
        const split_path at(kept_as);
        auto parent = fs_.open_directory_at(root_, at.parent);
        if (!parent || !fs_.remove_file(*parent, at.name)) return false;
        if (out_.files == 0) out_.oldest = kept_as;
        out_.newest = kept_as;
        ++out_.files;
        remove_empty_directories(at.parent);
        return true;
    }

    void remove_empty_directories(std::string path) {
        while (!path.ends_with(aside_path(""))) {
            const split_path at(path);
            auto parent = fs_.open_directory_at(root_, at.parent);
            if (!parent || !fs_.remove_directory(*parent, at.name)) return;
            path = at.parent;
        }
    }

    FileSystem& fs_;
    directory& root_;
    const std::vector<std::string>& volumes_;
    deleted_aside& out_;
};

}  // namespace lockstep::sync
