// Finds the edits that a node has not sent, by comparing the stat results of its disk with its records. Unlike a scan,
// it reads no file, proposes nothing, and needs no cluster. Blocking, in steps.
#pragma once

#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/mirror/local/status.hpp>
#include <lockstep/folder/mirror/scan/unreplicated_names.hpp>
#include <lockstep/folder/tree/ignore_rules.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

enum class unsent_kind : std::uint8_t { created, changed, removed };

/// Paths to look at. `true` asks for everything below the path too. The root is "".
using search_starts = std::map<std::string, bool>;

template <file_system FileSystem>
class unsent_search {
    using directory = typename FileSystem::directory;

public:
    static constexpr std::size_t names_per_step = 1024;

    unsent_search(sync::local_tree local, search_starts starts)
        : local_(std::move(local)), starts_(std::move(starts)) {}

    /// Call before the first step with each edit that is on its way already.
    void add_known(const std::string& path, unsent_kind kind, std::uint64_t bytes) {
        bytes_ += bytes;
        if (known_.insert(path).second) name(path, kind);
    }

    /// Call before the first step with each path that is withheld, and so is no edit.
    void leave_out(const std::string& path) { withheld_.insert(path); }

    bool is_done() const noexcept { return starts_.empty() && places_.empty(); }

    void step(FileSystem& fs, directory& root) {
        if (!rules_) {
            const auto bytes = sync::read_small_file(fs, root, folder::ignore_file_name, folder::ignore_file_bytes_max);
            rules_.emplace(bytes ? folder::decode_ignore_file(as_text(byte_view(*bytes))).text : "");
        }
        for (std::size_t names = 0; names < names_per_step && !is_done();) {
            if (places_.empty()) take_start();
            else names += 1 + look_in_next_place(fs, root, names_per_step - names);
        }
    }

    /// How many edits the steps have found, beside the known ones.
    std::uint64_t found() const noexcept { return found_; }
    /// Whether it has met a directory that no scan may have seen, and that no watcher then reports on.
    bool has_new_directory() const noexcept { return has_new_directory_; }
    /// The size of all new and changed files.
    std::uint64_t bytes() const noexcept { return bytes_; }
    named_paths paths() const {
        static constexpr const char* words[] = {"created", "changed", "removed"};
        named_paths all;
        for (const auto& [key, kind] : named_) all.add(key.second, words[static_cast<std::size_t>(kind)]);
        all.count = known_.size() + found_;
        return all;
    }

private:
    struct place {
        std::string path;                                 ///< of a directory
        std::optional<std::vector<std::string>> names{};  ///< that are left to look at; empty until it is listed
        bool is_deep = true;                              ///< known subdirectories are entered too
        bool is_start = false;
    };

    /// Hidden paths come last, or the files of one `git commit` would fill the list.
    void name(const std::string& path, unsent_kind kind) {
        const bool is_hidden = path.starts_with('.') || path.contains("/.");
        named_.emplace(std::pair(is_hidden, path), kind);
        if (named_.size() > named_paths::named_max) named_.erase(std::prev(named_.end()));
    }
    void add(const std::string& path, unsent_kind kind, std::uint64_t bytes) {
        if (known_.contains(path)) return;
        ++found_;
        bytes_ += bytes;
        name(path, kind);
    }

    /// A directory sorts before the paths in it, so its search has ended by now.
    void take_start() {
        const auto start = starts_.extract(starts_.begin());
        if (start.key().empty()) {
            if (!start.mapped()) return;
            starts_.clear();
            return places_.push_back({.path = ""});
        }
        const auto [above, last] = folder::split_last(start.key());
        for (std::string_view at = above; !at.empty(); at = folder::split_last(at).first)
            if (entered_.contains(std::string(at))) return;
        places_.push_back({std::string(above), std::vector{std::string(last)}, start.mapped(), /*is_start=*/true});
    }

    /// Returns the number of names that it has looked at.
    std::size_t look_in_next_place(FileSystem& fs, directory& root, std::size_t names_max) {
        place here = std::move(places_.back());
        places_.pop_back();
        auto opened = fs.open_directory_at(root, here.path);
        if (!opened) return 0;
        const auto id = local_.resolve(here.path);
        if (!here.names) here.names = names_in(fs, *opened, id);
        const std::size_t count = std::min(here.names->size(), names_max);
        for (std::size_t i = 0; i < count; ++i) {
            look_at(fs, *opened, here, id, here.names->back());
            here.names->pop_back();
        }
        if (!here.names->empty()) places_.push_back(std::move(here));
        return count;
    }

    /// The names on the disk, and those in the records.
    std::vector<std::string> names_in(FileSystem& fs, directory& opened, std::optional<entry_id> id) const {
        const auto items = fs.list(opened);
        if (!items) return {};
        std::vector<std::string> names;
        for (const directory_item& item : *items) names.push_back(item.name);
        if (id) local_.for_each_child(*id, [&](const sync::local_record& r) { names.push_back(r.where.name); });
        std::ranges::sort(names);
        names.erase(std::unique(names.begin(), names.end()), names.end());
        return names;
    }

    void look_at(FileSystem& fs, directory& opened, const place& here, std::optional<entry_id> parent,
                 const std::string& last) {
        const auto id = parent ? local_.child(*parent, last) : std::nullopt;
        const sync::known_record record = id ? local_.find(*id) : std::nullopt;
        if (record ? record->held != sync::hold::none : last == sync::control_directory) return;
        const std::string path = folder::join(here.path, last);
        if (withheld_.contains(path)) return;
        const auto now = fs.status_at(opened, last);
        if (!now) {
            if (record && now.error() == errc::not_found) add(path, unsent_kind::removed, 0);
            return;
        }
        const bool is_directory = now->type == file_type::directory;
        if (now->type == file_type::other) return;
        if (!record && (rules_->find(path, is_directory) || sync::belongs_to_file_system(fs, {}, opened, path, last)))
            return;
        const bool is_as_recorded =
            record && (is_directory ? record->disk.type == now->type : sync::same_state_but_ctime(record->disk, *now));
        if (!is_as_recorded)
            add(path, record ? unsent_kind::changed : unsent_kind::created, is_directory ? 0 : now->size);
        if (!is_directory) return;
        if (!record || record->disk.inode != now->inode) has_new_directory_ = true;
        else if (!here.is_deep) return;
        if (here.is_start) entered_.insert(path);
        places_.push_back({.path = path});
    }

    sync::local_tree local_;
    std::set<std::string> withheld_;
    search_starts starts_;
    std::optional<folder::ignore_rules> rules_;
    std::vector<place> places_;
    std::set<std::string> entered_;  ///< the starts that were searched to the bottom
    std::set<std::string> known_;
    std::map<std::pair<bool, std::string>, unsent_kind> named_;
    std::uint64_t found_ = 0;
    std::uint64_t bytes_ = 0;
    bool has_new_directory_ = false;
};

}  // namespace lockstep::detail
