// Checks whether a history of concurrent operations is linearizable. In such a history, each operation can be assigned
// one moment between its call and its return. Executing the operations in that order gives the recorded results.
//
// The algorithm is the search of Wing and Gong with Lowe's cache of visited states (J. Wing, C. Gong: "Testing and
// verifying concurrent objects", 1993; G. Lowe: "Testing for linearizability", 2017). It runs separately for each part
// of the state that has independent operations (A. Horn, D. Kroening: "Faster linearizability checking via
// P-compositionality", 2015). The parts are searched in turns with growing step limits, so that a difficult part does
// not hide an obvious violation in another.
//
// Pure and not thread-safe. The only limits are those passed by the caller.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/random.hpp>

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

namespace lockstep::testing {

/// An operation of a client and its result. Times may come from any clock; only their order matters.
template <class Input, class Output>
struct operation {
    std::uint64_t client = 0;
    std::int64_t called = 0;
    /// Empty if the client got no answer. The operation may then take effect at any time after its call, or never.
    std::optional<std::int64_t> returned;
    Input input{};
    Output output{};  ///< valid if `returned` is set
};

/// A sequential model of the tested object.
template <class M>
concept sequential_model = std::copyable<typename M::state> && std::equality_comparable<typename M::state> &&
                           requires(const typename M::state& s, const typename M::input& in,
                                    const typename M::output* out, std::uint64_t seed) {
                               { M::initial() } -> std::same_as<typename M::state>;
                               /// Returns the state after the operation, or nothing if it cannot have this output in this state. `out` is nullptr
                               /// if the output is unknown.
                               { M::step(s, in, out) } -> std::same_as<std::optional<typename M::state>>;
                               /// The part of the state that the operation uses. Operations on different parts must be independent.
                               { M::part(in) } -> std::totally_ordered;
                               /// A hash of the state. Two states count as equal if their hashes match for each of two seeds.
                               { M::digest(s, seed) } -> std::same_as<std::uint64_t>;
                           };
/// Optional: `static bool only_reads(const input&)` returns true for operations that never change any state. This
/// speeds up the search.

enum class verdict : std::uint8_t { linearizable, violation, unknown };

struct check_limits {
    std::uint64_t steps_max = 200'000'000;  ///< number of attempts to execute an operation, for all parts together
    std::size_t bytes_max = std::size_t{256} << 20;  ///< memory for visited states, for all parts together
};

struct check_result {
    verdict what = verdict::linearizable;
    std::uint64_t steps = 0;
    std::size_t bytes = 0;  ///< peak memory of the search for any one part of the state (Model::part)
    /// After a violation: the longest sequence of operations of one part that could be executed, as
    /// indices into the history.
    std::vector<std::size_t> longest;
    /// After a violation: an operation that had returned by the end of `longest`, but fits nowhere in the order.
    std::optional<std::size_t> misfit;
};

namespace detail {

/// A bit set of unanswered operations (calls that never returned), with 64 operations per word.
class unanswered_set {
public:
    bool contains(std::size_t i) const noexcept {
        return i / 64 < words_.size() && ((words_[i / 64] >> (i % 64)) & 1) != 0;
    }
    void add(std::size_t i) {
        if (words_.size() <= i / 64) words_.resize(i / 64 + 1);
        words_[i / 64] |= std::uint64_t{1} << (i % 64);
    }
    const std::vector<std::uint64_t>& words() const noexcept { return words_; }

private:
    std::vector<std::uint64_t> words_;  ///< the last word is never 0
};

/// The positions that the search has visited. A key hashes the model's state and the set of answered operations
/// executed so far. For each visit, the table stores which unanswered operations were executed, and how many of those
/// came after the last answered operation (`chain`).
class tried_positions {
public:
    using key = std::pair<std::uint64_t, std::uint64_t>;

    /// Whether an earlier visit to `k` makes this one redundant, because it executed only a subset of `done` and its
    /// chain was no longer. Unanswered operations are optional, so that visit had every choice that this one has. Adds
    /// the number of compared visits to `steps`.
    bool covers(key k, const unanswered_set& done, std::size_t chain, std::uint64_t& steps) const {
        if (slots_.empty()) return false;
        std::size_t at = slots_[place_of(k)].first;
        for (; at != 0; at = entries_[at - 1].next, ++steps)
            if (entries_[at - 1].chain <= chain && within(entries_[at - 1], done)) return true;
        return false;
    }
    void insert(key k, const unanswered_set& done, std::size_t chain) {
        if (is_full()) grow();
        slot& s = slots_[place_of(k)];
        if (s.first == 0) s.name = k, ++used_;
        entries_.push_back({s.first, chain, words_.size(), done.words().size()});
        words_.append_range(done.words());
        s.first = entries_.size();
    }
    /// The memory in use, plus the memory for the next insert(): while a vector grows, its old and new buffers exist at
    /// the same time.
    std::size_t bytes() const noexcept {
        const std::size_t slots = slots_.size() * sizeof(slot), entries = entries_.capacity() * sizeof(entry),
                          words = words_.capacity() * sizeof(std::uint64_t);
        const std::size_t growing =
            std::max({is_full() ? slots : 0, entries_.size() == entries_.capacity() ? entries : 0,
                      words_.size() == words_.capacity() ? words : 0});
        return slots + entries + words + 2 * growing;
    }
    void clear() { *this = {}; }

private:
    struct slot {
        key name{};
        std::size_t first = 0;  ///< index of the first entry + 1; 0 if the slot is empty
    };
    struct entry {
        std::size_t next = 0;
        std::size_t chain = 0;
        std::size_t words = 0, count = 0;
    };

    bool is_full() const noexcept { return (used_ + 1) * 4 > slots_.size() * 3; }
    bool within(const entry& e, const unanswered_set& done) const {
        if (e.count > done.words().size()) return false;
        for (std::size_t i = 0; i < e.count; ++i)
            if ((words_[e.words + i] & ~done.words()[i]) != 0) return false;
        return true;
    }
    std::size_t place_of(key k) const {
        std::size_t at = static_cast<std::size_t>(k.first) & (slots_.size() - 1);
        while (slots_[at].first != 0 && slots_[at].name != k) at = (at + 1) & (slots_.size() - 1);
        return at;
    }
    void grow() {
        std::vector<slot> before(std::max<std::size_t>(64, slots_.size() * 2));
        before.swap(slots_);
        for (const slot& s : before)
            if (s.first != 0) slots_[place_of(s.name)] = s;
    }

    std::vector<slot> slots_;
    std::vector<entry> entries_;
    std::vector<std::uint64_t> words_;
    std::size_t used_ = 0;
};

/// The search for one part of the state. It can be interrupted after any number of steps and continued later.
///
/// The search tries answered operations first. If none leads to a solution, it inserts a chain: a sequence of
/// unanswered operations. Shorter chains come first. If the whole search fails, it restarts with a length limit
/// that is higher by one (iterative deepening). So it finds solutions with few unanswered operations without trying
/// all subsets.
template <sequential_model Model>
class part_search {
    using operation_type = operation<typename Model::input, typename Model::output>;
    using state = typename Model::state;
    static constexpr std::size_t none = std::numeric_limits<std::size_t>::max();

public:
    part_search(const std::vector<operation_type>& history, std::vector<std::size_t> members)
        : history_(&history), members_(std::move(members)) {
        link();
        begin();
    }

    /// Continues the search for about `steps` steps, or until it needs more than `bytes_max` of memory. Returns nothing
    /// if it is not finished.
    std::optional<verdict> run(std::uint64_t steps, std::size_t bytes_max) {
        for (const std::uint64_t end = steps_ + steps; steps_ < end && bytes() <= bytes_max;) {
            if (open_ == 0) return verdict::linearizable;
            ++steps_;
            point& here = points_.back();
            if (!nodes_[here.at].is_return) {
                try_here();
            } else if (!std::exchange(here.others, true) && !here.has_read) {
                here.at = first_;
            } else if (!go_back()) {
                return verdict::violation;
            }
        }
        return std::nullopt;
    }

    std::uint64_t steps() const noexcept { return steps_; }
    std::size_t bytes() const noexcept {
        return tried_.bytes() + points_.capacity() * sizeof(point) + chains_ * sizeof(chain);
    }
    void tell(check_result& out) const {
        out.longest = longest_;
        if (misfit_ != none) out.misfit = misfit_;
    }

private:
    /// Calls and returns in order of time, as a linked list from which executed operations are removed. The list does
    /// not contain calls that never returned.
    struct node {
        std::size_t member = 0;  ///< index into members_
        bool is_return = false;
        std::size_t match = none;  ///< for a call: the matching return, if any
        std::size_t before = none, after = none;
    };
    /// A sequence of unanswered operations that were executed after an answered one.
    struct chain {
        state last;
        unanswered_set done;  ///< all executed unanswered operations
        std::size_t length = 0;
        std::size_t from = none;  ///< index in point::chains of the chain that this one extends
        std::size_t with = none;  ///< index in unanswered_ of this chain's last operation
    };
    /// The state of the search after an answered operation. Its chains are in order of length.
    struct point {
        std::size_t call;  ///< index in nodes_ of that operation's call; `none` for the initial point
        std::vector<chain> chains;
        std::size_t now = 0;    ///< index of the current chain
        std::size_t at;         ///< the next operation to try
        bool others = false;    ///< false: trying the operations with try_first_ set; true: trying the rest
        bool has_read = false;  ///< a read-only operation fits here, so no alternative needs to be tried
    };

    void link() {
        struct moment {
            std::int64_t at;
            bool is_return;
            std::size_t member;
        };
        std::vector<moment> moments;
        for (std::size_t m = 0; m < members_.size(); ++m) {
            const operation_type& op = (*history_)[members_[m]];
            moments.push_back({op.called, false, m});
            if (op.returned) moments.push_back({*op.returned, true, m});
        }
        // At equal times, calls sort before returns, so that the two operations count as concurrent.
        std::sort(moments.begin(), moments.end(), [](const moment& a, const moment& b) {
            return std::tuple(a.at, a.is_return, a.member) < std::tuple(b.at, b.is_return, b.member);
        });
        std::vector<std::size_t> call_of(members_.size(), none);
        nodes_.resize(moments.size());
        std::size_t last = none;
        for (std::size_t i = 0; i < moments.size(); ++i) {
            const moment& m = moments[i];
            nodes_[i] = {m.member, m.is_return, none, last, none};
            if (m.is_return) nodes_[call_of[m.member]].match = i;
            else call_of[m.member] = i;
            if (!(*history_)[members_[m.member]].returned) {
                unanswered_.push_back(i);
                continue;
            }
            (last == none ? first_ : nodes_[last].after) = i;
            last = i;
            open_ += m.is_return ? 1 : 0;
        }
        for (std::size_t m = 0; m < members_.size(); ++m) marks_.push_back({mix64(2 * m + 1), mix64(~(2 * m))});
        answered_ = open_;
        for (const std::size_t m : members_) {
            const operation_type& op = (*history_)[m];
            try_first_.push_back(op.returned && !Model::step(Model::initial(), op.input, &op.output));
        }
    }

    void begin() {
        points_.clear();
        points_.push_back({none, {}, 0, first_});
        points_.back().chains.push_back({Model::initial(), {}});
        chains_ = 1;
        tried_.insert(key_of(Model::initial()), {}, 0);
    }

    void try_here() {
        point& here = points_.back();
        const std::size_t at = here.at;
        const node& call = nodes_[at];
        here.at = call.after;
        if (try_first_[call.member] == here.others) return;
        const chain& behind = here.chains[here.now];
        const operation_type& op = (*history_)[members_[call.member]];
        auto next = Model::step(behind.last, op.input, &op.output);
        if (!next) return;
        if (only_reads(op.input)) note_read(here);
        toggle(call.member);
        const auto key = key_of(*next);
        if (tried_.covers(key, behind.done, 0, steps_)) return toggle(call.member);
        tried_.insert(key, behind.done, 0);
        --open_;
        unlink(at);
        unlink(call.match);
        point there{at, {}, 0, first_};
        there.chains.push_back({std::move(*next), behind.done});
        ++chains_;
        points_.push_back(std::move(there));
    }

    static bool only_reads(const typename Model::input& in) {
        if constexpr (requires {
                          { Model::only_reads(in) } -> std::same_as<bool>;
                      })
            return Model::only_reads(in);
        else return false;
    }
    /// Call when a read-only operation returns its recorded result in the current state. Executing it first changes no
    /// state and so rules out no solution. Therefore the other candidates at this point are skipped.
    void note_read(point& here) {
        here.has_read = true;
        while (!nodes_[here.at].is_return) here.at = nodes_[here.at].after;
    }

    /// Backtracks at a dead end: the search reached the return of an operation that it has not executed. Tries the next
    /// chain of unanswered operations, else undoes the last answered operation, else restarts with longer chains.
    /// Returns false if no alternative is left.
    bool go_back() {
        if (!longest_done_ || answered_ - open_ > *longest_done_) keep_longest();
        point& here = points_.back();
        if (!here.has_read) lengthen();
        if (++here.now < here.chains.size()) {
            here.at = first_;
            here.others = here.has_read = false;
            return true;
        }
        if (points_.size() > 1) {
            take_back();
            return true;
        }
        if (!cut_) return false;
        cut_ = false;
        ++chain_max_;
        tried_.clear();
        begin();
        return true;
    }

    /// Adds new chains: the current chain plus one unanswered operation that was called before the return at `here.at`.
    void lengthen() {
        point& here = points_.back();
        const std::size_t length = here.chains[here.now].length + 1;
        for (std::size_t u = 0; u < unanswered_.size() && unanswered_[u] < here.at; ++u) {
            if (length > chain_max_ && cut_) return;
            const chain& shorter = here.chains[here.now];
            if (shorter.done.contains(u)) continue;
            ++steps_;
            auto next = Model::step(shorter.last, (*history_)[members_[nodes_[unanswered_[u]].member]].input, nullptr);
            // Skip operations that do not change the state.
            if (!next || *next == shorter.last) continue;
            unanswered_set done = shorter.done;
            done.add(u);
            const auto key = key_of(*next);
            if (tried_.covers(key, done, length, steps_)) continue;
            if (length > chain_max_) {
                cut_ = true;
                continue;
            }
            tried_.insert(key, done, length);
            here.chains.push_back({std::move(*next), std::move(done), length, here.now, u});
            ++chains_;
        }
    }

    void take_back() {
        const std::size_t at = points_.back().call;
        chains_ -= points_.back().chains.size();
        points_.pop_back();
        toggle(nodes_[at].member);
        ++open_;
        relink(nodes_[at].match);
        relink(at);
    }

    void unlink(std::size_t i) {
        const node& n = nodes_[i];
        (n.before == none ? first_ : nodes_[n.before].after) = n.after;
        if (n.after != none) nodes_[n.after].before = n.before;
    }
    /// Operations must be added back in reverse order of their removal.
    void relink(std::size_t i) {
        const node& n = nodes_[i];
        (n.before == none ? first_ : nodes_[n.before].after) = i;
        if (n.after != none) nodes_[n.after].before = i;
    }

    void toggle(std::size_t member) { set_ = {set_.first ^ marks_[member].first, set_.second ^ marks_[member].second}; }
    tried_positions::key key_of(const state& s) const {
        return {set_.first ^ Model::digest(s, 0x9e3779b97f4a7c15u),
                set_.second ^ Model::digest(s, 0x2545f4914f6cdd1du)};
    }

    void keep_longest() {
        longest_done_ = answered_ - open_;
        longest_.clear();
        for (const point& p : points_) {
            if (p.call != none) longest_.push_back(members_[nodes_[p.call].member]);
            const std::size_t behind = longest_.size();
            for (std::size_t c = p.now; p.chains[c].with != none; c = p.chains[c].from)
                longest_.push_back(members_[nodes_[unanswered_[p.chains[c].with]].member]);
            std::reverse(longest_.begin() + static_cast<std::ptrdiff_t>(behind), longest_.end());
        }
        misfit_ = members_[nodes_[points_.back().at].member];
    }

    const std::vector<operation_type>* history_;  ///< must outlive this object
    std::vector<std::size_t> members_;
    std::vector<node> nodes_;
    std::vector<std::size_t> unanswered_;  ///< calls of unanswered operations, in order of time
    std::vector<tried_positions::key> marks_;
    std::vector<bool> try_first_;  ///< per operation: its result is impossible in the initial state; try it first
    std::size_t first_ = none;
    std::size_t open_ = 0;        ///< number of answered operations that are not executed yet
    std::size_t answered_ = 0;    ///< number of answered operations
    tried_positions::key set_{};  ///< hash of the executed answered operations
    tried_positions tried_;
    std::vector<point> points_;
    std::size_t chains_ = 0;  ///< number of chains in all points
    std::size_t chain_max_ = 1;
    bool cut_ = false;  ///< chain_max_ excluded a chain, so a higher limit may still find a solution
    std::optional<std::size_t> longest_done_;
    std::vector<std::size_t> longest_;
    std::size_t misfit_ = none;
    std::uint64_t steps_ = 0;
};

}  // namespace detail

/// Precondition: no operation returned before it was called.
template <sequential_model Model>
check_result check_linearizability(const std::vector<operation<typename Model::input, typename Model::output>>& history,
                                   const check_limits& limits = {}) {
    using part_type = std::remove_cvref_t<decltype(Model::part(history.front().input))>;
    std::map<part_type, std::vector<std::size_t>> parts;
    for (std::size_t i = 0; i < history.size(); ++i) {
        LOCKSTEP_ASSERT(!history[i].returned || history[i].called <= *history[i].returned);
        parts[Model::part(history[i].input)].push_back(i);
    }
    std::vector<detail::part_search<Model>> searches;
    for (auto& [name, members] : parts) searches.emplace_back(history, std::move(members));

    check_result out;
    std::uint64_t share = 1024;
    while (!searches.empty()) {
        for (auto search = searches.begin(); search != searches.end();) {
            const std::uint64_t before = search->steps();
            std::size_t others = 0;
            for (auto s = searches.begin(); s != searches.end(); ++s) others += s != search ? s->bytes() : 0;
            const std::size_t left = limits.bytes_max - std::min(others, limits.bytes_max);
            const auto found = search->run(std::min(share, limits.steps_max - out.steps), left);
            out.steps += search->steps() - before;
            out.bytes = std::max(out.bytes, search->bytes());
            if (found == verdict::violation) {
                out.what = verdict::violation;
                search->tell(out);
                return out;
            }
            const bool given_up = !found && (search->bytes() > left || out.steps >= limits.steps_max);
            if (given_up) out.what = verdict::unknown;  // unless another part has a violation
            search = found || given_up ? searches.erase(search) : std::next(search);
            if (out.steps >= limits.steps_max) return out;
        }
        share *= 4;
    }
    return out;
}

}  // namespace lockstep::testing
