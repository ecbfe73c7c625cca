// A damaged saved tree is saved again, whenever the damage is noticed.
#include <tests/transfer/keeper_fixture.hpp>

using namespace node_test;
using namespace std::chrono_literals;

namespace {

/// A tree whose encoding takes several chunks, saved once.
struct saved_tree {
    saved_tree() {
        for (int i = 0; i < 100; ++i) k.write("file " + std::to_string(i), "content " + std::to_string(i));
        k.compact.doubt_newest();
        save();
    }
    /// Advances time, and runs the compaction if it is due.
    void save() {
        REQUIRE(w.pass(11s));
        k.compact.turn();
        REQUIRE(w.settle());
    }
    std::vector<content_hash> chunks() {
        std::vector<content_hash> names;
        w[1].exchange->list_chunks(sha256(k.newest.manifest.view()), [&](auto refs) {
            for (const auto& ref : refs.value()) names.push_back(ref.hash);
        });
        REQUIRE(w.settle());
        return names;
    }
    bool is_whole() {
        bool whole = false;
        k.trees.read(k.newest.manifest, [&](result<folder::tree> tree) { whole = tree && *tree == k.newest.tree; });
        REQUIRE(w.settle());
        return whole;
    }
    void lose(const content_hash& chunk) {
        const std::vector names{chunk};
        w[1].store->forget(w[1].store->locate(names), 0);
    }

    exchange_world w{1};
    keeper k{w, 1};
};

}  // namespace

TEST_CASE("a saved tree with a damaged chunk is saved again, with or without a new log entry") {
    for (const bool with_entry : {true, false}) {
        saved_tree c;
        REQUIRE(c.is_whole());
        c.lose(c.chunks().front());
        REQUIRE(!c.is_whole());
        if (with_entry) c.k.write("one more", "content");
        c.k.compact.doubt_newest();
        c.save();
        CHECK(c.is_whole());
        CHECK(c.k.newest.at == c.k.applied());
    }
}

TEST_CASE("damage that is noticed at any step of saving a tree causes another save") {
    int broken = 0;
    for (int steps = 0; steps < 1000; ++steps) {
        saved_tree c;
        const auto middle = c.chunks().at(c.chunks().size() / 2);  // the old and the new tree share this chunk
        c.k.write("one more", "content");
        c.k.compact.doubt_newest();
        REQUIRE(c.w.pass(11s));
        c.k.compact.turn();
        for (int i = 0; i < steps; ++i) c.w.loop().run_one();
        if (!c.k.compact.under_way()) break;
        c.lose(middle);
        c.k.compact.doubt_newest();
        REQUIRE(c.w.settle());
        broken += !c.is_whole();
        c.save();
        CHECK(c.is_whole());
    }
    CHECK(broken > 0);  // at least one save in progress relied on the lost chunk
}
