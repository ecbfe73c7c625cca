// Reads the parameters of an admin request from a query or a JSON body. API: docs/http_api.md.
#pragma once

#include <lockstep/admin/url_text.hpp>
#include <lockstep/base/errc.hpp>
#include <lockstep/base/parse_number.hpp>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::detail {

struct request_parameters {
    using names = std::initializer_list<std::string_view>;

    static constexpr std::size_t json_depth_max = 1;  ///< no parameter is an array or an object
    static constexpr std::uint64_t timeout_ms_max = 24 * 3600 * 1000ull;

    std::uint64_t timeout_ms = 30000;
    std::uint64_t node = 0;
    std::uint64_t replace = 0;
    std::string address;
    std::string path;
    std::string role = "member";
    bool all = false;
    bool readers = false;
    bool force = false;
    bool search = true;

    /// `query` is like "timeout_ms=N&all=true". `body` is like {"timeout_ms": N, "all": true}, or like a query, which is
    /// what `curl -d` sends. The connection has limited the sizes of both. Each parameter may be left out. Of repeated
    /// ones the last counts, and the query comes after the body. Returns false for any other text, and for a parameter
    /// that is not `allowed`.
    bool read(std::string_view query, std::string_view body, names allowed) {
        constexpr std::string_view byte_order_mark = "\xef\xbb\xbf";
        if (body.starts_with(byte_order_mark)) body.remove_prefix(byte_order_mark.size());
        body = trimmed(body);
        return (body.starts_with('{') ? read_json(body, allowed) : read_query(body, allowed)) &&
               read_query(query, allowed);
    }

private:
    static std::string_view trimmed(std::string_view text) {
        constexpr std::string_view white_space = " \t\r\n";
        const auto first = text.find_first_not_of(white_space);
        if (first == std::string_view::npos) return {};
        return text.substr(first, text.find_last_not_of(white_space) + 1 - first);
    }

    bool read_query(std::string_view text, names allowed) {
        while (!text.empty()) {
            const std::string_view parameter = text.substr(0, text.find('&'));
            text.remove_prefix(std::min(parameter.size() + 1, text.size()));
            const auto equals = parameter.find('=');
            if (equals == std::string_view::npos) return false;
            const auto value = percent_decoded(parameter.substr(equals + 1));
            if (!value || !set(parameter.substr(0, equals), *value, allowed)) return false;
        }
        return true;
    }

    bool read_json(std::string_view text, names allowed) {
        boost::json::parse_options options;
        options.max_depth = json_depth_max;
        options.allow_invalid_utf8 = true;  // the name of a file is any bytes
        error_code error;
        const boost::json::value parsed = boost::json::parse(text, error, {}, options);
        if (error) return false;
        for (const auto& field : parsed.get_object()) {
            const auto value = text_of(field.key(), field.value());
            if (!value || !set(field.key(), *value, allowed)) return false;
        }
        return true;
    }

    /// A number or a flag may also be given as a string, but a text must be one.
    std::optional<std::string> text_of(std::string_view name, const boost::json::value& value) {
        if (!value.is_string()) return text_named(name) ? std::nullopt : std::optional(boost::json::serialize(value));
        const std::string text(value.get_string());
        // Also in JSON, clients write "%XX" for the colons and brackets of an address.
        return name == "address" ? percent_decoded(text) : text;
    }

    std::string* text_named(std::string_view name) {
        if (name == "address") return &address;
        if (name == "path") return &path;
        return name == "role" ? &role : nullptr;
    }

    bool set(std::string_view name, std::string_view value, names allowed) {
        if (!std::ranges::contains(allowed, name)) return false;
        if (std::string* const text = text_named(name)) {
            *text = value;
            return true;
        }
        if (name == "all") return parse_flag(value, all);
        if (name == "readers") return parse_flag(value, readers);
        if (name == "force") return parse_flag(value, force);
        if (name == "search") return parse_flag(value, search);
        if (name == "replace") return parse_into(value, replace);
        return parse_into(value, name == "timeout_ms" ? timeout_ms : node);
    }

    static bool parse_flag(std::string_view text, bool& flag) {
        flag = text == "true" || text == "1";
        return flag || text == "false" || text == "0";
    }
};

}  // namespace lockstep::detail
