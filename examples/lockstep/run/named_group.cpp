#include "named_group.hpp"

#include <lockstep/base/parse_number.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <limits>
#include <thread>
#include <utility>

namespace program {
namespace {

/// chown() takes the highest number for "no change".
std::optional<::gid_t> group_number(const std::string& text) {
    const auto number = lockstep::parse_number<std::uint64_t>(text);
    if (!number || *number >= std::numeric_limits<::gid_t>::max()) return std::nullopt;
    return static_cast<::gid_t>(*number);
}

lockstep::result<lockstep::system_account> ask_system(lockstep::account_kind kind,
                                                      const lockstep::system_account& key) {
    return lockstep::os::posix_file_system().find_account(kind, key.name);
}

/// look_again() runs on the node's event loop.
constexpr lockstep::os::detail::lookup_limits never_wait{.wait_max = {}, .wait_min = {}};

}  // namespace

bool is_group(const std::string& text) {
    return group_number(text) || text.find_first_not_of("-0123456789") != std::string::npos;
}

named_group::named_group(const char* option, std::optional<std::string> text)
    : option_(option), text_(std::move(text)), number_(group_number(text_.value_or(""))),
      lookups_(ask_system, never_wait) {
    const auto give_up_at = std::chrono::steady_clock::now() + first_answer_max;
    look_again();
    while (failure_ == lockstep::errc::lookup_pending && std::chrono::steady_clock::now() < give_up_at) {
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
        look_again();
    }
}

bool named_group::look_again() {
    if (!is_awaited()) return false;
    const auto found = lookups_.find(lockstep::account_kind::group, {.name = *text_});
    failure_ = found ? lockstep::error_code() : found.error();
    if (found) number_ = found->number;
    return number_.has_value();
}

std::string named_group::warning() const {
    const bool is_unknown = failure_ == lockstep::errc::unknown_account;
    return option_text() + (is_unknown ? ": there is no such group" : ": the look-up of this group gets no answer") +
           ", so its members cannot use the node. The node keeps asking for it";
}

}  // namespace program
