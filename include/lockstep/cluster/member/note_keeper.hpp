// Keeps a member's log_note up to date on its disk. No commit waits for that.
//
// The note is overwritten soon after each change, which is enough for a kill. It is synced once the log has come to rest,
// and at a stop. An error only makes it try again, since a note that is old or missing loses no entry.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/raft/core.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <utility>
#include <vector>

namespace lockstep {

/// Runs on the event loop. All objects passed by reference must outlive it.
template <runtime Runtime>
class note_keeper {
public:
    /// The log is at rest when the note has not changed for this long.
    static constexpr duration rest_after = std::chrono::seconds(1);

    note_keeper(Runtime& rt, const member_options& options) : rt_(rt), options_(options) {}

    /// Call when the consensus core begins. `stored` is what the last run has noted of this cluster.
    void begin(note_file file, const log_note& stored, const node_identity& identity, const recovered_log& log) {
        file_ = std::move(file);
        wanted_ = written_ = stored;
        wanted_.cluster = identity.founding->cluster;
        wanted_.disk = identity.disk;
        wanted_.promise = log_promise::of(log);
    }

    /// Call when a write of the log is durable.
    void stored(log_promise reached) {
        if (reached.term == wanted_.promise.term) reached.last = std::max(reached.last, wanted_.promise.last);
        wanted_.promise = reached;
    }
    /// A replay does not lower the applied entry. That would erase the proof that the log has lost entries.
    void follow(const raft::core& core, const std::vector<term_span>& terms) {
        const log_index applied = core.applied_index();
        if (applied > wanted_.applied.index) wanted_.applied = {applied, *core.term_at(applied)};
        wanted_.terms = terms;
    }
    /// Call when the node has done any work. Its journal, if it has one, may have grown.
    void look_at_journal() noexcept { is_journal_due_ = static_cast<bool>(file_.find_journal_end); }

    /// Call a few times a second, after follow().
    void turn(time_point now) {
        if (!file_.write || is_writing_) return;
        const bool has_changed = wanted_ != written_;
        if (!has_changed && sync_at_ <= now) write(/*syncs=*/true);
        else if ((has_changed || is_journal_due_) && write_at_ <= now) write(/*syncs=*/false);
    }

    void stop() noexcept {
        alive_.end();
        *is_stopped_ = true;
    }
    /// Writes and syncs the last note, and lets go of the file. Blocking. Precondition: stop() was called.
    void finish(bool writes) {
        const note_file file = std::exchange(file_, {});
        if (writes && file.write) (void)file.write(wanted_, /*syncs=*/true);
    }

private:
    struct outcome {
        log_note note;
        bool is_durable = false;
    };

    void write(bool syncs) {
        is_writing_ = true;
        is_journal_due_ = false;
        auto job = [file = file_, note = wanted_, old = written_, syncs, is_stopped = is_stopped_]() mutable {
            if (file.find_journal_end) note.journal = file.find_journal_end();
            const bool is_due = !*is_stopped && (syncs || note != old);  // finish() may have written a newer one
            const bool is_written = is_due && file.write(note, syncs).has_value();
            return outcome{std::move(note), /*is_durable=*/syncs && is_written};
        };
        offload(rt_, lane::files, std::move(job), alive_.guard([this, syncs](outcome done) {
            is_writing_ = false;
            if (syncs || done.note != written_) ended(std::move(done));
        }));
    }

    void ended(outcome done) {
        write_at_ = rt_.now() + options_.note_interval;
        sync_at_ = done.is_durable || !options_.syncs_note ? never : rt_.now() + rest_after;
        wanted_.journal = done.note.journal;
        written_ = std::move(done.note);
    }

    Runtime& rt_;
    const member_options& options_;
    note_file file_;
    log_note wanted_;
    log_note written_;
    time_point write_at_{};
    time_point sync_at_ = never;
    bool is_journal_due_ = false;
    bool is_writing_ = false;
    std::shared_ptr<std::atomic<bool>> is_stopped_ = std::make_shared<std::atomic<bool>>(false);
    lifetime alive_;
};

}  // namespace lockstep
