// An ordered map with cheap copies. Copying only changes a reference count, and a modified copy shares all but O(log n)
// nodes. Use it to share state with other threads, or to keep and compare old versions. Otherwise std::map is faster.
#pragma once

#include <boost/smart_ptr/intrusive_ptr.hpp>
#include <boost/smart_ptr/intrusive_ref_counter.hpp>

#include <bit>
#include <cstddef>
#include <functional>
#include <iterator>
#include <utility>
#include <vector>

namespace lockstep {

/// A weight-balanced tree (Adams; parameters of Hirai and Yamamoto, "Balancing weight-balanced trees", 2011). A change
/// copies the nodes on its path that other maps share, so keys and values should be cheap to copy.
///
/// Complexity: find, lower_bound, assign and erase are O(log n); copying is O(1). Thread safety: different maps can
/// be used in different threads, even if they share nodes. Pointers and iterators are valid until this map is
/// changed or destroyed. If a change throws, the map can only be cleared or destroyed; its copies are unaffected.
template <class Key, class Value, class Less = std::less<>>
class persistent_map {
    struct node;
    using link = boost::intrusive_ptr<node>;

public:
    using value_type = std::pair<const Key, Value>;

    class iterator {
    public:
        using iterator_category = std::forward_iterator_tag;
        using value_type = persistent_map::value_type;
        using difference_type = std::ptrdiff_t;
        using pointer = const value_type*;
        using reference = const value_type&;

        iterator() = default;
        reference operator*() const noexcept { return path_.back()->item; }
        pointer operator->() const noexcept { return &path_.back()->item; }
        iterator& operator++() {
            const node* at = path_.back()->right.get();
            path_.pop_back();
            descend(at);
            return *this;
        }
        iterator operator++(int) {
            iterator old = *this;
            ++*this;
            return old;
        }
        friend bool operator==(const iterator& a, const iterator& b) noexcept { return a.at() == b.at(); }

    private:
        friend class persistent_map;
        const node* at() const noexcept { return path_.empty() ? nullptr : path_.back(); }
        void descend(const node* from) {
            for (; from; from = from->left.get()) path_.push_back(from);
        }
        /// A stack: the current node is on top, and below it are the ancestors that have not been visited yet.
        std::vector<const node*> path_;
    };
    using const_iterator = iterator;

    persistent_map() = default;
    /// Creates a map from item_at(0) … item_at(count - 1). Precondition: the keys are in ascending order.
    /// Complexity: O(count).
    template <class ItemAt>
    static persistent_map from_sorted(std::size_t count, ItemAt item_at) {
        persistent_map all;
        all.root_ = built(0, count, item_at);
        return all;
    }

    std::size_t size() const noexcept { return size_of(root_); }
    bool empty() const noexcept { return !root_; }

    iterator begin() const {
        iterator it;
        it.descend(root_.get());
        return it;
    }
    iterator end() const { return {}; }

    /// Returns nullptr if the key is not in the map.
    template <class Q = Key>
    const Value* find(const Q& key) const {
        const node* const found = find_node(key);
        return found ? &found->item.second : nullptr;
    }

    /// Returns the first item whose key is not less than `key`.
    template <class Q = Key>
    iterator lower_bound(const Q& key) const {
        iterator it;
        it.path_.reserve(static_cast<std::size_t>(std::bit_width(size())));
        for (const node* at = root_.get(); at;) {
            if (Less{}(at->item.first, key)) {
                at = at->right.get();
            } else {
                it.path_.push_back(at);
                at = at->left.get();
            }
        }
        return it;
    }

    /// Adds a key or replaces its value.
    void assign(Key key, Value value) { assign_in(root_, std::move(key), std::move(value)); }

    /// Removes a key. Returns false if it is not in the map.
    template <class Q = Key>
    bool erase(const Q& key) {
        const node* const found = find_node(key);
        if (!found) return false;
        erase_in(root_, Key(found->item.first));  // a copy, since `key` may refer to a node that is released on the way
        return true;
    }

    void clear() noexcept { root_.reset(); }

    friend bool operator==(const persistent_map& a, const persistent_map& b) {
        bool same = a.size() == b.size();
        if (same) diff(a, b, [&](const Key&, const Value*, const Value*) { same = false; });
        return same;
    }

    /// Calls f(key, value in a, value in b) for each difference, in order of keys. A missing value is nullptr. Shared
    /// nodes are skipped: O(d log n) for d differences between versions of the same map.
    template <class F>
    friend void diff(const persistent_map& a, const persistent_map& b, F f) {
        walk left{a.root_}, right{b.root_};
        while (!left.done() && !right.done()) {
            const piece& x = left.top();
            const piece& y = right.top();
            if (x.whole && y.whole && x.at == y.at) {
                left.pop();
                right.pop();
            } else if (x.whole || y.whole) {
                // Open the larger subtree first, so that shared subtrees meet at the top of both stacks.
                const std::size_t in_x = x.whole ? x.at->size : 0;
                const std::size_t in_y = y.whole ? y.at->size : 0;
                if (in_x >= in_y) left.open();
                if (in_y >= in_x) right.open();
            } else {
                const value_type& p = x.at->item;
                const value_type& q = y.at->item;
                const bool below = Less{}(p.first, q.first);
                const bool above = Less{}(q.first, p.first);
                if (below) f(p.first, &p.second, static_cast<const Value*>(nullptr));
                else if (above) f(q.first, static_cast<const Value*>(nullptr), &q.second);
                else if (!(p.second == q.second)) f(p.first, &p.second, &q.second);
                if (!above) left.pop();
                if (!below) right.pop();
            }
        }
        left.drain([&](const value_type& p) { f(p.first, &p.second, static_cast<const Value*>(nullptr)); });
        right.drain([&](const value_type& q) { f(q.first, static_cast<const Value*>(nullptr), &q.second); });
    }

private:
    struct node : boost::intrusive_ref_counter<node> {
        node(link l, const value_type& i, link r) : left(std::move(l)), right(std::move(r)), item(i) { update_size(); }
        void update_size() noexcept { size = size_of(left) + size_of(right) + 1; }

        link left, right;
        value_type item;
        std::size_t size = 0;
    };
    using side = link node::*;

    /// An unvisited part of the tree: a whole subtree, or a single node whose left subtree comes earlier in the walk.
    struct piece {
        const node* at;
        bool whole;
    };
    class walk {
    public:
        explicit walk(const link& root) {
            if (root) pieces_.push_back({root.get(), true});
        }
        bool done() const noexcept { return pieces_.empty(); }
        const piece& top() const noexcept { return pieces_.back(); }
        void pop() { pieces_.pop_back(); }
        void open() {
            const node* at = pieces_.back().at;
            pieces_.pop_back();
            if (at->right) pieces_.push_back({at->right.get(), true});
            pieces_.push_back({at, false});
            if (at->left) pieces_.push_back({at->left.get(), true});
        }
        template <class G>
        void drain(G g) {
            while (!done()) {
                if (top().whole) {
                    open();
                } else {
                    g(top().at->item);
                    pop();
                }
            }
        }

    private:
        std::vector<piece> pieces_;
    };

    template <class Q>
    const node* find_node(const Q& key) const {
        const node* not_less = nullptr;  // one comparison for each level
        for (const node* at = root_.get(); at;) {
            if (Less{}(at->item.first, key)) at = at->right.get();
            else not_less = std::exchange(at, at->left.get());
        }
        return not_less && !Less{}(key, not_less->item.first) ? not_less : nullptr;
    }

    static std::size_t size_of(const link& at) noexcept { return at ? at->size : 0; }
    static std::size_t weight(const link& at) noexcept { return size_of(at) + 1; }
    static link make(link left, const value_type& item, link right) {
        return link(new node(std::move(left), item, std::move(right)));
    }

    template <class ItemAt>
    static link built(std::size_t first, std::size_t last, ItemAt& item_at) {
        if (first == last) return nullptr;
        const std::size_t middle = first + (last - first) / 2;
        link left = built(first, middle, item_at);
        const value_type item = item_at(middle);
        return make(std::move(left), item, built(middle + 1, last, item_at));
    }

    /// Returns the node for a change, after replacing it with a copy if other maps share it. Precondition: no other map
    /// shares the node that contains `at`.
    static node& unshared(link& at) {
        // use_count() is an acquire load, unlike that of shared_ptr: reads by a thread that released the node are over.
        if (at->use_count() > 1) at = make(at->left, at->item, at->right);
        return *at;
    }

    /// Makes the child on the side `heavy` the top of the subtree.
    static void rotate(link& top, side heavy, side light) {
        node& parent = unshared(top);
        node& child = unshared(parent.*heavy);
        link new_top = std::exchange(parent.*heavy, std::move(child.*light));
        child.*light = std::exchange(top, std::move(new_top));
        parent.update_size();
        child.update_size();
    }

    /// Call after one insertion or removal below `top`. Precondition: no other map shares that node.
    static void rebalance(link& top) {
        constexpr std::size_t delta = 3, gamma = 2;
        node& parent = *top;
        parent.update_size();
        side heavy = &node::left, light = &node::right;
        if (weight(parent.left) < weight(parent.right)) std::swap(heavy, light);
        if (weight(parent.*heavy) <= delta * weight(parent.*light)) return;
        const node& child = *(parent.*heavy);
        if (weight(child.*light) >= gamma * weight(child.*heavy)) rotate(parent.*heavy, light, heavy);
        rotate(top, heavy, light);
    }

    static void assign_in(link& at, Key&& key, Value&& value) {
        if (!at) {
            at = make(nullptr, value_type(std::move(key), std::move(value)), nullptr);
            return;
        }
        node& here = unshared(at);
        if (Less{}(key, here.item.first)) assign_in(here.left, std::move(key), std::move(value));
        else if (Less{}(here.item.first, key)) assign_in(here.right, std::move(key), std::move(value));
        else here.item.second = std::move(value);
        rebalance(at);
    }

    /// Precondition: the key is in the subtree.
    static void erase_in(link& at, const Key& key) {
        node& here = unshared(at);
        if (Less{}(key, here.item.first)) {
            erase_in(here.left, key);
        } else if (Less{}(here.item.first, key)) {
            erase_in(here.right, key);
        } else if (here.left && here.right) {
            link next = take_first(here.right);
            next->left = std::move(here.left);
            next->right = std::move(here.right);
            at = std::move(next);
        } else {
            at = std::move(here.left ? here.left : here.right);
            return;
        }
        rebalance(at);
    }
    /// Takes the node with the least key out of the subtree. No other map shares the result.
    static link take_first(link& at) {
        node& here = unshared(at);
        if (!here.left) return std::exchange(at, std::move(here.right));
        link first = take_first(here.left);
        rebalance(at);
        return first;
    }

    link root_;
};

}  // namespace lockstep
