// Connects the checkers of stored contents to the machines of a run. Those of thin files work only in runs that can
// have such files.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/core/scenario.hpp>
#include <sim/faults/fault_log.hpp>
#include <sim/folder/checkers/authors_copy.hpp>
#include <sim/folder/checkers/chunks_before_apply.hpp>
#include <sim/folder/checkers/content_checker.hpp>
#include <sim/folder/checkers/flowing_log.hpp>
#include <sim/folder/checkers/honest_answers.hpp>
#include <sim/folder/checkers/never_destroys.hpp>
#include <sim/folder/checkers/owed_history.hpp>
#include <sim/folder/checkers/recorded_commits.hpp>
#include <sim/folder/checkers/spare_budget.hpp>
#include <sim/folder/state_loss.hpp>
#include <sim/members/census.hpp>

#include <functional>
#include <map>
#include <optional>
#include <set>

namespace lockstep::sim {

/// `Node` is a folder_node. All arguments must outlive the run.
template <class Node>
class stored_contents final : public checker, public onlooker {
public:
    /// Returns null if no node is running on that machine.
    using find_node = std::function<Node*(node_id)>;

    stored_contents(world& w, const scenario& what, const edit_history& history, const census& members,
                    const state_losses& losses, const fault_log& faults, const owed_history& past, find_node node)
        : onlooker(w), tuned_(what.tuned), members_(members), losses_(losses), faults_(faults), past_(past),
          node_(std::move(node)), needed_(history, tuned_.node.cuts),
          on_majority_([this] { return views(); }, founders_of(what), needed_),
          authors_(contents_, founders_of(what), std::bind_front(&stored_contents::keeper_since, this)) {}

    /// Tells whether a disk that ignores case lacks a committed name now.
    std::function<bool()> is_name_taken = [] { return false; };

    void watch(machine& m) {
        const node_id id = m.id();
        watched& w = machines_[id];
        w.box = &m;
        w.chunks.emplace(world_, m.disk(), contents_, thin_bytes_min());
        w.chunks->has_noticed = std::bind_front(&stored_contents::has_noticed, this, id);
        w.chunks->was_hit = std::bind_front(&stored_contents::was_hit, this, id);
        if (!is_thin_run_) return;
        w.flow.emplace(world_, id, thin_bytes_min(), disk_time_max());
        w.answers.emplace(world_, id, *w.chunks);
        w.keeps.emplace(world_, id, m.disk(), *w.chunks, contents_,
                        [this, id](const content_hash& hash) { return must_keep(id, hash); });
    }

    void entry_applied(node_id id, const raft::entry& e) {
        log_index& applied = machines_.at(id).applied;
        machines_.at(id).replays = e.index <= applied;
        applied = std::max(applied, e.index);
        if (e.kind == raft::entry_kind::configuration && e.index >= last_configuration_)
            authors_.committed(e.index, raft::decode_configuration(e.data.view()).value());
        if (is_thin_run_ && is_own(id, e)) authors_.applied_by_author(e.index);
        on_majority_.applied(e);
        before_apply_.applied(id, e);
    }
    void persisted(const seen_write& w) override {
        if (!w.what.entries.empty()) before_apply_.logged(w.node, w.what.first, w.log.last(), committed_);
        watched& node = machines_.at(w.node);
        const log_index first = w.what.entries.empty() ? node.logged + 1 : std::min(node.logged + 1, w.what.first);
        node.logged = w.log.last();
        if (faults_.troubles(w.node, world_.now() - room_noticed_within, {fault_kind::full}))
            for (log_index i = first; i <= std::min(node.logged, committed_); ++i) node.logged_when_full.insert(i);
        for (const auto& [index, configuration] : w.what.configurations) {
            if (index > committed_) authors_.logged(configuration);
            last_configuration_ = std::max(last_configuration_, index);
        }
        committed_ = members_.record().committed().index;
    }
    void said(const seen_message& m) override {
        const auto* const append = m.get<raft::append_request>();
        if (!append) return;
        for (const raft::entry& e : append->entries) {
            if (e.index <= members_.record().committed().index) continue;
            if (!members_.has_data(m.what.to)) on_majority_.stands_in(e.index);
            else if (is_thin_run_ && e.kind == raft::entry_kind::command && is_chunked_command(e.data.view()))
                sent_.emplace(std::pair(e.index, e.term), decode_command(e.data).value());
        }
    }
    void heard(const seen_message& m) override {
        const auto* const append = m.get<raft::append_request>();
        const node_id id = m.what.to;
        if (!append || !is_thin_run_ || !machines_.contains(id)) return;
        machines_.at(id).flow->heard(m.what.term, *append);
    }
    void said_other(node_id from, node_id to, const envelope_body& what) override {
        if (is_thin_run_ && is_data_member(from)) machines_.at(from).answers->said(to, what);
    }
    void heard_other(node_id from, node_id to, const envelope_body& what) override {
        if (is_thin_run_ && machines_.contains(to)) machines_.at(to).answers->heard(from, what);
    }

    void after_event(world& w) override {
        const bool is_due = ++events_ % events_between_surveys == 0;
        if (is_due) on_majority_.check(w);
        if (!is_thin_run_) return;
        if (is_due) authors_.check(w);
        for (auto& [id, node] : machines_) {
            if (is_held_up(id)) node.flow->check(members_.record().log(id));
            else node.flow->rest();
        }
    }
    void at_end(world& w) override {
        on_majority_.at_end(w);
        authors_.check(w);
    }

    /// Whether the node's history must give this version. One of thin size may need peers.
    bool must_serve(node_id id, const folder::entry& file, bool reaches_all) {
        if (has_parts(tuned_, id) && !file.manifest.empty()) return false;  // it may never have needed it
        const chunked_content* const c = contents_.find(file.hash);
        const auto& is_hit = chunks_on(id).was_hit;
        // Excuse: "A node can lack contents after its disk was full, damaged, wiped or restored"
        if (file.content_version <= losses_.at(id).replaced_at() || is_hit(file.hash) || (c && c->any(is_hit)))
            return false;
        if (faults_.troubles(id, world_.now() - change_noticed_within, {fault_kind::root_gone})) return false;
        if (!c || c->size < thin_bytes_min() || !has_budgets(tuned_)) return true;
        return std::ranges::all_of(c->data, [&](const content_hash& chunk) {
            if (!reaches_all) return chunks_on(id).has(chunk, disk_chunks::reach::packs);
            return std::ranges::any_of(machines_, [&](auto& m) { return m.second.can_read(chunk, world_.now()); });
        });
    }

    /// Empty once each node has the spares that its budget asks for. Precondition: all members are in step.
    std::string wrong_spares() {
        // A node that lacks a name may lack its file, so the others keep more spares.
        // Excuse: "A disk that ignores case keeps only one of two names that differ only in case"
        if (!has_budgets(tuned_) || is_name_taken()) return {};
        const raft::configuration& c = members_.committed();
        if (std::ranges::any_of(c.voters, [this](const auto& voter) { return !members_.is_present(voter.first); }))
            return {};
        const bool may_be_thin = c.log_format >= shapes_log_format && c.count(member_kind::data, c.members) > 1;
        for (auto& [id, w] : machines_) {
            if (!is_data_member(id) || !node_(id)) continue;
            const spare_budget budget{may_be_thin ? budget_of(tuned_, id) : all_spares, thin_bytes_min(),
                                      first_disk(tuned_, id).clones};
            world_.judged(checker_id::spare_budget);
            const std::string why = budget.difference(contents_, *w.chunks, node_(id)->spares().status().spare_bytes);
            if (!why.empty()) return node_name(id) + " has " + why + "; ";
        }
        return {};
    }

    /// Whether a log of `nodes` has an entry that none of them has applied, and whose content users have destroyed.
    bool wait_for_destroyed_entry(const std::vector<node_id>& nodes) {
        return std::ranges::any_of(sent_, [&](const auto& sent) {
            const log_position at{sent.first.first, sent.first.second};
            return std::ranges::none_of(nodes, [&](node_id id) { return machines_.at(id).applied >= at.index; }) &&
                   std::ranges::any_of(nodes, [&](node_id id) { return members_.record().log(id).holds(at); }) &&
                   is_destroyed(sent.second, nodes);
        });
    }
    /// Whether the node has proposed a content that users have destroyed on all `nodes`.
    bool proposes_destroyed(node_id id, const std::vector<node_id>& nodes) {
        if (!node_(id) || !node_(id)->sync()) return false;
        const auto is_gone = [&](const content_hash& chunk) { return is_destroyed(chunk, nodes); };
        // The tracker keeps its commands without their manifests.
        for (const auto& [sequence, proposal] : node_(id)->sync()->tracker().proposals())
            if (std::ranges::any_of(needed_.data_of(proposal.command), is_gone)) return true;
        return false;
    }

    /// The paths of current versions that users have destroyed on all `nodes`. It first checks the majority, since the
    /// caller may replace the evidence.
    std::vector<std::string> destroyed_versions(const std::vector<node_id>& nodes) {
        std::vector<std::string> paths;
        on_majority_.check(world_);
        contents_.for_each_current([&](const folder::entry& e, const chunked_content& c) {
            const auto is_gone = [&](const content_hash& chunk) { return is_destroyed(chunk, nodes); };
            if (std::ranges::any_of(c.data, is_gone)) paths.push_back(contents_.tree().path_of(e.id).value());
        });
        return paths;
    }

private:
    static constexpr std::uint64_t events_between_surveys = 512;
    static constexpr duration change_noticed_within = std::chrono::seconds(6);

    struct watched {
        machine* box = nullptr;
        std::optional<disk_chunks> chunks;
        std::optional<flowing_log> flow;
        std::optional<honest_answers> answers;
        std::optional<never_destroys> keeps;
        log_index applied;     ///< the highest of all its processes
        bool replays = false;  ///< an earlier process has applied the present entry too
        log_index logged;
        std::set<log_index> logged_when_full;  ///< committed entries, which may have come without their contents
        std::uint64_t user_changes = 0;
        time_point quiet_since{};

        /// A node cannot read a file that a user has moved, until its scan has found it.
        bool can_read(const content_hash& chunk, time_point now) {
            if (std::exchange(user_changes, chunks->user_changes()) != chunks->user_changes()) quiet_since = now;
            const bool is_scanned = now - quiet_since > std::chrono::seconds(3) && !chunks->is_excused(chunk);
            return chunks->has(chunk, is_scanned ? disk_chunks::reach::everything : disk_chunks::reach::content_files);
        }
    };

    /// None of `nodes` has the chunk, and a user has destroyed it on one. never_destroys and authors_copy show that the
    /// nodes themselves have dropped no copy.
    // Excuse: "A file without a spare copy is overwritten on every node at once."
    bool is_destroyed(const content_hash& chunk, const std::vector<node_id>& nodes) {
        return has_budgets(tuned_) &&
               std::ranges::none_of(nodes, [&](node_id id) { return chunks_on(id).has(chunk); }) &&
               std::ranges::any_of(nodes, [&](node_id id) { return chunks_on(id).is_excused(chunk); });
    }
    bool is_destroyed(const folder::command& command, const std::vector<node_id>& nodes) {
        return std::ranges::any_of(needed_.of(command).data,
                                   [&](const content_hash& chunk) { return is_destroyed(chunk, nodes); });
    }
    /// Whether the node holds the chunk, or users have destroyed it on the data members that no fault has made forget it.
    bool is_accounted_for(node_id on, const content_hash& chunk) {
        if (holds(on, chunk)) return true;
        std::vector<node_id> nodes;
        for (const auto& [id, w] : machines_)
            if (keeper_since(id, log_index(1)) && !w.chunks->was_hit(chunk)) nodes.push_back(id);
        return is_destroyed(chunk, nodes);
    }

    /// A node that keeps all spares never relies on a file. Others learn of a change by an event, a poll or a rescan.
    /// Their record of the file changes only once the edit is decided, which takes a majority.
    /// A lost chunk query or answer holds up the node's log, and so that decision, until the query expires.
    bool has_noticed(node_id id, time_point changed) const {
        if (budget_of(tuned_, id) == all_spares) return true;
        const kernel_event_options& events = tuned_.kernel_events;
        const bool loses_events = events.dropped_one_in != 0 || events.halved_one_in != 0;
        const bool loses_messages =
            tuned_.messages && (tuned_.frames.lost_one_in != 0 || tuned_.frames.bulk_lost_one_in != 0);
        time_point since = world_.now() - change_noticed_within;
        if (loses_events) since -= tuned_.node.rescan_interval;
        if (loses_messages) since -= tuned_.node.pulls.answer_within;
        return changed < since && !faults_.troubles(id, since) && has_sound_majority(since);
    }
    /// A wiped voter is no part of a majority until its promotion.
    bool has_sound_majority(time_point since) const {
        const raft::voter_set& voters = members_.committed().voters;
        const auto is_sound = [&](const auto& voter) {
            return members_.record().counts(voter.first) && !faults_.troubles(voter.first, since);
        };
        return 2 * std::ranges::count_if(voters, is_sound) > std::ssize(voters);
    }

    /// Whether the node may apply an entry without its chunks, if that was committed before it reached the node's log.
    bool may_lack_content(node_id id, log_index index, std::uint64_t size) const {
        const watched& w = machines_.at(id);
        // Excuse: "A node can lack contents after its disk was full, damaged, wiped or restored"
        if (w.logged_when_full.contains(index) || has_parts(tuned_, id)) return true;
        if (!has_budgets(tuned_) || size < thin_bytes_min()) return false;
        return w.replays || index <= last_recorded_commit(w.box->disk(), w.box->options().state);
    }
    /// Whether appends wait on a sound node with a budget.
    bool is_held_up(node_id id) const {
        if (!node_(id) || node_(id)->gate().waiting_bytes() == 0) return false;
        if (members_.is_lost(id) || faults_.troubles(id, world_.now() - disk_time_max())) return false;
        constexpr duration retry_pause = std::chrono::seconds(2);  // after a failed write of the commit index
        if (faults_.troubles(id, world_.now() - retry_pause - disk_time_max(),
                             {fault_kind::full, fault_kind::fail_calls}))
            return false;
        return node_(id)->spares().status().spare_max.has_value();
    }
    /// For the few jobs that let an entry pass, and those before them in their lanes.
    duration disk_time_max() const {
        const duration stalls = tuned_.runtime.stall_one_in == 0 ? duration::zero() : 4 * tuned_.runtime.stall_max;
        return std::chrono::milliseconds(300) + 100 * tuned_.runtime.job_time_max + stalls;
    }

    bool is_own(node_id id, const raft::entry& e) const {
        if (e.kind != raft::entry_kind::command || !node_(id)->sync()) return false;
        const auto command = decode_command(e.data);
        return command && command->session == node_(id)->sync()->tracker().session();
    }
    std::uint64_t thin_bytes_min() const { return tuned_.node.spares.thin_bytes_min; }
    disk_chunks& chunks_on(node_id id) { return *machines_.at(id).chunks; }
    bool is_data_member(node_id id) const { return members_.is_present(id) && members_.has_data(id); }
    /// Null unless the node is a data member that has had one state from this index on.
    // Excuse: "A node can lack contents after its disk was full, damaged, wiped or restored"
    disk_chunks* keeper_since(node_id id, log_index index) {
        return is_data_member(id) && losses_.at(id).replaced_at() < index ? &chunks_on(id) : nullptr;
    }

    /// Whether damage has hit the chunk, or a list with it on a node that has lacked room. Such a node must collect its
    /// garbage, and cannot tell the chunk from that.
    // Excuse: "A node can lack contents after its disk was full, damaged, wiped or restored"
    bool was_hit(node_id id, const content_hash& chunk) const {
        const auto is_damaged = std::bind_front(&state_loss::is_damaged, &losses_.at(id));
        if (is_damaged(chunk)) return true;
        return faults_.troubles(id, {}, {fault_kind::full, fault_kind::fail_calls}) &&
               std::ranges::any_of(contents_.with(chunk), [&](const content_hash& hash) {
                   return std::ranges::any_of(contents_.find(hash)->list, is_damaged);
               });
    }

    /// Without budgets, only the packs count, and a running node must also know of the chunk.
    bool holds(node_id id, const content_hash& chunk) {
        disk_chunks& disk = chunks_on(id);
        if (has_budgets(tuned_)) return disk.has_or_is_excused(chunk);
        if (disk.was_hit(chunk)) return true;
        const Node* const node = node_(id);
        if (node && node->core() && node->chunks().works()) return node->chunks().holds(chunk);
        return disk.has(chunk, disk_chunks::reach::packs);
    }

    bool must_keep(node_id id, const content_hash& hash) {
        const chunked_content& content = *contents_.find(hash);
        if (!keeper_since(id, content.first) || content.any(chunks_on(id).was_hit)) return false;
        bool is_needed =
            std::ranges::any_of(content.versions, [&](log_index version) { return past_.owes_version(id, version); });
        if (is_needed) world_.judged(checker_id::never_destroys_undo);
        contents_.tree().for_each([&, applied = machines_.at(id).applied](const folder::entry& e) {
            if (e.hash != hash || e.manifest.empty() || e.content_version > applied) return;
            // A full disk may have taken the entry without its chunk list. The node cannot know the chunks then.
            // Excuse: "A node can lack contents after its disk was full, damaged, wiped or restored"
            is_needed = is_needed || !machines_.at(id).logged_when_full.contains(e.content_version) ||
                        std::ranges::all_of(content.list, std::bind_front(&stored_contents::holds, this, id));
        });
        return is_needed;
    }

    std::vector<content_view> views() {
        std::vector<content_view> all;
        for (const auto& [id, w] : machines_) {
            const Node* const node = node_(id);
            content_view& v = all.emplace_back();
            v.node = id;
            v.applied = w.applied;
            v.lost_up_to = members_.is_lost(id) ? members_.record().committed().index : losses_.at(id).replaced_at();
            v.durable = members_.record().log(id).last();
            if (node && node->core() && node->chunks().works()) v.base = node->core()->base().index;
            v.stored = [this, on = id](const content_hash& chunk) { return holds(on, chunk); };
        }
        return all;
    }

    const tunables& tuned_;
    const census& members_;
    const state_losses& losses_;
    const fault_log& faults_;
    const owed_history& past_;
    find_node node_;
    bool is_thin_run_ = has_thin_sizes(tuned_);
    needed_chunks needed_;
    std::map<node_id, watched> machines_;
    log_index committed_;  ///< before the log write that is being observed
    log_index last_configuration_;
    std::uint64_t events_ = 0;
    std::map<std::pair<log_index, lockstep::term>, folder::command> sent_;  ///< the chunked ones
    content_checker on_majority_;
    const chunked_contents& contents_ = on_majority_.contents();
    authors_copy authors_;
    chunks_before_apply before_apply_{world_, std::bind_front(&stored_contents::is_accounted_for, this), needed_,
                                      std::bind_front(&stored_contents::may_lack_content, this)};
};

}  // namespace lockstep::sim
