// What a member knows of the committed part of its log, also where that has been cut: which term holds which indexes.
// Two members whose knowledge does not fit into one log have committed different entries. No I/O.
//
// The knowledge may have gaps, so it never proves that two logs agree.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/codec/member_messages.hpp>

#include <algorithm>
#include <cstdint>
#include <vector>

namespace lockstep {

class committed_terms {
public:
    /// In ascending order of term, and at most term_spans_max.
    const std::vector<term_span>& spans() const noexcept { return spans_; }

    /// Returns whether a term or its nonce is new.
    bool add(const term_span& more) {
        if (more.term == term{} || more.last < more.first) return false;
        const auto known = std::ranges::lower_bound(spans_, more.term, {}, &term_span::term);
        if (known != spans_.end() && known->term == more.term) {
            known->first = std::min(known->first, more.first);
            known->last = std::max(known->last, more.last);
            if (known->nonce != 0 || more.nonce == 0) return false;
            known->nonce = more.nonce;
            return true;
        }
        if (known == spans_.begin() && spans_.size() == term_spans_max) return false;
        spans_.insert(known, more);
        if (spans_.size() > term_spans_max) spans_.erase(spans_.begin());
        return true;
    }

    /// Whether no log can hold both `other` and all that is known.
    bool contradicts(const term_span& other) const {
        return std::ranges::any_of(spans_, [&other](const term_span& own) {
            if (own.term < other.term) return own.last >= other.first;
            if (own.term > other.term) return other.last >= own.first;
            return own.nonce != 0 && other.nonce != 0 && own.nonce != other.nonce;
        });
    }
    bool contradicts(log_position at) const { return contradicts(term_span{at.term, at.index, at.index}); }
    bool contradicts(const std::vector<term_span>& others) const {
        return std::ranges::any_of(others, [this](const term_span& other) { return contradicts(other); });
    }

    /// Whether `at` is not before the newest known entry. No entry after it can then contradict anything.
    bool ends_by(log_position at) const noexcept {
        return spans_.empty() || (at.term >= spans_.back().term && at.index >= spans_.back().last);
    }

private:
    std::vector<term_span> spans_;
};

}  // namespace lockstep
