// The actors on one machine and the hooks that run them: a user, a racing user and a barrier asker. Some machines also
// have a log writer, a saver, a user with ignored files, or a client of the feed.
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/core/scenario.hpp>
#include <sim/folder/users/barrier_asker.hpp>
#include <sim/folder/users/feed_client.hpp>
#include <sim/folder/users/log_writer.hpp>
#include <sim/folder/users/private_user.hpp>
#include <sim/folder/users/racing_user.hpp>
#include <sim/folder/users/saver.hpp>
#include <sim/folder/users/sim_user.hpp>

#include <memory>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Records the bytes of every file on a disk, so that the checkers of chunks know a torn file's conflict copy.
/// Returns the keys of the contents that the files have, or had before they were torn.
inline std::set<std::uint64_t> note_all(const sim_disk& disk, edit_history& history) {
    std::set<std::uint64_t> keys;
    const auto note = [&](const disk_inode& top) {
        for_each_file(top, [&](const disk_inode& file) {
            history.stood(file.content);
            keys.insert(edit_history::key(file.before_loss ? *file.before_loss : file.content));
        });
    };
    note(*disk.root());
    disk.for_each_hidden(note);
    return keys;
}

/// Lifetime: the machine and the history outlive it, and it outlives the events of the world.
class machine_users {
public:
    machine_users(world& w, machine& m, edit_history& history, const tunables& tuned, const std::string& root_path,
                  barrier_asker::ask_function ask)
        : user(w, m.disk(), m.id(), history, user_options_of(tuned, m.id())),
          racer(w, m, history, user_options_of(tuned, m.id()), tuned.races_one_in),
          asker(w, m.id(), tuned.barrier_pause_max, std::move(ask)) {
        user.set_away(takes(tuned, m.id()));
        if (tuned.barrier_paths) asker.draw_paths(m.disk(), root_path);
        // The checkers of logs and savers expect their files on all nodes.
        const bool sends = role_of(tuned, m.id()) != newcomer_role::reader;
        if (sends && m.id().value <= tuned.user.logs)
            log = std::make_unique<log_writer>(w, m.disk(), m.id(), history, root_path);
        if (sends && m.id().value <= tuned.savers)
            saves = std::make_unique<saver>(w, m.disk(), m.id(), history, root_path);
        m.set_power_lost([this, &m, &history] {
            user.power_lost();
            racer.power_lost();
            if (log) log->power_lost();
            if (saves) saves->power_lost();
            if (privately) privately->power_lost();
            history.remained(m.id(), note_all(m.disk(), history));
        });
        m.set_before_call([this, one_in = tuned.users_at_calls_one_in,
                           chance = w.fork("calls with users", m.id().value)](fs_call call) mutable {
            if (chance.one_in(one_in)) user.act();
            user.before_call();
            racer.before_call(call);
        });
    }
    machine_users(const machine_users&) = delete;
    machine_users& operator=(const machine_users&) = delete;

    /// Ends all editing, because the machine has left the cluster.
    void leave() {
        user.leave();
        asker.give_up();
        stop_editing();
    }
    /// Edits in progress run to completion.
    void stop_editing() {
        user.stop();
        racer.stop();
        if (log) log->stop();
        if (saves) saves->stop();
        if (privately) privately->stop();
    }

    sim_user user;
    racing_user racer;
    barrier_asker asker;
    std::unique_ptr<log_writer> log;          ///< null if the machine has no log writer
    std::unique_ptr<saver> saves;             ///< null if the machine has no saver
    std::unique_ptr<ignored_files> ignored;   ///< null in a run without ignore rules
    std::unique_ptr<private_user> privately;  ///< null in a run without ignore rules
    std::unique_ptr<feed_client> feed;        ///< null in a run without clients of the feed
};

}  // namespace lockstep::sim
