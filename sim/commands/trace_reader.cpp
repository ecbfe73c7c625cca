#include <sim/commands/trace_reader.hpp>

#include <sim/trace/trace_file.hpp>

#include <lockstep/base/parse_number.hpp>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/locale/encoding_utf.hpp>

#include <algorithm>
#include <exception>
#include <optional>

namespace lockstep::sim {
namespace {

/// A trace writes each byte as one character. A character that is no byte becomes '?'.
std::string bytes_of_text(const boost::json::value& text) {
    const boost::json::string& utf8 = text.as_string();
    std::string bytes;
    for (const char32_t code : boost::locale::conv::utf_to_utf<char32_t>(utf8.begin(), utf8.end()))
        bytes += code < 0x100 ? static_cast<char>(code) : '?';
    return bytes;
}

/// Returns an error message, or nothing.
std::string parse_event(std::string_view line, event_line& e) {
    try {
        boost::json::value event = boost::json::parse(line);
        boost::json::object& fields = event.as_object();
        e.id = fields.at("id").to_number<std::uint64_t>();
        e.at_ns = fields.at("t").to_number<std::int64_t>();
        e.lane = bytes_of_text(fields.at("lane"));
        e.kind = bytes_of_text(fields.at("kind"));
        e.text = bytes_of_text(fields.at("text"));
        for (const auto& parent : fields.at("parents").as_array())
            e.parents.push_back(parent.to_number<std::uint64_t>());
        if (const auto* const values = fields.if_contains("values"))
            for (const auto& [name, value] : values->as_object())
                e.values[std::string(name)] = value.is_string() ? bytes_of_text(value) : boost::json::serialize(value);
        fields.erase("clock");
        e.line = boost::json::serialize(event);
        return {};
    } catch (const std::exception&) {
        return "not a valid event";
    }
}

/// "world", or a node, a user or a client with its number.
bool is_lane(std::string_view name) {
    if (name == "world") return true;
    for (const std::string_view whose : {"node", "user", "client"}) {
        if (!name.starts_with(whose)) continue;
        name.remove_prefix(whose.size());
        return parse_number<std::uint64_t>(name) && name.front() != '0';
    }
    return false;
}

/// Validates an event against its predecessor, which may be null. Returns an error message, or nothing.
std::string check_event(const event_line& e, const event_line* before) {
    if (e.id == 0) return "events are numbered from 1";
    if (before && e.id != before->id + 1) return "events are missing before this one";
    if (e.at_ns < 0) return "the time is negative";
    if (before && e.at_ns < before->at_ns) return "the time is earlier than that of the previous event";
    if (!is_lane(e.lane)) return "unknown lane " + json_text(e.lane);
    for (const std::uint64_t p : e.parents)
        if (p == 0 || p >= e.id)
            return "event " + std::to_string(p) + " cannot be a parent of event " + std::to_string(e.id);
    return {};
}

std::string parse_trace_head(std::string_view line, std::optional<std::uint64_t>& events) {
    constexpr const char* foreign = "not a lockstep-sim trace";
    std::uint64_t version = 0;
    try {
        const boost::json::value head = boost::json::parse(line);
        version = head.at("lockstep-trace").to_number<std::uint64_t>();
        if (const auto* const count = head.as_object().if_contains("events"))
            events = count->to_number<std::uint64_t>();
    } catch (const std::exception&) {
        return foreign;
    }
    if (version == 0) return foreign;
    if (version != trace_version)
        return "a trace of version " + std::to_string(version) + ": this program reads version " +
               std::to_string(trace_version);
    return {};
}

}  // namespace

parsed_trace parse_trace(std::string_view text) {
    parsed_trace out;
    std::optional<std::uint64_t> events;
    for (std::uint64_t number = 1; !text.empty(); ++number) {
        const auto end = std::min(text.find('\n'), text.size());
        const std::string_view line = text.substr(0, end);
        text.remove_prefix(std::min(end + 1, text.size()));
        std::string wrong;
        if (line.find_first_not_of(" \t\r") == line.npos) continue;
        if (line.size() > trace_line_max) wrong = "too long";
        else if (out.head.empty()) {
            wrong = parse_trace_head(line, events);
            out.head = line;
        } else {
            wrong = parse_event(line, out.events.emplace_back());
            const std::size_t n = out.events.size();
            if (wrong.empty()) wrong = check_event(out.events[n - 1], n > 1 ? &out.events[n - 2] : nullptr);
        }
        if (!wrong.empty()) {
            out.wrong = "line " + std::to_string(number) + ": " + wrong;
            return out;
        }
    }
    if (out.head.empty()) out.wrong = "line 1: not a lockstep-sim trace";
    else if (events && *events != out.events.size())
        out.wrong = "truncated: the trace has " + std::to_string(out.events.size()) + " of " + std::to_string(*events) +
                    " events";
    return out;
}

}  // namespace lockstep::sim
