// Deprecated: use std::make_shared.
#pragma once

#include <cstddef>
#include <memory>
#include <new>
#include <type_traits>

namespace lockstep::thin {

/// Shared room for one object, which may be constructed later. The room and the reference counts are one allocation.
class cell {
public:
    static std::shared_ptr<cell> with_room(std::size_t bytes, std::size_t alignment) {
        std::size_t padded = bytes + alignment - 1;
        void* room = nullptr;
        auto made = std::allocate_shared<cell>(allocator<cell>(padded, &room));
        made->room_ = std::align(alignment, bytes, room, padded);
        return made;
    }

    cell() = default;
    cell(const cell&) = delete;
    cell& operator=(const cell&) = delete;
    ~cell() {
        if (destroy_) destroy_(room_);
    }

    /// Precondition: the cell is empty, and has room for a T.
    template <class T, class... Args>
    T* emplace(Args&&... args) {
        T* const made = ::new (room_) T(static_cast<Args&&>(args)...);
        room_ = made;
        destroy_ = &destroy<T>;
        return made;
    }
    void* room() const noexcept { return room_; }
    /// Null while the cell is empty.
    void* object() const noexcept { return destroy_ ? room_ : nullptr; }

private:
    /// Allocates `bytes` more than it is asked for, and stores their address in `*room`.
    template <class T>
    struct allocator {
        using value_type = T;

        allocator(std::size_t more, void** address) noexcept : bytes(more), room(address) {}
        template <class U>
        allocator(const allocator<U>& other) noexcept : bytes(other.bytes), room(other.room) {}

        T* allocate(std::size_t count) const {
            const std::size_t head = count * sizeof(T);
            void* const all = ::operator new(head + bytes);
            *room = static_cast<std::byte*>(all) + head;
            return static_cast<T*>(all);
        }
        static void deallocate(T* all, std::size_t) noexcept { ::operator delete(all); }
        bool operator==(const allocator&) const = default;

        std::size_t bytes;
        void** room;
    };

    template <class T>
    static void destroy(void* object) noexcept {
        static_cast<T*>(object)->~T();
    }

    void* room_ = nullptr;
    void (*destroy_)(void*) noexcept = nullptr;
};

template <class T, class... Args>
std::shared_ptr<T> make_shared(Args&&... args) {
    constexpr bool knows_its_owner = requires(T & object) { object.weak_from_this(); };
    if constexpr (knows_its_owner) {
        return std::shared_ptr<T>(new T(static_cast<Args&&>(args)...));
    } else {
        std::shared_ptr<cell> owner = cell::with_room(sizeof(T), alignof(T));
        T* const made = owner->emplace<std::remove_const_t<T>>(static_cast<Args&&>(args)...);
        return std::shared_ptr<T>(std::move(owner), made);
    }
}

}  // namespace lockstep::thin
