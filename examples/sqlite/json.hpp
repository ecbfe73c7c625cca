// Statements and results as JSON. README.md shows the format.
#pragma once

#include "statement.hpp"

#include <boost/json.hpp>

#include <initializer_list>
#include <string_view>

namespace sql {

// These functions throw std::invalid_argument with a message for the client.

/// Refuses other fields than `known`, so that a misspelt one is not ignored.
boost::json::object parse_object(std::string_view text, std::initializer_list<std::string_view> known);
std::uint64_t number_in(const boost::json::object& from, std::string_view field);
std::string text_in(const boost::json::object& from, std::string_view field);
statement to_statement(const boost::json::object& from);
std::vector<statement> statements_in(const boost::json::object& from, std::string_view field);

boost::json::object to_json(const result& r);
/// Leaves out the bytes that are not UTF-8, which JSON cannot hold.
std::string valid_utf8(const std::string& text);

}  // namespace sql
