// Writes two results of scans to the journal. First, that a file's timestamps are old enough to reveal any further
// edit; otherwise each start would hash the file again. Second, that a listing of a directory showed all known files.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/local/journal_records.hpp>

#include <utility>
#include <vector>

namespace lockstep {

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class scan_records {
public:
    explicit scan_records(Context& context) : context_(context) {}

    /// Call after a scan, and when all work is done. No batch may be running, so that journal records stay in order.
    /// There is no fsync: losing these records only means that files are read again.
    ///
    /// `all_seen` is false during the first full scan of a node that started without local records. Listings are not
    /// written then, because the next start would take the root's listing as proof that this scan had finished.
    void write(bool all_seen) {
        sync::edit_tracker& tracker = context_.tracker;
        std::vector<byte_buffer> records;
        const auto add = [&](entry_id id, bool listed) {
            const auto record = tracker.local().find(id);
            const bool still =
                record && !record->parked && (record->stamps_trusted || record->held != sync::hold::none);
            if (!still || !tracker.may_be_recorded(id) || context_.unconfirmed.contains(id)) return;
            sync::local_record known = *record;
            if (!listed) known.listed_ns = 0;
            records.push_back(sync::encode_record(known));
        };
        for (entry_id id : tracker.take_rerecorded()) add(id, /*listed=*/false);
        if (tracker.proposals().empty() && tracker.delayed().empty() && context_.unconfirmed.empty() && all_seen) {
            for (entry_id id : tracker.take_listed()) {
                if (id == root_entry) records.push_back(sync::encode_record(tracker.local().root()));
                else add(id, /*listed=*/true);
            }
        }
        if (records.empty()) return;
        offload(
            context_.rt, lane::files,
            [journal = context_.journal, records = std::move(records)] {
                return journal->append(records, /*sync=*/false);
            },
            alive_.guard([this](const result<>& written) { (void)context_.reports.journal_goes_on(written); }));
    }

private:
    Context& context_;
    lifetime alive_;
};

}  // namespace lockstep
