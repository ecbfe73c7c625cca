// What the routes for history, contents and events share.
#pragma once

#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/folder/history/reader.hpp>
#include <lockstep/folder/http/admin_route.hpp>
#include <lockstep/folder/http/time_text.hpp>

#include <boost/json/serialize.hpp>

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

namespace lockstep::detail {

/// The header that tells which index an answer shows.
inline constexpr const char* index_header = "Lockstep-Index";

/// Connections share it, and may outlive the node.
struct history_source {
    history::reader* reader = nullptr;  ///< null once the server has stopped
    std::string directory{};
    std::size_t event_streams = 0;

    /// `silent` is that of a past_content.
    admin_answer refusal(history::refusal why, const std::vector<node_id>& silent = {}) const {
        using history::refusal;
        if (!reader || why == refusal::busy) return busy_answer();
        const history::extent range = reader->range();
        if (why == refusal::not_yet)
            return admin_answer::failure(http_status::not_found,
                                         "the newest index of this node is " + std::to_string(range.newest.value));
        const std::string text = why == refusal::too_old  ? "the history of this node begins at index " +
                                                                std::to_string(range.oldest.value) + ", " +
                                                                rfc3339_text(range.oldest_time_ms)
                                 : why == refusal::in_gap ? "the history of this node has a gap there: ask another node"
                                                          : "this node no longer keeps that content";
        boost::json::object body{{"error", text}, {"oldest", range.oldest.value}};
        if (!silent.empty()) {
            body["error"] = text + ", and " + nodes_text(silent) + " did not answer";
            boost::json::array& ids = body["silent"].emplace_array();
            for (const node_id node : silent) ids.emplace_back(node.value);
        }
        return {http_status::gone, boost::json::serialize(body)};
    }
};
using shared_history = std::shared_ptr<history_source>;

/// A route that needs the token and a history.
inline admin_route history_route(shared_history source, std::string_view path, http_verb method,
                                 std::vector<std::string_view> parameters,
                                 admin_reaction (*react)(const shared_history&, const query&, const http_request&)) {
    return {path, method, admin_route::access::token, std::move(parameters),
            [from = std::move(source), react](const query& given, const http_request& asked) -> admin_reaction {
                if (from->reader) return react(from, given, asked);
                return admin_answer::failure(http_status::not_implemented, "this server has no history");
            }};
}

/// A wait that cannot be ended early.
template <class Begin>
admin_wait plain_wait(Begin begin) {
    return [start = std::move(begin)](answer_taker send) {
        start(std::move(send));
        return unique_function<void()>();
    };
}

/// An answer with one JSON object a line.
inline admin_answer lines_answer(unique_function<void(piece_taker)> pieces) {
    return {.content_type = "application/x-ndjson", .pieces = std::move(pieces)};
}

}  // namespace lockstep::detail
