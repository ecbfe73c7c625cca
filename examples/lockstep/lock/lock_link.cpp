#include "lock_link.hpp"

#include "../client/node_connection.hpp"
#include "../client/node_user.hpp"

#include <lockstep/folder/http/lock_lines.hpp>
#include <lockstep/folder/http/wording/json_fields.hpp>

#include <boost/json/parse.hpp>

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <sstream>

namespace program {

lock_link::lock_link(const local_node& node, const lockstep::lock_options& wanted) {
    auto connected = connect_to_node(node);
    if (!connected) {
        problem_ = unreachable_text(node, connected.error());
        return;
    }
    socket_ = std::move(*connected);
    const auto in_ms = [](lockstep::duration time) {
        if (time == lockstep::duration::max()) return std::string();
        return std::to_string(std::chrono::ceil<std::chrono::milliseconds>(time).count());
    };
    const std::string target = with_query("/lock", {{"name", wanted.name},
                                                    {"ttl_ms", in_ms(wanted.ttl)},
                                                    {"timeout_ms", in_ms(wanted.timeout)},
                                                    {"path", wanted.path}});
    write("POST " + target + " HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: lockstep-lock\r\n" +
          std::string(lockstep::detail::edits_header) + ": 1\r\n\r\n");
}

void lock_link::send(std::string_view line) {
    if (is_accepted_) write(std::string(line) + "\n");
}

/// After an error, receive() gets the node's last lines, and then the end.
void lock_link::write(const std::string& text) {
    if (::send(socket_.get(), text.data(), text.size(), MSG_NOSIGNAL | MSG_DONTWAIT) != std::ssize(text))
        ::shutdown(socket_.get(), SHUT_RDWR);
}

std::vector<lockstep::lock_event> lock_link::receive() {
    char bytes[4096];
    const auto count = ::recv(socket_.get(), bytes, sizeof bytes, MSG_DONTWAIT);
    if (count > 0) unread_.append(bytes, static_cast<std::size_t>(count));
    else if (count == 0 || errno != EAGAIN) end("the node has stopped");
    if (!is_accepted_) read_header();
    std::vector<lockstep::lock_event> events;
    for (auto at = unread_.find('\n'); is_accepted_ && at != unread_.npos; at = unread_.find('\n')) {
        const std::string_view line(unread_.data(), at);
        if (auto event = lockstep::detail::read_lock_line(line)) events.push_back(std::move(*event));
        else read_edits(line);
        unread_.erase(0, at + 1);
    }
    if (unread_.size() > unread_bytes_max) end("the answer of the node is too long");
    return events;
}

std::vector<std::string> lock_edits::paths() const {
    std::vector<std::string> all;
    std::istringstream line(words.data());
    for (std::string word; line >> word;) all.push_back(lockstep::detail::percent_decoded(word.substr(1)).value_or(""));
    return all;
}

void lock_link::read_edits(std::string_view line) {
    constexpr std::string_view edited = "edited";
    if (line == "unedited") edits_.is_known = true;
    if (!line.starts_with(edited) || line.size() >= edits_.words.size()) return;
    edits_.is_known = true;
    std::ranges::copy(line.substr(edited.size()), edits_.words.begin());
}

void lock_link::read_header() {
    constexpr std::string_view empty_line = "\r\n\r\n";
    const auto at = unread_.find(empty_line);
    if (at == unread_.npos) return;
    const std::string rest = unread_.substr(at + empty_line.size());
    lockstep::error_code incomplete;
    is_accepted_ = unread_.starts_with("HTTP/1.1 101");
    if (is_accepted_) unread_ = rest;
    else if (const auto body = boost::json::parse(rest, incomplete); body.is_object())
        end(lockstep::wording::text_of(body.get_object(), "error"));
}

void lock_link::end(std::string problem) {
    problem_ = std::move(problem);
    socket_.reset();
}

}  // namespace program
