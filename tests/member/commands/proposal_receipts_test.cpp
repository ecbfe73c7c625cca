// A command is sent again only once it is known to be lost.
#include <lockstep/cluster/member/commands/outbox.hpp>
#include <lockstep/cluster/member/commands/proposal_receipts.hpp>
#include <lockstep/cluster/member/member_options.hpp>

#include <tests/catch.hpp>
#include <tests/member/idle_member.hpp>

#include <vector>

namespace proposal_receipts_test {

using namespace lockstep;
using namespace std::chrono_literals;

constexpr node_id the_leader(2);

/// A follower with one undecided command, and the parts of a member that proposal_receipts uses.
struct follower : member_doubles::idle_member {
    follower() { box.add(1, shared_bytes::copy_of("command"), now); }

    bool resends_after(duration time) {
        now += time;
        return box.resend_due(now, [this](time_point since) { return receipts.are_settled(since, now); });
    }

    static node_id leader() { return the_leader; }
    log_index applied_index() const { return applied; }
    follower& log() { return *this; }
    follower& links() { return *this; }
    const follower& members() const { return *this; }
    using idle_member::send;
    void send(node_id, const member_message& m) { queries.push_back(std::get<log_end_query>(m.body)); }

    time_point now{};
    outbox box{2s};
    proposal_receipts<follower> receipts{*this};
    std::vector<log_end_query> queries;
    log_index applied;
};

TEST_CASE("a command is resent once the leader's whole log is applied without it, however late the answer is") {
    follower f;
    CHECK_FALSE(f.resends_after(1s));
    CHECK(f.queries.empty());
    for (int i = 0; i < 100; ++i) CHECK_FALSE(f.resends_after(1s));
    CHECK(f.queries.size() == 100);
    f.receipts.handle(log_end_answer{f.queries.front().number, log_index(9)});
    f.receipts.handle(log_end_answer{f.queries.back().number, log_index(50)});
    CHECK_FALSE(f.resends_after(60s));
    f.applied = log_index(9);
    CHECK(f.resends_after(0s));
}

TEST_CASE("an answer says nothing about commands that were sent after its query") {
    follower f;
    CHECK_FALSE(f.resends_after(2s));
    f.box.add(2, shared_bytes::copy_of("later"), f.now);
    f.box.decided(1, f.now);
    CHECK_FALSE(f.resends_after(2s));
    f.receipts.handle(log_end_answer{f.queries.front().number, {}});
    CHECK_FALSE(f.resends_after(0s));
}

TEST_CASE("a new leader gets the commands without a query, and a suspected loss needs one") {
    follower f;
    f.box.doubt_by(f.now);
    CHECK_FALSE(f.resends_after(0s));
    f.box.resend_by(f.now);
    CHECK(f.resends_after(0s));
}

}  // namespace proposal_receipts_test
