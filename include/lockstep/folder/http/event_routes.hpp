// GET /events: the records as server-sent events. API: docs/operating/scripts.md.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/parse_number.hpp>
#include <lockstep/folder/http/history_json.hpp>
#include <lockstep/folder/http/history_source.hpp>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// Tells whether the cluster has never reached `index`, as after it was founded anew. A client of a node that is merely
/// ahead of this one may have an index above this node's newest, too. `done` may run inside the call.
inline void check_foreign(const shared_history& source, log_index index, unique_function<void(bool)> done) {
    if (!source->reader || index <= source->reader->range().newest) return done(false);
    source->reader->catch_up([source, index, then = std::move(done)](bool is_current) {
        then(is_current && source->reader && index > source->reader->range().newest);
    });
}

/// A position in the history. It holds no events: the next ones are read when the former ones are sent.
class event_stream {
public:
    static constexpr std::size_t streams_max = 32;
    static constexpr duration comment_interval = std::chrono::seconds(15);

    /// `tells_position`: the client drops comments, and resumes only from the id of an event, as a browser does.
    event_stream(shared_history source, log_index after, std::string path, bool tells_position)
        : source_(std::move(source)), after_(after), path_(std::move(path)), tells_position_(tells_position) {
        ++source_->event_streams;
    }
    ~event_stream() {
        --source_->event_streams;
        if (end_wait_ && source_->reader) end_wait_();
    }

    void read(piece_taker taker) {
        const bool is_first = !std::exchange(has_begun_, true);
        if (is_first && tells_position_) return taker({position_event()});
        // The node may have had no leader to ask when the stream began.
        check_foreign(source_, after_, alive_.guard([this, take = std::move(taker)](bool is_foreign) mutable {
            if (is_foreign) take({{}, body_piece::then::end});
            else follow(std::move(take));
        }));
    }

private:
    void follow(piece_taker taker) {
        if (!source_->reader) return taker({{}, body_piece::then::end});
        auto arrived = alive_.guard([this, take = std::move(taker)](history::record_page page) {
            end_wait_ = nullptr;
            take(piece_of(std::move(page)));
        });
        end_wait_ = source_->reader->follow(after_, path_, comment_interval, std::move(arrived));
    }

    std::string position_event() const {
        const std::string index = std::to_string(after_.value);
        return tells_position_ ? "event: position\nid: " + index + "\ndata: {\"index\":" + index + "}\n\n" : "";
    }

    body_piece piece_of(history::record_page page) {
        // The client learns the reason when it resumes.
        if (page.refused != history::refusal::none) return {{}, body_piece::then::end};
        after_ = std::max(after_, page.next);
        if (page.records.empty()) return {": " + std::to_string(after_.value) + "\n\n" + position_event()};
        body_piece piece;
        for (history::record& record : page.records) {
            const bool is_written = std::ranges::all_of(record.changes, &history::change::on_disk);
            if (record.gap_from) record.changes.clear();  // they may be as many as the tree has entries
            boost::json::object data = to_json_object(record);
            if (record.gap_from && !is_written) data["on_disk"] = false;
            piece.bytes += std::string("event: ") + (record.gap_from ? "reset" : "change") +
                           "\nid: " + std::to_string(record.index.value) + "\ndata: " + boost::json::serialize(data) +
                           "\n\n";
        }
        return piece;
    }

    shared_history source_;
    log_index after_;
    std::string path_;
    bool tells_position_;
    bool has_begun_ = false;
    unique_function<void()> end_wait_;
    lifetime alive_;
};

inline admin_answer events_answer(const shared_history& source, log_index after, std::string path,
                                  bool tells_position) {
    if (source->event_streams >= event_stream::streams_max)
        return admin_answer::failure(http_status::service_unavailable,
                                     "too many streams of events are open: wait for one to end");
    admin_answer answer{.content_type = "text/event-stream", .is_endless = true};
    answer.headers.emplace_back(index_header, std::to_string(after.value));
    answer.headers.emplace_back("X-Accel-Buffering", "no");  // otherwise nginx holds the events back
    answer.pieces = [stream = std::make_unique<event_stream>(source, after, std::move(path), tells_position)](
                        piece_taker take) { stream->read(std::move(take)); };
    return answer;
}

inline admin_answer foreign_index_answer(log_index index, const history::extent& range) {
    const std::string text = "index " + std::to_string(index.value) +
                             " is not from this cluster, whose newest index is " + std::to_string(range.newest.value);
    return {http_status::gone,
            boost::json::serialize(boost::json::object{{"error", text}, {"oldest", range.oldest.value}})};
}

inline admin_reaction get_events(const shared_history& source, const query& given, const http_request& asked) {
    const history::extent range = source->reader->range();
    const std::string_view resumed = asked["Last-Event-ID"];
    const auto after =
        resumed.empty() ? given.number("after", range.newest.value) : parse_number<std::uint64_t>(resumed);
    if (!after) return bad_request("after and Last-Event-ID must be an index");
    if (*after < range.oldest.value) return source->refusal(history::refusal::too_old);
    const bool tells_position = std::string_view(asked["Accept"]).contains("text/event-stream");
    if (*after <= range.newest.value) return events_answer(source, log_index(*after), given.path(), tells_position);
    return plain_wait([source, index = log_index(*after), path = given.path(), tells_position](answer_taker answer) {
        check_foreign(source, index, [source, index, path, tells_position, send = std::move(answer)](bool is_foreign) {
            send(is_foreign ? foreign_index_answer(index, source->reader->range())
                            : events_answer(source, index, path, tells_position));
        });
    });
}

inline admin_route event_route(const shared_history& source) {
    return history_route(source, "/events", http_verb::get, {"after", "path"}, get_events);
}

}  // namespace lockstep::detail
