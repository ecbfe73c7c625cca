// Runs the recipes of the manual and the samples of the README, and checks what their text promises.
#include <manual/batches.hpp>
#include <manual/following.hpp>
#include <manual/leading.hpp>
#include <manual/readme.hpp>
#include <manual/recipes.hpp>

#include <tests/program/process.hpp>

#include <array>
#include <atomic>
#include <concepts>
#include <latch>
#include <memory>

namespace {

using asio::use_future;
using lockstep::errc, lockstep::node_id;

struct site {
    lockstep::cluster_options options_of(std::uint64_t id) const {
        lockstep::cluster_options o{node_id(id), (files.path / std::to_string(id)).string(), addresses.at(id - 1)};
        for (std::uint64_t n = 1; n <= founders; ++n) o.founders.push_back({node_id(n), addresses.at(n - 1)});
        o.timeout = 60s;
        if (founders > 1) o.founding_wait = {};
        return o;
    }
    template <class Machine = bank>
    auto start(const lockstep::cluster_options& options) {
        auto node = std::make_unique<lockstep::cluster<Machine>>(pool.get_executor(), options);
        node->async_start(use_future).get();
        return node;
    }
    /// Returns once every node takes part in the cluster.
    auto start_three() {
        std::array nodes{start(options_of(1)), start(options_of(2)), start(options_of(3))};
        for (const auto& node : nodes) node->async_read([](const bank&) {}, use_future).get();
        return nodes;
    }
    template <class T>
    T run(asio::awaitable<T> recipe) {
        return asio::co_spawn(pool, std::move(recipe), use_future).get();
    }

    std::uint64_t founders = 3;
    program_test::scratch files{};
    std::array<std::string, 4> addresses{free_address(), free_address(), free_address(), free_address()};
    asio::thread_pool pool{1};
};

lockstep::error_code error_of(std::future<bank::answer> call) {
    try {
        call.get();
        return {};
    } catch (const boost::system::system_error& failed) {
        return failed.code();
    }
}

const bank::command deposit{"alice", 10};

}  // namespace

TEST_CASE("the README's sample counts") {
    site s{1};
    const auto node = s.start<counter>(s.options_of(1));
    CHECK(s.run(count(*node)) == 1);
    CHECK(s.run(count(*node)) == 2);
}

// The README's policies fit, and replace the log. Their node is slow to compile; tests/policies runs this log.
static_assert(lockstep::cluster_policies<log_in_memory>);
static_assert(!std::same_as<log_in_memory::log_storage, lockstep::standard_policies::log_storage>);

TEST_CASE("the recipe for time-outs tells the four fates of a command apart") {
    site alone{1};
    const auto node = alone.start(alone.options_of(1));
    CHECK(alone.run(try_once(*node, deposit, 60s)) == fate::accepted);
    CHECK(alone.run(try_once(*node, {"alice", -11}, 60s)) == fate::declined);
    CHECK(alone.run(local_balance(*node, "alice")) == 10);

    std::latch reading(1), may_return(1);
    const auto hold_up_apply = [&](const bank&) {
        reading.count_down();
        may_return.wait();
    };
    auto read = node->async_read_local(hold_up_apply, use_future);
    reading.wait();
    CHECK(alone.run(try_once(*node, deposit, 500ms)) == fate::unknown);
    may_return.count_down();
    read.get();

    site three;
    const auto without_majority = three.start(three.options_of(1));
    CHECK(three.run(try_once(*without_majority, deposit, 10ms)) == fate::never_applied);
}

TEST_CASE("the recipes for sessions and reads see one payment on every node") {
    site s;
    const auto nodes = s.start_three();
    auto paid = asio::co_spawn(s.pool, await_balance(*nodes[2], "alice", 10), use_future);
    CHECK(s.run(current_balance(*nodes[2], "alice")) == 0);
    CHECK(paid.wait_for(0s) == std::future_status::timeout);
    CHECK(s.run(pay_once(*nodes[0], *nodes[1], deposit)).balance == 10);
    paid.get();
    for (const auto& node : nodes) CHECK(s.run(current_balance(*node, "alice")) == 10);
}

TEST_CASE("the recipe for feeds keeps a copy equal through changing nodes, and after it has missed payments") {
    site s;
    const auto start = [&](std::uint64_t id) { return s.start<watched_bank>(s.options_of(id)); };
    const std::array nodes{start(1), start(2), start(3)};
    balances_copy copy;
    std::size_t turn = 0;
    for (const int payments : {1, 3, 101, 2}) {
        auto& node = *nodes[turn++ % 3];
        CHECK(!node.async_apply({"alice", -9999}, use_future).get().accepted);
        for (int i = 1; i < payments; ++i) node.async_apply(deposit, asio::detached);
        const std::int64_t balance = node.async_apply(deposit, use_future).get().balance;
        s.run(update(node, copy));
        CHECK(copy.balances.at("alice") == balance);
    }
    CHECK(copy.cursor == 107);
}

TEST_CASE("the recipe for batches gives a hundred clients their own receipts from one log entry") {
    site s{1};
    asio::io_context io;
    lockstep::cluster<busy_bank> node(io.get_executor(), s.options_of(1));
    node.async_start(use_future).get();
    lockstep::gatherer batches(node);
    std::array<std::future<std::uint64_t>, 100> receipts;
    for (auto& each : receipts) each = asio::co_spawn(io, receipt_for(batches, deposit), use_future);
    io.run();
    for (std::size_t i = 0; i < receipts.size(); ++i) CHECK(receipts[i].get() == i + 1);
    CHECK(node.async_metrics(use_future).get().commands_applied == 1);
}

TEST_CASE("the recipe for large states rebuilds its derived data from a snapshot") {
    site s{1};
    auto node = s.start<library>(s.options_of(1));
    const library::command book{"title", lockstep::shared_bytes::copy_of("text")};
    CHECK(node->async_apply(book, use_future).get());
    const lockstep::log_index saved = node->async_snapshot(use_future).get();
    node.reset();
    node = s.start<library>(s.options_of(1));
    CHECK(node->async_status(use_future).get().snapshot == saved);
    const library loaded = node->async_read([](const library& l) { return l; }, use_future).get();
    CHECK(loaded.books.at("title") == book.text);
    CHECK(loaded.titles_by_size == decltype(loaded.titles_by_size){{4, "title"}});
}

TEST_CASE("the recipe for members replaces a lost leader by a node that votes") {
    site s;
    auto nodes = s.start_three();
    nodes[0]->async_apply(deposit, use_future).get();
    const node_id lost = s.run(next_leader(*nodes[0], lockstep::no_node));
    nodes[lost.value - 1].reset();
    bank_node& survivor = *nodes[lost.value % 3];
    CHECK(s.run(next_leader(survivor, lost)) != lost);
    const auto newcomer = s.run(replace(survivor, lost, s.options_of(4)));
    nodes[(lost.value + 1) % 3].reset();
    CHECK(s.run(current_balance(*newcomer, "alice")) == 10);
}

TEST_CASE("the recipe for upgrades refuses a new command until the last node is upgraded") {
    site s;
    auto old = s.start_three();
    std::array<std::unique_ptr<lockstep::cluster<bank_2>>, 3> upgraded;
    const bank_2::command transfer{"bob", 15, "alice"};
    for (std::size_t n = 0; n < 3; ++n) {
        old[n]->async_apply(deposit, use_future).get();
        old[n]->async_snapshot(use_future).get();
        if (n > 0) CHECK(error_of(upgraded[0]->async_apply(transfer, use_future)) == errc::newer_format);
        old[n]->async_stop(use_future).get();
        upgraded[n] = s.start<bank_2>(s.options_of(n + 1));
        CHECK(upgraded[n]->async_apply({"alice", 1}, use_future).get().balance == 11 * std::int64_t(n + 1));
    }
    upgraded[0]
        ->async_wait_status([](const lockstep::cluster_status& now) { return now.version == 2; }, use_future)
        .get();
    CHECK(upgraded[0]->async_apply(transfer, use_future).get().balance == 15);
    CHECK(upgraded[2]->async_read([](const bank_2& b) { return b.transfers; }, use_future).get() == 1);
}

TEST_CASE("the recipe for backups founds a cluster that takes commands and members") {
    site s;
    auto nodes = s.start_three();
    nodes[0]->async_apply(deposit, use_future).get();
    const std::string backup = (s.files.path / "backup").string();
    s.run(stop_and_back_up(*nodes[1], s.options_of(2).directory, backup));
    nodes = {};
    const auto alone = s.start(restored(s.options_of(2), backup));
    CHECK(alone->async_apply(deposit, use_future).get().balance == 20);
    const auto newcomer = s.start(s.options_of(4));
    alone->async_add_member({node_id(4), s.addresses[3]}, use_future).get();
    CHECK(s.run(current_balance(*newcomer, "alice")) == 20);
}

TEST_CASE("the recipe for a running service backs up each answered command, and stops no voter") {
    site s{2};  // the third member would get a vote
    std::array voters{s.start(s.options_of(1)), s.start(s.options_of(2))};
    const lockstep::request_id request{voters[0]->async_open_session(use_future).get(), 1};
    voters[0]->async_apply_once(request, deposit, use_future).get();
    auto learner = s.run(add_learner(*voters[0], s.options_of(3)));

    std::atomic<std::int64_t> answered = 0;
    std::atomic<bool> goes_on = true;
    const auto pay = [&]() -> asio::awaitable<void> {
        while (goes_on) {
            const bank::answer a = co_await voters[1]->async_apply(deposit, use_awaitable);
            answered = a.balance;
        }
    };
    asio::thread_pool client(1);
    auto payments = asio::co_spawn(client, pay, use_future);
    std::map<std::string, std::int64_t> answered_before;
    for (const char* day : {"monday", "tuesday"}) {
        const std::string backup = (s.files.path / day).string();
        CHECK(program_test::within(60s, [&, earlier = answered.load()] { return answered > earlier; }));
        answered_before[backup] = answered;
        s.run(back_up_learner(learner, s.options_of(3), backup));
    }
    goes_on = false;
    payments.get();
    CHECK(s.run(current_balance(*learner, "alice")) == answered);
    CHECK(!learner->async_status(use_future).get().members.at(2).votes);

    learner.reset();
    voters = {};
    for (const auto& [backup, balance] : answered_before) {
        const auto alone = s.start(restored(s.options_of(3), backup));
        CHECK(alone->async_apply_once(request, deposit, use_future).get().balance == 10);
        CHECK(alone->async_apply(deposit, use_future).get().balance > balance);
    }
}

TEST_CASE("the recipe for leaders drops the payment of a deposed leader, and goes on in its next term") {
    site s;
    const auto nodes = s.start_three();
    bank_node& node = *nodes[0];
    std::vector<lockstep::term> tokens;
    const auto fetch = [&](lockstep::term token) -> asio::awaitable<bank::command> {
        tokens.push_back(token);
        if (tokens.size() == 2) {
            co_await node.async_transfer_leadership(node_id(2), use_awaitable);
            co_await node.async_transfer_leadership(node_id(1), use_awaitable);
        }
        if (tokens.size() == 4) throw std::out_of_range("no more payments");
        co_return deposit;
    };
    node.async_transfer_leadership(node_id(1), use_future).get();
    CHECK_THROWS_AS(s.run(import_payments(node, fetch)), std::out_of_range);
    CHECK(tokens.at(2) > tokens.at(1));
    CHECK(s.run(current_balance(node, "alice")) == 20);
}

TEST_CASE("the recipe for timers frees a lock, but not before its holder counts it as ended") {
    site s{1};
    const auto node = s.start<locks>(s.options_of(1));
    const std::optional<holder_time> until = s.run(try_lock(*node, "door"));
    REQUIRE(until);
    const bool is_taken_twice = s.run(try_lock(*node, "door")) && std::chrono::steady_clock::now() < *until;
    CHECK(!is_taken_twice);
    node->async_wait([](const locks& l) { return l.held.empty(); }, use_future).get();
    CHECK(std::chrono::steady_clock::now() >= *until);
    CHECK(s.run(try_lock(*node, "door")));
}

TEST_CASE("the recipe for timers waits until a lock has expired") {
    site s{1};
    const auto node = s.start<locks>(s.options_of(1));
    CHECK(s.run(take_and_await_expiry(*node, "door")));
    CHECK(node->async_apply("door", use_future).get());
}

TEST_CASE("the recipe for events follows the leader, and its metrics count the commands") {
    site s;
    const auto nodes = s.start_three();
    std::atomic<node_id> routed;
    auto follows = asio::co_spawn(s.pool, follow_leader(*nodes[0], [&](node_id to) { routed = to; }), use_future);
    for (const node_id leader : {node_id(2), node_id(3)}) {
        nodes[0]->async_transfer_leadership(leader, use_future).get();
        CHECK(program_test::within(60s, [&] { return routed.load() == leader; }));
    }
    nodes[0]->async_apply(deposit, use_future).get();
    CHECK(s.run(metrics_page(*nodes[0])).find("\nlockstep_commands_total 1\n") != std::string::npos);
    nodes[0]->async_stop(use_future).get();
    CHECK_THROWS_AS(follows.get(), boost::system::system_error);
}
