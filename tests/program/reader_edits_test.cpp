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
    CHECK(within(patience, [&] { return mentions(nodes.web.node->said(), ".lockstep/aside/index.html.~1~"); }));
    CHECK(mentions(nodes.web.ask({"status"}), "aside        index.html: "));
    const auto status = boost::json::parse(nodes.web.ask({"status", "--json"}));
    CHECK(status.at("aside").at(0).at("path") == "index.html");
    CHECK(status.at("counters").at("aside_files") == 1);
}

TEST_CASE("a reader follows ignore rules that have travelled as chunks") {
    scratch s;
    machine origin{s, "origin"}, web{s, "web"};
    origin.write(".lockstepignore", "*.cache\n");
    origin.start({"--listen", origin.listen, "--inline-max", "0"});
    origin.barrier();
    web.start({"--reader", "--join", origin.invitation({"--reader"})});
    web.barrier();
    web.write("page.cache", "ignored");
    web.write("page", "by hand");
    web.barrier();
    CHECK(text_of(web.dir / "page.cache") == "ignored");
    CHECK(text_of(web.dir / ".lockstep/aside/page.~1~") == "by hand");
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
    nodes.web.merge(nodes.origin.invitation());
    nodes.web.barrier();
    CHECK((nodes.aside("video.~1~") == local));
    CHECK((tree_of(nodes.origin.dir) == site));
}

TEST_CASE("a restored reader or learner is not advised to get a vote back") {
    origin_and_reader nodes;
    machine learner(nodes.s, "learner");
    learner.join(nodes.origin.invitation({"--learner"}));
    learner.barrier();
    for (machine* restored : {&nodes.web, &learner}) {
        restored->stop();
        fs::rename(restored->home / "state", restored->home / "backup");
        fs::copy(restored->home / "backup", restored->home / "state", fs::copy_options::recursive);
        restored->start({"--listen", restored->listen});
        restored->barrier();
        const std::string log = restored->node->said();
        INFO(log);
        CHECK(mentions(log, "was restored"));
        CHECK_FALSE(mentions(log, "member promote"));
        CHECK_FALSE(mentions(log, "--state-moved"));
    }
}

TEST_CASE("a barrier that waits for an absent reader says how to get rid of its id") {
    origin_and_reader nodes;
    nodes.web.stop();
    const arguments for_all{"barrier", "--all", "--readers", "--timeout", "2s"};
    CHECK(within(seconds(30), [&] { return mentions(nodes.origin.command(for_all, nodes.origin.dir).err, "old id"); }));
    nodes.origin.ask({"member", "remove", "2"});
    nodes.origin.ask({"barrier", "--all", "--readers", "--timeout", barrier_timeout});
}

TEST_CASE("a reader names a file that it may not remove once") {
    if (::geteuid() != 0) return report_skip("only root can make another user's directory");
    origin_and_reader nodes;
    nodes.web.stop();
    fs::create_directory(nodes.web.dir / "uploads");
    nodes.web.write("uploads/file", "foreign");
    fs::permissions(nodes.web.dir / "uploads", fs::perms(0755));
    REQUIRE(::chown((nodes.web.dir / "uploads").c_str(), 1234, 1234) == 0);
    nodes.web.wrapper = {"setpriv", "--bounding-set=-all"};
    nodes.web.start({"--reader"});
    for (const char* content : {"one", "two"}) {
        nodes.web.write("uploads/file", content);
        CHECK(nodes.web.command({"barrier", "--timeout", barrier_timeout}, nodes.web.dir).code == 3);
        CHECK(boost::json::parse(nodes.web.ask({"status", "--json"})).at("unwritable").as_array().size() == 1);
    }
    const std::string log = nodes.web.node->said();
    CHECK(log.find("cannot be written") == log.rfind("cannot be written"));
}
