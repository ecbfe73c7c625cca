// Tests that sparse files use no more disk space on other nodes than on the node that created them.
#include <tests/program/cluster.hpp>

#include <sys/stat.h>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

struct stat status_of(const fs::path& path) {
    struct stat found{};
    REQUIRE(::stat(path.c_str(), &found) == 0);
    return found;
}

/// Creates a sparse file of `size` bytes, with text at the start, in the middle and at the end.
void make_sparse(const fs::path& path, off_t size) {
    std::ofstream file(path, std::ios::binary);
    for (const off_t at : {off_t{0}, size / 2 + 1, size - 4}) {
        file.seekp(at);
        file << "text";
    }
    file.close();
    REQUIRE(file);
}

}  // namespace

TEST_CASE("small and large sparse files stay sparse on other nodes") {
    cluster nodes;
    nodes.start();
    const std::map<std::string, off_t> files{{"small", 300'000}, {"large", 256 << 20}};
    for (const auto& [name, size] : files) make_sparse(nodes.dir[1] / name, size);
    const outcome reached = nodes.barrier(1, "60s");
    INFO(reached.err);
    REQUIRE(reached.code == 0);
    for (const auto& [name, size] : files) {
        const auto allowed = status_of(nodes.dir[1] / name).st_blocks + 64;
        for (const std::size_t id : {2u, 3u}) {
            INFO(name << " on node " << id);
            CHECK(status_of(nodes.dir[id] / name).st_size == size);
            CHECK(status_of(nodes.dir[id] / name).st_blocks <= allowed);
            CHECK(text_of(nodes.dir[id] / name) == text_of(nodes.dir[1] / name));
        }
    }
}
