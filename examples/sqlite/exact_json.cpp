#include "exact_json.hpp"

#include <boost/json/basic_parser_impl.hpp>
#include <boost/json/value_stack.hpp>

#include <cstdint>
#include <cstdlib>
#include <string>

namespace sql {
namespace {

/// A handler of basic_parser. It must get the document in one piece, so that no number comes in parts.
struct exact_builder {
    using text = boost::json::string_view;
    using error = boost::system::error_code;
    static constexpr std::size_t max_array_size = boost::json::array::max_size();
    static constexpr std::size_t max_object_size = boost::json::object::max_size();
    static constexpr std::size_t max_string_size = boost::json::string::max_size();
    static constexpr std::size_t max_key_size = max_string_size;

    bool on_document_begin(error&) {
        values.reset();
        return true;
    }
    bool on_array_end(std::size_t size, error&) {
        values.push_array(size);
        return true;
    }
    bool on_object_end(std::size_t size, error&) {
        values.push_object(size);
        return true;
    }
    bool on_key_part(text part, std::size_t, error&) {
        values.push_chars(part);
        return true;
    }
    bool on_key(text rest, std::size_t, error&) {
        values.push_key(rest);
        return true;
    }
    bool on_string_part(text part, std::size_t, error&) {
        values.push_chars(part);
        return true;
    }
    bool on_string(text rest, std::size_t, error&) {
        values.push_string(rest);
        return true;
    }
    bool on_int64(std::int64_t number, text, error&) {
        values.push_int64(number);
        return true;
    }
    bool on_uint64(std::uint64_t number, text, error&) {
        values.push_uint64(number);
        return true;
    }
    bool on_double(double, text digits, error&) {
        values.push_double(std::strtod(std::string(digits).c_str(), nullptr));
        return true;
    }
    bool on_bool(bool truth, error&) {
        values.push_bool(truth);
        return true;
    }
    bool on_null(error&) {
        values.push_null();
        return true;
    }
    static bool on_document_end(error&) { return true; }
    static bool on_array_begin(error&) { return true; }
    static bool on_object_begin(error&) { return true; }
    static bool on_number_part(text, error&) { return true; }
    static bool on_comment_part(text, error&) { return true; }
    static bool on_comment(text, error&) { return true; }

    boost::json::value_stack values;
};

}  // namespace

boost::json::value parse_exactly(std::string_view text, boost::system::error_code& error) {
    boost::json::basic_parser<exact_builder> parser{boost::json::parse_options()};
    const std::size_t used = parser.write_some(/*more=*/false, text.data(), text.size(), error);
    if (!error && used != text.size()) error = boost::json::error::extra_data;
    if (error) return nullptr;
    return parser.handler().values.release();
}

}  // namespace sql
