// Tests the output of `lockstep status` and a node's log messages.
#include <tests/program/cluster.hpp>

#include <examples/lockstep/client/host_names.hpp>
#include <examples/lockstep/client/members_text.hpp>
#include <examples/lockstep/client/status_text.hpp>
#include <examples/lockstep/printable.hpp>
#include <examples/lockstep/run/first_copy.hpp>

#include <boost/json/parse.hpp>

#include <regex>

using namespace program_test;
using boost::json::object;

namespace {

/// The status of node 1, the leader of three nodes that are in sync.
object good_status() {
    return boost::json::parse(R"({"id":1, "role":"leader", "state":"ready", "waiting_for":"", "leader":1, "commit":40,
        "synced":40, "behind_ms":0, "files":12408, "queue_depths":{"proposals":0}, "counters":{},
        "peers":[{"id":2, "address":"127.0.0.1:8002", "reachable":true, "match":40, "synced":40, "behind_ms":0, "silent_ms":9},
                 {"id":3, "address":"127.0.0.1:8003", "reachable":true, "match":40, "synced":40, "behind_ms":0, "silent_ms":9}]})")
        .get_object();
}

object& node3(object& status) { return status["peers"].as_array()[1].get_object(); }

/// The same nodes with keys: node 1 is the only voter, and node 3 is joining.
object status_with_learners() {
    object status = good_status();
    status["members"] = boost::json::parse(R"([{"id":1, "address":"a:1", "voter":true, "counts":true},
        {"id":2, "address":"b:2"}, {"id":3, "address":"host:3", "joining":true, "replaces":2}])");
    status["encrypted"] = true;
    status["may_fail"] = 0;
    node3(status)["synced"] = 26;
    node3(status)["behind_ms"] = 100;
    return status;
}

std::string text(const object& status) { return program::status_text(status, std::chrono::system_clock::now()); }

/// The first line, with all times of day as HH:MM.
std::string sentence(const object& status) {
    const std::string all = text(status);
    return std::regex_replace(all.substr(0, all.find('\n')), std::regex("[0-9]+:[0-9][0-9]"), "HH:MM");
}

std::size_t count(const std::string& text, const std::string& part) {
    std::size_t found = 0;
    for (auto at = text.find(part); at != text.npos; at = text.find(part, at + 1)) ++found;
    return found;
}

}  // namespace

TEST_CASE("the status begins with whether all nodes hold the same files") {
    object status = good_status();
    CHECK(sentence(status) == "In sync: 3 of 3 nodes hold the same 12,408 files");
    CHECK(text(status).ends_with("\n\nnode 1 (leader): in sync\nnode 2: in sync\nnode 3: in sync\n"));
    status["files"] = 1;
    CHECK(sentence(status) == "In sync: 3 of 3 nodes hold the same file");
}

TEST_CASE("the status and the members name the preferred leader, and say if it cannot lead") {
    object status = status_with_learners();
    CHECK(count(text(status), "preferred") == 0);
    for (const auto& [id, line] : {std::pair(1, "\nNode 1 is the preferred leader.\n"),
                                   std::pair(2, "\nNode 2 is the preferred leader, but does not vote.\n"),
                                   std::pair(7, "\nNode 7 is the preferred leader, but is not a member.\n")}) {
        status["preferred_leader"] = id;
        CHECK(count(text(status), line) == 1);
        CHECK(count(program::members_text(status, std::chrono::system_clock::now()), line) == 1);
        CHECK(boost::json::parse(program::members_json(status)).at("preferred_leader").as_int64() == id);
    }
}

TEST_CASE("the status says which node is out of sync, why, and since when") {
    object status = good_status();
    SECTION("an unreachable node") {
        node3(status)["reachable"] = false;
        node3(status)["silent_ms"] = 600'000;
        CHECK(sentence(status) == "Not in sync: node 3 is unreachable since HH:MM; 2 of 3 nodes hold 12,408 files");
    }
    SECTION("several unreachable nodes") {
        auto& peers = status["peers"].as_array();
        for (const int id : {4, 5}) {
            peers.push_back(peers[0]);
            peers.back().as_object()["id"] = id;
        }
        node3(status)["reachable"] = false;
        peers[2].as_object()["reachable"] = false;
        node3(status)["silent_ms"] = peers[2].as_object()["silent_ms"] = 600'000;
        CHECK(sentence(status) == "Not in sync: 2 nodes are unreachable since HH:MM; 3 of 5 nodes hold 12,408 files");
    }
    SECTION("a node that is behind") {
        node3(status)["synced"] = 26;
        node3(status)["behind_ms"] = 600'000;
        node3(status)["unwritable"] = "a: permission denied";
        CHECK(text(status).ends_with(": it cannot write a: permission denied\n"));
        CHECK(sentence(status) == "Not in sync: node 3 lacks 14 changes since HH:MM; 2 of 3 nodes hold 12,408 files");
    }
    SECTION("a node whose directory is gone") {
        node3(status)["waiting_for"] = "its directory, which is gone";
        CHECK(sentence(status) ==
              "Not in sync: node 3 waits for its directory, which is gone; 2 of 3 nodes hold 12,408 files");
        CHECK(text(status).ends_with("node 3: waits for its directory, which is gone\n"));
        node3(status)["blocked_ms"] = 600'000;
        CHECK(sentence(status).starts_with("Not in sync: node 3 waits for its directory, which is gone since HH:MM;"));
        return;
    }
    SECTION("unwritable files on the queried node") {
        status["counters"].as_object()["unwritable_files"] = 2;
        CHECK(sentence(status).starts_with("Not in sync: 2 files cannot be written on node 1;"));
    }
    SECTION("an unreadable file on the queried node") {
        status["counters"].as_object()["unreadable_files"] = 1;
        status["blocked_ms"] = 600'000;
        CHECK(sentence(status).starts_with("Not in sync: 1 file cannot be read on node 1 since HH:MM;"));
        return;
    }
    SECTION("no majority") {
        status["leader"] = 0;
        for (auto& peer : status["peers"].as_array()) peer.as_object()["reachable"] = false;
        for (auto& peer : status["peers"].as_array()) peer.as_object()["silent_ms"] = 600'000;
        CHECK(sentence(status) == "Not in sync: only 1 of 3 nodes is reachable since HH:MM, so edits wait");
    }
    SECTION("a node whose disk is full") {
        status["state"] = "disk_full";
        status["waiting_for"] = "the disk of /data: No space left on device";
        CHECK(sentence(status) == "Not in sync: node 1 waits for the disk of /data: No space left on device");
    }
    CHECK(sentence(status).size() <= 80);
}

TEST_CASE("the status lists paths that need attention, with control characters escaped") {
    object status = good_status();
    status["conflict_copies"] =
        boost::json::parse(R"([{"path":"a\u001b[2J\n.conflict-n2-17", "node":2, "age_ms":60000}])");
    status["held"] = boost::json::parse(R"([{"path":"gone", "why":"it is missing here"}])");
    status["skipped"] = boost::json::parse(
        R"([{"path":"gone", "why":"it is missing here"}, {"path":"pipe", "why":"not a file, directory or symbolic link"}])");
    status["counters"].as_object()["skipped_files"] = 2;
    const std::string all = text(status);
    INFO(all);
    CHECK(all.find("\nconflict     a\\x1b[2J\\x0a.conflict-n2-17: a conflicting edit made on node 2, kept since ") !=
          all.npos);
    CHECK(all.find("\nheld         gone: it is missing here\n") != all.npos);
    CHECK(all.find("\nskipped      pipe: not a file, directory or symbolic link\n") != all.npos);
    CHECK(count(all, "gone") == 1);
    CHECK(all.find('\x1b') == all.npos);
}

TEST_CASE("a name escaped for the terminal can be converted back to its bytes") {
    for (const std::string name :
         {"plain", "caf\xc3\xa9", "\x1b[2J", "new\nline", "not\xffutf\xfe", "\x7f", "\xc2\x9b", "\xc3"}) {
        const std::string shown = program::printable(name);
        CHECK(std::none_of(shown.begin(), shown.end(), [](char c) { return (c >= 0 && c < ' ') || c == 0x7f; }));
        CHECK(program::from_printable(shown) == name);
    }
    CHECK(program::printable("caf\xc3\xa9") == "caf\xc3\xa9");
    CHECK(program::printable("\xc2\x9b\xff") == "\\xc2\\x9b\\xff");
}

TEST_CASE("a node whose directory was moved away is not in sync, whichever node is asked") {
    cluster nodes;
    nodes.start();
    nodes.write(1, "file", "x");
    nodes.settle();
    const auto away = nodes.host.path / "away";
    std::filesystem::rename(nodes.dir[2], away);
    for (const std::size_t id : {1u, 2u}) {
        const auto is_told = [&] {
            return run(nodes.host, {"status", "--admin", nodes.admin[id]})
                .out.starts_with("Not in sync: node 2 waits for its directory, which is gone since ");
        };
        CHECK(within(seconds(20), is_told));
    }
    std::filesystem::rename(away, nodes.dir[2]);
    CHECK(within(seconds(20), [&] {
        return run(nodes.host, {"status", "--admin", nodes.admin[1]}).out.starts_with("In sync: 3 of 3 nodes ");
    }));
}

TEST_CASE("the status and the log report a conflict, an unreachable node and a skipped file") {
    cluster nodes;
    nodes.start();
    nodes.write(1, "both.txt", "base");
    nodes.settle();
    const auto status = [&](std::size_t id) { return run(nodes.host, {"status", "--admin", nodes.admin[id]}).out; };
    CHECK(status(2).starts_with("In sync: 3 of 3 nodes hold the same file\n"));

    // Node 3 cannot learn of the first edit while it is stopped.
    nodes.node[3]->signal(SIGSTOP);
    nodes.write(1, "both.txt", "of node 1");
    REQUIRE(within(patience, [&] { return text_of(nodes.dir[2] / "both.txt") == "of node 1"; }));
    nodes.write(3, "both.txt", "of node 3");
    const auto absent = [&] { return status(1).find("node 3 is unreachable since ") != std::string::npos; };
    CHECK(within(seconds(20), absent));
    REQUIRE(::mkfifo((nodes.dir[1] / "pipe").c_str(), 0600) == 0);
    const auto logged = [&](const std::string& line) {
        return within(seconds(20), [&] { return nodes.node[1]->said().find(line) != std::string::npos; });
    };
    CHECK(logged("is unreachable"));
    CHECK(logged("pipe is not replicated: "));
    nodes.node[3]->signal(SIGCONT);
    for (const std::size_t id : {3u, 1u}) REQUIRE(nodes.barrier(id).code == 0);
    CHECK(within(seconds(20), [&] { return status(1).starts_with("In sync: 3 of 3 nodes hold the same 2 files\n"); }));
    const std::string all = status(1);
    INFO(all);
    CHECK(std::regex_search(
        all,
        std::regex("\nconflict     both\\.conflict-n3-[0-9]+\\.txt: a conflicting edit made on node 3, kept since ")));
    CHECK(all.find("\nskipped      pipe: ") != all.npos);
    std::filesystem::remove(nodes.dir[1] / "pipe");
    CHECK(logged("pipe is no longer skipped"));
    CHECK(logged("node 3 is reachable again"));

    const std::string log = nodes.node[1]->end(SIGTERM).out;
    INFO(log);
    CHECK(count(log, "the edit made on node 3 is kept as both.conflict-n3-") == 1);
    CHECK(count(log, "node 3 (" + nodes.listen[3] + ") is unreachable") == 1);
    CHECK(count(log, "node 3 is reachable again") == 1);
    CHECK(count(log, "pipe is not replicated: ") == 1);
    CHECK(count(log, "pipe is no longer skipped") == 1);
}

TEST_CASE("the status names a large file that is still being read") {
    object status = good_status();
    status["queue_depths"].as_object()["large_edits"] = 1;
    status["transfers"] = boost::json::parse(R"([{"path":"image", "what":"reading", "done":1, "bytes":9}])");
    CHECK(sentence(status).starts_with("Not in sync: 1 edit made on node 1 is not replicated yet"));
    CHECK(count(text(status), "image: reading, 1 byte of 9 bytes") == 1);
    status["transfers"] = boost::json::parse(R"([{"path":"image", "what":"sending", "done":9, "bytes":9}])");
    CHECK(count(text(status), "image: sending, 9 bytes") == 1);
}

TEST_CASE("the status gives the rate and the time left of a transfer") {
    object status = good_status();
    status["transfers"] = boost::json::parse(
        R"([{"path":"film", "what":"serving", "done":9216, "bytes":9216, "arrived":1024, "rate":2, "left_ms":4096000}])");
    CHECK(count(text(status), "film: serving, 1.0 KiB of 9.0 KiB, 2 bytes/s, 1 h 9 min left\n") == 1);
}

TEST_CASE("the status names learners and joining nodes, and says whether links are open") {
    object status = status_with_learners();
    CHECK(sentence(status) == "Not in sync: node 3 receives its first copy; 2 of 3 nodes hold 12,408 files");
    CHECK(text(status).ends_with(
        "node 2 (learner): in sync\nnode 3 (learner, joining): receiving 14 changes\n\nLinks are encrypted.\n"));
    status["encrypted"] = false;
    CHECK(text(status).ends_with("Links are open: not encrypted, not authenticated.\n"));
}

TEST_CASE("a learner that is away is no trouble, unless it still lacks its first copy") {
    object status = status_with_learners();
    node3(status)["reachable"] = false;
    node3(status)["silent_ms"] = 600'000;
    CHECK(sentence(status).starts_with("Not in sync: node 3 is unreachable since HH:MM"));
    status["members"].as_array()[2].as_object()["joining"] = false;
    CHECK(sentence(status) == "In sync: 2 of 3 nodes hold 12,408 files; node 3 is away since HH:MM");
    CHECK(count(text(status), "node 3 (learner): away since ") == 1);
    status["fetching_bytes"] = 3 << 20;
    CHECK(sentence(status) == "Not in sync: node 1 has yet to receive 3.0 MiB, node 3 is away since HH:MM");
}

TEST_CASE("the status counts a majority of the voters, not of all nodes") {
    object status = status_with_learners();
    status["leader"] = 0;
    status["members"].as_array()[1].as_object() = {{"id", 2}, {"voter", true}, {"counts", true}};
    node3(status)["reachable"] = false;
    CHECK(sentence(status) == "Not in sync: the nodes are electing a leader");
    node3(status)["reachable"] = true;
    status["peers"].as_array()[0].as_object()["reachable"] = false;
    CHECK(sentence(status).starts_with("Not in sync: only 1 of 2 voters is reachable"));
}

TEST_CASE("a node is not in sync while it knows of something on its way") {
    object status = good_status();
    status["fetching_bytes"] = 3 << 20;
    CHECK(sentence(status).starts_with("Not in sync: node 1 has yet to receive 3.0 MiB"));
    node3(status)["synced"] = 42;
    CHECK(sentence(status).starts_with("Not in sync: node 1 lacks 2 changes"));
}

TEST_CASE("a node without a leader says why, and names the way out only if the majority stays away") {
    object status = good_status();
    status["leader"] = 0;
    status["members"] = boost::json::parse(
        R"([{"id":1, "voter":true, "counts":true}, {"id":2, "voter":true, "counts":true},
            {"id":3, "voter":true, "counts":true, "needed":true}])");
    node3(status)["reachable"] = false;
    CHECK(sentence(status) == "Not in sync: no leader can be elected without node 3");
    CHECK(count(text(status), "lockstep recover") == 0);
    node3(status)["silent_ms"] = 10'000;
    CHECK(count(text(status), "lockstep recover") == 1);
    status["kind"] = "reader";
    CHECK(count(text(status), "lockstep recover") == 0);
    CHECK(count(text(status), "on a data member") == 1);
    status["kind"] = "data";
    status["members"].as_array()[1].as_object()["follows"] = 3;
    CHECK(sentence(status) == "Not in sync: node 1 does not reach the leader, node 3");
    CHECK(count(text(status), "lockstep recover") == 0);
}

TEST_CASE("an offline learner says which edits wait, and advises a repair only if no voter could") {
    object status = good_status();
    status["leader"] = 0;
    status["members"] = boost::json::parse(
        R"([{"id":1}, {"id":2, "voter":true, "counts":true, "needed":true},
            {"id":3, "voter":true, "counts":true, "needed":true}])");
    for (auto& peer : status["peers"].as_array()) peer.as_object()["reachable"] = false;
    for (auto& peer : status["peers"].as_array()) peer.as_object()["silent_ms"] = 600'000;
    status["unsent"] = boost::json::parse(R"([{"path":"monday.md", "why":"created"}])");
    status["counters"].as_object()["unsent_files"] = 3;
    CHECK(sentence(status) ==
          "Not in sync: node 1 is offline since HH:MM. 3 edits are safe on its disk, and are sent when it is back");
    CHECK(count(text(status), "\nunsent       monday.md: created\nunsent       and 2 more\n") == 1);
    CHECK(count(text(status), "`lockstep") == 0);

    status["members"].as_array()[2].as_object() = {{"id", 3}};
    CHECK(count(text(status), "lockstep recover") == 1);
    status["stays_learner"] = true;
    CHECK(count(text(status), "`lockstep") == 0);
}

TEST_CASE("long work is shown with its size, its share and its time left") {
    object status = good_status();
    status["progress"] =
        boost::json::parse(R"([{"what":"sending", "bytes":4096, "done":1024, "rate":10, "left_ms":307200}])");
    object& work = status["progress"].as_array()[0].as_object();
    CHECK(sentence(status).starts_with("Not in sync: node 1 sends its edits (1.0 KiB of 4.0 KiB, 25%, 6 min left)"));
    work["what"] = "receiving";
    status["state"] = "starting";
    CHECK(sentence(status) == "Not in sync: node 1 catches up (1.0 KiB of 4.0 KiB, 25%, 6 min left)");
    status["members"] = boost::json::parse(R"([{"id":2, "voter":true, "counts":true}])");
    work["done"] = 4096;
    work["left_ms"] = nullptr;
    CHECK(sentence(status) == "Not in sync: node 1 receives its first copy (4.0 KiB of 4.0 KiB, 99%)");
    work["bytes"] = nullptr;
    CHECK(sentence(status) == "Not in sync: node 1 receives its first copy (4.0 KiB so far)");
}

TEST_CASE("the status names a restored node that does not vote") {
    object status = good_status();
    status["members"] =
        boost::json::parse(R"([{"id":1, "voter":true, "counts":true}, {"id":2, "voter":true, "counts":false}])");
    CHECK(sentence(status) == "In sync: 3 of 3 nodes hold the same 12,408 files, but node 2 has lost its vote");
    CHECK(count(text(status), "`lockstep member promote 2`") == 1);
}

TEST_CASE("a node's message gets the names of hosts, but the paths in it do not") {
    object status = good_status();
    status["machine"] = "oslo";
    node3(status)["machine"] = "berlin";
    const program::host_names hosts(status);
    CHECK(hosts.named_in("node 3 cannot write my node 1; node 2 is behind; node 1 too; node 31 too") ==
          "node 3 (berlin) cannot write my node 1; node 2 is behind; node 1 (oslo) too; node 31 too");
    CHECK(hosts.named_in("the lock is held on node 3") == "the lock is held on node 3 (berlin)");
}

TEST_CASE("the members are shown with role, address and lag") {
    const object status = status_with_learners();
    CHECK(program::members_text(status, std::chrono::system_clock::now()) ==
          "id  role                          address  lag\n"
          "1   leader                        a:1      in sync (this node)\n"
          "2   learner                       b:2      in sync\n"
          "3   learner, joining, replaces 2  host:3   receiving 14 changes\n"
          "\nNo voter may fail. Links are encrypted.\n");
    const auto third = boost::json::parse(program::members_json(status)).at("members").at(2);
    CHECK(third.at("role") == "learner");
    CHECK(third.at("lag") == 14);
}

TEST_CASE("a joining node logs the progress of its first copy, warns once about room, and says when it is done") {
    const scratch host;
    program::first_copy copy(host.path);
    lockstep::node_status status;
    status.id = status.members.list.emplace_back().id = lockstep::node_id(3);
    std::string log;
    lockstep::time_point now{};
    const auto seconds_pass = [&](int seconds_left) {
        for (; seconds_left > 0; --seconds_left, now += seconds(1))
            for (const auto& line : copy.update(status, now)) log += line.text + "\n";
    };
    seconds_pass(3);
    CHECK(log.empty());
    status.members.list[0].joining = true;
    status.files = 2;
    status.bytes = status.fetching = 1ull << 60;
    status.bytes_received = 1536;
    seconds_pass(6);
    status.members.list[0].joining = false;
    seconds_pass(3);
    INFO(log);
    CHECK(count(log, "needs room") == 1);
    CHECK(count(log, "first copy: received 1.5 KiB; knows of 2 files") == 1);
    CHECK(count(log, "the first copy is complete: 2 files") == 1);
}
