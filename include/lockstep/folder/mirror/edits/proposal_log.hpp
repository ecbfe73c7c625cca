// Makes each edit and its record in the journal durable before its command leaves the node. After any crash, the next
// start then knows all edits that the cluster may have committed (recovery/own_edits.hpp), and the disk has them.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/edits/edit_syncs.hpp>
#include <lockstep/folder/mirror/edits/mirror_reports.hpp>
#include <lockstep/folder/mirror/local/callbacks.hpp>
#include <lockstep/folder/mirror/local/journal_records.hpp>
#include <lockstep/folder/mirror/local/root.hpp>

#include <chrono>
#include <cstddef>
#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace lockstep {

/// Runs on the event loop. Lifetime: the arguments that are passed by reference must outlive this object.
template <runtime Runtime, file_system FileSystem, class Journal>
class proposal_log {
public:
    proposal_log(Runtime& rt, FileSystem& fs, const sync::root_location& root, std::shared_ptr<Journal> journal,
                 const folder_mirror_callbacks& node, const mirror_reports& reports)
        : rt_(rt), fs_(fs), root_(root), journal_(std::move(journal)), node_(node), reports_(reports) {}

    /// Stores the edit tracker's notes, makes the `syncs`, and then submits the commands in order. Calls during a write
    /// share the next one.
    void add(const std::vector<sync::journal_record>& notes, std::vector<folder::command> commands = {},
             sync::edit_syncs syncs = {}) {
        syncs_.add(std::move(syncs));
        for (const sync::journal_record& note : notes) {
            if (const auto* edit = std::get_if<sync::proposed_edit>(&note)) open_.insert(edit->entry);
            needs_sync_ = needs_sync_ || std::holds_alternative<sync::whole_record>(note) ||
                          std::holds_alternative<sync::erased_record>(note);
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
        const auto records = std::make_shared<const std::vector<byte_buffer>>(std::exchange(records_, {}));
        const auto syncs = std::make_shared<sync::edit_syncs>(std::exchange(syncs_, {}));
        offload(
            rt_, lane::files,
            [&fs = fs_, root = root_, syncs, journal = journal_, records,
             is_synced = std::exchange(needs_sync_, false)] {
                const result<> synced = sync::sync_edits(fs, root, *syncs);
                // Closing the last descriptor of a removed file frees its blocks, which must not hold up the event loop.
                for (auto& inode : syncs->inodes) inode.sync = {};
                const bool goes_on = synced || sync::must_sync_again(synced.error());
                return std::pair(synced, goes_on ? append(*journal, *records, is_synced) : result<>());
            },
            alive_.guard([this, records, syncs,
                          commands = std::exchange(commands_, {})](const std::pair<result<>, result<>>& results) {
                const auto& [synced, written] = results;
                if (synced.error() == errc::halted) return;
                if (sync::must_sync_again(synced.error())) syncs_.add(std::move(*syncs));
                else if (!synced) return reports_.write_failed("a file or directory", synced.error());
                if (!reports_.journal_goes_on(written)) return;
                if (!synced || !written || !held_commands_.empty()) hold(*records, commands);
                else
                    for (const folder::command& command : commands) node_.submit(command);
                if (--writes_ == 0) flush();
            }));
    }

private:
    static constexpr duration full_disk_pause = std::chrono::milliseconds(200);

    /// Proposals draw on the node's reserve, since a removal among them may be the way to make room.
    static result<> append(Journal& journal, const std::vector<byte_buffer>& records, bool is_synced) {
        const auto write = [&] { return journal.append(records, is_synced); };
        if constexpr (requires { journal.drawing(write); })
            if (is_synced) return journal.drawing(write);
        return write();
    }

    /// Keeps commands and their proposals until there are room, descriptors and a root. Other notes could be outdated by then.
    void hold(const std::vector<byte_buffer>& records, const std::vector<folder::command>& commands) {
        if (commands.empty()) return;
        if (held_commands_.empty()) retry_later();
        held_commands_.append_range(commands);
        for (const byte_buffer& bytes : records) {
            const sync::journal_record note = *sync::decode_record(bytes);
            const auto* const edit = std::get_if<sync::proposed_edit>(&note);
            if (edit && edit->sequence >= held_commands_.front().sequence) held_records_.push_back(bytes);
        }
    }
    void retry_later() {
        rt_.schedule(rt_.now() + full_disk_pause, alive_.guard([this] {
            if (writes_ != 0) return retry_later();
            records_ = std::exchange(held_records_, {});
            add({}, std::exchange(held_commands_, {}));
        }));
    }

    Runtime& rt_;
    FileSystem& fs_;
    const sync::root_location& root_;
    std::shared_ptr<Journal> journal_;
    const folder_mirror_callbacks& node_;
    const mirror_reports& reports_;
    std::set<entry_id> open_;                ///< entries whose last word in the journal is a proposal
    std::vector<byte_buffer> records_;       ///< for the next write
    std::vector<folder::command> commands_;  ///< wait for `records_`
    sync::edit_syncs syncs_;                 ///< to make before the next write
    std::vector<byte_buffer> held_records_;
    std::vector<folder::command> held_commands_;
    bool needs_sync_ = false;
    std::size_t writes_ = 0;  ///< in progress
    lifetime alive_;
};

}  // namespace lockstep
