// check_directory() says what a start of this program on a node's directory would say, and leaves it as it is.
#include <tests/cluster/logs.hpp>

#include <lockstep/cluster/node/state/verdict_file.hpp>
#include <lockstep/os/portable_file_system.hpp>

#include <expected>

using namespace cluster_test;
namespace fs = std::filesystem;

namespace {

/// Adds up the orders of at most `Limit`. Without `Tells`, the answer does not show that.
template <int Limit, bool Tells = true, class Total = std::int64_t>
struct till {
    using command = int;
    using answer = bool;
    Total total = 0;

    answer apply(const command& order) {
        if (order <= Limit) total += order;
        return order <= Limit || !Tells;
    }
    void serialize(auto& ar) { ar(total); }
};

struct throwing_till : till<100> {
    answer apply(const command& order) {
        if (order == 70) throw std::runtime_error("a new bug");
        return till::apply(order);
    }
};

/// A till on disk. It writes at every opening, as databases do.
template <int Limit>
class filed_till {
public:
    using command = int;
    using answer = bool;

    explicit filed_till(const fs::path& directory) : file_(directory / "till") {
        std::ofstream(directory / "openings", std::ios::app) << "one more\n";
        if (fs::exists(file_)) archives::read_value(shared_bytes::copy_of(content_of(file_)), held_, 1);
    }

    answer apply(const command& order) { return held_.state.apply(order); }
    void commit(const shared_bytes& mark, bool /*durable*/) {
        held_.mark = mark;
        byte_sink to;
        archives::write_value(to, held_, 1);
        std::ofstream(file_, std::ios::binary) << as_text(to.held());
    }
    shared_bytes bookmark() const { return held_.mark; }
    void checkpoint(const fs::path& to) const { fs::copy_file(file_, to / "till"); }

private:
    struct contents {
        shared_bytes mark;
        till<Limit> state;
        void serialize(auto& ar) { ar(mark, state); }
    };

    fs::path file_;
    contents held_;
};

/// Runs node 1 with three orders, and stops it.
template <class Machine>
void take_orders(nodes& n, bool saves = false) {
    const auto node = n.started<Machine>(n.options(1));
    for (const int order : {10, 70, 20}) CHECK(get(node->async_apply(order, use_future)));
    if (saves) get(node->async_snapshot(use_future));
    get(node->async_stop(use_future));
}

template <class Machine>
std::string failure_of(const std::string& directory) {
    return check_directory<Machine>(directory).error_or("");
}

template <class Machine>
void check_failure(const std::string& directory, const std::string& words) {
    const std::string text = failure_of<Machine>(directory);
    INFO(text);
    CHECK(text.contains(words));
    CHECK(!text.contains('\n'));
}

template <class Machine>
void check_same_refusal(nodes& n, const std::string& words) {
    check_failure<Machine>(n.directory(1), words);
    const std::string foretold = failure_of<Machine>(n.directory(1));
    const auto node = n.make<Machine>(n.options(1));
    CHECK(error_of(node->async_start(use_future)));
    INFO(node->failure());
    CHECK(node->failure().contains(foretold));
}

std::map<fs::path, std::string> files_in(const std::string& directory) {
    std::map<fs::path, std::string> all;
    for (const auto& item : fs::recursive_directory_iterator(directory))
        all[item.path()] = item.is_regular_file() ? content_of(item.path()) : "";
    return all;
}

void outvote(const std::string& directory) {
    os::portable_file_system disk;
    auto place = disk.open_directory(directory);
    REQUIRE(place.has_value());
    REQUIRE(write_verdict(disk, *place, digest_report{log_index(3), 1}).has_value());
}

}  // namespace

TEST_CASE("the check of a directory accepts the same past, and refuses another one in the node's words") {
    nodes n(1);
    take_orders<till<100>>(n);
    const auto before = files_in(n.directory(1));
    CHECK_THAT(failure_of<till<100>>(n.directory(1)), Catch::Matchers::Equals(""));
    CHECK_THAT(failure_of<till<80>>(copy_of(n.directory(1), "-copy")), Catch::Matchers::Equals(""));

    const log_index second = index_of(log_reader<till<100>>(n.directory(1)), 70);
    const std::string entry = "entry " + std::to_string(second.value);
    check_failure<throwing_till>(n.directory(1), "it fails at " + entry);
    check_failure<till<50, false>>(n.directory(1), "it has another state");
    check_failure<till<100, true, double>>(n.directory(1), "has changed the state of version 1");
    CHECK((files_in(n.directory(1)) == before));
    check_same_refusal<till<50>>(n, "it gives another answer to " + entry);
}

TEST_CASE("the check of a directory applies the entries that have no records") {
    nodes n(1);
    take_orders<till<100>>(n);
    for (const auto& [path, bytes] : files_in(n.directory(1)))
        if (path.filename().string().starts_with("outcomes-")) fs::remove(path);
    CHECK_THAT(failure_of<till<50>>(n.directory(1)), Catch::Matchers::Equals(""));
    check_failure<throwing_till>(n.directory(1), "this node stops (a new bug)");
}

TEST_CASE("the check of a directory loads the snapshot") {
    nodes n(1);
    take_orders<till<100>>(n, /*saves=*/true);
    CHECK_THAT(failure_of<till<100>>(n.directory(1)), Catch::Matchers::Equals(""));
    check_failure<filed_till<100>>(n.directory(1), "cannot be checked");
    check_same_refusal<till<100, true, double>>(n, "has changed the state of version 1");
}

TEST_CASE("the check of a directory refuses a program that is older than the log") {
    nodes n(1);
    get(n.started<diary<2>>(n.options(1))->async_apply("v2", use_future));
    CHECK_THAT(failure_of<diary<2>>(n.directory(1)), Catch::Matchers::Equals(""));
    check_failure<diary<1>>(n.directory(1), "has a newer format");
}

TEST_CASE("the check of an outvoted node's directory ignores its records, and refuses its snapshot") {
    const bool saves = GENERATE(false, true);
    nodes n(1);
    take_orders<till<100>>(n, saves);
    outvote(n.directory(1));
    if (saves) check_failure<till<100>>(n.directory(1), "differs from that of the majority");
    else CHECK_THAT(failure_of<till<50>>(n.directory(1)), Catch::Matchers::Equals(""));
}

TEST_CASE("the check of a directory fails for a path that it cannot check") {
    nodes n(1);
    check_failure<diary<>>(n.directory(1), n.directory(1));
    n.start_all();
    n.write(1, "a line");
    check_failure<diary<>>(n.directory(1), "belongs to a running node");
    n.destroy(1);
    check_failure<diary<>>(n.directory(1) + "/wal", "is not the directory of a node");
    check_failure<diary<>>(n.directory(1) + "/identity", n.directory(1));
    fs::remove_all(n.directory(1) + "/wal");
    check_failure<diary<>>(n.directory(1), "the Raft log is missing");
}

TEST_CASE("the check of a machine on disk replays the log after its bookmark, on a copy of its files") {
    nodes n(1);
    const std::string store = n.directory(1) + "/store";
    take_orders<filed_till<100>>(n);
    const std::string older = n.directory(1) + "-store";
    fs::copy(store, older, fs::copy_options::recursive);
    take_orders<filed_till<100>>(n);
    fs::remove_all(store);
    fs::rename(older, store);

    const auto before = files_in(n.directory(1));
    CHECK_THAT(failure_of<filed_till<100>>(n.directory(1)), Catch::Matchers::Equals(""));
    check_failure<filed_till<50>>(n.directory(1), "it gives another answer to entry");
    check_failure<till<100>>(n.directory(1), "belongs to a machine on disk");
    CHECK((files_in(n.directory(1)) == before));

    outvote(n.directory(1));
    check_failure<filed_till<100>>(n.directory(1), "Move " + store + " away");
}
