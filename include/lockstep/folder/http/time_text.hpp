// Writes and reads times in the form of RFC 3339, such as 2030-01-02T15:04:05.678Z.
#pragma once

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::detail {

/// `time_ms` counts from the Unix epoch.
inline std::string rfc3339_text(std::int64_t time_ms) {
    using namespace std::chrono;
    const sys_time<std::chrono::milliseconds> time{std::chrono::milliseconds(time_ms)};
    const year_month_day date(floor<days>(time));
    const auto of_day = static_cast<int>((time - floor<days>(time)).count());
    char text[80];
    std::snprintf(text, sizeof text, "%04d-%02u-%02uT%02d:%02d:%02d.%03dZ", static_cast<int>(date.year()),
                  static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()), of_day / 3'600'000,
                  of_day / 60'000 % 60, of_day / 1000 % 60, of_day % 1000);
    return text;
}

/// Reads the fields of a time from left to right. Each function removes what it has read.
struct time_fields {
    std::string_view rest;

    bool skip(std::string_view one_of) {
        if (rest.empty() || !one_of.contains(rest.front())) return false;
        rest.remove_prefix(1);
        return true;
    }
    bool number(std::size_t digits, int max, int& out) {
        if (rest.size() < digits || rest.find_first_not_of("0123456789") < digits) return false;
        out = 0;
        for (const char digit : rest.substr(0, digits)) out = out * 10 + (digit - '0');
        rest.remove_prefix(digits);
        return out <= max;
    }
    /// "2030-01-02"
    bool date(std::chrono::year_month_day& out) {
        int y = 0, m = 0, d = 0;
        if (!number(4, 9999, y) || !skip("-") || !number(2, 12, m) || !skip("-") || !number(2, 31, d)) return false;
        out = std::chrono::year(y) / m / d;
        return out.ok();
    }
    /// "15:04", "15:04:05" or "15:04:05.678". Digits below a millisecond are dropped.
    bool time_of_day(std::int64_t& out_ms) {
        int hour = 0, minute = 0, second = 0;
        if (!number(2, 23, hour) || !skip(":") || !number(2, 59, minute)) return false;
        const bool has_seconds = skip(":");
        if (has_seconds && !number(2, 60, second)) return false;
        out_ms = ((hour * 60 + minute) * 60 + second) * std::int64_t{1000};
        if (!has_seconds || !skip(".")) return true;
        const std::size_t size_before = rest.size();
        for (int digit = 0, unit = 100; number(1, 9, digit); unit /= 10) out_ms += std::int64_t{digit} * unit;
        return rest.size() < size_before;
    }
    /// "Z", "+01:00" or "-01:00". In a query, a "+" that was not encoded arrives as a space.
    bool offset(std::int64_t& out_ms) {
        out_ms = 0;
        if (skip("Zz")) return true;
        const std::int64_t sign = rest.starts_with('-') ? -1 : 1;
        int hour = 0, minute = 0;
        if (!skip("+- ") || !number(2, 23, hour) || !skip(":") || !number(2, 59, minute)) return false;
        out_ms = sign * (hour * 60 + minute) * 60'000;
        return true;
    }
};

/// Returns the milliseconds since the Unix epoch. The seconds may be left out.
inline std::optional<std::int64_t> parse_rfc3339(std::string_view text) {
    time_fields fields{text};
    std::chrono::year_month_day date{};
    std::int64_t of_day = 0, offset = 0;
    if (!fields.date(date) || !fields.skip("Tt ") || !fields.time_of_day(of_day) || !fields.offset(offset) ||
        !fields.rest.empty())
        return std::nullopt;
    return std::chrono::milliseconds(std::chrono::sys_days(date).time_since_epoch()).count() + of_day - offset;
}

}  // namespace lockstep::detail
