// The counting_machine as a machine on disk. Its group keeps each lasting commit, and stand_in_files name one of them.
#pragma once

#include <sim/core/tunables.hpp>
#include <sim/groups/counting_machine.hpp>
#include <sim/user_machine/store/stand_in_files.hpp>

#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

namespace lockstep::sim {

class counting_store final : public counting_machine {
public:
    /// No fault excuses a member that stops because its files are not whole.
    counting_store(const member_watch& watch, bool has_time, sim_file_system& fs, const std::string& directory)
        : counting_machine(watch, has_time), commits_(watch.group.commits()), fs_(fs), files_(fs, directory) {
        const auto found = files_.read(watch.host.box().disk());
        if (!found) throw std::runtime_error("the files in " + directory + " are not whole");
        stored_ = *found;
        if (stored_ == 0) return;
        bookmark_ = commits_.at(stored_ - 1).bookmark;
        byte_source from{byte_view(commits_.at(stored_ - 1).state)};
        load(from, 1);
    }

    void commit(const shared_bytes& mark, bool durable) override {
        bookmark_ = mark;
        if (!durable && ++lazy_commits_ % written_back_one_in != 0) return;
        byte_sink to;
        freeze()(to, 1);
        commits_.push_back({mark, to.held()});
        stored_ = commits_.size();
        files_.commit(stored_);
    }
    shared_bytes bookmark() const override { return bookmark_; }
    checkpoint_rest checkpoint(const std::string& directory) const override {
        const stand_in_files to(fs_, directory);
        to.begin_checkpoint(stored_);
        return [to](const stop_flag&) { to.finish_checkpoint(); };
    }

private:
    /// A commit that need not be durable may become so.
    static constexpr std::uint64_t written_back_one_in = 3;

    std::vector<machine_commit>& commits_;
    sim_file_system& fs_;
    stand_in_files files_;
    shared_bytes bookmark_;
    std::uint64_t stored_ = 0;  ///< the number of a commit, from 1
    std::uint64_t lazy_commits_ = 0;
};

/// The third group stays in memory, so both kinds share a host. `watch` and `fs` must outlive the machines.
inline machine_kind counting_kind(const member_watch& watch, const tunables& t, sim_file_system& fs) {
    const bool has_time = t.machine_has_time;
    machine_kind kind;
    kind.has_time = has_time;
    if (t.machine_on_disk && watch.place.group != group_id(3)) {
        kind.open = [&watch, has_time, &fs](const std::string& directory) {
            return std::make_unique<counting_store>(watch, has_time, fs, directory);
        };
    } else {
        kind.make = [&watch, has_time] { return std::make_unique<counting_machine>(watch, has_time); };
    }
    return kind;
}

}  // namespace lockstep::sim
