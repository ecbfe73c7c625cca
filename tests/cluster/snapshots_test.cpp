// Snapshots of the user's state cut the log, bring nodes up to date, and hold nobody up.
#include <tests/cluster/nodes.hpp>

#include <filesystem>
#include <fstream>

using namespace cluster_test;

namespace {

/// Cannot be copied. Its lines are immutable and shared, so a snapshot is cheap.
struct shared_diary {
    using command = std::string;
    using answer = std::uint64_t;
    struct view {
        std::shared_ptr<const std::vector<std::string>> lines;
        void save(auto& ar) const { ar(*lines); }
    };

    std::unique_ptr<int> not_copyable;
    std::shared_ptr<const std::vector<std::string>> lines = std::make_shared<std::vector<std::string>>();

    answer apply(const command& line) {
        auto longer = *lines;
        longer.push_back(line);
        lines = std::make_shared<std::vector<std::string>>(std::move(longer));
        return lines->size();
    }
    view snapshot() const { return {lines}; }
    void save(auto& ar) const { ar(*lines); }
    void load(auto& ar) {
        auto loaded = std::make_shared<std::vector<std::string>>();
        ar(*loaded);
        lines = std::move(loaded);
    }
};

/// Has a field more than a diary, but not a higher version.
struct changed_diary : diary<> {
    std::uint64_t added = 0;
    void serialize(auto& ar) { ar(lines, added); }
};

std::string noise(std::size_t bytes, std::uint64_t seed) {
    std::string text(bytes, 0);
    for (char& c : text) c = static_cast<char>((seed = seed * 6364136223846793005 + 1) >> 56);
    return text;
}

}  // namespace

TEST_CASE("a state of several pieces reaches a node that was away, and survives restarts") {
    nodes n(3);
    n.start_all();
    n.destroy(3);
    for (std::uint64_t i = 0; i < 5; ++i) n.write(1, noise(1 << 20, i));
    const auto all = lines_of(n[2]);
    for (const std::uint64_t id : {1U, 2U}) {
        leave_behind(n[id], node_id(3));
        CHECK(!std::filesystem::is_empty(n.directory(id) + "/chunks"));
    }
    CHECK((lines_of(n.start(3)) == all));
    CHECK(n.status(3).installs > 0);
    CHECK(n.write(3, "after") == all.size() + 1);
    n.destroy(3);
    CHECK(lines_of(n.start(3)).size() == all.size() + 1);
    CHECK(n.status(3).installs == 0);
}

TEST_CASE("commands are answered while a snapshot is saved, and are not in it") {
    nodes n(1);
    auto& node = n.start(1);
    n.write(1, "before");
    const log_index before = n.status(1).applied;
    save_gate.close();
    auto first = node.async_snapshot(use_future);
    save_gate.await_visitors(1);
    CHECK(n.write(1, "meanwhile") == 2);
    auto second = node.async_snapshot(use_future);
    save_gate.open();
    CHECK(get(std::move(first)) == before);
    CHECK(get(std::move(second)) == before + 1);
}

TEST_CASE("a small log is cut by itself, but not before it is as large as the state") {
    nodes n(1);
    auto options = n.options(1);
    options.log_bytes_max = 4 << 10;
    auto& node = n.start(options);
    n.write(1, noise(100 << 10, 1));
    const log_index first =
        get(node.async_wait_status([](const cluster_status& s) { return s.snapshot.value != 0; }, use_future)).snapshot;
    const log_index asked = get(node.async_snapshot(use_future));
    for (int i = 0; i < 20; ++i) n.write(1, std::string(1000, 'x'));
    CHECK(asked == first);
    CHECK(n.status(1).snapshot == first);
    for (int i = 0; i < 12; ++i) n.write(1, std::string(10'000, 'x'));
    get(node.async_wait_status([&](const cluster_status& s) { return s.snapshot > first; }, use_future));
}

TEST_CASE("a machine's snapshot() is saved in place of a copy") {
    nodes n(1);
    auto node = n.started<shared_diary>(n.options(1));
    get(node->async_apply("line", use_future));
    get(node->async_snapshot(use_future));
    node.reset();
    CHECK(get(n.start(1).async_read_local([](const diary<>& d) { return d.lines; }, use_future)) ==
          std::vector<std::string>{"line"});
}

TEST_CASE("a serialize() that throws stops the node, and loses nothing") {
    nodes n(1);
    auto& node = n.start(1);
    n.write(1, "line");
    saving_throws = true;
    CHECK(error_of(node.async_snapshot(use_future)) == errc::halted);
    CHECK(error_of(node.async_stopped(use_future)) == errc::machine_failed);
    CHECK(!std::filesystem::exists(n.directory(1) + "/snapshot.spool"));
    CHECK(lines_of(n.start(1)).size() == 1);
}

TEST_CASE("a snapshot that does not fit the machine, or is damaged, fails the start") {
    nodes n(1);
    n.start(1);
    n.write(1, noise(10'000, 1));
    get(n[1].async_snapshot(use_future));
    n.destroy(1);
    const auto changed = n.make<changed_diary>(n.options(1));
    CHECK(error_of(changed->async_start(use_future)) == errc::machine_failed);
    CHECK_THAT(changed->failure(), Catch::Matchers::Contains("field 2 was absent, and is now u64"));

    for (const auto& file : std::filesystem::directory_iterator(n.directory(1) + "/chunks"))
        if (file.file_size() > 10'000) std::fstream(file.path(), std::ios::in | std::ios::out).seekp(5000) << "damage";
    CHECK(error_of(n.make(n.options(1))->async_start(use_future)) == errc::corrupt);
}

TEST_CASE("a snapshot that cannot be written fails its call, and the node goes on") {
    nodes n(1);
    auto& node = n.start(1);
    n.write(1, "line");
    std::filesystem::create_directory(n.directory(1) + "/snapshot.spool");
    CHECK(error_of(node.async_snapshot(use_future)) == errc::is_a_directory);
    CHECK(n.reported("snapshot.spool: is a directory"));
    CHECK(n.write(1, "line") == 2);
}
