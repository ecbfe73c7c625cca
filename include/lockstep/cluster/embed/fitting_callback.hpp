// Tells the user in one compile error that a callback does not fit its call. Asio's own error fills a screen.
#pragma once

#include <lockstep/base/errc.hpp>

#include <boost/asio/async_result.hpp>

#include <concepts>
#include <type_traits>

namespace lockstep::detail {

/// A token that is its own handler, unlike use_future or use_awaitable.
template <class Token, class Signature>
concept is_callback =
    std::same_as<typename boost::asio::async_result<Token, Signature>::completion_handler_type, Token>;

template <class Token, class Signature>
inline constexpr bool is_wrong_callback = false;
template <class Token, class... Arguments>
    requires is_callback<std::decay_t<Token>, void(Arguments...)>
inline constexpr bool is_wrong_callback<Token, void(Arguments...)> =
    !std::is_invocable_v<std::decay_t<Token>, Arguments...>;

/// The compiler prints `Signature` next to the message.
template <class Signature>
void ask_for_callback() {
    constexpr bool fits = sizeof(Signature*) == 0;
    if constexpr (std::same_as<Signature, void(error_code)>)
        static_assert(fits, "the callback of this call must have the signature void(lockstep::error_code)");
    else
        static_assert(fits, "the callback of this call must have the signature void(lockstep::error_code, Result), "
                            "where Result is the answer or other result of the call: see docs/reference.md");
}

}  // namespace lockstep::detail
