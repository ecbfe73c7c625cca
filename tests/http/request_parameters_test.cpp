// Tests how the parameters of an admin request are read from its query and its body.
#include <lockstep/admin/request_parameters.hpp>

#include <tests/catch.hpp>

#include <optional>
#include <string>

namespace request_parameters_test {

using lockstep::detail::request_parameters;

namespace {

std::optional<request_parameters> parameters_of(const std::string& query, const std::string& body) {
    request_parameters given;
    if (!given.read(query, body, {"timeout_ms", "node", "all", "address", "path"})) return std::nullopt;
    return given;
}

request_parameters accepted(const std::string& body, const std::string& query = "") {
    INFO(query << ' ' << body);
    const auto given = parameters_of(query, body);
    REQUIRE(given.has_value());
    return given.value_or(request_parameters{});
}

}  // namespace

TEST_CASE("a string in a JSON body may have commas, quotes and escapes") {
    const auto check_path = [](const std::string& json, const std::string& expected) {
        const request_parameters given = accepted("{\"path\":\"" + json + "\",\"node\":2}");
        CHECK(given.path == expected);
        CHECK(given.node == 2);
        CHECK_FALSE(given.all);
    };
    for (const char* plain : {"a,all:true", "a&all=true", " {a} ", "100%41+", "caf\xe9"}) check_path(plain, plain);
    check_path("\\\"a\\\",\\\"all\\\":true", "\"a\",\"all\":true");
    check_path("a\\\\b\\/c\\n", "a\\b/c\n");
    check_path("caf\\u00e9", "caf\xc3\xa9");
    CHECK(accepted("{\"n\\u006fde\":3}").node == 3);
}

TEST_CASE("a body may have a byte order mark and white space") {
    CHECK(accepted("\xef\xbb\xbf{\"node\":4}").node == 4);
    CHECK(accepted("\r\n {\n\t\"node\" : 4\n}\r\n").node == 4);
    CHECK(accepted(" \n").timeout_ms == request_parameters{}.timeout_ms);
}

TEST_CASE("a body that is not one flat JSON object is refused") {
    for (const char* body : {R"({"node":{"node":1}})", R"({"node":[1]})", R"({{"node":1}})", R"([{"node":1}])",
                             R"({"node":1)", R"("node":1)", R"({node:1})", R"({"node":1,})", R"({"node":1}})",
                             R"({"node":1},"all":true)", R"({"node":1} x)", R"({"node":1}{"node":2})"}) {
        INFO(body);
        CHECK_FALSE(parameters_of("", body));
    }
    CHECK_FALSE(parameters_of("", R"({"node":)" + std::string(60'000, '[')));
}

TEST_CASE("an unknown parameter or a value of the wrong kind is refused") {
    for (const char* body : {R"({"force":true})", R"({"node":-1})", R"({"node":1.5})", R"({"node":null})",
                             R"({"node":18446744073709551616})", R"({"all":2})", R"({"path":5})", R"({"address":null})",
                             R"({"address":"%zz"})"}) {
        INFO(body);
        CHECK_FALSE(parameters_of("", body));
    }
}

TEST_CASE("a JSON body may spell values as a query does") {
    const request_parameters given = accepted(R"({"node":"18446744073709551615","all":1,"address":"%5B::1%5D:80"})");
    CHECK(given.node == UINT64_MAX);
    CHECK(given.all);
    CHECK(given.address == "[::1]:80");
    CHECK(accepted("node=5&all=true\n").node == 5);
}

TEST_CASE("the last of repeated parameters counts, and the query comes after the body") {
    CHECK(accepted(R"({"node":1,"node":2})").node == 2);
    CHECK(accepted("", "node=1&node=2").node == 2);
    const request_parameters given = accepted(R"({"node":1,"path":"a"})", "node=2");
    CHECK(given.node == 2);
    CHECK(given.path == "a");
}

TEST_CASE("a query is split only at ampersands, and its path may be any bytes") {
    CHECK(accepted("", "path={a},all:true").path == "{a},all:true");
    CHECK(accepted("", "path=caf%E9+%26").path == "caf\xe9 &");
}

}  // namespace request_parameters_test
