// Checks that every content in the committed tree is always on a majority of disks, in the log or as chunks in packs
// and plain files. After a change of the voters, a majority of the earlier voters is enough for their entries, until a
// member is dropped: a demoted member still serves its chunks.
// A witness stands in for one holder of an entry that it got before the commit, until enough data voters have it.
// Source: docs/internals/decisions/0015, 0016 and 0035.
#pragma once

#include <sim/core/world.hpp>
#include <sim/folder/checkers/chunked_contents.hpp>

#include <lockstep/raft/configuration.hpp>

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sim {

/// The state of one machine after an event.
struct content_view {
    node_id node;
    log_index lost_up_to;                             ///< its disk may have lost the contents up to this index
    log_index base, durable;                          ///< log range; if the node is down, from 0 to the last end seen
    std::function<bool(const content_hash&)> stored;  ///< whether its disk has a chunk, or is excused
    log_index applied{};
};

class content_checker final : public checker {
public:
    using look = std::function<std::vector<content_view>()>;

    /// Without `founders`, all machines vote from the beginning.
    explicit content_checker(look l, const std::vector<node_id>& founders = {}, needed_chunks needed = {})
        : look_(std::move(l)), contents_(needed), members_(founders.begin(), founders.end()) {
        voter_sets_[voters_ = members_] = in_force;
    }

    /// Call for each entry that any node applies. Only the first call for an index has an effect.
    void applied(const raft::entry& e) {
        if (e.kind == raft::entry_kind::configuration && contents_.is_next(e))
            configured(e.index, raft::decode_configuration(e.data.view()).value());
        contents_.applied(e);
    }
    const chunked_contents& contents() const noexcept { return contents_; }

    /// Call when a witness is sent this entry before its commit.
    void stands_in(log_index index) { on_witness_.insert(index); }

    void at_end(world& w) override {
        on_witness_.clear();
        check(w);
    }

    void check(world& w) {
        const auto views = look_();
        contents_.tree().for_each([&](const folder::entry& e) {
            if (e.type != folder::entry_type::directory && e.size != 0 && !w.failed()) check(w, views, e);
        });
    }

private:
    static constexpr log_index in_force{~std::uint64_t{0}};

    void configured(log_index at, const raft::configuration& c) {
        voter_sets_[voters_] = at;
        if (std::erase_if(members_, [&](node_id id) { return !c.members.contains(id); }) != 0) voter_sets_.clear();
        for (const auto& [id, member] : c.members) {
            if (member.kind == member_kind::data) members_.insert(id);
            if (member.kind == member_kind::witness) witnesses_.insert(id);
        }
        voters_.clear();
        for (const auto& [id, disk] : c.voters) voters_.insert(id);
        voter_sets_[voters_] = in_force;
    }

    void check(world& w, const std::vector<content_view>& views, const folder::entry& e) {
        w.judged(checker_id::content_checker);
        std::size_t holders = 0, voters = 0;
        for (const auto& [set, until] : voter_sets_) {
            if (until < e.content_version) continue;
            std::size_t settled = 0;  // the holders with data that have applied the entry
            holders = voters = 0;
            for (const content_view& v : views) {
                if (!set.empty() && !set.contains(v.node)) continue;
                ++voters;
                const bool is_witness = witnesses_.contains(v.node);
                const bool counts = is_witness ? on_witness_.contains(e.content_version) : holds(v, e);
                holders += counts;
                settled += counts && !is_witness && v.applied >= e.content_version;
            }
            if (2 * settled > voters && set == voters_) on_witness_.erase(e.content_version);
            if (2 * holders > voters) return;
        }
        w.fail(exit_class::correctness,
               "the content of " + contents_.tree().path_of(e.id).value_or("?") + ", committed at index " +
                   std::to_string(e.content_version.value) + ", is on " + std::to_string(holders) + " of " +
                   std::to_string(voters) + " nodes",
               "a content is on a minority");
    }

    /// A node that is down is assumed to hold the inline contents of its log and snapshot as last seen.
    bool holds(const content_view& v, const folder::entry& e) const {
        // Excuse: "A node can lack contents after its disk was full, damaged, wiped or restored"
        if (e.content_version <= v.lost_up_to) return true;
        if (!e.manifest.empty()) return contents_.find(e.hash)->all(v.stored);
        const bool is_logged = e.content_version > v.base && e.content_version <= v.durable;
        return is_logged || v.stored(e.hash);
    }

    look look_;
    chunked_contents contents_;
    std::set<node_id> members_;  ///< those with data
    std::set<node_id> witnesses_;
    std::set<node_id> voters_;
    std::set<log_index> on_witness_;
    /// Each set of voters since the last drop, and the index that ended it. An empty one means all machines.
    std::map<std::set<node_id>, log_index> voter_sets_;
};

}  // namespace lockstep::sim
