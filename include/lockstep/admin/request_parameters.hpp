// Reads the parameters of an admin request from a query or a JSON body. API: docs/http_api.md.
#pragma once

#include <lockstep/admin/url_text.hpp>
#include <lockstep/base/parse_number.hpp>

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

namespace lockstep::detail {

struct request_parameters {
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

    /// Accepts "timeout_ms=N&all=true" and {"timeout_ms": N, "all": true}. Each parameter may be left out. Returns false
    /// for any other text, and for a parameter that is not `allowed`.
    bool read(std::string_view text, std::initializer_list<std::string_view> allowed) {
        while (!trimmed(text).empty()) {
            const std::string_view parameter = text.substr(0, text.find_first_of("&,"));
            const auto equals = parameter.find_first_of("=:");
            if (equals == std::string_view::npos) return false;
            const std::string_view name = trimmed(parameter.substr(0, equals));
            if (std::ranges::find(allowed, name) == allowed.end()) return false;
            if (!set(name, trimmed(parameter.substr(equals + 1)))) return false;
            text.remove_prefix(std::min(parameter.size() + 1, text.size()));
        }
        return true;
    }

private:
    static std::string_view trimmed(std::string_view text) {
        constexpr std::string_view around = " \t\r\n{}\"";
        const auto first = text.find_first_not_of(around);
        if (first == std::string_view::npos) return {};
        return text.substr(first, text.find_last_not_of(around) + 1 - first);
    }

    bool set(std::string_view name, std::string_view value) {
        if (name == "all") return parse(value, all);
        if (name == "readers") return parse(value, readers);
        if (name == "role") return parse(value, role);
        if (name == "force") return parse(value, force);
        if (name == "search") return parse(value, search);
        if (name == "address") return parse(value, address);
        if (name == "path") return parse(value, path);
        if (name == "replace") return parse(value, replace);
        return parse(value, name == "timeout_ms" ? timeout_ms : node);
    }

    /// Decodes "%XX", which clients write for the colons and brackets of an address.
    static bool parse(std::string_view text, std::string& decoded) {
        const auto bytes = percent_decoded(text);
        if (bytes) decoded = *bytes;
        return bytes.has_value();
    }

    static bool parse(std::string_view text, bool& flag) {
        flag = text == "true" || text == "1";
        return flag || text == "false" || text == "0";
    }

    static bool parse(std::string_view text, std::uint64_t& number) {
        const auto parsed = parse_number<std::uint64_t>(text);
        if (parsed) number = *parsed;
        return parsed.has_value();
    }
};

}  // namespace lockstep::detail
