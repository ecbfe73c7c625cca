// `found_anew_at` founds a cluster from an earlier state, and keeps what it drops. The simulator adds crashes.
#include <tests/cluster/logs.hpp>

using namespace cluster_test;

namespace {

using diary_history = log_reader<diary<>>;

cluster_options rewinding(cluster_options options, log_index to, const std::string& name = "rescue") {
    options.found_anew = name;
    options.found_anew_at = to;
    return options;
}

std::string dropped_file(const std::string& directory, log_index kept) {
    return directory + "/dropped-log-" + std::to_string(kept.value);
}

void check_failed_start(nodes& n, const cluster_options& options, errc code, const std::string& words) {
    const auto node = n.make(options);
    CHECK(error_of(node->async_start(use_future)) == code);
    INFO(node->failure());
    CHECK(node->failure().find(words) != std::string::npos);
}

/// Starts a node with an empty directory, and lets `leader` add it.
void add_newcomer(nodes& n, std::uint64_t leader, std::uint64_t id) {
    auto options = n.options(id);
    options.founders = {{node_id(leader), n.address(leader)}};
    n.start(options);
    get(n[leader].async_add_member({node_id(id), n.address(id)}, use_future));
}

/// Leaves these lines in the log of the stopped node 1.
void write_and_stop(nodes& n, const line_list& lines) {
    for (const std::string& line : lines) n.write(1, line);
    n.destroy(1);
}

}  // namespace

TEST_CASE("three nodes that stop at a command are rescued by a rewind") {
    nodes n(3);
    n.start_all();
    const client_id old_client = get(n[2].async_open_session(use_future));
    get(n[2].async_apply_once({old_client, 1}, "before", use_future));
    CHECK(error_of(n[2].async_apply("throw", use_future)) == errc::outcome_unknown);
    for (const std::uint64_t id : {1U, 2U, 3U}) n.destroy(id);
    const log_index bad = index_of(diary_history(n.directory(2)), "throw");
    CHECK(n.reported("failed at entry " + std::to_string(bad.value)));
    CHECK(n.reported("found_anew_at = " + std::to_string(bad.value - 1)));

    const cluster_options options = rewinding(n.options(2), bad - 1);
    CHECK(lines_of(n.start(options)) == line_list{"before"});
    for (const std::uint64_t number : {1U, 2U})
        CHECK(error_of(n[2].async_apply_once({old_client, number}, "again", use_future)) == errc::session_expired);
    for (const std::uint64_t id : {4U, 5U}) add_newcomer(n, 2, id);
    const client_id client = get(n[4].async_open_session(use_future));
    CHECK(get(n[5].async_apply_once({client, 1}, "after", use_future)) == 2);
    CHECK(error_of(n[5].async_apply_once({old_client, 2}, "again", use_future)) == errc::session_expired);

    n.destroy(2);
    CHECK(n.write(4, "without 2") == 3);
    CHECK(lines_of(n.start(options)) == line_list{"before", "after", "without 2"});  // the name has acted
    CHECK(n.status(2).members.size() == 3);
    CHECK(commands_in(diary_history(dropped_file(n.directory(2), bad - 1))) == line_list{"throw"});
}

TEST_CASE("a rewound cluster shares no client, term or command with former members, which then stop") {
    nodes n(3);
    n.start_all();
    n.write(1, "kept");
    write_and_stop(n, {"dropped"});
    const log_index kept = index_of(diary_history(n.directory(1)), "kept");
    CHECK(n.write(3, "old") == 3);
    check_failed_start(n, rewinding(n.options(1), kept), errc::refused, "the cluster is alive");
    const client_id old_client = get(n[2].async_open_session(use_future));
    const term old_term = n.status(2).term;
    for (const std::uint64_t id : {2U, 3U}) n.destroy(id);

    n.start(rewinding(n.options(1), kept));
    CHECK(get(n[1].async_open_session(use_future)) > old_client);
    CHECK(n.write(1, "new") == 2);
    CHECK(n.status(1).term.value > old_term.value + 1000);
    check_failed_start(n, rewinding(n.options(2), kept), errc::refused, "already founded anew");
    CHECK(error_of(n.start(2).async_stopped(use_future)) == errc::wrong_cluster);
    CHECK(lines_of(n[1]) == line_list{"kept", "new"});
    n.destroy(2);
    CHECK(commands_in(diary_history(n.directory(2))) == line_list{"kept", "dropped", "old"});
}

TEST_CASE("the file of a dropped log has the state at the rewind and all later commands") {
    nodes n(1);
    n.start_all();
    n.write(1, "saved");
    get(n[1].async_snapshot(use_future));
    const client_id client = get(n[1].async_open_session(use_future));
    n.write(1, "kept");
    for (int i = 0; i < 2; ++i) get(n[1].async_apply_once({client, 1}, "once", use_future));
    write_and_stop(n, {"last"});
    const diary_history before(n.directory(1));  // it does not keep the node from starting
    const log_index kept = index_of(before, "kept");
    CHECK(lines_of(n.start(rewinding(n.options(1), kept))) == line_list{"saved", "kept"});

    const std::string file = dropped_file(n.directory(1), kept);
    CHECK(n.reported(file));
    const diary_history dropped(file);
    CHECK(dropped.first_index() == kept);
    CHECK(dropped.last_index() == before.last_index());
    CHECK(commands_in(dropped) == line_list{"once", "last"});
    CHECK(dropped.state_at(dropped.last_index()).lines == line_list{"saved", "kept", "once", "last"});

    write_and_stop(n, {"second try", "second mistake"});
    const log_index again = index_of(diary_history(n.directory(1)), "second try");
    check_failed_start(n, rewinding(n.options(1), kept, "another name"), errc::invalid_argument, "has replaced");
    CHECK(lines_of(n.start(rewinding(n.options(1), again, "another name"))) ==
          line_list{"saved", "kept", "second try"});
    CHECK(commands_in(diary_history(file)) == line_list{"once", "last"});

    std::filesystem::resize_file(file, std::filesystem::file_size(file) - 1);
    check_refusal(errc::corrupt, "the block at offset", [&] { return diary_history(file).last_index(); });
}

TEST_CASE("a rewind that is refused leaves the node in its cluster, with its whole log") {
    nodes n(2);
    n.start_all();
    n.write(1, "saved");
    const log_index saved = get(n[1].async_snapshot(use_future));
    write_and_stop(n, {"logged"});
    const log_index last = diary_history(n.directory(1)).last_index();

    check_failed_start(n, rewinding(n.options(1), saved - 1), errc::invalid_argument, "its snapshot has replaced");
    check_failed_start(n, rewinding(n.options(1), last + 1), errc::invalid_argument, "found_anew_at: ");
    check_failed_start(n, rewinding(n.options(1), saved, ""), errc::invalid_argument, "needs a name in found_anew");
    saving_throws = true;
    check_failed_start(n, rewinding(n.options(1), saved), errc::machine_failed, "as asked");
    saving_throws = false;
    std::filesystem::create_directories(dropped_file(n.directory(1), saved) + "/in the way");
    check_failed_start(n, rewinding(n.options(1), saved), errc::is_a_directory, "cannot be written");

    CHECK(diary_history(n.directory(1)).last_index() == last);
    CHECK(lines_of(n.start(1)) == line_list{"saved", "logged"});
    CHECK(n.write(2, "needs both") == 3);
}

TEST_CASE("a rewind to a command that throws drops nothing") {
    nodes n(1);
    n.start_all();
    CHECK(error_of(n[1].async_apply("throw", use_future)) == errc::outcome_unknown);
    n.destroy(1);
    const log_index bad = index_of(diary_history(n.directory(1)), "throw");
    check_failed_start(n, rewinding(n.options(1), bad), errc::machine_failed, "Nothing was dropped");
    CHECK(commands_in(diary_history(n.directory(1))) == line_list{"throw"});
    CHECK(lines_of(n.start(rewinding(n.options(1), bad - 1))).empty());
}

TEST_CASE("a name that has acted is refused with another index") {
    nodes n(1);
    n.start_all();
    write_and_stop(n, {"kept"});
    n.start(rewinding(n.options(1), log_index{}, "first"));
    write_and_stop(n, {"mistake"});
    const log_index kept = index_of(diary_history(n.directory(1)), "kept");
    SECTION("the same name") {
        check_failed_start(n, rewinding(n.options(1), kept, "first"), errc::invalid_argument, "needs a new name");
        CHECK(lines_of(n.start(rewinding(n.options(1), log_index{}, "first"))) == line_list{"kept", "mistake"});
    }
    SECTION("a new name, which then stays set") {
        n.start(rewinding(n.options(1), kept, "second"));
        n.destroy(1);
        check_failed_start(n, rewinding(n.options(1), kept - 1, "second"), errc::invalid_argument, "already acted");
        CHECK(lines_of(n.start(rewinding(n.options(1), kept, "second"))) == line_list{"kept"});
    }
}

TEST_CASE("a rewind keeps the ids of members whose addition it drops") {
    nodes n(1);
    n.start_all();
    n.write(1, "kept");
    add_newcomer(n, 1, 2);
    n.destroy(2);
    n.destroy(1);
    n.start(rewinding(n.options(1), index_of(diary_history(n.directory(1)), "kept")));
    CHECK(n.status(1).members.size() == 1);
    CHECK(error_of(n[1].async_add_member({node_id(2), n.address(2)}, use_future)) == errc::refused);
}
