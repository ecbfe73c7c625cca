// Makes a leader step down if it blocks the cluster. After disk damage, a leader's log entry may reference a content
// that no member has. No follower can then accept that entry, or any later one.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/content/manifest.hpp>
#include <lockstep/content/plain_files.hpp>
#include <lockstep/folder/transfer/named_manifest.hpp>
#include <lockstep/raft/entry.hpp>

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace lockstep {

/// `Member` is a lockstep::member, `Exchange` a content_exchange. Runs on the event loop.
template <class Member, class Exchange>
class blocked_leader {
public:
    blocked_leader(Member& member, Exchange& exchange) : member_(member), exchange_(exchange) {
        static_assert(detail::offers_core<Member> && detail::offers_log<Member>);
    }

    /// Call when chunks may be lost. From then on, turn() checks whether a missing content blocks commits.
    void doubt() noexcept { doubtful_ = true; }

    void turn(time_point now) {
        if (!doubtful_ || check_at_ > now) return;
        check_at_ = now + patience;
        const log_index commit = member_.log().commit_index();
        const bool stuck =
            member_.is_leader() && commit < member_.log().last_index() && std::exchange(commit_, commit) == commit;
        const bool lacking = !missing_.empty();
        forget();
        if (!stuck) return;
        if (lacking) return member_.yield_leadership();
        member_.log().read(commit + 1, member_.log().last_index(), read_bytes_max,
                           [this, now = lifetime_](std::vector<raft::entry> entries) {
                               if (now == lifetime_) ask_for(entries);
                           });
    }

private:
    static constexpr duration patience = std::chrono::seconds(5);  ///< interval between checks for commit progress
    static constexpr std::size_t read_bytes_max = 4 << 20;         ///< limit for reading the oldest uncommitted entries

    /// Asks other members for the contents that these log entries reference and this node lacks.
    void ask_for(const std::vector<raft::entry>& entries) {
        for (const raft::entry& e : entries) {
            if (e.kind != raft::entry_kind::command) continue;
            const auto manifest = manifest_named_by(e.data);
            if (!manifest) continue;
            exchange_.expect(sha256(manifest->view()), {{}, content::decode_manifest(manifest->view())->bytes});
            const auto here = std::make_shared<bool>(false);
            const auto wish = exchange_.ensure(*manifest, no_node, [this, here, index = e.index] {
                *here = true;
                missing_.erase(index);
            });
            if (!*here) missing_.emplace(e.index, wish);
        }
    }

    void forget() {
        ++lifetime_;
        for (const auto& [index, wish] : std::exchange(missing_, {})) exchange_.cancel(wish);
    }

    Member& member_;
    Exchange& exchange_;
    bool doubtful_ = false;
    time_point check_at_{};
    log_index commit_;
    /// Pending content requests since the last check, by log index.
    std::map<log_index, typename Exchange::id> missing_;
    std::uint64_t lifetime_ = 0;  ///< incremented by each check, so that a log read from an earlier check is ignored
};

}  // namespace lockstep
