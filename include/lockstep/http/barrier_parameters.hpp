// Reads the parameters of POST /barrier from a query or a JSON body. API: docs/formats/admin.md.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string_view>

namespace lockstep::detail {

struct barrier_parameters {
    std::uint64_t timeout_ms = 30000;
    bool all = false;

    /// Accepts "timeout_ms=N&all=true" and {"timeout_ms": N, "all": true}. Each parameter may be left out. Returns false
    /// for any other text.
    bool read(std::string_view text) {
        while (!trimmed(text).empty()) {
            const std::string_view parameter = text.substr(0, text.find_first_of("&,"));
            const auto equals = parameter.find_first_of("=:");
            if (equals == std::string_view::npos) return false;
            if (!set(trimmed(parameter.substr(0, equals)), trimmed(parameter.substr(equals + 1)))) return false;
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
        if (name == "all") {
            all = value == "true" || value == "1";
            return all || value == "false" || value == "0";
        }
        if (name != "timeout_ms") return false;
        const char* const end = value.data() + value.size();
        const auto parsed = std::from_chars(value.data(), end, timeout_ms);
        return parsed.ec == std::errc{} && parsed.ptr == end;
    }
};

}  // namespace lockstep::detail
