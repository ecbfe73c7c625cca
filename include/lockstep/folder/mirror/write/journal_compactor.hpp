// Compacts the journal beside the batches. That work grows with the tree, and every edit waits for the journal's lane.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <utility>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class journal_compactor {
public:
    explicit journal_compactor(Context& context) : context_(context) {}

    /// Call now and then while the journal grows.
    void compact_if_due() {
        if constexpr (requires { context_.journal->begin_compaction(); }) {
            offload(
                context_.rt, lane::files, [journal = context_.journal] { return journal->begin_compaction(); },
                alive_.guard([this](auto begun) {
                    if (begun) this->prepare(std::move(*begun));
                }));
        }
    }

    /// Unlike compact_if_due(), this holds up the batches.
    void compact_now() {
        offload(
            context_.rt, lane::files, [journal = context_.journal] { return journal->compact_now(); },
            alive_.guard([this](const result<>& done) { (void)context_.reports.journal_goes_on(done); }));
    }

private:
    template <class Shortening>
    void prepare(Shortening begun) {
        auto job = [journal = context_.journal, begun = std::move(begun)]() mutable {
            journal->prepare_compaction(begun);
            return std::move(begun);
        };
        offload(context_.rt, side_lane::syncs, std::move(job),
                alive_.guard([this](Shortening prepared) { this->finish(std::move(prepared)); }));
    }

    template <class Shortening>
    void finish(Shortening prepared) {
        auto job = [journal = context_.journal, prepared = std::move(prepared)]() mutable {
            return journal->finish_compaction(std::move(prepared));
        };
        offload(context_.rt, lane::files, std::move(job),
                alive_.guard([this](const result<>& done) { (void)context_.reports.journal_goes_on(done); }));
    }

    Context& context_;
    lifetime alive_;
};

}  // namespace lockstep::detail
