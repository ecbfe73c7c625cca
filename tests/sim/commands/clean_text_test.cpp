// Tests that scenarios, histories and traces parse the same with different encodings, line endings and whitespace.
#include <tests/catch.hpp>

#include <sim/commands/clean_text.hpp>
#include <sim/commands/history/history_file.hpp>
#include <sim/commands/trace_reader.hpp>
#include <sim/core/scenario.hpp>

#include <string>
#include <vector>

using namespace lockstep;
using namespace lockstep::sim;
using commands::clean_text;
using commands::with_missing_end;

namespace {

std::string replaced(std::string text, const std::string& what, const std::string& by) {
    for (auto at = text.find(what); at != text.npos; at = text.find(what, at + by.size()))
        text.replace(at, what.size(), by);
    return text;
}

std::string utf16(const std::string& ascii, bool little, bool mark) {
    std::string out = !mark ? "" : little ? "\xff\xfe" : "\xfe\xff";
    for (const char c : ascii) out += little ? std::string{c, '\0'} : std::string{'\0', c};
    return out;
}

/// Variants of `text` with other encodings, line endings and whitespace.
std::vector<std::string> saved_otherwise(const std::string& text) {
    return {"\xef\xbb\xbf" + text,         text + " \t",
            utf16(text, true, true),       utf16(text, false, true),
            utf16(text, true, false),      utf16(text, false, false),
            replaced(text, "\n", "\r\n"),  replaced(text, "\n", "\r"),
            replaced(text, "\n", " \t\n"), replaced(text, "\n", "\n\n"),
            "\r\n" + text + "\r\n  \r\n",  utf16(replaced(text, "\n", "\r\n"), true, true)};
}

std::string clean(std::string text) {
    REQUIRE(clean_text(text) == "");
    return text;
}

}  // namespace

TEST_CASE("a scenario parses the same regardless of encoding and whitespace") {
    const std::string text =
        "scenario 1\nseed 7\nnodes 3   # three\nset barrier-pause 500ms\nat 2s crash 1 process down 500ms\n";
    const std::string expected = to_text(parse_scenario(text).what);
    REQUIRE(parse_scenario(text).wrong == "");
    auto all = saved_otherwise(text);
    for (const char* blank : {"\t", "\xc2\xa0"}) all.push_back(replaced(text, " ", blank));
    for (const std::string& other : all) {
        const parsed_scenario parsed = parse_scenario(clean(other));
        CHECK(parsed.wrong == "");
        CHECK(to_text(parsed.what) == expected);
    }
}

TEST_CASE("a history has the same verdict regardless of encoding and whitespace") {
    const std::string log = "INFO  jepsen.util - 0\t:invoke\t:write\t3\nINFO  jepsen.util - 0\t:ok\t:write\t3\n"
                            "INFO  jepsen.util - 1\t:invoke\t:cas\t[3 4]\nINFO  jepsen.util - 1\t:ok\t:cas\t[3 4]\n"
                            "INFO  jepsen.util - 0\t:invoke\t:read\tnil\nINFO  jepsen.util - 0\t:ok\t:read\t3\n";
    const std::string texts = "{:process 1, :type :invoke, :f :put, :key \"a\", :value \"1  \t2\"}\n{:process 1, :type "
                              ":ok, :f :put, :key \"a\", :value \"1  \t2\"}\n"
                              "{:process 1, :type :invoke, :f :get, :key \"a\", :value nil}\n{:process 1, :type :ok, "
                              ":f :get, :key \"a\", :value \"1 2\"}\n";
    const std::string fields = replaced(replaced(texts, ", ", ",\t"), ":process ", ":process  ");
    for (const std::string& text : {log, texts}) {
        auto all = saved_otherwise(text);
        all.push_back(replaced(text, " ", "\xc2\xa0"));
        all.push_back(text == log ? replaced(log, "\t", " ") : fields);
        if (text == log) all.push_back(replaced(log, " ", "\t"));
        for (const std::string& other : all) {
            const parsed_history parsed = parse_history(clean(other));
            CHECK(parsed.wrong == "");
            CHECK(size(parsed) == (text == log ? 3 : 2));
            CHECK(check(parsed, {}).what == testing::verdict::violation);
        }
    }
}

TEST_CASE("a trace parses the same regardless of encoding and whitespace") {
    const std::string text = "{\"lockstep-trace\":1,\"events\":1}\n{\"id\":1,\"t\":5,\"lane\":\"node1\",\"kind\":"
                             "\"start\",\"text\":\"a  b\",\"parents\":[]}\n";
    for (const std::string& other : saved_otherwise(text)) {
        const parsed_trace parsed = parse_trace(clean(other));
        CHECK(parsed.wrong == "");
        REQUIRE(parsed.events.size() == 1);
        CHECK(parsed.events[0].text == "a  b");
    }
}

TEST_CASE("non-ASCII characters are preserved, and invalid UTF-16 is refused") {
    CHECK(clean(std::string("\xff\xfe#\0 \0\xe4\0=\xd8\0\xde\n\0", 14)) == "# \xc3\xa4\xf0\x9f\x98\x80\n");
    std::string cut = utf16("scenario 1\n", true, true);
    cut.pop_back();
    CHECK(clean_text(cut) == "is UTF-16 that was cut off in the middle of a character");
    std::string alone("\xff\xfe\0\xd8#\0", 6);
    CHECK(clean_text(alone) == "begins as UTF-16, but is not valid UTF-16");
}

TEST_CASE("a file with only whitespace or a byte order mark counts as empty") {
    for (std::string text : {"", "\n \n", "\xef\xbb\xbf"}) CHECK(clean_text(text) == "is empty");
}

TEST_CASE("an error in an unterminated last line says that the file may be truncated") {
    const std::string text = "scenario 1\nnodes 3\nat 2s cra";
    CHECK(
        with_missing_end(parse_scenario(text).wrong, text).ends_with(" (no final newline: the file may be truncated)"));
    CHECK(with_missing_end("line 2: bad", text) == "line 2: bad");
    CHECK(with_missing_end("line 3: bad", text + "\n") == "line 3: bad");
    CHECK(with_missing_end("", text).empty());

    const std::string whole = "{:process 1, :type :invoke, :f :get, :key \"a\", :value nil}";
    CHECK(parse_history(whole).wrong == "");
    CHECK(parse_history("INFO  jepsen.util - 0\t:invoke\t:read\tnil").wrong == "");
    CHECK_FALSE(parse_history("INFO  jepsen.util - 0\t:invoke\t:read\tnil\nINFO  jepsen.u").wrong.empty());
}
