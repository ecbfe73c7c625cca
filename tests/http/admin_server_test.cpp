// Tests the admin server over real sockets. The test takes the role of the node.
#include <lockstep/folder/http/admin_server.hpp>

#include <tests/catch.hpp>
#include <tests/http/served.hpp>
#include <tests/os/temporary_directory.hpp>

#include <boost/asio/write.hpp>
#include <boost/json/parse.hpp>

#include <chrono>
#include <filesystem>
#include <list>
#include <set>
#include <string>
#include <vector>

using namespace lockstep;
using namespace http_test;
namespace asio = boost::asio;
namespace http = boost::beast::http;

namespace {

admin_hooks open_cluster() {
    admin_hooks hooks;
    hooks.is_open_cluster = [] { return true; };
    return hooks;
}

}  // namespace

TEST_CASE("GET /status returns the status as JSON") {
    served s;
    s.status.commit = log_index(7);
    const auto got = client(s).ask("GET", "/status");
    CHECK(got.result_int() == 200);
    CHECK(got[http::field::content_type] == "application/json");
    const auto body = boost::json::parse(got.body()).as_object();
    CHECK(body.at("commit").to_number<std::uint64_t>() == 7);
    CHECK(body.at("role").as_string() == "follower");
}

TEST_CASE("HEAD returns only the header, and the connection stays usable") {
    served s;
    client c(s);
    const auto got = c.ask("HEAD", "/status");
    CHECK(got.result_int() == 200);
    CHECK(got.body().empty());
    CHECK(got[http::field::content_length] == std::to_string(to_json(s.status).size()));
    CHECK(c.ask("GET", "/status").result_int() == 200);
}

TEST_CASE("/healthz returns 200 while the node works and knows a leader") {
    served s;
    client c(s);
    CHECK(c.ask("GET", "/healthz").result_int() == 200);
    s.status.state = "following";
    CHECK(c.ask("GET", "/healthz").result_int() == 200);

    s.status.leader = no_node;
    auto got = c.ask("GET", "/healthz");
    CHECK(got.result_int() == 503);
    CHECK(error_of(got) == "no leader");

    s.status.leader = node_id(2);
    s.status.state = "root_missing";
    s.status.waiting_for = "its directory, which is gone";
    got = c.ask("GET", "/healthz");
    CHECK(got.result_int() == 503);
    CHECK(error_of(got) == "waiting for its directory");
}

TEST_CASE("the probes name no path") {
    served s;
    s.status.waiting_for = "the disk of /home/ann/resignation";
    for (const char* state : {"starting", "root_missing", "disk_full", "disk_failing", "too_many_open_files", "ready"})
        for (const char* probe : {"/healthz", "/readyz"}) {
            s.status.state = state;
            s.status.leader = no_node;
            const auto got = client(s).ask("GET", probe);
            CHECK(got.result_int() == 503);
            CHECK(got.body().find("resignation") == std::string::npos);
        }
}

TEST_CASE("in a cluster with keys, a port answers only probes and metrics without the token") {
    served s;
    s.status.members.encrypted = true;
    s.server->set_token("secret");
    client c(s);
    for (const char* request : {"GET /healthz", "GET /readyz", "GET /metrics"})
        CHECK(c.status_for(request, "Host: x") == 200);
    CHECK(c.status_for("GET /a-later-route", "Host: x") == 401);
    for (const char* request : {"GET /status", "POST /barrier", "POST /accept-removals", "POST /restore-removals"}) {
        INFO(request);
        CHECK(c.status_for(request, "Host: x") == 401);
        CHECK(c.status_for(request, "Authorization: Bearer secret") == 200);
    }
}

TEST_CASE("a server that is not told of an open cluster needs the token") {
    detail::admin_routes routes({});
    const detail::http_request asked(http::verb::post, "/accept-removals", 11);
    CHECK(std::get<0>(routes.react(asked, detail::admin_caller::loopback)).status == http::status::unauthorized);
}

TEST_CASE("a node that has no token yet asks its callers to try again") {
    served s;
    s.status.members.encrypted = true;
    s.status.state = "starting";
    CHECK(client(s).status_for("POST /barrier", "Authorization: Bearer secret") == 503);
    CHECK(s.timeouts.empty());
}

TEST_CASE("unknown paths and methods are rejected with a hint") {
    served s;
    client c(s);
    CHECK(c.ask("GET", "/").result_int() == 404);
    CHECK(c.ask("GET", "/status/more").result_int() == 404);
    auto got = c.ask("POST", "/status");
    CHECK(got.result_int() == 405);
    CHECK(got[http::field::allow] == "GET, HEAD");
    got = c.ask("GET", "/barrier");
    CHECK(got.result_int() == 405);
    CHECK(got[http::field::allow] == "POST");
    CHECK(s.timeouts.empty());
}

TEST_CASE("POST /barrier returns success or what is missing") {
    served s;
    client c(s);
    auto got = c.ask("POST", "/barrier");
    CHECK(got.result_int() == 200);
    CHECK(boost::json::parse(got.body()).as_object().at("ok").as_bool());
    s.verdict = barrier_result{false, "node 3 is not in sync yet"};
    got = c.ask("POST", "/barrier");
    CHECK(got.result_int() == 504);
    CHECK(boost::json::parse(got.body()).as_object().at("missing").as_string() == "node 3 is not in sync yet");
}

TEST_CASE("the timeout of a barrier comes from the query or the body") {
    served s;
    client c(s);
    CHECK(c.ask("POST", "/barrier").result_int() == 200);
    CHECK(c.ask("POST", "/barrier?timeout_ms=250").result_int() == 200);
    CHECK(c.ask("POST", "/barrier", R"({"timeout_ms": 40})").result_int() == 200);
    CHECK(c.ask("POST", "/barrier", "{}").result_int() == 200);
    CHECK(c.ask("POST", "/barrier?timeout_ms=0").result_int() == 200);
    CHECK(s.timeouts == std::vector<std::int64_t>{30000, 250, 40, 30000, 0});
}

TEST_CASE("a barrier waits for all members if the query or the body says so") {
    served s;
    std::optional<barrier_scope> scope;
    admin_hooks hooks = open_cluster();
    hooks.barrier = [&](const covered_edits&, duration, barrier_scope given,
                        unique_function<void(barrier_result)> done) {
        scope = given;
        done({true, {}});
        return [] {};
    };
    s.server.emplace(s.context, std::move(hooks));
    REQUIRE(s.server->listen("127.0.0.1", "0"));
    const auto scope_of = [&](const std::string& query, const std::string& body) {
        scope.reset();
        client(s).ask("POST", "/barrier" + query, body);
        return scope;
    };
    CHECK(scope_of("", "") == barrier_scope::reachable_nodes);
    CHECK(scope_of("?all=false", "") == barrier_scope::reachable_nodes);
    CHECK(scope_of("?timeout_ms=5&all=1", "") == barrier_scope::all_members);
    CHECK(scope_of("", R"({"all": true, "timeout_ms": 5})") == barrier_scope::all_members);
    CHECK(scope_of("?timeout_ms=5", R"({"all": true})") == barrier_scope::all_members);
    CHECK(!scope_of("?all=perhaps", ""));
}

TEST_CASE("a server without the hook refuses a barrier") {
    served s;
    s.server.emplace(s.context, open_cluster());
    REQUIRE(s.server->listen("127.0.0.1", "0"));
    CHECK(client(s).ask("POST", "/barrier").result_int() == 400);
}

TEST_CASE("an invalid timeout is rejected") {
    served s;
    client c(s);
    for (const char* bad :
         {"timeout_ms=", "timeout_ms=-5", "timeout_ms=1x", "timeout_ms=x1", "time=5", "timeout_ms=86400001",
          "timeout_ms=99999999999999999999999", "timeout_ms", "xtimeout_ms=5"}) {
        INFO(bad);
        CHECK(c.ask("POST", std::string("/barrier?") + bad).result_int() == 400);
    }
    CHECK(s.timeouts.empty());
}

TEST_CASE("a removal request with a query is refused") {
    served s;
    client c(s);
    for (const std::string page : {"/accept-removals", "/restore-removals"})
        for (const char* query : {"?path=draft", "?draft", "?"}) CHECK(c.ask("POST", page + query).result_int() == 400);
    CHECK(s.held.contains(""));
}

TEST_CASE("a removal request takes a path as the status shows it, and no other spelling") {
    served s;
    s.held = {"caf\xe9", "A"};
    client c(s);
    CHECK(c.ask("POST", "/accept-removals", "\\x41").body() == R"({"paths":0})");
    CHECK(c.ask("POST", "/accept-removals", "caf\\xe9").body() == R"({"paths":1})");
    CHECK(s.held == std::set<std::string>{"A"});
}

TEST_CASE("a POST from a page of another site is refused") {
    served s;
    client c(s);
    const std::string header = "Host: localhost:9001\r\nOrigin: ";
    for (const char* origin : {"https://site.example", "null", "", "http://localhost:3000", "http://localhost",
                               "http://localhost:9001.site.example"})
        for (const char* request : {"POST /accept-removals", "POST /restore-removals", "POST /barrier"}) {
            INFO(request << " from " << origin);
            CHECK(c.status_for(request, header + origin) == 403);
        }
    CHECK(s.held.contains(""));
    CHECK(c.status_for("POST /accept-removals", header + "http://localhost:9001") == 200);
}

TEST_CASE("a loopback port refuses a Host that another site could own, except for the probes") {
    served s;
    s.server->allow_host("proxy.example");
    client c(s);
    for (const std::string host : {"site.example", "site.example:9001", "127.0.0.1.site.example", "site.",
                                   "proxy.example.site.example", "my.proxy.example"}) {
        INFO(host);
        CHECK(c.status_for("GET /status", "Host: " + host) == 403);
        CHECK(c.status_for("POST /accept-removals", "Host: " + host + "\r\nOrigin: http://" + host) == 403);
        CHECK(c.status_for("GET /healthz", "Host: " + host) == 200);
        CHECK(c.status_for("GET /readyz", "Host: " + host) == 200);
    }
    for (const std::string host : {"localhost:9001", "node1", "127.0.0.1", "192.0.2.1:80", "[::1]:9001",
                                   "[::ffff:127.0.0.1]:9001", "Proxy.Example:443"}) {
        INFO(host);
        CHECK(c.status_for("GET /status", "Host: " + host) == 200);
    }
}

TEST_CASE("a port on another address answers any Host, but no foreign Origin") {
    served s;
    admin_hooks hooks = open_cluster();
    hooks.status = [&] { return s.status; };
    s.server.emplace(s.context, std::move(hooks));
    REQUIRE(s.server->listen("0.0.0.0", "0"));
    client c(s);
    CHECK(c.status_for("GET /status", "Host: node.example") == 200);
    CHECK(c.status_for("POST /accept-removals", "Host: node.example\r\nOrigin: http://site.example") == 403);
}

TEST_CASE("a waiting barrier does not block other requests") {
    served s;
    s.verdict.reset();
    client waits(s), other(s);
    waits.send("POST /barrier HTTP/1.1\r\nHost: x\r\n\r\n");
    REQUIRE(s.run_until([&] { return s.waiting.size() == 1; }));
    CHECK(other.ask("GET", "/status").result_int() == 200);
    s.waiting.front()({true, {}});
    CHECK(waits.receive().result_int() == 200);
}

TEST_CASE("a client may disconnect before its barrier ends") {
    served s;
    s.verdict.reset();
    {
        client gone(s);
        gone.send("POST /barrier HTTP/1.1\r\nHost: x\r\n\r\n");
        REQUIRE(s.run_until([&] { return s.waiting.size() == 1; }));
    }
    s.waiting.front()({true, {}});
    s.waiting.clear();
    CHECK(client(s).ask("GET", "/status").result_int() == 200);
}

TEST_CASE("clients that abandon their barriers free their connections") {
    served s;
    s.verdict.reset();
    for (std::size_t i = 0; i < admin_server::connections_max + 10; ++i) {
        client gone(s);
        gone.send("POST /barrier?timeout_ms=3600000 HTTP/1.1\r\nHost: x\r\n\r\n");
        REQUIRE(s.run_until([&] { return s.waiting.size() == i + 1; }));
    }
    CHECK(client(s).ask("GET", "/status").result_int() == 200);
}

TEST_CASE("a client that disconnects cancels only its own barrier") {
    served s;
    s.verdict.reset();
    std::vector<int> given_up;
    int opened = 0;
    admin_hooks hooks = open_cluster();
    hooks.barrier = [&](const covered_edits&, duration, barrier_scope, unique_function<void(barrier_result)> done) {
        s.waiting.push_back(std::move(done));
        return [&given_up, number = ++opened] { given_up.push_back(number); };
    };
    s.server.emplace(s.context, std::move(hooks));
    REQUIRE(s.server->listen("127.0.0.1", "0"));
    const char* const barrier = "POST /barrier HTTP/1.1\r\nHost: x\r\n\r\n";
    client stays(s);
    stays.send(barrier);
    REQUIRE(s.run_until([&] { return opened == 1; }));
    {
        client leaves(s);
        leaves.send(barrier);
        REQUIRE(s.run_until([&] { return opened == 2; }));
    }
    CHECK(s.run_until([&] { return !given_up.empty(); }));
    s.waiting.front()({true, {}});
    CHECK(stays.receive().result_int() == 200);
    CHECK(given_up == std::vector<int>{2});
}

TEST_CASE("a client that closed only its sending side gets the answer to its barrier") {
    served s;
    s.verdict.reset();
    client c(s);
    c.send("POST /barrier HTTP/1.1\r\nHost: x\r\n\r\n");
    c.socket.shutdown(asio::ip::tcp::socket::shutdown_send);
    // The server sends the first byte early, to check whether the client is still connected.
    REQUIRE(s.run_until([&] { return c.pump(), !c.received.empty(); }));
    REQUIRE(s.waiting.size() == 1);
    s.waiting.front()({false, "node 3 is not in sync yet"});
    const auto got = c.receive();
    CHECK(got.result_int() == 504);
    CHECK(boost::json::parse(got.body()).as_object().at("missing").as_string() == "node 3 is not in sync yet");
    CHECK(c.is_closed());
}

TEST_CASE("a request sent during a barrier is answered after it") {
    served s;
    s.verdict.reset();
    client c(s);
    c.send("POST /barrier HTTP/1.1\r\nHost: x\r\n\r\n");
    REQUIRE(s.run_until([&] { return s.waiting.size() == 1; }));
    c.send("GET /nothing HTTP/1.1\r\nHost: x\r\n\r\n");
    CHECK(client(s).ask("GET", "/status").result_int() == 200);
    s.waiting.front()({true, {}});
    CHECK(c.receive().result_int() == 200);
    CHECK(c.receive().result_int() == 404);
}

TEST_CASE("/status answers while the maximum number of barriers is open") {
    served s;
    s.verdict.reset();
    std::list<client> many;
    for (std::size_t i = 0; i < admin_server::barriers_max; ++i)
        many.emplace_back(s).send("POST /barrier HTTP/1.1\r\nHost: x\r\n\r\n");
    REQUIRE(s.run_until([&] { return s.waiting.size() == admin_server::barriers_max; }));
    const auto refused = client(s).ask("POST", "/barrier");
    CHECK(refused.result_int() == 503);
    CHECK(error_of(refused) == "too many barriers are open: wait for one to end");
    CHECK(client(s).ask("GET", "/status").result_int() == 200);
}

TEST_CASE("requests on one connection are answered in order") {
    served s;
    client c(s);
    c.send("GET /nothing HTTP/1.1\r\nHost: x\r\n\r\nGET /status HTTP/1.1\r\nHost: x\r\n\r\n"
           "GET /healthz HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
    CHECK(c.receive().result_int() == 404);
    CHECK(c.receive().result_int() == 200);
    const auto last = c.receive();
    CHECK(last.result_int() == 200);
    CHECK(!last.keep_alive());
    CHECK(c.is_closed());
}

TEST_CASE("an HTTP/1.0 client gets an answer and the connection is closed") {
    served s;
    client c(s);
    c.send("GET /status HTTP/1.0\r\n\r\n");
    CHECK(c.receive().result_int() == 200);
    CHECK(c.is_closed());
}

TEST_CASE("data that are not HTTP get one answer and the connection is closed") {
    served s;
    for (const char* noise : {"\x16\x03\x01\x02\r\n\r\n", "lockstep\r\n\r\n", "GET /status SMTP/1.1\r\n\r\n"}) {
        client c(s);
        c.send(noise);
        CHECK(c.receive().result_int() == 400);
        CHECK(c.is_closed());
    }
}

TEST_CASE("requests that are too large are rejected") {
    served s;
    client body(s);
    body.send("POST /barrier HTTP/1.1\r\nHost: x\r\nContent-Length: 65537\r\n\r\n");
    CHECK(body.receive().result_int() == 413);
    CHECK(body.is_closed());
    client header(s);
    header.send("GET /status HTTP/1.1\r\nHost: x\r\nLong: " + std::string(17000, 'a') + "\r\n\r\n");
    CHECK(header.receive().result_int() == 431);
    CHECK(header.is_closed());
    CHECK(client(s).ask("POST", "/barrier", "{" + std::string(60000, ' ') + "}").result_int() == 200);
}

TEST_CASE("an incomplete request gets no answer") {
    served s;
    client c(s);
    c.send("POST /barrier HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\n{");
    c.socket.shutdown(asio::ip::tcp::socket::shutdown_send);
    CHECK(c.is_closed());
    CHECK(c.received.empty());
    CHECK(s.timeouts.empty());
}

TEST_CASE("a connection above the limit replaces the one that has been idle for longest") {
    served s;
    s.verdict.reset();
    client waits(s), active(s), idle(s);
    waits.send("POST /barrier HTTP/1.1\r\nHost: x\r\n\r\n");
    idle.send("GET /sta");
    std::list<client> many;
    for (std::size_t i = 3; i < admin_server::connections_max; ++i)
        REQUIRE(many.emplace_back(s).ask("GET", "/healthz").result_int() == 200);
    CHECK(active.ask("GET", "/healthz").result_int() == 200);

    CHECK(client(s).ask("GET", "/status").result_int() == 200);
    CHECK(idle.is_closed());
    CHECK(active.ask("GET", "/healthz").result_int() == 200);
    CHECK(many.front().ask("GET", "/healthz").result_int() == 200);
    s.waiting.front()({true, {}});
    CHECK(waits.receive().result_int() == 200);
}

TEST_CASE("a port in use and an invalid address give different errors") {
    served s;
    admin_server second(s.context, {});
    CHECK(second.listen("127.0.0.1", std::to_string(s.server->port())).error() == errc::address_in_use);
    admin_server third(s.context, {});
    CHECK(third.listen("192.0.2.1", "0").error() == errc::address_unavailable);
    admin_server fourth(s.context, {});
    CHECK(fourth.listen("not an address", "0").error() == errc::host_not_found);
}

TEST_CASE("a stopped server accepts no connections and answers open ones with an error") {
    served s;
    client c(s);
    CHECK(c.ask("GET", "/healthz").result_int() == 200);
    const auto port = s.server->port();
    s.server->stop();
    CHECK(c.ask("GET", "/status").result_int() == 503);
    asio::io_context io;
    asio::ip::tcp::socket late(io);
    boost::system::error_code error;
    late.connect({asio::ip::make_address("127.0.0.1"), port}, error);
    CHECK(error == asio::error::connection_refused);
}

TEST_CASE("the Unix socket works in a directory of any depth, has mode 0600, and is gone after a stop") {
    const testing::temporary_directory base;
    const std::string directory = base.path() + "/" + std::string(GENERATE(1u, 200u), 'd');
    const std::string file = directory + "/admin.sock";
    std::filesystem::create_directory(directory);
    REQUIRE(::mknod(file.c_str(), S_IFSOCK | 0666, 0) == 0);  // as a killed node or a restored backup leaves it
    served s;
    REQUIRE(s.server->listen_in(directory));
    CHECK(std::filesystem::status(file).permissions() == std::filesystem::perms(0600));
    CHECK(client(s, directory).ask("GET", "/status").result_int() == 200);
    CHECK(client(s, directory).ask("POST", "/barrier").result_int() == 200);
    s.server->stop();
    CHECK(std::filesystem::is_empty(directory));
}

TEST_CASE("a cluster with keys refuses invitations and changes of members on the port") {
    served s;
    s.status.members.list.emplace_back();
    s.status.members.encrypted = true;
    for (const char* target : {"/invite", "/remove-member?node=2", "/transfer", "/add-member?node=4&address=h:1",
                               "/promote-member?node=2", "/demote-member?node=2"})
        CHECK(client(s).ask("POST", target).result_int() == 403);
    CHECK(s.changes.empty());
}

TEST_CASE("a loopback port passes on the changes of an open cluster") {
    served s;
    s.status.members.list.emplace_back();
    client c(s);
    CHECK(c.ask("POST", "/invite").result_int() == 403);
    CHECK(c.status_for("POST /demote-member?node=2", "Host: x\r\nOrigin: http://example.org") == 403);
    for (const char* target : {"/add-member?node=4", "/add-member?address=h:1", "/add-member?node=4&address=h%3",
                               "/add-member?node=4&address=%zz", "/promote-member", "/demote-member?node=2&replace=1"})
        CHECK(c.ask("POST", target).result_int() == 400);
    CHECK(s.changes.empty());

    CHECK(c.ask("POST", "/add-member?node=4&address=%5B%3A%3A1%5D%3a8004").result_int() == 200);
    CHECK(c.ask("POST", "/add-member", R"({"node": 5, "address": "h:1", "replace": 2})").result_int() == 200);
    CHECK(c.ask("POST", "/promote-member?node=2").result_int() == 200);
    CHECK(c.ask("POST", "/demote-member?node=3").result_int() == 200);
    REQUIRE(s.changes.size() == 4);
    CHECK((s.changes[0].kind == member_change::what::add && s.changes[0].address == "[::1]:8004"));
    CHECK((s.changes[1].kind == member_change::what::replace && s.changes[1].address == "h:1"));
    CHECK((s.changes[1].node == node_id(5) && s.changes[1].replaces == node_id(2)));
    CHECK((s.changes[2].kind == member_change::what::promote && s.changes[2].node == node_id(2)));
    CHECK((s.changes[3].kind == member_change::what::demote && s.changes[3].node == node_id(3)));
}

TEST_CASE("a loopback port answers /secure with the token once the cluster has keys") {
    served s;
    s.status.members.list.emplace_back();
    s.status.members.encrypted = true;
    s.server->set_token("secret");
    client c(s);
    CHECK(c.ask("POST", "/secure").result_int() == 401);
    c.headers = "Authorization: Bearer secret\r\n";
    CHECK(c.ask("POST", "/secure?node=2").result_int() == 400);
    CHECK(c.ask("POST", "/demote-member?node=2").result_int() == 403);
    CHECK(c.ask("POST", "/secure?timeout_ms=10").result_int() == 200);
    REQUIRE(s.changes.size() == 1);
    CHECK(s.changes[0].kind == member_change::what::secure);
}

TEST_CASE("a port on another address than loopback changes no members, even in an open cluster") {
    admin_hooks hooks = open_cluster();
    hooks.status = [] {
        node_status open;
        open.members.list.emplace_back();
        return open;
    };
    detail::admin_routes routes(std::move(hooks));
    const detail::http_request asked(http::verb::post, "/demote-member?node=2", 11);
    const auto reaction = routes.react(asked, detail::admin_caller::network);
    CHECK(std::get<detail::admin_answer>(reaction).status == http::status::forbidden);
}

TEST_CASE("the Unix socket passes on invitations and changes of members") {
    const testing::temporary_directory base;
    served s;
    REQUIRE(s.server->listen_in(base.path()));
    client owner(s, base.path());
    CHECK(owner.ask("POST", "/invite").body() == R"({"invitation":"for-0"})");
    CHECK(owner.ask("POST", "/invite?replace=2").body() == R"({"invitation":"for-2"})");
    CHECK(owner.ask("POST", "/invite?replace=7").result_int() == 409);
    for (const char* target : {"/invite?replace=x", "/invite?node=2", "/remove-member", "/transfer?all=true"})
        CHECK(owner.ask("POST", target).result_int() == 400);
    CHECK(s.changes.empty());

    CHECK(owner.ask("POST", "/remove-member?node=3&force=true").result_int() == 200);
    s.changed = {change_result::what::waiting, "node 2"};
    CHECK(owner.ask("POST", "/transfer").body() == R"({"ok":false,"waiting_for":"node 2"})");
    s.changed = {change_result::what::refused, "no"};
    CHECK(owner.ask("POST", "/remove-member", R"({"node": 4})").result_int() == 409);
    REQUIRE(s.changes.size() == 3);
    CHECK((s.changes[0].kind == member_change::what::remove && s.changes[0].node == node_id(3) && s.changes[0].force));
    CHECK((s.changes[1].kind == member_change::what::transfer && s.changes[1].node == no_node));
    CHECK((s.changes[2].node == node_id(4) && !s.changes[2].force));
}
