#include "commands.hpp"

#include <lockstep/os/asio_streams.hpp>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cmath>
#include <limits>
#include <string_view>

namespace program {
namespace {

/// Whether `host` is four numbers up to 255, joined by dots. Any other string of digits and dots is a typo, not a host
/// name.
bool is_ipv4(const std::string& host) {
    const char* at = host.data();
    const char* const end = at + host.size();
    for (int part = 0; part < 4; ++part) {
        unsigned number = 0;
        const auto parsed = std::from_chars(at, end, number);
        if (parsed.ec != std::errc{} || number > 255) return false;
        at = parsed.ptr;
        if (part < 3 && (at == end || *at++ != '.')) return false;
    }
    return at == end;
}

std::string_view without_spaces(std::string_view text) {
    text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
    return text.substr(0, text.find_last_not_of(' ') + 1);
}

/// The milliseconds in a unit of time, such as "d", "day" or "days". 0 if there is no such unit.
double milliseconds_in(std::string_view unit) {
    static constexpr std::pair<std::string_view, double> units[] = {
        {"seconds", 1e3}, {"minutes", 60e3}, {"hours", 3600e3}, {"days", 86400e3}, {"weeks", 7 * 86400e3}};
    for (const auto& [name, ms] : units)
        if (unit == name || unit == name.substr(0, 1) || unit == name.substr(0, name.size() - 1)) return ms;
    return unit == "ms" ? 1 : 0;
}

}  // namespace

bool parse_id(const std::string& text, lockstep::node_id& out) {
    if (text.empty() || text.size() > 18 || text.find_first_not_of("0123456789") != std::string::npos) return false;
    out = lockstep::node_id(std::stoull(text));
    return out != lockstep::no_node;
}

bool parse_address(std::string text, address& out) {
    constexpr std::string_view scheme = "http://";
    if (text.starts_with(scheme)) {
        text.erase(0, scheme.size());
        if (text.ends_with('/')) text.pop_back();
    }
    const auto parts = lockstep::split_address(text.rfind(':') == 0 ? "127.0.0.1" + text : text);
    if (!parts || parts->port == 0) return false;
    const std::string& host = parts->host;
    if (host.find_first_of(" /\t\n") != std::string::npos) return false;
    if (host.find_first_not_of("0123456789.") == std::string::npos && !is_ipv4(host)) return false;
    out = {host, text.substr(text.rfind(':') + 1)};
    return true;
}

bool parse_peer(const std::string& text, lockstep::node_id& id, address& where) {
    const auto equals = text.find('=');
    return equals != std::string::npos && parse_id(text.substr(0, equals), id) &&
           parse_address(text.substr(equals + 1), where);
}

bool is_loopback(const std::string& host) {
    const bool numbers = host.find_first_not_of("0123456789.") == std::string::npos;
    return host == "localhost" || host == "::1" || (numbers && host.starts_with("127."));
}

bool parse_duration(const std::string& text, std::chrono::milliseconds& out, std::chrono::milliseconds most) {
    std::string_view rest = text;
    double total_ms = 0;
    do {
        const bool is_first = rest.size() == text.size();
        double number = 0;
        const auto parsed = std::from_chars(rest.data(), rest.data() + rest.size(), number);
        if (parsed.ec != std::errc{} || !(number >= 0) || number > 1e6) return false;
        rest.remove_prefix(static_cast<std::size_t>(parsed.ptr - rest.data()));
        const std::string_view unit = rest.substr(0, rest.find_first_of("0123456789"));
        const double scale = milliseconds_in(is_first && rest.empty() ? "s" : without_spaces(unit));
        if (scale == 0) return false;
        total_ms += number * scale;
        rest.remove_prefix(unit.size());
    } while (!rest.empty());
    out = std::chrono::milliseconds(static_cast<std::int64_t>(total_ms));
    return out <= most;
}

bool parse_size(const std::string& text, std::uint64_t& out) {
    std::uint64_t number = 0;
    const auto parsed = std::from_chars(text.data(), text.data() + text.size(), number);
    if (parsed.ec != std::errc{}) return false;
    const char* const end = text.data() + text.size();
    double fraction = 0;
    const bool has_fraction = parsed.ptr != end && *parsed.ptr == '.';
    const char* const rest =
        has_fraction ? std::from_chars(parsed.ptr, end, fraction, std::chars_format::fixed).ptr : parsed.ptr;
    std::string unit(without_spaces({rest, end}));
    for (char& c : unit) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
    if (unit.size() == 3 && unit.ends_with("IB")) unit.resize(1);
    else if (unit.ends_with('B')) unit.pop_back();
    const int shift = unit.empty() ? 0 : unit == "K" ? 10 : unit == "M" ? 20 : unit == "G" ? 30 : unit == "T" ? 40 : -1;
    if (has_fraction && (shift == 0 || fraction >= 1)) return false;
    if (shift < 0 || number > (std::numeric_limits<std::uint64_t>::max() >> shift)) return false;
    out = (number << shift) + static_cast<std::uint64_t>(std::ldexp(fraction, shift));
    return true;
}

}  // namespace program
