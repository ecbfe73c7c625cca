// The example kv, as its README describes it.
#include <tests/manual/kv_cluster.hpp>
#include <tests/program/handover.hpp>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <future>

using namespace kv_test;
using namespace program_test;

TEST_CASE("the key-value server reads, writes, compares and repeats through any node") {
    kv_cluster c;
    const auto& [one, two, three] = c.http;
    CHECK(ask(one, "GET /keys/a").status == 404);
    const reply created = ask(one, "PUT /keys/a", "If-None-Match: *\r\n", "red");
    CHECK(created.status == 201);
    CHECK(ask(two, "GET /keys/a") == reply{200, created.etag, "red"});
    CHECK(ask(two, "PUT /keys/a", "If-None-Match: *\r\n", "x") == reply{412, created.etag});
    const std::string if_red = "If-Match: " + created.etag + "\r\n";
    CHECK(ask(three, "PUT /keys/a", if_red, "blue").status == 204);
    CHECK(ask(one, "DELETE /keys/a", if_red).status == 412);
    CHECK(ask(one, "GET /keys/a").body == "blue");
    CHECK(ask(two, "DELETE /keys/a").status == 204);
    CHECK(ask(three, "DELETE /keys/a").status == 404);

    const std::string session = "Session: " + std::to_string(std::stoull(ask(one, "POST /sessions").body)) + "\r\n";
    const reply first = ask(two, "PUT /keys/b", session + "Request: 2\r\n", "1");
    CHECK(first.status == 201);
    CHECK(ask(three, "PUT /keys/b", session + "Request: 2\r\n", "1") == first);
    CHECK(ask(one, "PUT /keys/b", session + "Request: 1\r\n").status == 409);
    CHECK(ask(one, "PUT /keys/b", "Session: 999999\r\nRequest: 1\r\n").status == 410);

    for (const char* bad : {"If-Match: x\r\n", "If-Match:\r\n", "Request: 1\r\n", "Session: -1\r\nRequest: 1\r\n",
                            "TTL: -1\r\n", "TTL: 4294967296\r\n"})
        CHECK(ask(one, "PUT /keys/b", bad).status == 400);
    CHECK(ask(one, "PATCH /keys/b").status == 405);
    CHECK(ask(one, "GET /").status == 404);
    CHECK(send_text(one, "hello\r\n\r\n").status == 400);
    CHECK(send_text(one, "PUT /keys/b HTTP/1.1\r\nContent-Length: 1048577\r\n\r\n").status == 413);
    CHECK(ask(one, "GET /keys/b") == reply{200, first.etag, "1"});
}

TEST_CASE("the key-value server lets keys expire, also after the loss of its leader, and counts its commands") {
    kv_cluster c;
    const std::size_t old = c.leader();
    const std::string& survivor = c.http[(old + 1) % 3];
    CHECK(ask(survivor, "PUT /keys/kept", "TTL: 2\r\n").status == 201);
    CHECK(ask(survivor, "PUT /keys/kept").status / 100 == 2);
    CHECK(ask(survivor, "PUT /keys/long", "TTL: 4294967295\r\n").status == 201);
    const auto sent = std::chrono::steady_clock::now();
    CHECK(ask(survivor, "PUT /keys/brief", "TTL: 2\r\n").status == 201);
    c.nodes[old].reset();
    REQUIRE(within(seconds(60), [&] { return ask(survivor, "GET /keys/brief").status == 404; }));
    CHECK(std::chrono::steady_clock::now() - sent >= seconds(2));
    CHECK(ask(survivor, "GET /keys/kept").status == 200);
    CHECK(ask(survivor, "GET /keys/long").status == 200);
    CHECK(ask(survivor, "GET /metrics").body.find("\nlockstep_commands_total 4\n") != std::string::npos);
}

TEST_CASE("the key-value server reports each change once to a watch that changes nodes") {
    kv_cluster c;
    const auto& [one, two, three] = c.http;
    const auto put = [](const std::string& node, const std::string& key, const std::string& headers = {}) {
        std::string revision = ask(node, "PUT /keys/" + key, headers).etag;
        std::erase(revision, '"');
        return revision + ' ' + key + '\n';
    };
    const std::string a = put(one, "a");
    CHECK(ask(one, "GET /watch/0").status == 410);
    CHECK(ask(one, "POST /watch").body == "0\n" + a);
    const std::string b = put(two, "b");
    CHECK(ask(two, "PUT /keys/b", "If-None-Match: *\r\n").status == 412);
    CHECK(ask(two, "DELETE /keys/missing").status == 404);
    CHECK(ask(two, "DELETE /keys/a").status == 204);
    CHECK(ask(one, "GET /watch/0").body == "2\n" + b + "0 a\n");
    CHECK(ask(three, "POST /watch").body == "2\n" + b);

    const std::string brief = put(one, "brief", "TTL: 1\r\n");
    c.nodes[0].reset();
    CHECK(within(seconds(60), [&] { return ask(c.http[1], "GET /watch/3").body == "4\n0 brief\n"; }));
    CHECK(ask(three, "GET /watch/2").body == "4\n" + brief + "0 brief\n");
    CHECK(ask(three, "GET /watch/5").status == 410);
    CHECK(ask(three, "GET /watch/x").status == 400);
}

TEST_CASE("a watch of the key-value server fails when its node loses the leader, and the node says why") {
    kv_cluster c;
    const std::size_t survivor = (c.leader() + 1) % 3;
    REQUIRE(ask(c.http[survivor], "POST /watch").status == 200);
    auto watch = std::async(std::launch::async, [&] { return ask(c.http[survivor], "GET /watch/0"); });
    REQUIRE(within(patience, [&] {
        return ask(c.http[survivor], "GET /metrics").body.find("\nlockstep_waits_pending 1\n") != std::string::npos;
    }));
    for (const std::size_t other : {survivor + 1, survivor + 2}) c.nodes[other % 3].reset();
    CHECK(watch.get().status == 503);
    CHECK(within(patience, [&] {
        return c.nodes[survivor]->said().find("\nwarning: this node has no leader") != std::string::npos;
    }));
}

TEST_CASE("the key-value server prints the log of a stopped node, with one line for each command") {
    scratch s;
    const std::string http = free_address(), dir = (s.path / std::string(120, 'd')).string();  // too long for a socket
    const std::size_t colon = http.find(':');
    process node(s, {"--dir", dir, "--host", http.substr(0, colon), "--port", http.substr(colon + 1)});
    REQUIRE(within(patience, [&] { return ask(http, "GET /keys/a").status == 404; }));
    const std::string index = std::to_string(std::stoull(ask(http, "PUT /keys/a", {}, "x\n\x1b").etag.substr(1)));
    CHECK(ask(http, "DELETE /keys/a", "If-Match: " + index + "\r\n").status == 204);
    const outcome too_early = run(s, {"log", dir});
    CHECK(too_early.code == 1);
    CHECK(std::ranges::count(too_early.err, '\n') == 1);

    CHECK(node.end(SIGTERM).code == 0);
    const outcome log = run(s, {"log", dir});
    CHECK(log.code == 0);
    CHECK(log.out.starts_with(index + R"( {"key":"a","value":"x\n\u001b"})" + '\n'));
    CHECK(log.out.ends_with(R"( {"key":"a","value":null,"if_revision":)" + index + "}\n"));
    CHECK(std::ranges::count(log.out, '\n') == 2);
}

TEST_CASE("the key-value server ends if it cannot open the operator's port") {
    scratch s;
    const taken_port taken;
    const outcome o = run(s, {"--dir", s.make("state"), "--port", "0", "--admin", taken.address()});
    CHECK(o.code == 1);
    CHECK(o.err.find("operator's port " + taken.address()) != std::string::npos);
}

TEST_CASE("the key-value server hands over on SIGTERM, and tells an unknown outcome from a failure") {
    kv_cluster c;
    const std::size_t old = c.leader(), survivor = (old + 1) % 3, victim = (old + 2) % 3;
    check_stop_hands_over(*c.nodes[old], old + 1);

    // A request that comes after the survivor has given up its leader fails for certain. Then the test tries again.
    REQUIRE(within(seconds(120), [&] {
        if (!c.nodes[victim]) c.start(victim);
        if (ask(c.http[survivor], "PUT /keys/a").status / 100 != 2) return false;
        c.nodes[victim].reset();
        return ask(c.http[survivor], "PUT /keys/a").status == 504;
    }));
    REQUIRE(within(seconds(60), [&] { return c.status(survivor, "leader") == 0; }));
    CHECK(ask(c.http[survivor], "PUT /keys/b").status == 503);
}

TEST_CASE("the key-value server refuses bad arguments in one line, and creates nothing") {
    scratch s;
    const taken_port taken;
    const std::string dir = (s.path / "state").string();
    const std::pair<arguments, std::string> cases[] = {
        {{"--help"}, "usage"},
        {{"--id"}, "usage"},
        {{"--id", "x"}, "--id"},
        {{"--id", "3", "--nodes", free_address()}, "--id"},
        {{"--port", "70000"}, "--port"},
        {{"--port", std::to_string(taken.number)}, "cannot listen on " + taken.address()},
        {{"--host", "no address"}, "no address"},
        {{"--nodes", "nowhere"}, "nowhere"},
        {{"--addresses", "x=" + free_address()}, "--addresses"},
        {{"--may-found", "false"}, "--may-found"},
        {{"--found-anew-at", "4"}, "found_anew"},
        {{"--key", "node.key"}, "certificates"},
        {{"--dir", ""}, "directory"}};
    for (const auto& [wrong, word] : cases) {
        arguments all{"--dir", dir, "--port", "0"};
        all.insert(all.end(), wrong.begin(), wrong.end());
        const outcome o = run(s, all);
        CAPTURE(wrong, o.err);
        CHECK(o.code == 1);
        CHECK(o.out.empty());
        CHECK(o.err.find(word) != std::string::npos);
        CHECK(std::ranges::count(o.err, '\n') == 1);
        CHECK(!std::filesystem::exists(dir));
    }
}
