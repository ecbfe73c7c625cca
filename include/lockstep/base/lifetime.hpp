// Lets an object hand out callbacks that may outlive it.
#pragma once

#include <memory>
#include <utility>

namespace lockstep {

/// Declare a lifetime as the last member of the object that hands out the callbacks. It is then destroyed first, which
/// disables the callbacks before any other member is destroyed.
class lifetime {
public:
    lifetime() = default;
    lifetime(const lifetime&) = delete;
    lifetime& operator=(const lifetime&) = delete;

    /// Wraps `f` in a callback that calls `f` only if the lifetime has not ended.
    template <class F>
    auto guard(F f) const {
        return [token = std::weak_ptr<const int>(token_), f = std::move(f)](auto&&... args) mutable {
            if (!token.expired()) f(std::forward<decltype(args)>(args)...);
        };
    }
    void end() noexcept { token_.reset(); }
    /// Starts a new lifetime. All callbacks that guard() returned earlier are disabled.
    void begin_anew() { token_ = std::make_shared<const int>(0); }
    /// Returns a pointer that expires when the lifetime ends. Check it after a call that may destroy or
    /// close the owner.
    std::weak_ptr<const int> watch() const noexcept { return token_; }

private:
    std::shared_ptr<const int> token_ = std::make_shared<const int>(0);
};

}  // namespace lockstep
