// A world with one disk, for tests of the checkers that watch a replicated directory.
#pragma once

#include <tests/catch.hpp>

#include <sim/disk/sim_disk.hpp>
#include <sim/folder/users/rights_edits.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep::sim {

/// A disk that contains /data/.lockstep, with helpers to change it as a user or as a node.
struct disk_bench {
    explicit disk_bench(std::uint64_t number = 1) : disk(w, number) {
        make("/", "data");
        make("/data", ".lockstep");
        make("/", "elsewhere");
    }
    std::string verdict() const { return w.failed() ? w.failed()->text : std::string(); }
    std::string failed_checker() const { return w.failed() ? w.failed()->checker : std::string(); }

    void make(const std::string& in, const std::string& name) {
        in_directory(in, [&](auto dir) { REQUIRE(disk.make_directory(dir, name, 0755)); });
    }
    void write(const std::string& in, const std::string& name, std::string_view text, bool at_end = false) {
        in_directory(in, [&](auto dir) {
            const auto file = disk.open_file(sim_disk::user, dir, name, open_mode::create_or_open, 0644).value();
            REQUIRE(disk.write_at(file, at_end ? disk.status(file)->size : 0, as_bytes(text)));
            disk.close(file);
        });
    }
    void rename(const std::string& in, const std::string& name, const std::string& to, const std::string& new_name,
                rename_mode how = rename_mode::replace) {
        in_directory(in, [&](auto from) {
            in_directory(to, [&](auto dir) { REQUIRE(disk.rename(from, name, dir, new_name, how)); });
        });
    }
    void link(const std::string& in, const std::string& name, const std::string& new_name) {
        in_directory(in, [&](auto dir) { REQUIRE(disk.make_hard_link(dir, name, dir, new_name)); });
    }
    void remove(const std::string& in, const std::string& name) {
        in_directory(in, [&](auto dir) { REQUIRE(disk.remove_file(dir, name)); });
    }
    void chmod(const std::string& in, const std::string& name, std::uint32_t mode) {
        in_directory(in, [&](auto dir) {
            const auto directory = disk.open_directory_at(sim_disk::user, dir, name);
            const auto opened = directory ? directory : disk.open_file(sim_disk::user, dir, name, open_mode::read, 0);
            REQUIRE(disk.set_mode(opened.value(), mode));
            disk.close(*opened);
        });
    }
    void change(const std::string& in, const edit_order& edit) {
        in_directory(in, [&](auto dir) {
            const auto entry = disk.open_entry(sim_disk::user, dir, edit.path).value();
            const disk_inode& inode = *disk.inode_of(entry);
            REQUIRE(
                disk.set_rights(entry, rights_after(edit, inode.type, inode.rights()).value(), change_by(edit.verb)));
            disk.close(entry);
        });
    }
    template <class F>
    void as_node(F f) {
        const auto acting = disk.act_as(7);
        f();
    }

    world w{1};
    sim_disk disk;

private:
    template <class F>
    void in_directory(const std::string& path, F f) {
        const auto dir = disk.open_directory(sim_disk::user, path).value();
        f(dir);
        disk.close(dir);
    }
};

}  // namespace lockstep::sim
