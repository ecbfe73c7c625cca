#include "node_connection.hpp"

#include "../printable.hpp"
#include "node_user.hpp"

#include <lockstep/folder/http/query.hpp>
#include <lockstep/folder/http/wording/json_fields.hpp>

#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/basic_dynamic_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/json/parse.hpp>

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <climits>
#include <optional>

namespace program {

struct node_connection::wire {
    static constexpr std::size_t step_bytes = 256 * 1024;
    using body = boost::beast::http::basic_dynamic_body<boost::beast::flat_buffer>;

    lockstep::error_code connect(const local_node& node) {
        received.clear();
        auto connected = connect_to_node(node);
        socket = connected ? std::move(*connected) : lockstep::os::descriptor();
        return connected.error();
    }

    bool send(const std::string& request) const {
        return ::send(socket.get(), request.data(), request.size(), MSG_NOSIGNAL) ==
               static_cast<::ssize_t>(request.size());
    }

    /// Sends a request, and reads the header of its answer.
    reading exchange(const std::string& request, std::chrono::milliseconds patience) {
        parser.emplace();
        parser->eager(true);
        parser->skip(request.starts_with("HEAD"));
        parser->body_limit(UINT64_MAX);
        reading state = std::exchange(is_sent, false) || send(request) ? reading::more : reading::broken;
        while (state == reading::more && !parser->is_header_done()) state = receive(patience);
        return state;
    }

    /// Waits for bytes, and parses them.
    reading receive(std::chrono::milliseconds patience) {
        ::pollfd watched{socket.get(), POLLIN, 0};
        const int ready = ::poll(&watched, 1, static_cast<int>(std::clamp<std::int64_t>(patience.count(), 0, INT_MAX)));
        if (ready == 0) return reading::quiet;
        if (ready < 0) return errno == EINTR ? reading::more : reading::broken;
        const auto count = ::read(socket.get(), received.prepare(step_bytes).data(), step_bytes);
        if (count <= 0) return reading::broken;
        received.commit(static_cast<std::size_t>(count));
        lockstep::error_code error;
        while (!error && received.size() != 0 && !parser->is_done())
            received.consume(parser->put(received.data(), error));
        return !error || error == boost::beast::http::error::need_more ? reading::more : reading::broken;
    }

    bool is_reusable() const { return socket && parser && parser->is_done() && parser->keep_alive(); }

    static std::string request_text(const char* method, const std::string& target) {
        return method + (" " + target) + " HTTP/1.1\r\nHost: localhost\r\n\r\n";
    }

    lockstep::os::descriptor socket;
    bool is_sent = false;  ///< the request of the next exchange
    boost::beast::flat_buffer received;
    std::optional<boost::beast::http::response_parser<body>> parser;
};

std::string with_query(std::string route, std::initializer_list<std::pair<const char*, std::string>> parameters) {
    char separator = '?';
    for (const auto& [name, value] : parameters)
        if (!value.empty())
            route += std::exchange(separator, '&') + (name + ("=" + lockstep::detail::percent_encoded(value)));
    return route;
}

int complain_of(const answer& got) {
    if (!got.problem.empty()) return complain(got.problem);
    // After an upgrade of the program, the node runs on until it is restarted. One of 0.6 has no /release or /withhold.
    if (got.status == 404 && text_of(got.body, "error").starts_with("no such page"))
        return complain("the node runs an earlier release, which lacks this command: restart it");
    return complain(unexpected_answer_text({}, got), got.status == 410 ? version_gone : 1);
}

node_connection::node_connection(local_node node) : node_(std::move(node)), wire_(std::make_unique<wire>()) {}
node_connection::~node_connection() = default;

answer node_connection::get(const std::string& target) { return finish(begin("GET", target, silence_max)); }

answer node_connection::post(const std::string& target, std::chrono::milliseconds patience) {
    return finish(begin("POST", target, patience));
}

answer node_connection::head(const std::string& target) { return begin("HEAD", target, silence_max); }

answer node_connection::open(const std::string& target, const char* method) {
    answer got = begin(method, target, silence_max);
    return got.status == 200 ? got : finish(std::move(got));
}

void node_connection::send_ahead(const std::string& target) {
    wire_->is_sent = wire_->is_reusable() && wire_->send(wire::request_text("GET", target));
}

std::string node_connection::header(std::string_view name) const { return std::string(wire_->parser->get()[name]); }

answer node_connection::begin(const char* method, const std::string& target, std::chrono::milliseconds patience) {
    const std::string request = wire::request_text(method, target);
    answer got;
    // The node closes idle connections. Every request may be repeated.
    reading state = wire_->is_reusable() ? wire_->exchange(request, patience) : reading::broken;
    if (state == reading::broken) {
        const lockstep::error_code error = wire_->connect(node_);
        if (error) got.problem = unreachable_text(node_, error);
        else state = wire_->exchange(request, patience);
    }
    if (state == reading::more) got.status = wire_->parser->get().result_int();
    else if (got.problem.empty()) got.problem = "the node of " + node_.directory + " does not answer";
    return got;
}

answer node_connection::finish(answer got) {
    if (!got.problem.empty()) return got;
    reading state = reading::more;
    while (state == reading::more) state = read(got.text);
    if (state != reading::end) got.problem = "the answer of the node is incomplete";
    if (header("Content-Type") != "application/json") return got;
    lockstep::error_code error;
    if (auto body = boost::json::parse(got.text, error); body.is_object()) got.body = std::move(body.get_object());
    return got;
}

node_connection::reading node_connection::read(std::string& to, std::chrono::milliseconds patience) {
    boost::beast::flat_buffer& body = wire_->parser->get().body();
    if (body.size() == 0 && !wire_->parser->is_done())
        if (const reading state = wire_->receive(patience); state != reading::more) return state;
    if (body.size() != 0) to.append(static_cast<const char*>(body.data().data()), body.size());
    body.clear();
    return wire_->parser->is_done() ? reading::end : reading::more;
}

bool node_connection::read_lines(const std::function<void(std::string_view, const boost::json::object&)>& take) {
    std::string text;
    reading state = reading::more;
    while (state == reading::more && text.size() <= line_bytes_max) {
        std::size_t start = 0;
        const std::size_t searched = text.size();
        state = read(text);
        for (auto end = text.find('\n', searched); end != text.npos; end = text.find('\n', start)) {
            const std::string_view line(text.data() + start, end - start);
            lockstep::error_code error;
            const boost::json::value parsed = boost::json::parse(line, error);
            if (!parsed.is_object()) return false;
            take(line, parsed.get_object());
            start = end + 1;
        }
        text.erase(0, start);
    }
    return state == reading::end && text.empty();
}

}  // namespace program
