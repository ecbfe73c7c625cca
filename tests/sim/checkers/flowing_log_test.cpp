// Tests the checker of logs that wait for the bytes of a committed file.
#include <tests/catch.hpp>

#include <sim/folder/checkers/flowing_log.hpp>

#include <chrono>
#include <vector>

using namespace lockstep;
using namespace lockstep::sim;

TEST_CASE("a log may wait for a large file only until the file is committed") {
    folder::command file;
    file.session = {node_id(1), 1};
    file.what = folder::operation::create;
    file.sequence = 1;
    file.entry = {file.session, file.sequence};
    file.path = "f";
    file.where = {root_entry, "f"};
    file.chunked = true;
    file.size = 100;
    file.hash = sha256(as_bytes("ab"));
    const std::vector<content::chunk_ref> chunks{{sha256(as_bytes("a")), 60}, {sha256(as_bytes("b")), 40}};
    file.content = shared_bytes(content::encode(content::build_manifest(chunks).value().what));
    raft::append_request append;
    append.entries.push_back({log_index(1), term(1), raft::entry_kind::command, encode_command(file)});

    world w(1);
    const duration limit = std::chrono::seconds(1);
    flowing_log flow(w, node_id(2), file.size, limit);
    const auto hear_and_wait = [&] {
        flow.heard(term(1), append);
        flow.check({});
        w.run_until(w.now() + 2 * limit);
        flow.check({});
    };
    hear_and_wait();
    CHECK_FALSE(w.failed());
    append.commit = log_index(1);
    hear_and_wait();
    REQUIRE(w.failed());
    CHECK(w.failed()->checker == "flowing_log");
}
