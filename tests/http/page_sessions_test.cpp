// Tests the tickets and sessions of the page.
#include <lockstep/folder/http/page_sessions.hpp>

#include <tests/catch.hpp>

using lockstep::detail::page_sessions;

namespace {

std::string as_bearer(const lockstep::result<std::string>& secret) { return "Bearer " + secret.value(); }

}  // namespace

TEST_CASE("a ticket buys one session, and only in time") {
    page_sessions all;
    const page_sessions::clock::time_point start, end = start + page_sessions::ticket_life;
    const std::string ticket = as_bearer(all.new_ticket(start)), late = as_bearer(all.new_ticket(start));
    CHECK_FALSE(all.has_session(ticket));
    const std::string session = as_bearer(all.trade(ticket, end - std::chrono::seconds(1)));
    CHECK(all.has_session(session));
    for (const std::string& wrong : {ticket, session, std::string()}) CHECK_FALSE(all.trade(wrong, start).has_value());
    CHECK_FALSE(all.trade(late, end).has_value());
}

TEST_CASE("at their limits, the oldest ticket and the oldest session end") {
    page_sessions all;
    const auto begin_session = [&] { return as_bearer(all.trade(as_bearer(all.new_ticket({})), {})); };
    const std::string first = begin_session(), second = begin_session();
    for (std::size_t count = 2; count <= page_sessions::sessions_max; ++count) begin_session();
    CHECK_FALSE(all.has_session(first));
    CHECK(all.has_session(second));

    const std::string ticket = as_bearer(all.new_ticket({}));
    for (std::size_t count = 0; count < page_sessions::tickets_max; ++count) REQUIRE(all.new_ticket({}).has_value());
    CHECK_FALSE(all.trade(ticket, {}).has_value());
}
