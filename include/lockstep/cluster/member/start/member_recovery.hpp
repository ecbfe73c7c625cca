// Prepares a member's stored state for the consensus core: opens the log, finds its configurations, gives up the vote
// of a log that has lost entries, and stores the founding of a cluster. A crash may end each sequence of writes anywhere.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/cluster/member/roster.hpp>
#include <lockstep/cluster/member/start/log_loss.hpp>
#include <lockstep/cluster/member/start/logged_configurations.hpp>
#include <lockstep/cluster/member/start/member_records.hpp>
#include <lockstep/cluster/member/start/new_cluster.hpp>
#include <lockstep/cluster/member/start/outdated_state.hpp>
#include <lockstep/cluster/member/start/start_checks.hpp>
#include <lockstep/concepts/policies.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

inline std::string storage_error_text(const storage_error& e) { return e.detail + " (" + e.code.message() + ")"; }

/// `Member` is a lockstep::member. Runs on the event loop. All objects passed by reference must outlive it.
template <class Member, runtime Runtime, log_storage LogStorage>
class member_recovery {
public:
    member_recovery(Member& member, Runtime& rt, LogStorage& log, member_records<Runtime>& records)
        : member_(member), options_(member.options()), rt_(rt), log_(log), records_(records), scan_(log) {
        static_assert(detail::offers_life_cycle<Member>);
    }
    void stop() noexcept {
        alive_.end();
        scan_.stop();
        // Both keep the state directory locked.
        with_.verdict.write = {};
        with_.note = {};
    }

    /// Opens the log, and ignores its entries up to `base`.
    void open_log(log_position base, unique_function<void()> opened) {
        auto done = [this, base, opened = std::move(opened)](recovered_log recovered, const storage_error& error) {
            if (error.code)
                return member_.life().refuse_start(detail::unreadable_state(
                    error.code, "the Raft log cannot be opened: " + storage_error_text(error)));
            recovered_ = std::move(recovered);
            forget_before(recovered_, base);
            opened();
        };
        log_.open(alive_.guard(std::move(done)));
    }

    /// Calls `ready` or refuses the start, perhaps inside this call. `key` belongs to the private key of `with`.
    void start(member_start with, const public_key& key, unique_function<void()> ready) {
        with_ = std::move(with);
        key_ = key;
        ready_ = std::move(ready);
        records_.start(with_);
        if (recovered_.torn_bytes > 0)
            member_.observe(report::level::warning, "discarded " + std::to_string(recovered_.torn_bytes) +
                                                        " bytes of an interrupted write at the end of the Raft log");
        if (with_.verdict.outvoted) lift_verdict(with_.verdict.outvoted->index);
        else check_loss();
    }

    void write_verdict(const std::optional<digest_report>& outvoted, unique_function<void(error_code)> done) {
        auto job = [write = with_.verdict.write, outvoted] { return write ? write(outvoted).error() : error_code(); };
        offload(rt_, lane::files, std::move(job), alive_.guard(std::move(done)));
    }

    /// Gives up the vote of a running node whose state was rolled back. The node must stop when `done` is called.
    void retire_disk(unique_function<void()> done) {
        records_.retire_disk(random_id<disk_id>(), with_.has_files, std::move(done));
    }

    template <class Id>
    Id random_id() {
        const std::uint64_t low = rt_.random();  // a separate statement fixes the order of the random() calls
        return Id::from(rt_.random(), low);
    }

    // The state as it is when `ready` is called.
    const recovered_log& log() const noexcept { return recovered_; }
    const member_start& state() const noexcept { return with_; }
    const public_key& key() const noexcept { return key_; }
    /// The configurations of the log behind the snapshot.
    const std::vector<raft::configuration_at>& logged() const noexcept { return logged_; }

    /// Stores the founding record. Before that it writes to the log, so that a member's blank log always means a loss.
    /// The write is a vote in term 0, which has no election. `founders` has the addresses that later starts need.
    void store_founding(founding_record record, std::optional<raft::configuration_at> founders,
                        unique_function<void()> done) {
        auto adopt = [this, record = std::move(record), done = std::move(done)]() mutable {
            node_identity changed = identity();
            changed.founding = std::move(record);
            records_.write(std::move(changed), std::move(done));
        };
        auto store = [this, founders = std::move(founders),
                      adopt = std::move(adopt)](const storage_error& error) mutable {
            if (error.code) member_.life().fail_writing_log(error);
            else if (founders) records_.write_founders(*founders, std::move(adopt));
            else adopt();
        };
        if (is_blank(recovered_)) log_.append({term{}, options_.id, {}}, alive_.guard(std::move(store)));
        else store({});
    }

private:
    const node_identity& identity() const noexcept { return records_.identity(); }
    bool is_leaving_cluster() const { return founds_anew(identity(), options_.found_anew); }
    /// A copy does not vote, but `state_moved` would let it.
    bool has_vote_to_lose() const {
        return may_have_vote(identity()) || (with_.is_log_doubted && !identity().copied_from.empty());
    }

    /// A snapshot may hold the wrong state. Without one, the log makes a new state.
    void lift_verdict(log_index outvoted_at) {
        if (with_.verdict.remedy.empty() && with_.snapshot.index != log_index{})
            return member_.life().refuse_start(diverged_failure(options_, outvoted_at, {}));
        write_verdict(std::nullopt, [this](error_code error) {
            if (error) member_.life().refuse_start({error, verdict_path(options_) + ": " + error.message()});
            else check_loss();
        });
    }

    void check_loss() {
        const std::string loss = detail::log_loss_text(options_.directory, with_, recovered_);
        if (loss.empty() || is_leaving_cluster() || !has_vote_to_lose()) return scan_log();
        if (!lists_only_itself(identity(), with_.files)) return give_up_vote(loss);
        member_.life().refuse_start(detail::sole_loss_failure(loss, with_, recovered_));
    }

    void scan_log() {
        if (!records_.is_configured() && !with_.see_logged) return scanned();
        auto done = [this](start_result why, std::vector<raft::configuration_at> found) {
            if (!records_.is_configured()) return scanned();  // only the configurations are indispensable
            if (why.code) return member_.life().refuse_start(std::move(why));
            logged_ = std::move(found);
            scanned();
        };
        scan_.find(with_.snapshot.index + 1, recovered_.last_index, std::move(done), with_.see_logged);
    }

    void scanned() {
        if (!is_leaving_cluster()) return ready_();
        if (const std::string why = refusal_of(describe_cluster().known.own_kind()); !why.empty())
            return member_.life().refuse_start(
                {errc::invalid_argument, why + ", and founds no cluster", start_option::found_anew});
        if (!with_.may_leave) return leave_cluster();
        with_.may_leave(describe_cluster(), alive_.guard([this](start_result why) {
            if (why.code) member_.life().refuse_start(std::move(why));
            else leave_cluster();
        }));
    }

    /// Takes a new disk id, as a restored backup does, so that no member counts this node. The id is durable before
    /// the log is written again.
    void give_up_vote(const std::string& loss) {
        node_identity changed = identity();
        const disk_id retired = std::exchange(changed.disk, random_id<disk_id>());
        // A rescue may have retired the voting disk just before.
        const auto& members = with_.files.members;
        if (changed.copied_from.empty() || !members || !members->value.is_voter(changed.node, changed.copied_from))
            changed.copied_from = retired;
        // `state_moved` returns to the disk in `copied_from`.
        if (detail::needs_promotion(with_, recovered_)) changed.copied_from = changed.disk;
        records_.write(std::move(changed), [this, loss] {
            with_.copy_reported = true;
            const report told = outdated_state_report(
                loss + ": " + node_text(options_.id) + " catches up with the other nodes", options_.id, with_.files);
            member_.observe(told.severity, told.text, told.kind);
            scan_log();
        });
    }

    // --- found_anew: random cluster id ─► configuration entry ─► file `members` ─► named cluster id -------------------
    // The first write keeps the forced entry from the old members. Until the last one, each start begins again.

    void leave_cluster() {
        with_.noted = {};  // it is about the former cluster. `evidence` still has the applied entry
        const std::string loss = detail::log_loss_text(options_.directory, with_, recovered_);
        if (!loss.empty() && !detail::can_outlive_loss(with_, recovered_))
            return member_.life().refuse_start(detail::unreadable_state(errc::corrupt, loss, start_option::found_anew));
        const auto former = former_configurations();
        const bool is_keyed = with_.files.is_keyed() || std::prev(former.end())->second.keyed;
        if (is_keyed && key_.empty())
            return member_.life().refuse_start(
                {errc::unsupported,
                 options_.directory + " belongs to a cluster with keys, which needs secure streams and the file `key`",
                 start_option::found_anew});
        const std::string address = reachable_address(options_);
        if (address.size() > raft::address_bytes_max)
            return member_.life().refuse_start(
                {errc::address_invalid, bad_address_text(options_.id), start_option::listen});
        records_.configure();
        const peer_address self{options_.id, address, is_keyed ? key_ : public_key{}};
        write_cluster(unfinished_record(record(), random_id<cluster_id>(), options_.found_anew_at),
                      [this, sole = sole_configuration(self, identity().disk, former)] { has_left(sole); });
    }

    void has_left(const raft::configuration& sole) {
        if (!with_.has_left) return force(sole);
        with_.has_left(sole, alive_.guard([this, sole](log_position snapshot) {
            if (snapshot != with_.snapshot) with_.configuration = {snapshot.index, sole};
            with_.snapshot = snapshot;
            force(sole);
        }));
    }

    former_cluster describe_cluster() const {
        roster known(options_.peers);
        known.open({options_.id, reachable_address(options_), with_.files.is_keyed() ? key_ : public_key{}},
                   founders_at_start(options_.founders, identity(), with_.files));
        for (const auto* c : {&with_.configuration, &with_.files.members})
            if (*c) known.learn(**c);
        known.set_logged(logged_);
        known.found(record());
        known.give_addresses(options_.founders);
        known.give_addresses(options_.addresses);
        log_position end = with_.snapshot;
        if (continues_from(recovered_, end) && !recovered_.runs.empty())
            end = {recovered_.last_index, recovered_.runs.back().term};
        const hello self{options_.id, identity().disk, record().cluster, newest_log_format};
        return {self, end, std::move(known), !identity().copied_from.empty()};
    }

    std::map<log_index, raft::configuration> former_configurations() const {
        std::map<log_index, raft::configuration> all;
        all[log_index{}] = founding_configuration(record());
        for (const auto* c : {&with_.configuration, &with_.files.members})
            if (*c) all[(*c)->index] = (*c)->value;
        for (const raft::configuration_at& c : logged_) all[c.index] = c.value;
        return all;
    }

    /// Appends the entry that no leader could write. The whole log before it counts as committed.
    void force(const raft::configuration& sole) {
        const log_position snapshot = with_.snapshot;
        recovered_.term = term_of_new_cluster(std::max(recovered_.term, snapshot.term), rt_.random());
        recovered_.voted_for = no_node;
        if (!continues_from(recovered_, snapshot)) {
            // The result can be ignored: if the reset fails, the append below fails too.
            log_.reset(snapshot, recovered_.term, no_node, [](const storage_error&) {});
            recovered_ = {recovered_.term, no_node, snapshot, {}, snapshot.index, 0};
            logged_.clear();
        }
        const log_index index = ++recovered_.last_index;
        recovered_.runs.push_back({index, recovered_.term});
        logged_.push_back({index, sole});
        const auto kind = std::to_underlying(raft::entry_kind::configuration);
        log_.append({recovered_.term, no_node, {{index, recovered_.term, kind, raft::encode_configuration(sole)}}},
                    alive_.guard([this](const storage_error& error) { forced(error); }));
    }

    void forced(const storage_error& error) {
        if (error.code)
            return member_.life().refuse_start(
                {error.code, "the Raft log cannot be written: " + storage_error_text(error)});
        with_.files.members = logged_.back();
        records_.write(logged_.back(), [this] {
            write_cluster(finished_record(record(), options_.found_anew), [this] {
                member_.observe(report::level::warning, node_text(options_.id) + " has founded a new cluster from " +
                                                            options_.directory +
                                                            ", and is its only voter. The former members are refused");
                ready_();
            });
        });
    }

    const founding_record& record() const {
        const auto& founding = identity().founding;
        LOCKSTEP_ASSERT(founding.has_value());
        return *founding;
    }

    void write_cluster(founding_record founding, unique_function<void()> done) {
        node_identity changed = identity();
        changed.founding = std::move(founding);
        changed.copied_from = {};
        records_.write(std::move(changed), std::move(done));
    }

    Member& member_;
    const member_options& options_;
    Runtime& rt_;
    LogStorage& log_;
    member_records<Runtime>& records_;
    logged_configurations<LogStorage> scan_;

    recovered_log recovered_;
    member_start with_;
    public_key key_;
    std::vector<raft::configuration_at> logged_;
    unique_function<void()> ready_;
    lifetime alive_;
};

}  // namespace lockstep
