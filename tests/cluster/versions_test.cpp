// Users upgrade their machines node by node, and nodes whose answers differ are found.
#include <tests/cluster/nodes.hpp>
#include <tests/machine/versioned_page.hpp>

#include <cereal/types/utility.hpp>

using namespace cluster_test;

namespace {

struct wrong_diary : diary<> {
    answer apply(const command& line) { return diary::apply(line) + 1; }
    static std::uint64_t digest(int seed) { return static_cast<std::uint64_t>(seed); }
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

/// Makes the mistakes that its commands name.
struct careless_diary : diary<> {
    static inline std::atomic<std::uint64_t> clock = 0;
    std::uint64_t counted = 0;  ///< serialize() leaves it out
    answer apply(const command& line) { return line == "clock" ? ++clock : ++counted; }
};

template <bool SavesCount>
struct forgetful_stock {
    struct command {
        int units = 0, batch = 0;
        void serialize(auto& ar) { ar(units); }
    };
    using answer = int;
    int stock = 0, count = 0;

    answer apply(const command& c) {
        stock += c.units;
        return ++count;
    }
    void serialize(auto& ar) {
        ar(stock);
        if constexpr (SavesCount) ar(count);
    }
};

/// Has one more field in its command than diary<>, under the same version.
struct changed_diary : diary<> {
    using command = std::pair<std::string, std::uint32_t>;
    answer apply(const command& c) { return diary::apply(c.first); }
};

template <class Machine>
using node_map = std::map<std::uint64_t, std::unique_ptr<cluster<Machine>>>;

/// Returns once the log has a mark.
node_map<careless_diary> start_careless(nodes& n) {
    node_map<careless_diary> all;
    for (std::uint64_t id = 1; id <= 3; ++id) all[id] = n.started<careless_diary>(n.options(id));
    for (const auto& [id, node] : all) get(node->async_apply("count", use_future));
    return all;
}

template <class Machine>
void fill_window(cluster<Machine>& node) {
    for (int i = 0; i < 1023; ++i) node.async_apply("count", [](error_code, std::uint64_t) {});
    get(node.async_apply("count", use_future));
}

template <class Machine>
void save_all(cluster<Machine>& node) {
    lines_of(node);
    get(node.async_snapshot(use_future));
}

bool has_diverged(const cluster_status& s) { return s.diverged != log_index{}; }

}  // namespace

TEST_CASE("a node warns of a class version of cereal above 0") {
    CHECK(warns_of_class_version<paged_diary<1>>());
    CHECK_FALSE(warns_of_class_version<paged_diary<0>>());
}

TEST_CASE("a starting node warns of a digest with a wrong signature") {
    nodes n(1);
    const auto node = n.started<wrong_diary>(n.options(1));
    CHECK(n.reported("`digest` is ignored"));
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

    const auto old = n.make(n.options(3));
    error_of(old->async_start(use_future));  // it fails if the node has applied a new command before
    CHECK(error_of(old->async_stopped(use_future)) == errc::newer_format);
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

TEST_CASE("a node whose answers differ from those of the majority stops, even if its load is the oldest") {
    nodes n(3);
    n.start(1);
    n.start(2);
    const auto wrong = n.started<wrong_diary>(n.options(3));
    lines_of(*wrong);
    if (GENERATE(false, true)) {
        save_all(n[2]);
        n.destroy(2);
        lines_of(n.start(2));
    }
    for (int window = 0; window < 10 && wrong->failure().empty(); ++window) fill_window(n[1]);
    CHECK(error_of(wrong->async_stopped(use_future)));
    CHECK_THAT(wrong->failure(), Catch::Matchers::StartsWith("this node's state differs"));
    get(n[1].async_wait_status(&has_diverged, use_future));
    CHECK(n.write(1, "line") % 1024 == 1);
}

TEST_CASE("a diverged machine in memory comes back only from its log, with a corrected program") {
    nodes n(3);
    n.start(1);
    n.start(2);
    auto wrong = n.started<wrong_diary>(n.options(3));
    lines_of(*wrong);
    const bool has_snapshot = GENERATE(false, true);
    if (has_snapshot) save_all(*wrong);
    fill_window(n[1]);
    CHECK(error_of(wrong->async_stopped(use_future)));
    wrong = n.make<wrong_diary>(n.options(3));
    CHECK(error_of(wrong->async_start(use_future)).failed() == has_snapshot);
    CHECK(error_of(wrong->async_read_local([](const wrong_diary&) {}, use_future)));
    CHECK(error_of(wrong->async_stopped(use_future)));
    CHECK_THAT(wrong->failure(), Catch::Matchers::StartsWith("this node's state differs"));
    if (!has_snapshot) CHECK(lines_of(n.start(3)).size() == 1024);
}

TEST_CASE("if one command has another answer on each node, all tell so and go on") {
    nodes n(3);
    const auto all = start_careless(n);
    CHECK(!has_diverged(get(all.at(1)->async_status(use_future))));
    get(all.at(1)->async_apply("clock", use_future));
    for (const auto& [id, node] : all) get(node->async_wait_status(&has_diverged, use_future));
    for (const auto& [id, node] : all) CHECK(get(node->async_apply("count", use_future)) == 3 + id);
    CHECK(n.reported("differ at log index"));
}

TEST_CASE("a majority that has lost a field neither stops the sound node nor passes its state on") {
    nodes n(3);
    auto all = start_careless(n);
    for (const std::uint64_t id : {2U, 3U}) {
        save_all(*all[id]);
        all.erase(id);
        all[id] = n.started<careless_diary>(n.options(id));
        lines_of(*all[id]);
    }
    for (int window = 0; window < 10 && !n.reported("reloaded copy"); ++window) fill_window(*all[1]);
    CHECK(n.reported("reloaded copy of the machine behaves differently"));
    fill_window(*all[1]);

    get(all[2]->async_wait_status(&has_diverged, use_future));
    get(all[2]->async_transfer_leadership(node_id(2), use_future));
    save_all(*all[2]);
    all[4] = n.started<careless_diary>(n.options(4));
    get(all[1]->async_add_member({node_id(4), n.address(4)}, use_future));
    CHECK(get(all[4]->async_status(use_future)).installs == 0);
    CHECK(get(all[4]->async_apply("count", use_future)) % 1024 == 4);
    CHECK(all[1]->failure().empty());
}

TEST_CASE("a new member does not send a command that it has changed under its version") {
    nodes n(3);
    n.start(1);
    n.start(2);
    const auto changed = n.started<changed_diary>(n.options(3));
    lines_of(*changed);
    for (std::uint64_t id = 1; id <= 2; ++id) lines_of(n[id]);
    CHECK(error_of(changed->async_apply({"new", 7}, use_future)) == errc::newer_format);
    CHECK(n.reports_soon("raise `version`"));
    CHECK(lines_of(n[1]).empty());
}

TEST_CASE("a node refuses a state that serialize() leaves a member out of, and a command that would lose a value") {
    nodes n(1);
    const auto refused = n.make<forgetful_stock<false>>(n.options(1));
    CHECK(error_of(refused->async_start(use_future)) == errc::invalid_argument);
    CHECK(refused->failure().contains(" of `forgetful_stock`"));
    CHECK_FALSE(std::filesystem::exists(n.directory(1)));

    const auto node = n.started<forgetful_stock<true>>(n.options(1));
    CHECK(error_of(node->async_apply({.units = 5, .batch = 17}, use_future)) == errc::invalid_argument);
    CHECK(n.reports_soon("leaves out a field of the command"));
    CHECK(get(node->async_apply({.units = 5}, use_future)) == 1);
}
