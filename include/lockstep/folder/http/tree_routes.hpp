// GET /tree, GET /conflicts, GET /file and GET /copy: the directory at one moment. API: docs/http_api.md.
#pragma once

#include <lockstep/base/parse_number.hpp>
#include <lockstep/folder/http/conflict_listing.hpp>
#include <lockstep/folder/http/history_json.hpp>
#include <lockstep/folder/http/history_source.hpp>
#include <lockstep/folder/http/tree_walk.hpp>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// The entry that a request has named.
struct past_entry {
    folder::tree tree;
    entry_id id;
    std::string path;
    std::uint64_t depth = 0;  ///< how many levels below it a listing has
};
using entry_answerer = void (*)(const shared_history&, past_entry, answer_taker);

/// Finds the entry for the parameters `path`, `at` and `depth`, or answers with an error.
inline admin_reaction with_entry(const shared_history& source, const query& given, entry_answerer answer_with) {
    history::moment at;
    const std::string when = given.text("at");
    if (const auto index = parse_number<std::uint64_t>(when)) at.index = log_index(*index);
    else at.time_ms = parse_rfc3339(when);
    if (!when.empty() && !at.index && !at.time_ms)
        return bad_request("at must be an index, or a time such as 2030-01-02T15:04:05Z");
    const auto levels = given.number("depth", UINT64_MAX);
    if (!levels) return bad_request("depth must be a number");
    return plain_wait([source, at, path = given.path(), depth = *levels, answer_with](answer_taker answer) {
        auto found = [source, path, depth, answer_with, send = std::move(answer)](history::past_tree past) mutable {
            if (past.refused != history::refusal::none || !source->reader) return send(source->refusal(past.refused));
            const std::string index = std::to_string(past.index.value);
            answer_taker send_with_index = [index, plain = std::move(send)](admin_answer made) {
                made.headers.emplace_back(index_header, index);
                plain(std::move(made));
            };
            const auto id = past.tree.resolve(path);
            if (id) return answer_with(source, {std::move(past.tree), *id, path, depth}, std::move(send_with_index));
            send_with_index(admin_answer::failure(http_status::not_found, path + " does not exist at index " + index));
        };
        source->reader->tree_at(at, std::move(found));
    });
}

/// A route for the entry that with_entry() finds.
template <entry_answerer AnswerWith>
admin_route entry_route(const shared_history& source, std::string_view path, std::vector<std::string_view> parameters) {
    const auto react = [](const shared_history& from, const query& given, const http_request&) {
        return with_entry(from, given, AnswerWith);
    };
    return history_route(source, path, http_verb::get, std::move(parameters), react);
}

inline admin_answer tree_listing(past_entry top) {
    static constexpr int entries_a_piece = 256;
    return lines_answer([walk = tree_walk(std::move(top.tree), top.id, std::move(top.path), top.depth)](
                            const piece_taker& take) mutable {
        body_piece piece;
        for (int count = 0; count < entries_a_piece && piece.next == body_piece::then::more; ++count) {
            const folder::entry* const entry = walk.next();
            if (!entry) piece.next = body_piece::then::end;
            else piece.bytes += boost::json::serialize(to_json_object(walk.path(), *entry)) + '\n';
        }
        take(std::move(piece));
    });
}

/// Gives exactly `left` bytes, or breaks the stream.
struct content_stream : std::enable_shared_from_this<content_stream> {
    history::content_pieces next;
    std::uint64_t left = 0;
    std::optional<body_piece> first;  ///< read before the header, which must tell if it is missing

    void read(piece_taker taker) {
        if (first) return taker(*std::exchange(first, std::nullopt));
        if (left == 0) return taker({{}, body_piece::then::end});
        next([self = shared_from_this(), take = std::move(taker)](const std::optional<shared_bytes>& bytes) {
            if (!bytes || bytes->empty() || bytes->size() > self->left) return take({{}, body_piece::then::broken});
            self->left -= bytes->size();
            take({std::string(as_text(bytes->view())),
                  self->left == 0 ? body_piece::then::end : body_piece::then::more});
        });
    }
};

inline admin_answer content_answer(const std::shared_ptr<content_stream>& stream, body_piece first) {
    admin_answer answer{.content_type = "application/octet-stream"};
    answer.headers.emplace_back("Content-Disposition", "attachment");
    if (first.next == body_piece::then::end) {
        answer.body = std::move(first.bytes);
        return answer;
    }
    answer.length = first.bytes.size() + stream->left;
    stream->first = std::move(first);
    answer.pieces = [stream](piece_taker take) { stream->read(std::move(take)); };
    return answer;
}

inline void send_content(const shared_history& source, past_entry file, answer_taker answer) {
    if (file.tree.is_directory(file.id))
        return answer(bad_request((file.path.empty() ? "." : file.path) + " is a directory"));
    const folder::entry& entry = *file.tree.find(file.id);
    auto opened = [source, size = entry.size, taker = std::move(answer)](history::past_content content) mutable {
        if (content.refused != history::refusal::none) return taker(source->refusal(content.refused, content.silent));
        const auto stream = std::make_shared<content_stream>();
        stream->next = std::move(content.next);
        stream->left = size;
        stream->read([source, stream, send = std::move(taker)](body_piece first) {
            if (first.next == body_piece::then::broken) send(source->refusal(history::refusal::not_kept));
            else send(content_answer(stream, std::move(first)));
        });
    };
    source->reader->open(entry, std::move(opened));
}

inline void send_tree(const shared_history&, past_entry top, answer_taker send) { send(tree_listing(std::move(top))); }

inline void send_conflicts(const shared_history& source, past_entry top, answer_taker send) {
    conflict_listing copies(source, tree_walk(std::move(top.tree), top.id, std::move(top.path), top.depth));
    send(lines_answer([rest = std::move(copies)](piece_taker take) mutable { rest.read(std::move(take)); }));
}

inline void confirm_copy(const shared_history& source, past_entry file, answer_taker answer) {
    if (file.tree.is_directory(file.id)) return answer(bad_request("path must name a file"));
    auto opened = [source, send = std::move(answer)](const history::past_content& copy) {
        if (copy.refused == history::refusal::none) send(ok_answer());
        else send(source->refusal(copy.refused, copy.silent));
    };
    source->reader->open_copy(*file.tree.find(file.id), std::move(opened));
}

inline std::vector<admin_route> tree_routes(const shared_history& source) {
    std::vector<admin_route> routes;
    routes.push_back(entry_route<send_tree>(source, "/tree", {"path", "at", "depth"}));
    routes.push_back(entry_route<send_conflicts>(source, "/conflicts", {"path"}));
    routes.push_back(entry_route<send_content>(source, "/file", {"path", "at"}));
    routes.push_back(entry_route<confirm_copy>(source, "/copy", {"path"}));
    return routes;
}

}  // namespace lockstep::detail
