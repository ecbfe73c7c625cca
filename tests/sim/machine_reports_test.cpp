// Tests what check_machine tells its user: warnings, the user's own checks, and failures shrunk to a few commands.
#include <tests/catch.hpp>

#include <sim/check_machine.hpp>
#include <sim/commands/foreign_scenario.hpp>
#include <sim/commands/trace_reader.hpp>

#include <cereal/types/optional.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/unordered_map.hpp>
#include <cereal/types/variant.hpp>

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>

namespace machine_reports_test {

using namespace lockstep;
using namespace lockstep::sim;

enum class defect {
    none,
    forgets_guest,
    forgets_number,
    takes_old_key,
    takes_any_key,
    aborts,
    keeps_timer,
    slow_timer
};
defect planted = defect::none;

/// A room gets a number when it is booked, and a new key at each renewal. It is free again after a minute.
struct hotel {
    struct book {
        std::optional<std::string> guest;
        void serialize(auto& ar) { ar(guest); }
    };
    struct renew {
        std::uint64_t room = 0, key = 0;
        void serialize(auto& ar) { ar(room, key); }
    };
    enum class refusal { full, wrong_key };
    using command = std::variant<book, renew>;
    using answer = std::variant<refusal, renew>;

    struct room {
        std::string guest;
        std::uint64_t key = 0, old_key = 0, renewals = 0;
        cluster_time end;
        void serialize(auto& ar) {
            ar(key, old_key, renewals, end);
            if (planted != defect::forgets_guest) ar(guest);
        }
    };
    std::unordered_map<std::uint64_t, room> rooms;
    std::uint64_t booked = 0;

    answer apply(const command& c, const apply_context& at) {
        if (const book* const wish = std::get_if<book>(&c)) {
            if (rooms.size() == 12 && planted != defect::takes_any_key) return refusal::full;
            rooms[++booked] = {wish->guest.value_or(""), at.index.value, 0, 0, at.now + std::chrono::minutes(1)};
            return renew{booked, at.index.value};
        }
        const auto [number, key] = std::get<renew>(c);
        if (!rooms.contains(number)) return refusal::wrong_key;
        room& r = rooms.at(number);
        const bool slips = planted == defect::takes_any_key || (planted == defect::takes_old_key && key == r.old_key);
        if (key != r.key && !slips) return refusal::wrong_key;
        if (planted == defect::aborts && r.renewals == 2) std::abort();
        ++r.renewals;
        r.old_key = std::exchange(r.key, at.index.value);
        return renew{number, r.key};
    }
    std::optional<cluster_time> next_due() const {
        std::optional<cluster_time> first;
        for (const auto& [number, r] : rooms) first = std::min(first.value_or(r.end), r.end);
        return first;
    }
    void on_time(const apply_context& at) {
        if (planted == defect::slow_timer) rooms.erase(booked - rooms.size() + 1);
        else if (planted != defect::keeps_timer)
            std::erase_if(rooms, [&](const auto& r) { return r.second.end <= at.now; });
    }
    void serialize(auto& ar) {
        ar(rooms);
        if (planted != defect::forgets_number) ar(booked);
    }
};

machine_test<hotel> hotel_test(defect which) {
    planted = which;
    machine_test<hotel> test{.seeds = 1};
    test.draw_from = [](random_generator& r, const hotel&, const std::deque<hotel::answer>& recent) -> hotel::command {
        if (!recent.empty() && !r.one_in(3))
            if (const auto* const key = std::get_if<hotel::renew>(&recent[r.below(recent.size())])) return *key;
        return hotel::book{"ann"};
    };
    test.check_step = [](const hotel& before, const hotel::command& c, const hotel::answer& a, const hotel& after) {
        const auto* const renewal = std::get_if<hotel::renew>(&c);
        if (!renewal || a.index() == 0) return "";
        if (after.rooms.at(renewal->room).key != std::get<hotel::renew>(a).key) return "the new key is not kept";
        return before.rooms.at(renewal->room).key == renewal->key ? "" : "an old key fits";
    };
    return test;
}

void has_parts(const std::string& text, std::initializer_list<const char*> parts) {
    INFO(text);
    for (const char* part : parts) CHECK(text.find(part) != std::string::npos);
}
scenario scenario_with(const std::string& lines) {
    const parsed_scenario parsed = parse_scenario("scenario 1\nworkload machine\n" + lines);
    REQUIRE(parsed.wrong == "");
    return parsed.what;
}

class closed_counter {
public:
    using command = bool;
    using answer = std::uint64_t;
    answer apply(command) { return ++count_; }
    std::uint64_t count() const { return count_; }
    std::uint64_t digest() { return count_; }
    void serialize(auto& ar) { ar(count_); }

private:
    std::uint64_t count_ = 0;
};

struct shared_sum {
    using command = int;
    using answer = int;
    std::shared_ptr<int> sum = std::make_shared<int>();
    answer apply(command amount) const { return *sum += amount; }
    void serialize(auto& ar) { ar(*sum); }
};

TEST_CASE("a copy that shares its data is found without a cluster") {
    const machine_test<shared_sum> test{.draw = [](random_generator&) { return 5; }};
    has_parts(check_machine(test, scenario_with("alone 3")).text, {"command 1 {5} changes a snapshot", "shares data"});
}

TEST_CASE("a correct machine gets no warning, and its report counts the kinds of answer") {
    const machine_report report = check_machine(hotel_test(defect::none));
    has_parts(report.text, {"1 seed passed\n", "answers to renew: ", " refusal::wrong_key"});
    CHECK(report.warnings.empty());
    CHECK(report.counts.answers.at("renew").at("renew") > 50);
}

TEST_CASE("draw_from sees the last 64 answers, oldest first") {
    bool is_right = true;
    machine_test<closed_counter> test;
    test.draw_from = [&](random_generator&, const closed_counter& m, const std::deque<std::uint64_t>& recent) {
        is_right = is_right && recent.size() == std::min<std::uint64_t>(m.count(), 64) &&
                   std::ranges::is_sorted(recent) && (recent.empty() || recent.back() == m.count());
        return true;
    };
    CHECK(check_machine(test, scenario_with("alone 200")).passed);
    CHECK(is_right);
}

TEST_CASE("a lost field that no answer shows gives a warning, and fails a test that reads it") {
    machine_test<hotel> test = hotel_test(defect::forgets_guest);
    const machine_report report = check_machine(test, scenario_with("alone 300"));
    CHECK(report.passed);
    REQUIRE(report.warnings.size() == 1);
    has_parts(report.text, {"passed, with 1 warning: a field differs", "field 1 of room", R"("" instead of "ann")"});

    test.read = [](const hotel& h, random_generator& r) {
        const auto found = h.rooms.find(h.booked - r.below(2));
        return found == h.rooms.end() ? "" : found->second.guest;
    };
    has_parts(
        check_machine(test, scenario_with("alone 300")).text,
        {R"(`read` returns "" instead of "ann")", "leaves out a field", "Shrunk to 1 command,", "save a snapshot"});
    planted = defect::none;
    CHECK(check_machine(test, scenario_with("alone 300")).text == "seed 0 passed");
}

TEST_CASE("private fields and a digest without const give warnings") {
    const machine_test<closed_counter> test{.draw = [](random_generator&) { return true; }};
    has_parts(check_machine(test, scenario_with("alone 9")).text,
              {"with 2 warnings", "`digest` is ignored", "cannot see the fields within closed_counter"});
}

TEST_CASE("a timer that stays due gives a warning, unlike timers that are handled one by one") {
    const scenario alone = scenario_with("alone 1000");
    has_parts(check_machine(hotel_test(defect::keeps_timer), alone).text, {"passed, with", "a timer stays due"});
    CHECK(check_machine(hotel_test(defect::slow_timer), alone).text == "seed 0 passed");
}

TEST_CASE("a failure shrinks to its commands, although their ids change, and its scenario needs no draw") {
    machine_test<hotel> test = hotel_test(defect::takes_old_key);
    test.first_seed = GENERATE(0U, 1U, 2U);
    const machine_report report = check_machine(test);
    has_parts(report.text, {"`check_step` is false after command 3 renew{1, ", ": an old key fits",
                            "Shrunk to 3 commands", R"(1. book{"ann"} -> renew{1, )"});
    CHECK(parse_trace(report.trace).wrong == "");
    has_parts(report.trace, {"an old key fits", "3. renew{1, "});

    const scenario saved = parse_scenario(to_text(report.scenario)).what;
    test.draw_from = [](auto&&...) { return hotel::book(); };
    CHECK(check_machine(test, saved).text == report.text);
    CHECK(check_machine(hotel_test(defect::none), saved).passed);
    has_parts(commands::why_foreign(saved), {R"(for the state machine "hotel")"});
}

TEST_CASE("a failure shrinks, although it outlives the command that has granted its stale key") {
    machine_test<hotel> test = hotel_test(defect::takes_any_key);
    test.first_seed = GENERATE(0U, 1U, 2U);
    test.draw_from = [draw = test.draw_from](random_generator& r, const hotel& h, const auto& recent) {
        return r.one_in(8) ? draw(r, h, recent) : hotel::book{"ann"};
    };
    const std::string text = check_machine(test).text, lead = "Shrunk to ";
    INFO(text);
    REQUIRE(text.find(lead) != std::string::npos);
    CHECK(std::stoi(text.substr(text.find(lead) + lead.size())) <= 12);
}

TEST_CASE("a due timer runs before a later command, even if the steps omit it") {
    machine_test<hotel> test = hotel_test(defect::none);
    test.holds = [](const hotel& h) { return h.booked == h.rooms.size(); };
    has_parts(
        check_machine(test, scenario_with("step apply 1 0 1 x0000000001\nstep apply 9 61000000000 1 x0000000001")).text,
        {"book{nullopt}", "on_time()  (index 8, at 61000 ms)"});
}

TEST_CASE("a step that is malformed, or of another machine, is refused") {
    for (const std::string line : {"step", "step load 1", "step time 1", "step apply 1 0 1 x0", "step apply 1 0 1 xzz",
                                   "step time 1 9223372036854775807", "step load\nalone 5"})
        has_parts(parse_scenario("scenario 1\nworkload machine\n" + line).wrong, {"line 3: step: "});
    has_parts(check_machine(hotel_test(defect::none), scenario_with("step apply 1 0 1 x00")).text,
              {"step 1 of the scenario is not a command of this machine"});
}

TEST_CASE("an assertion of a test framework is not repeated for shrinking") {
    struct framework_failure {};
    int failures = 0;
    machine_test<hotel> test = hotel_test(defect::none);
    test.holds = [&failures](const hotel& h) {
        if (h.booked < 3) return true;
        ++failures;
        throw framework_failure();
    };
    has_parts(check_machine(test).text, {"the reason as a string"});
    CHECK(failures <= 2);
}

TEST_CASE("an abort ends the process after a report with the seed and the few commands") {
    int ends[2];
    REQUIRE(::pipe(ends) == 0);
    const pid_t child = ::fork();
    if (child == 0) {
        const rlimit no_core{};
        ::setrlimit(RLIMIT_CORE, &no_core);
        std::signal(SIGABRT, SIG_DFL);
        ::dup2(ends[1], STDERR_FILENO);
        machine_test<hotel> test = hotel_test(defect::aborts);
        test.first_seed = 7;
        check_machine(test);
        ::_exit(0);
    }
    ::close(ends[1]);
    std::string said;
    for (char c = 0; ::read(ends[0], &c, 1) == 1;) said += c;
    ::close(ends[0]);
    int status = 0;
    ::waitpid(child, &status, 0);
    CHECK((WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT));
    has_parts(said, {"seed 7: the machine or a check crashes at command ", "Shrunk to 4 commands", "4. renew{1, "});
}

TEST_CASE("lockstep-sim refuses the scenario of a service, but no scenario of its own") {
    const auto is_refused = [](const std::string& text) {
        return !commands::why_foreign(parse_scenario(text).what).empty();
    };
    CHECK(is_refused("scenario 1\nworkload service\n"));
    CHECK_FALSE(is_refused("scenario 1\nworkload machine\nseed 3\nnodes 1\nfaulty 2s\ncalm 120s\n"));
    CHECK_FALSE(is_refused(to_text(draw_machine_scenario(3))));
}

}  // namespace machine_reports_test
