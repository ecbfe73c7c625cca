// Remembers each name that each inode of a disk has had. A command gives the path at which its node saw a file, and the
// file or a directory above it may have moved since.
#pragma once

#include <sim/disk/sim_disk.hpp>

#include <cstdint>
#include <map>
#include <memory>
#include <ranges>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

namespace lockstep::sim {

/// NAME for the temporary name `.NAME.lockstep-…`, otherwise `name` itself.
inline std::string_view lasting_name(std::string_view name) {
    const std::size_t mark = name.rfind(".lockstep-");
    return name.starts_with('.') && mark != name.npos && mark > 1 ? lasting_name(name.substr(1, mark - 1)) : name;
}

class known_paths {
public:
    using serials = std::set<std::uint64_t>;
    /// The serial of a directory, and a name in it.
    using place = std::pair<std::uint64_t, std::string>;

    static constexpr std::string_view any_path = "/";

    known_paths(const sim_disk& disk, const std::string& root) : disk_(disk), root_(disk.find(root)->serial) {}

    place add(const disk_inode& directory, std::string_view name, const disk_inode& inode) {
        add_directory(directory);
        place at{directory.serial, plain(name)};
        inodes_[at].insert(inode.serial);
        if (inode.is_directory()) inodes_[at].merge(lookalikes_of(inode));
        last_place_[inode.serial] = at;
        return at;
    }
    /// After `rm -r d; mkdir d; mv d e`, a node may miss the files of the first directory in `e`.
    void directory_moved(const name_edit& from, const name_edit& to) {
        serials former = inodes_[{from.directory->serial, plain(from.name)}];
        inodes_[{to.directory->serial, plain(to.name)}].merge(former);
    }
    /// The root of a volume gets its name by a mount, which no observer hears of.
    void add_directory(const disk_inode& directory) {
        if (const inode_ptr above = directory.parent.lock()) add(*above, directory.name, directory);
    }

    /// Follows the names that add() got last. Empty if they do not lead to the root.
    std::string last_path_of(std::uint64_t inode) const {
        std::string path;
        for (serials seen; inode != root_;) {
            const auto at = last_place_.find(inode);
            if (at == last_place_.end() || !seen.insert(inode).second) return {};
            path.insert(0, path.empty() ? at->second.second : at->second.second + "/");
            inode = at->second.first;
        }
        return path;
    }

    /// The places that a path below the root may have meant.
    std::set<place> places_of(std::string_view path) const {
        const std::size_t slash = path.rfind('/');
        std::set<place> found;
        for (const std::uint64_t above : slash == path.npos ? serials{root_} : inodes_at(path.substr(0, slash)))
            found.emplace(above, plain(path.substr(slash + 1)));
        return found;
    }
    serials inodes_at(std::string_view path) const {
        if (path == any_path) return std::views::keys(last_place_) | std::ranges::to<serials>();
        serials found;
        for (const place& at : places_of(path))
            if (const auto known = inodes_.find(at); known != inodes_.end())
                found.insert(known->second.begin(), known->second.end());
        return found;
    }
    /// The inodes that have been at any depth below a path.
    serials inodes_below(std::string_view path) const {
        serials found;
        for (const std::uint64_t directory : inodes_at(path)) collect(directory, found);
        return found;
    }

private:
    /// A new directory may get the inode number of a removed one, within the same tick of the disk's clock. No stat
    /// tells them apart, so a node may move the old one, and then remove its files at the new path.
    serials lookalikes_of(const disk_inode& directory) {
        serials& alike = lookalikes_[{directory.pool, directory.number, directory.birth_ns}];
        alike.insert(directory.serial);
        return alike;
    }

    void collect(std::uint64_t directory, serials& found) const {
        for (auto at = inodes_.lower_bound({directory, {}}); at != inodes_.end() && at->first.first == directory; ++at)
            for (const std::uint64_t inode : at->second)
                if (found.insert(inode).second) collect(inode, found);
    }

    std::string plain(std::string_view name) const {
        std::string text(lasting_name(name));
        if (disk_.tells_case()) return text;
        for (char& c : text)
            if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
        return text;
    }

    const sim_disk& disk_;
    std::uint64_t root_;
    std::map<place, serials> inodes_;
    std::map<std::uint64_t, place> last_place_;
    std::map<std::tuple<std::shared_ptr<volume>, std::uint64_t, std::int64_t>, serials> lookalikes_;
};

}  // namespace lockstep::sim
