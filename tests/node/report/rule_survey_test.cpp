// The warnings about replicated paths that match an ignore rule, and about rules in subdirectories.
#include <tests/catch.hpp>

#include <lockstep/folder/node/report/rule_survey.hpp>

using namespace lockstep;
using detail::rule_survey;

namespace {

struct surveyed_tree {
    /// A path that ends with a slash is a directory.
    void add(std::string path) {
        folder::entry e;
        if (path.ends_with('/')) e.type = folder::entry_type::directory;
        if (path.ends_with('/')) path.pop_back();
        const auto [above, name] = folder::split_last(path);
        e.id = {{node_id(1), 1}, ++last};
        e.where = {tree.resolve(above).value(), std::string(name)};
        tree.put(e);
    }
    void rename(const std::string& path, const std::string& name) {
        folder::entry e = *tree.find(tree.resolve(path).value());
        e.where.name = name;
        tree.put(e);
    }
    std::vector<std::string> warnings() {
        survey.follow(tree, rules);
        for (slices = 0; !survey.is_done(); ++slices) survey.work();
        return survey.warnings(tree);
    }

    folder::tree tree;
    sync::shared_rules rules;
    rule_survey survey;
    std::uint64_t last = 0;
    std::size_t slices = 0;
};

}  // namespace

TEST_CASE("a rule that matches replicated paths names the topmost one, until it is gone") {
    surveyed_tree t;
    for (const char* path : {".lockstepignore", "my web/", "my web/cache/", "my web/cache/a.o", "keep.o", "cache"})
        t.add(path);
    CHECK(t.warnings().empty());
    t.rules = sync::rules_of(".*\n*.o\ncache/\n!keep.o\n");
    const auto warnings = t.warnings();
    REQUIRE(warnings.size() == 1);
    CHECK(warnings.front().find("`cache/` in line 3") != std::string::npos);
    CHECK(warnings.front().ends_with("`lockstep untrack 'my web/cache'`"));
    for (const char* path : {"my web/cache/a.o", "my web/cache"}) t.tree.erase(t.tree.resolve(path).value());
    CHECK(t.survey.warnings(t.tree).empty());
}

TEST_CASE("paths that come under a rule later are found without a walk of the whole tree") {
    surveyed_tree t;
    t.rules = sync::rules_of("/app/build\n");
    for (const char* path : {"draft/", "draft/build", "many/"}) t.add(path);
    for (int number = 0; number < 20'000; ++number) t.add("many/" + std::to_string(number));
    CHECK(t.warnings().empty());
    CHECK(t.slices > 1);
    t.rename("draft", "app");
    t.add("many/.lockstepignore");
    const auto warnings = t.warnings();
    CHECK(t.slices == 1);
    REQUIRE(warnings.size() == 2);
    CHECK(warnings[0].starts_with("many/.lockstepignore has no effect"));
    CHECK(warnings[1].ends_with("`lockstep untrack app/build`"));
}

TEST_CASE("a rule names few paths at a time, and then the next ones") {
    surveyed_tree t;
    t.rules = sync::rules_of("*.o\n");
    for (std::size_t number = 0; number <= rule_survey::named_per_rule_max; ++number)
        t.add(std::to_string(number) + ".o");
    const auto first = t.warnings();
    REQUIRE(first.size() == rule_survey::named_per_rule_max);
    CHECK(first.back().ends_with("--dry-run` lists more such paths"));
    for (const std::string& text : first) t.tree.erase(t.tree.resolve(text.substr(0, text.find(' '))).value());
    CHECK(t.warnings().size() == 1);
}
