#include "json.hpp"

#include "exact_json.hpp"

#include <boost/algorithm/hex.hpp>
#include <boost/locale/encoding_utf.hpp>

#include <algorithm>
#include <cmath>
#include <iterator>
#include <stdexcept>

namespace sql {
namespace {

namespace json = boost::json;

[[noreturn]] void expected(std::string_view field, std::string_view what) {
    throw std::invalid_argument('"' + std::string(field) + "\" must be " + std::string(what));
}

void check_fields(const json::object& given, std::initializer_list<std::string_view> known) {
    for (const auto& field : given)
        if (!std::ranges::contains(known, std::string_view(field.key())))
            throw std::invalid_argument("unknown field \"" + std::string(field.key()) + '"');
}

const json::array& array_in(const json::object& from, std::string_view field) {
    const json::value* found = from.if_contains(field);
    if (found == nullptr || !found->is_array()) expected(field, "an array");
    return found->get_array();
}

blob to_blob(const json::object& from) try {
    check_fields(from, {"blob"});
    blob bytes;
    boost::algorithm::unhex(text_in(from, "blob"), std::back_inserter(bytes));
    return bytes;
} catch (const boost::algorithm::hex_decode_error&) {
    expected("blob", "pairs of hexadecimal digits");
}

value to_value(const json::value& from) {
    switch (from.kind()) {
        case json::kind::null: return null();
        case json::kind::bool_: return std::int64_t{from.get_bool()};
        case json::kind::int64: return from.get_int64();
        case json::kind::double_: return from.get_double();
        case json::kind::string: return std::string(from.get_string());
        case json::kind::object: return to_blob(from.get_object());
        default: expected("parameters", "nulls, signed numbers of 64 bits, strings or blobs");
    }
}

struct value_writer {
    json::value operator()(null) const { return nullptr; }
    json::value operator()(std::int64_t number) const { return number; }
    json::value operator()(double number) const {
        if (std::isinf(number)) return number > 0 ? "Inf" : "-Inf";
        return number;
    }
    json::value operator()(const std::string& text) const {
        if (valid_utf8(text) != text) return (*this)(blob(text.begin(), text.end()));
        return json::string(text);
    }
    json::value operator()(const blob& bytes) const {
        std::string digits;
        boost::algorithm::hex_lower(bytes, std::back_inserter(digits));
        return json::object{{"blob", digits}};
    }
};

}  // namespace

json::object parse_object(std::string_view text, std::initializer_list<std::string_view> known) {
    boost::system::error_code error;
    json::value parsed = parse_exactly(text, error);
    if (error) throw std::invalid_argument("the body is not JSON: " + error.message());
    if (!parsed.is_object()) throw std::invalid_argument("the body must be a JSON object");
    check_fields(parsed.get_object(), known);
    return std::move(parsed.get_object());
}

std::uint64_t number_in(const json::object& from, std::string_view field) {
    const json::value* found = from.if_contains(field);
    if (found == nullptr || !found->is_int64() || found->get_int64() < 1) expected(field, "an integer above 0");
    return static_cast<std::uint64_t>(found->get_int64());
}

std::string text_in(const json::object& from, std::string_view field) {
    const json::value* found = from.if_contains(field);
    if (found == nullptr || !found->is_string()) expected(field, "a string");
    return std::string(found->get_string());
}

statement to_statement(const json::object& from) {
    check_fields(from, {"sql", "parameters"});
    statement s{text_in(from, "sql")};
    if (from.contains("parameters"))
        for (const json::value& parameter : array_in(from, "parameters")) s.parameters.push_back(to_value(parameter));
    return s;
}

std::vector<statement> statements_in(const json::object& from, std::string_view field) {
    std::vector<statement> statements;
    for (const json::value& item : array_in(from, field)) {
        if (item.is_string()) statements.push_back({std::string(item.get_string())});
        else if (item.is_object()) statements.push_back(to_statement(item.get_object()));
        else expected(field, "an array of strings and objects");
    }
    return statements;
}

json::object to_json(const result& r) {
    json::array columns, rows;
    for (const std::string& name : r.columns) columns.emplace_back(valid_utf8(name));
    for (const row& values : r.rows) {
        json::array& cells = rows.emplace_back(json::array()).get_array();
        for (const value& v : values) cells.push_back(std::visit(value_writer(), v));
    }
    json::object written;
    written["columns"] = std::move(columns);
    written["rows"] = std::move(rows);
    written["changes"] = r.changes;
    written["last_insert_id"] = r.last_insert_id;
    return written;
}

std::string valid_utf8(const std::string& text) { return boost::locale::conv::utf_to_utf<char>(text); }

}  // namespace sql
