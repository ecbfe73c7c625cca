#include "event_feed.hpp"

#include <lockstep/base/parse_number.hpp>
#include <lockstep/folder/http/query.hpp>

#include <boost/json/parse.hpp>

#include <algorithm>

namespace program {

answer event_feed::connect(const std::string& after) {
    answer got = node_.open(with_query("/events", {{"path", path_}, {"after", after}}));
    is_connected_ = got.status == 200;
    received_.clear();
    if (is_connected_) position_ = lockstep::parse_number<std::uint64_t>(node_.header("Lockstep-Index")).value_or(0);
    return got;
}

int event_feed::begin(const std::string& after) {
    const answer got = connect(after);
    return is_connected_ ? 0 : complain_of(got);
}

void event_feed::reconnect(std::chrono::milliseconds patience) {
    wait_for(std::min(patience, std::chrono::milliseconds(250)));
    const answer got = connect(std::to_string(position_));
    const bool may_pass = is_connected_ || !got.problem.empty() || got.status == 503;
    if (!may_pass) failure_ = complain_of(got);
}

std::vector<event_feed::event> event_feed::next(std::chrono::milliseconds patience) {
    using reading = node_connection::reading;
    std::vector<event> events;
    if (!is_connected_) {
        reconnect(patience);
        return events;
    }
    const reading state = node_.read(received_, patience);
    std::size_t start = 0;
    for (auto end = received_.find('\n'); end != received_.npos; end = received_.find('\n', start)) {
        take_line(std::string_view(received_).substr(start, end - start), events);
        start = end + 1;
    }
    received_.erase(0, start);
    is_connected_ = state == reading::more || state == reading::quiet;
    if (!is_connected_) complain("the node has ended the events; waiting for it", 0);
    return events;
}

void event_feed::take_line(std::string_view line, std::vector<event>& events) {
    constexpr std::string_view comment = ": ", data = "data: ";
    if (line.starts_with(comment))
        position_ = lockstep::parse_number<std::uint64_t>(line.substr(comment.size())).value_or(position_);
    if (!line.starts_with(data)) return;
    line.remove_prefix(data.size());
    lockstep::error_code error;
    const boost::json::value parsed = boost::json::parse(line, error);
    if (!parsed.is_object()) return;
    events.push_back({std::string(line), record_of(parsed.get_object()), parsed.get_object().contains("on_disk")});
    position_ = events.back().record.index.value;
}

}  // namespace program
