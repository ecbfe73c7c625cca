// Tests how commands find their node and reach it through its Unix socket.
#include <tests/program/machine.hpp>

using namespace program_test;
namespace fs = std::filesystem;

TEST_CASE("commands find their node from DIR, from -C and from any directory below") {
    scratch s;
    machine m(s, std::string(GENERATE(1u, 200u), 'm'));  // the longer path does not fit into a socket address
    m.start({"--id", "1", "--listen", m.listen});
    const fs::path below = m.dir / "a/b";
    fs::create_directories(below);
    m.write("file", "x");
    CHECK(m.command({"barrier"}, below).code == 0);
    for (const arguments& given :
         {arguments{"status", "shared"}, {"-C", "shared/a", "status"}, {"status", "-C", below}})
        CHECK(m.command(given).out.starts_with("In sync: the only node holds 1 file\n"));
    check_refused(m.command({"accept-removals"}, below), {"no missing files"});
    check_refused(m.command({"accept-removals", "./file"}, below), {"PATH starts at " + m.dir.string()});
    check_refused(m.command({"status"}), {m.home, "not in a replicated directory"});
    check_refused(m.command({"barrier", "nowhere"}), {"nowhere", "not found"});
    check_refused(m.command({"-C", "shared", "status", "shared/a"}), {"two directories"});
    check_refused(m.command({"status", "-C", ""}, m.dir), {"empty"});
}

TEST_CASE("the socket of a killed node hinders neither a backup nor the next start") {
    scratch s;
    machine m(s);
    const arguments options{"--id", "1", "--listen", m.listen};
    m.start(options);
    m.barrier();
    m.node->end(SIGKILL);
    REQUIRE(fs::is_socket(m.dir / ".lockstep/admin.sock"));
    check_refused(m.command({"status", m.dir}), {"no node is running on " + m.dir.string()});
    CHECK(process(s, {"-a", m.dir, s.path / "copy"}, {}, "cp").wait().code == 0);
    CHECK(process(s, {"-cf", s.path / "backup.tar", "-C", m.dir, "."}, {}, "tar").wait().code == 0);
    const auto waiting = m.spawn({"barrier", m.dir});
    m.start(options);
    CHECK(waiting->wait().code == 0);
    m.stop();
    CHECK_FALSE(fs::exists(m.dir / ".lockstep/admin.sock"));
}

TEST_CASE("a node that cannot create its socket runs only with --admin") {
    scratch s;
    machine m(s);
    fs::create_directories(m.dir / ".lockstep/admin.sock");  // bind() fails, as on a file system without sockets
    check_refused(m.command({"run", m.dir, "--id", "1", "--listen", m.listen}), {"cannot create a socket", "--admin"});
    const std::string admin = free_address();
    m.start({"--id", "1", "--listen", m.listen, "--admin", admin});
    CHECK(mentions(m.node->said(), "warning: cannot create a socket"));
    CHECK(run_barrier(s, admin, barrier_timeout).code == 0);
}

TEST_CASE("another user is refused at the socket, even if its mode lets everybody in") {
    const arguments as_user{"setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups"};
    scratch s;
    if (::geteuid() != 0 || process(s, {}, as_user, "true").wait().code != 0)
        return report_skip("no program can be run as another user here");
    machine m(s);
    m.start({"--id", "1", "--listen", m.listen});
    const fs::path program = s.path / "lockstep";  // that user may be unable to reach the build directory
    fs::copy_file(LOCKSTEP_PROGRAM, program);
    for (const auto& path : {s.path, program, m.home, m.dir}) ::chmod(path.c_str(), 0755);
    const auto status = [&] { return process(s, {"status", m.dir}, as_user, program).wait(); };
    check_refused(status(), {"permission denied"});
    ::chmod((m.dir / ".lockstep").c_str(), 0755);  // the node would take back a permission to write
    ::chmod((m.dir / ".lockstep/admin.sock").c_str(), 0777);
    check_refused(status(), {"only the node's user and root"});
}

TEST_CASE("leave refuses a running node, and frees the directory of a stopped one") {
    scratch s;
    machine m(s);
    check_refused(m.command({"leave", m.dir}), {"not the directory of a node"});
    m.start({"--id", "1", "--listen", m.listen});
    m.write("file", "stays");
    m.barrier();
    check_refused(m.command({"leave", m.dir}), {"running"});
    m.stop();
    const auto before = tree_of(m.dir);
    CHECK(mentions(m.ask({"leave", m.dir}), (m.dir / ".lockstep/left-").string()));
    m.start({"--id", "2", "--listen", m.listen});
    m.barrier();
    CHECK(tree_of(m.dir) == before);
    CHECK(m.ask({"status"}).starts_with("In sync: the only node holds 1 file\n"));
}
