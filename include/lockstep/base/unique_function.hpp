// A move-only function wrapper, so that callbacks can own move-only state. (std::move_only_function is C++23.)
#pragma once

#include <lockstep/base/assert.hpp>

#include <cstddef>
#include <cstring>
#include <memory>
#include <new>
#include <type_traits>
#include <utility>

namespace lockstep {
namespace detail {

/// The part of unique_function that does not depend on the signature: it moves and destroys the target.
struct function_target {
    /// Moves the target to `to`, unless that is null. Then destroys the target at `from`.
    using vacater = void (*)(void* from, void* to) noexcept;
    struct operations {
        vacater move;     ///< null if copying the bytes will do
        vacater destroy;  ///< null if nothing needs to be done
    };

    function_target() = default;
    function_target(function_target&& other) noexcept { take(other); }
    function_target& operator=(function_target&& other) noexcept {
        if (!kind) {
            take(other);
            return *this;
        }
        // The destructor of the old target may access this function, so assign the new target first.
        const function_target old(std::move(*this));
        take(other);
        return *this;
    }
    ~function_target() {
        if (kind && kind->destroy) kind->destroy(place, nullptr);
    }

    /// Precondition: there is no target yet.
    void take(function_target& other) noexcept {
        kind = std::exchange(other.kind, nullptr);
        if (!kind) return;
        if (kind->move) kind->move(other.place, place);
        else std::memcpy(place, other.place, sizeof place);
    }

    const operations* kind = nullptr;
    alignas(void*) mutable std::byte place[4 * sizeof(void*)] = {};
};

template <class From, class To>
concept returnable_as = std::is_void_v<To> || std::is_same_v<From, To> || std::is_convertible_v<From, To>;

template <class F, class R, class... Args>
concept callable_as = requires(F& f, Args&&... args) {
    { f(static_cast<Args&&>(args)...) } -> returnable_as<R>;
};

}  // namespace detail

template <class Signature>
class unique_function;

/// Small targets are stored in the object itself, without allocation. If a call may move or destroy the function
/// object, move it into a local variable before calling it.
///
/// A node has hundreds of types of target. Casts and built-ins stand for std::move, std::launder and the type traits,
/// which would be instantiated for each.
template <class R, class... Args>
class unique_function<R(Args...)> {
public:
    /// Larger targets are allocated on the heap. The inline buffer has room for a pointer, a shared_ptr and a number.
    static constexpr std::size_t inline_bytes_max = sizeof(detail::function_target::place);

    unique_function() = default;
    unique_function(std::nullptr_t) {}
    template <class F>
    requires(!std::is_same_v<F, unique_function> && detail::callable_as<F, R, Args...>) unique_function(F f) {
        constexpr bool moves_safely = noexcept(F(static_cast<F&&>(f)));
        constexpr bool is_inline = sizeof(F) <= inline_bytes_max && alignof(F) <= alignof(void*) && moves_safely;
        void* const place = target_.place;
        if constexpr (is_inline) ::new (place) F(static_cast<F&&>(f));
        else ::new (place) F*(new F(static_cast<F&&>(f)));

        if constexpr (!is_inline) target_.kind = &allocated<F>;
        else if constexpr (__is_trivially_copyable(F)) target_.kind = &plain_bytes<F>;
        else target_.kind = &in_place<F>;
    }

    explicit operator bool() const noexcept { return target_.kind != nullptr; }
    /// Precondition: not empty.
    R operator()(Args... args) const {
        LOCKSTEP_ASSERT(target_.kind != nullptr);
        return static_cast<const operations*>(target_.kind)->call(target_.place, static_cast<Args&&>(args)...);
    }

private:
    struct operations : detail::function_target::operations {
        R (*call)(void* place, Args&&... args);
    };

    template <class F>
    static R call_in_place(void* place, Args&&... args) {
        return static_cast<R>((*__builtin_launder(static_cast<F*>(place)))(static_cast<Args&&>(args)...));
    }
    template <class F>
    static R call_allocated(void* place, Args&&... args) {
        return static_cast<R>((**__builtin_launder(static_cast<F**>(place)))(static_cast<Args&&>(args)...));
    }
    template <class F>
    static void vacate(void* from, void* to) noexcept {
        F* const target = __builtin_launder(static_cast<F*>(from));
        if (to) ::new (to) F(static_cast<F&&>(*target));
        target->~F();
    }
    template <class F>
    static void delete_allocated(void* place, void*) noexcept {
        delete *__builtin_launder(static_cast<F**>(place));
    }

    template <class F>
    static constexpr operations plain_bytes{{nullptr, nullptr}, &call_in_place<F>};
    template <class F>
    static constexpr operations in_place{{&vacate<F>, &vacate<F>}, &call_in_place<F>};
    template <class F>
    static constexpr operations allocated{{nullptr, &delete_allocated<F>}, &call_allocated<F>};

    detail::function_target target_;
};

}  // namespace lockstep
