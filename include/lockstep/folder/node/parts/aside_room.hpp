// Decides when a reader's files that are aside give way: after a full disk has refused a write for the cluster's files.
// The rules for users: docs/operating/cluster.md.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/displaced/delete_aside.hpp>
#include <lockstep/folder/node/options.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// `Member` is a lockstep::member, and `Condition` a node_condition. Runs on the event loop.
/// Lifetime: the arguments must outlive this object.
template <class Member, runtime Runtime, file_system FileSystem, class Condition>
class aside_room {
public:
    aside_room(Member& member, Runtime& rt, FileSystem& fs, const Condition& node)
        : member_(member), rt_(rt), fs_(fs), node_(node) {
        static_assert(detail::offers_life_cycle<Member> && detail::offers_storage<Member>);
    }

    /// Call in each turn of a reader whose state is open.
    void turn(const sync::root_location& root) {
        if (!is_log_served_) serve_log(root);
        const bool is_store_full = node_.tree.is_full() && node_.tree.why_full() == errc::no_space;
        store_full_since_ = is_store_full ? std::min(store_full_since_, rt_.now()) : never;
        if (rt_.now() < look_at_) return;
        shortage lack = find_shortage(root);
        if (lack.in_state.empty()) return;
        look_at_ = never;
        auto job = [&fs = fs_, wanted = std::move(lack)] {
            sync::deleted_aside deleted;
            relieve(fs, wanted, deleted);
            return deleted;
        };
        offload(rt_, lane::files, std::move(job), alive_.guard([this](const sync::deleted_aside& deleted) {
            look_at_ = rt_.now() + pause_min + pause_per_file * static_cast<std::int64_t>(deleted.examined);
            tell(deleted);
        }));
    }

private:
    static constexpr duration pause_min = std::chrono::milliseconds(500);
    static constexpr duration pause_per_file = std::chrono::microseconds(50);
    static constexpr std::size_t fetches_max = 256;
    /// A chunk store that stays full without a fetch waits to write a snapshot or spares. It gets this much at a time.
    static constexpr std::uint64_t store_step_bytes = 16 << 20;
    static constexpr duration store_patience = std::chrono::seconds(5);

    /// The sizes of the files that lack room.
    struct shortage {
        sync::root_location root;
        std::string state;
        std::vector<std::string> volumes{std::string()};
        std::vector<std::uint64_t> in_state{};
        std::map<std::string, std::vector<std::uint64_t>> in_volumes{};
    };

    shortage find_shortage(const sync::root_location& root) {
        shortage lack{root, state_path(node_.options)};
        if (auto* const mirror = node_.mirror()) {
            lack.in_volumes = mirror->aside().take_refused();
            lack.volumes = mirror->aside().volumes();
        }
        if (node_.recovery.error() == errc::no_space) lack.in_volumes[""].push_back(0);
        if (store_full_since_ != never) lack.in_state = sizes_for_store();
        // A file is also refused if its record does not fit into the journal.
        if (member_.records().waits_for_room() || !lack.in_volumes.empty()) lack.in_state.push_back(0);
        return lack;
    }

    std::vector<std::uint64_t> sizes_for_store() const {
        std::vector<std::uint64_t> sizes;
        for (const auto& fetch : node_.tree.exchange().progress(fetches_max)) sizes.push_back(fetch.bytes);
        if (sizes.empty() && rt_.now() - store_full_since_ >= store_patience) return {0, store_step_bytes};
        return sizes;
    }

    /// Blocking.
    static void relieve(FileSystem& fs, const shortage& lack, sync::deleted_aside& deleted) {
        auto root = sync::open_root(fs, lack.root);
        if (!root) return;
        sync::aside_deleter<FileSystem> deleter(fs, root->root, lack.volumes, deleted);
        for (const auto& [volume, sizes] : lack.in_volumes)
            if (auto top = fs.open_directory_at(root->root, folder::join(volume, sync::control_directory)))
                deleter.make_room(*top, sizes);
        if (auto state = open_state_directory(fs, lack.state)) deleter.make_room(*state, lack.in_state);
    }

    /// A failed write of the log ends the node, so the log cannot wait for a turn.
    void serve_log(const sync::root_location& root) {
        is_log_served_ = true;
        const auto deleted = std::make_shared<sync::deleted_aside>();
        auto make = [&fs = fs_, root, state = state_path(node_.options), deleted](std::uint64_t bytes) {
            relieve(fs, {.root = root, .state = state, .in_state = {bytes}}, *deleted);
        };
        auto written = alive_.guard([this, deleted] {
            if (deleted->files == 0) return;
            rt_.post(alive_.guard([this, told = std::exchange(*deleted, {})] { tell(told); }));
        });
        if constexpr (requires { member_.log_storage().on_full_disk(make, std::move(written)); })
            member_.log_storage().on_full_disk(make, std::move(written));
    }

    void tell(const sync::deleted_aside& deleted) {
        if (deleted.files == 0 || member_.life().stopped()) return;
        const std::string which = deleted.files == 1
                                      ? "oldest file that was aside, " + deleted.oldest
                                      : std::to_string(deleted.files) + " oldest files that were aside, from " +
                                            deleted.oldest + " to " + deleted.newest;
        member_.observe(report::level::warning, "the cluster's files lack room: deleted the " + which);
        if (auto* const mirror = node_.mirror()) {
            mirror->aside().room_made();
            mirror->retry_writes();
        }
    }

    Member& member_;
    Runtime& rt_;
    FileSystem& fs_;
    const Condition& node_;
    bool is_log_served_ = false;
    time_point look_at_{};
    time_point store_full_since_ = never;
    lifetime alive_;
};

}  // namespace lockstep
