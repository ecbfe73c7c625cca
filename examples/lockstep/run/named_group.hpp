// The group that an option names. A directory service that is away at a boot makes its groups look unknown, so an
// unknown name is no mistake of the user: the node runs without that group, and asks again.
#pragma once

#include <lockstep/os/account_lookups.hpp>

#include <sys/types.h>

#include <chrono>
#include <optional>
#include <string>

namespace program {

/// Whether `text` may be the name or the number of a group.
bool is_group(const std::string& text);

class named_group {
public:
    /// How long the constructor waits for the first answer, so that a known group is served from the start.
    static constexpr std::chrono::seconds first_answer_max{2};

    /// `text` is the value of `option`, if that is given. Precondition: is_group(*text).
    named_group(const char* option, std::optional<std::string> text);

    /// Empty if the option is not given, or while is_awaited().
    std::optional<::gid_t> number() const { return number_; }
    bool is_awaited() const { return text_ && !number_; }
    /// Asks again for an awaited group, without waiting for the answer. Returns whether this call has found it.
    bool look_again();

    /// The option with its value. Precondition: it is given.
    std::string option_text() const { return option_ + (" " + *text_); }
    /// For the log and the status. Precondition: is_awaited().
    std::string warning() const;

private:
    const char* option_;
    std::optional<std::string> text_;
    std::optional<::gid_t> number_;
    lockstep::error_code failure_;  ///< of the latest look-up
    lockstep::os::detail::account_lookups lookups_;
};

}  // namespace program
