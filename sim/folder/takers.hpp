// The machines that join with the option `take`. Each begins with an outdated copy of the first machine's directory.
// While its node takes, somebody saves a few new files there. Its ordinary user begins after the first barrier.
#pragma once

#include <sim/core/tunables.hpp>
#include <sim/disk/directory_copy.hpp>
#include <sim/folder/checkers/taken_copy.hpp>
#include <sim/folder/users/machine_users.hpp>
#include <sim/folder/users/mount_points.hpp>
#include <sim/members/site.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Lifetime: the arguments outlive it, and it outlives the events of the world.
class takers {
public:
    takers(site& s, const tunables& tuned, std::string root, const std::vector<std::unique_ptr<machine_users>>& users,
           edit_history& history, std::function<bool(std::uint64_t content_key)> is_committed)
        : site_(s), world_(s.in_world()), tuned_(tuned), root_(std::move(root)), users_(users), history_(history),
          is_committed_(std::move(is_committed)), random_(world_.fork("old copies")) {}

    /// Call before each start of a node, with its options. The option stays only as long as the invitation does.
    void starting(node_id id, node_options& options) {
        if (!takes(tuned_, id)) return;
        options.take = !options.join.empty();
        options.merge = false;
        const auto [at, is_new] = copies_.try_emplace(id, world_, site_.at(id).disk(), id, root_, is_committed_);
        if (!is_new) return;
        copied_thing copy = copy_of(*site_.at(node_id(1)).disk().find(root_), ".lockstep");
        std::map<std::string, bool> files;
        age(copy, "", files);
        put(id, copy);
        for (const auto& [path, is_unique] : files) at->second.had(path, is_unique);
        save_later(id, random_.below(saves_max + 1));
    }

    void applied(const folder::command& command) {
        for (auto& [id, copy] : copies_) copy.applied(command);
    }
    void barrier_passed(node_id id, time_point asked) {
        if (!copies_.contains(id)) return;
        copies_.at(id).barrier_passed(asked);
        if (asked <= last_saves_[id]) return;  // the user could replace a saved file before it is sent
        copies_.at(id).users_begin();
        users_[id.value - 1]->user.set_away(false);
    }
    void ended() {
        for (auto& [id, copy] : copies_) copy.ended();
    }

private:
    static constexpr std::uint64_t saves_max = 6;
    static constexpr duration save_pause_max = std::chrono::milliseconds(600);

    copied_thing new_file() {
        std::string text;
        for (auto lines = random_.between(1, 200); lines != 0; --lines)
            text += "old " + std::to_string(random_.below(1'000'000'000'000)) + "\n";
        const byte_view bytes = as_bytes(text);
        return {file_type::regular, 0644, 1'000'000'000, {bytes.begin(), bytes.end()}, {}};
    }

    /// Makes a directory differ in each way: missing, other and extra entries, and other types, modes and times.
    /// Adds each path of a file to `files`, with whether only this copy has its content.
    void age(copied_thing& directory, const std::string& path, std::map<std::string, bool>& files) {
        directory.entries.erase(".lockstep");  // of a mounted disk
        std::erase_if(directory.entries,
                      [this](const auto& e) { return !is_mount_point(e.first) && random_.one_in(6); });
        for (auto extras = random_.below(path.empty() ? 6 : 2); extras != 0; --extras)
            directory.entries["stale" + std::to_string(extras)] =
                random_.one_in(3) ? copied_thing{file_type::directory, 0755, 0, {}, {}} : new_file();
        for (auto& [name, thing] : directory.entries) {
            const bool is_replaced =
                !is_mount_point(name) && random_.one_in(thing.type == file_type::directory ? 10 : 4);
            if (is_replaced) thing = new_file();
            const bool is_directory = thing.type == file_type::directory;
            if (random_.one_in(4)) thing.mode = is_directory ? 0700 : 0600;
            if (random_.one_in(2)) thing.mtime_ns = 2'000'000'000;
            if (is_directory) age(thing, path + name + "/", files);
            if (thing.type == file_type::regular) files[path + name] = is_replaced || name.starts_with("stale");
        }
    }

    void put(node_id id, const copied_thing& copy) {
        sim_disk& disk = site_.at(id).disk();
        const auto top = disk.open_directory(sim_disk::user, root_).value();
        put_back(disk, top, copy);
        disk.close(top);
    }

    void save_later(node_id id, std::uint64_t left) {
        last_saves_[id] = left == 0 ? world_.now() : never;
        if (left == 0) return;
        world_.after(draw(random_, duration(1), save_pause_max), trace_kind::user, nullptr, id.value, [this, id, left] {
            const std::string name = "saved" + std::to_string(left) + " on " + std::to_string(id.value);
            const copied_thing file = new_file();
            put(id, {.content = {}, .entries = {{name, file}}});
            history_.stood(file.content);
            copies_.at(id).saved(name);
            save_later(id, left - 1);
        });
    }

    site& site_;
    world& world_;
    const tunables& tuned_;
    std::string root_;
    const std::vector<std::unique_ptr<machine_users>>& users_;
    edit_history& history_;
    std::function<bool(std::uint64_t)> is_committed_;
    random_generator random_;
    std::map<node_id, taken_copy> copies_;
    std::map<node_id, time_point> last_saves_;
};

}  // namespace lockstep::sim
