// Tests that each fault of kernel events takes effect: dropped, repeated, late and merged events, split rename pairs,
// and refused watches and instances. Also tests the fallback to polling, and directories filled before their watch.
#include <tests/catch.hpp>

#include <sim/computer/machine.hpp>
#include <sim/computer/sim_policies.hpp>

using namespace lockstep;
using namespace lockstep::sim;
using namespace std::chrono_literals;

namespace {

machine_options with(kernel_event_options events) {
    machine_options o;
    o.kernel_events = events;
    return o;
}

/// A machine that watches its root and records the events.
struct watching {
    explicit watching(kernel_event_options events)
        : w(1), cables(w), network(w, cables), box(w, cables, network, nullptr, node_id(1), with(events)) {
        box.set_program([this](node_system& s) {
            REQUIRE(s.kernel_events.start([this, &s] {
                told = w.now();
                for (auto more = s.kernel_events.read(); !more.empty(); more = s.kernel_events.read())
                    seen.insert(seen.end(), more.begin(), more.end());
            }));
            (void)s.kernel_events.add(*s.file_system.open_directory("/"));
            return std::make_shared<int>(0);
        });
        REQUIRE(box.start());
        root = box.disk().open_directory(sim_disk::user, "/").value();
    }
    /// Causes exactly one event.
    void make(const std::string& name) { REQUIRE(box.disk().make_symlink(root, name, "x")); }
    void make_directory(const std::string& name) { REQUIRE(box.disk().make_directory(root, name, 0755)); }
    void move(const std::string& from, const std::string& to) {
        REQUIRE(box.disk().rename(root, from, root, to, rename_mode::no_replace));
    }
    void settle() { w.run_until(w.now() + 1s); }
    std::size_t count(event_kind kind) const {
        return static_cast<std::size_t>(
            std::count_if(seen.begin(), seen.end(), [&](const auto& e) { return e.kind == kind; }));
    }
    const kernel_event_counts& counts() const { return box.event_counts(); }

    world w;
    links cables;
    sim_network network;
    machine box;
    sim_disk::fd root = 0;
    std::vector<kernel_event> seen;
    time_point told{};
};

}  // namespace

TEST_CASE("dropped events are counted, and cause no overflow event") {
    kernel_event_options o;
    o.dropped_one_in = 2;
    o.queue_max = 1000;
    watching b(o);
    for (int i = 0; i < 100; ++i) b.make(std::to_string(i));
    b.settle();
    CHECK(b.seen.size() == 100 - b.counts().dropped);
    CHECK(b.counts().dropped > 30);
    CHECK(b.counts().dropped < 70);
    CHECK(b.count(event_kind::overflow) == 0);
    b.box.system()->kernel_events.calm();
    b.seen.clear();
    for (int i = 100; i < 200; ++i) b.make(std::to_string(i));
    b.settle();
    CHECK(b.seen.size() == 100);
}

TEST_CASE("lose() drops events until the queue is read, and appends one overflow event") {
    watching b(kernel_event_options{});
    b.make("before");
    b.box.system()->kernel_events.lose();
    b.make("lost");
    b.make("lost too");
    b.settle();
    REQUIRE(b.seen.size() == 2);
    CHECK(b.seen.front().name == "before");
    CHECK(b.seen.back().kind == event_kind::overflow);
    b.make("after");
    b.settle();
    REQUIRE(b.seen.size() == 3);
    CHECK(b.seen.back().name == "after");
}

TEST_CASE("a second overflow is reported even if the queue was never empty in between") {
    kernel_event_options o;
    o.queue_max = 4;
    watching b(o);
    auto& events = b.box.system()->kernel_events;
    for (int i = 0; i < 6; ++i) b.make(std::to_string(i));
    std::vector<kernel_event> read;
    b.box.system()->kernel_events.options().read_max = 1;
    const auto take = [&] { read.push_back(events.read().at(0)); };
    for (int i = 0; i < 4; ++i) take();
    for (int i = 6; i < 12; ++i) b.make(std::to_string(i));
    take();
    REQUIRE(read.back().kind == event_kind::overflow);
    for (int i = 12; i < 15; ++i) b.make(std::to_string(i));
    for (int i = 0; i < 5; ++i) take();
    CHECK(std::count_if(read.begin(), read.end(), [](const auto& e) { return e.kind == event_kind::overflow; }) == 2);
}

TEST_CASE("a repeated event arrives twice, and identical consecutive events are merged") {
    kernel_event_options o;
    o.repeated_one_in = 2;
    o.queue_max = 1000;
    watching b(o);
    for (int i = 0; i < 100; ++i) b.make(std::to_string(i));
    b.settle();
    CHECK(b.counts().repeated > 30);
    CHECK(b.seen.size() == 100 + b.counts().repeated);
    CHECK(b.counts().merged == 0);
    b.box.system()->kernel_events.calm();
    auto file = b.box.disk().open_file(sim_disk::user, b.root, "f", open_mode::create_new, 0600).value();
    for (int i = 0; i < 10; ++i) REQUIRE(b.box.disk().write_at(file, 0, as_bytes("x")));
    CHECK(b.counts().merged == 9);
}

TEST_CASE("late events arrive in order and within the maximum delay") {
    kernel_event_options o;
    o.late_one_in = 1;
    o.late_max = 500ms;
    watching b(o);
    duration longest{};
    for (int i = 0; i < 20; ++i) {
        const time_point since = b.w.now();
        b.make(std::to_string(i));
        b.settle();
        REQUIRE(b.seen.size() == static_cast<std::size_t>(i) + 1);
        CHECK(b.seen.back().name == std::to_string(i));
        longest = std::max(longest, b.told - since);
    }
    CHECK(longest > 200ms);
    CHECK(longest < 501ms);
    CHECK(b.counts().late == 20);
}

TEST_CASE("the two events of a rename can be separated, or one can be lost") {
    kernel_event_options o;
    o.apart_one_in = 1;
    watching b(o);
    b.make("a");
    b.move("a", "b");
    b.make("c");
    b.settle();
    REQUIRE(b.seen.size() == 4);
    CHECK(b.seen[1].kind == event_kind::moved_from);
    CHECK(b.seen[2].name == "c");
    CHECK(b.seen[3].kind == event_kind::moved_to);
    CHECK(b.seen[1].cookie == b.seen[3].cookie);
    // The second event arrives even if no other event follows.
    b.move("b", "a");
    b.settle();
    CHECK(b.seen.back().kind == event_kind::moved_to);
    CHECK(b.counts().apart == 2);

    o.apart_one_in = 0;
    o.halved_one_in = 2;
    watching h(o);
    h.make("a");
    for (int i = 0; i < 50; ++i) {
        h.move("a", "b");
        h.move("b", "a");
        h.settle();
    }
    CHECK(h.counts().halved > 60);
    CHECK(h.count(event_kind::moved_from) + h.count(event_kind::moved_to) == 200 - h.counts().halved);
    CHECK(h.count(event_kind::moved_from) != 100);
    CHECK(h.count(event_kind::moved_to) != 100);
}

TEST_CASE("watches and instances are refused") {
    kernel_event_options o;
    o.refused_one_in = 2;
    watching b(o);
    int refused = 0;
    for (int i = 0; i < 50; ++i) {
        const std::string name = std::to_string(i);
        b.make_directory(name);
        const auto directory = b.box.system()->file_system.open_directory("/" + name);
        const auto added = b.box.system()->kernel_events.add(*directory);
        if (!added) CHECK(added.error() == errc::watch_limit);
        refused += !added;
    }
    CHECK(refused > 10);
    CHECK(refused < 40);
    CHECK(b.counts().refused >= static_cast<std::uint64_t>(refused));

    kernel_event_options none;
    none.fails_to_start = true;
    world w(1);
    links cables(w);
    sim_network network(w, cables);
    machine box(w, cables, network, nullptr, node_id(1), with(none));
    box.set_program([](node_system& s) {
        CHECK(s.kernel_events.start([] {}).error() == errc::instance_limit);
        return std::make_shared<int>(0);
    });
    REQUIRE(box.start());
    CHECK(box.event_counts().unavailable == 1);
}

TEST_CASE("without kernel events the watcher polls, and its polls are counted") {
    for (const bool none : {false, true}) {
        machine_options o;
        o.kernel_events.fails_to_start = none;
        world w(1);
        links cables(w);
        sim_network network(w, cables);
        machine box(w, cables, network, nullptr, node_id(1), o);
        std::uint64_t looks = 0;
        box.set_program([&](node_system& s) {
            auto watch =
                std::make_shared<sim_watcher>(s.runtime, s.file_system, s.kernel_events, watcher_choice::automatic);
            watcher_callbacks callbacks;
            callbacks.hints = [&](const std::vector<hint>& hints) { looks += hints == std::vector{hint{}}; };
            callbacks.problem = [](const std::string&) {};
            REQUIRE(watch->start(*s.file_system.open_directory("/"), std::move(callbacks)));
            return watch;
        });
        REQUIRE(box.start());
        w.run_until(w.now() + 10s);
        CHECK(box.event_counts().unavailable == (none ? 1 : 0));
        CHECK(box.event_counts().polls == looks);
        CHECK((looks > 5) == none);
    }
}

TEST_CASE("the watcher and the log of a node have the options of their machine") {
    machine_options o;
    o.kernel_events.watches_max = 1;
    o.policies.watcher.poll_interval = 100ms;
    o.policies.log.segment_size = 65536;
    world w(1);
    links cables(w);
    sim_network network(w, cables);
    machine box(w, cables, network, nullptr, node_id(1), o);
    struct program {
        explicit program(node_system& s)
            : watch(s.runtime, s.file_system, s.kernel_events, watcher_choice::inotify),
              log(s.runtime, s.file_system, "/state") {}
        sim_watcher watch;
        sim_wal log;
    };
    box.set_program([&](node_system& s) {
        auto& fs = s.file_system;
        const auto top = fs.open_directory("/").value();
        for (const char* name : {"state", "tree"}) REQUIRE(fs.make_directory(top, name, 0700));
        auto p = std::make_shared<program>(s);
        watcher_callbacks callbacks;
        callbacks.hints = [](const std::vector<hint>&) {};
        callbacks.problem = [](const std::string&) {};
        REQUIRE(p->watch.start(*fs.open_directory("/state"), std::move(callbacks)));
        p->watch.add("", *fs.open_directory("/tree"));
        p->log.open([](recovered_log, const storage_error& error) { CHECK_FALSE(error.code); });
        return p;
    });
    REQUIRE(box.start());
    w.run_until(w.now() + 10050ms);
    CHECK(box.event_counts().polls == 100);
    std::size_t largest = 0;
    for (const auto& [name, file] : box.disk().find("/state/wal")->entries)
        largest = std::max(largest, file->content.size());
    CHECK(largest == 65536);
}

TEST_CASE("entries created in a directory before it is watched cause no events") {
    watching b({});
    b.make_directory("d");
    auto d = b.box.disk().open_directory(sim_disk::user, "/d").value();
    REQUIRE(b.box.disk().make_directory(d, "before", 0755));
    b.settle();
    for (const kernel_event& e : b.seen) CHECK(e.name == "d");
    b.seen.clear();
    REQUIRE(b.box.system()->kernel_events.add(*b.box.system()->file_system.open_directory("/d")).has_value());
    REQUIRE(b.box.disk().make_directory(d, "after", 0755));
    b.settle();
    REQUIRE_FALSE(b.seen.empty());
    CHECK(b.seen.front().name == "after");
}
