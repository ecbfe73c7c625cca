// Stores each proposal of this node in a file until the journal has the resulting local record. If the process ends in
// between, the next start learns from this file which version the disk holds (proposed_edits.hpp). The file is not
// needed after a power failure, so it is never fsynced.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/mirror/edits/proposed_edits.hpp>

#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace lockstep {

/// `Journal` is the type of the proposal file. It has append(records, sync), and optionally clear(). If the file is
/// null or cannot be written, commands are submitted without being stored.
template <runtime Runtime, class Journal>
class proposal_log {
public:
    explicit proposal_log(Runtime& rt) : rt_(rt) {}
    proposal_log(const proposal_log&) = delete;
    proposal_log& operator=(const proposal_log&) = delete;

    /// `journal` is the proposal file. `open` are the files and directories for which it already holds proposals.
    void start(std::shared_ptr<Journal> journal, std::set<entry_id> open) {
        journal_ = std::move(journal);
        open_ = std::move(open);
    }

    /// Appends the commands' edits to the proposal file, and then calls `submit(command)` for each command in order.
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

    /// Call once the journal is up to date for this file or directory. Marks its stored proposals as obsolete.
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
    /// Writes records_ to the proposal file. Uses lane::scan, because on lane::files each proposal would wait
    /// milliseconds behind the writer's fsyncs.
    template <class Done>
    void write(Done done) {
        offload(
            rt_, lane::scan,
            [journal = journal_, records = std::exchange(records_, {}), none_open = open_.empty()] {
                if constexpr (requires { journal->clear(); })
                    if (none_open) return journal->clear();
                // Retry once, since a disk error may be transient. If these records are lost, a save after a restart
                // could get an outdated base version, and conflict with this node's own earlier edit.
                const result<> written = journal->append(records, /*sync=*/false);
                return written || written.error() == errc::halted ? written : journal->append(records, /*sync=*/false);
            },
            alive_.guard([done = std::move(done)](result<>) mutable { done(); }));
    }

    Runtime& rt_;
    std::shared_ptr<Journal> journal_;
    std::set<entry_id> open_;           ///< files and directories whose stored proposals are still needed
    std::vector<byte_buffer> records_;  ///< encoded records that the next write() appends to the proposal file
    bool write_posted_ = false;
    lifetime alive_;
};

}  // namespace lockstep
