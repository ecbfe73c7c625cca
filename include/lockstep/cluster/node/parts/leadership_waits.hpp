// The calls that wait until this node leads, or until it leads no longer. They compare terms, because a node may lose and
// regain the lead between two looks.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

namespace lockstep {

using term_handler = unique_function<void(error_code, term)>;

/// `Member` is a lockstep::member and `Machine` an applied_machine. Runs on the event loop.
template <class Member, class Machine>
class leadership_waits {
public:
    static constexpr std::size_t waits_max = 1024;

    leadership_waits(const Member& member, const Machine& machine) : member_(member), machine_(machine) {
        static_assert(detail::offers_core<Member>);
    }

    /// Waits until this node no longer leads in `until_end_of`. Without that term, waits until it leads and has applied
    /// all earlier terms. `done` gets the term that it waited for, perhaps inside this call.
    void add(std::uint64_t ticket, std::optional<term> until_end_of, term_handler done) {
        wait wanted{until_end_of, std::move(done)};
        if (is_over(wanted)) complete(wanted);
        else if (waits_.size() >= waits_max) wanted.done(errc::would_block, {});
        else waits_.try_emplace(ticket, std::move(wanted));
    }
    void give_up(std::uint64_t ticket, error_code why) {
        if (const auto ended = waits_.extract(ticket)) ended.mapped().done(why, {});
    }
    void abandon() {
        while (!waits_.empty()) give_up(waits_.begin()->first, errc::halted);
    }

    /// Call whenever the leader or the applied entry may have changed.
    void look() {
        for (auto at = waits_.begin(); at != waits_.end();) {
            const auto here = at++;
            if (is_over(here->second)) complete(waits_.extract(here).mapped());
        }
    }

private:
    struct wait {
        std::optional<term> until_end_of;
        term_handler done;
    };

    bool leads_in(term t) const { return member_.is_leader() && member_.core()->current_term() == t; }
    /// A leader begins its term with an empty entry. Once that is applied, so are all entries of earlier terms.
    bool is_over(const wait& w) const {
        return w.until_end_of ? !leads_in(*w.until_end_of) : leads_in(machine_.applied().term);
    }
    void complete(const wait& w) const { w.done({}, w.until_end_of.value_or(machine_.applied().term)); }

    const Member& member_;
    const Machine& machine_;
    std::map<std::uint64_t, wait> waits_;  ///< by ticket
};

}  // namespace lockstep
