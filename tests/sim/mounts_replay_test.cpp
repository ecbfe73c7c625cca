// Runs the same mounts and unmounts on a simulated disk and on the real kernel. Results and inotify events must agree.
// The real mounts are in a private mount namespace, and disappear with it.
#include <tests/catch.hpp>

#include <sim/computer/machine.hpp>

#include <lockstep/os/file_error.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <fcntl.h>
#include <sched.h>
#include <sys/inotify.h>
#include <sys/mount.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <thread>
#include <vector>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

std::string say(error_code e) { return e ? e.message() : "done"; }
template <class T>
std::string say(const result<T>& r) {
    return r ? "done" : r.error().message();
}

/// The interface of both kernels. Paths begin with a slash and are relative to the test's directory.
struct mounter {
    std::function<std::string(const std::string& path)> mount;
    std::function<std::string(const std::string& path, bool lazy)> unmount;
    std::function<void(const std::string& path)> watch;
    /// The events since the last call, one per line: watched path, kind and name.
    std::function<std::string()> events;
};

/// Runs a fixed sequence of operations, and returns a transcript.
template <class FileSystem>
std::string story(FileSystem& fs, const std::string& top, const mounter& m) {
    std::string text;
    const auto tell = [&](const std::string& what, const std::string& came) { text += what + ": " + came + "\n"; };
    const auto open = [&](const std::string& path) { return fs.open_directory(top + path).value(); };
    const auto make = [&](const std::string& above, const std::string& name) {
        auto d = open(above);
        tell("make " + above + "/" + name, say(fs.make_directory(d, name, 0755)));
    };
    const auto write = [&](const std::string& above, const std::string& name) {
        auto d = open(above);
        auto file = fs.open_file(d, name, open_mode::create_or_open, 0644);
        REQUIRE(file.has_value());
        tell("write " + above + "/" + name, say(fs.write_at(*file, 0, as_bytes("text"))));
    };
    const auto move = [&](const std::string& from, const std::string& name, const std::string& to,
                          const std::string& new_name, rename_mode how) {
        auto a = open(from), b = open(to);
        tell("move " + from + "/" + name + " to " + to + "/" + new_name, say(fs.rename(a, name, b, new_name, how)));
    };
    const auto remove = [&](const std::string& above, const std::string& name) {
        auto d = open(above);
        tell("remove " + above + "/" + name, say(fs.remove_directory(d, name)));
    };
    const auto look = [&](const std::string& above) {
        auto d = open(above);
        std::string names;
        auto items = fs.list(d).value();
        std::ranges::sort(items, {}, &directory_item::name);
        for (const auto& item : items) {
            const bool other = fs.status_at(d, item.name)->device != fs.status(d)->device;
            names += item.name + (other ? " on another disk, " : ", ");
        }
        tell("in " + above, names);
    };
    const auto heard = [&] { tell("heard", "\n" + m.events()); };

    for (const char* name : {"covered", "plain"}) make("", name);
    write("/covered", "old");
    make("/covered", "below");
    for (const char* path : {"", "/covered", "/covered/below"}) m.watch(path);
    tell("mount", m.mount("/covered"));
    heard();
    look("");
    look("/covered");
    write("/covered", "new");
    make("/covered", "inner");
    heard();
    m.watch("/covered");
    m.watch("/covered/inner");
    move("", "covered", "", "elsewhere", rename_mode::replace);
    move("", "plain", "", "covered", rename_mode::replace);
    move("", "plain", "", "covered", rename_mode::exchange);
    move("", "plain", "", "covered", rename_mode::no_replace);
    move("", "plain", "/covered", "plain", rename_mode::replace);
    move("", "nothing", "/covered", "plain", rename_mode::replace);
    move("/covered", "new", "", "new", rename_mode::replace);
    remove("", "covered");
    {
        auto root = open("/covered");
        tell("chmod", say(fs.set_mode(root, 0700)));
        tell("unmount while it is open", m.unmount("/covered", false));
    }
    heard();
    tell("mount in it", m.mount("/covered/inner"));
    write("/covered/inner", "innermost");
    look("/covered");
    tell("unmount with a mount in it", m.unmount("/covered", false));
    tell("unmount that", m.unmount("/covered/inner", false));
    heard();
    {
        auto held = open("/covered/inner");
        tell("unmount lazily", m.unmount("/covered", true));
        heard();
        look("/covered");
        tell("use it on", say(fs.make_directory(held, "late", 0755)));
        heard();
    }
    heard();
    write("/covered", "old");
    make("/covered/below", "again");
    heard();
    tell("mount again", m.mount("/plain"));
    tell("unmount", m.unmount("/plain", false));
    heard();
    return text;
}

const char* name_of(event_kind kind) {
    constexpr const char* names[] = {"",           "created",  "modified",  "closed",       "attributes",
                                     "moved from", "moved to", "removed",   "self removed", "self moved",
                                     "ignored",    "overflow", "unmounted", "broken"};
    return names[static_cast<std::size_t>(kind)];
}

std::string on_the_real_kernel(const std::string& top) {
    os::posix_file_system fs;
    const int events = ::inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    REQUIRE(events >= 0);
    std::map<int, std::string> watched;
    mounter m;
    m.mount = [&](const std::string& path) {
        return ::mount("none", (top + path).c_str(), "tmpfs", 0, "mode=755") == 0 ? "done" : say(os::file_error(errno));
    };
    m.unmount = [&](const std::string& path, bool lazy) {
        return ::umount2((top + path).c_str(), lazy ? MNT_DETACH : 0) == 0 ? "done" : say(os::file_error(errno));
    };
    m.watch = [&](const std::string& path) {
        const int wd = ::inotify_add_watch(events, (top + path).c_str(),
                                           IN_CREATE | IN_MODIFY | IN_CLOSE_WRITE | IN_ATTRIB | IN_MOVED_FROM |
                                               IN_MOVED_TO | IN_DELETE | IN_DELETE_SELF | IN_MOVE_SELF);
        REQUIRE(wd > 0);
        watched[wd] = watched.contains(wd) ? watched[wd] : path + " " + std::to_string(watched.size());
    };
    m.events = [&] {
        const std::pair<std::uint32_t, event_kind> kinds[] = {
            {IN_CREATE, event_kind::created},           {IN_MODIFY, event_kind::modified},
            {IN_CLOSE_WRITE, event_kind::closed_write}, {IN_ATTRIB, event_kind::attributes},
            {IN_MOVED_FROM, event_kind::moved_from},    {IN_MOVED_TO, event_kind::moved_to},
            {IN_DELETE, event_kind::removed},           {IN_DELETE_SELF, event_kind::self_removed},
            {IN_MOVE_SELF, event_kind::self_moved},     {IN_IGNORED, event_kind::ignored},
            {IN_UNMOUNT, event_kind::unmounted}};
        std::vector<std::string> lines;
        alignas(inotify_event) std::array<char, 65536> buffer;
        for (ssize_t n = 0; (n = ::read(events, buffer.data(), buffer.size())) > 0;)
            for (ssize_t at = 0; at < n;) {
                inotify_event e;
                std::memcpy(&e, buffer.data() + at, sizeof e);
                const std::string name = e.len ? buffer.data() + at + sizeof e : "";
                for (const auto& [bit, kind] : kinds)
                    if (e.mask & bit) lines.push_back(watched[e.wd] + " " + name_of(kind) + " " + name + "\n");
                at += static_cast<ssize_t>(sizeof e + e.len);
            }
        std::ranges::sort(lines);  // unmount events have no defined order
        std::string text;
        for (const auto& line : lines) text += line;
        return text;
    };
    const std::string text = story(fs, top, m);
    ::close(events);
    return text;
}

std::string on_a_simulated_one() {
    world w(1);
    links cables(w);
    sim_network network(w, cables);
    machine_options options;
    options.kernel_events.queue_max = options.kernel_events.read_max = 100'000;
    machine box(w, cables, network, nullptr, node_id(1), options);
    box.set_program([](node_system&) { return std::make_shared<int>(0); });
    REQUIRE(box.start());
    sim_disk& disk = box.disk();
    sim_file_system& fs = box.system()->file_system;
    sim_kernel_events& events = box.system()->kernel_events;
    REQUIRE(events.start([] {}));
    std::map<watch_id, std::string> watched;
    std::map<std::string, sim_disk::mount_id> mounted;
    mounter m;
    m.mount = [&](const std::string& path) {
        mounted[path] = disk.make_volume();
        return say(disk.mount(mounted[path], path));
    };
    m.unmount = [&](const std::string& path, bool lazy) {
        return say(disk.unmount(mounted.at(path), lazy ? unmount_mode::lazy : unmount_mode::when_unused));
    };
    m.watch = [&](const std::string& path) {
        const watch_id id = events.add(fs.open_directory(path + "/").value()).value();
        watched.emplace(id, path + " " + std::to_string(watched.size()));
    };
    m.events = [&] {
        std::vector<std::string> lines;
        for (const kernel_event& e : events.read())
            lines.push_back(watched[e.watch] + " " + name_of(e.kind) + " " + e.name + "\n");
        std::ranges::sort(lines);
        std::string text;
        for (const auto& line : lines) text += line;
        return text;
    };
    return story(fs, "", m);
}

}  // namespace

TEST_CASE("mounts give the same results and events as on the real kernel") {
    std::string real;
    bool possible = false;
    const std::string top =
        (std::filesystem::temp_directory_path() / ("lockstep-mounts-" + std::to_string(::getpid()))).string();
    std::filesystem::create_directory(top);
    std::thread own_mounts([&] {
        possible = ::unshare(CLONE_NEWNS) == 0 && ::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0;
        if (possible) real = on_the_real_kernel(top);
    });
    own_mounts.join();
    std::filesystem::remove_all(top);
    if (!possible) {
        report_skip("mounts need root");
        return;
    }
    CHECK(on_a_simulated_one() == real);
}
