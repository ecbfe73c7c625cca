// Deprecated: use std::deque.
#pragma once

#include <lockstep/base/assert.hpp>

#include <algorithm>
#include <bit>
#include <cstddef>
#include <deque>  // programs may rely on public headers to include it
#include <iterator>
#include <new>
#include <utility>
#include <vector>

namespace lockstep::thin {

/// Owns blocks of memory with consecutive numbers.
class block_ring {
public:
    block_ring() = default;
    block_ring(const block_ring&) = delete;
    block_ring& operator=(const block_ring&) = delete;
    ~block_ring() { keep(end_, end_); }

    void* operator[](std::size_t number) const noexcept { return ring_[slot_of(number)]; }
    /// Adds the block `number`, if it follows the last one.
    void reach(std::size_t number, std::size_t bytes) {
        if (number != end_) return;
        if (end_ - begin_ == ring_.size()) grow();
        ring_[slot_of(end_)] = ::operator new(bytes);
        ++end_;
    }
    /// Frees the blocks before `first` and after `last`.
    void keep(std::size_t first, std::size_t last) noexcept {
        while (begin_ < first) ::operator delete((*this)[begin_++]);
        while (end_ > last + 1) ::operator delete((*this)[--end_]);
    }
    void swap(block_ring& other) noexcept {
        ring_.swap(other.ring_);
        std::swap(begin_, other.begin_);
        std::swap(end_, other.end_);
    }

private:
    static constexpr std::size_t slots_min = 8;

    std::size_t slot_of(std::size_t number) const noexcept { return number & (ring_.size() - 1); }
    void grow() {
        std::vector<void*> larger(std::max(slots_min, 2 * ring_.size()));
        for (std::size_t n = begin_; n != end_; ++n) larger[n & (larger.size() - 1)] = (*this)[n];
        ring_.swap(larger);
    }

    std::vector<void*> ring_;  ///< its size is 0 or a power of two
    std::size_t begin_ = 0;
    std::size_t end_ = 0;
};

/// Grows only at the back. As in std::deque, an item stays at its address until it is removed. A move of the deque
/// invalidates its iterators.
template <class T>
class deque {
    template <class Item>
    struct position {
        using iterator_category = std::forward_iterator_tag;
        using difference_type = std::ptrdiff_t;
        using value_type = T;
        using pointer = Item*;
        using reference = Item&;

        Item& operator*() const noexcept { return *within->address_of(number); }
        Item* operator->() const noexcept { return within->address_of(number); }
        position& operator++() noexcept { return *this = {within, number + 1}; }
        position operator++(int) noexcept { return {within, number++}; }
        bool operator==(const position&) const = default;

        const deque* within = nullptr;
        std::size_t number = 0;
    };

public:
    deque() = default;
    deque(const deque& other) : deque() {
        for (const T& item : other) push_back(item);
    }
    deque(deque&& other) noexcept { swap(other); }
    deque& operator=(deque other) noexcept {
        swap(other);
        return *this;
    }
    ~deque() { clear(); }

    bool empty() const noexcept { return begin_ == end_; }
    std::size_t size() const noexcept { return end_ - begin_; }
    T& operator[](std::size_t i) noexcept { return *address_of(begin_ + i); }
    T& front() noexcept { return *address_of(begin_); }
    T& back() noexcept { return *address_of(end_ - 1); }
    const T& operator[](std::size_t i) const noexcept { return *address_of(begin_ + i); }
    const T& front() const noexcept { return *address_of(begin_); }
    const T& back() const noexcept { return *address_of(end_ - 1); }
    T& at(std::size_t i) {
        LOCKSTEP_ASSERT(i < size());
        return (*this)[i];
    }

    position<T> begin() noexcept { return {this, begin_}; }
    position<T> end() noexcept { return {this, end_}; }
    position<const T> begin() const noexcept { return {this, begin_}; }
    position<const T> end() const noexcept { return {this, end_}; }

    template <class From = T>
    void push_back(From&& item) {
        static_assert(alignof(T) <= alignof(std::max_align_t));
        blocks_.reach(end_ / block_items, block_items * item_bytes);
        ::new (static_cast<void*>(address_of(end_))) T(static_cast<From&&>(item));
        ++end_;
    }
    void pop_front() noexcept { remove(begin_++); }
    void pop_back() noexcept { remove(--end_); }
    void clear() noexcept {
        while (!empty()) pop_front();
    }
    void swap(deque& other) noexcept {
        blocks_.swap(other.blocks_);
        std::swap(begin_, other.begin_);
        std::swap(end_, other.end_);
    }

private:
    static constexpr std::size_t item_bytes = sizeof(T);  // NOLINT(bugprone-sizeof-expression): it may be a pointer
    static constexpr std::size_t block_items = std::bit_floor(std::max<std::size_t>(1, 1024 / item_bytes));

    T* address_of(std::size_t number) const noexcept {
        return static_cast<T*>(blocks_[number / block_items]) + number % block_items;
    }
    void remove(std::size_t number) noexcept {
        address_of(number)->~T();
        blocks_.keep(begin_ / block_items, end_ / block_items);
    }

    block_ring blocks_;
    std::size_t begin_ = 0;  ///< the number of the first item; an item keeps its number
    std::size_t end_ = 0;
};

}  // namespace lockstep::thin
