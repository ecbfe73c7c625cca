#include <tests/catch.hpp>

#include <lockstep/folder/history/record_pages.hpp>

#include <tests/history/recorded_log.hpp>

using namespace lockstep;
using namespace lockstep::history;
using namespace lockstep::history::test;

namespace {

/// An archive in segments of a few records, and a log to fill it with.
struct filled_archive {
    filled_archive() { start(log_index{}, log_index{}); }

    archive::opened start(log_index snapshot, log_index log_end) {
        records.emplace(std::make_unique<memory_files>(disk), 2000);
        return records->open(log.point_at(snapshot), log.tree_at(snapshot), log_end);
    }
    std::vector<stored_record> part(std::size_t from, std::size_t to) const {
        return {log.records.begin() + static_cast<std::ptrdiff_t>(from),
                log.records.begin() + static_cast<std::ptrdiff_t>(to)};
    }
    log_index index_of(std::size_t record) const { return log.records[record].at.index; }

    /// Reads again if damage has moved the start.
    std::vector<stored_record> read_all() {
        std::vector<stored_record> all;
        while (true) {
            const auto read = records->read_after(all.empty() ? records->start().index : all.back().at.index);
            if (!read) all.clear();
            else if (read->empty()) return all;
            else all.insert(all.end(), read->begin(), read->end());
        }
    }

    recorded_log log{3, 200};
    std::size_t count = log.records.size();
    memory_disk disk;
    std::optional<archive> records;
};

}  // namespace

TEST_CASE("a start continues the chain, and knows the tree at its end before the log is replayed") {
    filled_archive a;
    a.records->append(a.log.records);
    REQUIRE(a.disk.files.size() > 10);
    const auto found = a.start(a.index_of(20), a.log.last());
    CHECK(found.end.index == a.log.last());
    CHECK(have_same_entries(found.tree, a.log.trees.back()));
    CHECK((a.read_all() == a.log.records));
    for (std::size_t i = 1; i < a.count; ++i)
        REQUIRE(a.records->read_up_to(a.index_of(i) - 1).value().back().at.index == a.index_of(i - 1));
    CHECK(a.records->take_trouble().empty());
}

TEST_CASE("a start drops the records beyond the log, and the chain goes on from there") {
    filled_archive a;
    a.records->append(a.log.records);
    CHECK(a.start(a.index_of(20), a.index_of(40)).end.index == a.index_of(40));
    a.records->append(a.part(41, a.count));
    a.start(a.index_of(20), a.log.last());
    CHECK((a.read_all() == a.log.records));
}

TEST_CASE("a chain that does not lead through the snapshot is not used") {
    filled_archive a;
    a.records->append(a.part(0, 30));
    if (GENERATE(false, true)) {
        a.records->append(a.part(30, 60));
        a.log = recorded_log(4, 200);  // another cluster
    }
    a.start(a.index_of(40), a.log.last());
    CHECK(a.records->start().index == a.index_of(40));
    CHECK(a.read_all().empty());
    CHECK_FALSE(a.records->take_trouble().empty());
}

TEST_CASE("a damaged or missing segment costs only what lies before its end") {
    filled_archive a;
    a.records->append(a.log.records);
    const auto third = std::next(a.disk.files.begin(), 2);
    const log_index end_of_third = log_index(std::stoull(std::next(third)->first)) - 1;
    const std::size_t at = GENERATE(0u, 100u, 700u);
    if (at == 0) a.disk.files.erase(third);
    else third->second[at] ^= std::byte{1};
    a.start(a.index_of(60), a.log.last());
    auto rest = a.log.records;
    std::erase_if(rest, [&](const stored_record& r) { return r.at.index <= end_of_third; });
    CHECK((a.read_all() == rest));
    CHECK(a.records->take_trouble() == "is damaged, and now begins at index " + std::to_string(end_of_third.value));
}

TEST_CASE("records that find the disk full stay readable, and are written later") {
    filled_archive a;
    a.records->append(a.part(0, 30));
    a.disk.is_full = true;
    a.records->append(a.part(30, 50));
    CHECK((a.read_all() == a.part(0, 50)));
    a.disk.is_full = false;
    a.records->append(a.part(50, a.count));
    a.start(a.log.last(), a.log.last());
    CHECK((a.read_all() == a.log.records));
}

TEST_CASE("records that a full disk kept from a sync are synced once they are written") {
    filled_archive a;
    a.records->append(a.part(0, 30));
    a.disk.is_full = true;
    a.records->append(a.part(30, 31));
    CHECK(a.records->sync().error() == errc::no_space);
    a.disk.is_full = false;
    a.records->append({});
    a.disk.files = a.disk.synced;
    a.start(a.index_of(30), a.index_of(30));
    CHECK((a.read_all() == a.part(0, 31)));
}

TEST_CASE("one failed call before or after a power failure costs no record") {
    filled_archive a;
    int failing = 0;
    do {
        a.disk = {};
        a.start({}, {});
        a.disk.calls_to_failure = ++failing;
        a.records->append(a.part(0, 21));
        while (!a.records->sync()) a.records->append({});
        a.disk.files = a.disk.synced;
        a.records.emplace(std::make_unique<memory_files>(a.disk), 2000);
        const log_index last = a.index_of(20);
        const auto opens = [&] {
            return a.records->try_open(a.log.point_at(last), a.log.tree_at(last), last).has_value();
        };
        if (!opens()) REQUIRE(opens());
        CAPTURE(failing);
        CHECK((a.read_all() == a.part(0, 21)));
    } while (a.disk.calls_to_failure <= 0);
}

TEST_CASE("a failed sync of an earlier process costs no record") {
    filled_archive a;
    a.records->append(a.part(0, 21));
    a.disk.calls_to_failure = 1;
    REQUIRE_FALSE(a.records->sync());
    a.start({}, a.index_of(20));
    REQUIRE(a.records->sync());
    a.disk.files = a.disk.synced;
    a.start(a.index_of(20), a.index_of(20));
    CHECK((a.read_all() == a.part(0, 21)));
}

TEST_CASE("a segment whose sync has failed is written again, even if reading it fails once") {
    filled_archive a;
    a.records->append(a.part(0, 21));
    for (int failed = 0; failed < 2; ++failed) {
        a.disk.calls_to_failure = 1;
        REQUIRE_FALSE(a.records->sync());
    }
    REQUIRE(a.records->sync());
    a.disk.files = a.disk.synced;
    a.start(a.index_of(20), a.index_of(20));
    CHECK((a.read_all() == a.part(0, 21)));
}

TEST_CASE("the records that lead to a prepared gap are durable") {
    filled_archive a;
    a.records->append(a.part(0, 21));
    const log_index from = a.index_of(20), to = a.index_of(80);
    const stored_record gap{
        a.log.point_at(to), from, no_node, from, 0, 0, edits_between(a.log.tree_at(from), a.log.tree_at(to))};
    REQUIRE(a.records->prepare_gap(a.log.point_at(from), gap));
    a.disk.files = a.disk.synced;
    a.start(to, to);
    CHECK(a.read_all().size() == 22);
}

TEST_CASE("old records can be dropped up to any index") {
    filled_archive a;
    a.records->append(a.log.records);
    for (std::size_t last = 0; last < a.count; last += 13) {
        a.records->drop_up_to(a.index_of(last));
        a.start(a.log.last(), a.log.last());
        REQUIRE((a.read_all() == a.part(last + 1, a.count)));
    }
}

TEST_CASE("a prepared gap counts only if a start finds its snapshot installed") {
    filled_archive a;
    a.records->append(a.part(0, 31));
    const log_index from = a.index_of(30), to = a.index_of(80);
    const stored_record gap{
        a.log.point_at(to), from, no_node, from, 0, 0, edits_between(a.log.tree_at(from), a.log.tree_at(to))};
    REQUIRE(a.records->prepare_gap(a.log.point_at(from), gap));
    a.records->append(a.part(31, 33));
    auto expected = a.part(0, 33);
    if (GENERATE(false, true)) {
        a.start(to, a.index_of(32));
        expected.resize(31);
        expected.push_back(gap);
        CHECK((a.records->range().gaps == std::vector<history::gap>{{from, to}}));
    } else {
        a.start(log_index{}, a.index_of(32));
    }
    CHECK((a.read_all() == expected));
}

TEST_CASE("a prepared gap that returns costs no record that was applied after it") {
    filled_archive a;
    const log_index to = a.index_of(80);
    const auto gap_from = [&](log_index from) {
        return stored_record{
            a.log.point_at(to), from, no_node, from, 0, 0, edits_between(a.log.tree_at(from), a.log.tree_at(to))};
    };
    auto records = a.part(0, 33);
    records.push_back(gap_from(a.index_of(32)));
    REQUIRE(a.records->prepare_gap(a.log.point_at(a.index_of(30)), gap_from(a.index_of(30))));
    a.records->append(records);
    a.start(to, to);
    CHECK((a.read_all() == records));
}

TEST_CASE("a page does not move a follower into a gap") {
    filled_archive a;
    const log_index from = a.index_of(30), to = a.index_of(80);
    auto records = a.part(0, 31);
    records.push_back(
        {a.log.point_at(to), from, no_node, from, 0, 0, edits_between(a.log.tree_at(from), a.log.tree_at(to))});
    a.records->append(records);
    const auto next_of = [&](log_index after, log_index last) {
        return record_pages::page_of(*a.records, {.after = after, .before = last + 1, .newest_first = false}, {}).next;
    };
    CHECK(next_of(a.index_of(29), to - 1) == from);
    CHECK(next_of(from, to - 1) == from);
    CHECK(next_of(from + 1, to - 1) == from + 1);
    CHECK(next_of(from, to) == to);
}

TEST_CASE("a record may be larger than a part of a journal") {
    filled_archive a;
    stored_record large = a.log.records.front();
    large.edits.front().conflict_of.assign(3 << 20, 'x');
    a.records->append({large});
    a.start(large.at.index, large.at.index);
    CHECK((a.read_all() == std::vector{large}));
}
