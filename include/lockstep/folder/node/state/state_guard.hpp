// Notices that another program has removed or replaced files of the state directory, as `rsync --delete` and `sed -i`
// do. The node must then stop: it would write to files that its next start does not find. Each check runs on the lane
// that writes the files, so the node's own changes cannot be mistaken for harm.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/node/state/rescued_state.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/node/state/state_directory.hpp>

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep {

/// `Member` is a lockstep::member, which fails if there is harm. `Tree` is a replicated_tree. Runs on the event loop.
template <class Member, class Tree, runtime Runtime, file_system FileSystem>
class state_guard {
    using state_type = state_directory<FileSystem>;
    using directory = typename FileSystem::directory;
    using file = typename FileSystem::file;

public:
    state_guard(Member& member, const Tree& tree, Runtime& rt, FileSystem& fs, const node_options& options)
        : member_(member), tree_(tree), rt_(rt), fs_(fs), options_(options) {
        static_assert(detail::offers_life_cycle<Member> && detail::offers_core<Member> && detail::offers_log<Member> &&
                      detail::offers_membership<Member> && detail::offers_storage<Member>);
    }

    /// Call once the log and the chunk store are open.
    void begin(std::shared_ptr<state_type> state) {
        for (std::shared_ptr<directory>* handle : {&home_for_log_, &home_for_packs_, &home_for_stop_}) {
            auto opened = fs_.open_directory_at(*state->locks().home(), "");
            if (!opened) return;
            *handle = std::make_shared<directory>(std::move(*opened));
        }
        state_ = std::move(state);
        check_now();
    }
    void turn(time_point now) {
        if (check_at_ <= now) check_now();
    }
    void check_now() {
        if (!state_) return;
        check_at_ = rt_.now() + options_.state_check_interval;
        check_records();
        check_log();
        check_packs();
    }

    /// Call when the node has stopped, for whatever reason. If the state was harmed, rescues what the next start needs.
    /// Returns the message about the harm, or an empty text. Blocking.
    std::string stop() {
        alive_.end();
        if (!state_) return {};
        const std::optional<harm> found = harm_ ? harm_ : look_at_stop();
        if (found && journal_) (void)rescue(*found);
        std::string text = found ? explain(*found) : std::string();
        state_.reset();
        return text;
    }

private:
    struct harm {
        std::string path;  ///< in the state directory
        bool spares_log = false;
    };
    struct records {
        std::optional<harm> harmed{};
        std::shared_ptr<file> journal{};
        std::set<std::string_view> seen{};
    };

    static bool is_harmed(const error_code& why) { return why == errc::not_found || why == errc::corrupt; }

    static records look_at_records(FileSystem& fs, state_type& state, const std::set<std::string_view>& seen) {
        auto& home = *state.locks().home();
        records out{.seen = seen};
        auto journal = fs.open_file(home, journal_file_name, open_mode::read, 0);
        if (state.journal()->was_taken_away()) out.harmed = harm{std::string(journal_file_name), true};
        else if (journal) out.journal = std::make_shared<file>(std::move(*journal));
        const auto identity = read_identity(fs, home);
        if (identity ? is_copied_state(fs, home, *identity) : is_harmed(identity.error()))
            out.harmed = harm{std::string(identity_file_name), true};
        // These files need not exist, but the node never removes them.
        for (const std::string_view name : {key_file_name, members_file_name, snapshot_file_name}) {
            const auto content = storage::read_file(fs, home, name);
            if (content) out.seen.insert(name);
            else if (out.seen.contains(name) && is_harmed(content.error()))
                out.harmed = harm{std::string(name), name != snapshot_file_name};
        }
        return out;
    }

    void check_records() {
        if (std::exchange(checks_records_, true)) return;
        offload(
            rt_, lane::files, [&fs = fs_, state = state_, seen = seen_] { return look_at_records(fs, *state, seen); },
            alive_.guard([this](records found) {
                checks_records_ = false;
                seen_ = std::move(found.seen);
                if (found.journal) journal_ = std::move(found.journal);
                if (found.harmed) fail(std::move(*found.harmed));
            }));
    }

    void check_log() {
        if (std::exchange(checks_log_, true)) return;
        offload(
            rt_, lane::log, [&fs = fs_, home = home_for_log_] { return list_segments(fs, *home); },
            alive_.guard([this](result<state_files> now) {
                checks_log_ = false;
                // A log_storage of another kind has no segments.
                if (!now || (now->empty() && segments_.empty())) return;
                compare(log_directory_name, segments_, *now, total_size(*now) < member_.log().bytes());
            }));
    }

    void check_packs() {
        if (std::exchange(checks_packs_, true)) return;
        offload(
            rt_, lane::chunks, [&fs = fs_, home = home_for_packs_] { return list_packs(fs, *home); },
            alive_.guard([this](result<state_files> now) {
                checks_packs_ = false;
                if (now) compare(chunks_directory_name, packs_, *now, now->size() < tree_.chunks().status().packs);
            }));
    }

    void compare(std::string_view place, state_files& known, const state_files& now, bool lacks_some) {
        if (const std::string name = replaced_file(known, now); !name.empty()) fail({folder::join(place, name)});
        else if (lacks_some) fail({std::string(place)});
        else known = now;
    }

    void fail(harm found) {
        harm_ = std::move(found);
        member_.life().fail(explain(*harm_));
    }

    /// Finds harm since the last check, which may be why a write has failed. Jobs may still run, so this looks only for
    /// changes that the node never makes.
    std::optional<harm> look_at_stop() {
        directory& home = *home_for_stop_;
        if (const auto now = list_segments(fs_, home); now && !segments_.empty()) {
            const bool lacks_newest = now->lower_bound(segments_.rbegin()->first) == now->end();
            if (lacks_newest || !replaced_file(segments_, *now).empty()) return harm{std::string(log_directory_name)};
        }
        for (const std::string_view name : {identity_file_name, journal_file_name})
            if (const auto there = fs_.status_at(home, name); !there && there.error() == errc::not_found)
                return harm{std::string(name), true};
        return std::nullopt;
    }

    member_files newest_files() const {
        if (!member_.core()) return state_->files();
        member_files files = member_.records().files();
        if (files.purpose == key_purpose::taking && !state_->is_taking()) files.purpose = key_purpose::joining;
        const raft::configuration_at& newest = member_.members().known().committed();
        if (newest.index != log_index{}) files.members = newest;
        return files;
    }

    result<> rescue(const harm& found) {
        auto home = state_->locks().make_home_again();
        if (!home) return home.error();
        if (state_->is_taking()) {
            auto place = sync::detail::subdirectory(fs_, *home, rescued_directory_name, /*make=*/true);
            if (!place) return place.error();
            LOCKSTEP_TRY(detail::write_taking_note(fs_, *place, state_->taken_volumes()));
        }
        const bool keeps_log = found.spares_log || segments_.empty();
        return rescue_state(fs_, *home, member_.records().identity(), newest_files(), *journal_,
                            keeps_log ? &segments_ : nullptr);
    }

    std::string explain(const harm& found) const {
        const node_identity& identity = member_.records().identity();
        const bool starts_over = !found.spares_log && identity.founding && lists_only_itself(identity, newest_files());
        const auto& locks = state_->locks();
        return "another program removed or replaced " + locks.state_path() + "/" + found.path + ": this node stops. " +
               (starts_over ? "Empty " + locks.state_path() + " and start the node again"
                            : "Start it again as it is; your files keep their names") +
               (locks.is_apart() ? ""
                                 : ". The manual says how to move the state to a safe place (" +
                                       options_.names.state_directory + ")");
    }

    Member& member_;
    const Tree& tree_;
    Runtime& rt_;
    FileSystem& fs_;
    const node_options& options_;
    std::shared_ptr<state_type> state_;  ///< null unless the guard runs
    std::shared_ptr<file> journal_;      ///< stays readable after its name is gone
    /// Handles of the state directory. Each is for one thread.
    std::shared_ptr<directory> home_for_log_, home_for_packs_, home_for_stop_;
    state_files segments_;
    state_files packs_;
    std::set<std::string_view> seen_;  ///< the optional small files that have existed
    std::optional<harm> harm_;
    time_point check_at_ = never;
    bool checks_records_ = false;  ///< a job is running; likewise the next two
    bool checks_log_ = false;
    bool checks_packs_ = false;
    lifetime alive_;
};

}  // namespace lockstep
