// What a local record keeps about rights that were fitted to this machine (missing_accounts.hpp).
#pragma once

#include <lockstep/base/shared_record.hpp>
#include <lockstep/folder/mirror/local/missing_accounts.hpp>

#include <cstdint>
#include <string>
#include <utility>

namespace lockstep::sync {

struct rights_fit {
    missing_accounts missing;
    std::uint32_t closed_bits = 0;  ///< the bits of the committed mode that the last step has left out
    friend bool operator==(const rights_fit&, const rights_fit&) = default;
};

/// One pointer to an immutable value. It is false for a path that has its committed rights.
class shared_fit {
public:
    shared_fit() = default;
    explicit shared_fit(rights_fit value) : value_(value.missing.empty() ? nullptr : make_record(std::move(value))) {}

    explicit operator bool() const noexcept { return value_ != nullptr; }
    const rights_fit& operator*() const noexcept { return *value_; }
    const rights_fit* operator->() const noexcept { return value_.get(); }
    bool misses(account_kind kind, const system_account& who) const {
        return value_ && value_->missing.contains({kind, who});
    }
    friend bool operator==(const shared_fit& a, const shared_fit& b) {
        return a.value_ == b.value_ || (a && b && *a == *b);
    }

private:
    shared_record<rights_fit> value_;
};

/// For `status` and `why`.
inline std::string explain(const rights_fit& fit) {
    const bool has_number = std::ranges::any_of(fit.missing, [](const auto& one) { return one.who.name.empty(); });
    return "its rights are narrowed here, since this machine has no match for " + accounts_text(fit.missing) +
           (has_number ? " (a number without a name matches only where it has no name either)" : "");
}

}  // namespace lockstep::sync
