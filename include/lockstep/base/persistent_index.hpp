// An ordered set of pointers to immutable records, with cheap copies. Copying only changes a reference count, and a
// modified copy shares all but O(log n) nodes. Keys are read from the records, so several indexes of the same records
// take about ten bytes each for a record.
#pragma once

#include <boost/smart_ptr/intrusive_ptr.hpp>
#include <boost/smart_ptr/intrusive_ref_counter.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <type_traits>
#include <utility>
#include <vector>

namespace lockstep {

/// A B+ tree. A change copies the nodes on its path that other indexes share.
///
/// `Pointer` is a smart pointer, or a plain one if another index keeps the records alive. `KeyOf{}(record)` returns the
/// key, which has operator<=>.
///
/// Complexity: find, put and erase are O(log n); copying is O(1). Thread safety: different indexes can be used in
/// different threads, even if they share nodes. If a change throws, the index can only be destroyed; its copies are
/// unaffected.
template <class Pointer, class KeyOf>
class persistent_index {
public:
    using record = std::remove_reference_t<decltype(*std::declval<Pointer>())>;
    using key = std::invoke_result_t<KeyOf, record&>;

    persistent_index() = default;
    persistent_index(const persistent_index&) = default;
    persistent_index(persistent_index&& other) noexcept
        : root_(std::move(other.root_)), size_(std::exchange(other.size_, 0)) {}
    persistent_index& operator=(persistent_index other) noexcept {
        root_ = std::move(other.root_);
        size_ = other.size_;
        return *this;
    }
    ~persistent_index() = default;

    std::size_t size() const noexcept { return size_; }
    bool empty() const noexcept { return size_ == 0; }

    /// Returns nullptr if no record has the key.
    record* find(const key& wanted) const noexcept {
        const node* at = root_.get();
        if (!at) return nullptr;
        while (at->height != 0) at = as_branch(*at).slots[route(as_branch(*at), wanted)].below.get();
        const std::size_t i = position(as_leaf(*at), wanted);
        return is_at(as_leaf(*at), i, wanted) ? &*as_leaf(*at).slots[i] : nullptr;
    }

    /// Calls f(record&) in order of keys, from the first key that is not less than `from`, until f returns false.
    template <class F>
    void visit_from(const key& from, F f) const {
        if (root_) visit(*root_, &from, f);
    }
    /// The first record whose key is not less than `from`, or nullptr.
    record* first_from(const key& from) const noexcept {
        record* first = nullptr;
        visit_from(from, [&first](record& r) {
            first = &r;
            return false;
        });
        return first;
    }
    /// Calls f(record&) for each record, in order of keys.
    template <class F>
    void for_each(F f) const {
        auto all = [&f](record& r) {
            f(r);
            return true;
        };
        if (root_) visit(*root_, nullptr, all);
    }

    /// Adds a record, or replaces the one with its key.
    void put(Pointer fresh) {
        if (!root_) root_ = new leaf;
        const key wanted = KeyOf{}(*fresh);
        put_in(root_, wanted, std::move(fresh));
        if (root_->count < capacity) return;
        auto* const top = new branch;
        top->height = static_cast<std::uint8_t>(root_->height + 1);
        top->insert(0, slot_of(std::exchange(root_, top)));
        make_room(*top, 0);
    }

    /// Removes the record with the key. Returns false if there is none.
    bool erase(const key& wanted) {
        if (!find(wanted)) return false;
        erase_in(root_, wanted);
        while (root_->height != 0 && root_->count == 1) root_ = link(as_branch(*root_).slots[0].below);
        if (--size_ == 0) root_.reset();
        return true;
    }

    /// Calls f(record in a, record in b) for each key with different pointers, in order of keys. A missing record is
    /// nullptr. Shared nodes are skipped: O(d log n) for d differences between versions of the same index.
    template <class F>
    friend void diff(const persistent_index& a, const persistent_index& b, F f) {
        walk left(a.root_), right(b.root_);
        while (!left.done() || !right.done()) {
            const piece x = left.top(), y = right.top();
            if (x == y) {
                left.pop();
                right.pop();
            } else if (x.whole || y.whole) {
                // Open the higher subtree first, so that shared subtrees meet at the top of both stacks.
                if (x.height() >= y.height()) left.open();
                if (y.height() >= x.height()) right.open();
            } else {
                const bool has_x = x.one && (!y.one || KeyOf{}(*x.one) <= KeyOf{}(*y.one));
                const bool has_y = y.one && (!x.one || KeyOf{}(*y.one) <= KeyOf{}(*x.one));
                f(has_x ? x.one : nullptr, has_y ? y.one : nullptr);
                if (has_x) left.pop();
                if (has_y) right.pop();
            }
        }
    }

    /// The bytes of all nodes. Complexity: O(n).
    std::size_t bytes() const noexcept { return root_ ? bytes_of(*root_) : 0; }

private:
    /// A leaf then takes 256 bytes of the heap. Between changes, a node has fewer slots than this in use.
    static constexpr std::size_t capacity = 29;
    /// A node other than the root has at least this many slots in use.
    static constexpr std::size_t count_min = capacity / 3;

    struct node : boost::intrusive_ref_counter<node> {
        virtual ~node() = default;
        std::uint8_t height = 0;  ///< 0 for a leaf
        std::uint8_t count = 0;
    };
    using link = boost::intrusive_ptr<node>;

    template <class Slot>
    struct node_of final : node {
        void insert(std::size_t at, Slot slot) noexcept {
            std::move_backward(slots.data() + at, end(), end() + 1);
            slots[at] = std::move(slot);
            ++this->count;
        }
        void remove(std::size_t at) noexcept {
            *std::move(slots.data() + at + 1, end(), slots.data() + at) = {};
            --this->count;
        }
        /// Moves slots to or from the next node, so that this one has `wanted` of them.
        void share_with(node_of& next, std::size_t wanted) noexcept {
            const std::size_t both = std::size_t{this->count} + next.count;
            if (wanted > this->count) {
                Slot* const kept = next.slots.data() + (wanted - this->count);
                std::move(next.slots.data(), kept, end());
                std::move(kept, next.end(), next.slots.data());
            } else if (wanted < this->count) {
                std::move_backward(next.slots.data(), next.end(), next.slots.data() + (both - wanted));
                std::move(slots.data() + wanted, end(), next.slots.data());
            }
            this->count = static_cast<std::uint8_t>(wanted);
            next.count = static_cast<std::uint8_t>(both - wanted);
        }
        Slot* end() noexcept { return slots.data() + this->count; }

        std::array<Slot, capacity> slots{};  ///< those beyond `count` own nothing
    };
    struct child {
        record* first = nullptr;  ///< the record with the least key below
        link below;
    };
    using leaf = node_of<Pointer>;
    using branch = node_of<child>;

    static leaf& as_leaf(node& at) noexcept { return static_cast<leaf&>(at); }
    static const leaf& as_leaf(const node& at) noexcept { return static_cast<const leaf&>(at); }
    static branch& as_branch(node& at) noexcept { return static_cast<branch&>(at); }
    static const branch& as_branch(const node& at) noexcept { return static_cast<const branch&>(at); }
    static record* first_of(const node& at) noexcept {
        return at.height == 0 ? &*as_leaf(at).slots[0] : as_branch(at).slots[0].first;
    }
    static child slot_of(link below) noexcept { return {first_of(*below), std::move(below)}; }

    /// The child that has the key, or would get it.
    static std::size_t route(const branch& at, const key& wanted) noexcept {
        const child* const second = at.slots.data() + 1;
        const auto is_passed = [&](const child& c) { return KeyOf{}(*c.first) <= wanted; };
        return static_cast<std::size_t>(std::partition_point(second, second + at.count - 1, is_passed) - second);
    }
    /// The first slot whose key is not less than `wanted`.
    static std::size_t position(const leaf& at, const key& wanted) noexcept {
        const Pointer* const first = at.slots.data();
        const auto is_less = [&](const Pointer& p) { return KeyOf{}(*p) < wanted; };
        return static_cast<std::size_t>(std::partition_point(first, first + at.count, is_less) - first);
    }
    static bool is_at(const leaf& at, std::size_t i, const key& wanted) noexcept {
        return i < at.count && KeyOf{}(*at.slots[i]) == wanted;
    }

    /// Returns false if `f` did. A null `from` means from the first record.
    template <class F>
    static bool visit(const node& at, const key* from, F& f) {
        if (at.height == 0) {
            for (std::size_t i = from ? position(as_leaf(at), *from) : 0; i < at.count; ++i)
                if (!f(*as_leaf(at).slots[i])) return false;
            return true;
        }
        for (std::size_t i = from ? route(as_branch(at), *from) : 0; i < at.count; ++i, from = nullptr)
            if (!visit(*as_branch(at).slots[i].below, from, f)) return false;
        return true;
    }

    static std::size_t bytes_of(const node& at) noexcept {
        if (at.height == 0) return sizeof(leaf);
        std::size_t bytes = sizeof(branch);
        for (std::size_t i = 0; i < at.count; ++i) bytes += bytes_of(*as_branch(at).slots[i].below);
        return bytes;
    }

    /// Returns the node for a change, after replacing it with a copy if other indexes share it. Precondition: no other
    /// index shares the node that contains `at`.
    static node& unshared(link& at) {
        // use_count() is an acquire load, unlike that of shared_ptr: reads by a thread that released the node are over.
        if (at->use_count() > 1) at = at->height == 0 ? link(new leaf(as_leaf(*at))) : link(new branch(as_branch(*at)));
        return *at;
    }

    /// Moves slots between child `i` and the next one, so that child `i` has `wanted`. Removes the next if it is empty.
    static void divide(branch& parent, std::size_t i, std::size_t wanted) {
        node& left = unshared(parent.slots[i].below);
        node& right = unshared(parent.slots[i + 1].below);
        if (left.height == 0) as_leaf(left).share_with(as_leaf(right), wanted);
        else as_branch(left).share_with(as_branch(right), wanted);
        parent.slots[i].first = first_of(left);
        if (right.count == 0) parent.remove(i + 1);
        else parent.slots[i + 1].first = first_of(right);
    }

    /// Call if child `i` is full. Fills the child before it first, so that ascending keys leave full nodes behind.
    static void make_room(branch& parent, std::size_t i) {
        if (i > 0 && parent.slots[i - 1].below->count <= capacity - count_min)
            return divide(parent, i - 1, capacity - 1);
        link next = parent.height == 1 ? link(new leaf) : link(new branch);
        next->height = static_cast<std::uint8_t>(parent.height - 1);
        parent.insert(i + 1, {nullptr, std::move(next)});
        divide(parent, i, capacity / 2);
    }

    /// Call if child `i` has too few slots. Merges it with a neighbour, or takes some from there.
    static void refill(branch& parent, std::size_t i) {
        const std::size_t left = i > 0 ? i - 1 : 0;
        const std::size_t both = std::size_t{parent.slots[left].below->count} + parent.slots[left + 1].below->count;
        divide(parent, left, both < capacity ? both : both / 2);
    }

    void put_in(link& at, const key& wanted, Pointer&& fresh) {
        if (unshared(at).height == 0) {
            leaf& here = as_leaf(*at);
            const std::size_t i = position(here, wanted);
            if (is_at(here, i, wanted)) {
                here.slots[i] = std::move(fresh);
            } else {
                here.insert(i, std::move(fresh));
                ++size_;
            }
            return;
        }
        branch& here = as_branch(*at);
        const std::size_t i = route(here, wanted);
        put_in(here.slots[i].below, wanted, std::move(fresh));
        here.slots[i].first = first_of(*here.slots[i].below);
        if (here.slots[i].below->count == capacity) make_room(here, i);
    }

    /// Precondition: the key is in the subtree.
    static void erase_in(link& at, const key& wanted) {
        if (unshared(at).height == 0) return as_leaf(*at).remove(position(as_leaf(*at), wanted));
        branch& here = as_branch(*at);
        const std::size_t i = route(here, wanted);
        erase_in(here.slots[i].below, wanted);
        here.slots[i].first = first_of(*here.slots[i].below);
        if (here.slots[i].below->count < count_min) refill(here, i);
    }

    /// An unvisited part of the tree: a whole subtree, or one record. Neither at the end of a walk.
    struct piece {
        const node* whole = nullptr;
        record* one = nullptr;
        int height() const noexcept { return whole ? whole->height : -1; }
        friend bool operator==(const piece&, const piece&) = default;
    };
    class walk {
    public:
        explicit walk(const link& root) {
            if (root) pieces_.push_back({root.get()});
        }
        bool done() const noexcept { return pieces_.empty(); }
        piece top() const noexcept { return done() ? piece{} : pieces_.back(); }
        void pop() noexcept { pieces_.pop_back(); }
        void open() {
            const node& at = *top().whole;
            pop();
            for (std::size_t i = at.count; i-- > 0;)
                pieces_.push_back(at.height == 0 ? piece{nullptr, &*as_leaf(at).slots[i]}
                                                 : piece{as_branch(at).slots[i].below.get()});
        }

    private:
        std::vector<piece> pieces_;
    };

    link root_;
    std::size_t size_ = 0;
};

}  // namespace lockstep
