// Runs the same random operations on the simulated file system and on the real kernel. Errors, statuses, trees, mtimes,
// ctimes and inotify events must agree, or the simulator proves nothing.
#include <tests/catch.hpp>

#include <sim/computer/machine.hpp>

#include <lockstep/os/file_error.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <sys/inotify.h>
#include <time.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

constexpr std::int64_t untouched_ns = 1'000'000'000;

/// Only users create hard links, so the file_system concept has no such call.
result<> make_hard_link(sim_disk&, os::posix_file_system::directory& from, const std::string& name,
                        os::posix_file_system::directory& to, const std::string& new_name) {
    if (::linkat(from.native_handle(), name.c_str(), to.native_handle(), new_name.c_str(), 0) == 0) return {};
    return os::file_error(errno);
}
result<> make_hard_link(sim_disk& disk, sim_file_system::directory& from, const std::string& name,
                        sim_file_system::directory& to, const std::string& new_name) {
    return disk.make_hard_link(from.native_handle(), name, to.native_handle(), new_name);
}

/// One file system under test; every answer becomes text.
template <class FileSystem>
class replayer {
public:
    /// `disk` is used only with the simulated file system.
    replayer(FileSystem& fs, sim_disk& disk, const std::string& root)
        : fs_(fs), disk_(disk), root_(fs.open_directory(root).value()) {}

    /// Runs one random operation and returns its result. `draw` gives the same numbers to both file systems.
    std::string operate(random_generator draw) {
        const auto what = draw.below(27);
        const std::string path = some_path(draw), to = some_path(draw);
        const std::size_t slot = draw.below(3);
        const auto at = draw.below(40);
        const auto how = static_cast<rename_mode>(draw.below(3));
        const auto mode = static_cast<std::uint32_t>(draw.below(2) ? 0640 : 0755);
        const std::string text(1 + draw.below(30), static_cast<char>('a' + draw.below(26)));
        auto dir = open_above(path);
        if (!dir) return "above: " + dir.error().message();
        const std::string name = last(path);
        switch (what) {
            case 0:
            case 1: return keep(files_[slot], fs_.open_file(*dir, name, open_mode::create_or_open, mode));
            case 2: return keep(files_[slot], fs_.open_file(*dir, name, open_mode::create_new, mode));
            case 3: return keep(files_[slot], fs_.open_file(*dir, name, open_mode::read, mode));
            case 4: return keep(files_[slot], fs_.open_file(*dir, name, open_mode::read_write, mode));
            case 5:
            case 6: return with(slot, [&](auto& f) { return say(fs_.write_at(f, at, as_bytes(text))); });
            case 7: return with(slot, [&](auto& f) { return say(fs_.resize(f, at)); });
            case 8: return with(slot, [&](auto& f) { return say(fs_.set_mode(f, mode)); });
            case 9: return with(slot, [&](auto& f) { return say(fs_.set_mtime(f, untouched_ns * 7)); });
            case 10: return with(slot, [&](auto& f) { return read(f); });
            case 11: return with(slot, [&](auto& f) { return say_status(fs_.status(f)); });
            case 12:
                return with(slot, [&](auto& f) {
                    const auto writers = fs_.has_writers(f);
                    return writers ? std::string(*writers ? "writers" : "none") : writers.error().message();
                });
            case 13:
            case 14: return say(fs_.make_directory(*dir, name, mode));
            case 15: return say(fs_.remove_directory(*dir, name));
            case 16: return say(fs_.remove_file(*dir, name));
            case 17: return say(fs_.make_symlink(*dir, name, draw.below(9) ? to : ""));
            case 18: {
                auto target = fs_.read_symlink(*dir, name);
                return target ? *target : target.error().message();
            }
            case 19: return say_status(fs_.status_at(*dir, name));
            case 20: files_[slot].reset(); return "closed";
            case 21: {
                auto opened = fs_.open_directory_at(root_, path);
                if (!opened) return opened.error().message();
                directories_[slot % 2].emplace(std::move(*opened));
                return "kept";
            }
            case 22: {
                if (!directories_[slot % 2]) return "none";
                auto& held = *directories_[slot % 2];
                const std::string said = say(fs_.make_directory(held, name, mode)) + say(fs_.set_mode(held, 0755));
                if (slot == 2) directories_[slot % 2].reset();
                return said;
            }
            default: {
                auto other = open_above(to);
                if (!other) return "other: " + other.error().message();
                const bool bad_name =
                    last(path).size() > 200 || last(to).size() > 200 || last(path) == ".." || last(to) == "..";
                if (what > 24) return bad_name ? "no name" : say(make_hard_link(disk_, *dir, name, *other, last(to)));
                return say(fs_.rename(*dir, name, *other, last(to), how));
            }
        }
    }

    /// The tree as text: inodes by the order of their first name.
    std::string dump() {
        std::map<std::uint64_t, std::size_t> known;
        return dump(root_, "", known);
    }

    /// Makes all modification times the same, to see which ones the next operation touches.
    void mark_times(const typename FileSystem::directory& at) {
        for (const auto& item : sorted(at)) {
            if (item.type == file_type::directory) mark_times(fs_.open_directory_at(at, item.name).value());
            REQUIRE(fs_.set_symlink_mtime(at, item.name, untouched_ns));
        }
    }
    /// The ctime of each inode.
    using change_times = std::map<std::uint64_t, std::int64_t>;
    change_times when_changed() {
        change_times times{{fs_.status(root_)->inode, fs_.status(root_)->ctime_ns}};
        for_each(root_, "", [&](const std::string&, const file_status& s) { times[s.inode] = s.ctime_ns; });
        return times;
    }
    /// The paths that are new or have a later ctime than in `before`.
    std::string changed_since(const change_times& before) {
        std::string text;
        const auto look = [&](const std::string& path, const file_status& s) {
            const auto then = before.find(s.inode);
            if (then == before.end() || s.ctime_ns > then->second) text += path + "\n";
        };
        look("the root", *fs_.status(root_));
        for_each(root_, "", look);
        return text;
    }
    const typename FileSystem::directory& root() const { return root_; }

private:
    template <class F>
    void for_each(const typename FileSystem::directory& at, const std::string& path, const F& f) {
        for (const auto& item : sorted(at)) {
            f(path + "/" + item.name, *fs_.status_at(at, item.name));
            if (item.type == file_type::directory)
                for_each(fs_.open_directory_at(at, item.name).value(), path + "/" + item.name, f);
        }
    }
    static std::string some_path(random_generator& draw) {
        std::string path(1, static_cast<char>('a' + draw.below(4)));
        for (auto more = draw.below(3); more > 0; --more) {
            path += '/';
            path += static_cast<char>('a' + draw.below(4));
        }
        if (draw.one_in(60)) path += draw.one_in(2) ? "/.." : "/" + std::string(256, 'x');
        return path;
    }
    static std::string last(const std::string& path) { return path.substr(path.rfind('/') + 1); }
    auto open_above(const std::string& path) {
        const auto slash = path.rfind('/');
        return fs_.open_directory_at(root_, slash == path.npos ? "" : path.substr(0, slash));
    }
    static std::string say(const result<>& r) { return r ? "ok" : r.error().message(); }

    template <class Handle>
    static std::string keep(std::optional<Handle>& slot, result<Handle> opened) {
        if (!opened) return opened.error().message();
        slot.emplace(std::move(*opened));
        return "opened";
    }
    template <class F>
    std::string with(std::size_t slot, F f) {
        return files_[slot] ? f(*files_[slot]) : "no file";
    }
    std::string read(typename FileSystem::file& f) {
        std::array<std::byte, 64> out{};
        const auto got = fs_.read_at(f, 0, out);
        return got ? std::string(as_text(out).substr(0, *got)) : got.error().message();
    }
    static std::string say_status(const result<file_status>& r) {
        if (!r) return r.error().message();
        const file_status& s = *r;
        std::string text = std::to_string(static_cast<int>(s.type)) + " mode " + std::to_string(s.mode);
        if (s.type != file_type::directory)
            text += " size " + std::to_string(s.size) + " links " + std::to_string(s.links);
        if (s.mtime_ns <= untouched_ns * 7) text += " mtime " + std::to_string(s.mtime_ns);
        return text;
    }
    auto sorted(const typename FileSystem::directory& at) {
        auto items = fs_.list(at).value();
        std::sort(items.begin(), items.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
        return items;
    }
    std::string dump(const typename FileSystem::directory& at, const std::string& path,
                     std::map<std::uint64_t, std::size_t>& known) {
        std::string text;
        for (const auto& item : sorted(at)) {
            const auto status = fs_.status_at(at, item.name);
            const auto number = known.emplace(item.inode, known.size()).first->second;
            REQUIRE(status->inode == item.inode);
            REQUIRE(status->type == item.type);
            text += path + "/" + item.name + " #" + std::to_string(number) + " " + say_status(status);
            if (item.type == file_type::regular) {
                auto file = fs_.open_file(at, item.name, open_mode::read, 0);
                text += " " + read(*file);
            }
            text += "\n";
            if (item.type == file_type::directory)
                text += dump(fs_.open_directory_at(at, item.name).value(), path + "/" + item.name, known);
        }
        return text;
    }

    FileSystem& fs_;
    sim_disk& disk_;
    typename FileSystem::directory root_;
    std::array<std::optional<typename FileSystem::file>, 3> files_;
    std::array<std::optional<typename FileSystem::directory>, 2> directories_;
};

struct temporary_directory {
    temporary_directory() {
        std::string pattern = (std::filesystem::temp_directory_path() / "lockstep-replay-XXXXXX").string();
        REQUIRE(::mkdtemp(pattern.data()) != nullptr);
        path = pattern;
    }
    ~temporary_directory() {
        std::error_code ignored;
        std::filesystem::remove_all(path, ignored);
    }
    std::string path;
};

/// Waits until the kernel's coarse clock is later than all `times`.
void let_stamps_pass(const std::map<std::uint64_t, std::int64_t>& times) {
    std::int64_t latest = 0;
    for (const auto& [inode, at] : times) latest = std::max(latest, at);
    for (timespec now{}; now.tv_sec * 1'000'000'000 + now.tv_nsec <= latest;) {
        ::usleep(500);
        ::clock_gettime(CLOCK_REALTIME_COARSE, &now);
    }
}

/// A simulated machine without a program, for its file system alone.
struct simulated {
    explicit simulated(std::uint64_t seed, const machine_options& options = large())
        : w(seed), cables(w), network(w, cables), box(w, cables, network, nullptr, node_id(1), options) {
        box.set_program([](node_system&) { return std::make_shared<int>(0); });
        REQUIRE(box.start());
    }
    static machine_options large() {
        machine_options options;
        options.kernel_events.queue_max = options.kernel_events.read_max = 100'000;
        return options;
    }
    world w;
    links cables;
    sim_network network;
    machine box;
};

/// Watches directories with the real inotify.
class real_events {
public:
    real_events() : fd_(::inotify_init1(IN_NONBLOCK | IN_CLOEXEC)) { REQUIRE(fd_ >= 0); }
    ~real_events() { ::close(fd_); }
    real_events(const real_events&) = delete;
    real_events& operator=(const real_events&) = delete;

    watch_id add(const os::posix_file_system::directory& dir) {
        const std::string path = "/proc/self/fd/" + std::to_string(dir.native_handle());
        const int wd = ::inotify_add_watch(fd_, path.c_str(),
                                           IN_CREATE | IN_MODIFY | IN_CLOSE_WRITE | IN_ATTRIB | IN_MOVED_FROM |
                                               IN_MOVED_TO | IN_DELETE | IN_DELETE_SELF | IN_MOVE_SELF);
        REQUIRE(wd > 0);
        return wd;
    }
    std::vector<kernel_event> read() {
        std::vector<kernel_event> events;
        alignas(inotify_event) std::array<char, 65536> buffer;
        for (ssize_t n = 0; (n = ::read(fd_, buffer.data(), buffer.size())) > 0;) {
            for (ssize_t at = 0; at < n;) {
                inotify_event e;
                std::memcpy(&e, buffer.data() + at, sizeof e);
                const char* name = buffer.data() + at + sizeof e;
                events.push_back({e.wd, kind_of(e.mask), (e.mask & IN_ISDIR) != 0, e.cookie, e.len ? name : ""});
                at += static_cast<ssize_t>(sizeof e + e.len);
            }
        }
        return events;
    }

private:
    static event_kind kind_of(std::uint32_t mask) {
        const std::pair<std::uint32_t, event_kind> kinds[] = {
            {IN_CREATE, event_kind::created},           {IN_MODIFY, event_kind::modified},
            {IN_CLOSE_WRITE, event_kind::closed_write}, {IN_ATTRIB, event_kind::attributes},
            {IN_MOVED_FROM, event_kind::moved_from},    {IN_MOVED_TO, event_kind::moved_to},
            {IN_DELETE, event_kind::removed},           {IN_DELETE_SELF, event_kind::self_removed},
            {IN_MOVE_SELF, event_kind::self_moved},     {IN_IGNORED, event_kind::ignored}};
        for (const auto& [bit, kind] : kinds)
            if (mask & bit) return kind;
        return event_kind::overflow;
    }
    int fd_;
};

/// Formats events. Numbers cookies and watches in order, and shows the directory flag only for events with a name.
template <class Numbers>
std::string say(const std::vector<kernel_event>& events, Numbers& numbers) {
    std::string text;
    std::map<std::uint32_t, std::size_t> cookies;
    for (const auto& e : events) {
        text += "watch " + std::to_string(numbers.at(e.watch)) + " kind " + std::to_string(static_cast<int>(e.kind));
        if (e.cookie) text += " cookie " + std::to_string(cookies.emplace(e.cookie, cookies.size()).first->second);
        if (!e.name.empty()) text += (e.is_directory ? " directory " : " ") + e.name;
        text += "\n";
    }
    return text;
}

/// Watches all directories below, in order of name; those watched already keep their number.
template <class FileSystem, class Events>
void watch_all(FileSystem& fs, Events& events, const typename FileSystem::directory& at,
               std::map<watch_id, std::size_t>& numbers) {
    numbers.emplace(events.add(at), numbers.size());
    auto items = fs.list(at).value();
    std::sort(items.begin(), items.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
    for (const auto& item : items)
        if (item.type == file_type::directory)
            watch_all(fs, events, fs.open_directory_at(at, item.name).value(), numbers);
}

struct sim_events {
    sim_kernel_events& events;
    watch_id add(const sim_file_system::directory& dir) { return events.add(dir).value(); }
};

/// Scales a count of sequences or operations by LOCKSTEP_REPLAY_TIMES, which the thorough test sets.
std::uint64_t times_more(std::uint64_t usual) {
    const char* const times = std::getenv("LOCKSTEP_REPLAY_TIMES");
    return usual * (times ? std::strtoull(times, nullptr, 10) : 1);
}

/// The same operations on a simulated machine and in a directory of the real kernel.
struct both_kernels {
    explicit both_kernels(std::uint64_t seed)
        : machine(seed), real(real_fs, machine.box.disk(), where.path),
          sim(machine.box.system()->file_system, machine.box.disk(), "/"), draw(seed) {}

    temporary_directory where;
    simulated machine;
    os::posix_file_system real_fs;
    replayer<os::posix_file_system> real;
    replayer<sim_file_system> sim;
    random_generator draw;
};

}  // namespace

TEST_CASE("random operations give the same answers and the same tree as on the real kernel") {
    for (std::uint64_t seed = 0; seed < times_more(30); ++seed) {
        both_kernels on(seed);
        for (std::uint64_t i = 0; i < times_more(200); ++i) {
            const auto operation = on.draw.fork();
            const std::string expected = on.real.operate(operation);
            const std::string got = on.sim.operate(operation);
            INFO("seed " << seed << ", operation " << i);
            REQUIRE(got == expected);
            REQUIRE(on.sim.dump() == on.real.dump());
            on.machine.w.run_until(on.machine.w.now() + std::chrono::milliseconds(10));
        }
    }
}

TEST_CASE("operations touch the same modification times as on the real kernel") {
    for (std::uint64_t seed = 100; seed < 100 + times_more(15); ++seed) {
        both_kernels on(seed);
        for (std::uint64_t i = 0; i < times_more(120); ++i) {
            on.real.mark_times(on.real.root());
            on.sim.mark_times(on.sim.root());
            const auto operation = on.draw.fork();
            const std::string expected = on.real.operate(operation);
            INFO("seed " << seed << ", operation " << i);
            REQUIRE(on.sim.operate(operation) == expected);
            REQUIRE(on.sim.dump() == on.real.dump());
        }
    }
}

TEST_CASE("operations touch the same change times as on the real kernel") {
    for (std::uint64_t seed = 300; seed < 300 + times_more(12); ++seed) {
        both_kernels on(seed);
        for (std::uint64_t i = 0; i < times_more(120); ++i) {
            const auto real_before = on.real.when_changed(), sim_before = on.sim.when_changed();
            let_stamps_pass(real_before);
            on.machine.w.run_until(on.machine.w.now() + std::chrono::milliseconds(10));
            const auto operation = on.draw.fork();
            const std::string expected = on.real.operate(operation);
            INFO("seed " << seed << ", operation " << i << ": " << expected);
            REQUIRE(on.sim.operate(operation) == expected);
            REQUIRE(on.sim.changed_since(sim_before) == on.real.changed_since(real_before));
        }
    }
}

TEST_CASE("random operations give the same events as inotify, including merged events") {
    for (std::uint64_t seed = 200; seed < 200 + times_more(40); ++seed) {
        const std::uint64_t together = seed % 4 == 0 ? 1 : 20;
        temporary_directory where;
        simulated machine(seed);
        os::posix_file_system real_fs;
        sim_file_system& sim_fs = machine.box.system()->file_system;
        replayer real(real_fs, machine.box.disk(), where.path);
        replayer sim(sim_fs, machine.box.disk(), "/");
        real_events kernel;
        sim_events simulated_kernel{machine.box.system()->kernel_events};
        REQUIRE(simulated_kernel.events.start([] {}));
        std::map<watch_id, std::size_t> real_numbers, sim_numbers;
        random_generator draw(seed);
        for (std::uint64_t i = 0; i < times_more(150); ++i) {
            watch_all(real_fs, kernel, real.root(), real_numbers);
            watch_all(sim_fs, simulated_kernel, sim.root(), sim_numbers);
            const auto operation = draw.fork();
            const std::string expected = real.operate(operation);
            INFO("seed " << seed << ", operation " << i << ": " << expected);
            REQUIRE(sim.operate(operation) == expected);
            if (draw.below(together) == 0)
                REQUIRE(say(simulated_kernel.events.read(), sim_numbers) == say(kernel.read(), real_numbers));
        }
    }
}

TEST_CASE("events that exceed the queue are replaced by one overflow event, as with inotify") {
    std::size_t most = 0;
    std::ifstream("/proc/sys/fs/inotify/max_queued_events") >> most;
    REQUIRE(most != 0);
    machine_options options = simulated::large();
    options.kernel_events.queue_max = most;
    temporary_directory where;
    simulated machine(1, options);
    os::posix_file_system real_fs;
    sim_file_system& sim_fs = machine.box.system()->file_system;
    auto real = real_fs.open_directory(where.path).value();
    auto sim = sim_fs.open_directory("/").value();
    real_events kernel;
    sim_kernel_events& simulated_kernel = machine.box.system()->kernel_events;
    REQUIRE(simulated_kernel.start([] {}));
    kernel.add(real);
    REQUIRE(simulated_kernel.add(sim));
    const auto touch = [&](std::size_t from, std::size_t to) {
        for (std::size_t i = from; i < to; ++i) {
            const std::string name = "f" + std::to_string(i);
            REQUIRE(real_fs.make_directory(real, name, 0755));
            REQUIRE(sim_fs.make_directory(sim, name, 0755));
        }
    };
    const auto told = [](const std::vector<kernel_event>& events) {
        std::vector<std::pair<event_kind, std::string>> list;
        for (const auto& e : events) list.emplace_back(e.kind, e.name);
        return list;
    };
    touch(0, most + 10);
    const auto expected = told(kernel.read());
    CHECK(expected.size() == most + 1);
    CHECK(expected.back().first == event_kind::overflow);
    CHECK((told(simulated_kernel.read()) == expected));
    touch(most + 10, most + 12);
    CHECK(told(simulated_kernel.read()) == told(kernel.read()));
}
