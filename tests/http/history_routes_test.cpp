// Tests the routes for history, contents and events over real sockets, with a history that the test writes.
#include <lockstep/folder/http/admin_server.hpp>

#include <tests/catch.hpp>
#include <tests/http/fake_history.hpp>
#include <tests/http/served.hpp>
#include <tests/os/temporary_directory.hpp>

#include <list>
#include <sstream>
#include <string>
#include <vector>

using namespace http_test;
using type = folder::entry_type;
using texts = std::vector<std::string>;

namespace {

struct with_history {
    with_history() {
        past.context = &s.context;
        s.server->set_token("secret");
        c.headers = "Authorization: Bearer secret\r\n";
    }

    /// The value of one key in each line of an answer.
    texts column(const std::string& target, const char* key) {
        const response got = c.ask("GET", target);
        REQUIRE(got.result_int() == 200);
        texts values;
        std::istringstream lines(got.body());
        for (std::string line; std::getline(lines, line);) {
            const auto value = boost::json::parse(line).at(key);
            values.push_back(value.is_string() ? std::string(value.get_string()) : boost::json::serialize(value));
        }
        return values;
    }

    void begin(client& reader, const std::string& target, const std::string& more = {}) const {
        reader.send("GET " + target + " HTTP/1.1\r\nHost: x\r\n" + c.headers + more + "\r\n");
    }

    bool receives(client& reader, const std::string& text) {
        return s.run_until([&] {
            reader.pump();
            return reader.received.find(text) != std::string::npos;
        });
    }

    /// Waits for the only stream to ask, and answers it. Returns its position.
    std::uint64_t give(history::record_page page) {
        REQUIRE(s.run_until([&] { return past.followers.size() == 1; }));
        const auto waiting = past.followers.extract(past.followers.begin());
        waiting.mapped().done(std::move(page));
        return waiting.mapped().after.value;
    }

    fake_history past;
    served s{&past};
    client c{s};
};

history::record record_at(std::uint64_t index) {
    return {log_index(index), 1'893'596'645'678, node_id(2), {}, {{history::change::kind::moved, "b", "a\xff"}}};
}

}  // namespace

TEST_CASE("a port gives contents and history only for the token, and the socket needs none") {
    with_history h;
    const testing::temporary_directory state;
    REQUIRE(h.s.server->listen_in(state.path()));
    for (const std::string request :
         {"GET /history", "GET /log", "GET /tree", "GET /file", "GET /conflicts", "GET /copy?path=a", "GET /events",
          "POST /history/trim", "POST /history/purge?path=a"}) {
        for (const char* header : {"Host: x", "Authorization: Bearer ", "Authorization: Bearer secreT",
                                   "Authorization: Bearer secrets", "Authorization: Digest secret"})
            CHECK(h.c.status_for(request, header) == 401);
        CHECK(h.c.status_for(request, h.c.headers + "Host: other.invalid") == 403);
        CHECK(h.c.status_for(request, h.c.headers + "Host: x\r\nOrigin: http://other.invalid") == 403);
    }
    CHECK(h.past.purged.empty());
    CHECK(h.c.status_for("GET /history", "Authorization: bearer  secret") == 200);
    CHECK(client(h.s, state.path()).ask("GET", "/history").result_int() == 200);
}

TEST_CASE("requests with the token have their Host checked on every address") {
    detail::admin_routes routes({});
    detail::http_request asked(http::verb::get, "/log", 11);
    asked.set(http::field::host, "other.invalid");
    CHECK(std::get<0>(routes.react(asked, detail::admin_caller::network)).status == http::status::forbidden);
}

TEST_CASE("a server without a token or a history refuses requests for history") {
    served s;
    CHECK(client(s).status_for("GET /log", "Authorization: Bearer ") == 401);
    s.server->set_token("secret");
    CHECK(client(s).status_for("GET /log", "Authorization: Bearer secret") == 501);
}

TEST_CASE("wrong parameters of a request for history are refused") {
    with_history h;
    for (const char* target :
         {"/tree?path=../a", "/tree?path=/a", "/tree?path=a//b", "/file?path=.lockstep/token", "/tree?path=a%00",
          "/tree?path=a%2", "/tree?path=a&path=b", "/tree?paht=a", "/tree?at=-1", "/tree?at=2030-02-30T00:00:00Z",
          "/tree?at=2030-01-02T15:04:05", "/log?limit=x", "/events?after=1.5", "/file"})
        CHECK(std::pair(target, h.c.ask("GET", target).result_int()) == std::pair(target, 400u));
    CHECK(h.c.ask("POST", "/history/purge").result_int() == 400);
    CHECK(h.c.ask("GET", "/history/trim").result_int() == 405);
}

TEST_CASE("GET /log gives the records of all pages, newest first") {
    with_history h;
    for (std::uint64_t index = 4; index <= 8; ++index) h.past.log.push_back(record_at(index));
    CHECK(h.column("/log?path=&before=&limit=", "index") == texts{"8", "7", "6", "5", "4"});
    CHECK(h.column("/log?before=8&limit=3", "index") == texts{"7", "6", "5"});
    CHECK(h.column("/log?limit=0", "index").empty());
    CHECK(h.c.ask("GET", "/log?limit=1").body() ==
          R"({"index":8,"time":"2030-01-02T15:04:05.678Z","node":2,"changes":[{"what":"moved","path":"b",)"
          R"("old_path":"a\\xff","old_path_base64":"Yf8=","type":"file","size":0}]})"
          "\n");
    h.past.refused = history::refusal::busy;
    CHECK(h.c.ask("GET", "/log").result_int() == 503);
}

TEST_CASE("GET /tree lists a path and all below it, and tells the index") {
    with_history h;
    h.past.add("a b", type::directory);
    h.past.add("a b/c", type::directory);
    h.past.add("a b/c/d", type::symlink, "x");
    h.past.add("a b/e", type::file);
    h.past.add("many", type::directory);
    for (int number = 0; number < 600; ++number) h.past.add("many/" + std::to_string(number), type::file);
    CHECK(h.column("/tree?path=a+b", "path") == texts{"a b", "a b/c", "a b/c/d", "a b/e"});
    CHECK(h.column("/tree?path=a%20b%2Fc/", "type") == texts{"directory", "symlink"});
    CHECK(h.column("/tree", "path").size() == 605);
    CHECK(h.column("/tree?depth=1", "path") == texts{"a b", "many"});
    CHECK(h.column("/tree?path=a+b&depth=1", "path") == texts{"a b", "a b/c", "a b/e"});
    CHECK(h.c.ask("GET", "/tree?at=5")["Lockstep-Index"] == "5");
    CHECK(h.c.ask("GET", "/tree?path=none").result_int() == 404);
    for (const char* time : {"2030-01-02T15:04:05.678Z", "2030-01-02T16:34:05.678999%2B01:30"}) {
        h.c.ask("HEAD", std::string("/tree?at=") + time);
        CHECK(h.past.asked.time_ms == 1'893'596'645'678);
    }
    h.past.refused = history::refusal::in_gap;
    const response gone = h.c.ask("GET", "/tree?at=5");
    CHECK(gone.result_int() == 410);
    CHECK(error_of(gone).ends_with("ask another node"));
}

TEST_CASE("a client of HTTP/1.0 gets a stream without chunks") {
    with_history h;
    h.past.add("a", type::directory);
    h.c.send("GET /tree HTTP/1.0\r\nConnection: keep-alive\r\n" + h.c.headers + "\r\n");
    CHECK(h.c.is_closed());
    CHECK(h.c.received.find("\r\n\r\n{\"path\":\"a\"") != std::string::npos);
}

TEST_CASE("GET /conflicts names the original of each copy, also if its name was cut") {
    with_history h;
    const std::string longest = std::string(251, 'n') + ".txt";
    for (const std::string& name : {longest, folder::conflict_name(longest, node_id(2), log_index(7), 0),
                                    std::string("a.conflict-n3-17-1.txt"), std::string("b.conflict-n1-4")})
        h.past.add(name, type::file);
    CHECK(h.column("/conflicts", "original") == texts{"a.txt", "b", longest});
    CHECK(h.column("/conflicts", "node") == texts{"3", "1", "2"});
}

TEST_CASE("GET /conflicts takes the original of a hidden copy from the history, or else names both candidates") {
    with_history h;
    h.past.add(".a.conflict-n3-7.php", type::file);
    CHECK(h.column("/conflicts", "original") == texts{".a.php"});
    CHECK(h.column("/conflicts", "or_original") == texts{"a.php"});
    h.past.log.push_back(record_at(7));
    h.past.log.back().changes = {{.path = ".a.conflict-n3-7.php", .conflict_of = "a.php"}};
    CHECK(h.column("/conflicts", "original") == texts{"a.php"});
    CHECK(h.c.ask("GET", "/conflicts").body().find("or_original") == std::string::npos);
}

TEST_CASE("GET /file gives all bytes of a file, or says that they are gone") {
    with_history h;
    const std::string large = std::string(250'000, 'a') + "end";
    h.past.add("empty", type::file);
    h.past.add("large", type::file, large);
    CHECK(h.c.ask("GET", "/file?path=empty").body().empty());
    const response got = h.c.ask("GET", "/file?path=large");
    CHECK(bool(got.body() == large));
    CHECK(got[http::field::content_type] == "application/octet-stream");
    CHECK(got["X-Content-Type-Options"] == "nosniff");
    CHECK(h.c.ask("HEAD", "/file?path=large")[http::field::content_length] == "250003");
    h.past.contents.clear();
    CHECK(h.c.ask("GET", "/file?path=large").result_int() == 410);
}

TEST_CASE("a file is read only as fast as its client reads, and is cut off if it vanishes") {
    with_history h;
    const testing::temporary_directory state;
    REQUIRE(h.s.server->listen_in(state.path()));
    h.past.add("large", type::file, std::string(80 * fake_history::piece_bytes, 'a'));
    client slow(h.s, state.path());
    h.begin(slow, "/file?path=large");
    REQUIRE(h.s.run_until([&] { return h.past.pieces > 1 && h.s.context.poll() == 0; }));
    CHECK(h.past.pieces < 40);
    h.past.contents.clear();
    CHECK(slow.is_closed());
    CHECK(slow.received.size() < 40 * fake_history::piece_bytes);
}

TEST_CASE("events resume after an index, and a gap is a reset") {
    with_history h;
    const response old = h.c.ask("GET", "/events?after=2");
    CHECK(old.result_int() == 410);
    CHECK(boost::json::parse(old.body()).at("oldest") == 3);
    h.begin(h.c, "/events?after=2", "Last-Event-ID: 4\r\n");
    CHECK(h.give({.records = {record_at(5)}, .next = log_index(6)}) == 4);
    CHECK(h.receives(h.c, "event: change\nid: 5\ndata: {\"index\":5,"));
    CHECK(h.give({.next = log_index(7)}) == 6);
    CHECK(h.receives(h.c, ": 7\n\n"));
    history::record gap = record_at(20);
    gap.gap_from = log_index(7);
    CHECK(h.give({.records = {gap}, .next = log_index(20)}) == 7);
    CHECK(h.receives(h.c, "event: reset\nid: 20\n"));
    h.s.server->stop();
    CHECK(h.c.is_closed());
    CHECK(h.past.followers.empty());
}

TEST_CASE("only a client that accepts events gets its position as one, and proxies are told not to buffer") {
    with_history h;
    const bool accepts = GENERATE(false, true);
    h.begin(h.c, "/events?after=4", accepts ? "Accept: text/event-stream\r\n" : "Accept: */*\r\n");
    CHECK(h.receives(h.c, "X-Accel-Buffering: no\r\n"));
    h.give({.next = log_index(7)});
    h.give({.records = {record_at(8)}, .next = log_index(8)});
    REQUIRE(h.receives(h.c, "id: 8\n"));
    for (const char* event : {"event: position\nid: 4\ndata: {\"index\":4}\n\n", "event: position\nid: 7\n"})
        CHECK((h.c.received.find(event) != std::string::npos) == accepts);
}

TEST_CASE("streams of events are limited, and a client that leaves frees its place") {
    with_history h;
    std::list<client> readers;
    for (int number = 0; number < 32; ++number) h.begin(readers.emplace_back(h.s), "/events");
    REQUIRE(h.s.run_until([&] { return h.past.followers.size() == 32; }));
    CHECK(h.past.followers.begin()->second.after == h.past.extent.newest);
    CHECK(h.c.ask("GET", "/events").result_int() == 503);
    readers.front().pump();
    readers.pop_front();
    REQUIRE(h.s.run_until([&] { return h.past.followers.size() == 31; }));
    h.begin(h.c, "/events");
    CHECK(h.receives(h.c, "200 OK"));
}

TEST_CASE("a purge answers with what it has left") {
    with_history h;
    h.past.purge_ends = {.absent = {node_id(3)}, .holders = {"copy"}, .left = {{node_id(4), "why"}}};
    CHECK(h.c.ask("POST", "/history/purge?path=k%FF").body() ==
          R"({"ok":true,"waiting_for":"","not_waited_for":[3],"holders":["copy"],"left":[{"node":4,"reason":"why"}]})");
    CHECK(h.past.purged == texts{"k\xff"});
    h.past.purge_ends = {.waiting_for = "node 2"};
    CHECK(h.c.ask("POST", "/history/purge?path=k").result_int() == 504);
    h.past.purge_ends = {.refusal = "this node waits for a leader"};
    CHECK(h.c.ask("POST", "/history/purge?path=k").result_int() == 409);
    CHECK(h.c.ask("POST", "/history/trim").result_int() == 200);
}

TEST_CASE("a barrier tells the index that covers its edits") {
    with_history h;
    served& s = h.s;
    CHECK(boost::json::parse(client(s).ask("POST", "/barrier").body()).at("index") == 9);
    s.verdict = barrier_result{false, "node 2"};
    CHECK(!boost::json::parse(client(s).ask("POST", "/barrier").body()).as_object().contains("index"));
}

TEST_CASE("paths survive their encodings") {
    std::string bytes;
    for (int byte = 255; byte > 0; --byte) {
        bytes += static_cast<char>(byte);
        boost::json::object line;
        detail::put_path(line, "path", bytes);
        CHECK(detail::get_path(boost::json::parse(boost::json::serialize(line)).as_object(), "path") == bytes);
        CHECK(detail::percent_decoded(detail::percent_encoded(bytes)) == bytes);
    }
}
