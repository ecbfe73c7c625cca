// check_directory() finds the entries of one group in the log that all groups of a host share.
#include <tests/groups/hosts.hpp>

#include <lockstep/log_reader.hpp>

using namespace groups_test;

namespace {

/// A release of the diary that leaves out one line.
struct censored_diary : diary<> {
    answer apply(const command& line) { return line == "secret" ? lines.size() : diary::apply(line); }
};

}  // namespace

TEST_CASE("the check of a host's directory replays only the group that it is asked about") {
    hosts<> h(1);
    h.start_hosts();
    h.found(2);
    for (const std::string line : {"first", "secret", "last"}) {
        add_line(h.at(1, 1), "harmless");
        add_line(h.at(1, 2), line);
    }
    CHECK(check_directory<diary<>>(h.directory(1), group_id(1)).error_or("").contains("running node"));
    for (const std::uint64_t id : {1u, 2u}) get(h.at(1, id).async_stop(use_future));
    h.destroy_host(1);

    CHECK_THAT(check_directory<diary<>>(h.directory(1), group_id(2)).error_or(""), Catch::Matchers::Equals(""));
    CHECK_THAT(check_directory<censored_diary>(h.directory(1), group_id(1)).error_or(""), Catch::Matchers::Equals(""));
    const std::string changed = check_directory<censored_diary>(h.directory(1), group_id(2)).error_or("");
    INFO(changed);
    CHECK(changed.contains("it gives another answer to entry"));
    CHECK(!check_directory<diary<>>(h.directory(1), group_id(3)).has_value());
    CHECK(!check_directory<diary<>>(h.directory(1)).has_value());
}
