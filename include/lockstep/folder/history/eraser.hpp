// Plans how a purge or a trim takes dropped contents off this node's disk. The log is cut behind a snapshot, for a purge
// after beginning a new segment. Then each pack that holds garbage is rewritten. Does no I/O: its owner runs the steps.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/storage/chunk_store_types.hpp>

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::history {

class eraser {
public:
    struct facts {
        time_point now;
        log_index applied;
        log_index log_base;
        bool has_older_log_segments = false;  ///< see the concept erases_records
        log_index due_purge;                  ///< the newest purge that may be carried out now
    };
    enum class step : std::uint8_t {
        none,
        turn_again,
        begin_log_segment,  ///< answer with segment_begun()
        cut_log,            ///< up to the applied index
        scrub,              ///< answer with scrubbed()
    };
    struct scrub_outcome {
        bool is_held_up = false;  ///< by a purged content that is still needed, as for a peer's request
        bool has_purged = false;  ///< purged() has changed
        std::vector<unique_function<void()>> trims{};  ///< the handlers of the trims that are complete
    };

    /// Call at the start, with what an earlier run has carried out.
    void begin(log_index purged) noexcept { purged_ = purged; }
    log_index purged() const noexcept { return purged_; }

    /// scrubbed() returns `done` after a pass that begins after this call.
    void trim(unique_function<void()> done) { waiting_trims_.push_back(std::move(done)); }

    [[nodiscard]] step turn(const facts& node) {
        if (is_log_cut(node)) return begin_scrub();
        if (node.now < next_try_at_ || stage_ == stage::waiting) return step::none;
        if (stage_ == stage::scrub_again) return begin_scrub();
        if (stage_ == stage::cutting) {
            next_try_at_ = node.now + retry_after;
            return node.log_base < node.applied ? step::cut_log : step::none;
        }
        const bool has_work = !waiting_trims_.empty() || !trims_.empty() || node.due_purge > purged_;
        return has_work ? begin_pass(node) : step::none;
    }

    void segment_begun(time_point now, bool has_succeeded) {
        if (has_succeeded) go_on(stage::cutting, now);
        else go_on(stage::idle, now + retry_failure_after);
    }

    /// `report` is empty if the collection failed. For `needs_purged`, see retention::needs_purged().
    [[nodiscard]] scrub_outcome scrubbed(time_point now, const std::optional<storage::collection_report>& report,
                                         bool needs_purged) {
        if (!report || (is_purge() && needs_purged)) {
            go_on(stage::scrub_again, now + retry_failure_after);
            return {.is_held_up = report.has_value()};
        }
        ++scrubs_;
        if (report->left_garbage && (scrubs_ < scrubs_max || is_purge())) {
            go_on(stage::scrub_again, now + (scrubs_ < scrubs_max ? retry_after : retry_slowly_after));
            return {};
        }
        go_on(stage::idle, now);
        const log_index before = std::exchange(purged_, purging_);
        return {.has_purged = before != purged_, .trims = std::exchange(trims_, {})};
    }

private:
    enum class stage : std::uint8_t { idle, waiting, cutting, scrub_again };

    static constexpr duration retry_after = std::chrono::seconds(1);
    static constexpr duration retry_failure_after = std::chrono::seconds(5);
    static constexpr duration retry_slowly_after = std::chrono::seconds(30);
    /// A chunk that is in use during a collection survives it. A purge tries until none does, a trim this often.
    static constexpr unsigned scrubs_max = 5;

    bool is_purge() const noexcept { return purging_ > purged_; }
    bool is_log_cut(const facts& node) const {
        return stage_ == stage::cutting && node.log_base >= cut_to_ && !(is_purge() && node.has_older_log_segments);
    }
    void go_on(stage next, time_point at) {
        LOCKSTEP_ASSERT(stage_ == stage::waiting);
        stage_ = next;
        next_try_at_ = at;
    }

    step begin_pass(const facts& node) {
        stage_ = stage::waiting;
        purging_ = node.due_purge;
        cut_to_ = node.applied;
        for (auto& done : std::exchange(waiting_trims_, {})) trims_.push_back(std::move(done));
        scrubs_ = 0;
        if (is_purge()) return step::begin_log_segment;
        go_on(stage::cutting, node.now);
        return step::turn_again;
    }

    step begin_scrub() {
        stage_ = stage::waiting;
        return step::scrub;
    }

    log_index purged_;
    std::vector<unique_function<void()>> waiting_trims_;
    stage stage_ = stage::idle;
    time_point next_try_at_{};
    // The running pass:
    log_index purging_;
    log_index cut_to_;
    std::vector<unique_function<void()>> trims_;
    unsigned scrubs_ = 0;
};

}  // namespace lockstep::history
