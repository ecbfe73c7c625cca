// Turns applied commands into records, and gives them to the archive in batches, so that a commit waits for no write.
// Runs on the event loop.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/folder/history/archive.hpp>
#include <lockstep/folder/history/host.hpp>
#include <lockstep/folder/history/purged_contents.hpp>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

namespace lockstep::history {

class recorder {
public:
    recorder(host& node, std::shared_ptr<archive> records) : host_(node), archive_(std::move(records)) {}

    /// Call once the snapshot is loaded. `done` gets the index up to which purges are carried out.
    LOCKSTEP_DECL void open(log_index log_end, unique_function<void(log_index purged)> done);
    void close() { alive_.end(); }
    bool is_open() const noexcept { return is_open_; }

    /// Call before each log entry is applied.
    LOCKSTEP_DECL void advance(log_index index);
    /// Call after a command has touched entries.
    LOCKSTEP_DECL void applied(const folder::command& command, const folder::outcome& outcome,
                               const std::vector<folder::entry>& former);
    /// Call after save(), before another node's snapshot becomes the one that a start loads. Waits like save().
    LOCKSTEP_DECL void prepare_for(log_index index, const folder::tree& tree, unique_function<void()> done);
    /// Call before the snapshot `tree` replaces the committed tree.
    LOCKSTEP_DECL void installing(log_index index, const folder::tree& tree);
    /// Makes the records up to the applied index durable, and waits for a failing disk. If the disk is full or refuses
    /// the write, it keeps trying after `done`.
    LOCKSTEP_DECL void save(unique_function<void()> done);
    /// Repeats the last save() now if that has failed. `done` may run inside the call.
    LOCKSTEP_DECL void complete_save(unique_function<void()> done);
    /// Call at an orderly stop. Writes the last records, unless a job has the archive. Blocking.
    LOCKSTEP_DECL void finish();

    /// The newest known state. After a start it may be ahead of the node, which learns from a leader what is committed.
    log_index newest() const { return std::max(end_.index, host_.applied()); }
    const folder::tree& newest_tree() const {
        return ahead_ && end_.index > host_.applied() ? *ahead_ : host_.committed();
    }
    /// The state after the last record.
    const point& end() const noexcept { return end_; }
    /// As of the last job. Its `bytes` are those of the records.
    const extent& range() const noexcept { return range_; }
    /// The size of all records of this run.
    std::uint64_t bytes_recorded() const noexcept { return bytes_recorded_; }
    std::int64_t age_clock_ms() const {
        return age_clock_at_start_ms_ + std::chrono::floor<std::chrono::milliseconds>(host_.now() - started_).count();
    }

    /// Calls `job(archive&)` outside the loop, with all records so far in the archive. Passes its result, if any, to
    /// `done`.
    template <class Job, class Done>
    void run(Job job, Done done) {
        if constexpr (std::is_void_v<std::invoke_result_t<Job&, archive&>>) {
            auto with_result = [work = std::move(job)](archive& records) mutable {
                work(records);
                return true;
            };
            run(std::move(with_result), [then = std::move(done)](bool) mutable { then(); });
        } else {
            auto in_archive = [records = archive_, batch = std::exchange(queued_, {}),
                               work = std::move(job)]() mutable {
                records->append(std::move(batch));
                auto made = work(*records);
                return std::pair(std::move(made), job_report{records->range(), records->take_trouble()});
            };
            ++jobs_;
            offload(host_, lane::reads, std::move(in_archive),
                    alive_.guard([this, then = std::move(done)](auto out) mutable {
                        --jobs_;
                        take(std::move(out.second));
                        then(std::move(out.first));
                    }));
        }
    }

    /// Calls `visit` outside the loop with each record so far, oldest first. `done` gets false if some were unreadable.
    LOCKSTEP_DECL void for_each(unique_function<void(const stored_record&)> visit, unique_function<void(bool)> done);
    /// Gives `found` all its passes. `done` may run inside the call.
    LOCKSTEP_DECL void fill(const std::shared_ptr<purged_contents>& found, unique_function<void(bool)> done);

    /// Reads the archive, so no job may run meanwhile.
    void check_invariants() const { archive_->check_invariants(); }

private:
    /// A node that is killed loses the records of this time, if a snapshot then replaces its log.
    static constexpr duration write_after = std::chrono::milliseconds(10);
    static constexpr std::size_t queued_max = 1024;
    /// A stamp that is further ahead of this node's clock is wrong.
    static constexpr std::int64_t ahead_ms_max = 60'000;
    static constexpr std::int64_t downtime_ms_max = 24 * 3600'000;
    /// A failed read at a start would cost all records. The retries take a second.
    static constexpr unsigned retries_max = 10;
    static constexpr duration retry_after = std::chrono::milliseconds(100);
    static constexpr duration save_again_after = std::chrono::seconds(1);

    struct job_report {
        extent range;
        std::string trouble;
    };
    struct visit_state;

    LOCKSTEP_DECL void try_open(log_index log_end, unsigned retries, unique_function<void(log_index)> done);
    LOCKSTEP_DECL void go_on_from(archive::opened found);
    LOCKSTEP_DECL void persist(std::function<result<>(archive&)> job, unique_function<void(bool)> done,
                               duration pause = retry_after);
    LOCKSTEP_DECL void sync(unique_function<void()> done);
    LOCKSTEP_DECL point point_now() const;
    LOCKSTEP_DECL std::int64_t time_of(const folder::command& command);
    LOCKSTEP_DECL stored_record next_record(point at, const folder::tree& tree);
    LOCKSTEP_DECL stored_record gap_to(log_index index, const folder::tree& tree) const;
    LOCKSTEP_DECL void begin_anew(const point& at);
    LOCKSTEP_DECL void take(job_report news);
    LOCKSTEP_DECL void visit_on(const std::shared_ptr<visit_state>& state);
    LOCKSTEP_DECL void write_queued();

    host& host_;
    std::shared_ptr<archive> archive_;
    bool is_open_ = false;
    bool has_told_shortage_ = false;
    bool has_told_failure_ = false;
    bool is_saved_ = true;  ///< the last sync has succeeded
    bool will_save_again_ = false;
    point end_;
    std::optional<folder::tree> ahead_;  ///< the tree at `end_`, until the node has applied more than that
    std::vector<stored_record> queued_;
    std::size_t jobs_ = 0;  ///< that have not answered
    extent range_;
    std::uint64_t bytes_recorded_ = 0;
    std::int64_t last_edit_ms_ = 0;
    time_point started_{};
    std::int64_t age_clock_at_start_ms_ = 0;
    lifetime alive_;
};

}  // namespace lockstep::history

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/history/impl/recorder.ipp>
#endif
