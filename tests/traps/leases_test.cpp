// Tests a node that cannot take leases on another user's files, as in most containers. Such a node cannot detect
// whether a program has those files open.
#include <tests/traps/three_nodes.hpp>

using namespace traps_test;

namespace {

constexpr unsigned another_user = 1000;

/// Returns a wrapper command that runs a node without CAP_LEASE and with extra options.
arguments without_leases(const std::string& options) {
    return {"sh", "-c", "exec setpriv --bounding-set=-lease \"$@\" " + options, "sh"};
}

bool can_be_tried() {
    const bool can = ::geteuid() == 0 && std::system("setpriv --bounding-set=-lease true 2>/dev/null") == 0;
    if (!can) report_skip("it needs root, and setpriv");
    return can;
}

/// Creates a file on node 2 that another user owns.
void make(const three_nodes& nodes, const std::string& name, const std::string& text) {
    write(nodes.dir(2) / name, text);
    REQUIRE(::chown((nodes.dir(2) / name).c_str(), another_user, another_user) == 0);
}

void append(const opened& file, std::string_view text) {
    REQUIRE(::write(file.fd, text.data(), text.size()) == static_cast<ssize_t>(text.size()));
}

/// Returns the contents of node 1's files.
std::multiset<std::string> texts(const three_nodes& nodes) {
    std::multiset<std::string> all;
    for (const auto& item : fs::directory_iterator(nodes.dir(1)))
        if (item.is_regular_file()) all.insert(text_of(item.path()));
    return all;
}

using texts_type = std::multiset<std::string>;

}  // namespace

TEST_CASE("without leases, writes to an open file survive a peer's edit or removal of it") {
    if (!can_be_tried()) return;
    const std::string watcher = GENERATE("--watcher inotify", "--watcher polling");
    INFO(watcher);
    three_nodes nodes({{2, without_leases(watcher)}});
    make(nodes, "edited", "edited,");
    make(nodes, "removed", "removed,");
    nodes.settle();
    {
        const opened edited(nodes.dir(2) / "edited", O_WRONLY | O_APPEND);
        const opened removed(nodes.dir(2) / "removed", O_WRONLY | O_APPEND);
        write(nodes.dir(1) / "edited", "by a peer");
        fs::remove(nodes.dir(1) / "removed");
        nodes.settle();
        CHECK(texts(nodes) == texts_type{"by a peer"});
        CHECK(nodes.number(2, "kept_files") == 2);

        CHECK(nodes.end(2, SIGTERM).code == 0);
        append(edited, " one,");
        nodes.start(2);
        REQUIRE(within(seconds(20), [&] { return nodes.is(2, "state", "ready"); }));
        append(removed, " one,");
        nodes.settle();
        CHECK(texts(nodes) == texts_type{"by a peer", "edited, one,", "removed, one,"});

        // Later writes update the same files and create no further copies.
        append(edited, " two");
        append(removed, " two");
    }
    CHECK(nodes.barrier(2).code == 0);
    CHECK(texts(nodes) == texts_type{"by a peer", "edited, one, two", "removed, one, two"});
    nodes.settle();
    CHECK(text_of(nodes.dir(1) / "removed") == "removed, one, two");
}

TEST_CASE("at --kept-max, newer versions arrive, and only the old version that a program has open stays") {
    if (!can_be_tried()) return;
    three_nodes nodes({{2, without_leases("--kept-max 1")}});
    make(nodes, "a", "old a");
    make(nodes, "b", "old b");
    nodes.settle();
    const opened held(nodes.dir(2) / "a", O_WRONLY | O_APPEND);
    for (const char* name : {"a", "b"}) {
        write(nodes.dir(1) / name, "new");
        CHECK(nodes.barrier(1).code == 0);
        CHECK(text_of(nodes.dir(2) / name) == "new");
    }
    CHECK(within(patience, [&] { return nodes.number(2, "kept_files") == 1; }));
    append(held, ", one");
    CHECK(nodes.barrier(2).code == 0);
    CHECK(texts(nodes) == texts_type{"new", "new", "old a, one"});
}
