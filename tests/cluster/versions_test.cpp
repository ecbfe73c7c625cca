// Users upgrade their machines node by node, and nodes whose answers differ are found.
#include <tests/cluster/nodes.hpp>
#include <tests/machine/versioned_page.hpp>

using namespace cluster_test;

namespace {

struct wrong_diary : diary<> {
    answer apply(const command& line) { return diary::apply(line) + 1; }
};

/// A new machine holds no page, so only a later snapshot shows the class version.
template <std::uint32_t ClassVersion>
struct paged_diary {
    using command = std::uint32_t;
    using answer = bool;
    std::vector<versioned_page<ClassVersion>> pages;

    answer apply(command count) {
        pages.resize(count);
        return true;
    }
    void serialize(auto& ar) { ar(pages); }
};

template <class Machine>
bool warns_of_class_version() {
    nodes n(1);
    const auto node = n.started<Machine>(n.options(1));
    get(node->async_apply(1U, use_future));
    get(node->async_snapshot(use_future));
    get(node->async_apply(2U, use_future));
    return n.reported("CEREAL_CLASS_VERSION");
}

}  // namespace

TEST_CASE("a node warns of a class version of cereal above 0") {
    CHECK(warns_of_class_version<paged_diary<1>>());
    CHECK_FALSE(warns_of_class_version<paged_diary<0>>());
}

TEST_CASE("a new command is refused until every member reads it, and then no dead member blocks it") {
    nodes n(3);
    n.start_all();
    n.write(3, "old");
    CHECK(error_of(n[1].async_apply("v2", use_future)) == errc::newer_format);
    std::map<std::uint64_t, std::unique_ptr<cluster<diary<2>>>> upgraded;
    const auto upgrade = [&](std::uint64_t id) {
        n.destroy(id);
        upgraded.erase(id);
        upgraded[id] = n.started<diary<2>>(n.options(id));
    };
    upgrade(1);
    upgrade(2);
    n.destroy(3);
    CHECK(get(upgraded[1]->async_apply("still old", use_future)) == 2);
    for (const auto& [id, node] : upgraded) leave_behind(*node, node_id(3));
    CHECK(lines_of(n.start(3)).size() == 2);
    CHECK(n.status(3).installs > 0);
    CHECK(error_of(upgraded[1]->async_apply("v2", use_future)) == errc::newer_format);
    CHECK(n.write(3, "on the old node") == 3);

    upgrade(3);
    get(upgraded[1]->async_wait_status([](const cluster_status& s) { return s.version == 2; }, use_future));
    CHECK(get(upgraded[1]->async_apply("v2", use_future)) == 4);
    upgraded.erase(3);
    get(upgraded[1]->async_snapshot(use_future));
    upgrade(1);
    CHECK(get(upgraded[1]->async_apply("v2", use_future)) == 5);

    CHECK(error_of(n.start(3).async_stopped(use_future)) == errc::newer_format);
}

TEST_CASE("the newest command in a new cluster waits for the members' versions") {
    nodes n(3);
    const auto began = std::chrono::steady_clock::now();
    std::vector<std::unique_ptr<cluster<diary<2>>>> all;
    for (std::uint64_t id = 1; id <= 3; ++id) all.push_back(n.started<diary<2>>(n.options(id)));
    const error_code error = error_of(all[0]->async_apply("v2", use_future));
    const bool has_waited_in_vain = error == errc::newer_format && std::chrono::steady_clock::now() - began >= 1500ms;
    CHECK((!error || has_waited_in_vain));
}

TEST_CASE("a node whose answers differ from those of the majority stops") {
    nodes n(3);
    n.start(1);
    n.start(2);
    const auto wrong = n.started<wrong_diary>(n.options(3));
    lines_of(*wrong);
    for (int i = 0; i < 1024; ++i) n[1].async_apply("line", [](error_code, std::uint64_t) {});
    CHECK(error_of(wrong->async_stopped(use_future)));
    CHECK_THAT(wrong->failure(), Catch::Matchers::StartsWith("this node's state differs"));
    CHECK(n.write(1, "line") == 1025);
}
