// Local edits on a real reader: what needs the kernel's events, a restart or the program's output.
#include <tests/program/machine.hpp>

#include <boost/json/parse.hpp>

#include <thread>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

struct origin_and_reader {
    origin_and_reader() {
        origin.write("index.html", "deployed");
        origin.write("video", std::string(300'000, 'v'));
        origin.found();
        origin.barrier();
        web.start({"--reader", "--join", origin.invitation({"--reader"})});
        web.barrier();
    }

    std::string aside(const std::string& name) const { return text_of(web.dir / ".lockstep/aside" / name); }

    scratch s;
    machine origin{s, "origin"}, web{s, "web"};
};

}  // namespace

TEST_CASE("a reader sets an edit back unasked, names it, and never lacks the page") {
    const origin_and_reader nodes;
    const fs::path page = nodes.web.dir / "index.html";
    nodes.web.write("index.html", "by hand");
    std::string seen = "by hand";
    for (const auto end = std::chrono::steady_clock::now() + seconds(30);
         seen == "by hand" && std::chrono::steady_clock::now() < end; std::this_thread::yield())
        seen = text_of(page);
    CHECK(seen == "deployed");
    nodes.web.barrier();
    CHECK(nodes.aside("index.html.~1~") == "by hand");
    CHECK(fs::status(nodes.web.dir / ".lockstep/aside").permissions() == fs::perms::owner_all);
    CHECK(within(seconds(10), [&] { return mentions(nodes.web.node->said(), ".lockstep/aside/index.html.~1~"); }));
    CHECK(mentions(nodes.web.ask({"status"}), "aside        index.html: "));
    const auto status = boost::json::parse(nodes.web.ask({"status", "--json"}));
    CHECK(status.at("aside").at(0).at("path") == "index.html");
    CHECK(status.at("counters").at("aside_files") == 1);
}

TEST_CASE("edits on a stopped reader go aside, and stay there when it leaves and joins as a data member") {
    origin_and_reader nodes;
    const auto site = tree_of(nodes.origin.dir);
    nodes.web.stop();
    const std::string local(300'000, 'l');
    nodes.web.write("video", local);
    fs::remove(nodes.web.dir / "index.html");
    nodes.web.start({"--reader"});
    nodes.web.barrier();
    CHECK((tree_of(nodes.web.dir) == site));

    nodes.origin.ask({"member", "remove", "2"});
    nodes.web.node->wait(seconds(60));
    CHECK(mentions(nodes.web.ask({"leave", nodes.web.dir}), ".lockstep/aside"));
    nodes.web.join(nodes.origin.invitation());
    nodes.web.barrier();
    CHECK((nodes.aside("video.~1~") == local));
    CHECK((tree_of(nodes.origin.dir) == site));
}
