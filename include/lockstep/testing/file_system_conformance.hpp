// Tests whether a type fulfils the requirements of `file_system` (docs/concepts/file_system.md). Durability is not
// tested, as that would need a power failure.
//
// A Fixture provides an empty directory. A new one is created for each test:
//     using file_system = …;                the type to test
//     file_system& fs();
//     std::string root();                   path of the directory, for open_directory
//     bool make_other(std::string name);    optional: creates a FIFO, device or socket in it; false if impossible
//     static constexpr bool can_exchange;   optional: if false, rename_mode::exchange must fail with `unsupported`
//
// check_file_system<Fixture>(args...) creates fixtures from args, and returns one line per failure.
#pragma once

#include <lockstep/testing/file_system_check.hpp>
#include <lockstep/testing/file_system_name_check.hpp>

#include <algorithm>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace lockstep::testing {

/// Tests of files, locks and attributes.
template <class Fixture>
class file_system_file_check : file_system_check<Fixture> {
    using base = file_system_check<Fixture>;
    using base::content, base::expect, base::fails, base::fixture_, base::fs, base::inode, base::make, base::names;
    using base::root, base::run, base::works;

public:
    explicit file_system_file_check(fixture_maker<Fixture> fixtures) : base(std::move(fixtures)) {}
    std::vector<std::string> run() {
        run("reading and writing", [this] { read_and_write(); });
        run("open modes", [this] { opening(); });
        run("resizing", [this] { resizing(); });
        run("clone()", [this] { cloning(); });
        run("a removed file stays usable while it is open", [this] { unlinked(); });
        run("permission bits", [this] { modes(); });
        run("timestamps", [this] { times(); });
        run("file status", [this] { statuses(); });
        run("locks", [this] { locks(); });
        run("has_writers()", [this] { writers(); });
        run("is_open_elsewhere()", [this] { other_handles(); });
        run("open_files()", [this] { open_files(); });
        run("watch_files()", [this] { watched_files(); });
        run("special files are not opened", [this] { others(); });
        run("syncing and space", [this] { syncing(); });
        return std::move(base::failures_);
    }

private:
    void read_and_write() {
        auto f = fs().open_file(root(), "f", open_mode::create_new, 0644);
        if (!works(f, "create_new")) return;
        byte_buffer out(4);
        const auto nothing = fs().read_at(*f, 0, out);
        expect(nothing && *nothing == 0, "a new file is not empty");
        works(fs().write_at(*f, 3, as_bytes("abc")), "writing after the end");
        expect(content(*f) == std::string("\0\0\0abc", 6), "the gap is not zeros");
        works(fs().write_at(*f, 4, as_bytes("X")), "writing inside");
        const auto part = fs().read_at(*f, 3, out);
        expect(part && *part == 3 && as_text(byte_view(out).first(3)) == "aXc",
               "a read across the end does not stop at the end");
        const auto behind = fs().read_at(*f, 100, out);
        expect(behind && *behind == 0, "a read after the end returned data");
        works(fs().write_at(*f, 6, {}), "writing 0 bytes");
        const auto s = fs().status(*f);
        expect(s && s->size == 6, "wrong size");
        auto reader = fs().open_file(root(), "f", open_mode::read, 0);
        if (works(reader, "opening to read")) {
            expect(content(*reader) == content(*f), "another descriptor reads different data");
            expect(!fs().write_at(*reader, 0, as_bytes("no")), "writing to a file opened for reading succeeded");
        }
    }

    void opening() {
        fails(fs().open_file(root(), "f", open_mode::read, 0), errc::not_found, "opening a missing file with read");
        fails(fs().open_file(root(), "f", open_mode::read_write, 0), errc::not_found,
              "opening a missing file with read_write");
        works(fs().open_file(root(), "f", open_mode::create_or_open, 0644),
              "opening a missing file with create_or_open");
        if (auto f = fs().open_file(root(), "f", open_mode::read_write, 0); works(f, "read_write")) {
            works(fs().write_at(*f, 0, as_bytes("kept")), "writing");
        }
        fails(fs().open_file(root(), "f", open_mode::create_new, 0644), errc::already_exists, "create_new over a file");
        if (auto f = fs().open_file(root(), "f", open_mode::create_or_open, 0600); works(f, "create_or_open")) {
            expect(content(*f) == "kept", "create_or_open changed the content");
            const auto s = fs().status(*f);
            expect(s && s->mode == 0644, "create_or_open changed the mode of the existing file");
        }
        works(fs().make_directory(root(), "d", 0755), "make_directory");
        for (const auto how : {open_mode::read, open_mode::read_write, open_mode::create_or_open}) {
            fails(fs().open_file(root(), "d", how, 0644), errc::is_a_directory, "opening a directory as a file");
        }
        fails(fs().open_file(root(), "d", open_mode::create_new, 0644), errc::already_exists,
              "create_new over a directory");
        fails(fs().open_directory(fixture_->root() + "/nothing"), errc::not_found, "open_directory of a missing path");
        fails(fs().open_directory(fixture_->root() + "/f"), errc::not_a_directory, "open_directory of a file");
        works(fs().open_directory(fixture_->root() + "/d"), "open_directory of a path");
    }

    void resizing() {
        auto f = fs().open_file(root(), "f", open_mode::create_new, 0644);
        if (!works(f, "create_new")) return;
        works(fs().write_at(*f, 0, as_bytes("abcdef")), "writing");
        works(fs().resize(*f, 2), "shrinking");
        expect(content(*f) == "ab", "wrong content after shrinking");
        works(fs().resize(*f, 4), "growing");
        expect(content(*f) == std::string("ab\0\0", 4), "growing did not add zeros");
    }

    void cloning() {
        if constexpr (clones_files<std::remove_reference_t<decltype(fs())>>) {
            make(root(), "f", "abcdef");
            auto from = fs().open_file(root(), "f", open_mode::read, 0);
            auto writer = fs().open_file(root(), "f", open_mode::read_write, 0);
            auto to = fs().open_file(root(), "g", open_mode::create_new, 0600);
            if (!works(from, "open") || !works(writer, "open to write") || !works(to, "create_new")) return;
            const auto cloned = fs().clone(*from, *to);
            if (!cloned) return fails(cloned, errc::unsupported, "clone");
            expect(content(*to) == "abcdef", "the clone has another content");
            works(fs().write_at(*writer, 0, as_bytes("X")), "writing to the original");
            works(fs().write_at(*to, 5, as_bytes("Y")), "writing to the clone");
            expect(content(*from) == "Xbcdef" && content(*to) == "abcdeY", "a write changed both files");
        }
    }

    void unlinked() {
        auto f = fs().open_file(root(), "f", open_mode::create_new, 0644);
        if (!works(f, "create_new")) return;
        works(fs().write_at(*f, 0, as_bytes("still")), "writing");
        works(fs().remove_file(root(), "f"), "remove_file");
        expect(content(*f) == "still", "the content is lost after removing the name");
        works(fs().write_at(*f, 5, as_bytes(" here")), "writing to the removed file");
        expect(content(*f) == "still here", "data written to the removed file are lost");
        const auto s = fs().status(*f);
        expect(s && s->links == 0, "the removed file still has a link");
        make(root(), "f", "new");
        expect(content(*f) == "still here" && content(root(), "f") == "new",
               "a new file with the same name shares data with the removed one");
    }

    void modes() {
        for (const std::uint32_t mode : {0777u, 0666u, 0600u, 0444u, 0000u}) {
            const std::string name = "m" + std::to_string(mode);
            auto f = fs().open_file(root(), name, open_mode::create_new, mode);
            const auto s = fs().status_at(root(), name);
            expect(f && s && s->mode == mode, "wrong mode of a file created with " + std::to_string(mode));
            works(fs().make_directory(root(), "d" + name, mode), "make_directory");
            const auto d = fs().status_at(root(), "d" + name);
            expect(d && d->mode == mode, "wrong mode of a directory created with " + std::to_string(mode));
            if (!f) continue;
            works(fs().write_at(*f, 0, as_bytes("x")), "writing to a new file, whatever its mode");
            works(fs().set_mode(*f, 0751), "set_mode");
            const auto later = fs().status(*f);
            expect(later && later->mode == 0751, "set_mode set another mode");
        }
        works(fs().make_directory(root(), "d", 0755), "make_directory");
        auto d = fs().open_directory_at(root(), "d");
        if (!works(d, "open d")) return;
        works(fs().set_mode(*d, 0500), "set_mode of a directory");
        const auto s = fs().status_at(root(), "d");
        expect(s && s->mode == 0500, "set_mode of a directory set another mode");
        works(fs().set_mode(*d, 0), "set_mode of a directory to 0");
        works(fs().set_directory_mode_at(root(), "d", 0755), "set_directory_mode_at of a directory with mode 0");
        const auto open_again = fs().status_at(root(), "d");
        expect(open_again && open_again->mode == 0755, "set_directory_mode_at set another mode");
        make(root(), "plain", "x");
        const auto refused = fs().set_directory_mode_at(root(), "plain", 0700);
        expect(!refused && refused.error() == errc::not_a_directory,
               "set_directory_mode_at of a file did not fail with not_a_directory");
    }

    void times() {
        make(root(), "f", "x");
        auto f = fs().open_file(root(), "f", open_mode::read_write, 0);
        if (!works(f, "open")) return;
        for (const std::int64_t ns :
             {std::int64_t{1'600'000'000'123'456'789}, std::int64_t{0}, std::int64_t{-1'500'000'000}}) {
            works(fs().set_mtime(*f, ns), "set_mtime");
            const auto s = fs().status(*f);
            expect(s && s->mtime_ns == ns, "set_mtime set another time");
        }
        // Changes of attributes update ctime. Changes of the content update mtime too.
        const auto before = fs().clock_ns();
        works(fs().write_at(*f, 0, as_bytes("y")), "writing");
        const auto after = fs().status(*f);
        expect(after && after->mtime_ns >= before && after->ctime_ns >= before,
               "writing did not update mtime and ctime");
        works(fs().set_mtime(*f, 77), "set_mtime");
        const auto set = fs().status(*f);
        expect(set && set->ctime_ns >= before, "set_mtime did not update ctime");
        auto d = fs().open_directory_at(root(), "");
        if (!works(d, "open")) return;
        works(fs().set_mtime(*d, 42), "set_mtime of a directory");
        expect(fs().status(*d) && fs().status(*d)->mtime_ns == 42, "set_mtime of a directory set another time");
        make(root(), "g", "x");
        expect(fs().status(*d) && fs().status(*d)->mtime_ns >= before,
               "creating a file did not update the directory's mtime");
    }

    void statuses() {
        const auto before = fs().clock_ns();
        make(root(), "f", "four");
        const auto by_name = fs().status_at(root(), "f");
        auto f = fs().open_file(root(), "f", open_mode::read, 0);
        if (!works(by_name, "status_at") || !works(f, "open")) return;
        const auto by_file = fs().status(*f);
        expect(by_file && *by_file == *by_name, "status and status_at return different results");
        expect(by_name->type == file_type::regular && by_name->size == 4 && by_name->links == 1,
               "wrong type, size or number of links");
        expect(by_name->inode != 0, "the inode is 0");
        expect(by_name->birth_ns == 0 || by_name->birth_ns >= before, "birth_ns is earlier than the creation");
        const auto dir = fs().status(root());
        expect(dir && dir->device == by_name->device && dir->inode != by_name->inode,
               "wrong device or inode of the directory");
        fails(fs().status_at(root(), "nothing"), errc::not_found, "status of a missing file");
        make(root(), "g", "");
        expect(inode(root(), "g") != by_name->inode, "two files have the same inode");
    }

    void locks() {
        {
            auto lock = fs().lock_file(root(), "lock");
            if (!works(lock, "lock_file")) return;
            fails(fs().lock_file(root(), "lock"), errc::busy, "locking a locked file");
            works(fs().lock_file(root(), "other"), "locking another file");
        }
        works(fs().lock_file(root(), "lock"), "locking again after the release");
    }

    void writers() {
        make(root(), "f", "x");
        auto reader = fs().open_file(root(), "f", open_mode::read, 0);
        if (!works(reader, "open")) return;
        const auto none = fs().has_writers(*reader);
        if (!none) return fails(none, errc::unsupported, "has_writers");
        expect(!*none, "reported a writer although there is none");
        {
            auto writer = fs().open_file(root(), "f", open_mode::read_write, 0);
            if (!works(writer, "open to write")) return;
            const auto one = fs().has_writers(*reader);
            expect(one && *one, "did not report a writer");
            works(fs().remove_file(root(), "f"), "remove_file");
            const auto still = fs().has_writers(*reader);
            expect(still && *still, "did not report a writer of a removed file");
        }
        const auto gone = fs().has_writers(*reader);
        expect(gone && !*gone, "reported a writer that has closed the file");
    }

    void other_handles() {
        if constexpr (tells_other_handles<std::remove_reference_t<decltype(fs())>>) {
            make(root(), "f", "x");
            auto own = fs().open_file(root(), "f", open_mode::read_write, 0);
            if (!works(own, "open")) return;
            for (const open_mode how : {open_mode::read, open_mode::read_write}) {
                const auto alone = fs().is_open_elsewhere(*own);
                if (!alone) return fails(alone, errc::unsupported, "is_open_elsewhere");
                expect(!*alone, "reported another handle although there is none");
                const auto other = fs().open_file(root(), "f", how, 0);
                const auto shared = fs().is_open_elsewhere(*own);
                expect(other && shared && *shared, "did not report another handle");
            }
        }
    }

    void open_files() {
        if constexpr (lists_open_files<std::remove_reference_t<decltype(fs())>>) {
            make(root(), "f", "x");
            const auto status = fs().status_at(root(), "f");
            if (!works(status, "status_at")) return;
            const auto is_listed = [&] {
                const auto files = fs().open_files();
                const open_inode wanted{status->device, status->inode};
                return works(files, "open_files") && std::ranges::contains(*files, wanted);
            };
            expect(!is_listed(), "listed a file that is closed");
            auto writer = fs().open_file(root(), "f", open_mode::read_write, 0);
            if (!works(writer, "open to write")) return;
            works(fs().rename(root(), "f", root(), "g", rename_mode::replace), "rename");
            expect(is_listed(), "did not list a renamed file that this process has open for writing");
        }
    }

    void others() {
        if constexpr (requires {
                          { fixture_->make_other(std::string()) } -> std::same_as<bool>;
                      }) {
            if (!fixture_->make_other("other")) return;
            for (const auto how : {open_mode::read, open_mode::read_write, open_mode::create_or_open}) {
                fails(fs().open_file(root(), "other", how, 0644), errc::unsupported, "opening a special file");
            }
            const auto s = fs().status_at(root(), "other");
            expect(s && s->type == file_type::other, "wrong type in its status");
            const auto items = fs().list(root());
            expect(items && items->size() == 1 && items->front().type == file_type::other, "wrong type in a listing");
        }
    }

    void watched_files() {
        if constexpr (watches_files<std::remove_reference_t<decltype(fs())>>) {
            constexpr std::size_t many = 64;
            std::vector<std::string> files;
            for (std::size_t i = 0; i < many; ++i) make(root(), files.emplace_back(std::to_string(i)), "x");
            const auto watch = fs().watch_files(root(), files);
            if (!watch) return fails(watch, errc::unsupported, "watch_files");
            works(fs().rename(root(), files.back(), root(), "f", rename_mode::replace), "rename");
            const auto placed = fs().status_at(root(), "f");
            if (!works(placed, "status_at")) return;
            const auto untouched = fs().check_untouched(*watch, placed->ctime_ns);
            if (!untouched) return fails(untouched, errc::unsupported, "check_untouched");
            auto f = fs().open_file(root(), "f", open_mode::read_write, 0);
            if (!works(f, "open")) return;
            works(fs().write_at(*f, 0, as_bytes("y")), "write_at");
            const auto written = fs().status(*f);
            expect(written && written->ctime_ns > placed->ctime_ns, "a write after the check left the ctime as it was");
            expect(!fs().check_untouched(*watch, placed->ctime_ns), "the watch missed a write");
        }
    }

    void syncing() {
        make(root(), "f", "x");
        auto f = fs().open_file(root(), "f", open_mode::read_write, 0);
        if (!works(f, "open")) return;
        works(fs().sync_data(*f), "sync_data");
        works(fs().sync_file(*f), "sync_file");
        works(fs().sync_directory(root()), "sync_directory");
        if constexpr (syncs_volumes<std::remove_reference_t<decltype(fs())>>)
            works(fs().sync_volume(root()), "sync_volume");
        const auto space = fs().available_bytes(root());
        expect(space ? *space > 0 : space.error() == errc::unsupported, "available_bytes returned 0");
    }
};

template <class Fixture, class... Args>
std::vector<std::string> check_file_system(const Args&... args) {
    const auto fixtures = fixtures_from<Fixture>(args...);
    auto failures = file_system_file_check<Fixture>(fixtures).run();
    for (auto& failure : file_system_name_check<Fixture>(fixtures).run()) failures.push_back(std::move(failure));
    return failures;
}

}  // namespace lockstep::testing
