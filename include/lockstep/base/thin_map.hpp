// Deprecated: use std::map, with try_emplace() for emplace(). Its at() throws for a missing key, where this one asserts.
#pragma once

#include <lockstep/base/assert.hpp>

#include <boost/intrusive/rbtree_algorithms.hpp>

#include <cstddef>
#include <iterator>
#include <map>  // programs may rely on public headers to include it
#include <utility>

namespace lockstep::thin {

/// Owns linked nodes, and knows neither keys nor values.
class tree {
public:
    struct links {
        links* parent = nullptr;
        links* left = nullptr;
        links* right = nullptr;
        bool is_red = false;
    };
    using deleter = void (*)(links*) noexcept;

    explicit tree(deleter d) noexcept : delete_(d) { algorithms::init_header(&header_); }
    tree(tree&& other) noexcept : tree(other.delete_) { swap(other); }
    tree& operator=(tree&& other) noexcept {
        tree(std::move(other)).swap(*this);
        return *this;
    }
    ~tree() { algorithms::clear_and_dispose(&header_, delete_); }

    bool empty() const noexcept { return size_ == 0; }
    std::size_t size() const noexcept { return size_; }
    void clear() noexcept { tree(delete_).swap(*this); }

protected:
    links* root() const noexcept { return header_.parent; }
    links* first() const noexcept { return header_.left; }
    links* past_last() const noexcept { return &header_; }
    static links* next(links* node) noexcept { return algorithms::next_node(node); }
    static links* previous(links* node) noexcept { return algorithms::prev_node(node); }

    void link_before(links* place, links* node) noexcept {
        algorithms::insert_before(&header_, place, node);
        ++size_;
    }
    void unlink(links* node) noexcept {
        algorithms::erase(&header_, node);
        --size_;
    }
    void remove(links* node) noexcept {
        unlink(node);
        delete_(node);
    }

private:
    struct traits {
        using node = links;
        using node_ptr = links*;
        using const_node_ptr = const links*;
        using color = bool;
        static links* get_parent(const links* n) { return n->parent; }
        static links* get_left(const links* n) { return n->left; }
        static links* get_right(const links* n) { return n->right; }
        static color get_color(const links* n) { return n->is_red; }
        static void set_parent(links* n, links* to) { n->parent = to; }
        static void set_left(links* n, links* to) { n->left = to; }
        static void set_right(links* n, links* to) { n->right = to; }
        static void set_color(links* n, color to) { n->is_red = to; }
        static color black() { return false; }
        static color red() { return true; }
    };
    using algorithms = boost::intrusive::rbtree_algorithms<traits>;

    void swap(tree& other) noexcept {
        algorithms::swap_tree(&header_, &other.header_);
        std::swap(size_, other.size_);
    }

    mutable links header_;
    std::size_t size_ = 0;
    deleter delete_;
};

/// Order, complexity and the validity of references are those of std::map. There are two differences: at() asserts
/// that the key exists, and emplace() acts as try_emplace().
template <class Key, class Value>
class map : private tree {
public:
    struct value_type {
        const Key first;
        Value second;
    };

private:
    struct node : links {
        value_type item;
    };

    template <class Item>
    struct position {
        using iterator_category = std::bidirectional_iterator_tag;
        using difference_type = std::ptrdiff_t;
        using value_type = typename map::value_type;
        using pointer = Item*;
        using reference = Item&;

        Item& operator*() const noexcept { return static_cast<node*>(at)->item; }
        Item* operator->() const noexcept { return &static_cast<node*>(at)->item; }
        position& operator++() noexcept { return *this = {tree::next(at)}; }
        position& operator--() noexcept { return *this = {tree::previous(at)}; }
        position operator++(int) noexcept { return {std::exchange(at, tree::next(at))}; }
        position operator--(int) noexcept { return {std::exchange(at, tree::previous(at))}; }
        bool operator==(const position&) const = default;

        links* at = nullptr;
    };

public:
    using iterator = position<value_type>;
    using const_iterator = position<const value_type>;
    struct insertion {
        iterator first;
        bool second;  ///< the key was new
    };

    /// Owns an extracted item, or nothing.
    class node_type {
    public:
        node_type(const node_type&) = delete;
        node_type& operator=(const node_type&) = delete;
        ~node_type() { delete held_; }
        explicit operator bool() const noexcept { return held_ != nullptr; }
        bool empty() const noexcept { return held_ == nullptr; }
        const Key& key() const noexcept { return held_->item.first; }
        Value& mapped() const noexcept { return held_->item.second; }

    private:
        friend map;
        explicit node_type(links* held) noexcept : held_(static_cast<node*>(held)) {}
        node* held_;
    };

    map() noexcept : tree(&delete_node) {}
    map(const map& other) : map() {
        for (const value_type& item : other) link_before(past_last(), new node{{}, item});
    }
    map(map&&) noexcept = default;
    map& operator=(const map& other) {
        if (this != &other) *this = map(other);
        return *this;
    }
    map& operator=(map&&) noexcept = default;
    ~map() = default;

    using tree::clear;
    using tree::empty;
    using tree::size;

    iterator begin() noexcept { return {first()}; }
    iterator end() noexcept { return {past_last()}; }
    const_iterator begin() const noexcept { return {first()}; }
    const_iterator end() const noexcept { return {past_last()}; }

    iterator lower_bound(const Key& key) { return {search(key).bound}; }
    iterator find(const Key& key) { return {search(key).match}; }
    const_iterator find(const Key& key) const { return {search(key).match}; }
    bool contains(const Key& key) const { return search(key).match != past_last(); }
    Value& at(const Key& key) { return existing(key); }
    const Value& at(const Key& key) const { return existing(key); }

    template <class... Args>
    insertion emplace(const Key& key, Args&&... args) {
        const place found = search(key);
        if (found.match != past_last()) return {{found.match}, false};
        links* const made = new node{{}, {key, Value(static_cast<Args&&>(args)...)}};
        link_before(found.bound, made);
        return {{made}, true};
    }
    /// Does nothing if the key exists. Precondition: `item` is not empty.
    void insert(node_type&& item) {
        const place found = search(item.key());
        if (found.match != past_last()) return;
        link_before(found.bound, item.held_);
        item.held_ = nullptr;
    }
    Value& operator[](const Key& key) { return emplace(key).first->second; }

    iterator erase(iterator item) noexcept {
        links* const following = next(item.at);
        remove(item.at);
        return {following};
    }
    std::size_t erase(const Key& key) {
        links* const found = search(key).match;
        if (found == past_last()) return 0;
        remove(found);
        return 1;
    }
    node_type extract(iterator item) noexcept {
        unlink(item.at);
        return node_type(item.at);
    }
    node_type extract(const Key& key) {
        links* const found = search(key).match;
        if (found == past_last()) return node_type(nullptr);
        unlink(found);
        return node_type(found);
    }

private:
    /// Each is past_last() if there is no such node.
    struct place {
        links* bound;  ///< the first node whose key is not less
        links* match;  ///< the node with an equal key
    };
    place search(const Key& key) const {
        links* bound = past_last();
        for (links* n = root(); n != nullptr;) {
            if (static_cast<node*>(n)->item.first < key) {
                n = n->right;
            } else {
                bound = n;
                n = n->left;
            }
        }
        const bool matches = bound != past_last() && !(key < static_cast<node*>(bound)->item.first);
        return {bound, matches ? bound : past_last()};
    }
    Value& existing(const Key& key) const {
        links* const found = search(key).match;
        LOCKSTEP_ASSERT(found != past_last());
        return static_cast<node*>(found)->item.second;
    }
    static void delete_node(links* n) noexcept { delete static_cast<node*>(n); }
};

template <class Key, class Value, class Predicate>
std::size_t erase_if(map<Key, Value>& items, Predicate is_unwanted) {
    const std::size_t before = items.size();
    for (auto at = items.begin(); at != items.end();) {
        if (is_unwanted(*at)) at = items.erase(at);
        else ++at;
    }
    return before - items.size();
}

}  // namespace lockstep::thin
