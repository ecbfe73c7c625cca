// Where a shared folder with keys keeps its state, and which addresses its state allows.
#include <tests/embed/folder_cluster.hpp>

#include <cstdlib>
#include <optional>

using namespace lockstep;
using namespace embed_test;
using Catch::Matchers::Contains;
namespace fs = std::filesystem;

namespace {

/// One node with keys, whose user has a home of its own.
struct keyed_folder : folder_cluster<> {
    keyed_folder() : folder_cluster(1) {
        if (const char* const set = std::getenv("XDG_STATE_HOME")) before = set;
        ::setenv("XDG_STATE_HOME", (base() + "/home").c_str(), 1);
        own.id = no_node;
        own.founders.clear();
    }
    keyed_folder(const keyed_folder&) = delete;
    keyed_folder& operator=(const keyed_folder&) = delete;
    ~keyed_folder() {
        kill(1);
        if (before) ::setenv("XDG_STATE_HOME", before->c_str(), 1);
        else ::unsetenv("XDG_STATE_HOME");
    }

    node_options& own = options[1];
    fs::path states = base() + "/home/lockstep";
    std::optional<std::string> before;
};

}  // namespace

TEST_CASE("a shared folder keeps its key outside the directory, and finds it again") {
    keyed_folder c;
    c.start_all();
    c.kill(1);
    const fs::path state = fs::directory_iterator(c.states)->path();
    CHECK(fs::exists(state / "key"));
    CHECK(!fs::exists(c.path(1, ".lockstep/key")));

    const std::string original = c.own.directory;
    c.own.may_found = false;
    c.own.directory = c.base() + "/other";
    fs::copy(original, c.own.directory, fs::copy_options::recursive);
    CHECK(c.try_start(1) == errc::wrong_cluster);
    CHECK_THAT(c[1].failure(), Contains("is a copy of"));

    fs::remove_all(c.own.directory);
    fs::rename(original, c.own.directory);
    c.start(1);
    c.kill(1);

    c.own.may_found = true;
    fs::remove_all(state);
    CHECK(c.try_start(1) == errc::wrong_cluster);
    CHECK_THAT(c[1].failure(), Contains("is missing from"));
    CHECK(fs::is_empty(c.states));
}

TEST_CASE("a state with keys inside the directory stays there") {
    keyed_folder c;
    c.own.state_directory = c.base() + "/state";
    c.start_all();
    c.kill(1);
    fs::copy(c.own.state_directory, c.path(1, ".lockstep"),
             fs::copy_options::recursive | fs::copy_options::overwrite_existing);
    fs::remove_all(std::exchange(c.own.state_directory, {}));
    c.own.state_moved = true;
    c.own.may_found = false;
    c.start(1);
    CHECK(!fs::exists(c.states));
}

TEST_CASE("a folder's state decides whether its links are plain, whatever its id says") {
    keyed_folder c;
    const bool has_keys = GENERATE(false, true);
    c.own.state_directory = c.base() + "/state";
    c.own.id = has_keys ? no_node : node_id(1);
    c.start(1);
    c.own.advertise = std::exchange(c.own.listen, "0.0.0.0:0");
    for (const node_id id : {no_node, node_id(1)}) {
        c.own.id = id;
        c.own.insecure = false;
        if (!has_keys) {
            CHECK(c.try_start(1) == errc::invalid_argument);
            CHECK_THAT(c[1].failure(), Contains("insecure"));
            c.own.insecure = true;
        }
        c.start(1);
    }
}
