// Tests nodes that get --cluster and --secret in place of invitations.
#include <tests/program/machine.hpp>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

struct listed_machines {
    std::string file_with(const std::string& name, const std::string& content) const {
        std::ofstream(s.path / name) << content;
        return s.path / name;
    }
    std::string names() const { return one.listen + "," + two.listen + "," + three.listen; }

    /// Does not wait for the node.
    void launch(machine& m, arguments more = {}) const {
        more.insert(more.begin(), {"run", m.dir, "--listen", m.listen, "--cluster", names(), "--secret", secret});
        m.node = m.spawn(more);
    }
    static void expect_log(const machine& m, const std::string& part) {
        const bool is_logged = within(seconds(60), [&] { return mentions(m.node->said(), part); });
        INFO(part << " in " << m.node->said() << m.node->complained());
        REQUIRE(is_logged);
    }
    void expect_three_voters() const {
        for (const machine* m : {&one, &two, &three}) REQUIRE(m->shows("1 voter may fail"));
    }
    void form() {
        for (machine* m : {&one, &two, &three}) launch(*m);
        expect_three_voters();
        two.write("file", "kept");
        two.barrier_for_all();
    }
    static void lose_volume(machine& m) {
        m.node.reset();
        fs::remove_all(m.dir);
        fs::remove_all(m.home / "state");
    }

    scratch s;
    machine one{s, "one"}, two{s, "two"}, three{s, "three"}, other{s, "other"};
    std::string secret_text = std::string(40, 's');
    std::string secret = file_with("secret", secret_text + "\n");
};

}  // namespace

TEST_CASE_METHOD(listed_machines, "nodes found nothing while a name is silent or differs, and say why") {
    const std::string admin = free_address();
    launch(one, {"--admin", admin});
    launch(two);
    expect_log(one, three.listen + " (connection refused); a new cluster needs all 3 names");
    check_refused(one.command({"status", "--admin", admin}), {"needs all 3 names"});
    check_times_out([&] { return run_barrier(s, admin, "200ms"); }, {"needs all 3 names"});
    secret = file_with("wrong", std::string(40, 'w'));
    launch(three);
    expect_log(one, three.listen + " (it has another secret)");
    three.stop();
    for (const machine* m : {&one, &two}) CHECK(fs::is_empty(m->dir));

    const std::string from_windows = file_with("right", "\xEF\xBB\xBF " + secret_text + "\r\n");
    const std::string options = "cluster = " + three.listen + ", " + two.listen + ", " + one.listen +
                                "\nsecret = " + from_windows + "\nlisten = " + three.listen;
    three.start({"--config", file_with("options", options)});
    expect_three_voters();
}

TEST_CASE_METHOD(listed_machines, "members follow new names whatever their secrets, and refill an emptied volume") {
    form();
    for (machine* m : {&one, &two, &three}) {
        m->node.reset();
        m->listen = free_address();
    }
    launch(three);
    secret = file_with("new", std::string(40, 'n'));
    launch(one);
    launch(two);
    expect_three_voters();
    one.barrier_for_all();

    one.stop();
    const fs::path old_volume = s.path / "old";
    fs::rename(one.home, old_volume);
    fs::create_directory(one.home);
    launch(one);
    expect_three_voters();
    CHECK(text_of(one.dir / "file") == "kept");
    REQUIRE(within(seconds(60), [&] { return !mentions(two.ask({"members"}), "leaving"); }));

    one.stop();
    fs::remove_all(one.home / "state");
    launch(one);
    CHECK(one.node->wait().code == 1);  // the disk of the state may still be mounted
    fs::remove_all(one.home);
    fs::rename(old_volume, one.home);
    launch(one);
    check_refused(one.node->wait(), {"was removed"});
}

TEST_CASE_METHOD(listed_machines, "with two volumes lost, all wait until the survivor leaves") {
    form();
    for (machine* m : {&one, &two}) lose_volume(*m);
    three.node.reset();
    for (machine* m : {&one, &two, &three}) launch(*m);
    expect_log(one, "the cluster waits for a leader");
    three.stop();
    three.ask({"leave", three.dir});
    launch(three, {"--merge"});
    expect_three_voters();
    three.barrier_for_all();
    CHECK(text_of(one.dir / "file") == "kept");
}

TEST_CASE_METHOD(listed_machines, "the readers' secret admits a reader, and no member") {
    one.write("file", "read");
    one.start({"--listen", one.listen, "--reader-secret", secret});
    launch(two);
    expect_log(two, one.listen + " (this secret admits only readers there)");
    other.start({"--reader", "--secret", secret, "--cluster", names()});
    CHECK(within(seconds(60), [&] { return text_of(other.dir / "file") == "read"; }));
    CHECK(one.shows("reader"));
}

TEST_CASE_METHOD(listed_machines, "wrong names and secrets are refused, create nothing, and show no secret") {
    const auto refuses = [&](arguments given, const std::string& word, int code = 2) {
        given.insert(given.begin(), {"run", one.home / "new"});
        const outcome got = one.command(given);
        check_refused(got, {word});
        CHECK(got.code == code);
        CHECK_FALSE(mentions(got.err, secret_text.substr(0, 8)));
        CHECK_FALSE(fs::exists(one.home / "new"));
    };
    const std::string listen = "--listen=" + one.listen;
    refuses({listen, "--secret", secret}, "--cluster");
    refuses({listen, "--cluster", names()}, "--secret");
    refuses({"--cluster", names(), "--secret", secret}, "--listen");
    refuses({"--reader", "--cluster", "localhost", "--secret", secret}, "HOST:PORT");
    refuses({listen, "--cluster", names(), "--secret", secret, "--reader-secret", secret}, "differ");
    refuses({listen, "--cluster", names(), "--config", file_with("options", "secret = " + secret_text)}, "path");
    for (const char* option : {"--id=1", "--join=x", "--peer=2=127.0.0.1:1", "--found-on-request"})
        refuses({listen, "--cluster", names(), "--secret", secret, option}, "cannot be combined");
    for (const char* list : {"", ",", "a,,b", "a,A", "a b", "a;b", "a:0", "a:x", "0.0.0.0", "a,b,c,d,e,f,g,h,i,j"})
        refuses({listen, "--secret", secret, "--cluster", list}, "--cluster");
    for (const std::string& file : arguments{"", "/dev/zero", file_with("short", secret_text.substr(0, 31) + "\n"),
                                             file_with("long", std::string(4097, 's'))})
        refuses({listen, "--cluster", names(), "--secret", file}, "--secret");
    for (const std::string& unreadable : arguments{"missing", s.path, secret_text})
        refuses({listen, "--cluster", names(), "--secret", unreadable}, "--secret", 1);
}
