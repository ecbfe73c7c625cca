// GET /events: the records as server-sent events. API: docs/events.md.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/http/history_json.hpp>
#include <lockstep/http/history_source.hpp>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// A position in the history. It holds no events: the next ones are read when the former ones are sent.
class event_stream {
public:
    static constexpr std::size_t streams_max = 32;
    static constexpr duration comment_interval = std::chrono::seconds(15);

    event_stream(shared_history source, log_index after, std::string path)
        : source_(std::move(source)), after_(after), path_(std::move(path)) {
        ++source_->event_streams;
    }
    ~event_stream() {
        --source_->event_streams;
        if (end_wait_ && source_->reader) end_wait_();
    }

    void read(piece_taker taker) {
        if (!source_->reader) return taker({{}, body_piece::then::end});
        auto arrived = alive_.guard([this, take = std::move(taker)](history::record_page page) {
            end_wait_ = nullptr;
            take(piece_of(std::move(page)));
        });
        end_wait_ = source_->reader->follow(after_, path_, comment_interval, std::move(arrived));
    }

private:
    body_piece piece_of(history::record_page page) {
        // The client learns the reason when it resumes.
        if (page.refused != history::refusal::none) return {{}, body_piece::then::end};
        after_ = std::max(after_, page.next);
        if (page.records.empty()) return {": " + std::to_string(after_.value) + "\n\n"};
        body_piece piece;
        for (history::record& record : page.records) {
            if (record.gap_from) record.changes.clear();  // they may be as many as the tree has entries
            piece.bytes += std::string("event: ") + (record.gap_from ? "reset" : "change") +
                           "\nid: " + std::to_string(record.index.value) +
                           "\ndata: " + boost::json::serialize(to_json_object(record)) + "\n\n";
        }
        return piece;
    }

    shared_history source_;
    log_index after_;
    std::string path_;
    unique_function<void()> end_wait_;
    lifetime alive_;
};

inline admin_reaction get_events(const shared_history& source, const query& given, const http_request& asked) {
    const history::extent range = source->reader->range();
    const std::string_view resumed = asked["Last-Event-ID"];
    const auto after = resumed.empty() ? given.number("after", range.newest.value) : parse_number(resumed);
    if (!after) return admin_answer::failure(http_status::bad_request, "after and Last-Event-ID must be an index");
    if (*after < range.oldest.value) return source->refusal(history::refusal::too_old);
    if (source->event_streams >= event_stream::streams_max)
        return admin_answer::failure(http_status::service_unavailable,
                                     "too many streams of events are open: wait for one to end");
    admin_answer answer{.content_type = "text/event-stream", .is_endless = true};
    answer.headers.emplace_back(index_header, std::to_string(*after));
    answer.pieces = [stream = std::make_unique<event_stream>(source, log_index(*after), given.path())](
                        piece_taker take) { stream->read(std::move(take)); };
    return answer;
}

inline std::vector<admin_route> event_routes(const shared_history& source) {
    std::vector<admin_route> routes;
    routes.push_back(history_route(source, "/events", http_verb::get, {"after", "path"}, get_events));
    return routes;
}

}  // namespace lockstep::detail
