// Tests that a secret is found at a public path, both in the committed tree and on a receiver's disk.
#include <tests/catch.hpp>
#include <tests/sim/checkers/disk_bench.hpp>

#include <sim/folder/checkers/kept_secrets.hpp>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

/// Node 1 has committed `private/report`, and the watched disk has it.
struct disk_with_secret : disk_bench {
    explicit disk_with_secret(node_id owner) {
        make("/data", "private");
        chmod("/data", "private", 0700);
        write("/data/private", "report", "secret");
        secrets.watch(owner, disk);
        folder::entry closed;
        closed.id = private_id;
        closed.where = {root_entry, "private"};
        closed.type = folder::entry_type::directory;
        closed.mode = 0700;
        commit(closed);
        commit_report(private_id, "secret");
    }

    void commit_report(entry_id parent, std::string_view text) {
        folder::entry report;
        report.id = {author, 2};
        report.where = {parent, "report"};
        report.mode = 0644;
        report.hash = sha256(as_bytes(text));
        report.size = text.size();
        commit(report);
    }
    void commit(const folder::entry& e) {
        folder::command command;
        command.session = author;
        tree.put(e);
        secrets.applied(++index, command, tree);
    }

    const session_id author{node_id(1), 1};
    const entry_id private_id{author, 1};
    kept_secrets secrets{w, "/data"};
    folder::tree tree;
    log_index index;
};

}  // namespace

TEST_CASE("an author must not commit a move ahead of its redaction", "[kept_secrets]") {
    const bool redacts_first = GENERATE(true, false);
    disk_with_secret n(node_id(1));
    n.write("/data/private", "report", "redacted");
    n.rename("/data/private", "report", "/data", "report");
    if (redacts_first) n.commit_report(n.private_id, "redacted");
    n.commit_report(root_entry, redacts_first ? "redacted" : "secret");
    CHECK(n.failed_checker() == (redacts_first ? "" : "kept_secrets"));
}

TEST_CASE("a save in a closed directory must not be committed as public after another node has opened it",
          "[kept_secrets]") {
    const std::uint32_t mode = GENERATE(0600u, 0644u);
    disk_with_secret n(node_id(1));
    folder::command opening;
    opening.session = {node_id(2), 1};
    folder::entry directory = *n.tree.find(n.private_id);
    directory.mode = 0755;
    n.tree.put(directory);
    n.secrets.applied(++n.index, opening, n.tree);

    n.write("/data/private", "report", "another secret");
    folder::command save;
    save.session = n.author;
    folder::entry report = *n.tree.find({n.author, 2});
    report.hash = save.hash = sha256(as_bytes("another secret"));
    report.mode = save.mode = mode;
    n.tree.put(report);
    n.secrets.applied(++n.index, save, n.tree);
    CHECK(n.failed_checker() == (mode == 0600 ? "" : "kept_secrets"));
}

TEST_CASE("a receiver must not open a directory ahead of a redaction in it", "[kept_secrets]") {
    const bool redacts_first = GENERATE(true, false);
    disk_with_secret n(node_id(2));
    n.commit_report(n.private_id, "redacted");
    n.commit_report(root_entry, "redacted");
    n.as_node([&] {
        if (redacts_first) n.write("/data/private", "report", "redacted");
        n.chmod("/data", "private", 0755);
    });
    CHECK(n.failed_checker() == (redacts_first ? "" : "kept_secrets"));
}
