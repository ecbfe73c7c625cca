// Holds the manual and the small examples against include/public_headers.txt.
#include <tests/catch.hpp>

#include <filesystem>
#include <fstream>
#include <regex>
#include <set>
#include <string>

namespace {

const std::filesystem::path repository = LOCKSTEP_SOURCE_DIR;

std::set<std::string> public_headers() {
    std::set<std::string> listed;
    std::ifstream list(repository / "include/public_headers.txt");
    for (std::string line; std::getline(list, line);)
        if (!line.empty() && !line.starts_with('#')) listed.insert(line);
    return listed;
}

/// Checks each header of the project that the file names in angle brackets. Returns their number.
std::size_t check_named_headers(const std::filesystem::path& path) {
    static const std::set<std::string> listed = public_headers();
    static const std::regex named(R"(<((lockstep|sim)/[\w/]+\.[hi]pp)>)");
    std::size_t count = 0;
    std::ifstream file(path);
    for (std::string line; std::getline(file, line);) {
        for (std::sregex_iterator match(line.begin(), line.end(), named), end; match != end; ++match, ++count) {
            const std::string header = (*match)[1];
            INFO(path << " names " << header);
            CHECK(listed.contains(header));
        }
    }
    return count;
}

}  // namespace

TEST_CASE("each public header exists", "[layers]") {
    REQUIRE(public_headers().contains("lockstep/cluster.hpp"));
    for (const std::string& header : public_headers()) {
        INFO(header);
        CHECK(is_regular_file(repository / (header.starts_with("sim/") ? "" : "include") / header));
    }
}

TEST_CASE("the manual includes only public headers", "[layers]") {
    std::size_t named = check_named_headers(repository / "README.md");
    for (const auto& page : std::filesystem::recursive_directory_iterator(repository / "docs"))
        if (page.path().extension() == ".md") named += check_named_headers(page);
    CHECK(named > 10);
}

TEST_CASE("each example but the program includes only public headers", "[layers]") {
    std::size_t named = 0;
    for (const auto& example : std::filesystem::directory_iterator(repository / "examples")) {
        if (!example.is_directory() || example.path().filename() == "lockstep") continue;
        for (const auto& file : std::filesystem::recursive_directory_iterator(example))
            if (file.path().string().ends_with("pp")) named += check_named_headers(file);
    }
    CHECK(named > 10);
}
