// A node sends only files that it knows to be new. Where its records cannot tell, it takes the cluster's files: after a
// join with the option `take`, in a restored directory, and on a disk that is older than its records, or has none.
//
// Meanwhile the mirror works there as on a reader (edits/set_back.hpp). Afterwards it proposes each difference between
// the disk and its records. So the taking may end only when all that was there before has a durable record of a
// committed entry, or is aside:
//
//   unseen ─► flushing ─► copying ─► clearing ─► the records and the end are made durable
//
// A path that scans cannot enter may hide more files, and sends the taking back to `unseen`.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/folder/mirror/flush_starter.hpp>
#include <lockstep/folder/mirror/local/journal_records.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>
#include <lockstep/folder/mirror/write/folder_writer.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop. Lifetime: the arguments must outlive this object.
template <class Context>
class taking {
public:
    taking(Context& context, flush_starter<Context>& flusher, const folder_writer<Context>& writer,
           displaced_edits<Context>& displaced, const large_file_reader<Context>& large, ignore_keeper& ignore)
        : context_(context), flusher_(flusher), writer_(writer), displaced_(displaced), large_(large), ignore_(ignore) {
    }

    /// Begins to take on volumes that a scan has found to be older. `tops` are their top directories.
    void begin(const std::set<entry_id>& tops) {
        for (const entry_id top : tops)
            context_.node.observe({report::level::warning, sync::older_volume_text(local_, top)});
        take(tops);
    }

    /// Call before the held paths at and below `path` are restored. Another disk in the place of a known one may have
    /// been filled from a backup.
    void begin_on_other_disks(const std::string& path) {
        if (path.empty() || !context_.node.take || context_.options.stays_reader) return;
        std::set<entry_id> tops;
        for (const auto& [id, held] : context_.tracker.held()) {
            const sync::known_record known = local_.find(id);
            const bool is_replaced = held.why == sync::hold::covered && known && known->disk.mount == mount_point::yes;
            if (is_replaced && sync::lies_in(held.path, path)) tops.insert(id);
        }
        take(tops);
    }

    /// Keeps a flush for the end, since a barrier must not pass while later edits would still go aside.
    void postpone(unique_function<void()> done, std::shared_ptr<const time_point> until) {
        std::erase_if(postponed_, [now = context_.now()](const auto& f) { return f.until && *f.until <= now; });
        postponed_.push_back({std::move(done), std::move(until)});
    }

    /// Call between two pieces of disk work. Returns true if it has started the job that ends the taking. It then calls
    /// `done()`, and no other disk work may start before that.
    template <class Done>
    bool advance(Done done) {
        if (!context_.options.is_taking || !context_.scanned_once) return false;
        if (retry_at_ <= context_.now()) retry_at_ = never;
        if (hidden_path()) {
            stage_ = stage::unseen;
            flush_.begin_anew();
            return false;
        }
        if (stage_ == stage::unseen) begin_flush();
        if (stage_ == stage::copying && has_copy()) stage_ = stage::clearing;
        if (stage_ != stage::clearing || retry_at_ != never || !is_clear()) return false;
        end(done);
        return true;
    }

    time_point next_due() const noexcept { return retry_at_; }

    /// What a person must repair before the taking can end. Empty if there is nothing.
    std::string obstacle() const {
        if (const auto hidden = hidden_path())
            return (hidden->path.empty() ? "the directory" : hidden->path) + ": " + hidden->why;
        if (failure_) return "its state directory: " + failure_.message();
        return writer_.obstacles().paths_at(context_.committed_index);
    }

private:
    enum class stage : std::uint8_t {
        unseen,    ///< scans may still find files that were there before
        flushing,  ///< until those scans have ended
        copying,   ///< until the disk has the changes up to `needed_`
        clearing,  ///< until the last local version is aside
    };
    struct postponed_flush {
        unique_function<void()> done;
        std::shared_ptr<const time_point> until;
    };

    void take(const std::set<entry_id>& tops) {
        if (tops.empty()) return;
        context_.node.take(tops);
        if (context_.options.is_reader) ignore_.follow_cluster();
        context_.proposed_before_taking = context_.tracker.last_proposed();
        stage_ = stage::unseen;
        flush_.begin_anew();
        for (const entry_id top : tops)
            if (const auto path = context_.path_of_volume(top))
                context_.scans.add({.path = *path, .inside = path->empty(), .deep = true}, context_.generation);
    }

    /// A path with files that no scan has recorded, and that an ordinary node would send once it can read them.
    std::optional<skipped_path> hidden_path() const {
        using enum sync::skip_reason;
        for (const auto& [id, held] : context_.tracker.held())
            if (context_.sets_back(held.path)) return skipped_path{held.path, sync::explain(held)};
        for (const auto& [path, why] : context_.tracker.skipped()) {
            if (!context_.sets_back(path)) continue;
            if (why == mounted_on_reader || why == in_use_by_node || why == rules_unknown)
                return skipped_path{path, sync::explain(why)};
            if (why != unreadable) continue;
            const sync::known_record known = local_.find_path(path);
            if (!known || known->type == folder::entry_type::directory) return skipped_path{path, sync::explain(why)};
        }
        return std::nullopt;
    }

    void begin_flush() {
        stage_ = stage::flushing;
        auto flushed = flush_.guard([this] {
            stage_ = stage::copying;
            needed_ = context_.committed_index;
        });
        // A flush may start disk work at once, which the caller is about to do itself.
        context_.rt.post(flush_.guard([this, flushed] { flusher_.flush(flushed, {}); }));
    }

    /// A committed file that cannot be written does not count, unless the file at its path has no record in the journal.
    bool has_copy() const {
        std::set<entry_id> unwritable;
        const std::optional<log_index> first = writer_.first_awaited(unwritable);
        const auto lacks_record = [this](entry_id id) { return context_.unconfirmed.contains(id); };
        return (!first || *first > needed_) && std::ranges::none_of(unwritable, lacks_record);
    }

    /// Whether set_back has recorded the directory, and the cluster lacks it.
    bool is_local_directory(const sync::local_record& record) const {
        return record.type == folder::entry_type::directory && record.placement_version == folder::version{} &&
               !context_.committed.find(record.id) && !context_.tracker.has_edit(record.id);
    }
    /// Whether a local directory is a mount point, or leads to one. It cannot be removed, so only its files go aside,
    /// and it is proposed as a new directory after the taking. But a node that takes its whole directory must send
    /// nothing of it, so it waits until the cluster has that path, or its operator has unmounted the disk.
    bool stays_for_mount(const sync::local_record& record) const {
        if (context_.options.is_reader || !is_local_directory(record)) return false;
        const auto stays = [this](entry_id child) { return stays_for_mount(*local_.find(child)); };
        return record.disk.mount == mount_point::yes || std::ranges::any_of(local_.children(record.id), stays);
    }
    bool must_leave(const sync::local_record& record) const {
        if (sync::is_local_version(record)) return true;
        return is_local_directory(record) && !writer_.obstacles().is_left_over(record.id) && !stays_for_mount(record);
    }

    bool is_clear() {
        if (context_.set_back.size() != 0 || displaced_.aside().size() != 0 || !large_.idle() || !ignore_.may_scan())
            return false;
        // A file that cannot be moved must not cost a walk of the whole tree in each turn.
        if (const sync::known_record last = local_.find(in_the_way_); last && must_leave(*last)) return false;
        in_the_way_ = root_entry;
        local_.for_each([this](const sync::local_record& record) {
            if (must_leave(record)) in_the_way_ = record.id;
        });
        return in_the_way_ == root_entry;
    }

    template <class Done>
    void end(Done done) {
        // A directory that stays for its ignored files would look new to the next run.
        std::vector<byte_buffer> records;
        local_.for_each([&](sync::local_record record) {
            record.listed_ns = 0;
            if (stays_for_mount(record)) records.push_back(sync::encode_record(sync::erased_record{record.id}));
            else if (is_local_directory(record)) records.push_back(sync::encode_record(record));
        });
        auto job = [journal = context_.journal, records = std::move(records), note = context_.node.note_taken] {
            const result<> synced = journal->append(records, /*sync=*/true);
            return std::pair(synced, synced ? note() : synced);
        };
        offload(context_.rt, lane::files, std::move(job), alive_.guard([this, done](const auto& results) {
            const auto& [synced, noted] = results;
            if (!context_.reports.journal_goes_on(synced)) return;
            failure_ = noted.error();
            if (!noted) retry_at_ = context_.now() + context_.options.retry_after;
            else if (stage_ == stage::clearing) ended();  // or else a further volume has come meanwhile
            done();
            context_.node.progress();
        }));
    }

    void ended() {
        forget_local_mounts();
        context_.node.taken();
        if (!context_.options.is_reader) ignore_.follow_disk();
        for (postponed_flush& waiting : std::exchange(postponed_, {}))
            flusher_.flush(std::move(waiting.done), std::move(waiting.until));
    }

    void forget_local_mounts() {
        std::vector<entry_id> staying;
        local_.for_each([&](const sync::local_record& record) {
            if (stays_for_mount(record)) staying.push_back(record.id);
        });
        for (const entry_id id : staying) {
            if (auto path = local_.path_of(id))
                context_.scans.add({.path = std::move(*path), .deep = true}, context_.generation);
            context_.tracker.removed(id);
        }
    }

    Context& context_;
    const sync::local_tree& local_ = context_.tracker.local();
    flush_starter<Context>& flusher_;
    const folder_writer<Context>& writer_;
    displaced_edits<Context>& displaced_;
    const large_file_reader<Context>& large_;
    ignore_keeper& ignore_;

    stage stage_ = stage::unseen;
    log_index needed_;
    entry_id in_the_way_ = root_entry;  ///< what the last is_clear() has found
    error_code failure_;                ///< of the last end()
    time_point retry_at_ = never;
    std::vector<postponed_flush> postponed_;
    lifetime flush_;
    lifetime alive_;
};

}  // namespace lockstep::detail
