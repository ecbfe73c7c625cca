// The tickets in the page's addresses, and the sessions for which pages trade them. Both exist only in memory.
#pragma once

#include <lockstep/base/result.hpp>
#include <lockstep/folder/http/bearer_token.hpp>
#include <lockstep/os/new_secret.hpp>

#include <algorithm>
#include <chrono>
#include <deque>
#include <string>
#include <string_view>

namespace lockstep::detail {

/// `authorization` is the value of that header.
class page_sessions {
public:
    using clock = std::chrono::steady_clock;
    static constexpr std::chrono::minutes ticket_life{5};
    /// One more ends the oldest.
    static constexpr std::size_t tickets_max = 64, sessions_max = 64;

    result<std::string> new_ticket(clock::time_point now) {
        auto secret = os::new_secret();
        if (secret) tickets_.push_back({*secret, now + ticket_life});
        if (tickets_.size() > tickets_max) tickets_.pop_front();
        return secret;
    }

    /// Uses up a ticket, and returns a session. Fails with permission_denied for an unknown, used or expired ticket.
    result<std::string> trade(std::string_view authorization, clock::time_point now) {
        const auto is_shown = [&](const ticket& t) { return now < t.expires && has_token(authorization, t.secret); };
        if (std::erase_if(tickets_, is_shown) == 0) return make_error_code(errc::permission_denied);
        auto secret = os::new_secret();
        if (secret) sessions_.push_back(*secret);
        if (sessions_.size() > sessions_max) sessions_.pop_front();
        return secret;
    }

    bool has_session(std::string_view authorization) const {
        return std::ranges::any_of(sessions_, [&](const std::string& s) { return has_token(authorization, s); });
    }

private:
    struct ticket {
        std::string secret;
        clock::time_point expires;
    };
    std::deque<ticket> tickets_;
    std::deque<std::string> sessions_;
};

}  // namespace lockstep::detail
