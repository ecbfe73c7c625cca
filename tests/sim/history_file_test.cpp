// Tests that history files of other tools are parsed correctly and get the expected verdicts.
#include <tests/catch.hpp>

#include <sim/commands/history/history_file.hpp>

#include <filesystem>
#include <fstream>
#include <sstream>

using namespace lockstep;
using namespace lockstep::sim;
using testing::verdict;

namespace {

verdict judge(const std::string& text) {
    const parsed_history parsed = parse_history(text);
    INFO(text);
    REQUIRE(parsed.wrong == "");
    return check(parsed, {}).what;
}

std::string jepsen(std::initializer_list<const char*> lines) {
    std::string text;
    for (const std::string line : lines) text += "INFO  jepsen.util - " + line + "\n";
    return text;
}

std::string read_file(const std::filesystem::path& path) {
    std::ifstream file(path, std::ios::binary);
    std::ostringstream text;
    text << file.rdbuf();
    return text.str();
}

}  // namespace

TEST_CASE("a Jepsen log is parsed and checked") {
    CHECK(judge(jepsen({"0\t:invoke\t:read\tnil", "0\t:ok\t:read\tnil"})) == verdict::linearizable);
    CHECK(judge(jepsen({"0\t:invoke\t:read\tnil", "0\t:ok\t:read\t3"})) == verdict::violation);
    CHECK(judge(jepsen({"0\t:invoke\t:write\t3", "0\t:ok\t:write\t3", "1\t:invoke\t:cas\t[3 4]", "1\t:ok\t:cas\t[3 4]",
                        "0\t:invoke\t:read\tnil", "0\t:ok\t:read\t4"})) == verdict::linearizable);
    // A failed cas has compared its value. A timed-out write may have taken effect. A failed read is ignored.
    CHECK(judge(jepsen({"0\t:invoke\t:write\t3", "0\t:ok\t:write\t3", "1\t:invoke\t:cas\t[3 4]",
                        "1\t:fail\t:cas\t[3 4]"})) == verdict::violation);
    CHECK(judge(jepsen({"0\t:invoke\t:write\t3", "0\t:info\t:write\t:timed-out", "1\t:invoke\t:read\tnil",
                        "1\t:ok\t:read\t3"})) == verdict::linearizable);
    CHECK(judge(jepsen({"0\t:invoke\t:read\tnil", "0\t:fail\t:read\t:timed-out"})) == verdict::linearizable);
}

TEST_CASE("failed operations are removed from a history, in whatever order they ended") {
    // Client 2's read remains, and returns a value that no client wrote.
    CHECK(judge(jepsen({"0\t:invoke\t:write\t1", "1\t:invoke\t:write\t2", "2\t:invoke\t:read\tnil",
                        "1\t:fail\t:write\t2", "0\t:fail\t:write\t1", "2\t:ok\t:read\t3"})) == verdict::violation);
    const auto h = parse_history("{:process 1, :type :invoke, :f :put, :key \"a\", :value \"1\"}\n{:process 2, :type "
                                 ":invoke, :f :put, :key \"a\", :value \"2\"}\n"
                                 "{:process 3, :type :invoke, :f :put, :key \"a\", :value \"3\"}\n{:process 3, :type "
                                 ":fail, :f :put, :key \"a\", :value \"3\"}\n"
                                 "{:process 1, :type :fail, :f :put, :key \"a\", :value \"1\"}\n{:process 2, :type "
                                 ":ok, :f :put, :key \"a\", :value \"2\"}\n");
    REQUIRE(size(h) == 1);
    CHECK(describe(h, 0) == "client 2, lines 2 to 6: put \"a\" \"2\"");
}

TEST_CASE("an invalid history is refused with the line number") {
    CHECK(parse_history("").wrong == "neither a Jepsen log nor a list of operations");
    CHECK(parse_history("INFO  jepsen.util - 0\t:invoke\t:write\t1").wrong ==
          "no final newline: the file may be truncated. If it is complete, add a newline");
    CHECK(parse_history("hello\n").wrong == "neither a Jepsen log nor a list of operations");
    CHECK(parse_history(jepsen({"0\t:invoke\t:read\tnil", "0\t:invoke\t:read\tnil"})).wrong ==
          "line 2: client 0 invokes an operation while another is pending");
    CHECK(parse_history(jepsen({"0\t:ok\t:read\t1"})).wrong ==
          "line 1: client 0 completes an operation that it did not invoke");
    for (const char* other :
         {"0\t:ok\t:read\t5", "0\t:ok\t:write\t4", "0\t:fail\t:cas\t[4 5]", "0\t:info\t:read\t:timed-out"})
        CHECK(parse_history(jepsen({"0\t:invoke\t:write\t5", other})).wrong ==
              "line 2: client 0 completes a different operation than it invoked");
    CHECK(parse_history(jepsen({"0\t:invoke\t:cas\t[1 2]", "0\t:ok\t:cas\t[1 3]"})).wrong ==
          "line 2: client 0 completes a different operation than it invoked");
    CHECK(parse_history(jepsen({"0\t:invoke\t:pop\t1"})).wrong == "line 1: \":pop\" is not a register operation");
    CHECK(parse_history(jepsen({"0\t:invoke\t:write\tx"})).wrong == "line 1: \"x\" is not a number");
    CHECK(parse_history(jepsen({"0\t:invoke\t:cas\t[1,2]"})).wrong == "line 1: \"[1,2]\" is not a pair of numbers");
    CHECK(parse_history("{:process 1, :type :invoke, :f :get, :key \"a\", :value nil}\n{:process 1}\n").wrong ==
          "line 2: not a valid operation");
    CHECK(parse_history(jepsen({"0\t:invoke\t:read\tnil"}) +
                        "{:process 1, :type :invoke, :f :get, :key \"a\", :value nil}\n")
              .wrong == "line 2: the file mixes two history formats");
    CHECK(parse_history("{:process 1, :type :invoke, :f :pop, :key \"a\", :value nil}\n").wrong ==
          "line 1: \":pop\" is not :get, :put or :append");
}

TEST_CASE("describe formats an operation with its client and lines") {
    const auto h = parse_history("{:process 1, :type :invoke, :f :append, :key \"a\", :value \"x\"}\n{:process 1, "
                                 ":type :ok, :f :append, :key \"a\", :value \"x\"}\n"
                                 "{:process 2, :type :invoke, :f :get, :key \"a\", :value nil}\n{:process 2, :type "
                                 ":ok, :f :get, :key \"a\", :value \"x\"}\n");
    CHECK(size(h) == 2);
    CHECK(describe(h, 0) == "client 1, lines 1 to 2: append to \"a\" \"x\"");
    CHECK(describe(h, 1) == "client 2, lines 3 to 4: get \"a\": \"x\"");
    CHECK(check(h, {}).what == verdict::linearizable);
}

TEST_CASE("every history of Porcupine's collection gets its expected verdict") {
    const auto conformance = conformance_directory();
    if (!conformance) return;
    const std::filesystem::path top = std::filesystem::path(*conformance) / "porcupine";
    std::size_t judged = 0;
    for (const auto& item : std::filesystem::directory_iterator(top / "kv")) {
        const std::string name = item.path().stem().string();
        if (item.path().extension() != ".txt") continue;
        INFO(name);
        REQUIRE((name.ends_with("-ok") || name.ends_with("-bad")));
        CHECK(judge(read_file(item.path())) == (name.ends_with("-ok") ? verdict::linearizable : verdict::violation));
        ++judged;
    }
    std::istringstream expected(read_file(top / "jepsen" / "expected.txt"));
    std::string number, answer;
    while (expected >> number >> answer) {
        const auto file = top / "jepsen" /
                          ("etcd_" + std::string(3 - std::min<std::size_t>(3, number.size()), '0') + number + ".log");
        INFO(file.string());
        REQUIRE(std::filesystem::exists(file));
        CHECK(judge(read_file(file)) == (answer == "true" ? verdict::linearizable : verdict::violation));
        ++judged;
    }
    CHECK(judged > 50);
}
