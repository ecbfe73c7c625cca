// Kills the nodes of the example kv in turn, and checks that its clients saw one store.
#include <lockstep/base/checksum.hpp>
#include <lockstep/testing/linearizability.hpp>

#include <tests/manual/kv_cluster.hpp>

#include <list>
#include <map>
#include <random>
#include <thread>

using namespace kv_test;
using namespace program_test;

namespace {

/// One key. Each value is written once, so a value stands for its revision. A missing key has the empty value.
struct key_model {
    using state = std::string;
    using output = reply;
    struct input {
        std::string method, key, value{};
        std::optional<std::string> if_value{};
    };

    static state initial() { return {}; }
    static std::optional<state> step(const state& now, const input& in, const reply* out) {
        const bool changes = !only_reads(in) && in.if_value.value_or(now) == now;
        int status = now.empty() ? 404 : 200;
        if (!only_reads(in)) status = !changes ? 412 : !now.empty() ? 204 : in.value.empty() ? 404 : 201;
        if (out && (out->status != status || (only_reads(in) && out->body != now))) return std::nullopt;
        return changes ? in.value : now;
    }
    static bool only_reads(const input& in) { return in.method == "GET"; }
    static std::string part(const input& in) { return in.key; }
    static std::uint64_t digest(const state& s, std::uint64_t seed) {
        return lockstep::checksum(std::as_bytes(std::span(s)), seed);
    }
};
using operation = lockstep::testing::operation<key_model::input, reply>;

/// Sends each request to a random node. With a session, it repeats each write until two nodes have answered.
class client {
public:
    client(const kv_cluster& c, std::uint64_t id, std::string session)
        : cluster_(c), id_(id), session_(std::move(session)), random_(id), thread_([this](const std::stop_token& stop) {
              for (; !stop.stop_requested(); pause(milliseconds(5))) act(stop);
          }) {}
    void finish() { thread_ = {}; }

    std::vector<operation> history;
    int unequal_repetitions = 0;

private:
    static bool is_answer(const reply& r) { return r.status > no_reply && r.status < 503; }
    static std::int64_t now() { return steady::now().time_since_epoch().count(); }

    void act(const std::stop_token& stop) {
        static constexpr const char* methods[] = {"GET", "GET", "GET", "PUT", "PUT", "PUT", "PUT", "DELETE"};
        key_model::input in{methods[random_() % 8], std::to_string(random_() % 4)};
        const std::string number = std::to_string(++requests_);
        if (in.method == "PUT") in.value = std::to_string(id_) + '.' + number + std::string(200, ' ');
        reply& seen = seen_[in.key];
        std::string headers;
        if (in.method != "GET" && random_() % 2 == 0) {
            in.if_value = seen.body;
            headers = seen.etag.empty() ? "If-None-Match: *\r\n" : "If-Match: " + seen.etag + "\r\n";
        }
        const bool repeats = in.method != "GET" && !session_.empty();
        if (repeats) headers += "Session: " + session_ + "\r\nRequest: " + number + "\r\n";
        const auto send = [&] {
            return ask(cluster_.http[random_() % 3], in.method + " /keys/" + in.key, headers, in.value);
        };
        const auto insist = [&] {
            reply r = send();
            for (; !is_answer(r) && !stop.stop_requested(); r = send()) pause(milliseconds(5));
            return r;
        };

        operation op{id_, now(), std::nullopt, in, repeats ? insist() : send()};
        if (is_answer(op.output)) op.returned = now();
        const bool is_never_applied = !repeats && (op.output.status == not_sent || op.output.status == 503);
        if (op.returned || (in.method != "GET" && !is_never_applied)) history.push_back(op);
        if (op.returned && in.method == "GET") seen = op.output;
        if (!op.returned || !repeats) return;
        if (const reply again = insist(); is_answer(again) && again != op.output) ++unequal_repetitions;
    }

    const kv_cluster& cluster_;
    const std::uint64_t id_;
    const std::string session_;
    std::mt19937_64 random_;
    std::uint64_t requests_ = 0;
    std::map<std::string, reply> seen_;  ///< the last read of each key
    std::jthread thread_;
};

/// The node stays down until the others have cut their logs, so that it must install a snapshot.
void kill_and_restart(kv_cluster& c, std::size_t victim) {
    const std::size_t a = (victim + 1) % 3, b = (victim + 2) % 3;
    REQUIRE(c.nodes[victim]->end(SIGKILL).code == 128 + SIGKILL);
    const std::uint64_t beyond_its_log = std::max(c.status(a, "applied"), c.status(b, "applied")) + 50;
    REQUIRE(within(seconds(60),
                   [&] { return std::min(c.status(a, "log_base"), c.status(b, "log_base")) > beyond_its_log; }));
    const std::uint64_t goal = c.status(a, "applied");
    c.start(victim);
    REQUIRE(within(seconds(60), [&] { return c.status(victim, "applied") > goal; }));
    CHECK(c.status(victim, "installs") > 0);
}

}  // namespace

TEST_CASE("the key-value server stays linearizable while its nodes are killed in turn") {
    using lockstep::testing::check_linearizability, lockstep::testing::verdict;
    kv_cluster c;
    std::list<client> clients;
    for (std::uint64_t id = 0; id < 6; ++id)
        clients.emplace_back(c, id,
                             id % 2 == 0 ? "" : std::to_string(std::stoull(ask(c.http[0], "POST /sessions").body)));
    for (std::size_t round = 0; round < 6; ++round) kill_and_restart(c, round % 3);

    std::vector<operation> history;
    for (client& each : clients) {
        each.finish();
        history.insert(history.end(), each.history.begin(), each.history.end());
        CHECK(each.unequal_repetitions == 0);
    }
    const auto with_status = [](int status) {
        return [status](const operation& o) { return o.output.status == status; };
    };
    for (const int status : {200, 201, 204, 404, 412}) CHECK(std::ranges::any_of(history, with_status(status)));
    CAPTURE(history.size());
    CHECK(check_linearizability<key_model>(history).what == verdict::linearizable);

    const auto read = std::ranges::find_if(history, with_status(200));
    REQUIRE(read != history.end());
    read->output.body = "never written";
    CHECK(check_linearizability<key_model>(history).what == verdict::violation);
}
