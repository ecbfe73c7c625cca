// Checks that this node stores every content of the committed tree, and fetches those that it lacks. A member is dropped
// only after a majority of the voters has passed this check, since it may hold the only copy of a content.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/folder/transfer/log_contents.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace lockstep {

/// `Member` is a lockstep::member, and `Exchange` a content_exchange. Runs on the event loop.
template <class Member, class Exchange>
class content_audit {
public:
    content_audit(Member& member, Exchange& exchange) : member_(member), exchange_(exchange) {
        static_assert(detail::basic_member<Member>);
    }

    /// Whether the node had every content of a tree at `index` or later.
    bool has_passed(log_index index) const noexcept { return passed_ >= index; }
    bool under_way() const noexcept { return auditing_ != log_index{}; }

    /// Begins to audit the tree `committed` at `index`. Small contents are in the log, unless `snapshot` has them.
    void begin(log_index index, const folder::tree& committed, const folder::tree& snapshot, time_point now) {
        stop();
        auditing_ = index;
        progress_at_ = now;
        std::set<content_hash> small;
        committed.for_each([&](const folder::entry& e) {
            if (e.manifest != content_hash{}) manifests_.push_back(e.manifest);
            for_each_inline_content(e, [&](const content::chunk_ref& ref) {
                if (!exchange_.has(ref.hash)) small.insert(ref.hash);
            });
        });
        std::vector<content::chunk_ref> lost;
        snapshot.for_each([&](const folder::entry& e) {
            for_each_inline_content(e, [&](const content::chunk_ref& ref) {
                if (small.erase(ref.hash) != 0) lost.push_back(ref);
            });
        });
        ensure(std::move(lost));
        turn(now);
    }

    void turn(time_point now) {
        if (!under_way()) return;
        while (!manifests_.empty() && open_.size() < open_max) {
            const content_hash manifest = manifests_.back();
            manifests_.pop_back();
            ensure(manifest);
        }
        if (open_.empty()) passed_ = std::exchange(auditing_, {});
        // A content that was overwritten meanwhile may be gone from all nodes. The next audit has a newer tree.
        const std::uint64_t missing = exchange_.bytes_missing();
        if (std::exchange(progressed_, false) || missing < missing_) progress_at_ = now;
        missing_ = missing;
        if (now - progress_at_ >= stall_max) stop();
    }

    /// Call when damaged chunks were found, or a file has failed a read.
    void doubt() {
        stop();
        passed_ = {};
    }

private:
    static constexpr std::size_t open_max = 64;  ///< contents that are checked at a time
    static constexpr duration stall_max = std::chrono::seconds(10);

    template <class What>
    void ensure(What what) {
        const std::uint64_t number = ++last_;
        open_[number];
        const auto ticket = exchange_.ensure(std::move(what), no_node, alive_.guard([this, number] {
            open_.erase(number);  // perhaps before ensure() has returned
            progressed_ = true;
            member_.turn_soon();
        }));
        if (const auto open = open_.find(number); open != open_.end()) open->second = ticket;
    }

    void stop() {
        for (const auto& [number, ticket] : std::exchange(open_, {})) exchange_.cancel(ticket);
        manifests_ = {};
        auditing_ = {};
    }

    Member& member_;
    Exchange& exchange_;
    log_index passed_;
    log_index auditing_;                   ///< 0 unless an audit is under way
    std::vector<content_hash> manifests_;  ///< not checked yet
    std::map<std::uint64_t, typename Exchange::id> open_;
    std::uint64_t last_ = 0;
    bool progressed_ = false;
    std::uint64_t missing_ = 0;
    time_point progress_at_{};
    lifetime alive_;
};

}  // namespace lockstep
