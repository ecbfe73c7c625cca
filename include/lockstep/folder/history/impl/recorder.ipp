#pragma once

#include <lockstep/folder/history/recorder.hpp>

namespace lockstep::history {

LOCKSTEP_DECL void recorder::open(log_index log_end, unique_function<void(log_index)> done) {
    started_ = host_.now();
    try_open(log_end, retries_max, std::move(done));
}

LOCKSTEP_DECL void recorder::try_open(log_index log_end, unsigned retries, unique_function<void(log_index)> done) {
    auto job = [at = point_now(), tree = host_.committed(), log_end, retries](archive& a) -> result<archive::opened> {
        if (retries == 0) return a.open(at, tree, log_end);
        return a.try_open(at, tree, log_end);
    };
    run(std::move(job), [this, log_end, retries, then = std::move(done)](result<archive::opened> found) mutable {
        if (!found) {
            // A shortage says nothing about the files, so the node waits for its end.
            const bool is_short = lockstep::detail::is_shortage(found.error());
            if (is_short && !std::exchange(has_told_shortage_, true))
                host_.observe({report::level::warning,
                               "the history cannot be opened (" + found.error().message() + "): this node waits"});
            auto again = [this, log_end, left = is_short ? retries : retries - 1, last = std::move(then)]() mutable {
                try_open(log_end, left, std::move(last));
            };
            return host_.schedule(host_.now() + retry_after, alive_.guard(std::move(again)));
        }
        const log_index purged = found->purged;
        go_on_from(std::move(*found));
        then(purged);
    });
}

LOCKSTEP_DECL void recorder::go_on_from(archive::opened found) {
    is_open_ = true;
    end_ = found.end;
    ahead_ = std::move(found.tree);
    last_edit_ms_ = found.last_edit_ms;
    started_ = host_.now();
    // A record has the time of its author, whose clock may be behind.
    const std::int64_t downtime_ms = host_.wall_ms() - std::max(end_.time_ms, found.written_ms);
    age_clock_at_start_ms_ = end_.age_clock_ms + std::clamp<std::int64_t>(downtime_ms, 0, downtime_ms_max);
}

LOCKSTEP_DECL void recorder::advance(log_index index) {
    if (!ahead_ || index <= end_.index) return;
    ahead_.reset();
    if (end_.digest == host_.committed().entries_digest()) return;
    begin_anew(point_now());
    take({range_, "does not fit this node's log, and begins anew at index " + std::to_string(end_.index.value)});
}

LOCKSTEP_DECL void recorder::applied(const folder::command& command, const folder::outcome& outcome,
                                     const std::vector<folder::entry>& former) {
    if (!is_open_ || host_.applied() <= end_.index) return;
    const folder::tree& tree = host_.committed();
    stored_record r = next_record({host_.applied(), time_of(command), age_clock_ms(), tree.entries_digest()}, tree);
    r.node = command.session.node;
    r.edits = edits_of(command, outcome, former, tree);
    bytes_recorded_ += bytes_of(r);
    if (queued_.empty()) host_.schedule(host_.now() + write_after, alive_.guard([this] { write_queued(); }));
    queued_.push_back(std::move(r));
    if (queued_.size() >= queued_max) write_queued();
}

LOCKSTEP_DECL void recorder::prepare_for(log_index index, const folder::tree& tree, unique_function<void()> done) {
    if (index <= newest() || newest() == log_index{}) return done();
    auto job = [from = end_, gap = gap_to(index, tree), old = newest_tree(), tree](archive& a) mutable {
        gap.edits = edits_between(old, tree);
        return a.prepare_gap(from, gap);
    };
    persist(std::move(job), [then = std::move(done)](bool) { then(); });
}

LOCKSTEP_DECL void recorder::installing(log_index index, const folder::tree& tree) {
    if (!is_open_ || index <= end_.index) return;
    advance(host_.applied() + 1);
    stored_record gap = gap_to(index, tree);
    const point at = gap.at;
    if (newest() == log_index{}) return begin_anew(at);  // a new node has no past to lead back to
    auto job = [one = std::vector{std::move(gap)}, old = newest_tree(), tree](archive& a) mutable {
        one.front().edits = edits_between(old, tree);
        a.append(std::move(one));
        return a.sync();
    };
    end_ = at;
    ahead_.reset();
    run(std::move(job), [this](const result<>& synced) {
        if (!synced) save([] {});
        host_.turn_soon();
    });
}

LOCKSTEP_DECL void recorder::save(unique_function<void()> done) {
    if (host_.applied() > end_.index) {
        point unchanged = end_;
        unchanged.index = host_.applied();
        queued_.push_back(next_record(unchanged, host_.committed()));
    }
    sync(std::move(done));
}

LOCKSTEP_DECL void recorder::complete_save(unique_function<void()> done) {
    if (is_saved_) done();
    else sync(std::move(done));
}

/// A start drops all records if they do not reach the snapshot. So a failed sync must not wait for the next edit.
LOCKSTEP_DECL void recorder::sync(unique_function<void()> done) {
    auto ended = [this, then = std::move(done)](bool is_synced) {
        is_saved_ = is_synced;
        if (!is_saved_ && !will_save_again_) {
            will_save_again_ = true;
            host_.schedule(host_.now() + save_again_after, alive_.guard([this] {
                will_save_again_ = false;
                complete_save([] {});
            }));
        }
        then();
    };
    persist([](archive& a) { return a.sync(); }, std::move(ended));
}

/// A snapshot follows, and a power failure would then cost all records that do not lead to it. So this waits for as long
/// as the error may pass by itself. It does not wait for a full disk, which may need the snapshot to get room.
LOCKSTEP_DECL void recorder::persist(std::function<result<>(archive&)> job, unique_function<void(bool)> done,
                                     duration pause) {
    run(job, [this, job, pause, then = std::move(done)](const result<>& stored) mutable {
        if (stored) has_told_failure_ = false;
        if (!lockstep::detail::is_transient(stored.error())) return then(stored.has_value());
        if (pause == save_again_after && !std::exchange(has_told_failure_, true))
            host_.observe({report::level::warning, "the history cannot be synced (" + stored.error().message() +
                                                       "): this node waits with its next snapshot"});
        auto again = [this, job, pause, last = std::move(then)]() mutable {
            persist(job, std::move(last), std::min(2 * pause, save_again_after));
        };
        host_.schedule(host_.now() + pause, alive_.guard(std::move(again)));
    });
}

LOCKSTEP_DECL void recorder::finish() {
    if (jobs_ == 0 && !queued_.empty()) archive_->append(std::exchange(queued_, {}));
}

struct recorder::visit_state {
    unique_function<void(const stored_record&)> visit;
    unique_function<void(bool)> done;
    log_index after{};
    log_index last{};
};

LOCKSTEP_DECL void recorder::for_each(unique_function<void(const stored_record&)> visit,
                                      unique_function<void(bool)> done) {
    visit_on(std::make_shared<visit_state>(visit_state{std::move(visit), std::move(done), {}, end_.index}));
}

LOCKSTEP_DECL void recorder::fill(const std::shared_ptr<purged_contents>& found, unique_function<void(bool)> done) {
    if (found->is_done()) return done(true);
    for_each([found](const stored_record& r) { found->add(r); },
             [this, found, then = std::move(done)](bool is_read) mutable {
                 if (!is_read) return then(false);
                 found->end_pass();
                 fill(found, std::move(then));
             });
}

/// Each job reads one segment, so that other work on the lane gets its turn.
LOCKSTEP_DECL void recorder::visit_on(const std::shared_ptr<visit_state>& state) {
    auto job = [state](archive& a) -> result<> {
        state->after = std::max(state->after, a.start().index);
        const auto records = a.read_after(state->after);
        if (!records) return records.error() == errc::not_found ? result<>() : result<>(records.error());
        for (const stored_record& r : *records) state->visit(r);
        state->after = records->empty() ? state->last : records->back().at.index;
        return {};
    };
    run(std::move(job), [this, state](const result<>& read) {
        if (read && state->after < state->last) visit_on(state);
        else state->done(read.has_value());
    });
}

LOCKSTEP_DECL point recorder::point_now() const {
    return {host_.applied(), host_.wall_ms(), age_clock_ms(), host_.committed().entries_digest()};
}

/// Times do not decrease, unless the last one came from a clock that has since been set back.
LOCKSTEP_DECL std::int64_t recorder::time_of(const folder::command& command) {
    const std::int64_t now = host_.wall_ms();
    const auto is_credible = [now](std::int64_t time) { return time > 0 && time <= now + ahead_ms_max; };
    const std::int64_t time = is_credible(command.stamp_ms) ? command.stamp_ms : now;
    last_edit_ms_ = is_credible(last_edit_ms_) ? std::max(time, last_edit_ms_) : time;
    return last_edit_ms_;
}

LOCKSTEP_DECL stored_record recorder::next_record(point at, const folder::tree& tree) {
    const log_index previous = std::exchange(end_, at).index;
    return {.at = at, .previous = previous, .tree_bytes = tree.bytes(), .tree_entries = tree.size()};
}

LOCKSTEP_DECL void recorder::take(job_report news) {
    range_ = std::move(news.range);
    if (!news.trouble.empty()) host_.observe({report::level::warning, "the history " + news.trouble});
}

LOCKSTEP_DECL void recorder::write_queued() {
    if (!queued_.empty()) run([](archive&) {}, [] {});
}

/// Without its edits, which take time to find.
LOCKSTEP_DECL stored_record recorder::gap_to(log_index index, const folder::tree& tree) const {
    const point at{index, host_.wall_ms(), age_clock_ms(), tree.entries_digest()};
    return {at, end_.index, no_node, newest(), tree.bytes(), tree.size()};
}

LOCKSTEP_DECL void recorder::begin_anew(const point& at) {
    end_ = at;
    ahead_.reset();
    range_ = {at.index, at.time_ms};
    run([at](archive& a) { a.begin_anew(at); }, [] {});
}

}  // namespace lockstep::history
