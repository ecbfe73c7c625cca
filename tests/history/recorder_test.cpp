// When the records of a history reach the disk.
#include <tests/catch.hpp>

#include <lockstep/folder/history/recorder.hpp>
#include <lockstep/testing/manual_runtime.hpp>

#include <tests/history/recorded_log.hpp>

using namespace lockstep;
using namespace lockstep::history;
using namespace lockstep::history::test;

namespace {

/// A node with an empty tree, no store and no peers.
struct bare_host final : host {
    testing::manual_runtime rt;
    folder::tree tree;
    log_index last;

    time_point now() const override { return rt.now(); }
    std::int64_t wall_ms() const override { return {}; }
    std::uint64_t random() override { return {}; }
    void post(task f) override { rt.post(std::move(f)); }
    void schedule(time_point at, task f) override { rt.schedule(at, std::move(f)); }
    void offload(lane on, task job, task done) override { rt.offload(on, std::move(job), std::move(done)); }
    void turn_soon() override {}
    void observe(report) override {}
    const folder::tree& committed() const override { return tree; }
    log_index applied() const override { return last; }
    log_index snapshot() const override { return {}; }
    log_index log_base() const override { return {}; }
    void read_logged(log_index, unique_function<void(std::optional<shared_bytes>)>) override {}
    void cut_log(log_index) override {}
    store_usage usage() const override { return {}; }
    std::uint64_t bytes_of(const content_hash&) const override { return {}; }
    void peek(const std::vector<content_hash>&, chunks_handler) override {}
    bool lacks_room() const override { return {}; }
    std::vector<kept_file> kept_files() const override { return {}; }
    node_id self() const override { return {}; }
    std::set<node_id> peers() const override { return {}; }
    void catch_up(unique_function<void(bool)>) override {}
    std::string why_no_purge() const override { return {}; }
    bool may_be_thin(std::uint64_t) const override { return {}; }
    bool lacks_spare(const content_hash&) const override { return {}; }
    std::uint64_t old_bytes_of(const content_hash&) const override { return {}; }
    std::set<node_id> data_peers() const override { return {}; }
    bool is_connected(node_id) const override { return {}; }
    void find_holdings(const holdings_query&, unique_function<void(holdings_answer)>) override {}
    void ask_holdings(node_id, const holdings_query&) override {}
    std::uint64_t gather(std::vector<content::chunk_ref>, node_id, all_chunks_handler) override { return {}; }
    void cancel_gather(std::uint64_t) override {}
};

TEST_CASE("a save that has met a full disk is completed without another edit") {
    memory_disk disk;
    const auto open_archive = [&] { return std::make_shared<archive>(std::make_unique<memory_files>(disk), 2000); };
    bare_host node;
    recorder records(node, open_archive());
    records.open({}, [](log_index) {});
    node.rt.run_until_idle();
    node.last = log_index(5);
    disk.is_full = true;
    records.save([] {});
    node.rt.advance(std::chrono::seconds(5));
    disk.is_full = false;
    SECTION("before the snapshot") {
        records.complete_save([] {});
    }
    SECTION("after a while") { node.rt.advance(std::chrono::seconds(2)); }
    node.rt.run_until_idle();

    disk.files = disk.synced;
    const auto restarted = open_archive();
    restarted->open(records.end(), node.tree, node.last);
    CHECK(restarted->start().index == log_index{});
}

TEST_CASE("a start that lacks descriptors for long keeps the history") {
    memory_disk disk;
    const auto open_archive = [&] { return std::make_shared<archive>(std::make_unique<memory_files>(disk), 2000); };
    bare_host node;
    recorder earlier(node, open_archive());
    earlier.open({}, [](log_index) {});
    node.rt.run_until_idle();
    node.last = log_index(5);
    earlier.save([] {});
    node.rt.run_until_idle();

    disk.lacks_descriptors = true;
    recorder records(node, open_archive());
    records.open(node.last, [](log_index) {});
    node.rt.advance(std::chrono::minutes(1));
    CHECK_FALSE(records.is_open());
    disk.lacks_descriptors = false;
    node.rt.advance(std::chrono::seconds(1));
    REQUIRE(records.is_open());
    CHECK(records.range().oldest == earlier.range().oldest);
}

}  // namespace
