// Decides when the edit tracker looks at its openings (edits/opening.hpp), and tells it what is still to be read. After
// `chmod -R` there may be thousands of them, so the looks get only a share of the time. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/large/large_file_reader.hpp>
#include <lockstep/folder/mirror/scan/absent_entries.hpp>

#include <chrono>
#include <cstdint>
#include <set>
#include <string>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop. Lifetime: the arguments must outlive this object.
template <class Context>
class opening_turns {
public:
    opening_turns(Context& context, const large_file_reader<Context>& large, const absent_entries<Context>& absent)
        : context_(context), large_(large), absent_(absent) {}

    /// Call with the directories that a scan has met, and the paths of its findings.
    void scanned(const auto& directories, const std::set<std::string>& found) {
        if (context_.tracker.openings() == 0) return;
        for (const auto& directory : directories)
            if (!found.contains(directory.path)) context_.tracker.found_unopened(directory.path);
    }

    /// Call for a removal that has to wait until the ignore rules are known. An opening above it waits as well.
    void postponed(sync::finding removal, std::uint64_t generation) {
        if (!context_.tracker.is_in_opening(removal.entry)) return;
        removal.what = sync::finding::kind::withheld;
        removal.why_withheld = sync::skip_reason::rules_unknown;
        context_.tracker.find(removal, generation);
    }

    /// Call between two scans.
    void turn() {
        const std::size_t openings = context_.tracker.openings();
        const time_point now = context_.now();
        due_ = openings == 0 ? never : rests_until_;
        if (openings == 0 || now < rests_until_) return;
        const sync::pending_reads pending{
            [this](const std::string& path) { return context_.scans.has_scan(path, false) || large_.is_read(path); },
            [this](const std::string& path) { return context_.scans.has_scan(path, /*inside=*/true); },
            !absent_.idle()};
        const sync::opening_progress progress = context_.tracker.advance_openings(now, pending);
        context_.collect_scans();
        rests_until_ = now + rest_per_visit * static_cast<std::int64_t>(progress.listed + progress.visits);
        due_ = progress.has_more() ? rests_until_ : now + idle_pause;
    }
    time_point next_due() const noexcept { return context_.tracker.openings() == 0 ? never : due_; }

private:
    static constexpr duration rest_per_visit = std::chrono::microseconds(10);
    /// Each scan, read and decision causes a turn. The timer is needed only for the limit of a stalled wait.
    static constexpr duration idle_pause = std::chrono::seconds(1);

    Context& context_;
    const large_file_reader<Context>& large_;
    const absent_entries<Context>& absent_;
    time_point rests_until_{};
    time_point due_ = never;
};

}  // namespace lockstep::detail
