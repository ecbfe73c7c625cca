// GET /history, GET /log, POST /history/trim and POST /history/purge. API: docs/http_api.md.
#pragma once

#include <lockstep/folder/http/history_json.hpp>
#include <lockstep/folder/http/history_source.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::detail {

inline admin_reaction get_history(const shared_history& source, const query&, const http_request&) {
    const history::extent range = source->reader->range();
    boost::json::object out{{"oldest", range.oldest.value},
                            {"oldest_time", rfc3339_text(range.oldest_time_ms)},
                            {"newest", range.newest.value},
                            {"bytes", range.bytes}};
    boost::json::array& gaps = out["gaps"].emplace_array();
    for (const history::gap& gap : range.gaps)
        gaps.emplace_back(boost::json::object{{"from", gap.from.value}, {"to", gap.to.value}});
    put_path(out, "directory", source->directory);
    return admin_answer{http_status::ok, boost::json::serialize(out)};
}

/// A position in the records, newest first.
struct log_listing : std::enable_shared_from_this<log_listing> {
    shared_history source;
    history::record_query wanted;
    std::uint64_t left = 0;
    std::optional<body_piece> first;  ///< read before the header, which must tell of a refusal

    /// Gives nothing but the refusal, if there is one.
    void read(unique_function<void(history::refusal, body_piece)> done) {
        if (first) return done(history::refusal::none, *std::exchange(first, std::nullopt));
        if (left == 0) return done(history::refusal::none, {{}, body_piece::then::end});
        if (!source->reader) return done(history::refusal::busy, {{}, body_piece::then::broken});
        wanted.limit = static_cast<std::size_t>(std::min<std::uint64_t>(left, history::record_query::limit_max));
        source->reader->records(wanted,
                                [self = shared_from_this(), give = std::move(done)](const history::record_page& page) {
                                    give(page.refused, self->piece_of(page));
                                });
    }

    body_piece piece_of(const history::record_page& page) {
        if (page.refused != history::refusal::none) return {{}, body_piece::then::broken};
        body_piece piece;
        for (const history::record& record : page.records)
            piece.bytes.append(boost::json::serialize(to_json_object(record))).push_back('\n');
        left -= std::min<std::uint64_t>(left, page.records.size());
        wanted.before = page.next;
        wanted.names = page.names;
        if (page.is_last || left == 0) piece.next = body_piece::then::end;
        return piece;
    }
};

inline admin_reaction get_log(const shared_history& source, const query& given, const http_request&) {
    const auto before = given.number("before", UINT64_MAX), limit = given.number("limit", UINT64_MAX);
    if (!before || !limit) return bad_request("before must be an index, and limit a number");
    const std::string names = given.text("names");
    if (!names.empty() && names != "all") return bad_request("names must be all");
    const auto listing = std::make_shared<log_listing>();
    listing->source = source;
    listing->wanted = {.path = given.path(), .before = log_index(*before)};
    if (!names.empty() && !given.path().empty()) listing->wanted.names.emplace(given.path());
    listing->left = *limit;
    return plain_wait([listing](answer_taker answer) {
        listing->read([listing, send = std::move(answer)](history::refusal refused, body_piece first) {
            if (refused != history::refusal::none) return send(listing->source->refusal(refused));
            listing->first = std::move(first);
            send(lines_answer([listing](piece_taker taker) {
                listing->read(
                    [take = std::move(taker)](history::refusal, body_piece piece) { take(std::move(piece)); });
            }));
        });
    });
}

inline admin_reaction post_trim(const shared_history& source, const query&, const http_request&) {
    return plain_wait(
        [source](answer_taker answer) { source->reader->trim([send = std::move(answer)] { send(ok_answer()); }); });
}

inline admin_answer answer_to_purge(const history::purge_result& ended) {
    if (!ended.refusal.empty()) return admin_answer::failure(http_status::conflict, ended.refusal);
    const bool is_done = ended.waiting_for.empty();
    boost::json::array absent, holders, left;
    for (const node_id node : ended.absent) absent.emplace_back(node.value);
    for (const std::string& path : ended.holders) holders.emplace_back(json_text(path));
    for (const auto& [node, reason] : ended.left)
        left.emplace_back(boost::json::object{{"node", node.value}, {"reason", json_text(reason)}});
    return {is_done ? http_status::ok : http_status::gateway_timeout,
            boost::json::serialize(boost::json::object{{"ok", is_done},
                                                       {"waiting_for", json_text(ended.waiting_for)},
                                                       {"not_waited_for", std::move(absent)},
                                                       {"holders", std::move(holders)},
                                                       {"left", std::move(left)}})};
}

inline admin_reaction post_purge(const shared_history& source, const query& given, const http_request&) {
    constexpr std::uint64_t usual_ms = 600'000, longest_ms = 24 * 3'600'000;
    const auto timeout_ms = given.number("timeout_ms", usual_ms);
    // A path that was forgotten must not mean all paths.
    if (given.path().empty() || !timeout_ms || *timeout_ms > longest_ms)
        return bad_request("path is required, and timeout_ms must be a number of milliseconds");
    const duration timeout = std::chrono::milliseconds(*timeout_ms);
    return plain_wait([source, path = given.path(), timeout](answer_taker answer) {
        source->reader->purge(path, timeout, [send = std::move(answer)](const history::purge_result& ended) {
            send(answer_to_purge(ended));
        });
    });
}

inline std::vector<admin_route> history_routes(const shared_history& source) {
    std::vector<admin_route> routes;
    routes.push_back(history_route(source, "/history", http_verb::get, {}, get_history));
    routes.push_back(history_route(source, "/log", http_verb::get, {"path", "before", "limit", "names"}, get_log));
    routes.push_back(history_route(source, "/history/trim", http_verb::post, {}, post_trim));
    routes.push_back(history_route(source, "/history/purge", http_verb::post, {"path", "timeout_ms"}, post_purge));
    return routes;
}

}  // namespace lockstep::detail
