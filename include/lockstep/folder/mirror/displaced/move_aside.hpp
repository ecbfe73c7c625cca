// Moves a reader's local versions from staging to `.lockstep/aside` on the same volume. Blocking: runs on a lane.
//
// A file's intent protects it in staging. So the intent ends, and older versions are deleted, only once the file and its
// new name are durable.
#pragma once

#include <lockstep/folder/mirror/displaced/aside_names.hpp>
#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/mirror/local/file_sync.hpp>
#include <lockstep/folder/mirror/local/journal_records.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

struct aside_move {
    displaced_item item;
    error_code error{};     ///< the file is still in staging
    std::string kept_as{};  ///< its new path below the root; empty if somebody has removed it from staging
};

struct aside_moves {
    error_code root_error{};
    error_code fatal{};  ///< an fsync failed: the node must stop
    std::vector<aside_move> moves{};
    std::vector<std::string> deleted{};  ///< the paths of older versions
};

struct aside_rules {
    std::string_view top = aside_name;  ///< the directory in `.lockstep`
    bool deletes_oldest = true;         ///< only aside_versions_max versions of each path stay
};

/// `Journal` has the same requirements as in materialiser.hpp.
template <file_system FileSystem, class Journal>
class aside_mover {
    using directory = typename FileSystem::directory;

public:
    aside_mover(FileSystem& fs, Journal& journal, aside_rules rules = {}) : fs_(fs), journal_(journal), rules_(rules) {}

    /// Returns one move for each item, in the same order.
    aside_moves run(const root_location& where, std::vector<displaced_item> items) {
        auto root = open_root(fs_, where);
        if (!root) return {.root_error = root.error()};
        for (displaced_item& item : items) out_.moves.push_back({std::move(item)});
        std::map<std::pair<std::string, std::string>, std::vector<aside_move*>> by_directory;
        for (aside_move& move : out_.moves)
            by_directory[{move.item.volume, split_path(move.item.path).parent}].push_back(&move);
        for (const auto& [place, moves] : by_directory) {
            if (const auto moved = move_all(*root, place.first, place.second, moves); !moved)
                for (aside_move* move : moves) move->error = moved.error();
            if (out_.fatal) return std::move(out_);
        }
        std::vector<byte_buffer> records;
        for (const aside_move& move : out_.moves)
            if (!move.error) records.push_back(encode_record(intent_done_record{move.item.staged}));
        if (!records.empty()) (void)journal_.append(records, /*sync=*/false);
        return std::move(out_);
    }

private:
    /// A directory at or below `.lockstep/aside`.
    struct shelf {
        directory handle;
        std::string path;
        std::map<std::string, std::set<std::uint64_t>> numbers{};  ///< of the versions, by stem
    };

    result<> move_all(open_root_result<FileSystem>& root, const std::string& volume, const std::string& parent,
                      const std::vector<aside_move*>& moves) {
        auto staging = open_staging(fs_, root, volume);
        if (!staging) return staging.error();
        if (is_other_volume(fs_, root.root, volume, moves.front()->item.volume_number))
            return make_error_code(errc::not_found);
        auto to = open_shelf(root.root, volume, parent);
        if (!to) return to.error();
        for (aside_move* move : moves) {
            move->error = move_one(*staging, *to, *move).error();
            if (out_.fatal) return out_.fatal;
        }
        LOCKSTEP_TRY(or_stop(fs_.sync_directory(to->handle)));
        LOCKSTEP_TRY(or_stop(fs_.sync_directory(*staging)));
        if (rules_.deletes_oldest) delete_oldest(*to);
        return {};
    }

    result<shelf> open_shelf(directory& root, const std::string& volume, std::string_view parent) {
        std::string path = folder::join(volume, control_directory);
        auto control = fs_.open_directory_at(root, path);
        if (!control) return control.error();
        shelf at{std::move(*control), std::move(path)};
        LOCKSTEP_TRY(enter(at, rules_.top));
        while (!parent.empty()) {
            const std::string_view name = parent.substr(0, parent.find('/'));
            LOCKSTEP_TRY(enter(at, aside_directory_name(name)));
            parent.remove_prefix(std::min(name.size() + 1, parent.size()));
        }
        const auto items = fs_.list(at.handle);
        if (!items) return items.error();
        for (const directory_item& item : *items)
            if (const auto version = aside_version_of(item.name)) at.numbers[version->stem].insert(version->number);
        return at;
    }

    /// Fsyncs the name even if it exists: an earlier run may have ended just after making it.
    result<> enter(shelf& at, std::string_view name) {
        at.path = folder::join(at.path, name);
        if (!durable_.contains(at.path)) {
            const auto made = fs_.make_directory(at.handle, name, 0700);
            if (!made && !fs_.status_at(at.handle, name)) return made;
            LOCKSTEP_TRY(or_stop(fs_.sync_directory(at.handle)));
            durable_.insert(at.path);
        }
        auto below = own_directory(fs_, fs_.open_directory_at(at.handle, name), others_access);
        if (!below) return below.error();
        at.handle = std::move(*below);
        return {};
    }

    result<> move_one(directory& staging, shelf& to, aside_move& move) {
        const std::string& staged = move.item.staged;
        const auto status = fs_.status_at(staging, staged);
        if (!status) return status.error() == errc::not_found ? result<>() : status.error();
        if (status->type == file_type::regular) {
            auto file = fs_.open_file(staging, staged, open_mode::read, 0);
            if (!file && file.error() != errc::permission_denied) return file.error();
            if (file) LOCKSTEP_TRY(or_stop(sync_users_file(fs_, *file)));
        }
        aside_version version{aside_stem(split_path(move.item.path).name)};
        std::set<std::uint64_t>& numbers = to.numbers[version.stem];
        version.number = numbers.empty() ? 1 : *numbers.rbegin() + 1;
        // If the file system ignores case, another path's version may have the name.
        while (fs_.status_at(to.handle, version.name())) ++version.number;
        LOCKSTEP_TRY(fs_.rename(staging, staged, to.handle, version.name(), rename_mode::no_replace));
        numbers.insert(version.number);
        move.kept_as = folder::join(to.path, version.name());
        return {};
    }

    void delete_oldest(shelf& in) {
        for (auto& [stem, numbers] : in.numbers) {
            for (; numbers.size() > aside_versions_max; numbers.erase(numbers.begin())) {
                const std::string name = aside_version{stem, *numbers.begin()}.name();
                if (fs_.remove_file(in.handle, name)) out_.deleted.push_back(folder::join(in.path, name));
            }
        }
    }

    result<> or_stop(result<> synced) {
        if (!synced) out_.fatal = synced.error();
        return synced;
    }

    FileSystem& fs_;
    Journal& journal_;
    aside_rules rules_;
    aside_moves out_;
    std::set<std::string> durable_;  ///< the directories whose names this job has fsynced
};

}  // namespace lockstep::sync
