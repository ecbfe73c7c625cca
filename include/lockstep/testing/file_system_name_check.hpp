// The `file_system` tests of names: directories, paths, symlinks, renaming. Run by check_file_system.
#pragma once

#include <lockstep/testing/file_system_check.hpp>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::testing {

template <class Fixture>
class file_system_name_check : file_system_check<Fixture> {
    using base = file_system_check<Fixture>;
    using base::content, base::expect, base::fails, base::fixture_, base::fs, base::inode, base::make, base::names;
    using base::root, base::run, base::works;

public:
    explicit file_system_name_check(fixture_maker<Fixture> fixtures) : base(std::move(fixtures)) {}
    std::vector<std::string> run() {
        run("directories", [this] { directories(); });
        run("invalid names", [this] { bad_names(); });
        run("paths stay beneath their directory", [this] { paths(); });
        run("symlinks are not followed", [this] { symlinks(); });
        run("removing files and directories", [this] { removing(); });
        run("rename_mode::replace", [this] { rename_replace(); });
        run("rename_mode::no_replace", [this] { rename_no_replace(); });
        run("rename_mode::exchange", [this] { rename_exchange(); });
        run("renaming directories", [this] { rename_directories(); });
        return std::move(base::failures_);
    }

private:
    void directories() {
        expect(names(root()).empty(), "the fixture's directory is not empty");
        works(fs().make_directory(root(), "d", 0755), "make_directory");
        fails(fs().make_directory(root(), "d", 0755), errc::already_exists, "creating an existing directory");
        make(root(), "f", "x");
        fails(fs().make_directory(root(), "f", 0755), errc::already_exists,
              "creating a directory with the name of a file");
        works(fs().make_symlink(root(), "l", "f"), "make_symlink");
        auto d = fs().open_directory_at(root(), "d");
        if (!works(d, "open_directory_at")) return;
        make(*d, "inner", "y");
        const auto items = fs().list(root());
        if (!works(items, "list") || !expect(items->size() == 3, "the listing does not have three items")) return;
        for (const auto& item : *items) {
            const file_type wanted = item.name == "d"   ? file_type::directory
                                     : item.name == "f" ? file_type::regular
                                                        : file_type::symlink;
            expect(item.type == wanted, "wrong type in a listing");
            expect(item.inode == inode(root(), item.name), "wrong inode in a listing");
        }
        expect(names(*d) == std::vector<std::string>{"inner"}, "wrong listing of the inner directory");
        expect(names(*d) == std::vector<std::string>{"inner"}, "the second listing differs");
        auto self = fs().open_directory_at(*d, "");
        expect(self && names(*self) == std::vector<std::string>{"inner"},
               "the empty path did not open the directory itself");
        const auto s = fs().status(*d);
        expect(s && s->type == file_type::directory && s->inode == inode(root(), "d"), "status of an open directory");
        // A handle refers to the directory itself, not to its name.
        works(fs().rename(root(), "d", root(), "e", rename_mode::replace), "renaming it");
        expect(content(*d, "inner") == "y", "the open directory is not usable after a rename");
    }

    void bad_names() {
        make(root(), "f", "");
        using namespace std::string_view_literals;
        for (const auto name : {""sv, "."sv, ".."sv, "a/b"sv, "/"sv, "a\0b"sv}) {
            const std::string what = "the name \"" + std::string(name) + "\"";
            fails(fs().open_file(root(), name, open_mode::create_new, 0644), errc::invalid_argument,
                  what + " of a file");
            fails(fs().make_directory(root(), name, 0755), errc::invalid_argument, what + " of a directory");
            fails(fs().make_symlink(root(), name, "t"), errc::invalid_argument, what + " of a link");
            fails(fs().status_at(root(), name), errc::invalid_argument, "the status of " + what);
            fails(fs().remove_file(root(), name), errc::invalid_argument, "removing " + what);
            fails(fs().rename(root(), "f", root(), name, rename_mode::replace), errc::invalid_argument,
                  "renaming to " + what);
        }
        const std::string longest(255, 'n');
        make(root(), longest, "x");
        expect(content(root(), longest) == "x", "a file with a name of 255 bytes");
        fails(fs().open_file(root(), longest + "n", open_mode::create_new, 0644), errc::name_too_long,
              "a name of 256 bytes");
        const std::string odd = "\x01 \xff\n\"\\*";
        make(root(), odd, "odd");
        expect(content(root(), odd) == "odd", "a file with unusual bytes in its name");
        expect(names(root()) == std::vector<std::string>{odd, "f", longest}, "names are changed in the listing");
    }

    void paths() {
        works(fs().make_directory(root(), "a", 0755), "make_directory");
        auto a = fs().open_directory_at(root(), "a");
        if (!works(a, "open a")) return;
        works(fs().make_directory(*a, "b", 0755), "make_directory inside");
        make(*a, "f", "x");
        works(fs().open_directory_at(root(), "a/b"), "a path with two components");
        fails(fs().open_directory_at(root(), "a/nothing"), errc::not_found, "a missing last component");
        fails(fs().open_directory_at(root(), "nothing/b"), errc::not_found, "a missing first component");
        fails(fs().open_directory_at(root(), "a/f"), errc::not_a_directory, "a path that ends at a file");
        fails(fs().open_directory_at(root(), "a/f/b"), errc::not_a_directory, "a path through a file");
        for (const std::string_view path : {"..", ".", "a/..", "a/./b", "/a", "a/", "a//b", "/"}) {
            fails(fs().open_directory_at(root(), path), errc::invalid_argument, "the path " + std::string(path));
        }
        // 30 names of 200 bytes exceed PATH_MAX (4096), so a single system call cannot open this path.
        const std::string name(200, 'p');
        std::string path;
        auto at = fs().open_directory_at(root(), "");
        for (int i = 0; i < 30 && at; ++i) {
            works(fs().make_directory(*at, name, 0755), "make_directory at a great depth");
            at = fs().open_directory_at(*at, name);
            path += (i == 0 ? "" : "/") + name;
        }
        if (!works(at, "opening at a great depth")) return;
        make(*at, "deep", "down");
        auto again = fs().open_directory_at(root(), path);
        if (works(again, "a path of 6000 bytes"))
            expect(content(*again, "deep") == "down", "found the wrong directory");
    }

    void symlinks() {
        works(fs().make_directory(root(), "d", 0755), "make_directory");
        make(root(), "f", "x");
        const std::string far = "../somewhere/else/" + std::string(1000, 'x');
        works(fs().make_symlink(root(), "to_d", "d"), "make_symlink");
        works(fs().make_symlink(root(), "to_f", "f"), "make_symlink");
        works(fs().make_symlink(root(), "to_nothing", far), "make_symlink to a missing target");
        works(fs().make_symlink(root(), "up", ".."), "make_symlink to ..");
        fails(fs().make_symlink(root(), "f", "d"), errc::already_exists, "make_symlink with the name of a file");
        fails(fs().make_symlink(root(), "to_f", "d"), errc::already_exists, "make_symlink with the name of a symlink");
        const auto target = fs().read_symlink(root(), "to_nothing");
        expect(target && *target == far, "read_symlink returned another target");
        fails(fs().read_symlink(root(), "f"), errc::invalid_argument, "read_symlink of a file");
        fails(fs().read_symlink(root(), "nothing"), errc::not_found, "read_symlink of a missing file");
        for (const auto how : {open_mode::read, open_mode::read_write, open_mode::create_or_open}) {
            fails(fs().open_file(root(), "to_f", how, 0644), errc::symlink_in_path, "opening a symlink to a file");
            fails(fs().open_file(root(), "to_nothing", how, 0644), errc::symlink_in_path,
                  "opening a symlink with a missing target");
        }
        fails(fs().open_file(root(), "to_nothing", open_mode::create_new, 0644), errc::already_exists,
              "create_new with the name of a symlink");
        for (const std::string_view path : {"to_d", "up", "to_d/x", "up/x", "d/../to_d"}) {
            const auto opened = fs().open_directory_at(root(), path);
            const errc why = !path.contains("..") ? errc::symlink_in_path : errc::invalid_argument;
            fails(opened, why, "the path " + std::string(path));
        }
        works(fs().open_directory(fixture_->root() + "/to_d"), "open_directory of a symlink");
        const auto s = fs().status_at(root(), "to_nothing");
        expect(s && s->type == file_type::symlink && s->size == far.size(),
               "status_at did not return the status of the symlink itself");
        works(fs().set_symlink_mtime(root(), "to_nothing", 1'234'567'890'123'456'789), "set_symlink_mtime");
        const auto later = fs().status_at(root(), "to_nothing");
        expect(later && later->mtime_ns == 1'234'567'890'123'456'789, "set_symlink_mtime set another time");
        works(fs().remove_file(root(), "to_d"), "removing a symlink");
        works(fs().status_at(root(), "d"), "the target after removing its symlink");
    }

    void removing() {
        works(fs().make_directory(root(), "d", 0755), "make_directory");
        make(root(), "f", "x");
        fails(fs().remove_file(root(), "nothing"), errc::not_found, "remove_file of a missing file");
        fails(fs().remove_directory(root(), "nothing"), errc::not_found, "remove_directory of a missing directory");
        fails(fs().remove_file(root(), "d"), errc::is_a_directory, "remove_file of a directory");
        fails(fs().remove_directory(root(), "f"), errc::not_a_directory, "remove_directory of a file");
        if (auto d = fs().open_directory_at(root(), "d"); works(d, "open d")) make(*d, "inner", "x");
        fails(fs().remove_directory(root(), "d"), errc::not_empty, "remove_directory of a directory that is not empty");
        if (auto d = fs().open_directory_at(root(), "d"); works(d, "open d"))
            works(fs().remove_file(*d, "inner"), "removing the inner file");
        works(fs().remove_directory(root(), "d"), "remove_directory");
        works(fs().remove_file(root(), "f"), "remove_file");
        expect(names(root()).empty(), "the directory is not empty after removing everything");
    }

    void rename_replace() {
        make(root(), "a", "a");
        make(root(), "b", "b");
        const auto moved = inode(root(), "a");
        works(fs().rename(root(), "a", root(), "b", rename_mode::replace), "renaming to an existing file");
        expect(content(root(), "b") == "a" && inode(root(), "b") == moved, "the wrong file has the new name");
        expect(names(root()) == std::vector<std::string>{"b"}, "the old name still exists");
        fails(fs().rename(root(), "a", root(), "c", rename_mode::replace), errc::not_found, "renaming a missing file");
        works(fs().rename(root(), "b", root(), "b", rename_mode::replace), "renaming a file to its own name");
        works(fs().make_directory(root(), "d", 0755), "make_directory");
        fails(fs().rename(root(), "b", root(), "d", rename_mode::replace), errc::is_a_directory,
              "renaming a file to an existing directory");
        fails(fs().rename(root(), "d", root(), "b", rename_mode::replace), errc::not_a_directory,
              "renaming a directory to an existing file");
        auto d = fs().open_directory_at(root(), "d");
        if (!works(d, "open d")) return;
        works(fs().rename(root(), "b", *d, "inner", rename_mode::replace), "renaming into a directory");
        expect(content(*d, "inner") == "a", "the file is not at its new name");
        works(fs().make_symlink(root(), "l", "x"), "make_symlink");
        works(fs().rename(*d, "inner", root(), "l", rename_mode::replace), "renaming to an existing symlink");
        expect(content(root(), "l") == "a", "the symlink was not replaced");
    }

    void rename_no_replace() {
        make(root(), "a", "a");
        make(root(), "b", "b");
        const auto mode = rename_mode::no_replace;
        fails(fs().rename(root(), "a", root(), "b", mode), errc::already_exists, "renaming to an existing file");
        expect(content(root(), "a") == "a" && content(root(), "b") == "b", "a failed rename changed a file");
        works(fs().rename(root(), "a", root(), "c", mode), "renaming to a free name");
        expect(content(root(), "c") == "a", "the file is not at its new name");
        fails(fs().rename(root(), "a", root(), "d", mode), errc::not_found, "renaming a missing file");
        works(fs().make_symlink(root(), "l", "nothing"), "make_symlink");
        fails(fs().rename(root(), "b", root(), "l", mode), errc::already_exists,
              "renaming to a symlink with a missing target");
    }

    void rename_exchange() {
        make(root(), "a", "a");
        make(root(), "b", "b");
        const auto mode = rename_mode::exchange;
        if constexpr (requires { requires !Fixture::can_exchange; }) {
            fails(fs().rename(root(), "a", root(), "b", mode), errc::unsupported, "exchanging two files");
            expect(content(root(), "a") == "a" && content(root(), "b") == "b", "a refused exchange changed a file");
            return;
        }
        const auto was_a = inode(root(), "a");
        works(fs().rename(root(), "a", root(), "b", mode), "exchanging two files");
        expect(content(root(), "a") == "b" && content(root(), "b") == "a", "the files were not exchanged");
        expect(inode(root(), "b") == was_a, "the inodes were not exchanged");
        fails(fs().rename(root(), "a", root(), "nothing", mode), errc::not_found,
              "exchanging a file with a missing one");
        fails(fs().rename(root(), "nothing", root(), "a", mode), errc::not_found,
              "exchanging a missing file with another");
        works(fs().make_directory(root(), "d", 0755), "make_directory");
        auto d = fs().open_directory_at(root(), "d");
        if (!works(d, "open d")) return;
        make(*d, "inner", "i");
        works(fs().rename(root(), "a", root(), "d", mode), "exchanging a file with a directory");
        expect(content(root(), "d") == "b", "the file is not at the directory's old name");
        auto moved = fs().open_directory_at(root(), "a");
        if (works(moved, "opening the directory at the file's old name"))
            expect(content(*moved, "inner") == "i", "found the wrong directory");
        works(fs().rename(root(), "b", *d, "inner", mode), "exchanging files of different directories");
        expect(content(*d, "inner") == "a" && content(root(), "b") == "i",
               "the files of different directories were not exchanged");
        fails(fs().rename(root(), "a", *d, "inner", mode), errc::invalid_argument,
              "exchanging a directory with its own child");
    }

    void rename_directories() {
        for (const std::string_view name : {"a", "b"}) works(fs().make_directory(root(), name, 0755), "make_directory");
        auto a = fs().open_directory_at(root(), "a");
        if (!works(a, "open a")) return;
        works(fs().make_directory(*a, "inner", 0755), "make_directory inside");
        const auto moved = inode(root(), "a");
        fails(fs().rename(root(), "b", root(), "a", rename_mode::replace), errc::not_empty,
              "renaming to a directory that is not empty");
        auto inner = fs().open_directory_at(root(), "a/inner");
        if (!works(inner, "open a/inner")) return;
        fails(fs().rename(root(), "a", *inner, "x", rename_mode::replace), errc::invalid_argument,
              "renaming a directory into itself");
        fails(fs().rename(root(), "a", *inner, "x", rename_mode::no_replace), errc::invalid_argument,
              "renaming a directory into itself with no_replace");
        works(fs().rename(root(), "a", root(), "b", rename_mode::replace), "renaming to an empty directory");
        expect(inode(root(), "b") == moved && names(root()) == std::vector<std::string>{"b"},
               "found the wrong directory");
        works(fs().open_directory_at(root(), "b/inner"), "opening the content of the renamed directory");
    }
};

}  // namespace lockstep::testing
