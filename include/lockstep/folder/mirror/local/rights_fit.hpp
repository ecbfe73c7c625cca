// What a local record keeps about rights that were fitted to this machine (missing_accounts.hpp).
#pragma once

#include <lockstep/base/shared_record.hpp>
#include <lockstep/folder/mirror/local/missing_accounts.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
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

/// The rights that a program wants for a path, and those that it writes instead.
struct rights_announcement {
    static constexpr std::size_t waiting_max = 4096;  ///< that no scan has met yet

    std::uint32_t mode = 0;
    file_metadata real{};  ///< the owner and the ACLs, as the cluster names them
    std::uint32_t disk_mode = 0;
    file_metadata on_disk{};  ///< the same parts, in this machine's numbers
};

inline constexpr std::string_view stand_in_reason = "this machine has no match for ";

/// For `status` and `why`.
inline std::string explain(const rights_fit& fit) {
    const bool has_number =
        std::ranges::any_of(fit.missing, [](const auto& one) { return !folder::has_name(one.who); });
    return std::string(stand_in_reason) + accounts_text(fit.missing) + ", so the path has other rights here" +
           (has_number ? " (a number without a name matches only where it has no name either)" : "");
}

}  // namespace lockstep::sync
