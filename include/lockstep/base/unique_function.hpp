// A move-only function wrapper, so that callbacks can own move-only state. std::move_only_function cannot replace it:
// that has no const call of a mutable target, allocates for a target of four words, and libc++ 22 lacks it.
#pragma once

#include <lockstep/base/assert.hpp>

#include <cstddef>
#include <cstring>
#include <memory>
#include <new>
#include <type_traits>
#include <utility>

namespace lockstep {

template <class Signature>
class unique_function;

/// Like std::function, but it is only moved, so its target need not be copyable. It is empty after a move from it.
///
/// Small targets are stored in the object itself, without allocation. If a call may move or destroy the function
/// object, move it into a local variable before calling it. A target is small if it has at most `inline_bytes_max`
/// bytes, its move does not throw, and its alignment is at most a pointer's.
template <class R, class... Args>
class unique_function<R(Args...)> {
public:
    /// Larger targets are allocated on the heap. The inline buffer has room for a pointer, a shared_ptr and a number.
    static constexpr std::size_t inline_bytes_max = 4 * sizeof(void*);

    unique_function() = default;
    unique_function(std::nullptr_t) {}
    /// A null pointer makes an empty function. Wrap a pointer to a member in std::mem_fn.
    /// Throws what the allocation or the move of `f` throws.
    template <class F>
        requires(!std::is_same_v<F, unique_function> && !std::is_member_pointer_v<F> &&
                 std::is_invocable_r_v<R, F&, Args...>)
    unique_function(F f) {
        if constexpr (std::is_pointer_v<F>)
            if (f == nullptr) return;
        void* const place = place_;
        if constexpr (!fits_in_place<F>()) {
            ::new (place) F*(new F(std::move(f)));
            operations_ = &on_heap<F>::table;
        } else {
            ::new (place) F(std::move(f));
            if constexpr (std::is_trivially_copyable_v<F>) operations_ = &in_place<F>::trivial_table;
            else operations_ = &in_place<F>::table;
        }
    }
    unique_function(unique_function&& other) noexcept { take(other); }
    unique_function& operator=(unique_function&& other) noexcept {
        if (this == &other) return *this;
        // The destructor of the old target may access this function, so assign the new target first.
        unique_function old;
        old.take(*this);
        take(other);
        return *this;
    }
    ~unique_function() {
        if (operations_ && operations_->destroy) operations_->destroy(place_);
    }

    explicit operator bool() const noexcept { return operations_ != nullptr; }
    /// Calls the target as a non-const object. Precondition: not empty.
    R operator()(Args... args) const {
        LOCKSTEP_ASSERT(operations_ != nullptr);
        return operations_->call(place_, std::forward<Args>(args)...);
    }

private:
    struct operations {
        R (*call)(void* place, Args&&... args);
        void (*relocate)(void* from, void* to) noexcept;  ///< null if copying the bytes will do
        void (*destroy)(void* place) noexcept;            ///< null if nothing needs to be done
    };

    template <class F>
    static constexpr bool fits_in_place() {
        return sizeof(F) <= inline_bytes_max && alignof(F) <= alignof(void*) && std::is_nothrow_move_constructible_v<F>;
    }

    /// The buffer holds the target.
    template <class F>
    struct in_place {
        static F& target(void* place) noexcept { return *std::launder(static_cast<F*>(place)); }
        static R call(void* place, Args&&... args) {
            return static_cast<R>(target(place)(std::forward<Args>(args)...));
        }
        static void destroy(void* place) noexcept { target(place).~F(); }
        static void relocate(void* from, void* to) noexcept {
            ::new (to) F(std::move(target(from)));
            destroy(from);
        }
        static constexpr operations table{call, relocate, destroy};
        static constexpr operations trivial_table{call, nullptr, nullptr};
    };

    /// The buffer holds an owning pointer to the target.
    template <class F>
    struct on_heap {
        static F* target(void* place) noexcept { return *std::launder(static_cast<F**>(place)); }
        static R call(void* place, Args&&... args) {
            return static_cast<R>((*target(place))(std::forward<Args>(args)...));
        }
        static void destroy(void* place) noexcept { delete target(place); }
        static constexpr operations table{call, nullptr, destroy};
    };

    /// Precondition: this function is empty.
    void take(unique_function& other) noexcept {
        operations_ = std::exchange(other.operations_, nullptr);
        if (!operations_) return;
        if (operations_->relocate) operations_->relocate(other.place_, place_);
        else std::memcpy(place_, other.place_, sizeof place_);
    }

    const operations* operations_ = nullptr;
    alignas(void*) mutable std::byte place_[inline_bytes_max] = {};
};

}  // namespace lockstep
