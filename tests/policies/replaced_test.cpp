// A shared folder whose transport, log storage, watcher and file system are replaced, each by naming one type.
#include <tests/embed/folder_cluster.hpp>
#include <tests/policies/minimal_file_system.hpp>

#include <atomic>

using namespace lockstep;

namespace {

std::atomic<int> frames_sent;

struct counting_transport : standard_policies::transport {
    using stream_transport::stream_transport;
    bool send(node_id to, channel on, shared_bytes frame) {
        ++frames_sent;
        return stream_transport::send(to, on, std::move(frame));
    }
};

struct replaced : standard_policies {
    using file_system = testing::minimal_file_system;
    using transport = counting_transport;
    using log_storage = storage::memory_log<runtime>;
    using watcher = polling_watcher<runtime>;
};

struct only_inotify : standard_policies {
    using watcher = inotify_watcher<runtime, file_system, kernel_events>;
};
static_assert(folder_policies<only_inotify>);

}  // namespace

TEST_CASE("a shared folder runs on a replaced transport, log storage and watcher, and a minimal file system") {
    embed_test::folder_cluster<replaced> nodes(3);
    for (auto& [id, options] : nodes.options) options.log_bytes_max = 16 << 10;
    nodes.start_all();
    auto arrival = nodes.changes(2, nodes.cursor(2));
    nodes.write(1, "a", "text");
    CHECK(arrival.value().changes.at(0).path == "a");
    CHECK(nodes.read(2, "a") == "text");

    for (int i = 0; i < 30; ++i) nodes.write(2, std::to_string(i), std::to_string(i) + std::string(2000, 'x'));
    nodes.settle(2);
    embed_test::awaited<node_status> status;
    nodes[1].async_wait_status([](const node_status& s) { return s.compactions > 0; }, status.handler());
    CHECK(status.value().polling);
    CHECK(frames_sent > 0);
    CHECK_FALSE(std::filesystem::exists(nodes.path(1, ".lockstep/wal")));

    nodes.start(3);  // without its log
    nodes.write(3, "b", "more");
    nodes.spread(3);
    CHECK(nodes.list(3) == nodes.list(1));
    CHECK(nodes.read(1, "b") == "more");
}
