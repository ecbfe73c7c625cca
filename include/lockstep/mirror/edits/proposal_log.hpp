// Makes each proposal durable in the journal before its command leaves the node. After any crash, the next start then
// knows all edits that the cluster may have committed (recovery/own_edits.hpp), and proposes none of them again.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/mirror/edits/mirror_reports.hpp>
#include <lockstep/mirror/local/callbacks.hpp>
#include <lockstep/mirror/local/journal_records.hpp>

#include <cstddef>
#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace lockstep {

/// Runs on the event loop. Lifetime: the arguments that are passed by reference must outlive this object.
template <runtime Runtime, class Journal>
class proposal_log {
public:
    proposal_log(Runtime& rt, std::shared_ptr<Journal> journal, const folder_mirror_callbacks& node,
                 const mirror_reports& reports)
        : rt_(rt), journal_(std::move(journal)), node_(node), reports_(reports) {}
    proposal_log(const proposal_log&) = delete;
    proposal_log& operator=(const proposal_log&) = delete;

    /// Stores the edit tracker's notes, and then submits the commands in order. Calls during a write share the next one.
    void add(const std::vector<sync::journal_record>& notes, std::vector<folder::command> commands = {}) {
        for (const sync::journal_record& note : notes) {
            if (const auto* edit = std::get_if<sync::proposed_edit>(&note)) open_.insert(edit->entry);
            needs_sync_ = needs_sync_ || std::holds_alternative<sync::whole_record>(note);
            records_.push_back(sync::encode_record(note));
        }
        needs_sync_ = needs_sync_ || !commands.empty();
        for (folder::command& command : commands) commands_.push_back(std::move(command));
        if (writes_ == 0) flush();
    }

    /// Call when a batch has written the entry's record, which makes its proposals obsolete.
    void recorded(entry_id entry) { open_.erase(entry); }
    /// Call when the entry needs no further record.
    void settled(entry_id entry) {
        if (open_.erase(entry) != 0) add({sync::edit_recorded{entry}});
    }

    /// Call before a batch, so that its records follow all earlier notes.
    void flush() {
        if (records_.empty()) return;
        ++writes_;
        offload(
            rt_, lane::files,
            [journal = journal_, records = std::exchange(records_, {}), sync = std::exchange(needs_sync_, false)] {
                return journal->append(records, sync);
            },
            alive_.guard([this, commands = std::exchange(commands_, {})](const result<>& written) {
                // Commands leave a full disk unrecorded, since only their removals can make room.
                if (!reports_.journal_goes_on(written)) return;
                for (const folder::command& command : commands) node_.submit(command);
                if (--writes_ == 0) flush();
            }));
    }

private:
    Runtime& rt_;
    std::shared_ptr<Journal> journal_;
    const folder_mirror_callbacks& node_;
    const mirror_reports& reports_;
    std::set<entry_id> open_;                ///< entries whose last word in the journal is a proposal
    std::vector<byte_buffer> records_;       ///< for the next write
    std::vector<folder::command> commands_;  ///< wait for `records_`
    bool needs_sync_ = false;
    std::size_t writes_ = 0;  ///< in progress
    lifetime alive_;
};

}  // namespace lockstep
