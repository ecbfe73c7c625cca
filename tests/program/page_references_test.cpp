// Checks that the documentation refers only to files and headings that exist.
#include <tests/catch.hpp>
#include <tests/program/process.hpp>

#include <cctype>
#include <filesystem>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

namespace fs = std::filesystem;

namespace {

const fs::path top = LOCKSTEP_SOURCE_DIR;

std::vector<fs::path> pages() {
    std::vector<fs::path> found{top / "README.md"};
    for (const char* folder : {"bench", "docs", "examples", "include", "sim"})
        for (const auto& item : fs::recursive_directory_iterator(top / folder))
            if (item.path().extension() == ".md") found.push_back(item.path());
    return found;
}

/// Returns all substrings enclosed by `begin` and `end` on one line.
std::vector<std::string> between(const std::string& text, std::string_view begin, char end) {
    std::vector<std::string> found;
    for (std::size_t at = text.find(begin); at != std::string::npos; at = text.find(begin, at)) {
        at += begin.size();
        const std::size_t to = text.find_first_of(std::string{end, '\n'}, at);
        if (to == std::string::npos) break;
        if (text[to] == end) found.push_back(text.substr(at, to - at));
        at = to + 1;
    }
    return found;
}

/// Removes the code blocks from a page, because "](" in code is not a link.
std::string without_code(const std::string& text) {
    std::string kept;
    bool is_code = false;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
        if (line.starts_with("```")) is_code = !is_code;
        else if (!is_code && !line.starts_with("    ")) kept += line + "\n";
    }
    return kept;
}

/// Returns the anchors that GitHub generates for the headings of a page.
std::set<std::string> anchors(const std::string& text) {
    std::set<std::string> found;
    std::istringstream lines(without_code(text));
    for (std::string line; std::getline(lines, line);) {
        if (!line.starts_with("#")) continue;
        std::string name;
        for (const char c : line.substr(line.find_first_not_of("# "))) {
            if (c == ' ' || c == '-') name += '-';
            else if (std::isalnum(static_cast<unsigned char>(c)) || c == '_')
                name += static_cast<char>(std::tolower(c));
        }
        found.insert(name);
    }
    return found;
}

bool is_source(const std::string& name) {
    if (name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_/.") != std::string::npos) return false;
    return name.find('/') != std::string::npos &&
           (name.ends_with(".hpp") || name.ends_with(".ipp") || name.ends_with(".cpp"));
}

}  // namespace

TEST_CASE("links in the docs lead to existing files and headings") {
    for (const fs::path& page : pages()) {
        for (const std::string& link : between(without_code(program_test::text_of(page)), "](", ')')) {
            if (link.starts_with("http")) continue;
            const std::size_t hash = link.find('#');
            const fs::path to = hash == 0 ? page : page.parent_path() / link.substr(0, hash);
            INFO(page << ": " << link);
            REQUIRE(fs::exists(to));
            if (hash != std::string::npos) CHECK(anchors(program_test::text_of(to)).contains(link.substr(hash + 1)));
        }
    }
}

TEST_CASE("source files named in the docs exist") {
    for (const fs::path& page : pages()) {
        for (const std::string& name : between(without_code(program_test::text_of(page)), "`", '`')) {
            if (!is_source(name)) continue;
            INFO(page << ": " << name);
            CHECK((fs::exists(top / name) || fs::exists(top / "include/lockstep" / name) ||
                   fs::exists(top / "include" / name) || fs::exists(page.parent_path() / name)));
        }
    }
}
