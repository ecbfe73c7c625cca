// Runs a cluster on three hosts with a network between them, and reads the traffic on that network.
#include <tests/program/machine.hpp>
#include <tests/program/network.hpp>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

constexpr const char* name_stem = "payroll-";
constexpr const char* content_stem = "the salary of employee ";

struct three_hosts {
    three_hosts() {
        for (std::size_t n = 1; n <= network::hosts; ++n) {
            at(n).wrapper = net.on(n);
            at(n).listen = network::ip(n) + ":8001";
        }
    }
    machine& at(std::size_t n) { return n == 1 ? one : n == 2 ? two : three; }

    scratch s;
    network net{s};
    capture traffic{net};
    machine one{s, "one"}, two{s, "two"}, three{s, "three"};
};

/// Every twentieth file is too large for the log, and travels in chunks.
std::string content_of(const std::string& name, int number) {
    std::string text;
    for (int line = 0; line < (number % 20 == 0 ? 4000 : 1); ++line)
        text += content_stem + std::to_string(line) + " in " + name + "\n";
    return text;
}

/// Saves one new file after the other until end().
class writer {
public:
    writer(fs::path dir, std::string tag) : dir_(std::move(dir)), tag_(std::move(tag)), thread_([this] { write(); }) {}
    writer(const writer&) = delete;
    writer& operator=(const writer&) = delete;
    ~writer() { end(); }

    void end() {
        ending_ = true;
        if (thread_.joinable()) thread_.join();
    }
    /// Waits until a file that is not written yet has reached `other`.
    bool reaches(const machine& other) const {
        const std::string name = name_of(count_ + 1);
        return within(seconds(60), [&] { return fs::exists(other.dir / name); });
    }
    /// Checks that `m` has every file. Returns their number.
    std::size_t check(const machine& m) const {
        for (int number = 0; number < count_; ++number) {
            INFO(m.dir / name_of(number));
            REQUIRE((text_of(m.dir / name_of(number)) == content_of(name_of(number), number)));
        }
        return static_cast<std::size_t>(count_);
    }

private:
    std::string name_of(int number) const { return name_stem + tag_ + std::to_string(number); }
    void write() {
        for (; !ending_; ++count_) {
            std::ofstream(dir_ / name_of(count_)) << content_of(name_of(count_), count_);
            pause(milliseconds(25));
        }
    }

    fs::path dir_;
    std::string tag_;
    std::atomic<int> count_ = 0;
    std::atomic<bool> ending_ = false;
    std::thread thread_;
};

}  // namespace

TEST_CASE("the traffic of an open cluster shows names and contents") {
    if (!network::is_possible(scratch())) return report_skip("network name spaces cannot be made here");
    three_hosts c;
    for (const std::size_t n : {1u, 2u})
        c.at(n).start({"--id", std::to_string(n), "--listen", c.at(n).listen, "--insecure", "--peer",
                       std::to_string(3 - n) + "=" + c.at(3 - n).listen});
    c.one.write(name_stem, content_stem);
    c.one.ask({"barrier", "--all"});
    CHECK(mentions(c.two.ask({"status"}), "Links are open"));
    CHECK(mentions(c.traffic.end(), name_stem));
    CHECK(mentions(c.traffic.end(), content_stem));
}

TEST_CASE("three commands make an encrypted cluster that survives a lost disk and a killed node") {
    if (!network::is_possible(scratch())) return report_skip("network name spaces cannot be made here");
    three_hosts c;
    writer first(c.one.dir, "a");
    c.one.found();
    c.two.join(c.one.invitation());
    c.three.join(c.one.invitation());
    REQUIRE(c.one.shows("1 voter may fail"));
    writer second(c.three.dir, "b");
    REQUIRE(first.reaches(c.two));
    REQUIRE(second.reaches(c.two));

    c.two.node->end(SIGKILL);
    fs::remove_all(c.two.home);
    fs::create_directories(c.two.dir);
    REQUIRE(first.reaches(c.three));
    c.two.join(c.three.invitation({"--replace", "2"}));
    REQUIRE(c.one.shows("4   voter"));
    REQUIRE(within(seconds(60), [&] { return !mentions(c.three.ask({"members"}), "\n2   "); }));

    // Edits go on only if the replacement votes.
    first.end();
    c.one.barrier();
    c.one.node->end(SIGKILL);
    REQUIRE(second.reaches(c.two));
    second.end();
    c.three.barrier();
    for (const machine* m : {&c.two, &c.three}) CHECK(first.check(*m) + second.check(*m) == tree_of(m->dir).size());

    c.one.found();
    c.three.ask({"barrier", "--all"});
    CHECK((tree_of(c.one.dir) == tree_of(c.three.dir)));

    std::size_t file_bytes = 0;
    for (const auto& item : tree_of(c.one.dir)) file_bytes += item.second.size();
    const std::string& packets = c.traffic.end();
    CHECK(packets.size() > 2 * file_bytes);
    CHECK(packets.size() < capture::bytes_max);
    CHECK_FALSE(mentions(packets, name_stem));
    CHECK_FALSE(mentions(packets, content_stem));
}
