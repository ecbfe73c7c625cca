// Stores this node's proposals on its disk until synced records cover them (sync/proposed_edits.hpp). They are needed
// for a start after the process has ended, but not after a power failure. So the file is never synced.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/sync/proposed_edits.hpp>

#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace lockstep {

/// `Journal` has append(records, sync), and optionally clear(). Without a journal, or if it cannot be written,
/// proposals are not stored.
template <runtime Runtime, class Journal>
class proposal_log {
public:
    explicit proposal_log(Runtime& rt) : rt_(rt) {}
    proposal_log(const proposal_log&) = delete;
    proposal_log& operator=(const proposal_log&) = delete;

    /// `open` are the entries that have proposals in the journal.
    void start(std::shared_ptr<Journal> journal, std::set<entry_id> open) {
        journal_ = std::move(journal);
        open_ = std::move(open);
    }

    /// Stores the commands, and then calls `submit` with each in order.
    template <class Submit>
    void propose(std::vector<folder::command> commands, const sync::local_tree& local, Submit submit) {
        if (!journal_) {
            for (const auto& command : commands) submit(command);
            return;
        }
        for (const auto& command : commands)
            for (const sync::proposed_edit& edit : sync::edits_of(command, local)) {
                open_.insert(edit.entry);
                records_.push_back(sync::encode_proposal(edit));
            }
        write([commands = std::move(commands), submit = std::move(submit)]() mutable {
            for (const auto& command : commands) submit(command);
        });
    }

    /// Call once the synced records cover this entry.
    void recorded(entry_id entry) {
        if (open_.erase(entry) == 0) return;
        records_.push_back(sync::encode_proposal(sync::edit_recorded{entry}));
        if (std::exchange(write_posted_, true)) return;
        rt_.post(alive_.guard([this] {
            write_posted_ = false;
            if (!records_.empty()) write([] {});
        }));
    }

private:
    /// Runs on the lane of scans. On the lane of batches, it would wait milliseconds for their syncs.
    template <class Done>
    void write(Done done) {
        offload(
            rt_, lane::scan,
            [journal = journal_, records = std::exchange(records_, {}), none_open = open_.empty()] {
                if constexpr (requires { journal->clear(); })
                    if (none_open) return journal->clear();
                // Retry once, since a disk error may be transient. Without the records, the next save after a restart
                // would conflict with these proposals.
                const result<> written = journal->append(records, /*sync=*/false);
                return written || written.error() == errc::halted ? written : journal->append(records, /*sync=*/false);
            },
            alive_.guard([done = std::move(done)](result<>) mutable { done(); }));
    }

    Runtime& rt_;
    std::shared_ptr<Journal> journal_;
    std::set<entry_id> open_;           ///< entries that no synced record covers yet
    std::vector<byte_buffer> records_;  ///< records to write next
    bool write_posted_ = false;
    lifetime alive_;
};

}  // namespace lockstep
