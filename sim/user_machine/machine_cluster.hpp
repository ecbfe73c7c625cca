// Simulates a cluster of the user's machine: the shipped machine_node with its log, transport and snapshots, plus
// clients, an operator, faults and checkers.
#pragma once

#include <sim/checkers/bounds.hpp>
#include <sim/checkers/node_invariants.hpp>
#include <sim/checkers/node_sizes.hpp>
#include <sim/core/cluster.hpp>
#include <sim/user_machine/changed_rule.hpp>
#include <sim/user_machine/flaws_noticed.hpp>
#include <sim/user_machine/lone_run.hpp>
#include <sim/user_machine/machine_clients.hpp>
#include <sim/user_machine/machine_operator.hpp>
#include <sim/user_machine/machine_restarts.hpp>
#include <sim/user_machine/rewind/rewind_run.hpp>
#include <sim/user_machine/store/node_stores.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sim {

class machine_cluster final : public cluster<machine_program> {
public:
    /// `subject` must outlive the cluster. If it is on disk, with_directories() must have made it.
    machine_cluster(const machine_subject& subject, const scenario& what, const run_hooks& hooks)
        : cluster(what, hooks), subject_(subject) {
        for (const auto& m : machines()) m->set_state(state_path);
        watch_logs(state_path);
        add_onlooker(flaw_);
        add_onlooker(rule_);
        add_onlooker(noticed_);
        add_onlooker(promises_);
        add_onlooker(operator_);
        add_onlooker(leaders_);
        add_onlooker(reports_);
        if (subject.kind.has_time) add_checker(time_);
        add_checker(bounds_);
        add_checker(invariants_);
        plan_upgrades();
        restores_.on_restore = [](machine&, restored) { return true; };
        restores_.on_backup = [this](node_id id) { return consensus().back_up(id); };
        faults_->set_restores(restores_);
    }

private:
    static constexpr const char* state_path = "/data/state";
    static constexpr const char* damaged_snapshot = "cannot be read from the chunk store";
    static constexpr std::size_t entry_bytes_besides_command = 1024;  ///< also enough for a configuration

    std::shared_ptr<machine_program> make_program(machine& m, node_system& s) override {
        const node_id id = m.id();
        if (refused_as_diverged_.contains(id)) mend_diverged(m);
        cluster_options o = cluster_options_of(what_.tuned);
        o.id = id;
        o.directory = state_path;
        o.state_moved = operator_.has_moved(id);
        o.preferred_leader = leader_preferred_by(what_.tuned, id);
        o.listen = address_of(id.value);
        for (const node_id founder : founders_of(what_)) o.founders.push_back({founder, address_of(founder.value)});
        restarts_.update_addresses(o);
        if (has_certificates(what_.tuned)) o.certificates = {"authority", o.listen, "key"};
        if (id == operator_.empty_founder()) {
            o.founding_wait = founding_wait_;
            o.may_found = founding_wait_ != duration::zero();
        }
        last_options_[id] = o;
        reads_.starts(m, same_.history().size());
        const auto tell = [this, &m, who = s.who](const report& r) {
            if (who->alive && r.severity == report::level::fatal) stop_soon(m.id(), who);
            if (who->alive && r.text.contains("has lost the entries")) stores_.misses_commit(m.id());
            if (who->alive && r.text.contains(damaged_snapshot)) meets_damaged_snapshot(m, r.text);
            reported(m, who, r);
        };
        machine_kind kind = watched_kind(id);
        const machine_tuning tuning = machine_tuning_of(what_.tuned.node);
        flaw_.plant(id, kind);
        rule_.plant(id, kind);
        if (flaw_.process_of(id).has_changed_command) promises_.has_changed_command(id);
        auto p = std::make_shared<machine_program>(std::move(o), kind, tuning, s, tell);
        // same_machine compares the states.
        p->node.on_applied = [this, id](const raft::entry& e) {
            goes_on(id);
            applied(id, e, 0);
        };
        p->node.on_installed = [this, id](log_position at) {
            ++installed_;
            installed(id, at, 0);
        };
        p->node.start([this, &m, who = s.who](const start_result& what) {
            if (!who->alive) return;
            if (what.code) stop_soon(m.id(), who);
            if (what.text.contains(damaged_snapshot)) meets_damaged_snapshot(m, what.text);
            if (what.code) reported(m, who, {report::level::error, "does not start: " + what.text});
            if (!what.code || !is_meant_to_stop(m, what.text)) started(m, who, what);
            if (what.code) return;
            goes_on(m.id());
            operator_.has_started(m.id());
            noticed_.goes_on_from(m.id(), program_of(m.id())->node.brief_status().applied);
        });
        w_.schedule({}, trace_kind::user, s.who, id.value, [this, id] {
            if (!site_.serving(id)) return;
            clients_.look_at(id);
            leaders_.begin(id);
            if (what_.tuned.feed) reports_.begin(id);
        });
        return p;
    }

    void goes_on(node_id id) {
        if (rule_.has_changed_past(id)) noticed_.has_changed_past(id, /*is_refused=*/false);
    }

    machine_kind watched_kind(node_id id) {
        const machine_kind& kind = upgrades_.contains(id) ? *subject_.older : subject_.kind;
        machine_kind watched{{}, kind.version, kind.takes_bytes};
        watched.has_digest = kind.has_digest;
        watched.has_time = kind.has_time;
        watched.layouts = kind.layouts;
        // Every version answers with the reference's bytes.
        watched.answer_in = [](const shared_bytes& answer, std::uint32_t, std::uint32_t) { return answer; };
        if (kind.open) watched.open = [this, id, &kind](const std::string& path) { return open_store(id, kind, path); };
        else
            watched.make = [this, id, &kind] {
                return std::make_unique<watched_machine>(w_, same_, promises_, id, kind);
            };
        return watched;
    }
    std::unique_ptr<any_machine> open_store(node_id id, const machine_kind& kind, const std::string& directory) {
        auto opened = stores_.open(site_.at(id), kind, directory);
        bookmark found;
        (void)decode_bookmark(opened->bookmark().view(), found);  // a new machine has none
        if (!program_of(id)->core()) resumed(id, found.at.index);
        return opened;
    }

    // --- stops and upgrades ------------------------------------------------------------------------------------------

    bool carry_out(const fault& f, node_id id) {
        return f.kind == fault_kind::lose_store ? stores_.lose(f, site_.at(id), *faults_) : restarts_.carry_out(f, id);
    }

    /// For a node that has stopped by itself, and is still within one of its functions.
    void stop_soon(node_id id, const life& who) {
        program_of(id)->has_stopped = true;
        w_.schedule({}, trace_kind::fault, nullptr, id.value, [this, id, who] {
            if (who->alive) restarts_.stop(id);
        });
    }

    bool is_meant_to_stop(machine& m, const std::string& why) override {
        const auto says = [&](std::string_view words) { return why.contains(words); };
        const bool is_outdated = program_of(m.id())->version < subject_.kind.version && says("has a newer format");
        const bool is_removed = members().is_removed(m.id()) && (is_outdated || says("was removed from the cluster"));
        if (is_removed || (m.id() == operator_.empty_founder() && says("founds no cluster"))) {
            m.set_in_service(false);
        } else if (is_outdated && says("the snapshot at index")) {
            upgrades_.erase(m.id());  // the others could not know of an old node that had never told its version
        } else if (rule_.has_changed_past(m.id()) && says("would change the past")) {
            noticed_.has_changed_past(m.id(), /*is_refused=*/true);
        } else if (is_users_test() && blames_machine(why)) {
            explain_objection(m.id(), "stops: " + why);
        } else if (says("differs from that of the majority")) {
            noticed_.outvoted(m.id());
            if (!says("cannot be written")) noticed_.condemned(m.id());
            if (!says("this node stops")) refused_as_diverged_.insert(m.id());
        } else if (!(says(error_code(errc::no_space).message()) && says("/store/") && was_a_disk_full())) {
            return false;
        }
        begin_anew(m);
        return true;
    }

    /// Only a fault damages a snapshot. The node must then go on without a state, unless it is the only member.
    void meets_damaged_snapshot(machine& m, const std::string& text) {
        const bool goes_on = text.contains("needs a copy");
        if (!faults_->atlas().is_damaged(m.id()) || !(goes_on || text.contains("there is no other member")))
            unexpected_end(m, text);
        else if (goes_on) resumed(m.id(), log_index{});
    }

    bool is_users_test() const { return subject_.findings != nullptr; }
    /// A run without a cluster tells more than a node can, and its commands can be shrunk.
    void explain_objection(node_id id, const std::string& what) {
        if (w_.failed()) return;
        lone_run(w_, subject_, same_).after_cluster();
        same_.node_objects(id, what);
    }

    /// The operator removes a machine on disk, or else the verdict. The flaw is cured by then.
    void mend_diverged(machine& m) {
        refused_as_diverged_.erase(m.id());
        if (stores_.remove(m, *faults_)) return;
        noticed_.pardoned(m.id());
        const auto state = m.disk().open_directory(sim_disk::user, state_path);
        if (!state) return;
        (void)m.disk().remove_file(*state, verdict_file_name);
        (void)m.disk().sync_directory(*state);
        m.disk().close(*state);
    }

    /// A node does not begin to unpack a checkpoint that cannot fit, so the attendant sees no refused write.
    bool was_a_disk_full() const { return count_of(faults_->counts(), fault_kind::full) != 0; }

    /// Under faults, only `may_found` can hold an empty founder back. Afterwards the members that dial it must do so.
    void let_empty_founder_listen() {
        const node_id id = operator_.empty_founder();
        if (id == no_node || members().is_removed(id) || what_.tuned.messages) return;
        founding_wait_ =
            3 * (what_.tuned.transport.back_off_max + what_.tuned.links.round_trip) + cluster_options().founding_wait;
        machine& m = site_.at(id);
        m.set_in_service(true);
        m.start();
        w_.run_until([&m] { return !m.running(); }, w_.now() + what_.calm);
    }

    /// A restart upgrades each founder. A newcomer has the new version.
    void plan_upgrades() {
        const duration last = std::min(what_.tuned.upgraded_max, what_.faulty);
        if (!subject_.older || last == duration::zero()) return;
        for (const node_id id : founders_of(what_)) {
            random_generator random = w_.fork("upgrade", id.value);
            upgrades_.insert(id);
            w_.after(draw(random, {}, last - duration(1)), trace_kind::fault, nullptr, id.value, [this, id] {
                machine& m = site_.at(id);
                upgraded_ += upgrades_.count(id);
                if (upgrades_.erase(id) != 0 && m.running()) m.crash_loop(1, duration(1), crash_kind::process);
            });
        }
    }

    // --- the phases of a run -----------------------------------------------------------------------------------------

    void begin_workload() override { clients_.start(); }
    void end_workload() override { clients_.stop(); }

    std::string stuck() override {
        operator_.give_up_stranded(has_certificates(what_.tuned));
        if (leader() == no_node) return "no leader";
        if (std::string why = operator_.stuck(); !why.empty() && !are_some_left_out()) return why;
        std::string why;
        for (const auto& m : machines()) {
            if (!takes_part(m->id())) continue;
            const machine_program* const p = site_.serving(m->id());
            if (!p || !p->core()) return "a node is down";
            if (!clients_.has_served(m->id()) || promises_.has_pending(m->id())) why = "calls do not end";
            if (time_.is_ticking()) continue;
            if (why.empty() && p->core()->applied_index() != record().committed().index)
                why = "committed entries are not applied";
            if (why.empty() && p->node.has_marks_to_propose()) why = "marks are not committed";
        }
        return why;
    }

    bool may_idle() const override { return !time_.is_ticking(); }

    void before_end() override {
        time_.await_timer();
        leaders_.check_end();
        reports_.check_end();
        for (const auto& m : machines())
            if (const machine_program* const p = site_.serving(m->id()); p && is_users_test())
                if (p->node.brief_status().diverged != log_index{})
                    explain_objection(m->id(), "reports that its state differs from that of another member");
        noticed_.check_end([this](node_id id) { clients_.propose_at(id); });
        let_empty_founder_listen();
        const auto present = members().present();
        for (const node_id id : present)
            if (site_.serving(id)) clients_.look_at(id);
        const auto is_read = [&] {
            return std::ranges::none_of(present, [this](node_id id) { return promises_.has_pending(id); });
        };
        w_.run_until(is_read, w_.now() + what_.calm);
        if (what_.tuned.rewinds && !subject_.kind.open && !w_.failed()) rewind_a_copy();
        lone_run(w_, subject_, same_).after_cluster();
    }

    void rewind_a_copy() {
        std::vector<copied_node> sound;
        for (const node_id id : members().present()) {
            const machine_program* const p = site_.serving(id);
            if (!p || !p->core() || faults_->atlas().is_damaged(id)) continue;
            sound.push_back({last_options_.at(id), copy_of(*site_.at(id).disk().find(state_path), moved_file_name),
                             p->node.brief_status().applied});
        }
        if (sound.empty()) return;
        rewind_run(w_, what_.tuned, same_.history(), subject_.kind, hooks_)
            .run(sound, promises_.last_requests(), node_id(machines().size() + 1));
    }

    std::string standings() override {
        std::string text;
        if (record().committed_configuration().index != log_index{} || !operator_.last_refusal().empty())
            text = members_in_words(members()) + "last refusal: " + operator_.last_refusal() + "; ";
        for (const auto& m : machines()) {
            if (!m->in_service()) continue;
            const machine_program* const p = program_of(m->id());
            text += "node " + std::to_string(m->id().value) + (is_left_out(m->id()) ? " left out" : "") +
                    out_of_reach(m->id()) + " " +
                    (!p          ? "down"
                     : p->core() ? standing_in_words(p->core())
                                 : "starts");
            if (const std::string waits = p ? p->node.status().waiting_for : ""; !waits.empty())
                text += ", waits for " + waits;
            text += promises_.has_pending(m->id()) ? ", has pending calls; " : "; ";
        }
        return text;
    }

    void measure(std::vector<bounded_size>& sizes) const {
        const std::size_t entry_bytes = promises_.command_bytes_max() + entry_bytes_besides_command;
        tunables limits = what_.tuned;
        limits.node.raft = member_options_of(cluster_options_of(limits), {}, subject_.kind.has_time).raft;
        for (const auto& m : machines())
            if (const machine_program* const p = program_of(m->id()); p && p->core())
                add_sizes_of(*p->core(), p->node.transport(), limits, entry_bytes, sizes);
    }

    /// A node has only a few sessions, and counts as one record.
    std::size_t check_nodes() const {
        for (const auto& m : machines())
            if (const machine_program* const p = program_of(m->id())) p->node.check_invariants();
        return machines().size();
    }

    bool is_answered(std::uint64_t number) const override { return clients_.is_answered(number); }

    void add_to(run_result& r) override {
        r.operations = promises_.calls();
        r.unanswered = promises_.unknown();
        r.installed = installed_;
        r.upgrades = upgraded_;
        r.configurations = record().configurations().size();
    }

    const machine_subject& subject_;
    const machine_site site_{machines(), [this](node_id id) { return program_of(id); }};
    same_machine same_{w_, subject_};
    call_promises promises_{w_, same_.history(), cluster_options_of(what_.tuned), subject_.kind.open != nullptr};
    node_stores stores_{w_, same_, promises_};
    planted_flaw flaw_{w_, what_, site_, subject_, same_.history()};
    flaws_noticed noticed_{w_, site_, flaw_};
    lasting_reads reads_{w_};
    honest_time time_{w_, machines(), same_.history()};
    leader_work leaders_{w_, site_, record(), same_.history()};
    true_reports reports_{w_, site_, same_.history()};
    machine_clients clients_{w_, what_, site_, record(), same_, promises_, reads_, time_, leaders_, reports_};
    machine_restarts restarts_{w_, site_, *faults_, clients_, promises_, reads_};
    changed_rule rule_{w_, what_, flaw_, site_, *faults_, restarts_, same_.history()};
    restore_faults restores_{w_, root_path};
    duration founding_wait_{};  ///< of an empty founder
    machine_operator operator_{w_,
                               site_,
                               members(),
                               *faults_,
                               [this](const fault& f, node_id id) { return carry_out(f, id); },
                               [this] { return are_some_left_out(); }};
    bounds bounds_{[this](std::vector<bounded_size>& sizes) { measure(sizes); }};
    node_invariants invariants_{[this] { return check_nodes(); }};
    std::set<node_id> upgrades_;  ///< the nodes that still run the older version
    std::set<node_id> refused_as_diverged_;
    std::map<node_id, cluster_options> last_options_;
    std::uint64_t installed_ = 0;
    std::uint64_t upgraded_ = 0;
};

}  // namespace lockstep::sim
