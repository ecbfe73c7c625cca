// One machine as its user sees it: a home for default states, a directory, an address, and the node that runs there.
#pragma once

#include <tests/program/cluster.hpp>

namespace program_test {

inline bool mentions(const std::string& text, const std::string& part) { return text.find(part) != std::string::npos; }

/// A wildcard address. Its port must be free on every address, so it avoids those of free_address() and of the kernel.
inline std::string wildcard_address() { return "0.0.0.0:" + std::to_string(20'000 + ::getpid() % 10'000); }

struct machine {
    explicit machine(const scratch& s, const std::string& name = "machine")
        : host(s), home(std::filesystem::canonical(s.make(name))), dir(home / "shared") {
        std::filesystem::create_directory(dir);
    }

    /// Starts the program in the directory `from`, or in the home.
    std::unique_ptr<process> spawn(const arguments& given, const std::filesystem::path& from = {}) const {
        arguments all = wrapper;
        all.insert(all.end(), {"env", "-C", from.empty() ? home : from, "XDG_STATE_HOME=" + (home / "state").string()});
        return std::make_unique<process>(host, given, all, program);
    }
    outcome command(const arguments& given, const std::filesystem::path& from = {}) const {
        return spawn(given, from)->wait(seconds(100));
    }
    /// Runs a command inside the directory, and requires that it succeeds. Returns its standard output.
    std::string ask(const arguments& given) const {
        const outcome got = command(given, dir);
        INFO(given.front() << ": " << got.err << (node ? node->said() : ""));
        REQUIRE(got.code == 0);
        return got.out;
    }

    /// Runs `lockstep run DIR` with these options, and waits until the node serves.
    void start(arguments options = {}) {
        options.insert(options.begin(), {"run", dir});
        node = spawn(options);
        within(seconds(60), [&] { return node->has_ended() || mentions(node->said(), "serving "); });
        if (node->has_ended()) FAIL(node->wait().err);
        REQUIRE(mentions(node->said(), "serving "));
    }
    void stop() {
        const outcome ended = node->end(SIGTERM);
        INFO(ended.err);
        REQUIRE(ended.code == 0);
    }

    /// The last word of the command that `invite` prints.
    std::string invitation(arguments options = {}) const {
        options.insert(options.begin(), "invite");
        const std::string line = ask(options);
        const auto begin = line.rfind(' ') + 1;
        return line.substr(begin, line.size() - begin - 1);
    }
    void found() { start({"--listen", listen}); }
    void join(const std::string& invited) { start({"--listen", listen, "--join", invited}); }
    void merge(const std::string& invited) { start({"--listen", listen, "--join", invited, "--merge"}); }

    void barrier() const { ask({"barrier", "--timeout", barrier_timeout}); }
    void barrier_for_all() const { ask({"barrier", "--all", "--timeout", barrier_timeout}); }
    /// Waits until the output of `members` mentions `part`.
    bool shows(const std::string& part) const {
        return within(seconds(60), [&] { return mentions(command({"members", dir}).out, part); });
    }
    void write(const std::string& name, const std::string& text) const { std::ofstream(dir / name) << text; }

    /// The states in the default place.
    std::vector<std::filesystem::path> states() const {
        std::error_code none;
        return {std::filesystem::directory_iterator(home / "state/lockstep", none), {}};
    }

    const scratch& host;
    std::filesystem::path home;
    std::filesystem::path dir;
    std::string listen = free_address();
    arguments wrapper;
    std::string program = LOCKSTEP_PROGRAM;
    std::unique_ptr<process> node;
};

/// A cluster with keys. Machine N runs node N.
struct three_machines {
    explicit three_machines(const std::string& program = LOCKSTEP_PROGRAM) {
        one.program = two.program = three.program = program;
        one.found();
        two.join(one.invitation());
        three.join(two.invitation());
        for (const machine* m : {&one, &two, &three}) REQUIRE(m->shows("1 voter may fail"));
    }

    scratch s;
    machine one{s, "one"}, two{s, "two"}, three{s, "three"};
};

}  // namespace program_test
