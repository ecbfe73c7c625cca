// Tests the checkers of histories and purges, with a node whose answers and files the test chooses.
#include <tests/catch.hpp>

#include <sim/folder/checkers/past_states.hpp>
#include <sim/folder/checkers/purged_files.hpp>

using namespace lockstep;
using namespace lockstep::sim;
using namespace std::chrono_literals;

namespace {

constexpr node_id sole_node(1);

/// One machine, and the entries that it applies.
struct recording_node {
    recording_node() {
        box.set_state("/state");
        owed.watch(box);
    }

    folder::entry write(char name, std::string_view text) {
        folder::entry file;
        file.id = {{sole_node, 1}, static_cast<std::uint64_t>(name)};
        file.where = {root_entry, std::string(1, name)};
        file.hash = sha256(as_bytes(text));
        file.size = text.size();
        file.content_version = owed.past().newest() + 1;
        tree.put(file);
        edits.stood(as_bytes(text));
        apply();
        return file;
    }
    void apply_purge(const std::string& path) {
        tree.add_purge({owed.past().newest() + 1, {}, path});
        apply();
    }
    void apply() { owed.applied(sole_node, owed.past().newest() + 1, tree, log_base); }
    bool owes(const folder::entry& file) {
        owed.after_event(w);
        return owed.owes_content(sole_node, file.content_version, file);
    }
    void store(std::string_view text) {
        sim_disk& disk = box.disk();
        disk.make_directory(disk.open_directory(sim_disk::user, "/").value(), "state", 0700).value();
        const auto state = disk.open_directory(sim_disk::user, "/state").value();
        const auto file = disk.open_file(sim_disk::user, state, "any", open_mode::create_or_open, 0600).value();
        disk.write_at(file, 0, as_bytes(text)).value();
    }

    world w{1};
    links cables{w};
    sim_network network{w, cables};
    machine box{w, cables, network, nullptr, sole_node};
    tunables tuned;
    fault_log faults{w};
    edit_history edits;
    owed_history owed{w, tuned, faults};
    folder::tree tree;
    log_index log_base;
};

/// The history of a node that has applied the creation of one file at index 1.
class chosen_history final : public recording_node, public history::reader {
public:
    chosen_history() {
        write('f', content);
        past.tree = tree;
    }

    failure outcome() {
        checker.start();
        w.run_until(w.now() + std::chrono::seconds(5));
        return w.failed().value_or(failure{});
    }

    history::extent range() const override { return {.newest = log_index(1)}; }
    void tree_at(history::moment, unique_function<void(history::past_tree)> done) override { done(past); }
    void open(const folder::entry&, unique_function<void(history::past_content)> done) override {
        done({content_refused, [this, left = content](unique_function<void(std::optional<shared_bytes>)> give) mutable {
                  if (breaks_off) return give(std::nullopt);
                  give(shared_bytes::copy_of(std::exchange(left, {})));
              }});
    }
    void records(history::record_query, unique_function<void(history::record_page)>) override {}
    unique_function<void()> follow(log_index, std::string, duration,
                                   unique_function<void(history::record_page)>) override {
        return {};
    }
    void trim(unique_function<void()>) override {}
    void purge(std::string, duration, unique_function<void(history::purge_result)>) override {}

    past_states checker{w, 1, owed, [this](node_id) { return this; }};
    bool breaks_off = false;
    history::past_tree past;
    std::string_view content = "text";
    history::refusal content_refused = history::refusal::none;
};

}  // namespace

TEST_CASE("a history that gives the committed tree and its contents passes") {
    chosen_history h;
    CHECK(h.outcome().text.empty());
    CHECK(h.w.judgements()[static_cast<std::size_t>(checker_id::past_states)] == 1);
}

TEST_CASE("a past tree or content that differs from the committed one is detected") {
    chosen_history h;
    SECTION("a tree") {
        h.past.tree = folder::tree();
        CHECK(h.outcome().text == "the history of node 1 differs from the committed tree in f at index 1");
    }
    SECTION("a content") {
        h.content = "next";
        CHECK(h.outcome().text == "the history of node 1 has other bytes for f at index 1");
    }
    CHECK(h.outcome().checker == "past_states");
}

TEST_CASE("a history may neither refuse nor break off what it owes") {
    chosen_history h;
    SECTION("a tree") {
        h.past.refused = history::refusal::too_old;
        CHECK(h.outcome().text == "the history of node 1 refuses its tree at index 1");
    }
    SECTION("a content") {
        h.content_refused = history::refusal::not_kept;
        CHECK(h.outcome().text == "the history of node 1 lacks the content of f at index 1");
    }
    SECTION("the rest of a content") {
        h.breaks_off = true;
        CHECK(h.outcome().text == "the history of node 1 breaks off the content of f at index 1");
    }
}

TEST_CASE("with overlapping faults, a history may refuse, but may give nothing wrong") {
    chosen_history h;
    h.tuned.overlapping_faults = true;
    const bool refuses = GENERATE(false, true);
    if (refuses) h.past.refused = history::refusal::too_old;
    else h.content = "next";
    CHECK(h.outcome().text.empty() == refuses);
}

TEST_CASE("a restart excuses only the records after the start of the log") {
    recording_node n;
    const folder::entry saved = n.write('a', "first");
    n.log_base = saved.content_version;
    const folder::entry unsaved = n.write('a', "second");
    n.owed.started(sole_node);
    CHECK(n.owes(saved));
    CHECK_FALSE(n.owes(unsaved));
}

TEST_CASE("a limit, a purge or a full disk excuses only the versions that it concerns") {
    recording_node n;
    const folder::entry excused = n.write('a', "first");
    const folder::entry other = n.write('b', "other");
    n.write('a', "second");
    REQUIRE(n.owes(excused));
    SECTION("an age") { n.tuned.node.history.age = 10s; }
    SECTION("a full disk") { n.faults.add(sole_node, fault_kind::full, n.w.now() + 1s); }
    SECTION("a purge") {
        n.write('b', "replaced");
        n.apply_purge("a");
    }
    n.owed.after_event(n.w);
    n.w.run_until(n.w.now() + 20s);
    n.write('b', "last");
    CHECK_FALSE(n.owes(excused));
    CHECK(n.owes(other));
}

TEST_CASE("a history with a small limit owes its newest versions") {
    recording_node n;
    n.tuned.history_bytes_max = 50'000;
    std::vector<folder::entry> versions;
    for (const char letter : std::string_view("abcdefgh"))
        versions.push_back(n.write('f', std::string(10'000, letter)));
    CHECK_FALSE(n.owes(versions[3]));
    CHECK(n.owes(versions[4]));
}

TEST_CASE("each start may age the versions by a day") {
    recording_node n;
    n.tuned.node.history.age = 36h;
    const folder::entry old = n.write('a', "first");
    n.log_base = old.content_version;
    n.write('a', "second");
    n.owed.started(sole_node);
    CHECK(n.owes(old));
    n.owed.started(sole_node);
    CHECK_FALSE(n.owes(old));
}

TEST_CASE("no state file may keep a purged version, unless another content has its bytes") {
    const bool is_shared = GENERATE(false, true);
    recording_node n;
    n.tuned.overlapping_faults = GENERATE(false, true);
    purged_files purges(n.w, n.owed, n.edits, n.faults);
    n.write('a', "the key of the server");
    n.write('a', is_shared ? "the key of the server, and more" : "nothing");
    n.store("a header, the key of the server, a checksum");
    const auto answer = purges.asked("a");
    n.apply_purge("a");
    answer({}, {sole_node});
    purges.at_end(n.w);
    CHECK(n.w.failed().has_value() != is_shared);
    CHECK(n.w.failed().value_or(failure{}).checker == (is_shared ? "" : "purged_files"));
    CHECK(purges.remains_on(sole_node).empty() == is_shared);
}
