#include "when.hpp"

#include <lockstep/base/parse_number.hpp>
#include <lockstep/folder/http/query.hpp>
#include <lockstep/folder/http/time_text.hpp>

#include <algorithm>
#include <ctime>
#include <optional>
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

std::int64_t offset_ms_at(std::int64_t time_ms) { return std::int64_t{local_fields(time_ms).tm_gmtoff} * 1000; }

/// The moments that a local time may mean. They differ if a change of the clocks repeats that time, or skips it.
struct readings {
    std::int64_t first_ms = 0, last_ms = 0;
    bool is_skipped = false;
};

/// `shown_ms` is what local clocks show, counted as if it were UTC.
readings readings_of(std::int64_t shown_ms) {
    const auto fits = [shown_ms](std::int64_t time_ms) { return time_ms + offset_ms_at(time_ms) == shown_ms; };
    const std::int64_t old = shown_ms - offset_ms_at(shown_ms - day_ms);
    const std::int64_t next = shown_ms - offset_ms_at(shown_ms + day_ms);
    if (fits(old) != fits(next)) return fits(old) ? readings{old, old} : readings{next, next};
    return {std::min(old, next), std::max(old, next), !fits(old)};
}

std::optional<readings> parse_local_date(std::string_view text) {
    lockstep::detail::time_fields fields{text};
    std::chrono::year_month_day date{};
    if (!fields.date(date)) return std::nullopt;
    const bool has_time = fields.skip(" T");
    std::int64_t of_day_ms = 0;
    if ((has_time && !fields.time_of_day(of_day_ms)) || !fields.rest.empty()) return std::nullopt;
    const readings found = readings_of(std::chrono::sys_days(date).time_since_epoch().count() * day_ms + of_day_ms);
    const std::int64_t day_begins = found.is_skipped ? found.last_ms : found.first_ms;
    return has_time ? found : readings{day_begins, day_begins};
}

std::optional<readings> parse_time_of_day(const std::string& text, std::int64_t now_ms) {
    const std::string padded = text.find(':') == 1 ? "0" + text : text;
    lockstep::detail::time_fields fields{padded};
    std::int64_t of_day_ms = 0;
    if (!fields.time_of_day(of_day_ms) || !fields.rest.empty()) return std::nullopt;
    const std::int64_t today = (now_ms + offset_ms_at(now_ms)) / day_ms * day_ms + of_day_ms;
    readings found = readings_of(today);
    if (found.first_ms > now_ms) return readings_of(today - day_ms);
    if (found.last_ms > now_ms && !found.is_skipped) found.last_ms = found.first_ms;
    return found;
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

std::string text_with_ms(std::int64_t time_ms) {
    return local_time_text(time_ms) + "." + std::to_string(2000 + time_ms % 1000).substr(1);
}

/// Such as "+02:00".
std::string offset_text(std::int64_t time_ms) {
    const std::tm fields = local_fields(time_ms);
    char text[16];
    return std::string(text, std::strftime(text, sizeof text, "%z", &fields)).insert(3, ":");
}

}  // namespace

parsed_when parse_when(const std::string& text, wall_time now) {
    using lockstep::detail::rfc3339_text;
    if (lockstep::parse_number<std::uint64_t>(text) || lockstep::detail::parse_rfc3339(text)) return {text};
    const std::int64_t now_ms = std::chrono::floor<std::chrono::milliseconds>(now.time_since_epoch()).count();
    if (const auto time_ms = parse_age(text, now_ms)) return {rfc3339_text(*time_ms)};
    auto local = parse_local_date(text);
    if (!local) local = parse_time_of_day(text, now_ms);
    if (!local)
        return {.problem = "expected an index, a time such as 15:04 or 2030-01-02 15:04, or an age such as 10m"};
    if (local->first_ms == local->last_ms) return {rfc3339_text(local->first_ms)};
    const auto quoted = [](std::int64_t time_ms) { return "'" + text_with_ms(time_ms) + offset_text(time_ms) + "'"; };
    const std::string what = local->is_skipped ? "the clocks skip that time" : "the clocks show that time twice";
    return {.problem = what + ": write " + quoted(local->first_ms) + " or " + quoted(local->last_ms)};
}

std::string local_time_text(std::int64_t time_ms) {
    const std::tm fields = local_fields(time_ms);
    char text[32];
    return {text, std::strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S", &fields)};
}

std::string exact_time_text(std::int64_t time_ms) {
    const readings found = readings_of(time_ms + offset_ms_at(time_ms));
    return text_with_ms(time_ms) + (found.first_ms == found.last_ms ? "" : offset_text(time_ms));
}

}  // namespace program
