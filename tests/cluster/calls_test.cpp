// Every call of a cluster completes once, on its executor, with an error that tells what happened.
#include <tests/cluster/nodes.hpp>

#include <boost/asio/any_completion_handler.hpp>
#include <boost/asio/bind_allocator.hpp>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/bind_executor.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/deferred.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/use_awaitable.hpp>

#include <memory_resource>
#include <set>

using namespace cluster_test;

namespace {

/// Starts a call whose handler runs on an io_context of its own, and can be cancelled.
struct cancellable {
    template <class Call>
    explicit cancellable(Call call) {
        call(asio::bind_cancellation_slot(
            signal.slot(), asio::bind_executor(context, [this](error_code e, auto&&...) { errors.push_back(e); })));
    }
    error_code cancel() {
        signal.emit(asio::cancellation_type::terminal);
        return outcome();
    }
    error_code outcome() {
        context.run();
        REQUIRE(errors.size() == 1);
        CHECK(!signal.slot().has_handler());
        return errors.front();
    }

    asio::io_context context;
    asio::cancellation_signal signal;
    std::vector<error_code> errors;
};

const auto count_lines = [](const diary<>& d) { return d.lines.size(); };
const auto never_true = [](const auto&) { return false; };

bool is_listening(const std::string& address) {
    const std::size_t colon = address.find(':');
    const auto port = static_cast<std::uint16_t>(std::stoi(address.substr(colon + 1)));
    asio::io_context context;
    error_code error;
    asio::ip::tcp::socket(context).connect({asio::ip::make_address(address.substr(0, colon)), port}, error);
    return error != asio::error::connection_refused;
}

asio::awaitable<std::uint64_t> write_and_read(cluster<diary<>>& node) {
    const std::string line = "one";
    co_await node.async_apply(line, within(duration::max()), asio::use_awaitable);
    co_return co_await node.async_read(count_lines, asio::use_awaitable);
}

asio::awaitable<void> own_a_node(cluster_options options, asio::io_context& context) {
    cluster<diary<>> node(context.get_executor(), std::move(options));
    co_await node.async_start(asio::use_awaitable);
    asio::post(context, [&context] { context.stop(); });
    co_await node.async_stopped(asio::use_awaitable);
}

struct counted_memory : std::pmr::memory_resource {
    void* do_allocate(std::size_t bytes, std::size_t alignment) override {
        count(1);
        return std::pmr::new_delete_resource()->allocate(bytes, alignment);
    }
    void do_deallocate(void* block, std::size_t bytes, std::size_t alignment) override {
        count(-1);
        std::pmr::new_delete_resource()->deallocate(block, bytes, alignment);
    }
    bool do_is_equal(const memory_resource& other) const noexcept override { return this == &other; }
    void count(int change) {
        blocks += change;
        threads.insert(std::this_thread::get_id());
    }

    int blocks = 0;
    std::set<std::thread::id> threads;
};

/// Remembers where it has applied commands.
struct thread_diary : diary<> {
    answer apply(const command& line) {
        threads.insert(std::this_thread::get_id());
        return diary::apply(line);
    }
    std::set<std::thread::id> threads;
};

}  // namespace

TEST_CASE("calls work with coroutines, deferred tokens and erased handlers, also before the start has completed") {
    nodes n(1);
    const auto node = n.make(n.options(1));
    auto later = node->async_apply("two", asio::deferred);
    auto started = node->async_start(use_future);
    CHECK(get(asio::co_spawn(n.pool, write_and_read(*node), use_future)) == 1);
    CHECK(!error_of(std::move(started)));
    CHECK(get(std::move(later)(use_future)) == 2);

    std::promise<std::uint64_t> answer;
    node->async_apply("three", asio::any_completion_handler<void(error_code, std::uint64_t)>(
                                   [&](error_code, std::uint64_t count) { answer.set_value(count); }));
    CHECK(get(answer.get_future()) == 3);
    CHECK(*get(node->async_read([](const diary<>& d) { return std::make_unique<std::string>(d.lines[0]); },
                                use_future)) == "one");
    CHECK(!error_of(node->async_read_local([](const diary<>&) {}, use_future)));
    CHECK(error_of(node->async_start(use_future)) == asio::error::already_started);
}

TEST_CASE("commands from many threads are applied once, each thread's in order") {
    nodes n(3);
    n.start_all();
    constexpr int each = 200;
    std::vector<std::future<std::vector<std::uint64_t>>> threads;
    for (std::uint64_t t = 0; t < 4; ++t)
        threads.push_back(std::async(std::launch::async, [&node = n[1 + t % 3]] {
            std::vector<std::future<std::uint64_t>> calls(each);
            for (auto& call : calls) call = node.async_apply("line", use_future);
            std::vector<std::uint64_t> answers(each);
            std::ranges::transform(calls, answers.begin(), [](auto& call) { return call.get(); });
            return answers;
        }));
    std::set<std::uint64_t> all;
    for (auto& thread : threads) {
        const auto answers = get(std::move(thread));
        CHECK(std::ranges::is_sorted(answers));
        all.insert(answers.begin(), answers.end());
    }
    CHECK(all.size() == 4 * each);
    CHECK(lines_of(n[2]).size() == 4 * each);
}

TEST_CASE("a node that does not run completes calls with halted, and never inside the call") {
    nodes n(1);
    const auto node = n.make(n.options(1));
    if (GENERATE(false, true)) {
        get(node->async_start(use_future));
        get(node->async_stop(use_future));
        CHECK(!error_of(node->async_stopped(use_future)));
        CHECK(!error_of(node->async_stop(use_future)));
        CHECK(error_of(node->async_start(use_future)) == errc::halted);
    }
    cancellable call([&](auto token) { node->async_apply("line", token); });
    CHECK(call.errors.empty());
    CHECK(call.outcome() == errc::halted);
    CHECK(error_of(node->async_status(use_future)) == errc::halted);
    CHECK(error_of(node->async_snapshot(use_future)) == errc::halted);
}

TEST_CASE("every kind of call can be cancelled, and the node goes on") {
    nodes n(2);
    auto& node = n.start(1);
    const auto is_aborted = [](auto call) { return cancellable(call).cancel() == asio::error::operation_aborted; };
    CHECK(is_aborted([&](auto token) { node.async_apply("never", token); }));
    CHECK(is_aborted([&](auto token) { node.async_open_session(token); }));
    CHECK(is_aborted([&](auto token) { node.async_read(count_lines, token); }));
    CHECK(is_aborted([&](auto token) { node.async_wait(never_true, token); }));
    CHECK(is_aborted([&](auto token) { node.async_wait_status(never_true, token); }));
    CHECK(is_aborted([&](auto token) { node.async_snapshot(token); }));
    CHECK(is_aborted([&](auto token) { node.async_remove_member(node_id(2), token); }));
    CHECK(is_aborted([&](auto token) { node.async_stopped(token); }));
    n.start(2);
    CHECK(n.write(1, "first") == 1);
    CHECK(n.status(1).members.size() == 2);
}

TEST_CASE("a command that has left the node ends with outcome_unknown, whatever ends the call") {
    nodes n(1);
    auto options = n.options(1);
    options.stop_timeout = 100ms;
    auto& node = n.start(options);
    n.write(1, "first");
    apply_gate.close();
    cancellable cancelled([&](auto token) { node.async_apply("wait", token); });
    apply_gate.await_visitors(1);
    CHECK(cancelled.cancel() == errc::outcome_unknown);
    CHECK(error_of(node.async_apply("late", within(200ms), use_future)) == errc::outcome_unknown);
    CHECK(error_of(node.async_read(count_lines, within(50ms), use_future)) == errc::timed_out);

    const log_index before = n.status(1).commit;
    auto stopped = node.async_apply("last", use_future);
    get(node.async_wait_status([&](const cluster_status& s) { return s.commit > before; }, use_future));
    auto stop = node.async_stop(use_future);
    while (is_listening(n.address(1))) std::this_thread::sleep_for(1ms);
    CHECK(stop.wait_for(0s) == std::future_status::timeout);  // it waits for apply()
    apply_gate.open();
    get(std::move(stop));
    CHECK(error_of(std::move(stopped)) == errc::outcome_unknown);
}

TEST_CASE("a read is not completed while its function runs") {
    nodes n(1);
    auto& node = n.start(1);
    gate inside;
    inside.close();
    std::atomic<bool> has_returned = false;
    const auto slow = [&](const diary<>&) {
        inside.pass();
        has_returned = true;
        return false;
    };
    cancellable call([&](auto token) { node.async_wait(slow, token); });
    inside.await_visitors(1);
    call.signal.emit(asio::cancellation_type::terminal);
    call.context.run_for(100ms);
    CHECK(call.errors.empty());
    inside.open();
    CHECK(call.outcome() == asio::error::operation_aborted);
    CHECK(has_returned);
}

TEST_CASE("the limits of a node refuse calls at once") {
    nodes n(2);
    auto options = n.options(1);
    options.command_bytes_max = 100;
    options.proposals_max = 2;
    options.proposal_bytes_max = 150;
    options.reads_max = 1;
    auto& node = n.start(options);
    CHECK(error_of(node.async_apply(std::string(93, 'x'), use_future)) == errc::too_large);
    auto first = node.async_apply(std::string(92, 'x'), use_future);
    CHECK(error_of(node.async_apply(std::string(92, 'x'), use_future)) == errc::would_block);
    auto second = node.async_apply("", use_future);
    CHECK(error_of(node.async_apply("", use_future)) == errc::would_block);
    auto read = node.async_read(count_lines, use_future);
    CHECK(error_of(node.async_read_local(count_lines, use_future)) == errc::would_block);
    n.start(2);
    CHECK(get(std::move(first)) == 1);
    CHECK(get(std::move(second)) == 2);
    CHECK(!error_of(std::move(read)));
    CHECK(n.write(1, std::string(92, 'x')) == 3);
}

TEST_CASE("a read that throws fails alone, and an apply() that throws stops the node") {
    nodes n(1);
    auto& node = n.start(1);
    const auto throws = [](const auto&) -> bool { throw 1; };
    CHECK(error_of(node.async_read(throws, use_future)) == errc::machine_failed);
    CHECK(error_of(node.async_wait_status(throws, use_future)) == errc::machine_failed);
    CHECK(n.write(1, "line") == 1);
    CHECK(error_of(node.async_apply("throw", use_future)) == errc::outcome_unknown);
    CHECK(error_of(node.async_stopped(use_future)) == errc::machine_failed);
    CHECK(node.failure().find("this node stops (as asked)") != std::string::npos);
}

TEST_CASE("a node may be destroyed by its own handler, or with the function of a call") {
    nodes n(1);
    std::shared_ptr<cluster<diary<>>> node = n.started(n.options(1));
    auto stopped = node->async_stopped(use_future);
    auto& used = *node;
    if (GENERATE(false, true))
        used.async_apply("line", [last = std::move(node)](error_code, std::uint64_t) mutable { last.reset(); });
    else used.async_wait([last = std::move(node)](const diary<>&) { return true; }, [](error_code) {});
    CHECK(!error_of(std::move(stopped)));
    n.pool.join();
}

TEST_CASE("consensus goes on beside a busy executor and a slow apply()") {
    nodes n(3);
    n.start_all();
    executor_gate.close();
    for (int thread = 0; thread < 2; ++thread) asio::post(n.pool, [] { executor_gate.pass(); });
    executor_gate.await_visitors(2);
    apply_gate.close();
    auto held = n[1].async_apply("wait", use_future);
    apply_gate.await_visitors(3);

    const log_index before = n.status(1).commit;
    auto later = n[1].async_apply("line", use_future);
    for (std::uint64_t id = 1; id <= 3; ++id)
        get(n[id].async_wait_status([before](const cluster_status& s) { return s.commit > before; }, use_future));
    apply_gate.open();
    CHECK(get(std::move(held)) == 1);
    CHECK(get(std::move(later)) == 2);
}

TEST_CASE("a node that a waiting coroutine owns ends with its stopped context") {
    nodes n(1);
    {
        asio::io_context context;
        asio::co_spawn(context, own_a_node(n.options(1), context), [](const std::exception_ptr&) {});
        context.run();
    }
    CHECK(n.started(n.options(1)));
}

TEST_CASE("a total cancellation ends only a call that has no effect yet") {
    nodes n(2);
    auto& node = n.start(1);
    const auto cancel_totally = [&](cancellable& call) {
        call.signal.emit(asio::cancellation_type::total);
        n.status(1);
    };
    cancellable unsent([&](auto token) { node.async_apply("never", token); });
    cancel_totally(unsent);
    CHECK(unsent.outcome() == asio::error::operation_aborted);
    cancellable transfer([&](auto token) { node.async_transfer_leadership(node_id(1), token); });
    cancel_totally(transfer);
    n.start(2);
    CHECK(transfer.outcome() != asio::error::operation_aborted);

    apply_gate.close();
    cancellable sent([&](auto token) { node.async_apply("wait", token); });
    apply_gate.await_visitors(1);
    cancel_totally(sent);
    cancellable stop([&](auto token) { node.async_stop(token); });
    stop.signal.emit(asio::cancellation_type::total);
    apply_gate.open();
    CHECK(!sent.outcome());
    CHECK(!stop.outcome());
}

TEST_CASE("a call uses its handler's allocator, on no thread of the node, and frees the memory before the handler") {
    nodes n(1);
    asio::io_context context;
    cluster<diary<>> node(context.get_executor(), n.options(1));
    get(node.async_start(use_future));
    counted_memory memory;
    int blocks_in_handler = -1;
    node.async_apply("line",
                     asio::bind_allocator(std::pmr::polymorphic_allocator<char>(&memory),
                                          [&](error_code, std::uint64_t) { blocks_in_handler = memory.blocks; }));
    CHECK(memory.blocks == 1);
    context.run();
    CHECK(blocks_in_handler == 0);
    CHECK(memory.threads == std::set{std::this_thread::get_id()});
}

TEST_CASE("handlers of one batch run in order, also after one that stops the context, throws or waits for the others") {
    constexpr std::uint64_t count = 500;
    nodes n(1);
    asio::io_context context;
    cluster<diary<>> node(context.get_executor(), n.options(1));
    get(node.async_start(use_future));
    std::vector<std::uint64_t> answers;
    for (std::uint64_t i = 0; i < count; ++i)
        node.async_apply("line", [&](error_code, std::uint64_t answer) {
            answers.push_back(answer);
            if (answer == 50) context.stop();
            if (answer == 100) throw std::runtime_error("as asked");
            if (answer == 200)
                std::thread([&] {
                    while (answers.size() < count) context.run_one();
                }).join();
        });
    get(node.async_apply("last", use_future));
    context.run();
    CHECK(answers.size() == 50);
    context.restart();
    CHECK_THROWS(context.run());
    context.run();
    CHECK(answers.size() == count);
    CHECK(std::ranges::is_sorted(answers));
}

TEST_CASE("with on_loop_policies, the event loop applies lone commands") {
    nodes n(2);
    const auto usual = n.started<thread_diary>(n.options(1));
    cluster<thread_diary, on_loop_policies<>> quick(n.pool.get_executor(), n.options(2));
    get(quick.async_start(use_future));
    for (std::uint64_t i = 1; i <= 20; ++i) CHECK(get(quick.async_apply("line", use_future)) == i);
    const auto has_applied_on_loop = [](auto& node) {
        std::thread::id loop;
        const auto note_thread = [&](const cluster_status&) {
            loop = std::this_thread::get_id();
            return true;
        };
        get(node.async_wait_status(note_thread, use_future));
        return get(node.async_read([&](const thread_diary& d) { return d.threads.contains(loop); }, use_future));
    };
    CHECK(has_applied_on_loop(quick));
    CHECK_FALSE(has_applied_on_loop(*usual));
}
