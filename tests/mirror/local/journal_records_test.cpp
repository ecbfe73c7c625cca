// Journal records: encoding and decoding, rejection of damaged records, and replay after compaction or a crash.
#include <tests/mirror/disk_fixture.hpp>
#include <tests/mirror/record_lists.hpp>

#include <random>

using namespace lockstep;
using namespace sync_test;

namespace {

sync::local_record record(std::uint64_t n, const std::string& name, entry_id parent = root_entry) {
    sync::local_record r;
    r.id = id(n);
    r.where = {parent, name};
    r.type = folder::entry_type::file;
    r.mode = 0640;
    r.mtime_ns = -5;
    r.hash = sha256(as_bytes(name));
    r.size = 77;
    r.content_version = log_index(n);
    r.placement_version = log_index(n + 1);
    r.stamps_trusted = false;
    r.disk = {file_type::regular, 0640, 77, 1, 1000 + n, 1, -5, 6, 7};
    return r;
}

sync::local_record fitted_record() {
    sync::local_record r = record(8, "fitted");
    r.fit = sync::shared_fit({{{account_kind::user, {1500}}, {account_kind::group, {7, "team"}}}, 040});
    r.has_outdated_rights = true;
    return r;
}

sync::intent_record intent(const std::string& staged, std::uint64_t n) {
    sync::intent_record i;
    i.staged = staged;
    i.path = "d/f";
    i.built = {file_type::regular, 0640, 77, 1, 99, 1, -5, 6, 7};
    i.record = record(n, "f");
    return i;
}

sync::proposed_edit proposal(const sync::local_record& r, const std::string& staged = {}) {
    return {{node_id(2), 3}, 4, folder::operation::move, r.id, log_index(5), log_index(6), r, staged};
}

/// The whole state, in a form that can be compared.
std::vector<byte_buffer> said(const sync::journal_state& state) {
    return test::vector_of(sync::compact_journal(state));
}

std::vector<byte_buffer> encoded(const std::vector<sync::journal_record>& records) {
    std::vector<byte_buffer> all;
    for (const auto& r : records) all.push_back(sync::encode_record(r));
    return all;
}

/// Records of each kind, with and without their optional fields.
std::vector<sync::journal_record> samples() {
    auto parked = record(2, std::string("\xff\n name", 7));
    parked.parked = true;
    parked.type = folder::entry_type::symlink;
    auto full = intent("new-1-2", 3);
    full.removal = true;
    full.expected = record(4, "before");
    auto held = record(6, "media");
    held.type = folder::entry_type::directory;
    held.disk.mount = mount_point::yes;
    held.held = sync::hold::disk_absent;
    held.listed_ns = -9;
    auto over_held = intent("new-1-3", 3);
    over_held.expected = held;
    auto numbered = held;
    numbered.id = id(7);
    numbered.volume = 0x123456789abcdef0;
    auto subvolume = numbered;
    subvolume.id = id(8);
    subvolume.subvolume = true;
    auto in_place = full;
    in_place.in_place = true;
    return {record(1, "a"),
            in_place,
            sync::taken_record{"new-1-"},
            sync::applied_record{{node_id(2), 3}, 4},
            sync::proposed_edit{},
            proposal(held),
            proposal(parked, "new-1-2"),
            sync::edit_recorded{id(6)},
            sync::whole_record{id(1), 9, parked.hash},
            parked,
            sync::erased_record{id(5)},
            intent("new-1-1", 3),
            full,
            sync::intent_done_record{"new-1-1"},
            sync::loosened_record{"mode-1-0", "d", record(1, "d").disk},
            held,
            over_held,
            numbered,
            subvolume,
            fitted_record(),
            proposal(fitted_record()),
            sync::root_status{record(1, "").disk, 12}};
}

}  // namespace

TEST_CASE("each record is read as it was written") {
    for (const auto& r : samples()) {
        const auto bytes = sync::encode_record(r);
        const auto back = sync::decode_record(bytes);
        REQUIRE(back.has_value());
        CHECK(back->index() == r.index());
        CHECK(sync::encode_record(*back) == bytes);
    }
    const auto back = sync::decode_record(sync::encode_record(record(1, "a"))).value();
    CHECK(std::get<sync::local_record>(back) == record(1, "a"));
    CHECK(std::get<sync::local_record>(*sync::decode_record(sync::encode_record(fitted_record()))) == fitted_record());
}

TEST_CASE("the record of a directory with a temporary mode keeps the mode that a user gave") {
    auto opened = record(1, "d");
    opened.type = folder::entry_type::directory;
    opened.mode = 01755;
    opened.users_mode = 01555u;
    sync::journal_state state;
    REQUIRE(sync::replay_record(state, sync::encode_record(opened)).has_value());
    CHECK(state.synced.find(opened.id).value() == opened);
}

TEST_CASE("a record is written in the lowest format version that can represent it") {
    auto plain = record(1, "a");
    CHECK(sync::encode_record(plain).front() == std::byte{1});
    plain.disk.mount = mount_point::no;
    CHECK(sync::encode_record(plain).front() == std::byte{2});
    CHECK(std::get<sync::local_record>(sync::decode_record(sync::encode_record(plain)).value()) == plain);
    plain.volume = 5;
    CHECK(sync::encode_record(plain).front() == std::byte{3});
    CHECK(std::get<sync::local_record>(sync::decode_record(sync::encode_record(plain)).value()) == plain);
    plain.subvolume = true;
    CHECK(sync::encode_record(plain).front() == std::byte{4});
    CHECK(std::get<sync::local_record>(sync::decode_record(sync::encode_record(plain)).value()) == plain);
}

TEST_CASE("the status of the replicated directory itself is kept, also in a shortened journal") {
    const sync::root_status first{record(1, "").disk, 12}, last{record(1, "").disk, 15};
    const auto records = encoded({first, record(1, "a"), last});
    CHECK(test::replay_journal(records).value().synced.root() == last);
    const auto shorter = test::shorten_journal(records).value();
    CHECK(shorter.size() == 2);
    CHECK(said(test::replay_journal(shorter).value()) == said(test::replay_journal(records).value()));
}

TEST_CASE("after a power failure, the timestamps of recorded files are not trusted") {
    sync::journal_state state;
    auto file = record(1, "a");
    auto link = record(2, "b");
    link.type = folder::entry_type::symlink;
    auto displaced = intent("new-1-1", 3);
    displaced.expected = record(4, "before");
    for (auto* r : {&file, &link, &*displaced.expected}) r->stamps_trusted = true;
    state.synced.put(file);
    state.synced.put(link);
    state.intents.emplace(displaced.staged, displaced);
    sync::doubt_contents(state);
    file.stamps_trusted = false;
    file.doubted = true;
    CHECK(*state.synced.find(file.id) == file);
    CHECK(state.synced.find(link.id)->doubted);  // a torn file may have taken its name
    CHECK_FALSE(state.intents.at("new-1-1").expected->stamps_trusted);
    CHECK(std::get<sync::local_record>(sync::decode_record(sync::encode_record(file)).value()) == file);
}

TEST_CASE("the journal tells an unverified file from a trusted and from a doubted one") {
    auto trusted = record(1, "a");
    trusted.stamps_trusted = true;
    auto unverified = trusted;
    unverified.unverified = true;
    auto doubted = record(1, "a");
    doubted.doubted = true;
    for (const sync::local_record& r : {trusted, unverified, doubted}) {
        const auto state = test::replay_journal(encoded({r})).value();
        CHECK(test::replay_journal(said(state)).value().synced.find(r.id) == r);
    }
}

TEST_CASE("a record is refused if it is truncated, has trailing bytes or has a newer format") {
    for (const auto& r : samples()) {
        auto bytes = sync::encode_record(r);
        for (std::size_t length = 0; length < bytes.size(); ++length)
            CHECK_FALSE(sync::decode_record(byte_view(bytes).first(length)).has_value());
        bytes.push_back(std::byte{0});
        CHECK(sync::decode_record(bytes).error() == errc::corrupt);
        bytes.pop_back();
        bytes[0] = std::byte{8};
        CHECK(sync::decode_record(bytes).error() == errc::newer_format);
    }
    byte_buffer unknown = sync::encode_record(sync::erased_record{id(5)});
    unknown[1] = std::byte{99};
    CHECK(sync::decode_record(unknown).error() == errc::corrupt);
    CHECK(test::replay_journal({unknown}).error() == errc::corrupt);
}

TEST_CASE("replay keeps the last record of each entry and drops completed intents") {
    auto moved = record(1, "b");
    auto in_its_place = record(2, "a");
    const auto state = test::replay_journal(
                           encoded({record(1, "a"), intent("new-1-1", 2), moved, in_its_place, record(3, "c"),
                                    sync::erased_record{id(3)}, intent("new-1-2", 4),
                                    sync::intent_done_record{"new-1-1"}, sync::loosened_record{"mode-1-0", "d", {}},
                                    sync::loosened_record{"mode-1-1", "e", {}}, sync::intent_done_record{"mode-1-0"}}))
                           .value();
    CHECK(state.synced.size() == 2);
    CHECK(state.synced.resolve("b") == id(1));
    CHECK(state.synced.resolve("a") == id(2));
    CHECK(state.intents.size() == 1);
    CHECK(state.intents.contains("new-1-2"));
    CHECK(state.loosened.size() == 1);
}

TEST_CASE("replay of a damaged journal keeps its readable records") {
    auto records =
        encoded({record(1, "a"), intent("new-1-1", 2), intent("new-1-2", 4), sync::intent_done_record{"new-1-1"},
                 sync::loosened_record{"mode-1-0", "d", {}}, record(3, "c")});
    records.insert(records.begin() + 2, byte_buffer(5));
    const auto state = sync::replay_damaged_journal(records);
    CHECK(state.damaged);
    CHECK(state.synced.resolve("a") == id(1));
    CHECK(state.synced.resolve("c") == id(3));
    CHECK(state.intents.size() == 1);
    CHECK(state.intents.contains("new-1-2"));
    CHECK(state.loosened.size() == 1);
    CHECK_FALSE(test::replay_journal({}).value().damaged);
}

TEST_CASE("a record replaces the entry that was recorded at its place, unless it is parked") {
    const auto state = test::replay_journal(encoded({record(1, "a"), record(2, "a")})).value();
    CHECK(state.synced.size() == 1);
    CHECK(state.synced.resolve("a") == id(2));
    auto parked = record(3, "a");
    parked.parked = true;
    const auto both = test::replay_journal(encoded({record(1, "a"), parked})).value();
    CHECK(both.synced.size() == 2);
}

TEST_CASE("a shortened journal replays to the same state, and shortening it again changes nothing") {
    std::vector<sync::journal_record> records = samples();
    for (std::uint64_t n = 10; n < 300; ++n) records.push_back(record(n % 40 + 10, "f" + std::to_string(n % 17)));
    const auto all = encoded(records);
    const auto shorter = test::shorten_journal(all).value();
    CHECK(shorter.size() < all.size() / 4);
    CHECK(said(test::replay_journal(shorter).value()) == said(test::replay_journal(all).value()));
    CHECK(test::shorten_journal(shorter).value() == shorter);
    CHECK(test::shorten_journal({byte_buffer{std::byte{1}}}).error() == errc::corrupt);
}

TEST_CASE("a shortened journal of random records replays to the same state") {
    std::mt19937 random(7);
    const auto any = [&](std::uint64_t bound) { return random() % bound + 1; };
    for (int round = 0; round < 300; ++round) {
        std::vector<sync::journal_record> records;
        for (auto left = any(60); left > 0; --left) {
            auto some = record(any(6), "f" + std::to_string(any(4)));
            some.parked = any(5) == 1;
            some.doubted = any(3) == 1;
            const std::string staged = "new-" + std::to_string(any(4)) + "-0";
            switch (any(11)) {
                case 1: records.push_back(sync::erased_record{id(any(6))}); break;
                case 2: records.push_back(intent(staged, any(6))); break;
                case 3: records.push_back(sync::intent_done_record{staged}); break;
                case 4: records.push_back(sync::loosened_record{staged, "d", {}}); break;
                case 5: records.insert(records.end(), any(12), proposal(some)); break;
                case 6: records.push_back(proposal(some, staged)); break;
                case 7: records.push_back(sync::edit_recorded{some.id}); break;
                case 8: records.push_back(sync::whole_record{some.id, any(9), some.hash}); break;
                case 9: records.push_back(sync::taken_record{staged}); break;
                default: records.push_back(some);
            }
        }
        const auto all = encoded(records);
        const auto shorter = test::shorten_journal(all).value();
        CHECK(said(test::replay_journal(shorter).value()) == said(test::replay_journal(all).value()));
        // Only a start drops what was read of an entry that has neither a record nor a proposal.
        const sync::journal_state state = test::replay_journal(all).value();
        const auto strays = std::ranges::count_if(state.read, [&](const auto& read) {
            return !state.synced.contains(read.first) && !state.proposed.contains(read.first);
        });
        CHECK(std::ssize(shorter) == std::ssize(said(state)) + strays);
    }
}

TEST_CASE("after a crash at any call, a compacted journal replays to the last synced state or a later one") {
    // Batches as the materialiser writes them: intents with a sync, then their results without one.
    struct progress {
        std::vector<std::vector<byte_buffer>> after{{}};  ///< the state after each record
        std::size_t synced = 0;                           ///< index in `after` of the last synced state
    };
    const auto run = [](disk_world& w, progress& p) {
        std::vector<byte_buffer> all;
        w.journal().compact_with({2048, sync::needed_records});
        for (std::uint64_t n = 1; n <= 12; ++n) {
            const std::string staged = "new-" + std::to_string(n) + "-0";
            for (const bool sync_it : {true, false}) {
                std::vector<byte_buffer> more;
                if (sync_it) more = encoded({intent(staged, n % 3 + 1)});
                else more = encoded({record(n % 3 + 1, "f" + std::to_string(n % 2)), sync::intent_done_record{staged}});
                all.insert(all.end(), more.begin(), more.end());
                p.after.push_back(said(test::replay_journal(all).value()));
                // A crash may leave only the first of the two records.
                if (!sync_it) {
                    auto first = all;
                    first.pop_back();
                    p.after.insert(p.after.end() - 1, said(test::replay_journal(first).value()));
                }
                if (!w.journal().append(more, sync_it)) return;
                if (sync_it) p.synced = p.after.size() - 1;
            }
        }
    };
    disk_world whole;
    progress all;
    const auto first = whole.box().calls();
    run(whole, all);
    const auto calls = whole.box().calls() - first;
    REQUIRE(whole.journal().records() < 30);
    for (const crash_kind how : {crash_kind::process, crash_kind::power}) {
        for (std::uint64_t n = 1; n <= calls; ++n) {
            for (std::uint64_t seed = 1; seed <= 4; ++seed) {
                INFO((how == crash_kind::power ? "power, call " : "process, call ") << n << ", seed " << seed);
                disk_world w(seed);
                w.make_durable();
                w.box().crash_at_call(n, how);
                progress p;
                run(w, p);
                REQUIRE_FALSE(w.box().running());
                w.wait(std::chrono::seconds(1));
                REQUIRE(w.box().start());
                disk_world::journal_type again(w.fs(), w.fs().open_directory("/s").value(), "synced", "synced");
                const auto opened = again.open();
                INFO(opened.error.detail);
                REQUIRE_FALSE(opened.error.code);
                const auto state = said(test::replay_journal(opened.records).value());
                bool one_of_them = false;
                for (std::size_t i = p.synced; i < p.after.size(); ++i)
                    one_of_them = one_of_them || state == p.after[i];
                CHECK(one_of_them);
            }
        }
    }
}

TEST_CASE("an intent keeps the modes of the directories above its file") {
    sync::intent_record announced = intent("t-1-0", 1);
    announced.parent_modes = {0700};
    const auto decoded = sync::decode_record(sync::encode_record(announced)).value();
    CHECK(std::get<sync::intent_record>(decoded).parent_modes == announced.parent_modes);
}
