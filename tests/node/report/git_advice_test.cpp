// Which advice a conflict copy inside a `.git` gets. tests/program/status_advice_test.py runs the commands.
#include <tests/catch.hpp>

#include <lockstep/folder/node/report/git_advice.hpp>

using namespace lockstep;

namespace {

std::vector<std::string> advice_for(const std::vector<std::string>& paths) {
    std::vector<conflict_copy> copies;
    for (const std::string& path : paths) copies.push_back({path, node_id(2), log_index(17)});
    return detail::git_advice(copies);
}

}  // namespace

TEST_CASE("each of git's files has its command") {
    for (const auto& [path, part] :
         {std::pair("app/.git/index.conflict-n2-17", "In app, run `git reset`"),
          {".git/.index.conflict-n2-17", "In the top directory, run `git reset`"},
          {"app/.git/modules/lib/index.conflict-n2-17", "In that submodule of app, run `git reset`"},
          {"app/.git/refs/stash.conflict-n2-17", "`git stash store"},
          {"app/.git/HEAD.conflict-n2-17", "`git switch BRANCH`"},
          {"app/.git/refs/heads/index.conflict-n2-17", "--git-path refs/heads/index.conflict-n2-17)"},
          {"app/.git/refs/heads/it's$x.conflict-n2-17", R"(--git-path 'refs/heads/it'\''s$x.conflict-n2-17'))"},
          {"app/.git/refs/remotes/origin/HEAD.conflict-n2-17", "`git fetch`"},
          {"app/.git/packed-refs.conflict-n2-17", "`git fsck --no-reflogs`"},
          {"app/.git/logs/HEAD.conflict-n2-17", "no branch is at risk"},
          {"app/.git/logs/refs/heads/main.conflict-n2-17", "no branch is at risk"},
          {"app/.git/ORIG_HEAD.conflict-n2-17", "no branch is at risk"}}) {
        const auto advice = advice_for({path});
        INFO(path);
        REQUIRE(advice.size() == 1);
        CHECK(advice.front().find(part) != std::string::npos);
    }
    CHECK(advice_for({"index.conflict-n2-17", "my.git/index.conflict-n2-17", "a/.git.conflict-n2-17"}).empty());
}

TEST_CASE("harmless conflicts of a repository share one warning, which comes last") {
    const auto advice =
        advice_for({".git/config.conflict-n2-17", ".git/logs/HEAD.conflict-n2-17", ".git/index.conflict-n2-17"});
    REQUIRE(advice.size() == 2);
    CHECK(advice.front().starts_with(".git/index"));
}
