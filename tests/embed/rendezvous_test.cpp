// Shared folders that have one list of names and one secret.
#include <tests/embed/folder_cluster.hpp>

using namespace lockstep;
using namespace embed_test;

namespace {

struct listed_folders : folder_cluster<> {
    listed_folders() : folder_cluster(2) {
        for (auto& [number, o] : options) {
            o.id = no_node;
            o.founders.clear();
            o.state_directory = o.directory + "-state";
            o.cluster = {options.at(1).listen};
            o.secret = std::string(32, 's');
        }
    }
};

}  // namespace

TEST_CASE("a shared folder joins with the secret, but not once it has lost only its state") {
    listed_folders nodes;
    nodes.options[2].advertise = nodes.options[2].listen;
    nodes.options[2].may_found = false;
    nodes.start_all();
    nodes.write(2, "a", "text");
    nodes.spread(2);
    CHECK(nodes.read(1, "a") == "text");

    nodes.kill(2);
    std::filesystem::remove_all(nodes.options[2].state_directory);
    CHECK(nodes.try_start(2) == errc::wrong_cluster);
}

TEST_CASE("a shared folder that waits for the listed nodes can be destroyed") {
    listed_folders nodes;
    boost::asio::thread_pool pool(1);
    awaited<> started;
    {
        listed_folders::folder waiting(pool.get_executor(), nodes.options[2]);
        waiting.async_start(started.handler());
        CHECK_FALSE(started.is_done_within(std::chrono::milliseconds(300)));
    }
    CHECK(started.error());
}

TEST_CASE("a shared folder refuses wrong names and secrets before it creates anything") {
    listed_folders nodes;
    node_options& o = nodes.options[1];
    SECTION("no secret") { o.secret.clear(); }
    SECTION("a short secret") { o.secret.pop_back(); }
    SECTION("equal secrets") { o.reader_secret = o.secret; }
    SECTION("a name twice") { o.cluster.push_back(o.listen); }
    SECTION("an id") { o.id = node_id(1); }
    SECTION("no port") { o.listen.clear(); }
    CHECK(nodes.try_start(1) == errc::invalid_argument);
    CHECK_FALSE(std::filesystem::exists(o.directory));
}
