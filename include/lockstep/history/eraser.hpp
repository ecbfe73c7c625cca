// Takes what the history has dropped off this node's disk, for a purge or a trim. It cuts the log behind a snapshot, for a
// purge after beginning a new segment. Then it rewrites each pack that holds garbage. Runs on the event loop.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/history/host.hpp>
#include <lockstep/history/retention.hpp>

#include <cstdint>
#include <utility>
#include <vector>

namespace lockstep::history {

class eraser {
public:
    /// `erased` is called when the purges up to an index are carried out.
    eraser(host& node, const retention& kept, unique_function<void(log_index)> erased)
        : host_(node), kept_(kept), erased_(std::move(erased)) {}
    void close() { alive_.end(); }

    /// Call at the start, with what an earlier run has carried out.
    void begin(log_index purged) noexcept { purged_ = purged; }
    log_index purged() const noexcept { return purged_; }

    /// Calls `done` after a pass that begins after this call.
    void trim(unique_function<void()> done) {
        trims_.push_back(std::move(done));
        host_.turn_soon();
    }

    void turn() {
        if (host_.now() < next_try_at_ && !is_log_cut()) return;
        if (stage_ == stage::idle && (!trims_.empty() || due_purge() > purged_)) begin_pass();
        else if (stage_ == stage::cutting) is_log_cut() ? scrub() : cut_log();
        else if (stage_ == stage::scrub_again) scrub();
    }

private:
    enum class stage : std::uint8_t { idle, waiting, cutting, scrub_again };

    static constexpr duration retry_after = std::chrono::seconds(1);
    static constexpr duration retry_failure_after = std::chrono::seconds(5);
    static constexpr duration retry_slowly_after = std::chrono::seconds(30);
    /// A chunk that is in use during a collection survives it. A purge tries until none does, a trim this often.
    static constexpr unsigned scrubs_max = 5;

    /// A purge waits for the directory, since the writer still fetches and retires former contents.
    log_index due_purge() const {
        const auto purges = host_.committed().purges();
        const log_index newest = purges.empty() ? log_index{} : purges.back().index;
        return newest > purged_ && host_.is_writing(newest) ? purged_ : newest;
    }
    bool is_purge() const noexcept { return purging_ > purged_; }
    bool is_log_cut() const {
        return stage_ == stage::cutting && host_.log_base() >= cut_to_ &&
               !(is_purge() && host_.has_older_log_segments());
    }
    void go_on(stage next, duration pause) {
        stage_ = next;
        next_try_at_ = host_.now() + pause;
        host_.turn_soon();
    }

    void begin_pass() {
        stage_ = stage::waiting;
        purging_ = due_purge();
        cut_to_ = host_.applied();
        trims_covered_ = trims_.size();
        scrubs_ = 0;
        if (!is_purge()) return go_on(stage::cutting, {});
        host_.forget_requests();
        host_.begin_log_segment(alive_.guard([this](bool begun) {
            if (begun) go_on(stage::cutting, {});
            else go_on(stage::idle, retry_failure_after);
        }));
    }

    void cut_log() {
        if (host_.log_base() < host_.applied()) host_.cut_log(host_.applied());
        next_try_at_ = host_.now() + retry_after;
    }

    void scrub() {
        stage_ = stage::waiting;
        host_.scrub(alive_.guard([this](const std::optional<storage::collection_report>& report) {
            if (!report) return go_on(stage::scrub_again, retry_failure_after);
            if (is_purge() && kept_.needs_purged()) {
                host_.forget_requests();
                return go_on(stage::scrub_again, retry_failure_after);
            }
            if (report->left_garbage && ++scrubs_ < scrubs_max) return go_on(stage::scrub_again, retry_after);
            if (report->left_garbage && is_purge()) return go_on(stage::scrub_again, retry_slowly_after);
            finish();
        }));
        host_.turn_soon();
    }

    void finish() {
        go_on(stage::idle, {});
        for (std::size_t i = 0; i < trims_covered_; ++i) host_.post(alive_.guard(std::move(trims_[i])));
        trims_.erase(trims_.begin(), trims_.begin() + static_cast<std::ptrdiff_t>(trims_covered_));
        if (std::exchange(purged_, purging_) != purging_) erased_(purged_);
    }

    host& host_;
    const retention& kept_;
    unique_function<void(log_index)> erased_;
    log_index purged_;
    std::vector<unique_function<void()>> trims_;
    stage stage_ = stage::idle;
    time_point next_try_at_{};
    // The running pass:
    log_index purging_;
    log_index cut_to_;
    std::size_t trims_covered_ = 0;
    unsigned scrubs_ = 0;
    lifetime alive_;
};

}  // namespace lockstep::history
