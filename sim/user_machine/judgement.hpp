// What a check of the user returns: whether it is satisfied, or why it is not.
#pragma once

#include <concepts>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::sim {

/// Converts from a bool, or from the reason for a failure. An empty reason counts as true.
class judgement {
public:
    judgement() = default;
    template <std::convertible_to<bool> Truth>
    judgement(const Truth& is_good) : is_good_(static_cast<bool>(is_good)) {}
    judgement(std::string reason) : is_good_(reason.empty()), reason_(std::move(reason)) {}
    judgement(std::string_view reason) : judgement(std::string(reason)) {}
    judgement(const char* reason) : judgement(std::string(reason ? reason : "")) {}
    judgement(const std::optional<std::string>& reason) : judgement(reason.value_or("")) {}

    operator bool() const noexcept { return is_good_; }
    /// May be empty.
    const std::string& reason() const noexcept { return reason_; }

private:
    bool is_good_ = true;
    std::string reason_;
};

}  // namespace lockstep::sim
