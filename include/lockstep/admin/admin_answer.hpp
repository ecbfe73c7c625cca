// An answer of the admin server, and the wait for one.
#pragma once

#include <lockstep/admin/json_text.hpp>
#include <lockstep/base/unique_function.hpp>

#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/beast/http/message.hpp>
#include <boost/beast/http/string_body.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace lockstep::detail {

using admin_stream = boost::asio::generic::stream_protocol::socket;
using http_status = boost::beast::http::status;
using http_verb = boost::beast::http::verb;
using http_request = boost::beast::http::request<boost::beast::http::string_body>;

/// A piece of a streamed body. It may be empty, so that long work can return to the event loop.
struct body_piece {
    enum class then : std::uint8_t {
        more,
        end,
        broken,  ///< the rest cannot be given: the connection closes, and the client sees an incomplete body
    };
    std::string bytes{};
    then next = then::more;
};
using piece_taker = unique_function<void(body_piece)>;

struct admin_answer {
    http_status status = http_status::ok;
    std::string body{};
    const char* content_type = "application/json";
    std::vector<std::pair<std::string, std::string>> headers{};
    /// If set, gives the body instead of `body`. It is called again only when the former piece is sent, so a slow client
    /// costs no memory. It may answer at once or later. It is destroyed when the client disconnects.
    unique_function<void(piece_taker)> pieces{};
    std::optional<std::uint64_t> length{};  ///< of all pieces, if it is known
    bool is_endless = false;                ///< the stream ends as soon as the client closes its sending side
    /// If set, gets the connection, and the server sends nothing.
    unique_function<void(admin_stream)> takes_over{};

    static admin_answer failure(http_status code, const std::string& why) { return {code, error_json(why)}; }
};
using answer_taker = unique_function<void(admin_answer)>;

/// Begins a request that waits for the node; its argument receives the answer. Returns a function that ends the wait
/// early, which may be empty.
using admin_wait = unique_function<unique_function<void()>(answer_taker)>;
using admin_reaction = std::variant<admin_answer, admin_wait>;

}  // namespace lockstep::detail
