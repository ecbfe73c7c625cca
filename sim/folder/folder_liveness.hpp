// The judge of liveness for a simulated directory: it tells whether the nodes have settled after the faults, and if
// not, why. Where the manual asks a user to act, it lets that user act.
#pragma once

#include <sim/core/cluster.hpp>
#include <sim/folder/checkers/contained_damage.hpp>
#include <sim/folder/checkers/granted_rights.hpp>
#include <sim/folder/checkers/provenance.hpp>
#include <sim/folder/checkers/purged_files.hpp>
#include <sim/folder/checkers/stored_contents.hpp>
#include <sim/folder/checkers/taken_names.hpp>
#include <sim/folder/checkers/trees_equal.hpp>
#include <sim/folder/folder_program.hpp>
#include <sim/folder/folder_status.hpp>
#include <sim/folder/started_copies.hpp>
#include <sim/folder/users/lock_users.hpp>
#include <sim/folder/users/machine_users.hpp>
#include <sim/members/administrator.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <ranges>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sim::detail {

/// All arguments must outlive it.
class folder_liveness {
public:
    using run_type = cluster<folder_program>;
    struct parts {
        const site& place;
        const fault_atlas& atlas;
        const std::vector<std::unique_ptr<machine_users>>& users;  ///< one per machine
        lock_users& locks;
        administrator& admin;
        const started_copies& copies;
        trees_equal& trees;
        const granted_rights& rights;
        contained_damage& damage;
        stored_contents<node_type>& contents;
        purged_files& purged;
        provenance& origins;
    };

    folder_liveness(const run_type& run, const scenario& what, parts of)
        : run_(run), what_(what), of_(of), w_(of.place.in_world()) {}

    void workload_ended() { workload_ended_ = w_.now(); }
    /// Each node that takes part gets one more edit.
    void save_last_files() {
        for (const node_id id : nodes_with_files())
            users_on(id).user.start({{{}, id, ~std::uint64_t{0}, 0, {edit_verb::write, last_file_of(id), {}, 100}}});
    }

    /// Returns an empty string once every edit has been detected, decided and written on all nodes.
    std::string stuck() {
        if (run_.leader() == no_node) return "no leader";
        if (of_.copies.is_running()) return "a copy goes on beside its original";
        for (const node_id id : data_nodes())
            if (users_on(id).privately && running(id)) users_on(id).privately->release_withheld(running(id)->status());
        if (const node_type* const node = running(run_.leader())) replace_destroyed_versions(*node);
        if (std::string why = of_.admin.stuck(); !why.empty() && !run_.are_some_left_out()) return why;
        std::vector<node_status> all;
        std::string state;
        for (auto& m : run_.machines()) {
            if (!run_.takes_part(m->id())) continue;
            node_type* node = running(m->id());
            if (!node) return "a node is down";
            all.push_back(node->status());
            unwritable_[m->id()] = all.back().unwritable;
            if (lacks_names_only(all.back())) all.back().synced = all.back().commit, all.back().to_write = 0;
            if (state.empty() && all.back().state != state_wanted(m->id())) state = all.back().state;
        }
        if (!state.empty()) return "a node is " + state;
        const auto some = [&](auto is) { return std::ranges::any_of(all, is); };
        if (std::string why = why_not_in_step(all); !why.empty()) return why;
        const bool has_idle_voter = some([this](const node_status& s) { return state_wanted(s.id) != "ready"; });
        if (!run_.are_some_left_out() && !has_idle_voter && some(std::mem_fn(&node_status::on_one_disk)))
            return "edits stay on one disk";
        // A node notices a recent write to a kept file only at its next check of that file.
        if (some([](const node_status& s) { return s.kept_files != 0; }) && w_.now() - workload_ended_ < kept_look_max)
            return "kept files await their next check";
        if (some([](const node_status& s) { return s.proposals != 0; })) return "proposals are not decided";
        if (some([](const node_status& s) { return std::ranges::any_of(s.transfers, is_sent); }))
            return "a transfer is in progress";
        if (std::string why = why_users_wait(); !why.empty()) return why;
        if (some([](const node_status& s) { return !s.locks.empty(); })) return "a lock is held";
        if (some([&](const node_status& s) { return looks_on(s); })) return "a node is still scanning";
        for (const node_status& s : all)
            if (std::string why = why_not_at_rest(s); !why.empty()) return why;
        return why_disks_differ();
    }

    /// A destroyed content holds up all edits only while its entry is undecided.
    // Excuse: "A file without a spare copy is overwritten on every node at once."
    bool needs_left_out() {
        const std::vector<node_id> nodes = data_nodes();
        if (of_.contents.wait_for_destroyed_entry(nodes)) return true;
        if (of_.contents.destroyed_versions(nodes).empty()) return false;
        for (const node_id id : nodes)
            for (const node_id author : nodes)
                if (!disk_of(id).find(std::string(run_type::root_path) + "/" + last_file_of(author))) return false;
        return true;
    }

    /// Describes what each node waits for.
    std::string standings() {
        std::string text;
        if (members().record().committed_configuration().index != log_index{} || !of_.place.last_refusal.empty())
            text = members_in_words(members()) + "last refusal: " + of_.place.last_refusal + "; ";
        for (auto& m : run_.machines()) {
            if (!m->in_service()) continue;
            node_type* node = running(m->id());
            text += "node " + std::to_string(m->id().value) + " ";
            if (run_.is_left_out(m->id())) text += "left out ";
            if (!node) {
                text += "down; ";
                continue;
            }
            const node_status s = node->status();
            text += status_in_words(s, run_.out_of_reach(m->id()));
            if (node->sync() && s.synced != s.commit) text += " (" + node->sync()->explain() + ")";
            if (!users_on(m->id()).user.idle()) text += ", its user is not done";
            if (!users_on(m->id()).racer.idle()) text += ", its racing user is not done";
            if (!users_on(m->id()).asker.idle()) text += ", no barrier passed";
            if (const auto wanted = state_wanted(m->id()); s.state != wanted) text += ", expected state " + wanted;
            text += "; ";
        }
        return text + of_.contents.wrong_spares() + purged_remains() + difference();
    }

    /// The nodes with data that take part.
    std::vector<node_id> data_nodes() const {
        std::vector<node_id> nodes = nodes_with_files();
        std::erase_if(nodes, [this](node_id id) { return !members().has_data(id); });
        return nodes;
    }

    std::string committed_path(node_id id, const std::string& path) const {
        const node_type* node = ignores_case(id) ? running(id) : nullptr;
        return node && unwritable_.contains(id) ? sim::committed_path(*node, unwritable_.at(id), path) : path;
    }

private:
    static std::string last_file_of(node_id id) { return "last of " + std::to_string(id.value); }
    const census& members() const { return of_.place.members(); }
    machine_users& users_on(node_id id) const { return *of_.users[id.value - 1]; }
    sim_disk& disk_of(node_id id) const { return run_.machines()[id.value - 1]->disk(); }
    bool ignores_case(node_id id) const { return id.value <= what_.tuned.disks_without_case; }
    node_type* running(node_id id) const { return run_.program_of(id) ? &run_.program_of(id)->node : nullptr; }
    /// Of the nodes that take part.
    std::vector<node_id> nodes_with_files() const {
        std::vector<node_id> nodes;
        for (const auto& m : run_.machines())
            if (run_.takes_part(m->id()) && members().kind_of(m->id()) != member_kind::witness)
                nodes.push_back(m->id());
        return nodes;
    }

    std::string why_not_at_rest(const node_status& s) const {
        if (run_.are_some_left_out()) return {};
        const node_type& node = *running(s.id);
        if (node.gate().waiting() != 0) return "entries wait for their chunks";
        if (!node.exchange().is_idle()) return "chunks wait for a disk or a peer";
        return why_members_unknown(s.id, s.members, members(), run_.leader());
    }

    std::string why_users_wait() {
        for (const node_id id : nodes_with_files()) {
            machine_users& users = users_on(id);
            if (!users.user.idle()) return "a user is not done";
            if (!of_.locks.is_done(id)) return "a waiter for the lock has not had its turn";
            if (!users.racer.idle()) return "a racing user is not done";
            // The nodes have settled with the rule. Without it, their directories must become equal.
            if (users.privately && !users.privately->remove_rules()) return "ignore rules remain";
            // A lone node has no other disk to differ from, and may poll.
            if (users.privately && running(id)->committed().resolve(folder::ignore_file_name))
                return "ignore rules are still committed";
            if (!users.asker.idle()) return "no barrier passes";
        }
        return {};
    }

    std::string why_disks_differ() {
        for (const node_id id : data_nodes())
            if (touch_unnoticed_damage(id)) return "a file is damaged";
        if (!difference().empty()) return "trees differ";
        if (!run_.are_some_left_out() && !of_.contents.wrong_spares().empty())
            return "the spares are not the newest that fit";
        for (const node_id id : data_nodes()) {
            const auto& feed = users_on(id).feed;
            if (!feed || ignores_case(id)) continue;
            if (!feed->listing().equals(disk_of(id), run_type::root_path))
                return "a listing from the feed differs from the disk";
        }
        return purged_remains().empty() ? "" : "a purged version remains";
    }

    std::string purged_remains() {
        if (run_.are_some_left_out()) return {};
        for (const node_id id : members().present()) {
            const bool keeps_files = running(id) && running(id)->status().kept_files != 0;
            if (const std::string what = of_.purged.remains_on(id, keeps_files); !what.empty())
                return "a " + what + "; ";
        }
        return {};
    }

    /// Follows the manual: a user saves a file anew once `status` lists it, if users have destroyed it on all nodes.
    void replace_destroyed_versions(const node_type& node) {
        if (run_.are_some_left_out() || w_.now() < std::max(workload_ended_, replaced_at_) + replace_after) return;
        replaced_at_ = w_.now();
        const node_status s = node.status();
        for (const std::string& path : of_.contents.destroyed_versions(data_nodes())) {
            if (!std::ranges::contains(s.unwritable.first, path, &skipped_path::path)) continue;
            of_.origins.replaces_destroyed(path);
            users_on(s.id).user.start({{{}, s.id, --last_edit_, 0, {edit_verb::write, path, {}, 100}}});
        }
    }

    /// A damaged file that nothing reads would differ for ever, so a user runs chmod. Returns false if there is none.
    // Excuse: "damage that only a read reveals"
    bool touch_unnoticed_damage(node_id id) {
        const std::string name = of_.damage.unnoticed_on(id);
        if (name.empty()) return false;
        if (touched_.emplace(id, name).second)
            users_on(id).user.start({{{}, id, --last_edit_, 0, {edit_verb::chmod, name, {}, 0600}}});
        return true;
    }

    /// Returns the state that the node's status must show once it has settled.
    std::string state_wanted(node_id id) const {
        const bool is_listed_voter = members().committed().is_voter(id);
        return is_listed_voter && of_.atlas.is_wiped(id) && !members().record().votes_anew(id) ? "following" : "ready";
    }

    /// An edit of a large file does not count as a proposal while its chunks are still being sent.
    static bool is_sent(const transfer_status& t) { return t.what == "sending"; }
    std::string difference() const {
        const auto present = std::ranges::to<std::set<node_id>>(nodes_with_files());
        std::string what = of_.trees.difference(present);
        for (const node_id id : present)
            if (what.empty()) what = of_.rights.difference_on(id);
        return what.empty() ? of_.trees.temporary_name(present) : what;
    }

    /// Whether the node's disk is behind only by names that differ from others in case. The trees are then compared by
    /// committed_path().
    // Excuse: "A disk that ignores case keeps only one of two names that differ only in case"
    bool lacks_names_only(const node_status& s) const { return ignores_case(s.id) && sim::lacks_names_only(s); }
    /// Whether the node is still busy scanning. A polling node rescans forever, so it counts as busy only if it has had
    /// pending hints for longer than `look_max`.
    bool looks_on(const node_status& s) {
        time_point& looked = looked_.try_emplace(s.id, w_.now()).first->second;
        if (s.hints == 0) looked = w_.now();
        return s.polling ? w_.now() - looked > look_max : s.hints != 0;
    }

    static constexpr duration replace_after = std::chrono::seconds(20);
    static constexpr duration look_max = std::chrono::seconds(10);
    static constexpr duration kept_look_max = std::chrono::seconds(35);  ///< kept_files::pause_max plus a margin

    const run_type& run_;
    const scenario& what_;
    parts of_;
    const world& w_;
    time_point workload_ended_;
    time_point replaced_at_;
    std::uint64_t last_edit_ = ~std::uint64_t{0};  ///< counts down, away from the numbers of the scenario's edits

    std::map<node_id, time_point> looked_;               ///< when each node was last seen without pending hints
    std::map<node_id, named_paths> unwritable_;          ///< of each node's last status
    std::set<std::pair<node_id, std::string>> touched_;  ///< by touch_unnoticed_damage()
};

}  // namespace lockstep::sim::detail
