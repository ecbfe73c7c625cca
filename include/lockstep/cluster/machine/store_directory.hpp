// The directories of a machine on disk, below `store/` in the node's directory. Each has a number. The highest one without
// the suffix `.new` holds the machine. One with the suffix holds a checkpoint that is being made or received. Blocking.
#pragma once

#include <lockstep/base/parse_number.hpp>
#include <lockstep/cluster/machine/byte_pipes.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/storage/make_directories.hpp>

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep {

inline constexpr std::string_view store_directory_name = "store";

/// What to do about the machine in `store` if a majority has contradicted it.
inline std::string outvoted_store_remedy(const std::string& store) {
    return "Move " + store + " away: the node then gets the machine from its log or from another member";
}

struct store_item {
    std::string path;  ///< relative to the directory that was listed
    file_type type = file_type::other;
    std::uint64_t size = 0;  ///< of a regular file; otherwise 0
};

/// The directory of a relative path, and its last name.
inline std::pair<std::string_view, std::string_view> split_store_path(std::string_view path) {
    const auto slash = path.rfind('/');
    if (slash == std::string_view::npos) return {{}, path};
    return {path.substr(0, slash), path.substr(slash + 1)};
}

/// Holds no handle, so jobs of several lanes may each use a copy.
template <file_system FileSystem>
class store_directory {
public:
    using directory = typename FileSystem::directory;
    static constexpr std::size_t items_max = 1 << 20;  ///< files and directories of one machine
    /// Large files are synced and freed in such steps, for the reason that spool_file gives.
    static constexpr std::uint64_t step_bytes = 16 << 20;

    struct numbers {
        std::uint64_t current = 0;
        std::uint64_t highest = 0;  ///< with or without the suffix
    };

    store_directory(FileSystem& fs, const std::string& of_node)
        : fs_(fs), path_(of_node + "/" + std::string(store_directory_name)) {}

    FileSystem& fs() const noexcept { return fs_; }
    const std::string& path() const noexcept { return path_; }
    std::string path_of(std::uint64_t number) const { return path_ + "/" + std::to_string(number); }
    std::string path_of_new(std::uint64_t number) const { return path_of(number) + std::string(new_suffix); }

    /// Changes nothing. `current` is 0 if the machine has no directory.
    result<numbers> find() const {
        auto home = fs_.open_directory(path_);
        return home ? numbers_in(*home) : home.error();
    }
    /// Creates an empty directory for the machine if it has none.
    result<numbers> open() const {
        auto home = storage::make_directories(fs_, path_);
        const auto listed = home ? numbers_in(*home) : home.error();
        if (!listed) return listed.error();
        numbers found = *listed;
        if (found.current == 0) {
            found.current = ++found.highest;
            LOCKSTEP_TRY(fs_.make_directory(*home, std::to_string(found.current), 0700));
        }
        LOCKSTEP_TRY(fs_.sync_directory(*home));  // an earlier run may have ended between a rename and its sync
        return found;
    }

    /// Durably makes the new directory that of the machine.
    result<> adopt(std::uint64_t number) const {
        auto home = fs_.open_directory(path_);
        if (!home) return home.error();
        const std::string name = std::to_string(number);
        LOCKSTEP_TRY(fs_.rename(*home, name + std::string(new_suffix), *home, name, rename_mode::replace));
        return fs_.sync_directory(*home);
    }

    /// Fails with no_space unless the Raft log and the machine could go on after `bytes` more were written.
    result<> check_room(std::uint64_t bytes) const {
        constexpr std::uint64_t spare_bytes_max = 64 << 20;
        auto home = fs_.open_directory(path_);
        if (!home) return home.error();
        const auto room = fs_.available_bytes(*home);
        if (room && *room < bytes + std::min(bytes, spare_bytes_max)) return make_error_code(errc::no_space);
        return {};
    }

    /// All that is below `top`. A directory comes before its items.
    result<std::vector<store_item>> list(directory& top) const {
        std::vector<store_item> all;
        LOCKSTEP_TRY(add_items(top, {}, all));
        for (std::size_t i = 0; i < all.size(); ++i)
            if (all[i].type == file_type::directory) LOCKSTEP_TRY(add_items(top, std::string(all[i].path), all));
        return all;
    }

    /// Removes the directories below the number `end`, except those `in_use`. What it leaves, the next call removes.
    void sweep(const std::set<std::uint64_t>& in_use, std::uint64_t end, const stop_flag& stop) const {
        auto home = fs_.open_directory(path_);
        const auto items = home ? fs_.list(*home) : home.error();
        if (!items) return;
        for (const directory_item& item : *items) {
            const std::uint64_t number = number_of(item.name);
            if (number != 0 && number < end && !in_use.contains(number)) (void)remove(*home, item.name, stop);
        }
    }

private:
    static constexpr std::string_view new_suffix = ".new";

    /// 0 for a name that the node has not given.
    static std::uint64_t number_of(std::string_view name) {
        if (name.ends_with(new_suffix)) name.remove_suffix(new_suffix.size());
        const std::uint64_t number = parse_number<std::uint64_t>(name).value_or(0);
        return std::to_string(number) == name ? number : 0;
    }

    result<numbers> numbers_in(directory& home) const {
        const auto items = fs_.list(home);
        if (!items) return items.error();
        numbers found;
        for (const directory_item& item : *items) {
            const std::uint64_t number = number_of(item.name);
            found.highest = std::max(found.highest, number);
            if (!item.name.ends_with(new_suffix)) found.current = std::max(found.current, number);
        }
        return found;
    }

    result<> add_items(directory& top, const std::string& path, std::vector<store_item>& to) const {
        auto inner = fs_.open_directory_at(top, path);
        const auto items = inner ? fs_.list(*inner) : inner.error();
        if (!items) return items.error();
        if (to.size() + items->size() > items_max) return make_error_code(errc::too_large);
        std::set<std::string> names;
        for (const directory_item& item : *items) names.insert(item.name);
        for (const std::string& name : names) {
            const auto status = fs_.status_at(*inner, name);
            if (!status) return status.error();
            to.push_back({path.empty() ? name : path + "/" + name, status->type,
                          status->type == file_type::regular ? status->size : 0});
        }
        return {};
    }

    result<> remove(directory& home, const std::string& name, const stop_flag& stop) const {
        auto top = fs_.open_directory_at(home, name);
        auto items = top ? list(*top) : top.error();
        if (!items) return items.error();
        for (; !items->empty(); items->pop_back()) {
            const store_item& item = items->back();
            const auto [above, last] = split_store_path(item.path);
            auto parent = fs_.open_directory_at(*top, above);
            if (!parent) return parent.error();
            if (item.size > step_bytes) shrink(*parent, last, stop);
            if (stop) return make_error_code(errc::halted);
            const bool is_directory = item.type == file_type::directory;
            LOCKSTEP_TRY(is_directory ? fs_.remove_directory(*parent, last) : fs_.remove_file(*parent, last));
        }
        return fs_.remove_directory(home, name);
    }

    void shrink(directory& parent, std::string_view name, const stop_flag& stop) const {
        auto file = fs_.open_file(parent, name, open_mode::read_write, 0);
        const auto status = file ? fs_.status(*file) : file.error();
        if (!status || status->links != 1) return;  // a checkpoint may link to the machine's own files
        for (std::uint64_t size = status->size; size > step_bytes && !stop; size -= step_bytes)
            if (!fs_.resize(*file, size - step_bytes) || !fs_.sync_data(*file)) return;
    }

    FileSystem& fs_;
    std::string path_;
};

}  // namespace lockstep
