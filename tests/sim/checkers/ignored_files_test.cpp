// Tests when the checker of ignored files holds a node to its rule.
#include <tests/sim/checkers/one_disk.hpp>

#include <sim/folder/checkers/ignored_files.hpp>
#include <sim/folder/users/private_names.hpp>

#include <lockstep/cluster/node/state/state_files.hpp>
#include <lockstep/folder/codec/command.hpp>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

/// A machine on which private-early was made before the rule, and private-late after it.
struct ignore_bench : one_disk {
    ignore_bench() {
        files.making("private-early", as_bytes("public"));
        set_rules(private_rule);
        files.making("private-late", as_bytes("secret"));
    }
    void set_rules(std::string_view text) {
        write(folder::ignore_file_name, text);
        files.after_event(w);
    }
    void store_rule() { write(ignore_rules_file_name, std::string(private_rule) + '\0'); }
    void wait(duration time) {
        w.run_until(w.now() + time);
        files.after_event(w);
    }
    /// Returns failed_checker().
    std::string commit(const std::string& name, std::string_view text) {
        folder::command c;
        c.session = {node_id(1), 1};
        c.what = folder::operation::create;
        c.sequence = 1;
        c.entry = {c.session, c.sequence};
        c.path = name;
        c.where = {root_entry, name};
        c.hash = sha256(as_bytes(text));
        c.size = text.size();
        c.content = shared_bytes::copy_of(text);
        raft::entry e;
        e.kind = raft::entry_kind::command;
        e.data = encode_command(c);
        files.applied(e);
        return failed_checker();
    }

    ignored_files files{w, disk, node_id(1), "/", "", [] { return false; }};
};

}  // namespace

TEST_CASE("neither the name nor the content of an ignored file may be committed") {
    CHECK(ignore_bench().commit("private-early", "public").empty());
    CHECK(ignore_bench().commit("private-late", "sec") == "ignored_files");
    CHECK(ignore_bench().commit("other", "secret") == "ignored_files");
}

TEST_CASE("a rule outlasts an emptied file for a moment, if the node has stored it") {
    for (const bool is_stored : {false, true}) {
        for (const int ms : {500, 2000}) {
            ignore_bench b;
            if (is_stored) b.store_rule();
            b.files.set_edited(true);
            b.set_rules("");
            b.wait(std::chrono::milliseconds(ms));
            b.set_rules(private_rule);
            CHECK(b.commit("private-late", "secret") == (is_stored && ms == 500 ? "ignored_files" : ""));
        }
    }
}

TEST_CASE("a stored rule counts for as long as the file of rules is unreadable") {
    for (const bool is_stored : {false, true}) {
        ignore_bench b;
        if (is_stored) b.store_rule();
        REQUIRE(b.disk.deny("/.lockstepignore"));
        b.wait(std::chrono::seconds(1));
        b.wait(std::chrono::seconds(10));
        CHECK(b.commit("private-late", "secret") == (is_stored ? "ignored_files" : ""));
    }
}

TEST_CASE("a file outlasts a rule that the node has taken away, until a user releases it") {
    for (const bool is_released : {false, true}) {
        ignore_bench b;
        b.write("private-late", "secret");
        b.files.making("private-slow", as_bytes("made after the rule"));
        b.store_rule();
        b.set_rules("other\n");
        b.write(ignore_rules_file_name, "other\n");
        b.wait(std::chrono::seconds(10));
        if (is_released) b.files.releasing();
        CHECK(b.commit("private-slow", "made after the rule").empty());
        CHECK(b.commit("private-late", "secret") == (is_released ? "" : "ignored_files"));
    }
}

TEST_CASE("why must not say that an ignored file is being sent") {
    ignore_bench b;
    b.files.explained("d/private-early", b.w.now(), path_state::sending);
    b.files.explained("d/private-late", b.w.now(), path_state::ignored);
    CHECK(b.failed_checker().empty());
    b.files.explained("d/private-late", b.w.now(), path_state::sending);
    CHECK(b.failed_checker() == "ignored_files");
}
