// Tests the batches of a gatherer on a real node. The test's thread runs the node's executor.
#include <lockstep/gatherer.hpp>

#include <tests/cluster/nodes.hpp>

#include <boost/asio/bind_executor.hpp>
#include <boost/asio/io_context.hpp>

#include <deque>
#include <numeric>
#include <optional>

using namespace cluster_test;

namespace {

using words = std::vector<std::string>;
using errors = std::vector<error_code>;
using asio::cancellation_type;

const error_code fine, unknown = errc::outcome_unknown, aborted = asio::error::operation_aborted;
const std::string huge(2000, 'x');

struct word {
    std::string text;
    void serialize(auto& ar) {
        if (text == "throw") throw std::runtime_error("as asked");
        ar(text);
    }
};

/// Keeps each batch as one line, and answers each word with itself. "mute" gets no answer, and "v2" is too new.
struct echo {
    using command = std::vector<word>;
    using answer = words;
    static std::uint32_t version_of(const command& batch) {
        return std::ranges::count(batch, "v2", &word::text) > 0 ? 2 : 1;
    }

    words lines;

    answer apply(const command& batch) {
        apply_gate.pass();
        answer said;
        lines.emplace_back();
        for (const word& each : batch) {
            lines.back() += each.text;
            if (each.text != "mute") said.push_back(each.text);
        }
        return said;
    }
    void serialize(auto& ar) { ar(lines); }
};

struct site {
    /// With three founders, the node has no majority.
    explicit site(std::size_t commands_max = 256, std::uint64_t founders = 1, duration timeout = duration::max())
        : place(founders) {
        cluster_options options = place.options(1);
        options.command_bytes_max = 1000;
        options.timeout = timeout;
        node.emplace(io.get_executor(), options);
        get(node->async_start(use_future));
        batches.emplace(*node, commands_max);
    }
    ~site() { apply_gate.open(); }

    void call(const words& texts, std::optional<within> time = {}) {
        for (const std::string& text : texts) {
            auto done = [this, text, at = outcomes.size()](error_code error, const std::string& said) {
                CHECK(said == (error ? "" : text));
                CHECK_FALSE(outcomes[at].has_value());
                outcomes[at] = error;
            };
            outcomes.emplace_back();
            auto token = asio::bind_cancellation_slot(signals.emplace_back().slot(), done);
            if (time) batches->async_apply({text}, *time, token);
            else batches->async_apply({text}, token);
            CHECK_FALSE(outcomes.back().has_value());
        }
    }
    /// Sends these words, and runs no handler afterwards.
    void send(const words& texts) {
        call(texts);
        REQUIRE(io.poll_one() == 1);
    }
    /// Runs the executor until it has no work. Returns the outcome of each call so far.
    errors finish() {
        io.run_for(60s);
        REQUIRE(io.stopped());
        io.restart();
        errors all;
        for (const auto& each : outcomes) all.push_back(each.value());
        return all;
    }
    words applied() { return lines_of(*node); }

    nodes place;
    asio::io_context io;
    std::deque<asio::cancellation_signal> signals;
    std::vector<std::optional<error_code>> outcomes;
    std::optional<cluster<echo>> node;
    std::optional<gatherer<echo>> batches;
};

}  // namespace

TEST_CASE("gathered commands keep their order, in batches of limited size") {
    site s(3);
    s.call({"a", "b", "c", "d", "e", "f", "g"});
    CHECK(s.finish() == errors(7));
    s.call({"h"});
    CHECK(s.finish() == errors(8));
    CHECK(s.applied() == words{"abc", "def", "g", "h"});
}

TEST_CASE("calls during a batch, and those of its handlers, share the next batch") {
    site s;
    apply_gate.close();
    s.batches->async_apply({"a"}, [&](error_code, const std::string&) { s.call({"d"}); });
    for (const char* text : {"b", "c"}) {
        s.io.poll();
        s.call({text});
    }
    apply_gate.open();
    CHECK(s.finish() == errors(3));
    CHECK(s.applied() == words{"a", "bcd"});
}

TEST_CASE("a gatherer refuses calls while 16 full batches wait") {
    const auto [commands_max, room] = GENERATE(std::pair(2u, 32u), std::pair(0u, 16u));
    site s(commands_max);
    s.send({"a"});
    s.call(words(room + 1, "b"));
    s.signals[1].emit(cancellation_type::terminal);
    s.call({"c"});
    errors wanted(room + 3);
    wanted[1] = aborted;
    wanted[room + 1] = errc::would_block;
    CHECK(s.finish() == wanted);
    CHECK(s.applied().size() == 17);
}

TEST_CASE("a refused batch is sent in halves, and only the command that caused it fails") {
    using cause = std::pair<std::string, error_code>;
    const auto [text, error] =
        GENERATE(cause(huge, errc::too_large), cause("v2", errc::newer_format), cause("throw", errc::invalid_argument));
    site s;
    s.send({"a", "b", text, "c", "d", "e", "f", "g"});
    s.call({"h", "i"});
    errors wanted(10);
    wanted[2] = error;
    CHECK(s.finish() == wanted);
    CHECK(s.applied() == words{"ab", "c", "defg", "hi"});
}

TEST_CASE("commands that are too large only together are all applied") {
    site s;
    const words large{std::string(600, 'a'), std::string(600, 'b'), std::string(600, 'c')};
    s.call(large);
    CHECK(s.finish() == errors(3));
    CHECK(s.applied() == large);
}

TEST_CASE("a batch with too few answers has an unknown outcome, and is not repeated") {
    site s(2);
    s.call({"mute", "a", "b"});
    CHECK(s.finish() == errors{unknown, unknown, fine});
    CHECK(s.applied() == words{"mutea", "b"});
}

TEST_CASE("the commands of a batch share its error") {
    site s(2, 3, 10ms);
    s.call({"a", "b", "c"});
    CHECK(s.finish() == errors(3, errc::timed_out));
    get(s.node->async_stop(use_future));
    s.call({"d"});
    CHECK(s.finish().back() == errc::halted);
}

TEST_CASE("the limits of gathered calls count from each call, whichever batch it is in") {
    site s(2, 3);
    const auto begin = std::chrono::steady_clock::now();
    s.call(words(30, "a"), within(1s));
    CHECK(s.finish() == errors(30, errc::timed_out));
    CHECK(std::chrono::steady_clock::now() - begin >= 1s);
    CHECK(std::chrono::steady_clock::now() - begin < 10s);
}

TEST_CASE("a gathered command that times out is never applied, and the rest of its batch goes on") {
    site s(3, 2, 100ms);
    s.call({"a"}, within(60s));
    s.call({"b"}, within(20ms));
    s.call({"c"});
    s.call({"d"}, within(20ms));
    s.call({"e"}, within(60s));
    while (!s.outcomes[1] || !s.outcomes[2] || !s.outcomes[3]) s.io.run_one();
    const auto other = s.place.started<echo>(s.place.options(2));
    const error_code late = errc::timed_out;
    CHECK(s.finish() == errors{fine, late, late, late, fine});
    const words applied = get(s.node->async_read([](const echo& e) { return e.lines; }, within(60s), use_future));
    CHECK(std::accumulate(applied.begin(), applied.end(), std::string()) == "ae");
}

TEST_CASE("a gathered command whose time ends after it has left has an unknown outcome, but not its batch") {
    site s;
    s.applied();
    apply_gate.close();
    s.call({"a"}, within(200ms));
    s.call({"b"}, within(60s));
    REQUIRE(s.io.poll_one() == 1);
    apply_gate.await_visitors(1);
    while (!s.outcomes[0]) s.io.run_one();
    apply_gate.open();
    CHECK(s.finish() == errors{unknown, fine});
    CHECK(s.applied() == words{"ab"});
}

TEST_CASE("a cancelled command is withdrawn only until its batch is sent") {
    const auto type = GENERATE(cancellation_type::terminal, cancellation_type::partial, cancellation_type::total);
    site s;
    s.send({"a", "b"});
    s.call({"c", "d"});
    for (const std::size_t at : {0u, 2u, 0u, 2u}) s.signals[at].emit(type);
    s.signals[3].emit(cancellation_type::none);
    const errors wanted{type == cancellation_type::total ? fine : unknown, fine, aborted, fine};
    CHECK(s.finish() == wanted);
    s.signals[1].emit(type);
    CHECK(s.finish() == wanted);
    CHECK(s.applied() == words{"ab", "d"});
}

TEST_CASE("the halves of a batch leave out its cancelled commands") {
    site s;
    s.send({"a", "b", "c", huge});
    s.signals[1].emit(cancellation_type::terminal);
    CHECK(s.finish() == errors{fine, unknown, fine, errc::too_large});
    CHECK(s.applied() == words{"a", "c"});
}

TEST_CASE("without a majority, cancellation and destruction end all calls and leave no work") {
    site s(2, 3);
    s.send({"a", "b", "c"});
    SECTION("cancellation") {
        for (auto& signal : s.signals) signal.emit(cancellation_type::terminal);
    }
    SECTION("destruction") { s.batches.reset(); }
    CHECK(s.finish() == errors{unknown, unknown, aborted});
}

TEST_CASE("a handler may destroy the gatherer and its node") {
    site s(2);
    s.batches->async_apply({"a"}, [&](error_code, const std::string&) {
        s.batches.reset();
        s.node.reset();
    });
    s.call({"b", "c"});
    CHECK(s.finish() == errors{fine, aborted});
}

TEST_CASE("a handler that throws costs no other call its answer") {
    site s(2);
    s.batches->async_apply({"a"}, [](error_code, const std::string&) { throw std::runtime_error("as asked"); });
    s.call({"b", "c"});
    CHECK_THROWS_WITH(s.io.run(), "as asked");
    CHECK(s.finish() == errors(2));
}

TEST_CASE("a gathered call completes on its handler's executor, and keeps work there") {
    asio::io_context other;
    site s;
    std::string answer;
    auto later = s.batches->async_apply({"b"}, asio::deferred);
    s.batches->async_apply({"a"}, asio::bind_executor(other, [&](error_code, const std::string& a) { answer = a; }));
    auto future = std::move(later)(use_future);
    other.poll();
    CHECK_FALSE(other.stopped());
    s.finish();
    CHECK(answer.empty());
    other.run();
    CHECK(answer == "a");
    CHECK(get(std::move(future)) == "b");
    CHECK(s.applied() == words{"ab"});
}

TEST_CASE("the end of the context frees a pending handler that owns the gatherer and its node") {
    struct service {
        service(asio::io_context& io, const cluster_options& options) : node(io.get_executor(), options) {}
        cluster<echo> node;
        gatherer<echo> batches{node};
    };
    const bool is_sent = GENERATE(false, true);
    nodes place(3);
    std::weak_ptr<service> watched;
    {
        asio::io_context io;
        const auto owned = std::make_shared<service>(io, place.options(1));
        watched = owned;
        get(owned->node.async_start(use_future));
        owned->batches.async_apply({"a"}, [owned](error_code, const std::string&) {});
        if (is_sent) io.poll();
    }
    CHECK(watched.expired());
}
