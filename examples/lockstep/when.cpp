#include "when.hpp"

#include <lockstep/http/query.hpp>
#include <lockstep/http/time_text.hpp>

#include <algorithm>
#include <ctime>
#include <utility>

namespace program {
namespace {

constexpr std::int64_t day_ms = 86'400'000;

std::tm local_fields(std::int64_t time_ms) {
    const std::time_t second = std::chrono::floor<std::chrono::seconds>(std::chrono::milliseconds(time_ms)).count();
    std::tm fields{};
    ::localtime_r(&second, &fields);
    return fields;
}

/// Uses only the date of `fields`.
std::int64_t local_time_ms(std::tm fields, std::int64_t of_day_ms) {
    fields.tm_hour = static_cast<int>(of_day_ms / 3'600'000);
    fields.tm_min = static_cast<int>(of_day_ms / 60'000 % 60);
    fields.tm_sec = static_cast<int>(of_day_ms / 1000 % 60);
    fields.tm_isdst = -1;
    return std::int64_t{std::mktime(&fields)} * 1000 + of_day_ms % 1000;
}

std::optional<std::int64_t> parse_local_date(std::string_view text) {
    lockstep::detail::time_fields fields{text};
    std::chrono::year_month_day date{};
    std::int64_t of_day_ms = 0;
    if (!fields.date(date) || (fields.skip(" T") && !fields.time_of_day(of_day_ms)) || !fields.rest.empty())
        return std::nullopt;
    std::tm day{};
    day.tm_year = static_cast<int>(date.year()) - 1900;
    day.tm_mon = static_cast<int>(static_cast<unsigned>(date.month())) - 1;
    day.tm_mday = static_cast<int>(static_cast<unsigned>(date.day()));
    return local_time_ms(day, of_day_ms);
}

std::optional<std::int64_t> parse_time_of_day(const std::string& text, std::int64_t now_ms) {
    const std::string padded = text.find(':') == 1 ? "0" + text : text;
    lockstep::detail::time_fields fields{padded};
    std::int64_t of_day_ms = 0;
    if (!fields.time_of_day(of_day_ms) || !fields.rest.empty()) return std::nullopt;
    std::tm day = local_fields(now_ms);
    if (local_time_ms(day, of_day_ms) > now_ms) --day.tm_mday;
    return local_time_ms(day, of_day_ms);
}

std::optional<std::int64_t> parse_age(std::string_view text, std::int64_t now_ms) {
    using unit_ms = std::pair<std::string_view, double>;
    static constexpr unit_ms units[] = {{"ms", 1}, {"s", 1e3}, {"m", 60e3}, {"h", 3600e3}, {"d", day_ms}};
    double age_ms = 0;
    do {
        double number = 0;
        const auto parsed = std::from_chars(text.data(), text.data() + text.size(), number, std::chars_format::fixed);
        if (parsed.ec != std::errc{} || !(number >= 0)) return std::nullopt;
        text.remove_prefix(static_cast<std::size_t>(parsed.ptr - text.data()));
        const auto* const unit =
            std::ranges::find(units, text.substr(0, text.find_first_of("0123456789")), &unit_ms::first);
        if (unit == std::end(units)) return std::nullopt;
        age_ms += number * unit->second;
        text.remove_prefix(unit->first.size());
    } while (!text.empty());
    return now_ms - static_cast<std::int64_t>(std::min(age_ms, static_cast<double>(now_ms)));
}

}  // namespace

std::optional<std::string> parse_when(const std::string& text, wall_time now) {
    if (lockstep::detail::parse_number(text) || lockstep::detail::parse_rfc3339(text)) return text;
    const std::int64_t now_ms = std::chrono::floor<std::chrono::milliseconds>(now.time_since_epoch()).count();
    for (const auto time_ms : {parse_local_date(text), parse_time_of_day(text, now_ms), parse_age(text, now_ms)})
        if (time_ms) return lockstep::detail::rfc3339_text(*time_ms);
    return std::nullopt;
}

std::string local_time_text(std::int64_t time_ms) {
    const std::tm fields = local_fields(time_ms);
    char text[32];
    return {text, std::strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S", &fields)};
}

std::string local_time_text(std::string_view time) {
    return local_time_text(lockstep::detail::parse_rfc3339(time).value_or(0));
}

}  // namespace program
