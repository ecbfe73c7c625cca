// Starts machines that have no right to join: with a wrong, used or expired invitation, or after their state was wiped.
// Each tries once. The administrator fails the run if one of them is admitted.
#pragma once

#include <sim/members/newcomers.hpp>

#include <cstdint>
#include <deque>
#include <set>
#include <string>

namespace lockstep::sim {

/// The values of `by` in the fault `intrude`.
enum class bad_invitation : std::uint8_t { wrong_secret, used, expired, wrong_inviter };

class strangers {
public:
    strangers(site& s, const newcomers& joins, duration lifetime) : site_(s), joins_(joins), lifetime_(lifetime) {}

    /// Lets the last machine try such an invitation, as long as that machine has not had a valid one.
    void add(bad_invitation kind, node_id inviter) {
        issued_invitation issued;
        if (kind == bad_invitation::used) issued.text = joins_.used_invitation();
        else issued = site_.invite(inviter);
        if (issued.text.empty()) return;
        if (kind == bad_invitation::wrong_secret) spoil(issued.text, issued.text.size() - 3);
        if (kind == bad_invitation::wrong_inviter) spoil(issued.text, issued.text.rfind('/') + 3);
        (kind == bad_invitation::expired ? ageing_ : ready_).push_back(std::move(issued));
    }
    /// The next start of this machine has a new key, and an invitation that somebody else has used.
    void wiped(node_id id) {
        if (joins_.used_invitation().empty()) return site_.switch_off(id);
        site_.join_options[id] = joins_.used_invitation();
        trying_.insert(id);
    }

    void turn() {
        while (!ageing_.empty() && site_.at(ageing_.front().inviter).clock().now() > ageing_.front().at + lifetime_) {
            ready_.push_back(std::move(ageing_.front()));
            ageing_.pop_front();
        }
        const machine& spare = *site_.machines().back();
        if (ready_.empty() || joins_.is_invited(spare.id()) || spare.in_service() || !spare.is_down()) return;
        site_.join_options[spare.id()] = std::move(ready_.front().text);
        ready_.pop_front();
        trying_.insert(spare.id());
        site_.switch_on(spare.id());
    }
    /// Drops the attempts that have not begun.
    void stop() {
        ageing_.clear();
        ready_.clear();
    }

    bool is_trying(node_id id) const { return trying_.contains(id); }
    bool idle() const noexcept { return trying_.empty(); }
    /// Ends the machine's attempt, if it makes one.
    void give_up(node_id id) {
        trying_.erase(id);
        site_.switch_off(id);
    }

private:
    /// Replaces a character by another one of the invitation's alphabet.
    static void spoil(std::string& text, std::size_t at) {
        text[at] = text[text.find_first_not_of(text[at], text.rfind('/') + 1)];
    }

    site& site_;
    const newcomers& joins_;
    duration lifetime_;
    std::deque<issued_invitation> ageing_, ready_;
    std::set<node_id> trying_;
};

}  // namespace lockstep::sim
