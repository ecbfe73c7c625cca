// Brings the user's machine to the state from which a starting node applies its log.
//
// A machine in memory is loaded from the snapshot, or made anew. A machine on disk is opened, and its bookmark decides:
//
//   the bookmark is                      the node
//   at the snapshot or after it          makes the bookmark durable, and records it as its snapshot
//   before a received checkpoint         unpacks that again, since a crash has interrupted its install
//   before the snapshot, in the log      applies the log from the bookmark on
//   before the log                       fetches a checkpoint from another member
//
// A node whose snapshot is damaged starts without a state, and fetches one from another member. Its log and its vote
// are intact, so it takes part in elections and commits meanwhile.
//
// With `found_anew`, a machine that the log cannot continue counts as a backup. Its bookmark moves behind the end of the
// log, and the new cluster begins there.
#pragma once

#include <lockstep/cluster/machine/applied_machine.hpp>
#include <lockstep/cluster/machine/store_directory.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/cluster/member/newer_format.hpp>
#include <lockstep/cluster/member/start/new_cluster.hpp>
#include <lockstep/cluster/member/start/start_checks.hpp>
#include <lockstep/concepts/observer.hpp>

#include <algorithm>
#include <string>
#include <utility>

namespace lockstep {

/// `Member` is a lockstep::member, and `Keeper` a snapshot_keeper of machine_snapshots. Runs on the event loop.
template <class Member, runtime Runtime, class Keeper>
class machine_opening {
public:
    machine_opening(Member& member, applied_machine<Member, Runtime>& machine, Keeper& keeper)
        : member_(member), machine_(machine), keeper_(keeper) {
        static_assert(detail::offers_life_cycle<Member> && detail::offers_log<Member>);
    }

    /// Also opens the chunk store and the log. Refuses the start, or gives `ready` the arguments of member::start().
    template <bool TakesStores>
    void begin(member_start with, snapshot_record snapshot, snapshot_record_writer write,
               unique_function<void(const member_start&)> ready) {
        with_ = std::move(with);
        snapshot_ = std::move(snapshot);
        write_ = std::move(write);
        ready_ = std::move(ready);
        if constexpr (TakesStores)
            if (machine_.is_stored()) return open_on_disk();
        open_in_memory();
    }

private:
    const std::string& found_anew() const { return member_.options().found_anew; }

    void finish() {
        if (!with_.identity.founding && !found_anew().empty()) {
            start_result why = no_cluster_failure(member_.options().directory);
            if (machine_.is_stored()) why.text += ". The machine finds no backup in store/1 either";
            return member_.life().refuse_start(std::move(why));
        }
        with_.snapshot = snapshot_.at;
        with_.configuration = snapshot_.configuration;
        ready_(std::exchange(with_, {}));
    }

    void open_in_memory() {
        if (snapshot_.manifest.empty() && snapshot_.at.index != log_index{})
            return member_.life().refuse_start(
                {errc::unsupported, member_.options().directory + " belongs to a machine on disk, not to one in memory",
                 start_option::directory});
        load_snapshot([this] {
            if (machine_.has_state()) return finish();
            machine_.create([](machine_state& state) { return state.create(); },
                            [this](const storage_error& error) {
                                if (!error.code) return damage_.empty() ? finish() : finish_damaged();
                                member_.life().refuse_start(
                                    {error.code, "the machine cannot be constructed: " + error.detail});
                            });
        });
    }

    // --- a node without its state ------------------------------------------------------------------------------------

    void load_snapshot(unique_function<void()> done) {
        keeper_.open(snapshot_, write_, std::move(done), [this](std::string damage) { damage_ = std::move(damage); });
    }

    bool is_alone() const { return !with_.identity.founding || lists_only_itself(with_.identity, with_.files); }

    void finish_damaged() {
        if (is_alone())
            return member_.life().refuse_start(
                {errc::corrupt, damage_ + ", and there is no other member. Restore that directory from a backup"});
        keeper_.await_install();
        finish_lost(damage_);
    }

    void finish_lost(const std::string& loss) {
        member_.observe(report::level::warning, loss + ": this node needs a copy from another member");
        machine_.lose();
        with_.may_leave = [loss](const former_cluster&, const unique_function<void(start_result)>& answer) {
            answer({errc::corrupt, loss + ". Use `found_anew` on another member, or on a backup",
                    start_option::found_anew});
        };
        finish();
    }

    // --- a machine on disk -------------------------------------------------------------------------------------------

    std::string name() const { return "the machine in " + keeper_.snapshots().store().path(); }

    bool is_new() const { return stored_.at.index == log_index{}; }

    /// A bookmark counts as committed, even beyond the log. That of another cluster would spread to all members.
    bool is_foreign() const {
        if (is_new()) return false;
        if (!with_.identity.founding) return true;
        const cluster_origin own = origin_of(*with_.identity.founding);
        if (stored_.origin.cluster == own.cluster) return false;
        // `found_anew` changes the cluster's id after the start has recorded the bookmark.
        return stored_.origin.founders != own.founders ||
               (stored_.at.index >= snapshot_.at.index && stored_.at != snapshot_.at);
    }

    void refuse_damaged(const storage_error& error) {
        if (error.code == errc::newer_format)
            return member_.life().refuse_start({error.code, newer_format_text(name())});
        member_.life().refuse_start(
            {error.code, name() + " cannot be opened (" + error.detail +
                             "). If it is damaged, move that directory away: the node then gets the "
                             "machine from its log or from another member"});
    }

    void open_on_disk() {
        with_.verdict.remedy = outvoted_store_remedy(keeper_.snapshots().store().path());
        keeper_.snapshots().store().open([this](const storage_error& error, const bookmark& stored) {
            if (error.code) return refuse_damaged(error);
            stored_ = stored;
            if (with_.verdict.outvoted) heed_verdict(with_.verdict.outvoted->index);
            else opened();
        });
    }

    /// A machine that has differed must be gone. A checkpoint of it must not bring it back.
    void heed_verdict(log_index outvoted_at) {
        if (!is_new())
            return member_.life().refuse_start(diverged_failure(member_.options(), outvoted_at, with_.verdict.remedy));
        if (snapshot_.manifest.empty()) return opened();
        snapshot_.manifest = {};
        machine_.run([write = write_, record = snapshot_](machine_state&) { return write(record).error(); },
                     [this](error_code error) { error ? member_.life().fail_writing("snapshot", error) : opened(); });
    }

    void opened() {
        if (may_restore() && (is_half_restored() || (is_foreign() && is_alone())))
            return keeper_.open({snapshot_.at, snapshot_.log_base, {}, {}}, write_, [this] { restore(); });
        if (is_half_restored() && found_anew().empty())
            return member_.life().refuse_start(
                {errc::invalid_argument,
                 name() + " is a backup whose restore was interrupted: start with `found_anew` again"});
        if (is_foreign())
            return member_.life().refuse_start(
                {errc::wrong_cluster,
                 name() + " belongs to another cluster, or this node has lost its other files. Move that directory "
                          "away. A backup founds a cluster with `found_anew`, in a directory that has nothing else"});
        const log_index at = stored_.at.index, recorded = snapshot_.at.index;
        with_.evidence.add_state(stored_.at, snapshot_.at);
        if (snapshot_.manifest.empty()) with_.evidence.add_logged({recorded, term{}});  // a commit of this node
        if (at < recorded) {
            // The interrupted install may have left a copy, which takes the room for the next one.
            if (!snapshot_.manifest.empty()) keeper_.snapshots().store().turn();
            return load_snapshot([this] { bring_up(); });
        }
        if (at == recorded) open_log();
        else record_bookmark([this] { open_log(); });
    }
    /// A checkpoint of this position stays for other members, and is not unpacked.
    void open_log() {
        keeper_.open({snapshot_.at, snapshot_.log_base, {}, snapshot_.configuration}, write_, [this] {
            machine_.begin({snapshot_.at, snapshot_.manifest, nullptr, snapshot_.configuration}, write_);
            finish();
        });
    }

    void record_bookmark(unique_function<void()> done) {
        snapshot_ = {stored_.at, snapshot_.log_base, {}, stored_.configuration};
        auto job = [write = write_, record = snapshot_](machine_state& state) {
            storage_error failure = state.commit(/*durable=*/true);
            if (failure.code) return failure;
            const error_code error = write(record).error();
            return storage_error{error, error.message()};
        };
        machine_.run(std::move(job), [this, then = std::move(done)](const storage_error& error) {
            if (!error.code) return then();
            member_.life().refuse_start({error.code, name() + " cannot be committed (" + error.detail + ")"});
        });
    }

    /// The bookmark is before the snapshot, and the log is open.
    void bring_up() {
        if (!snapshot_.manifest.empty() && damage_.empty())
            return machine_.run([](machine_state& state) { return state.reopen(); },
                                [this](const storage_error& error) { error.code ? refuse_damaged(error) : finish(); });
        const std::string loss = name() + (damage_.empty() ? " has lost" : " lacks") + " the entries after index " +
                                 std::to_string(stored_.at.index.value);
        if (member_.log().had(stored_.at) && member_.log().had(snapshot_.at)) {
            member_.observe(report::level::warning, loss + ": this node applies them again");
            snapshot_ = {stored_.at, {}, {}, stored_.configuration};
            machine_.begin({.at = snapshot_.at, .configuration = snapshot_.configuration}, write_);
            return finish();
        }
        if (may_restore()) restore();
        else if (damage_.empty()) finish_lost(loss);
        else finish_damaged();
    }

    // --- the backup of a machine on disk -----------------------------------------------------------------------------

    bool may_restore() const {
        if (is_new() || found_anew().empty()) return false;
        return !with_.identity.founding || founds_anew(with_.identity, found_anew());
    }
    /// Such a machine lacks entries before its bookmark, so it must never work in the former cluster.
    bool is_half_restored() const { return !is_new() && stored_.origin.cluster.empty(); }

    /// The log is open. The member empties it, since it does not hold the new bookmark.
    void restore() {
        const log_index end = std::max({member_.log().last_index(), snapshot_.at.index, stored_.at.index});
        if (!is_half_restored()) report_loss(end);
        node_identity& self = with_.identity;
        if (!self.founding) {
            self.founding = founding_record{cluster_id{self.disk.bytes}, {{self.node, self.disk}}};
            // A predecessor with this name would keep the name from acting.
            if (const cluster_id origin = stored_.origin.cluster; !origin.empty() && !has_name(origin, found_anew()))
                self.founding->predecessors = {{origin}};
        }
        stored_.at = {end + 1, std::max(snapshot_.at.term, stored_.at.term)};
        auto move_bookmark = [at = stored_.at, founders = origin_of(*self.founding).founders](machine_state& state) {
            state.skip_to(at);
            state.set_origin({.founders = founders});
            return true;
        };
        machine_.run(std::move(move_bookmark), [](bool) {});
        record_bookmark([this] {
            machine_.begin({.at = snapshot_.at, .configuration = snapshot_.configuration}, write_);
            finish();
        });
    }

    void report_loss(log_index end) {
        std::string text = name() + " is a backup of log index " + std::to_string(stored_.at.index.value) +
                           ": all later commands are lost";
        if (end > stored_.at.index) text += ". This node's log had reached index " + std::to_string(end.value);
        member_.observe(report::level::warning, text);
    }

    Member& member_;
    applied_machine<Member, Runtime>& machine_;
    Keeper& keeper_;
    member_start with_;
    snapshot_record snapshot_;
    snapshot_record_writer write_;
    unique_function<void(const member_start&)> ready_;
    bookmark stored_;
    std::string damage_;  ///< names the snapshot, if it cannot be read
};

}  // namespace lockstep
