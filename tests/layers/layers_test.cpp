// Enforces the layer table (docs/internals/architecture.md, "Layers") on direct and transitive includes. Also checks
// that each rule detects violations.
#include <tests/layers/rules.hpp>

#include <tests/catch.hpp>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>

using namespace lockstep::layers;
namespace fs = std::filesystem;

namespace {

const fs::path source_dir = LOCKSTEP_SOURCE_DIR;
const fs::path dependency_dir = LOCKSTEP_DEPENDENCY_DIR;

std::string read(const fs::path& path) {
    std::ifstream file(path, std::ios::binary);
    std::ostringstream text;
    text << file.rdbuf();
    return text.str();
}

/// Relative paths of the sources under a folder of the repository, sorted.
std::vector<std::string> sources_under(const char* folder) {
    std::vector<std::string> paths;
    for (const auto& item : fs::recursive_directory_iterator(source_dir / folder)) {
        const auto extension = item.path().extension();
        if (extension == ".hpp" || extension == ".ipp" || extension == ".cpp")
            paths.push_back(fs::relative(item.path(), source_dir).generic_string());
    }
    std::sort(paths.begin(), paths.end());
    return paths;
}

std::vector<std::string> all_sources() {
    auto paths = sources_under("include");
    const auto more = sources_under("sim");
    paths.insert(paths.end(), more.begin(), more.end());
    return paths;
}

std::string joined(const std::vector<std::string>& complaints) {
    std::string text;
    for (const auto& complaint : complaints) text += complaint + '\n';
    return text;
}

}  // namespace

TEST_CASE("every include points down", "[layers]") {
    for (const auto& path : all_sources()) CHECK(joined(check_includes(path, read(source_dir / path))) == "");
}

TEST_CASE("the Raft library includes nothing of the directory, and the base nothing of either", "[layers]") {
    for (const auto& path : sources_under("include")) CHECK(joined(check_wing(path, read(source_dir / path))) == "");

    CHECK(check_wing("include/lockstep/cluster.hpp", "#include <lockstep/folder/tree/tree.hpp>").size() == 1);
    CHECK(check_wing("include/lockstep/cluster/codec/a.hpp", "#include <lockstep/folder/codec/command.hpp>").size() ==
          1);
    CHECK(check_wing("include/lockstep/storage/a.hpp", "#include <lockstep/raft/core.hpp>").size() == 1);
}

TEST_CASE("a program with only a cluster reads no header of the directory or of groups", "[layers]") {
    std::size_t headers = 0;
    for (const std::string& file : parse_dependencies(read(dependency_dir / "only_raft.d"))) {
        const auto at = file.rfind("include/lockstep/");
        if (at == file.npos) continue;
        INFO(file);
        CHECK(wing_of(file.substr(at)) != wing::directory);
        CHECK(file.find("group", at) == file.npos);
        ++headers;
    }
    CHECK(headers > 100);
}

// One type describes the scenarios of all workloads. So it holds a directory's options, and its parser checks edits.
TEST_CASE("a program that simulates only a cluster reads no more of the directory than its options", "[layers]") {
    std::size_t bodies = 0;
    for (const std::string& file : parse_dependencies(read(dependency_dir / "only_sim.d"))) {
        INFO(file);
        const std::string path = fs::path(file).lexically_relative(source_dir).generic_string();
        if (path.starts_with("include/") && wing_of(path) == wing::directory) CHECK(path.ends_with("/options.hpp"));
        if (!path.starts_with("sim/") || !path.ends_with(".ipp")) continue;
        if (path.starts_with("sim/folder/")) CHECK(path.ends_with("/rights_edits.ipp"));
        ++bodies;
    }
    CHECK(bodies > 10);
}

TEST_CASE("a program with TLS and a compiled port reads no Beast, Boost.JSON or OpenSSL", "[layers]") {
    const auto files = parse_dependencies(read(dependency_dir / "only_port.d"));
    CHECK(files.size() > 100);
    for (const std::string& file : files) {
        INFO(file);
        for (const char* heavy : {"/boost/beast", "/boost/json", "/openssl/"}) CHECK(file.find(heavy) == file.npos);
    }
}

TEST_CASE("simulated code uses no real clock, randomness, threads or nondeterministic order", "[layers]") {
    for (const auto& path : all_sources()) CHECK(joined(check_names(path, read(source_dir / path))) == "");
}

TEST_CASE("transitive includes obey the layer table", "[layers]") {
    std::size_t areas = 0;
    for (const auto& item : fs::directory_iterator(dependency_dir)) {
        if (item.path().extension() != ".d" || item.path().stem().string().starts_with("only_")) continue;
        const auto files = parse_dependencies(read(item.path()));
        CHECK(files.size() > 10);
        std::string area = item.path().stem().string();
        std::ranges::replace(area, '-', '/');
        CHECK(joined(check_reached(area, files)) == "");
        ++areas;
    }
    CHECK(areas >= 4);
}

TEST_CASE("each .ipp file is compiled once under separate compilation", "[layers]") {
    std::vector<std::string> collected;
    for (const char* source : {"include/lockstep/src.hpp", "sim/src.hpp", "sim/folder/src.hpp"})
        std::ranges::copy(includes_of(read(source_dir / source)), std::back_inserter(collected));
    const auto with_libssl = includes_of(read(source_dir / "include/lockstep/tls_src.hpp"));
    const std::string targets = read(source_dir / "include/compiled.cmake");
    for (std::string body : all_sources()) {
        if (!body.ends_with(".ipp")) continue;
        if (body.starts_with("include/")) body.erase(0, body.find('/') + 1);
        INFO(body);
        const bool has_own_target = body.find("embed/impl/standard_") != body.npos || body.ends_with("_port.ipp");
        if (has_own_target) CHECK(targets.find(body) != targets.npos);
        else CHECK(std::ranges::count(body.starts_with("lockstep/os/impl/tls_") ? with_libssl : collected, body) == 1);
    }
}

TEST_CASE("every header starts with a comment and has #pragma once", "[layers]") {
    for (const auto& path : all_sources()) {
        if (!path.ends_with(".hpp")) continue;
        const auto text = read(source_dir / path);
        INFO(path);
        CHECK(text.starts_with("// "));
        CHECK(text.find("\n#pragma once\n") != std::string::npos);
    }
}

TEST_CASE("every test case is in a file *_test.cpp, for which ctest has an entry", "[layers]") {
    for (const auto& path : sources_under("tests")) {
        INFO(path);
        if (!path.ends_with("_test.cpp")) CHECK(read(source_dir / path).find("TEST_CASE") == std::string::npos);
    }
}

TEST_CASE("area_of() derives the area from a path", "[layers][rules]") {
    CHECK(area_of("include/lockstep/raft/impl/core.ipp") == "raft");
    CHECK(area_of("include/lockstep/folder/mirror/folder_mirror.hpp") == "folder/mirror");
    CHECK(area_of("include/lockstep/folder/mirror/write/steps/move.hpp") == "folder/mirror/write");
    CHECK(area_of("include/lockstep/fwd.hpp") == "");
    CHECK(area_of("sim/disk/impl/sim_disk.ipp") == "sim");
    CHECK(area_of("sim/commands/run.cpp") == "commands");
    CHECK(area_of("sim/main.cpp") == "commands");
}

TEST_CASE("the rules refuse an include that points up or sideways", "[layers][rules]") {
    const auto bad = [](const char* path, const char* include) {
        return check_includes(path, std::string("#include <") + include + ">\n").size() == 1;
    };
    CHECK(bad("include/lockstep/base/a.hpp", "lockstep/raft/core.hpp"));
    CHECK(bad("include/lockstep/raft/a.hpp", "lockstep/folder/tree/tree.hpp"));
    CHECK(bad("include/lockstep/folder/tree/a.hpp", "lockstep/raft/core.hpp"));
    CHECK(bad("include/lockstep/concepts/a.hpp", "lockstep/cluster/codec/codec.hpp"));
    CHECK(bad("include/lockstep/folder/mirror/a.hpp", "lockstep/folder/node/node.hpp"));
    CHECK(bad("include/lockstep/folder/mirror/scan/a.hpp", "lockstep/folder/mirror/write/backlog.hpp"));
    CHECK(bad("include/lockstep/folder/mirror/write/steps/a.hpp", "lockstep/folder/mirror/scan/scanner.hpp"));
    CHECK(bad("include/lockstep/folder/mirror/local/a.hpp", "lockstep/folder/mirror/folder_mirror.hpp"));
    CHECK(bad("include/lockstep/cluster/member/start/a.hpp", "lockstep/cluster/member/changes/grant.hpp"));
    CHECK(bad("include/lockstep/cluster/member/changes/impl/a.ipp", "lockstep/cluster/member/member.hpp"));
    CHECK(bad("include/lockstep/folder/node/state/a.hpp", "lockstep/folder/node/report/status_board.hpp"));
    CHECK(bad("include/lockstep/folder/node/parts/a.hpp", "lockstep/folder/node/folder_node.hpp"));
    CHECK(bad("include/lockstep/cluster/snapshot/a.hpp", "lockstep/folder/mirror/edits/edit_tracker.hpp"));
    CHECK(bad("include/lockstep/folder/node/a.hpp", "lockstep/sync/scanner.hpp"));
    CHECK(bad("include/lockstep/folder/node/a.hpp", "lockstep/os/asio_runtime.hpp"));
    CHECK(bad("include/lockstep/os/a.hpp", "lockstep/folder/node/node.hpp"));
    CHECK(bad("include/lockstep/raft/a.hpp", "sim/core/world.hpp"));
    CHECK(bad("sim/a.hpp", "lockstep/os/asio_runtime.hpp"));
    CHECK(bad("sim/a.hpp", "lockstep/folder/http/server.hpp"));
    CHECK(bad("sim/a.hpp", "sim/commands/commands.hpp"));
    CHECK(bad("sim/a.hpp", "sys/wait.h"));
    CHECK_FALSE(bad("sim/commands/a.cpp", "sim/core/simulation.hpp"));
    CHECK_FALSE(bad("sim/commands/a.cpp", "sys/wait.h"));
    CHECK(bad("include/lockstep/new_area/a.hpp", "vector"));
}

TEST_CASE("the rules restrict each external dependency to its permitted areas", "[layers][rules]") {
    const auto bad = [](const char* path, const char* include) {
        return check_includes(path, std::string("#include <") + include + ">\n").size() == 1;
    };
    CHECK(bad("include/lockstep/transport/a.hpp", "boost/asio/post.hpp"));
    CHECK(bad("include/lockstep/os/a.hpp", "boost/beast/http.hpp"));
    CHECK(bad("include/lockstep/storage/a.hpp", "cereal/cereal.hpp"));
    CHECK(bad("include/lockstep/base/sha256.hpp", "openssl/evp.h"));
    CHECK(bad("include/lockstep/cluster/codec/impl/a.ipp", "openssl/evp.h"));
    CHECK(bad("include/lockstep/folder/tree/a.hpp", "range/v3/view/filter.hpp"));
    CHECK(bad("include/lockstep/folder/tree/impl/a.ipp", "range/v3/view/filter.hpp"));
    CHECK(bad("sim/core/impl/a.ipp", "range/v3/view/filter.hpp"));
    CHECK(bad("include/lockstep/folder/node/a.hpp", "spdlog/spdlog.h"));
    CHECK(bad("include/lockstep/folder/mirror/local/a.hpp", "sys/stat.h"));
    CHECK(bad("include/lockstep/watch/a.hpp", "mutex"));
    CHECK(bad("include/lockstep/watch/a.hpp", "unordered_map"));

    CHECK_FALSE(bad("sim/commands/a.cpp", "range/v3/view/filter.hpp"));
    CHECK_FALSE(bad("include/lockstep/base/impl/sha256.ipp", "openssl/evp.h"));
    CHECK_FALSE(bad("include/lockstep/os/a.hpp", "sys/inotify.h"));
    CHECK_FALSE(bad("include/lockstep/os/a.hpp", "mutex"));
    CHECK_FALSE(bad("include/lockstep/cluster/machine/a.hpp", "cereal/cereal.hpp"));
    CHECK_FALSE(bad("include/lockstep/folder/http/a.hpp", "boost/beast/http.hpp"));
}

TEST_CASE("the rules refuse banned names", "[layers][rules]") {
    const auto bad = [](const char* text) { return !check_names("include/lockstep/raft/a.hpp", text).empty(); };
    CHECK(bad("std::random_device d;"));
    CHECK(bad("auto t = std::chrono::steady_clock::now();"));
    CHECK(bad("auto t = clock::now();"));
    CHECK(bad("std::thread t(f);"));
    CHECK(bad("std::jthread t(f);"));
    CHECK(bad("std::mutex m;"));
    CHECK(bad("std::shared_mutex m;"));
    CHECK(bad("auto* p = std::getenv(\"HOME\");"));
    CHECK(bad("std::unordered_map<int, int> m;"));
    CHECK(bad("std::set<node*> s;"));
    CHECK(bad("std::map<const node *, int> s;"));
    CHECK(bad("std::map<std::shared_ptr<node>, int> s;"));
    CHECK(bad("std::less<node*> by_address;"));
    CHECK(bad("auto x = reinterpret_cast<std::uintptr_t>(p);"));

    CHECK_FALSE(bad("std::map<int, node*> s;"));
    CHECK_FALSE(bad("auto t = runtime_.now();"));
    CHECK_FALSE(bad("// std::mutex is banned here"));
    CHECK_FALSE(bad("/* std::thread\n */ int a;"));
    CHECK_FALSE(bad("auto text = \"std::mutex\";"));
    CHECK(bad("auto n = 1'000; std::mutex m;"));
    CHECK(bad("auto text = \"\\\"\"; std::mutex m;"));
    CHECK(check_names("include/lockstep/os/a.hpp", "std::mutex m;").empty());
    const auto complaints = check_names("include/lockstep/raft/a.hpp", "int a;\nstd::mutex m;");
    CHECK(complaints.at(0).find("a.hpp:2:") != std::string::npos);
}

TEST_CASE("the rules refuse forbidden transitive includes", "[layers][rules]") {
    const auto files = parse_dependencies(
        "raft.o: /s/raft.cpp \\\n /s/include/lockstep/raft/core.hpp \\\n /usr/include/boost/x.hpp\n");
    REQUIRE(files.size() == 3);
    CHECK(check_reached("raft", files).empty());
    CHECK(check_reached("raft", {"/usr/include/boost/asio/post.hpp"}).size() == 1);
    CHECK(check_reached("raft", {"/usr/include/cereal/cereal.hpp"}).size() == 1);
    CHECK(check_reached("raft", {"/s/include/lockstep/concepts/file_system.hpp"}).size() == 1);
    CHECK(check_reached("folder/tree", {"/s/include/lockstep/raft/core.hpp"}).size() == 1);
    CHECK(check_reached("folder/tree", {"/usr/include/c++/12/bits/fs_path.h"}).size() == 1);
    CHECK(check_reached("folder/node", {"/usr/include/cereal/cereal.hpp"}).empty());
    CHECK(check_reached("folder/node", {"/usr/include/boost/asio/post.hpp"}).size() == 1);
}

TEST_CASE("no file of the library has more than 700 lines", "[layers]") {
    for (const auto& path : all_sources()) {
        if (!path.starts_with("include/")) continue;
        INFO(path);
        CHECK(std::ranges::count(read(source_dir / path), '\n') <= 700);
    }
}
