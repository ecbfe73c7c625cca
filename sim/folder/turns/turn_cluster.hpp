// The cluster of the workload `turns`: nodes of a directory, whose users and faults follow a story.
#pragma once

#include <sim/core/cluster.hpp>
#include <sim/folder/checkers/granted_rights.hpp>
#include <sim/folder/checkers/kept_secrets.hpp>
#include <sim/folder/checkers/provenance.hpp>
#include <sim/folder/command_words.hpp>
#include <sim/folder/files_trace.hpp>
#include <sim/folder/folder_program.hpp>
#include <sim/folder/folder_status.hpp>
#include <sim/folder/turns/turns.hpp>
#include <sim/trace/standing_cache.hpp>

#include <list>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim::turns {

class turn_cluster final : public cluster<folder_program> {
public:
    turn_cluster(const scenario& what, const run_hooks& hooks) : cluster(what, hooks) {
        const std::string state = std::string(root_path) + "/.lockstep";
        for (const auto& m : machines()) {
            m->set_state(state);
            const server_tunables& servers = what.tuned.servers;
            m->disk().accounts = servers.accounts_of(m->id(), /*with_faults=*/false);
            provenance_.watch(m->id(), m->disk(), servers.parts_of(m->id()));
            rights_.watch(m->id(), m->disk(), servers.parts_of(m->id()));
            secrets_.watch(m->id(), m->disk());
        }
        add_checker(secrets_);
        watch_logs(state);
        if (hooks.trace && hooks.trace->wants(traced::files))
            for (const auto& m : machines()) add_checker(traced_files_.emplace_back(*hooks.trace, *m, root_path));
    }

private:
    node_type& node_of(node_id id) const { return program_of(id)->node; }

    node_options options_of(node_id id) const {
        node_options o = what_.tuned.node;
        o.merge = true;
        o.id = id;
        o.directory = root_path;
        o.spare_max = budget_of(what_.tuned, id);
        if (what_.tuned.polling) o.watcher = watcher_choice::polling;
        o.listen = address_of(id.value);
        o.peers = peers_of(id.value);
        what_.tuned.servers.configure(o);
        return o;
    }

    metadata_parts common_parts() const {
        metadata_parts parts = all_metadata_parts;
        for (const auto& m : machines()) parts &= what_.tuned.servers.parts_of(m->id());
        return parts;
    }

    std::shared_ptr<folder_program> make_program(machine& m, node_system& s) override {
        const node_id id = m.id();
        standings_.forget(id);
        auto p = std::make_shared<folder_program>(options_of(id), s,
                                                  [this, &m, who = s.who](const report& r) { reported(m, who, r); });
        p->node.on_applied = [this, id](const raft::entry& e, const folder::tree& tree) {
            standings_.forget(id);
            applied(id, e, tree.digest(), words_of_folder_command);
            if (e.kind != raft::entry_kind::command) return;
            if (const auto command = decode_command(e.data)) {
                provenance_.applied(e.index, *command, tree);
                secrets_.applied(e.index, *command, tree);
            }
            rights_.applied(id, e.index, tree);
        };
        p->node.on_installed = [this, id](log_position at, const folder::tree& tree) {
            ++installed_;
            installed(id, at, tree.digest());
        };
        p->node.start([this, &m, who = s.who](start_result what) { started(m, who, what); });
        return p;
    }

    void begin_workload() override { played_ = play(stage_, what_.story); }
    void end_workload() override {}
    void before_end() override { check_end(stage_, played_.tree); }

    std::vector<node_status> statuses() const {
        std::vector<node_status> all;
        for (const auto& m : machines())
            if (m->running()) all.push_back(node_of(m->id()).status());
        return all;
    }
    std::string stuck() override { return why_not_in_step(statuses()); }
    std::string standings() override {
        std::string text;
        for (const node_status& s : statuses())
            text += node_name(s.id) + " " + status_in_words(s, out_of_reach(s.id)) + "; ";
        return text;
    }
    standing standing_of(node_id id) override {
        const folder_program* p = program_of(id);
        return p && p->core() ? standings_.of(id, p->node) : standing{};
    }

    void add_to(run_result& r) override {
        r.edits = played_.edits;
        r.barriers = played_.barriers;
        r.armed_calls = played_.armed_calls;
        r.faults[static_cast<std::size_t>(fault_kind::crash)] = played_.crashes;
        r.faults[static_cast<std::size_t>(fault_kind::cut)] = played_.cuts;
        r.installed = installed_;
    }

    const stage stage_{
        w_,
        links_,
        machines(),
        root_path,
        [this](node_id id, duration timeout, auto done) { node_of(id).barrier(timeout, std::move(done)); },
        [this](node_id id, auto done) { node_of(id).hand_over(std::move(done)); },
        [this](node_id id) {
            node_of(id).stop();
            provenance_.stopped_cleanly(id);
        },
        common_parts(),
        what_.tuned};
    played_story played_;
    provenance provenance_{w_, root_path, what_.tuned};
    granted_rights rights_{w_, root_path};
    kept_secrets secrets_{w_, root_path};
    standing_cache standings_;
    std::list<files_trace> traced_files_;
    std::uint64_t installed_ = 0;
};

}  // namespace lockstep::sim::turns
