// The only translation unit that instantiates the simulated folder node.
#include <sim/folder/command_words.hpp>
#include <sim/folder/folder_cluster.hpp>

#include <sim/core/cluster.hpp>
#include <sim/faults/mount_keeper.hpp>
#include <sim/faults/wrong_options.hpp>
#include <sim/folder/checkers/absent_files.hpp>
#include <sim/folder/checkers/barrier_promise.hpp>
#include <sim/folder/checkers/committed_rights.hpp>
#include <sim/folder/checkers/contained_damage.hpp>
#include <sim/folder/checkers/final_syncs.hpp>
#include <sim/folder/checkers/final_tree.hpp>
#include <sim/folder/checkers/folder_checkers.hpp>
#include <sim/folder/checkers/granted_rights.hpp>
#include <sim/folder/checkers/kept_secrets.hpp>
#include <sim/folder/checkers/needless_witness.hpp>
#include <sim/folder/checkers/past_states.hpp>
#include <sim/folder/checkers/prompt_arrival.hpp>
#include <sim/folder/checkers/provenance.hpp>
#include <sim/folder/checkers/purged_files.hpp>
#include <sim/folder/checkers/remembered_log.hpp>
#include <sim/folder/checkers/restored_files.hpp>
#include <sim/folder/checkers/single_copies.hpp>
#include <sim/folder/checkers/stand_ins.hpp>
#include <sim/folder/checkers/stored_contents.hpp>
#include <sim/folder/checkers/timely_edits.hpp>
#include <sim/folder/checkers/trees_equal.hpp>
#include <sim/folder/checkers/whole_releases.hpp>
#include <sim/folder/checkers/write_order.hpp>
#include <sim/folder/excused_modes.hpp>
#include <sim/folder/files_trace.hpp>
#include <sim/folder/folder_liveness.hpp>
#include <sim/folder/folder_program.hpp>
#include <sim/folder/folder_status.hpp>
#include <sim/folder/lying_readers.hpp>
#include <sim/folder/rendezvous/rendezvous_run.hpp>
#include <sim/folder/rollback_guard.hpp>
#include <sim/folder/set_back_clocks.hpp>
#include <sim/folder/started_copies.hpp>
#include <sim/folder/takers.hpp>
#include <sim/folder/turns/turn_cluster.hpp>
#include <sim/folder/users/inspector.hpp>
#include <sim/folder/users/lock_users.hpp>
#include <sim/folder/users/lost_state.hpp>
#include <sim/folder/users/machine_users.hpp>
#include <sim/folder/users/mount_points.hpp>
#include <sim/members/administrator.hpp>
#include <sim/trace/standing_cache.hpp>

#include <functional>
#include <list>
#include <map>

namespace lockstep::sim {
namespace {

class folder_cluster final : public cluster<folder_program> {
public:
    folder_cluster(const scenario& what, const run_hooks& hooks)
        : cluster(what, hooks),
          folders_(w_, root_path, history_, what.tuned, [this](node_id id) { return running(id); }) {
        std::map<node_id, const sim_disk*> disks;
        for (auto& m : machines()) {
            if (has_files(m->id())) disks.emplace(m->id(), &m->disk());
            if (has_mounts(m->id())) add_mounts(*m);
            m->disk().ignore_rename_flags(m->id().value <= what.tuned.unsafe_disks);
            m->disk().enforce_modes(what.tuned.user.closes_directories);
            m->disk().accounts = what.tuned.servers.accounts_of(m->id(), /*with_faults=*/true);
            const metadata_parts parts = what.tuned.servers.parts_of(m->id());
            const bool is_reader = members().kind_of(m->id()) == member_kind::reader;
            users_.push_back(std::make_unique<machine_users>(
                w_, *m, is_reader ? folders_.add_reader(*m) : history_, what.tuned, root_path,
                [this, id = m->id()](duration timeout, const std::string& path, auto done) {
                    ask_barrier(id, timeout, path, std::move(done));
                }));
            m->set_state(state_path());
            if (what.tuned.state_apart) make_state_directory(*m);
            if (!has_files(m->id())) users_.back()->leave();
            if (members().has_data(m->id()) && what.tuned.ignores) add_private_user(*m, *users_.back());
            if (members().has_data(m->id()) && what.tuned.feed && what.tuned.node.history.enabled)
                add_feed_client(m->id(), *users_.back());
            if (has_files(m->id()) && !is_reader) provenance_.watch(m->id(), m->disk(), parts);
            if (has_files(m->id())) rights_.watch(m->id(), m->disk(), parts);
            if (has_files(m->id())) secrets_.watch(m->id(), m->disk());
            if (has_files(m->id()) && what.tuned.arrive_within != duration::zero()) arrivals_.watch(m->id(), m->disk());
            if (has_files(m->id()) && what.tuned.arrive_in_order)
                orders_.emplace_back(w_, m->disk(), m->id(), root_path);
            if (has_files(m->id()) && what.tuned.arrive_in_order)
                releases_.emplace_back(w_, m->disk(), m->id(), root_path);
            if (has_files(m->id()) && what.tuned.spaced_faults) space_faults(*m);
            watch_losses(*m);
            if (what.tuned.inspects) inspector_.watch(*m);
            owed_.watch(*m);
            contents_.watch(*m);
            syncs_.watch(*m);
            folders_.watch(*m, [this, id = m->id()](const std::string& path) { disk_changed(id, path); });
        }
        faults_->disks().set_wiping([this](machine& m) { return wiping(m); });
        faults_->disks().set_losing_write(
            [this](machine& m) { losses_.at(m.id()).lose_last_write(record().log(m.id()).last()); });
        watch_logs(state_path());
        trees_ = std::make_unique<trees_equal>(std::move(disks), root_path,
                                               what.tuned.coarse_disks == 0 ? 1 : what.tuned.stamp_grain.count());
        trees_->committed_path = [this](node_id id, const std::string& path) {
            return liveness_->committed_path(id, path);
        };
        trees_->part_of = std::bind_front(&reader_parts::of, &parts_);
        liveness_.emplace(*this, what_,
                          detail::folder_liveness::parts{site_, faults_->atlas(), users_, locks_, admin_, copies_,
                                                         *trees_, rights_, damage_, contents_, purged_, provenance_});
        faults_->set_directory(directories_);
        faults_->set_mounts(mounts_);
        faults_->set_restores(restores_);
        set_intact([this](node_id id) { return !losses_.at(id).is_hit() && !members().is_lost(id); });
        restores_.on_backup = [this](node_id id) { return consensus().back_up(id); };
        restores_.on_copy = [this](machine& m) {
            if (members().has_data(m.id())) restored_.restored(m);
        };
        restores_.on_restore = [this](machine& m, restored part) { return restoring(m, part); };
        faults_->set_proposing([this](const machine& m) {
            const node_type* node = node_of(m);
            return node && node->sync() && !node->sync()->tracker().proposals().empty();
        });
        mounts_.on_return = [this](node_id id, const disk_inode& hidden) {
            if (const node_type* node = newest()) check_absent_files(w_, history_, id, hidden, node->committed());
        };
        directories_.on_allow = [this](node_id id, const std::string& path) {
            if (const folder_program* p = program_of(id)) denials_named_ += names_path(p->node.status(), path);
        };
        directories_.on_remove_control = [this](machine& m, const std::string& path) {
            folders_.destroying(m.id(), path);
            return is_known_without_marker(m) && may_wipe_state(m.disk(), path, history_);
        };
        directories_.on_return = [this](node_id id) {
            const folder_program* p = program_of(id);
            roots_missed_ += p && p->node.sync() && p->node.sync()->root_missing();
        };
        faults_->disks().set_wiped([this](machine& m) {
            losses_.at(m.id()).wiped();
            admin_.wiped(m.id());
            if (!takes(what_.tuned, m.id())) secrets_.merges(m.id());
        });
        admin_.on_departure = [this](node_id id) { users_[id.value - 1]->leave(); };
        admin_.on_clean_stop = [this](node_id id) { provenance_.stopped_cleanly(id); };
        admin_.holds_back = [this] { return are_some_left_out(); };
        faults_->set_copies(
            [this](machine& m, bool is_clone) { return copies_.start(m, options_of(m.id()), is_clone); });
        rollbacks_.on_unaware = [this](node_id id) { runs_rolled_back(id); };
        past_.must_serve = [this](node_id id, const auto& file) {
            return contents_.must_serve(id, file, reaches_all());
        };
        if (what.tuned.erases) past_.purge = std::bind_front(&folder_cluster::ask_purge, this);
        if (what.tuned.node.history.enabled) add_checker(owed_);
        if (what.tuned.erases) add_checker(purged_);
        add_onlooker(folders_.pulls());
        add_onlooker(roles_);
        if (what.tuned.witnesses != 0) add_onlooker(needless_);
        if (what.tuned.commit_within != duration::zero()) add_checker(timely_);
        if (what.tuned.arrive_within != duration::zero()) add_checker(arrivals_);
        for (write_order& order : orders_) add_checker(order);
        for (whole_releases& releases : releases_) add_checker(releases);
        if (what.tuned.single_copies && !what.tuned.overlapping_faults) add_checker(conflicts_);
        contents_.is_name_taken = [this] { return is_name_taken(); };
        add_onlooker(contents_);
        secrets_.may_lack_own_edits = [this](node_id id) { return may_lack_own_edits(id); };
        stand_ins_.lags_at = [this](node_id id, const std::string& path) {
            return running(id) &&
                   std::ranges::contains(running(id)->status().unwritable.first, path, &skipped_path::path);
        };
        add_checker(secrets_);
        add_checker(rollbacks_);
        add_checker(copies_);
        add_checker(damage_);
        add_checker(*trees_);
        add_checker(final_);
        add_checker(parts_);
        add_checker(contents_);
        if (hooks.trace && hooks.trace->wants(traced::files))
            for (auto& m : machines()) add_checker(traced_files_.emplace_back(*hooks.trace, *m, root_path));
    }

private:
    bool has_files(node_id id) const { return members().kind_of(id) != member_kind::witness; }
    std::string state_path() const {
        return what_.tuned.state_apart ? "/state" : std::string(root_path) + "/.lockstep";
    }
    void make_state_directory(machine& m) const {
        sim_disk& disk = m.disk();
        const auto top = disk.open_directory(sim_disk::user, "/").value();
        (void)disk.make_directory(top, state_path().substr(1), 0700);
        (void)disk.sync_directory(top);
        disk.close(top);
        if (what_.tuned.state_disk) disk.mount(disk.make_volume(m.options().disk), state_path()).value();
    }

    void space_faults(const machine& m) {
        faults_->spacing().space(m, [this, id = m.id()](duration timeout, std::function<void(bool)> done) {
            ask_barrier(id, timeout, "", std::move(done));
        });
    }

    void watch_losses(machine& m) {
        losses_.try_emplace(m.id(), m.disk(), what_.tuned.node.cuts);
        m.damage().on_hit = [this, id = m.id()](const kept_place& bytes) {
            losses_.at(id).hit(bytes);
            if (bytes.kind == kept_kind::journal && !site_.node_at(id)) starts_without_records(id);
        };
    }
    void starts_without_records(node_id id) {
        folders_.lost_records(id);
        provenance_.starts_without_records(id);
    }
    void note_recovery(node_id id) {
        if (!losses_.at(id).lacks_records() || !running(id) || !running(id)->status().works()) return;
        const sim_disk& disk = machines()[id.value - 1]->disk();
        const auto identity = identity_on(disk, state_path());
        if (!identity || identity->unmatched || !disk.is_durable_name(*disk.find(state_path()), "identity")) return;
        if (!restores_.was_rolled_back(id) || !restores_.rolled_back_disks().at(id).contains(identity->disk))
            losses_.at(id).recovered();
    }
    void note_aside(machine& m) {
        if (clocks_.misleads(m)) restored_.may_take(m.id());
        restored_.note_aside(m);
    }
    /// A node that has lost its records leaves the files in its staging directories to a person.
    void excuse_strays(machine& m) {
        edit_history& history = folders_.reader(m.id()) ? folders_.reader(m.id())->history() : history_;
        note_unidentified(m.disk(), losses_.at(m.id()).last_old_inode(), history);
    }

    void add_private_user(machine& m, machine_users& u) {
        const node_id id = m.id();
        const auto damaged = [this, id] { return losses_.at(id).lacks_records(); };
        const auto why = [this, id](const std::string& path, const std::function<void(path_state)>& done) {
            if (history_of(id)) program_of(id)->node.why(path, [done](const path_explanation& e) { done(e.state); });
        };
        const auto release = [this, id] {
            if (history_of(id)) (void)program_of(id)->node.release("");
        };
        u.ignored = std::make_unique<ignored_files>(w_, m.disk(), id, root_path, state_path(), damaged);
        u.privately = std::make_unique<private_user>(w_, m.disk(), id, what_, history_, *u.ignored, why, release);
        add_checker(*u.ignored);
    }
    void add_feed_client(node_id home, machine_users& u) {
        const feed_listing listing(w_, home, history_, std::bind_front(&committed_past::tree_at, &owed_.past()));
        u.feed = std::make_unique<feed_client>(w_, home, what_.nodes, listing, [this](node_id id) {
            // Excuse: "If the node has lost its record of the files on its disk"
            const sim_disk* const disk = may_have_old_files(id) ? nullptr : &machines()[id.value - 1]->disk();
            return feed_client::source{has_parts(what_.tuned, id) ? nullptr : history_of(id), disk,
                                       folders_.reader(id) ? &folders_.reader(id)->history() : nullptr};
        });
    }

    bool has_mounts(node_id id) const { return (takes(what_.tuned, id) ? 1 : id.value) <= what_.tuned.mounts; }
    /// Mounts two disks, one inside the other. A machine that takes has them where the first machine has, since a mount
    /// point that the cluster lacks would hold the taking up.
    void add_mounts(machine& m) {
        const std::uint64_t number = takes(what_.tuned, m.id()) ? 1 : m.id().value;
        const std::string outer = std::string(mount_prefix) + std::to_string(number);
        for (const std::string& path : {outer, outer + "/" + outer + "b"}) mounts_.add(m, path, m.options().disk);
    }
    /// Returns a running node that has applied all committed entries, or null if there is none.
    const node_type* newest() const {
        for (const auto& m : machines()) {
            const node_type* node = node_of(*m);
            if (node && has_files(m->id()) && node->core() &&
                node->core()->applied_index() >= record().committed().index)
                return node;
        }
        return nullptr;
    }

    void ask_barrier(node_id id, duration timeout, const std::string& path, std::function<void(bool)> done) {
        folder_program* p = program_of(id);
        if (!p) return;
        machine& m = *machines()[id.value - 1];
        m.disk().finish_closes();
        auto ended = [this, id, &m, asked = promises_.asked(m.disk(), path),
                      clock_causes = set_back_clocks::causes_past(m), done = std::move(done)](const barrier_result& r) {
            if (r.ok && told_of_edits(id, asked.at)) barrier_passed(m, asked, clock_causes);
            if (!r.ok) promises_.failed(id, asked, r);
            // Excuse: "A disk that ignores case keeps only one of two names that differ only in case."
            done(r.ok || (asked.path.empty() && r.why == barrier_failure::unwritable && is_name_taken()));
        };
        p->node.barrier(timeout, std::move(ended), barrier_scope::reachable_nodes, {path});
    }
    void barrier_passed(machine& m, const barrier_promise::question& asked, std::uint64_t clock_causes) {
        const node_id id = m.id();
        note_recovery(id);
        note_aside(m);
        if (asked.path.empty()) {
            caught_up_at_[id] = asked.at;
            clocks_.barrier_passed(id, clock_causes);
            losses_.at(id).caught_up(w_.now(), m.disk());
            if (!may_have_old_files(id)) restored_.caught_up(m);
            excuse_strays(m);
            provenance_.barrier_passed(id, asked.at);
            takers_.barrier_passed(id, asked.at);
            if (folders_.reader(id)) folders_.reader(id)->barrier_passed(asked.at, directories_.root_of(id));
        }
        if (folders_.reader(id)) return;
        promises_.passed(id, asked, m.disk(), reaches_all() ? all_disks() : std::vector<const sim_disk*>{});
    }
    /// With a birth time in whole seconds, a node knows its directory by the device number, too. Each boot changes that
    /// number if there are several file systems. A start without the marker is then rightly refused.
    bool is_known_without_marker(machine& m) const {
        const inode_ptr top = m.disk().find(root_path);
        const bool has_one_disk = !has_mounts(m.id()) && !what_.tuned.state_disk;
        return has_one_disk || (top && top->birth_ns % 1'000'000'000 != 0);
    }
    /// Whether the run is free of faults that could make a node unreachable from the leader.
    bool reaches_all() const {
        const tunables& t = what_.tuned;
        return what_.faults.empty() && !are_some_left_out() && !what_.keys && t.links.lost_one_in == 0 &&
               t.frames.lost_one_in == 0 && t.runtime.stall_one_in == 0 && t.network.corrupted_one_in == 0;
    }
    std::vector<const sim_disk*> all_disks() const {
        std::vector<const sim_disk*> disks;
        for (const auto& m : machines()) disks.push_back(&m->disk());
        return disks;
    }
    /// Whether a node whose disk ignores case cannot write a path now.
    bool is_name_taken() const {
        return std::ranges::any_of(machines(), [this](const auto& m) {
            node_type* const node = m->id().value <= what_.tuned.disks_without_case ? node_of(*m) : nullptr;
            return node && node->status().unwritable.count != 0;
        });
    }
    static bool has_stand_ins(const skipped_path& p) { return p.why.starts_with(sync::stand_in_reason); }
    /// Whether a barrier must cover every file closed on this node. It promises nothing in a run whose kernel loses
    /// events silently, which Linux never does.
    bool told_of_edits(node_id id, time_point since) const {
        if (what_.tuned.kernel_events.is_unreliable()) return false;
        // Excuse: "It does not wait for paths that the node may not read, or whose disk is missing."
        return directories_.allowed_all(id, since) && mounts_.all_seen(id, since) &&
               std::ranges::all_of(program_of(id)->node.status().skipped.first, has_stand_ins);
    }

    void ask_purge(node_id id, const std::string& path) {
        constexpr duration timeout = std::chrono::seconds(20);
        if (!history_of(id)) return;
        history_of(id)->purge(path, timeout, [this, id, judge = purged_.asked(path)](const history::purge_result& r) {
            if (!history_of(id)) return;
            std::set<node_id> asked = members().present();
            const auto& known = program_of(id)->core()->committed_configuration().value.members;
            std::erase_if(asked, [&](node_id n) { return !known.contains(n) || members().is_leaving(n); });
            judge(r, asked);
        });
    }

    /// Whether a barrier could end an excuse of this node, in a run whose users ask for none. A written scenario is left
    /// to recover by itself, unless it has chosen how its faults are spaced.
    bool needs_barrier(const machine& m) {
        const tunables& t = what_.tuned;
        const node_id id = m.id();
        if (has_workload_ended_ || t.barrier_pause_max != duration::zero() || t.kernel_events.is_unreliable())
            return false;
        if (!has_files(id) || !mounts_.all_seen(id, w_.now())) return false;
        if (clocks_.misleads(m) && !m.clock_is_behind()) return true;
        return (t.spaced_faults || t.overlapping_faults) && (may_lack_own_edits(id) || losses_.at(id).may_be_mended());
    }
    void look_after_held() {
        for (auto& m : machines()) {
            node_type* const node = node_of(*m);
            const std::size_t restored = node ? settle_mounts(*node, m->id(), mounts_, w_.now()) : 0;
            // Excuse: "When the mount goes, hidden files are sent even if they are outdated."
            if (restored != 0) provenance_.lost_records(m->id());
            if (restored != 0) restored_.may_take(m->id());
            // A node holds the removal of its last files if `.lockstep` vanished at the same time.
            const bool holds_removals =
                clocks_.misleads(*m) || directories_.has_lost_control(m->id(), caught_up_at_[m->id()]);
            if (node && holds_removals) (void)accept_removals(*node);
            if (needs_barrier(*m)) ask_barrier(m->id(), disks_found_within / 2, "", [](bool) {});
        }
        w_.after(disks_found_within, trace_kind::user, nullptr, 0, [this] { look_after_held(); });
    }

    /// As the program does. The answers decide `on_one_disk`, and may hold names that a witness must not get.
    void keep_asking_peers() {
        for (const auto& m : machines())
            if (node_type* const node = site_.node_at(m->id())) node->ask_peers();
        w_.after(std::chrono::seconds(1), trace_kind::user, nullptr, 0, [this] { keep_asking_peers(); });
    }

    void let_accounts_vanish() {
        w_.after(what_.tuned.servers.vanish_after, trace_kind::user, nullptr, 0, [this] {
            for (const auto& m : machines())
                m->disk().accounts.lacks_account =
                    !has_workload_ended_ && lists(what_.tuned.servers.late_accounts, m->id());
        });
    }
    bool may_send_other_modes(node_id author) const {
        // Excuse: "A server that lacks an account merges its user's change of rights with the committed ones"
        const server_tunables& servers = what_.tuned.servers;
        const bool may_merge = lists(servers.late_accounts, author) || lists(servers.slow_lookups, author);
        // Excuse: "The old files count as edits."
        return (servers.has_stand_ins() && may_merge) || may_have_old_files(author);
    }

    void begin_workload() override {
        if (what_.tuned.servers.vanish_after != duration::zero()) let_accounts_vanish();
        if (what_.tuned.witnesses != 0 || what_.tuned.node.rest_after != duration::zero()) keep_asking_peers();
        locks_.start(machines(), history_, root_path);
        look_after_held();
        if (what_.tuned.node.history.enabled) past_.start();
        if (what_.tuned.lies) liars_.start();
        std::vector<machine_users*> active;
        for (const auto& m : machines())
            if (has_files(m->id())) active.push_back(users_[m->id().value - 1].get());
        for (auto* u : active) u->asker.start();
        for (auto* u : active) u->user.start(what_.edits);
        for (const auto& m : machines()) stand_ins_.watch(m->id(), m->disk(), what_.edits);
        for (auto* u : active)
            if (u->log) u->log->start();
        for (auto* u : active) {
            if (u->saves) u->saves->start();
            if (u->privately) u->privately->start();
            if (u->feed) u->feed->start();
        }
    }
    void end_workload() override {
        liveness_->workload_ended();
        has_workload_ended_ = true;
        for (const auto& m : machines())
            m->disk().accounts = what_.tuned.servers.accounts_of(m->id(), /*with_faults=*/false);
        admin_.calm();
        inspector_.calm();
        locks_.calm();
        past_.stop();
        for (auto& u : users_) u->asker.stop();
        for (auto& u : users_) u->stop_editing();
        for (auto& u : users_)
            if (u->feed) u->feed->stay_home();
    }

    void ask_once_more() override { liveness_->save_last_files(); }
    bool needs_left_out() override { return liveness_->needs_left_out(); }
    std::string stuck() override { return liveness_->stuck(); }
    std::string standings() override { return liveness_->standings(); }

    node_options options_of(node_id id) const {
        node_options o = what_.tuned.node;
        o.id = id;
        o.directory = root_path;
        o.spare_max = budget_of(what_.tuned, id);
        o.preferred_leader = leader_preferred_by(what_.tuned, id);
        if (what_.tuned.state_apart) {
            o.state_directory = state_path();
            o.state_check_interval = node_options{}.state_check_interval;
        }
        if (what_.tuned.history_bytes_max != 0) o.history.bytes_max = what_.tuned.history_bytes_max;
        if (what_.tuned.polling) o.watcher = watcher_choice::polling;
        o.listen = address_of(id.value);
        o.peers = peers_of(id.value);
        what_.tuned.servers.configure(o);
        admin_.configure(o);
        return o;
    }

    std::shared_ptr<folder_program> make_program(machine& m, node_system& s) override {
        const node_id id = m.id();
        node_options o = options_of(id);
        takers_.starting(id, o);
        o.only = parts_.start(id);
        const bool is_mistaken = mistakes_.spoil(m, o);
        standings_.forget(id);
        owed_.started(id);
        for (auto& u : users_)
            if (u->feed) u->feed->started(id);
        folders_.started(id);
        inspector_.started(id);
        losses_.at(id).started();
        // Excuse: "A disk damages the last write of the node's log or journal"
        if (!losses_.at(id).is_hit() && !members().is_lost(id)) remembered_.starts(m);
        if (losses_.at(id).lacks_records()) starts_without_records(id);
        const auto tell = [this, &m, who = s.who](const report& r) {
            standings_.forget(m.id());
            reported(m, who, r);
        };
        auto p = std::make_shared<folder_program>(std::move(o), s, tell);
        p->node.on_applied = [this, id](const raft::entry& e, const folder::tree& tree) {
            standings_.forget(id);
            applied(id, e, tree.digest(), words_of_folder_command);
            last_applied_[id] = e.index;
            if (!has_files(id)) return;
            inspector_.applied(e.index);
            note_recovery(id);
            folders_.applied(id, e, tree);
            if (what_.tuned.node.history.enabled)
                owed_.applied(id, e.index, tree, program_of(id)->core()->base().index);
            contents_.entry_applied(id, e);
            damage_.applied(e);
            rollbacks_.applied(id, e);
            for (auto& u : users_)
                if (u->ignored) u->ignored->applied(e);
            if (e.kind != raft::entry_kind::command) return;
            if (const auto command = decode_command(e.data)) command_applied(id, e.index, *command, tree);
        };
        p->node.on_installed = [this, id](log_position at, const folder::tree& tree) {
            ++installed_;
            provenance_.installed(id, std::exchange(last_applied_[id], at.index), at.index);
            installed(id, at, tree.digest());
            folders_.installed(id, tree);
        };
        p->node.start([this, &m, who = s.who, began = w_.now(), is_mistaken](start_result what) {
            if (!who->alive) return;
            if (what.code) reported(m, who, {report::level::error, "does not start: " + what.text});
            if (what.code && directories_.lacked_root(m.id(), began)) without_root(m);
            else if (is_mistaken && (what.code == errc::wrong_cluster || what.code == errc::removed)) begin_anew(m);
            else if (!admin_.started(m.id(), what)) started(m, who, what);
        });
        return p;
    }

    bool is_meant_to_stop(machine& m, const std::string& why) override {
        // Excuse: "A file without a spare copy is overwritten on every node at once."
        const bool lacks_content = why.contains(error_code(errc::no_content).message());
        if (!lacks_content || !contents_.proposes_destroyed(m.id(), data_nodes_in_reach_of(m.id())))
            return admin_.is_told_of_removal(m.id(), why);
        begin_anew(m);
        return true;
    }

    /// Includes `self`, even while it is left out.
    std::vector<node_id> data_nodes_in_reach_of(node_id self) const {
        std::vector<node_id> nodes{self};
        for (const node_id id : liveness_->data_nodes())
            if (id != self && running(id) && links_.open(self, id) && links_.open(id, self)) nodes.push_back(id);
        return nodes;
    }

    /// Retries the start of a node that refused to start because its root directory was missing.
    void without_root(machine& m) {
        ++roots_missed_;
        begin_anew(m);
    }

    /// Called before a node's state is wiped. Returns false while the root is missing or a file in staging is open.
    bool wiping(machine& m) {
        if (directories_.lacked_root(m.id(), w_.now())) return false;
        if (!may_wipe_state(m.disk(), std::string(root_path) + "/.lockstep", history_)) return false;
        folders_.destroying(m.id(), std::string(root_path) + "/.lockstep");
        folders_.wiped(m.id());
        note_aside(m);
        restored_.losing_state(m.id());
        losses_.at(m.id()).replaced(std::max(record().log(m.id()).last(), record().committed().index));
        return true;
    }

    /// Called before a backup replaces a machine's files or state. Returns false to postpone the restore, for example
    /// while one of the files is open.
    bool restoring(machine& m, restored what) {
        if (directories_.lacked_root(m.id(), w_.now()) || members().is_lost(m.id())) return false;
        std::vector<const disk_inode*> files;
        for (const auto& [name, inode] : m.disk().find(root_path)->entries)
            if (name != ".lockstep") for_each_file(*inode, [&](const disk_inode& file) { files.push_back(&file); });
        if (what != restored::state &&
            std::ranges::any_of(files, [](const disk_inode* file) { return file->open != 0; }))
            return false;
        if (what != restored::files && !wiping(m)) return false;
        mistakes_.restored(m.id());
        restored_.may_take(m.id());
        losses_.at(m.id()).lose_records();
        if (what != restored::state) folders_.destroying(m.id(), root_path);
        for (const disk_inode* file : files) {
            // Restoring only the files discards the newer contents on purpose. If the state is restored too, committed
            // contents must survive.
            // Excuse: "The old files count as edits. They replace newer files, and removed files return."
            if (what == restored::files) history_.given_up(file->content);
            if (what == restored::everything) history_.may_be_lost(file->content);
        }
        return true;
    }

    void before_end() override {
        takers_.ended();
        for (const node_id id : members().present())
            remembered_.await_rest(site_.at(id),
                                   [this, id] { return program_of(id) ? program_of(id)->core() : nullptr; });
        if (what_.tuned.inspects && !w_.failed()) {
            inspector_.verify_at_rest();
            inspector_.await_readiness();
            settle("after verify");
        }
        for (const node_id id : members().present())
            if (members().has_data(id)) locks_.check_counter(id);
        for (auto& m : machines()) {
            if (!members().is_present(m->id())) trees_->leave_out(m->id());
            excuse_strays(*m);
            note_aside(*m);
            if (local_versions* const reader = folders_.reader(m->id())) reader->ended(members().is_present(m->id()));
        }
    }

    void command_applied(node_id on, log_index index, const folder::command& command, const folder::tree& tree) {
        takers_.applied(command);
        restored_.applied(command);
        stand_ins_.applied(index, command, tree);
        modes_.applied(index, command, tree, may_send_other_modes(command.session.node));
        provenance_.applied(index, command, tree);
        rights_.applied(on, index, tree);
        secrets_.applied(index, command, tree);
        purged_.applied(index, command);
        parts_.applied(index, command, tree);
        for (write_order& order : orders_) order.applied(index, command, tree);
        for (whole_releases& releases : releases_) releases.applied(command, tree);
        if (what_.tuned.single_copies) conflicts_.applied(index, command, tree);
        // Excuse: "The old files count as edits."
        if (may_have_old_files(command.session.node)) locks_.edited_without_lock(index, command, history_);
        if (command.content.empty() || command.type != folder::entry_type::file)
            return;  // a symlink's target may equal a file's content
        // The cluster must keep a content that the tree has accepted.
        for (entry_id id : {command.entry, entry_id{command.session, command.sequence}}) {
            const folder::entry* now = tree.find(id);
            if (now && now->hash == command.hash) return history_.committed(command.hash, id, command.session.node);
        }
    }
    bool may_have_old_files(node_id id) const { return losses_.at(id).may_have_old_files(w_.now()); }
    bool may_lack_own_edits(node_id id) {
        return may_have_old_files(id) || !mounts_.all_seen(id, std::max(caught_up_at_[id], time_point(duration(1))));
    }

    node_type* running(node_id id) const { return program_of(id) ? &program_of(id)->node : nullptr; }
    node_type* node_of(const machine& m) const { return running(m.id()); }

    history::reader* history_of(node_id id) const {
        folder_program* p = program_of(id);
        return p && has_files(id) && p->core() && !p->node.failed() ? &p->node.history() : nullptr;
    }

    std::optional<inspected_node> inspected(node_id id) const {
        node_type* const node = site_.node_at(id);
        if (!node) return std::nullopt;
        return inspected_node{*node->core(),
                              node->shown(),
                              node->sync() ? &node->sync()->tracker().local() : nullptr,
                              restores_.was_rolled_back(id),
                              [node] { return node->status(); },
                              [node] { node->ask_peers(); },
                              [node](const std::string& path) { return node->verify(path); }};
    }

    contained_damage::node_view view_of(node_id id) const {
        const sim_disk* const disk = &machines()[id.value - 1]->disk();
        const node_type* const node = running(id);
        if (!node || !node->sync() || node->sync()->tracker().session().node != id) return {disk};
        return {disk, &node->sync()->tracker(), &node->shown()};
    }

    std::optional<std::uint64_t> count_files(const expectation& e) const override {
        if (!history_of(e.node)) return std::nullopt;
        node_type& node = program_of(e.node)->node;
        return e.kind == expectation::what::thin ? node.spares().status().thin_files
                                                 : node.status().unwritable.first.size();
    }

    standing standing_of(node_id id) override {
        const folder_program* p = program_of(id);
        if (!p || !p->core()) return {};
        return standings_.of(id, p->node);
    }

    void add_to(run_result& r) override {
        for (const auto& u : users_) {
            r.edits += u->user.edits();
            r.races += u->racer.races();
            r.barriers += u->asker.passed();
            r.barriers_late += u->asker.asked() - u->asker.passed();
            if (u->log) r.log_lines += u->log->writes(), r.logs_open += u->log->has_it_open();
            if (u->saves) r.saves += u->saves->saves();
        }
        r.configurations = record().configurations().size();
        r.denials_named = denials_named_;
        r.roots_missed = roots_missed_;
        for (auto& m : machines()) {
            if (node_type* node = node_of(*m)) {
                const node_status s = node->status();
                r.compactions += s.compactions;
                r.collections += s.collections;
            }
        }
        if (node_type* node = node_of(*machines().front())) r.conflicts = node->status().conflicts;
        r.contents = history_.contents().size();
        r.installed = installed_;
    }

    edit_history history_;
    excused_modes modes_{history_};
    state_losses losses_;
    set_back_clocks clocks_;
    std::map<node_id, time_point> caught_up_at_;  ///< the request of the last whole barrier that passed on each node
    provenance provenance_{w_, root_path, what_.tuned};
    granted_rights rights_{w_, root_path};
    kept_secrets secrets_{w_, root_path};
    stand_ins stand_ins_{w_, root_path, what_.tuned.servers};
    bool has_workload_ended_ = false;
    contained_damage damage_{w_, root_path, history_, std::bind_front(&folder_cluster::view_of, this)};
    folder_checkers<node_type> folders_;
    std::unique_ptr<trees_equal> trees_;
    barrier_promise promises_{w_, root_path, history_,
                              [this](std::uint64_t key) { return folders_.entries_with(key); }};
    directory_faults directories_{w_, root_path};
    mount_faults mounts_{w_, root_path};
    final_syncs syncs_{w_, faults_->log()};
    remembered_log remembered_{w_, record()};
    owed_history owed_{w_, what_.tuned, faults_->log()};
    purged_files purged_{w_, owed_, history_, faults_->log()};
    past_states past_{w_, what_.nodes, owed_, [this](node_id id) { return history_of(id); }};
    stored_contents<node_type> contents_{
        w_,      what_,          history_, members(),
        losses_, faults_->log(), owed_,    std::bind_front(&folder_cluster::running, this)};
    restore_faults restores_{w_, root_path};
    restored_files restored_{w_, root_path, history_};
    wrong_options mistakes_;
    std::vector<std::unique_ptr<machine_users>> users_;  ///< one per machine
    lock_users locks_{w_,
                      what_,
                      {[this](node_id id) { return history_of(id) ? &program_of(id)->node.locks() : nullptr; },
                       [this](node_id id, time_point since) { return told_of_edits(id, since); },
                       [this](node_id id) { return may_have_old_files(id); }}};
    final_tree final_{what_.tuned, machines(), users_, members(), losses_, root_path, history_};
    site site_{w_, members(), machines(), [this](node_id id) { return running(id); }};
    lying_readers liars_{site_, [this](const shared_bytes& frame) { overlook(frame); }};
    member_roles roles_{w_, members(), [this](node_id id) {
                            const raft::core& core = *program_of(id)->core();
                            return core.relies_on_witness() ||
                                   core.state_role() != raft::role::leader;  // it may just have stepped down
                        }};
    needless_witness needless_{w_, members(), faults_->log()};
    timely_edits timely_{what_.tuned.commit_within, history_, members(), faults_->log(),
                         [this](std::uint64_t key) { return folders_.is_committed(key); }};
    prompt_arrival arrivals_{w_, root_path, what_.tuned.arrive_within};
    std::list<write_order> orders_;       ///< one per disk
    std::list<whole_releases> releases_;  ///< likewise
    single_copies conflicts_;
    reader_parts parts_{w_, what_.tuned, [this](node_id id, const content_hash& chunk) {
                            return running(id) && running(id)->chunks().holds(chunk);
                        }};
    std::map<node_id, log_index> last_applied_;
    administrator admin_{site_, *faults_, what_};
    rollback_guard rollbacks_{site_, faults_->atlas(), restores_};
    started_copies copies_{site_, network_};
    takers takers_{site_,  what_.tuned, root_path,
                   users_, history_,    [this](auto key) { return folders_.is_committed(key); }};
    inspector inspector_{
        {w_, root_path, what_.tuned, members(), losses_, history_, std::bind_front(&folder_cluster::inspected, this)}};
    std::optional<detail::folder_liveness> liveness_;
    standing_cache standings_;
    std::list<files_trace> traced_files_;
    std::uint64_t installed_ = 0;
    std::uint64_t denials_named_ = 0;
    std::uint64_t roots_missed_ = 0;
};

}  // namespace

run_result simulate_folder(const scenario& what, const run_hooks& hooks) {
    if (what.workload == workload_kind::rendezvous) return rendezvous_run(what, hooks).run();
    if (what.workload == workload_kind::turns) return turns::turn_cluster(what, hooks).run();
    return folder_cluster(what, hooks).run();
}

}  // namespace lockstep::sim
