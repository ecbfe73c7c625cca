// Finds the tree of a past moment: copies the newest tree, and undoes records from the newest down. Runs on the event
// loop; the undoing does not.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/folder/history/recorder.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

namespace lockstep::history {

class past_trees {
public:
    past_trees(host& node, recorder& records) : host_(node), records_(records) {}

    /// `done` may run inside the call.
    void find(const moment& at, unique_function<void(past_tree)> done) {
        LOCKSTEP_ASSERT(records_.is_open());
        const log_index newest = records_.newest();
        if (at.index > newest) return done({refusal::not_yet});
        if (!at.time_ms && at.index.value_or(newest) >= records_.end().index)
            return done({refusal::none, at.index.value_or(newest), records_.newest_tree()});
        if (last_ && at.index == last_->index && last_->index >= records_.range().oldest) return done(remember(*last_));
        const auto walk = std::make_shared<undoing>(undoing{at, records_.newest_tree(), newest, records_.end().index});
        undo_on(walk, std::move(done));
    }

    /// Call after a purge, which may have changed the past.
    void forget() { last_.reset(); }

    void turn() {
        if (last_ && host_.now() >= forget_at_) last_.reset();
    }

private:
    /// A restore asks for the same tree with each file.
    static constexpr duration remember_for = std::chrono::seconds(10);

    struct undoing {
        moment wanted;
        folder::tree tree;
        log_index index;  ///< the last index at which the tree was like this
        log_index next;   ///< the record after which the tree was like this
        bool is_before_gap = false;

        /// Undoes some records. Gives nothing if there are more to undo.
        std::optional<past_tree> step(archive& records) {
            if (next <= records.start().index) {
                const bool is_known = next == records.start().index && is_reached(records.start());
                return is_known ? answer(records.start()) : past_tree{refusal::too_old};
            }
            const auto read = records.read_up_to(next);
            if (!read) return past_tree{read.error() == errc::not_found ? refusal::too_old : refusal::busy};
            if (read->empty()) return past_tree{refusal::too_old};
            for (auto r = read->rbegin(); r != read->rend(); ++r) {
                if (r->at.index != next || r->at.digest != tree.entries_digest()) return past_tree{refusal::too_old};
                if (is_reached(r->at)) return answer(r->at);
                undo(*r, tree);
                index = r->gap_from.value_or(r->at.index - 1);
                next = r->previous;
                is_before_gap = r->gap_from.has_value();
            }
            return std::nullopt;
        }

        bool is_reached(const point& p) const {
            return wanted.index ? p.index <= *wanted.index : p.time_ms <= wanted.time_ms;
        }

        /// The time at which a gap began is not known.
        past_tree answer(const point& p) const {
            if (p.digest != tree.entries_digest()) return {refusal::too_old};
            if (is_before_gap && (!wanted.index || *wanted.index > index)) return {refusal::in_gap};
            return {refusal::none, wanted.index.value_or(p.index), tree};
        }
    };

    void undo_on(const std::shared_ptr<undoing>& walk, unique_function<void(past_tree)> done) {
        records_.run([walk](archive& records) { return walk->step(records); },
                     [this, walk, then = std::move(done)](std::optional<past_tree> found) mutable {
                         if (!found) return undo_on(walk, std::move(then));
                         then(found->refused == refusal::none ? remember(*found) : *found);
                     });
    }

    past_tree remember(past_tree tree) {
        last_ = tree;
        forget_at_ = host_.now() + remember_for;
        return tree;
    }

    host& host_;
    recorder& records_;
    std::optional<past_tree> last_;
    time_point forget_at_{};
};

}  // namespace lockstep::history
