// Tests whether a type fulfils the requirements of `watcher` (docs/concepts/watcher.md).
//
// A Fixture provides a started watcher. The root "" and an empty directory "d" are being watched. A new fixture is
// created for each test:
//     auto& watch();                              the watcher to test
//     auto& fs();  directory root();              the file system and the open root directory
//     const std::vector<hint>& hints();           all hints so far
//     bool drive(predicate);                      runs the event loop until predicate() is true; false after a timeout
//
// check_watcher<Fixture>(args...) creates fixtures from args, and returns one line per failure.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/watcher.hpp>

#include <algorithm>
#include <string>
#include <vector>

namespace lockstep::testing {

/// Whether one of the hints, starting at index `from`, covers a change of `path`.
inline bool covered(const std::vector<hint>& hints, std::size_t from, const std::string& path) {
    const auto slash = path.rfind('/');
    const std::string parent = slash == std::string::npos ? std::string{} : path.substr(0, slash);
    return std::any_of(hints.begin() + static_cast<std::ptrdiff_t>(from), hints.end(), [&](const hint& h) {
        return h.what == hint::kind::everything || (h.what == hint::kind::name && h.path == path) ||
               (h.what == hint::kind::directory && h.path == parent);
    });
}

template <class Fixture, class... Args>
std::vector<std::string> check_watcher(const Args&... args) {
    std::vector<std::string> failures;
    // Makes a change, flushes, and checks that each path was covered by a hint before the flush ended.
    const auto edited = [&](Fixture& f, const std::string& what, auto edit, const std::vector<std::string>& paths) {
        const std::size_t from = f.hints().size();
        if (!edit()) return failures.push_back(what + ": the test could not make the change");
        bool done = false, inside = true;
        f.watch().flush([&](error_code) {
            done = true;
            if (inside) failures.push_back(what + ": flush() called the callback before it returned");
        });
        inside = false;
        if (!f.drive([&] { return done; })) return failures.push_back(what + ": flush() never called the callback");
        for (const auto& path : paths)
            if (!covered(f.hints(), from, path))
                failures.push_back(what + ": flush() ended before a hint covered '" + path + "'");
    };
    {
        Fixture f(args...);
        auto root = f.root();
        auto d = f.fs().open_directory_at(root, "d").value();
        const auto make = [&f](auto& dir, const char* name) {
            return bool(f.fs().open_file(dir, name, open_mode::create_new, 0644));
        };
        edited(f, "create", [&] { return make(root, "f"); }, {"f"});
        edited(f, "create below", [&] { return make(d, "f"); }, {"d/f"});
        edited(f, "write",
               [&] {
                   auto file = f.fs().open_file(d, "f", open_mode::read_write, 0);
                   return file && f.fs().write_at(*file, 0, byte_view{}) && f.fs().resize(*file, 3);
               },
               {"d/f"});
        edited(f, "link", [&] { return bool(f.fs().make_symlink(root, "l", "nowhere")); }, {"l"});
        edited(f, "move", [&] { return bool(f.fs().rename(root, "f", d, "g", rename_mode::no_replace)); },
               {"f", "d/g"});
        edited(f, "remove", [&] { return bool(f.fs().remove_file(d, "g")); }, {"d/g"});
        edited(f, "rename of a directory",
               [&] { return bool(f.fs().rename(root, "d", root, "e", rename_mode::replace)); }, {"d", "e"});
        f.watch().add("e", d);
        if (f.watch().add("e", d)) failures.push_back("add() returned true for a known path");
        f.watch().remove("d");
        edited(f, "create in a renamed directory", [&] { return make(d, "h"); }, {"e/h"});
        edited(f, "several flushes", [&] { return make(d, "i") && make(root, "j"); }, {"e/i", "j"});
    }
    {
        Fixture f(args...);
        auto root = f.root();
        f.watch().stop();
        const std::size_t given = f.hints().size();
        (void)f.fs().make_directory(root, "late", 0755);
        (void)f.drive([&] { return f.hints().size() > given; });
        if (f.hints().size() > given) failures.push_back("a hint was given after stop()");
    }
    return failures;
}

}  // namespace lockstep::testing
