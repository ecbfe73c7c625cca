// A log_reader shows what a node would apply, and leaves the directory as it is.
#include <tests/cluster/logs.hpp>

#include <lockstep/gatherer.hpp>

#include <boost/asio/io_context.hpp>

#include <fcntl.h>
#include <sys/stat.h>

#include <random>
#include <sstream>

using namespace cluster_test;

namespace {

using diary_log = log_reader<diary<>>;

std::string first_segment(const std::string& directory) { return directory + "/wal/wal-0000000000000001.log"; }

std::vector<std::filesystem::path> all_below(const std::string& directory) {
    std::vector<std::filesystem::path> paths(std::filesystem::recursive_directory_iterator(directory), {});
    paths.emplace_back(directory);
    std::ranges::sort(paths);
    return paths;
}

/// Reads neither a file nor a directory. Every write changes the ctime.
std::string times_of(const std::vector<std::filesystem::path>& paths) {
    std::ostringstream text;
    for (const auto& path : paths) {
        struct ::stat s{};
        REQUIRE(::stat(path.c_str(), &s) == 0);
        text << path << ' ' << s.st_size << ' ' << s.st_mtime << ' ' << s.st_ctime;
#ifdef __linux__
        text << ' ' << s.st_ctim.tv_nsec << ' ' << s.st_atim.tv_sec << ' ' << s.st_atim.tv_nsec;
#endif
        text << '\n';
    }
    return text.str();
}

/// Applies batches. Each command sets an alarm 20 ms ahead.
struct batched_alarms {
    using command = std::vector<int>;
    using answer = std::vector<int>;

    std::vector<cluster_time> set, rings;

    answer apply(const command& batch, const apply_context& at) {
        set.insert(set.end(), batch.size(), at.now + 20ms);
        return batch;
    }
    std::optional<cluster_time> next_due() const {
        return rings.size() < set.size() ? std::optional(set[rings.size()]) : std::nullopt;
    }
    void on_time(const apply_context& at) { rings.push_back(at.now); }
    void serialize(auto& ar) { ar(set, rings); }
    friend bool operator==(const batched_alarms&, const batched_alarms&) = default;
};

}  // namespace

TEST_CASE("a log reader gives each applied command once, and the state at every index") {
    nodes n(1);
    n.start_all();
    n.write(1, "a");
    const client_id client = get(n[1].async_open_session(use_future));
    for (int i = 0; i < 2; ++i) get(n[1].async_apply_once({client, 2}, "b", use_future));
    CHECK(error_of(n[1].async_apply_once({client, 1}, "stale", use_future)) == errc::stale_request);
    CHECK(error_of(n[1].async_apply("deposed", in_term{term(999)}, use_future)) == errc::not_leader);
    n.write(1, "c");
    n.destroy(1);

    const diary_log log(n.directory(1));
    CHECK(log.first_index() == log_index{});
    CHECK(commands_in(log) == line_list{"a", "b", "c"});
    line_list expected;
    for (log_index at; at <= log.last_index(); ++at) {
        for (const std::string line : {"a", "b", "c"})
            if (index_of(log, line) == at) expected.push_back(line);
        CHECK(log.state_at(at).lines == expected);
    }
    CHECK(expected.size() == 3);
    check_refusal(errc::invalid_argument, "from index 0 to", [&] { log.state_at(log.last_index() + 1); });
}

TEST_CASE("a log reader begins at the snapshot, with its sessions") {
    nodes n(1);
    n.start_all();
    std::mt19937 random(1);
    std::string large(8 << 20, ' ');  // so that the list of its chunks is itself in chunks
    std::ranges::generate(large, [&] { return static_cast<char>(random()); });
    const client_id client = get(n[1].async_open_session(use_future));
    get(n[1].async_apply_once({client, 1}, large, use_future));
    const log_index saved = get(n[1].async_snapshot(use_future));
    get(n[1].async_apply_once({client, 1}, large, use_future));
    get(n[1].async_apply_once({client, 2}, "later", use_future));
    n.destroy(1);

    const diary_log log(n.directory(1));
    CHECK(log.first_index() == saved);
    CHECK(commands_in(log) == line_list{"later"});
    CHECK((log.state_at(saved).lines == line_list{large}));
    CHECK((log.state_at(log.last_index()).lines == line_list{large, "later"}));
    check_refusal(errc::invalid_argument, "its snapshot has replaced", [&] { log.state_at(saved - 1); });

    const std::string pack = n.directory(1) + "/chunks/pack-0000000000000001";
    overwrite(pack, content_of(pack).find(large.substr(1000, 16)), "damage");
    check_refusal(errc::corrupt, n.directory(1), [&] { diary_log(n.directory(1)).state_at(saved); });
}

TEST_CASE("a log reader lists a command that throws, and passes its exception on") {
    nodes n(1);
    n.start_all();
    n.write(1, "good");
    CHECK(error_of(n[1].async_apply("throw", use_future)) == errc::outcome_unknown);
    n.destroy(1);

    const diary_log log(n.directory(1));
    CHECK(commands_in(log) == line_list{"good", "throw"});
    const log_index bad = index_of(log, "throw");
    CHECK(log.state_at(bad - 1).lines == line_list{"good"});
    CHECK_THROWS_WITH(log.state_at(bad), "as asked");
    CHECK_THROWS_AS(log.for_each([](log_index, const std::string&) { throw std::out_of_range("enough"); }),
                    std::out_of_range);
}

TEST_CASE("a log reader replays batches and timers as the node did") {
    nodes n(1);
    asio::io_context io;  // a gatherer needs an executor that runs one handler at a time
    auto node = std::make_unique<cluster<batched_alarms>>(io.get_executor(), n.options(1));
    get(node->async_start(use_future));
    {
        gatherer<batched_alarms> batches(*node);
        auto first = batches.async_apply(1, use_future), second = batches.async_apply(2, use_future);
        io.run();
        CHECK(get(std::move(first)) + get(std::move(second)) == 3);
        get(node->async_wait([](const batched_alarms& a) { return a.rings.size() == 2; }, use_future));
    }
    const auto seen = get(node->async_read([](const batched_alarms& a) { return a; }, use_future));
    node.reset();

    const log_reader<batched_alarms> log(n.directory(1));
    CHECK(log.state_at(index_of(log, {1, 2})).rings.empty());
    CHECK((log.state_at(log.last_index()) == seen));
}

TEST_CASE("a log reader names the entry that its machine cannot read") {
    nodes n(1);
    {
        const auto node = n.started<diary<2>>(n.options(1));
        for (const std::string line : {"v1", "v2"}) get(node->async_apply(line, use_future));
    }
    const log_index newer = index_of(log_reader<diary<2>>(n.directory(1)), "v2");
    const diary_log older(n.directory(1));
    CHECK(older.state_at(newer - 1).lines == line_list{"v1"});
    check_refusal(errc::newer_format, "entry " + std::to_string(newer.value), [&] { commands_in(older); });
    const log_reader<batched_alarms> other(n.directory(1));
    check_refusal(errc::machine_failed, "is no command of this machine", [&] { other.state_at(newer - 1); });
}

TEST_CASE("a log reader changes nothing, even where a start would repair a crash") {
    nodes n(1);
    n.start_all();
    n.write(1, "saved");
    get(n[1].async_snapshot(use_future));
    n.write(1, "whole");
    n.write(1, "torn line");
    n.destroy(1);
    const std::string copy = copy_of(n.directory(1), ".copy");
    overwrite(first_segment(copy), content_of(first_segment(copy)).find("torn line"), std::string(4096, '\0'));
    std::ofstream(copy + "/chunks/pack-0000000000000001", std::ios::app) << "half a chunk";
    for (const char* const left : {"/wal/wal.new", "/snapshot.spool"}) std::ofstream(copy + left) << "unfinished";
    std::filesystem::remove(copy + "/lock");
    const auto paths = all_below(copy);
    const std::array<::timespec, 2> long_unread{{{.tv_sec = 1, .tv_nsec = 0}, {.tv_sec = 0, .tv_nsec = UTIME_OMIT}}};
    for (const auto& path : paths) REQUIRE(::utimensat(AT_FDCWD, path.c_str(), long_unread.data(), 0) == 0);
    const std::string before = times_of(paths);

    const diary_log log(copy);
    CHECK(commands_in(log) == line_list{"whole"});
    CHECK(log.state_at(log.last_index()).lines == line_list{"saved", "whole"});
    CHECK(times_of(paths) == before);
    CHECK(all_below(copy) == paths);
}

TEST_CASE("a log reader refuses a running node, a damaged log and other directories") {
    nodes n(1);
    n.start_all();
    for (const std::string line : {"first line", "second", "third"}) n.write(1, line);
    const std::string directory = n.directory(1);
    const auto refuses = [](errc code, const std::string& words, const std::string& path) {
        check_refusal(code, words, [&] { return diary_log(path).last_index(); });
    };
    refuses(errc::busy, "running node", directory);
    n.destroy(1);

    refuses(errc::not_found, directory + "/absent", directory + "/absent");
    refuses(errc::not_found, "is not the directory of a node", directory + "/wal");
    refuses(errc::corrupt, "neither a node's directory", directory + "/identity");

    const std::string folder = copy_of(directory, ".folder");
    std::filesystem::rename(folder + "/machine", folder + "/synced");
    refuses(errc::wrong_cluster, "shared folder", folder);

    const std::string emptied = copy_of(directory, ".emptied");
    std::filesystem::remove(first_segment(emptied));
    refuses(errc::corrupt, "the Raft log is empty", emptied);

    overwrite(first_segment(directory), content_of(first_segment(directory)).find("first line"), "X");
    refuses(errc::corrupt, "damaged, but later entries are intact", directory);
}
