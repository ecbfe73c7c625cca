// Opens the shared log of a host, and connects it with the rest of the host's disk: it stores the log's summary, marks
// the groups that damage has hit, and tells the log when free space is scarce.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/groups/damaged_groups.hpp>
#include <lockstep/cluster/groups/summary_files.hpp>
#include <lockstep/storage/shared_log.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::detail {

struct log_keeper_options {
    std::string directory;           ///< of the host
    duration interval{};             ///< between two summaries, and between two looks at the free space
    std::uint64_t scarce_bytes = 0;  ///< less free space than this is scarce
    std::uint64_t reused_bytes = 0;  ///< of dropped segments, unless space is scarce
};

/// `Storage` is the inner log of `Shared`. Runs on the event loop. All objects passed by reference must outlive it.
template <runtime Runtime, file_system FileSystem, class Shared, log_storage Storage>
class log_keeper {
    using log_summary = storage::detail::log_summary;
    using victims = typename Shared::victims;
    using handler = typename Shared::handler;

public:
    log_keeper(Runtime& rt, FileSystem& fs, Shared& log, Storage& inner, log_keeper_options options)
        : rt_(rt), fs_(fs), log_(log), inner_(inner), options_(std::move(options)),
          files_(std::make_shared<summary_files<FileSystem>>(fs, options_.directory)) {}

    /// Groups may write once `opened` has run. `failed` may run before that or later, and must call stop().
    void open(task opened, handler failed, unique_function<void(std::string)> warn) {
        opened_ = std::move(opened);
        failed_ = std::move(failed);
        warn_ = std::move(warn);
        on_disk([files = files_] { return files->read(); },
                [this](result<log_summary> known) {
                    if (known) open_log(std::move(*known));
                    else failed_({known.error(), "cannot read its summary"});
                });
    }

    /// Removes the marks of a member that has given up its vote, unless a newer repair needs them. The job shares its
    /// lane with those that write marks, so it cannot remove one of a later repair.
    void clear_doubts(group_id group, unique_function<void(error_code)> done) {
        auto job = [&fs = fs_, path = group_path(options_.directory, group), are_needed = log_.may_be_cut(group)] {
            return are_needed ? error_code() : clear_log_doubts(fs, path).error();
        };
        on_disk(std::move(job), std::move(done));
    }

    void stop() {
        alive_.end();
        log_.close();
    }
    /// Stores the final summary. Blocking. Precondition: stop() was called, and no background job runs.
    void finish() {
        if (!stored_) return;
        log_summary last = log_.summary();
        last.is_final = true;
        if (files_->write(last)) (void)files_->write(last);  // or else this stop counts as a crash
    }

private:
    template <class Job, class Done>
    void on_disk(Job job, Done done) {
        offload(rt_, lane::files, std::move(job), alive_.guard(std::move(done)));
    }

    void open_log(log_summary known) {
        log_.open(
            std::move(known),
            [this](const std::string& damage, victims all, unique_function<void(victims)> done) {
                judge(damage, std::move(all), std::move(done));
            },
            [this](const storage_error& error) { error.code ? failed_(error) : begin(); },
            [this](const storage_error& error) { failed_(error); });
    }

    void judge(const std::string& damage, victims all, unique_function<void(victims)> done) {
        warn_(damaged_log_text(options_.directory, damage));
        auto job = [&fs = fs_, host = options_.directory, found = std::move(all)]() -> result<victims> {
            victims judged = found;
            for (auto& victim : judged) LOCKSTEP_TRY(judge_damage(fs, host, victim));
            return judged;
        };
        on_disk(std::move(job), [this, tell = std::move(done)](result<victims> judged) {
            if (!judged) return failed_({judged.error(), "cannot mark the groups that have lost records"});
            for (const auto& victim : *judged)
                if (victim.is == storage::detail::group_damage::outcome::lost) warn_(lost_records_text(victim.group));
            tell(std::move(*judged));
        });
    }

    /// The final summary of the last run would hide the loss of this run's writes.
    void begin() {
        const log_summary now = log_.summary();
        on_disk([files = files_, now] { return files->replace_both(now).error(); },
                [this, covered = now.slots.last](error_code error) {
                    if (error) return failed_({error, "cannot write its summary"});
                    stored_ = covered;
                    look_at_space();
                    std::exchange(opened_, {})();
                });
    }

    void look_at_space() {
        auto job = [&fs = fs_, path = host_log_path(options_.directory)] {
            auto place = fs.open_directory(path);
            return place ? fs.available_bytes(*place) : place.error();
        };
        on_disk(std::move(job), [this](const result<std::uint64_t>& available) {
            const bool is_scarce = available && *available < options_.scarce_bytes;
            log_.set_scarce(is_scarce);
            if constexpr (reuses_space<Storage>) inner_.keep_for_reuse(is_scarce ? 0 : options_.reused_bytes);
            rt_.schedule(rt_.now() + options_.interval, alive_.guard([this] { store_summary(); }));
        });
    }

    /// A failure only leaves an older summary.
    void store_summary() {
        const log_summary now = log_.summary();
        if (now.slots.last == stored_) return look_at_space();
        on_disk([files = files_, now] { return files->write(now).error(); },
                [this, covered = now.slots.last](error_code error) {
                    if (!error) stored_ = covered;
                    look_at_space();
                });
    }

    Runtime& rt_;
    FileSystem& fs_;
    Shared& log_;
    Storage& inner_;
    const log_keeper_options options_;
    std::shared_ptr<summary_files<FileSystem>> files_;
    task opened_;
    handler failed_;
    unique_function<void(std::string)> warn_;
    std::optional<storage::detail::log_slot> stored_;  ///< the end of the stored summary; empty until the log is open
    lifetime alive_;
};

}  // namespace lockstep::detail
