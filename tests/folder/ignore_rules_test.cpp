#include <lockstep/folder/tree/ignore_rules.hpp>

#include <tests/catch.hpp>
#include <tests/skip.hpp>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <random>
#include <string>
#include <vector>

namespace {

using lockstep::folder::decode_ignore_file;
using lockstep::folder::ignore_rule;
using lockstep::folder::ignore_rules;
using namespace std::string_literals;

/// A path that ends with a slash is a directory.
bool ignores(const std::string& text, std::string_view path) {
    const bool is_directory = path.ends_with('/');
    return ignore_rules(text).find(path.substr(0, path.size() - (is_directory ? 1 : 0)), is_directory) != nullptr;
}

/// Draws rules and paths from so few characters that many of them match.
class rule_drawer {
public:
    std::string rule(const std::string& top) {
        std::string text = pick({"", "", "!"}) + pick({"/", ""}) + top + pick({"/", "/", "/**/"}) + name_pattern();
        for (auto more = random_() % 3; more > 0; --more) text += pick({"/", "/", "/", "\\/"}) + name_pattern();
        return text + pick({"", "", "", "/"}) + pick({"", "", "", " ", "\\ "}) + pick({"\n", "\r\n"});
    }
    std::string rule_for_any_depth() { return pick({"", "!"}) + "r" + name_pattern() + pick({"", "/"}) + "\n"; }
    std::string name() {
        return pick({"a", "b", "ab", "ba", "a.b", "B", "1", "-", "]", "[", "*", "a ", "\\", "\xC3\xA9", "ra", "rab"});
    }

private:
    std::string name_pattern() {
        if (random_() % 6 == 0) return pick({"**", "***"});
        std::string text;
        for (auto parts = 1 + random_() % 2; parts > 0; --parts)
            text += random_() % 3 == 0 ? brackets() : pick({"a", "b", "*", "*", "?", ".", "\\*", "\\", "]", "["});
        // Before version 2.52, git takes the stars of `a**/b` for a whole name, contrary to its manual.
        return text.size() > 2 && text.ends_with("**") ? text + "?" : text;
    }
    std::string brackets() {
        std::string text = "[" + pick({"", "", "!", "^"});
        for (auto parts = 1 + random_() % 3; parts > 0; --parts)
            text += pick({"a", "b", "-", "]", "[", ":", "/", "\\", "\\]", "a-b", "b-a", "*-1", "[:upper:]", "[:punct:]",
                          "[:alnum:]", "[:space:]", "[:none:]"});
        return text + "]";
    }
    std::string pick(std::initializer_list<const char*> choices) { return choices.begin()[random_() % choices.size()]; }

    std::mt19937 random_{1};
};

/// An empty repository of git.
class git_oracle {
public:
    git_oracle() : root_((std::filesystem::temp_directory_path() / "lockstep-git-XXXXXX").string()) {
        REQUIRE(::mkdtemp(root_.data()));
    }
    ~git_oracle() { std::filesystem::remove_all(root_); }

    bool init() const { return git("init -q --template= .") == 0; }
    void make_directory(const std::string& path) const { std::filesystem::create_directories(root_ + "/" + path); }

    /// The line of the rule that ignores each path, or 0.
    std::map<std::string, std::size_t> lines(const std::string& rules, const std::map<std::string, bool>& paths) const {
        std::ofstream(root_ + "/.gitignore", std::ios::binary) << rules;
        {
            std::ofstream questions(root_ + "/questions", std::ios::binary);
            for (const auto& item : paths) questions << item.first << '\0';
        }
        REQUIRE(git("check-ignore --no-index --stdin -z -v -n <questions >answers") == 0);
        std::ifstream answers(root_ + "/answers", std::ios::binary);
        std::map<std::string, std::size_t> found;
        std::string source, line, pattern, path;
        const auto read = [&](std::string& field) { return bool(std::getline(answers, field, '\0')); };
        while (read(source) && read(line) && read(pattern) && read(path))
            found[path] = line.empty() || pattern.starts_with('!') ? 0 : std::stoul(line);
        return found;
    }

private:
    int git(const std::string& arguments) const {
        const std::string command = "cd '" + root_ + "' && env -i PATH=\"$PATH\" GIT_CONFIG_NOSYSTEM=1 git ";
        return std::system((command + arguments).c_str());
    }
    std::string root_;
};

}  // namespace

TEST_CASE("random rules ignore the same paths as in git, by the same lines") {
    git_oracle git;
    if (!git.init()) return report_skip("git is not installed");
    rule_drawer draw;
    std::size_t ignored = 0, asked = 0;
    for (int round = 0; round < 10; ++round) {
        std::string text = draw.rule_for_any_depth();
        text += draw.rule_for_any_depth();
        std::map<std::string, bool> paths;  // whether each is a directory
        for (int set = 0; set < 30; ++set) {
            const std::string top = "top" + std::to_string(round) + "-" + std::to_string(set);
            for (int i = 0; i < 4; ++i) text += draw.rule(top);
            std::string above = top;
            for (int depth = 0; depth < 3; ++depth) {
                for (int i = 0; i < 6; ++i) paths[above + "/" + draw.name()] = false;
                above += "/" + draw.name();
                paths[above] = true;
            }
            git.make_directory(above);
        }
        const auto expected = git.lines(text, paths);
        const ignore_rules rules(text);
        for (const auto& [path, is_directory] : paths) {
            const ignore_rule* const rule = rules.find(path, is_directory);
            if ((rule ? rule->line : 0) != expected.at(path))
                FAIL(path << ": git says line " << expected.at(path) << ", the matcher " << (rule ? rule->line : 0)
                          << ", of\n"
                          << text);
            ignored += rule != nullptr;
        }
        asked += paths.size();
    }
    CHECK(ignored > asked / 10);
    CHECK(ignored < asked * 9 / 10);
}

TEST_CASE("a rule without a slash matches at any depth, and one with a slash from the top") {
    CHECK(ignores("*.o", "a/b/c.o"));
    CHECK(ignores("/top", "top"));
    CHECK_FALSE(ignores("/top", "a/top"));
    CHECK_FALSE(ignores("doc/*.html", "a/doc/i.html"));
    CHECK(ignores("**/logs", "logs"));
    CHECK(ignores("out/**", "out/a/b"));
    CHECK_FALSE(ignores("out/**", "out/"));
    CHECK_FALSE(ignores("a**/b", "a/x/b"));
}

TEST_CASE("the rule of an ignored directory answers for all below it, whatever later rules say") {
    const ignore_rules rules("# comment\n\nbuild/  \n!build/wanted\n");
    const ignore_rule* const rule = rules.find("a/build/wanted", false);
    REQUIRE(rule);
    CHECK(*rule == ignore_rule{3, "build/"});
    CHECK(rules.find("build/wanted", false));
    CHECK_FALSE(rules.find("build", false));
    CHECK_FALSE(rules.find("# comment", false));
}

TEST_CASE("no rule ignores the file of the rules") {
    CHECK_FALSE(ignores("*", ".lockstepignore"));
    CHECK(ignores(".lockstepignore", "below/.lockstepignore"));
}

TEST_CASE("many stars take no exponential time") {
    std::string stars, directories, path;
    for (int i = 0; i < 100; ++i) {
        stars += "*a";
        directories += "**/a/";
        path += "a/";
    }
    CHECK_FALSE(ignores(stars + "b", std::string(255, 'a')));
    CHECK_FALSE(ignores(directories + "b", path + "a/a/a/a/a/a/a/a/a/a/a/a/a/a/a/a/a/a/a/a/c"));
}

TEST_CASE("a byte order mark is dropped, and UTF-16 behind one is decoded") {
    const std::string text = "\xC3\xA9\xE2\x82\xAC\xF0\x9F\x98\x80\r\n";
    CHECK(decode_ignore_file("\xEF\xBB\xBF" + text).text == text);
    CHECK(decode_ignore_file("\xFF\xFE\xE9\0\xAC\x20\x3D\xD8\0\xDE\r\0\n\0"s).text == text);
    CHECK(decode_ignore_file("\xFE\xFF\0\xE9\x20\xAC\xD8\x3D\xDE\0\0\r\0\n"s).text == text);
    CHECK(decode_ignore_file("latin\xE9").text == "latin\xE9");
}

TEST_CASE("lines that end with CR alone are refused") {
    CHECK_FALSE(decode_ignore_file("*.o\rbuild/\r").error.empty());
    CHECK(decode_ignore_file("Icon\r\r").error.empty());
    CHECK(decode_ignore_file("Icon[\r]\n").error.empty());
}

TEST_CASE("a file of mixed or damaged encodings is refused, with its line") {
    for (const std::string& bytes : {"a\n*\0.\0o\0"s, "\xFF\xFEx\0\n\0*.o\n"s, "\xFF\xFEx\0\n\0*.oo\n"s,
                                     "\xFF\xFEx\0\n\0\x3D\xD8y\0"s, "\xFF\xFEx\0\n\0\0\0"s}) {
        const auto decoded = decode_ignore_file(bytes);
        CHECK(decoded.error.starts_with("line 2 "));
        CHECK(decoded.text.empty());
    }
}
