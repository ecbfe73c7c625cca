// An edit tracker without a disk. A single log of all commands stands in for the cluster.
#pragma once

#include <lockstep/folder/mirror/edits/edit_tracker.hpp>

#include <tests/folder/origin.hpp>

#include <string>
#include <utility>
#include <vector>

namespace sync_test {

using namespace lockstep;
using folder::outcome_kind;
using kind = sync::finding::kind;

inline file_status on_disk(std::uint64_t inode, file_type type = file_type::regular, std::uint32_t mode = 0644) {
    return {type, mode, 0, 1, inode, 1, 1000, 1000, static_cast<std::int64_t>(inode)};
}

struct tracked {
    tracked() {
        log.add(other.open());
        folder::command open;
        open.session = mine;
        log.add(open);
        tracker.start(mine, {});
    }

    static sync::finding about(kind what, const std::string& path, const file_status& disk,
                               const std::string& text = {}) {
        sync::finding f;
        f.what = what;
        f.path = path;
        f.disk = disk;
        f.grace_over = f.still = true;
        if (disk.type == file_type::directory) return f;
        f.content = shared_bytes::copy_of(text);
        f.hash = sha256(f.content.view());
        f.size = f.content.size();
        f.content_changed = what == kind::changed;
        return f;
    }
    void appears(const std::string& path, std::uint64_t inode, const std::string& text) {
        tracker.find(about(kind::appeared, path, on_disk(inode), text), generation, log.committed);
    }
    void makes(const std::string& path, std::uint64_t inode) {
        tracker.find(about(kind::appeared, path, on_disk(inode, file_type::directory, 0755)), generation);
    }
    void changes(const std::string& path, std::uint64_t inode, const std::string& text, std::int64_t later_ns = 1) {
        auto f = about(kind::changed, path, on_disk(inode), text);
        f.entry = tracker.local().resolve(path).value();
        f.disk.ctime_ns = tracker.local().find(f.entry)->disk.ctime_ns + later_ns;
        f.was_written = later_ns != 0;
        tracker.find(f, generation, log.committed);
    }
    void vanishes(const std::string& path, bool grace_over = true) {
        sync::finding f;
        f.what = kind::vanished;
        f.path = path;
        f.entry = tracker.local().resolve(path).value();
        f.grace_over = f.still = grace_over;
        tracker.find(f, generation);
    }
    void moves(const std::string& path, const std::string& to, bool grace_over = true) {
        sync::finding f;
        f.what = kind::moved;
        f.path = to;
        f.entry = tracker.local().resolve(path).value();
        f.disk = tracker.local().find(f.entry)->disk;
        f.grace_over = f.still = grace_over;
        tracker.find(f, generation, log.committed);
        if (f.disk.type == file_type::directory) proposes_moves();
    }
    /// Proposes delayed moves, after the pause in which another directory could take an old name. `amount` is what
    /// is still to be read below the directories.
    void proposes_moves(sync::unread amount = sync::unread::nothing) {
        for (int n = 0; n < 2; ++n) {
            tracker.propose_moves(now, [=](const std::string&) { return amount; });
            now += std::chrono::milliseconds(20);
        }
    }
    /// The commands that are proposed and not in the log yet.
    std::vector<folder::command>& proposed() {
        tracker.check_invariants();
        for (auto& c : tracker.take_commands()) waiting.push_back(std::move(c));
        return waiting;
    }
    /// Decides all proposed commands, and returns their outcomes.
    std::vector<outcome_kind> decide() {
        std::vector<outcome_kind> kinds;
        proposed();
        for (const auto& c : std::exchange(waiting, {})) {
            const auto outcome = log.add(c);
            tracker.decided(log.last, c, outcome, log.committed);
            tracker.check_invariants();
            kinds.push_back(outcome.kind);
        }
        return kinds;
    }
    sync::local_record local(const std::string& path) {
        return *tracker.local().find(tracker.local().resolve(path).value());
    }

    const session_id mine{node_id(1), 1};
    folder::test::origin other{2};
    folder::test::history log;
    sync::edit_tracker tracker;
    std::uint64_t generation = 1;
    time_point now{std::chrono::seconds(1)};
    std::vector<folder::command> waiting;
};

}  // namespace sync_test
