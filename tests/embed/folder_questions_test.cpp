// Held removals, why and the history of real shared folders.
#include <tests/embed/folder_cluster.hpp>

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>

#include <thread>

using namespace lockstep;
using namespace embed_test;
using namespace std::chrono_literals;
namespace fs = std::filesystem;

namespace {

struct lone_folder : folder_cluster<> {
    lone_folder() : folder_cluster(1) { start_all(); }
    folder& node() { return (*this)[1]; }

    void save(const std::string& name, const std::string& text) {
        write(1, name, text);
        settle(1);
    }
    auto why(const std::string& name) {
        awaited<path_explanation> about;
        node().async_why(name, about.handler());
        return about;
    }
    auto restore(const std::string& name) {
        awaited<std::size_t> paths;
        node().async_decide_removals(name, removal_choice::restore, paths.handler());
        return paths;
    }
    auto records(const history::record_query& query) {
        awaited<history::record_page> page;
        node().async_records(query, page.handler());
        return page;
    }
    auto content(const std::string& name, history::moment at = {}, std::size_t bytes_max = 100) {
        awaited<file_version> version;
        node().async_content(name, at, bytes_max, version.handler());
        return version;
    }

    /// Removes a file without a trace. Repeats that until the node has seen the directory with a time that it trusts.
    void lose(const std::string& name) {
        const std::string text = read(1, name);
        const fs::path parent = path(1, name).parent_path();
        for (int tries = 0; tries < 50; ++tries) {
            std::this_thread::sleep_for(100ms);
            start_all();
            kill(1);
            const auto before = fs::last_write_time(parent);
            fs::remove(path(1, name));
            fs::last_write_time(parent, before);
            start(1);
            if (barrier(1).error() == errc::needs_person) return;
            save(name, text);
        }
        FAIL("the removal is not held");
    }

    /// The node takes all calls of `make_calls` in one turn of its loop, and so before it has answered any.
    void at_once(const std::function<void()>& make_calls) {
        awaited<node_status> done;
        const auto on_its_thread = [&](const node_status&) {
            make_calls();
            return true;
        };
        node().async_wait_status(on_its_thread, done.handler());
        REQUIRE_FALSE(done.error());
    }
};

}  // namespace

TEST_CASE("a shared folder explains and restores a held removal, and reads an old version") {
    lone_folder f;
    fs::create_directory(f.path(1, "docs"));
    f.save("docs/stays", "");
    f.save("docs/plan", "first");
    const history::moment then{f.records({.path = "docs/plan"}).value().records.at(0).index};
    f.save("docs/plan", "second");
    f.lose("docs/plan");
    CHECK(f.why("docs/plan").value().state == path_state::held);

    CHECK(f.restore("elsewhere").value() == 0);
    CHECK(f.restore("docs").value() == 1);
    f.settle(1);
    CHECK(f.read(1, "docs/plan") == "second");
    CHECK(f.why("docs/plan").value().state == path_state::in_sync);

    CHECK(f.content("docs/plan", then).value().bytes == "first");
    CHECK(f.content("docs/plan").value().bytes == "second");
    CHECK_FALSE(f.content("docs/stays").error());
    awaited<history::past_tree> past;
    f.node().async_tree(then, past.handler());
    const folder::tree tree = past.value().tree;
    CHECK(tree.find(tree.resolve("docs/plan").value())->size == 5);
}

TEST_CASE("a content of many pieces arrives whole, up to its bound, and can be cancelled") {
    lone_folder f;
    std::string text;
    while (text.size() < (3 << 20)) text += std::to_string(text.size());
    f.save("large", text);
    CHECK((f.content("large", {}, text.size()).value().bytes == text));
    CHECK(f.content("large", {}, text.size() - 1).error() == errc::too_large);

    boost::asio::cancellation_signal signal;
    awaited<file_version> cancelled;
    f.at_once([&] {
        f.node().async_content("large", {}, text.size(),
                               boost::asio::bind_cancellation_slot(signal.slot(), cancelled.handler()));
        signal.emit(boost::asio::cancellation_type::terminal);
    });
    CHECK(cancelled.error() == boost::asio::error::operation_aborted);
}

TEST_CASE("a question with a bad path or moment gets its error") {
    lone_folder f;
    for (const char* bad : {"/a", "../a", "./a", "a//b", "a/", ".lockstep/key"}) {
        INFO(bad);
        CHECK(f.why(bad).error() == errc::invalid_argument);
        CHECK(f.restore(bad).error() == errc::invalid_argument);
        CHECK(f.records({.path = bad}).error() == errc::invalid_argument);
        CHECK(f.content(bad).error() == errc::invalid_argument);
    }
    CHECK(f.records({.limit = 0}).error() == errc::invalid_argument);
    CHECK(f.content("").error() == errc::is_a_directory);
    CHECK(f.content("absent").error() == errc::not_found);
    auto early = f.content("a", {log_index(1000)});
    CHECK(early.error() == errc::not_found);
    CHECK(early.value().refused == history::refusal::not_yet);
}

TEST_CASE("pending questions are limited, and end with the node") {
    lone_folder f;
    f.save("a", "text");
    std::vector<awaited<file_version>> calls;
    awaited<> stopped;
    f.at_once([&] {
        while (calls.size() <= embed::hosted_folder::questions_max) calls.push_back(f.content("a"));
        f.node().async_stop(stopped.handler());
    });
    CHECK(calls.back().error() == errc::would_block);
    calls.pop_back();
    for (auto& call : calls) CHECK((call.error() == errc::halted || call.value().bytes == "text"));
    CHECK(f.why("a").error() == errc::halted);
}

TEST_CASE("questions to a shared folder that is starting are answered") {
    folder_cluster<> nodes(1);
    nodes.options[1].founding_wait = 1h;
    boost::asio::thread_pool pool(1);
    folder_cluster<>::folder node(pool.get_executor(), nodes.options[1]);
    awaited<> started;
    awaited<path_explanation> about;
    awaited<history::past_tree> past;
    node.async_start(started.handler());
    node.async_why("a", about.handler());
    node.async_tree({}, past.handler());
    CHECK(about.value().state == path_state::unknown);
    CHECK(past.error() == errc::would_block);
}

TEST_CASE("a barrier for all members waits for a node that is down") {
    folder_cluster<> nodes(3);
    nodes.start_all();
    nodes.kill(3);
    nodes.write(1, "a", "text");
    awaited<barrier_result> all;
    nodes[1].async_barrier(within(60s), barrier_scope::all_members, all.handler());
    nodes.settle(1);
    CHECK_FALSE(all.is_done_within(100ms));
    nodes.start(3);
    CHECK_FALSE(all.error());
    CHECK(nodes.read(3, "a") == "text");
}
