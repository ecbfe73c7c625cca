// Checks that a failed sync of users' data ends the process, and that a failed sync or rename of the journal ends its
// records. Otherwise the node relies on bytes that its next start may lack. Other checkers see that only after a crash at
// the right moment, for which no peer makes up.
// Source: docs/operating/disks.md; Rebello et al., Can applications recover from fsync failures?, 2020.
#pragma once

#include <sim/faults/call_faults.hpp>
#include <sim/folder/checkers/disk_chunks.hpp>

#include <lockstep/folder/mirror/local/thin_files.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class final_syncs final : public checker {
public:
    final_syncs(world& w, const fault_log& faults) : world_(w), faults_(faults) { w.add_checker(*this); }

    void watch(machine& m) {
        m.set_call_failed([this, &m](const pending_call& call) {
            if (call.kind == fs_call::rename && call.name == "synced") return journal_lacks_name(m, call);
            if (call.kind != fs_call::sync_file && call.kind != fs_call::sync_directory) return;
            std::string path = m.disk().path_of(call.fd);
            if (!is_data_at_stake(m, path, *m.disk().inode_of(call.fd))) return;
            world_.judged(checker_id::final_syncs);
            const std::string state = state_path(m.options().state, path);
            failed_.push_back({&m, m.system()->who, std::move(path), world_.now(), m.jobs().stalled});
            const inode_ptr synced = m.disk().inode_of(call.fd), journal = m.disk().find(state + "/synced");
            if (!journal || (synced != journal && synced != m.disk().find(state))) return;
            failed_.back().journal = journal;
            failed_.back().journal_bytes = journal->content.size();
        });
    }

    void after_event(world& w) override {
        using enum fault_kind;
        std::erase_if(failed_, [this](const failed_sync& f) {
            return !f.who->alive || faults_.troubles(f.who->node, f.at, {pause, slow, slow_disk, stall_disk});
        });
        for (const failed_sync& f : failed_)
            if (goes_on(f))
                w.fail(exit_class::correctness,
                       node_name(f.who->node) + " goes on after a failed sync or rename of " + f.path);
    }

private:
    struct failed_sync {
        machine* box;
        life who;
        std::string path;
        time_point at;
        std::uint64_t stalled_jobs;  ///< before the failure
        std::weak_ptr<disk_inode> journal{};
        std::size_t journal_bytes = 0;  ///< 0: the sync was of another file
    };

    void journal_lacks_name(machine& m, const pending_call& rename) {
        const std::string path = m.disk().path_of(rename.fd) + "/synced.new";
        if (const inode_ptr made = m.disk().find(path); made && !made->content.empty())
            failed_.push_back({&m, m.system()->who, path, world_.now(), m.jobs().stalled, made, made->content.size()});
    }

    /// The fault `root-gone` renames the replicated directory, and so moves a state directory that is inside it.
    static std::string state_path(const std::string& usual, const std::string& synced_path) {
        if (!usual.ends_with("/.lockstep")) return usual;
        const std::string moved = usual.substr(0, usual.rfind('/')) + ".away/.lockstep";
        return synced_path.starts_with(moved) ? moved : usual;
    }

    /// A failed journal refuses all records, so an idle node may stop only at its next one.
    bool goes_on(const failed_sync& f) const {
        if (f.journal_bytes == 0) return world_.now() > f.at + time_to_stop(f);
        const inode_ptr journal = f.journal.lock();
        return journal && journal->content.size() > f.journal_bytes;
    }

    static bool holds_data(std::string_view file) {
        constexpr std::array parts{"/staging", "/contents", "/aside", "/pack-"};
        return file.empty() || file.ends_with("/synced") ||
               std::ranges::any_of(parts, [file](const char* part) { return file.contains(part); });
    }
    /// A node may do without a new `.lockstep`, a twin, or the removal or retirement of an old file.
    static bool is_data_at_stake(machine& m, const std::string& path, const disk_inode& inode) {
        const std::string kind = class_of_file(path, m.options().state);
        if (!inode.is_directory()) return holds_data(kind);
        const std::string& name = m.system()->file_system.at_hand().second;
        if (kind.empty()) return name != ".lockstep";
        const auto entry = inode.entries.find(name);
        if (entry == inode.entries.end() || entry->second->is_directory()) return false;
        return holds_data(kind + "/" + name) && !disk_chunks::is_twin(name) && !name.starts_with(sync::retired_prefix);
    }
    /// Enough for the failed job and a few more.
    static duration time_to_stop(const failed_sync& f) {
        const auto& o = f.box->options().runtime;
        const duration stalls = f.box->jobs().stalled == f.stalled_jobs ? duration::zero() : 2 * o.stall_max;
        const duration job = o.job_time_max + (o.slow_lane == 0 ? duration::zero() : runtime_options::slow_lane_time);
        return std::chrono::milliseconds(20) + 10 * job + 1000 * o.call_time + stalls;
    }

    world& world_;
    const fault_log& faults_;
    std::vector<failed_sync> failed_;
};

}  // namespace lockstep::sim
