// What a report handler may do, and where reports go without one.
#include <tests/cluster/nodes.hpp>

#include <fstream>
#include <iterator>

#include <fcntl.h>
#include <unistd.h>

using namespace cluster_test;

namespace {

/// Sends stderr to a file while it lives.
class caught_stderr {
public:
    caught_stderr() {
        const int file = ::open(path_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        ::dup2(file, STDERR_FILENO);
        ::close(file);
    }
    caught_stderr(const caught_stderr&) = delete;
    caught_stderr& operator=(const caught_stderr&) = delete;
    ~caught_stderr() {
        ::dup2(before_, STDERR_FILENO);
        ::close(before_);
    }
    std::string text() const {
        std::ifstream file(path_);
        return {std::istreambuf_iterator<char>(file), {}};
    }

private:
    testing::temporary_directory place_;
    std::string path_ = place_.path() + "/stderr";
    int before_ = ::dup(STDERR_FILENO);
};

}  // namespace

TEST_CASE("without a handler, a node prints its errors but not its ordinary changes") {
    nodes n(1);
    const caught_stderr caught;
    cluster<diary<>> node(n.pool.get_executor(), n.options(1));
    get(node.async_start(use_future));
    CHECK(error_of(node.async_apply("throw", use_future)));
    CHECK(error_of(node.async_stopped(use_future)) == errc::machine_failed);
    CHECK(caught.text().ends_with("lockstep: fatal: " + node.failure() + "\n"));
    CHECK(!caught.text().contains("leads"));
}

TEST_CASE("a report handler may wait for calls, and gets the later reports in order before the node is gone") {
    nodes n(1);
    std::promise<std::uint64_t> answer;
    std::vector<report::level> levels;
    {
        cluster<diary<>> node(n.pool.get_executor(), n.options(1), [&](const report& r) {
            levels.push_back(r.severity);
            if (!r.text.contains("leads")) return;
            answer.set_value(node.async_apply("line", use_future).get());
            node.async_stopped(use_future).wait();
            std::this_thread::sleep_for(100ms);
        });
        get(node.async_start(use_future));
        CHECK(get(answer.get_future()) == 1);
        CHECK(error_of(node.async_apply("throw", use_future)));
        std::this_thread::sleep_for(50ms);
    }
    CHECK(levels.back() == report::level::fatal);
}

TEST_CASE("a slow report handler has the reason before a refused call completes") {
    nodes n(1);
    std::atomic<bool> has_reason = false;
    cluster<diary<>> node(n.pool.get_executor(), n.options(1), [&](const report& r) {
        if (!r.text.contains("is refused")) return;
        std::this_thread::sleep_for(50ms);
        has_reason = true;
    });
    get(node.async_start(use_future));
    CHECK(error_of(node.async_invite(use_future)) == errc::refused);
    CHECK(has_reason);
}

TEST_CASE("a report handler may destroy its node") {
    nodes n(1);
    std::promise<void> may_destroy;
    const auto destroyed = std::make_shared<std::promise<void>>();
    std::unique_ptr<cluster<diary<>>> node;
    node = std::make_unique<cluster<diary<>>>(n.pool.get_executor(), n.options(1), [&, destroyed](const report& r) {
        if (r.severity != report::level::fatal) return;
        may_destroy.get_future().wait();
        node.reset();
        destroyed->set_value();
    });
    get(node->async_start(use_future));
    auto stopped = node->async_stopped(use_future);
    auto applied = node->async_apply("throw", use_future);
    may_destroy.set_value();
    get(destroyed->get_future());
    CHECK(error_of(std::move(stopped)) == errc::machine_failed);
    CHECK(error_of(std::move(applied)));
}

TEST_CASE("a future that is asked for on the event loop fails at once") {
    nodes n(1);
    auto& node = n.start(1);
    std::future<cluster_status> inner;
    const auto waits = [&](const cluster_status&) {
        inner = node.async_status(use_future);
        return inner.wait_for(30s) == std::future_status::ready;
    };
    get(node.async_wait_status(waits, use_future));
    CHECK(error_of(std::move(inner)) == errc::would_block);
}
