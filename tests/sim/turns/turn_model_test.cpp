// Tests the model of the workload `turns`, without any node: which trees it accepts, and which it refuses.
#include <tests/catch.hpp>

#include <sim/core/scenario.hpp>
#include <sim/folder/turns/conflict_table.hpp>
#include <sim/folder/turns/turn_model.hpp>

#include <string>

using namespace lockstep;
using namespace lockstep::sim;
using namespace lockstep::sim::turns;

namespace {

constexpr node_id author(1), other(2);
const std::string copy_of_a = "a.conflict-n1-9";

edit_order edit_from(const std::string& words) {
    return parse_scenario("scenario 1\nworkload turns\nthen edit 1 " + words).what.story.at(0).edit;
}

plain_tree with(plain_tree tree, const std::string& path, const item& what) {
    if (what.exists()) tree[path] = what;
    else tree.erase(path);
    return tree;
}

/// Two nodes, which begin with `a`, `b` and `d/a`.
struct model_bench {
    explicit model_bench(bool is_exact = true) : model(2, is_exact) {
        for (const char* words : {"write a 20", "write b 20", "mkdir d", "chmod d 700", "write d/a 20"})
            old = edit(words);
        REQUIRE(!model.barrier_passed(author, {{author, old}, {other, old}}));
    }
    plain_tree after(const std::string& words) { return model.propose(model.tree(), edit_from(words), ++now).value(); }
    plain_tree edit(const std::string& words, node_id at = author) {
        model.edit(at, edit_from(words), after(words));
        return model.tree();
    }
    bool may_edit(node_id at, const std::string& words) {
        return model.is_turn_of(at, edit_from(words), after(words), model.tree());
    }
    /// What the author's next barrier would say of this tree.
    std::string verdict(const plain_tree& found) const {
        return turn_model(model).barrier_passed(author, {{author, found}}).value_or(mismatch{"right", ""}).kind;
    }
    plain_tree with_bytes(const std::string& path, const std::string& bytes) const {
        plain_tree tree = model.tree();
        tree.at(path).bytes = bytes;
        return tree;
    }

    turn_model model;
    plain_tree old;
    std::int64_t now = 0;
};

}  // namespace

TEST_CASE_METHOD(model_bench, "without a power cut, only the map is right") {
    const plain_tree right = edit("move a d/b");
    CHECK(right == with(with(old, "a", {}), "d/b", old.at("a")));
    CHECK(verdict(right) == "right");
    CHECK(verdict(old) == "missing path");
    CHECK(verdict(with(right, "a", old.at("a"))) == "extra path");
    CHECK(verdict(with(right, copy_of_a, old.at("a"))) == "needless conflict copy");
    CHECK(verdict(with(right, "b", old.at("d"))) == "wrong type");
    CHECK(verdict(after("write b 20")) == "wrong bytes");
    CHECK(verdict(after("touch b")) == "wrong mtime");
    CHECK(model.barrier_passed(author, {{author, right}, {other, after("chmod d 755")}}).value().text ==
          "node 2, d: expected a directory (mode 700), found a directory (mode 755)");
}

TEST_CASE_METHOD(model_bench, "the model refuses impossible edits") {
    for (const char* words : {"write x/a 1", "write d 1", "move d d/s", "move a d", "move x a", "remove d", "mkdir a"})
        CHECK(!model.propose(model.tree(), edit_from(words), now));
}

TEST_CASE_METHOD(model_bench, "a power cut excuses nothing of a committed edit") {
    const plain_tree right = edit(GENERATE("save a 30", "remove a", "chmod a 600", "move d e"));
    model.lost_power(author, old);
    CHECK(verdict(old) == "right");
    REQUIRE(!model.barrier_passed(other, {{other, right}}));
    CHECK(verdict(old) != "right");
    CHECK(verdict(right) == "right");
}

TEST_CASE_METHOD(model_bench, "torn bytes may appear only as a conflict copy, or under a new name") {
    edit("write a 30");
    edit("write new 30");
    const item torn = with_bytes("a", "").at("a");
    model.lost_power(author, with(with(old, "a", torn), "new", torn));
    CHECK(verdict(with(old, copy_of_a, torn)) == "right");
    CHECK(verdict(with(old, "new", torn)) == "right");
    CHECK(verdict(with(old, "a", torn)) == "wrong bytes of an uncommitted edit");
    CHECK(verdict(with(old, "a", {})) == "missing path of an uncommitted edit");
    CHECK(verdict(with(old, "b", {})) == "missing path");
}

TEST_CASE_METHOD(model_bench, "an edit that the disk has kept is a conflict copy only if it looks torn") {
    const bool is_read = GENERATE(false, true);
    const bool is_one_page = GENERATE(false, true);
    const plain_tree right = edit(is_one_page ? "write a 4096" : "write a 30");
    if (is_read) model.had_time_to_read(author);
    model.lost_power(author, right);
    CHECK(verdict(right) == "right");
    CHECK(verdict(old) == "wrong bytes");
    CHECK((verdict(with(old, copy_of_a, right.at("a"))) == "right") == (!is_read && is_one_page));
}

TEST_CASE_METHOD(model_bench, "a moved file keeps a name, and the allowed result is final") {
    const plain_tree moved = edit("move a c");
    model.lost_power(author, old);
    CHECK(verdict(moved) == "right");
    CHECK(verdict(with(old, "a", {})) == "lost file");
    REQUIRE(!model.barrier_passed(author, {{author, old}}));
    CHECK(verdict(moved) == "missing path");
}

TEST_CASE_METHOD(model_bench, "a moved file may stay torn only if its user has rewritten it") {
    const bool is_rewritten = GENERATE(false, true);
    edit("move b t");
    if (is_rewritten) edit("write t 30");
    const plain_tree emptied = with_bytes("t", "");
    model.lost_power(author, emptied);
    CHECK(verdict(emptied) == (is_rewritten ? "right" : "lost file"));
    CHECK(verdict(with(emptied, "t", {})) == "lost file");
}

TEST_CASE_METHOD(model_bench, "a power cut may take a new file only if it was not synced") {
    const bool is_synced = GENERATE(false, true);
    edit(is_synced ? "write c 30 synced" : "write c 30");
    edit("move c e");
    model.lost_power(author, old);
    CHECK(verdict(old) == (is_synced ? "lost file" : "right"));
}

TEST_CASE_METHOD(model_bench, "an edit that leaves no trace may become a conflict copy after a power cut") {
    const plain_tree first = edit("write a 30");
    const bool has_same_mtime = GENERATE(false, true);
    if (has_same_mtime) --now;
    const plain_tree second = edit("write a 30");
    model.lost_power(author, second);
    CHECK((verdict(with(first, copy_of_a, second.at("a"))) == "right") == has_same_mtime);
}

TEST_CASE("overlapping faults may leave more, but may neither lose nor replace a file") {
    model_bench b(/*is_exact=*/false);
    b.edit("write a 30");
    const plain_tree right = b.edit("move d e");
    const item torn = b.with_bytes("a", "").at("a");
    b.model.lost_power(author, with(right, "a", torn));
    CHECK(b.verdict(right) == "right");
    CHECK(b.verdict(with(with(right, copy_of_a, torn), "a.conflict-n1-10", torn)) == "right");
    CHECK(b.verdict(with(with(right, "d", b.old.at("d")), "d/a", b.old.at("d/a"))) == "right");
    CHECK(b.verdict(with(right, "x", torn)) == "right");
    CHECK(b.verdict(with(right, "a", torn)) == "wrong bytes of an uncommitted edit");
    CHECK(b.verdict(with(right, "e/a", {})) == "lost file");
    CHECK(b.verdict(with(right, "b", {})) == "missing path");
    CHECK(b.verdict(with(right, "b", torn)) == "wrong bytes");
}

TEST_CASE_METHOD(model_bench, "users avoid the uncommitted paths of others, and paths that their node has missed") {
    const plain_tree right = edit("write d/a 30");
    CHECK(may_edit(author, "move d e"));
    CHECK(may_edit(other, "write d/b 1"));
    CHECK(!may_edit(other, "move d e"));
    REQUIRE(!model.barrier_passed(author, {{author, right}}));
    CHECK(!may_edit(other, "move d e"));
    REQUIRE(!model.barrier_passed(other, {{other, right}}));
    CHECK(may_edit(other, "move d e"));
}

TEST_CASE_METHOD(model_bench, "concurrent edits merge as the manual's table says") {
    const auto race = [&](const plain_tree& first, const plain_tree& second) {
        return merged(old, first, second, ".conflict-n1-9").value();
    };
    const plain_tree written = after("write a 30"), saved = after("save a 31"), moved = after("move a c");
    const plain_tree removed = after("remove a"), filled = after("write d/b 1");
    CHECK(race(written, saved) == with(written, copy_of_a, saved.at("a")));
    CHECK(race(removed, written) == written);
    CHECK(race(moved, saved) == with(moved, "c", saved.at("a")));
    CHECK(race(after("chmod a 600"), written).at("a").mode == 0600);
    CHECK(race(after("chmod a 600"), after("chmod a 640")).at("a").mode == 0640);
    CHECK(race(moved, after("move a x")) == moved);
    CHECK(race(removed, moved) == moved);
    CHECK(race(after("remove-tree d"), filled) == with(filled, "d/a", {}));
    CHECK(!merged(old, written, after("move a b"), ".copy"));
}
