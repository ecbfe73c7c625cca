// Runs the flushes of barriers and locks: collects the watcher's pending events, requests the scans that
// barrier/edit_flushes.hpp then waits for, and tells it what the parts of the mirror are still working on.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/folder/mirror/barrier/fleeting_names.hpp>
#include <lockstep/folder/mirror/displaced/displaced_edits.hpp>
#include <lockstep/folder/mirror/local/status.hpp>
#include <lockstep/folder/mirror/scan/folder_reader.hpp>
#include <lockstep/folder/mirror/scan/ignore_keeper.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop. Lifetime: the arguments must outlive this object.
template <class Context>
class flush_starter {
public:
    /// `woken` is called when a flush has queued its scans, or has ended outside of finish().
    flush_starter(Context& context, folder_reader<Context>& reader, displaced_edits<Context>& displaced,
                  ignore_keeper& ignore, unique_function<void()> woken)
        : context_(context), reader_(reader), displaced_(displaced), ignore_(ignore), woken_(std::move(woken)) {}

    void hinted(const hint& h) { fleeting_.hinted(h); }

    /// See folder_mirror::flush().
    void flush(unique_function<void()> done, std::shared_ptr<const time_point> until, const covered_edits& edits = {}) {
        auto scan = [this, path = edits.path, until = std::move(until), done = std::move(done)]() mutable {
            begin(std::move(done), std::move(until), path);
        };
        auto look = [this, edits, then = std::move(scan)]() mutable {
            // A polling watcher has just asked for a scan of everything.
            if (!edits.searches || !context_.options.barriers_search || context_.watcher.counters().polling) then();
            else reader_.find_unseen_changes(edits.path, std::move(then));
        };
        context_.watcher.flush(alive_.guard([then = std::move(look)](error_code) mutable { then(); }));
    }

    /// Ends the flushes that have nothing left to wait for. Like `large_reader`, each of `others` may still find an edit.
    void finish(const large_file_reader<Context>& large_reader, const auto&... others) {
        const auto queued = [this](const std::string& path) { return context_.scans.oldest_generation(path); };
        context_.flushes.finish(context_.now(), context_.tracker, queued, [&](const std::string& path) {
            std::optional<std::uint64_t> oldest = context_.tracker.oldest_generation();
            if (!context_.scanned_once) oldest = 0;
            for (const auto& of_part :
                 {displaced_.oldest_generation(), large_reader.oldest_generation(path), reader_.oldest_generation(),
                  ignore_.rules().oldest_generation(), others.oldest_generation()...})
                oldest = older_generation(oldest, of_part);
            return oldest;
        });
    }

private:
    /// Starts the scans that a flush waits for. Call once the watcher has reported all earlier changes.
    void begin(unique_function<void()> done, std::shared_ptr<const time_point> until, const std::string& path) {
        reader_.scan_for_barrier();
        displaced_.barrier_begins(context_.generation);
        auto durable = [this, until, then = std::move(done)] {
            if (!until || context_.now() < *until) then();
        };
        auto flushed = [this, then = std::move(durable)]() mutable {
            ignore_.removals().end_decided();
            fleeting_.make_durable(std::move(then));
        };
        context_.flushes.add(context_.generation++, std::move(flushed), std::move(until), path);
        woken_();
    }

    void wake() {
        woken_();
        context_.node.progress();
    }

    Context& context_;
    folder_reader<Context>& reader_;
    displaced_edits<Context>& displaced_;
    ignore_keeper& ignore_;
    unique_function<void()> woken_;
    fleeting_names<Context> fleeting_{context_, [this] { wake(); }};
    lifetime alive_;
};

}  // namespace lockstep::detail
