// Formats numbers, sizes and times for people.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <ctime>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::wording {

using wall_time = std::chrono::system_clock::time_point;

/// Formats a number with thousands separators: "12,408".
inline std::string grouped(std::uint64_t number) {
    std::string text = std::to_string(number);
    for (std::size_t at = text.size(); at > 3; at -= 3) text.insert(at - 3, ",");
    return text;
}

inline std::string counted(std::uint64_t count, std::string_view one, std::string_view many) {
    return grouped(count) + " " + std::string(count == 1 ? one : many);
}

/// Returns a text such as " since 10:32", with the date if `age` is 20 hours or more. Returns an empty string if `age`
/// is 0, which means very recent or unknown.
inline std::string since(std::chrono::milliseconds age, wall_time now) {
    if (age <= std::chrono::milliseconds(0)) return {};
    const std::time_t at = std::chrono::system_clock::to_time_t(now - age);
    std::tm local{};
    ::localtime_r(&at, &local);
    char text[32];
    const char* const format = age < std::chrono::hours(20) ? " since %H:%M" : " since %b %e, %H:%M";
    return {text, std::strftime(text, sizeof text, format, &local)};
}

/// Returns a text such as "512 bytes" or "1.5 GiB".
inline std::string size_text(std::uint64_t bytes) {
    if (bytes < 1024) return counted(bytes, "byte", "bytes");
    std::string_view units = "KMGTP";
    for (; bytes >= 1024 * 1024 && units.size() > 1; bytes /= 1024) units.remove_prefix(1);
    return std::to_string(bytes / 1024) + "." + std::to_string(bytes % 1024 * 10 / 1024) + " " + units.front() + "iB";
}

/// Returns a text such as "40 s", "12 min" or "3 h 5 min". Rounds up.
inline std::string time_left_text(std::uint64_t ms) {
    const std::uint64_t seconds = (ms + 999) / 1000, minutes = (seconds + 59) / 60;
    if (seconds < 100) return std::to_string(seconds) + " s";
    return (minutes < 60 ? "" : grouped(minutes / 60) + " h ") + std::to_string(minutes % 60) + " min";
}

/// Returns a text such as "1.2 GiB of 3.9 GiB, 30%, 4 min left". Work that goes on is never at 100%.
inline std::string progress_text(std::uint64_t done, std::optional<std::uint64_t> bytes,
                                 std::optional<std::uint64_t> left_ms) {
    if (bytes.value_or(0) == 0) return size_text(done) + " so far";
    const double percent = std::min(99.0, 100.0 * static_cast<double>(done) / static_cast<double>(*bytes));
    return size_text(done) + " of " + size_text(*bytes) + ", " + std::to_string(static_cast<int>(percent)) + "%" +
           (left_ms ? ", " + time_left_text(*left_ms) + " left" : "");
}

}  // namespace lockstep::wording
