// The bytes that carry an answer of the admin server.
#pragma once

#include <lockstep/admin/admin_answer.hpp>

#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/write.hpp>

#include <charconv>
#include <sstream>
#include <string>
#include <string_view>

namespace lockstep::detail {

inline std::string header_text(const admin_answer& answer, bool keep_alive, bool is_chunked) {
    namespace http = boost::beast::http;
    http::response<http::empty_body> head(answer.status, 11);
    head.set(http::field::server, "lockstep");
    head.set(http::field::content_type, answer.content_type);
    head.set(http::field::cache_control, "no-store");
    head.set("X-Content-Type-Options", "nosniff");
    for (const auto& [name, value] : answer.headers) head.set(name, value);
    head.keep_alive(keep_alive);
    if (is_chunked) head.chunked(true);
    else if (!answer.pieces) head.content_length(answer.body.size());
    else if (answer.length) head.content_length(*answer.length);
    std::ostringstream text;
    text << head.base();
    return text.str();
}

/// A piece in the chunked transfer coding.
inline std::string chunk_text(std::string_view bytes, bool is_last) {
    std::string text;
    if (!bytes.empty()) {  // an empty chunk would end the body
        char size[16];
        text.append(size, std::to_chars(size, size + sizeof size, bytes.size(), 16).ptr);
        text.append("\r\n").append(bytes).append("\r\n");
    }
    if (is_last) text += "0\r\n\r\n";
    return text;
}

}  // namespace lockstep::detail
