// Carries out cluster_options::found_anew_at, inside the start that `found_anew` makes (member_recovery.hpp).
//
//   1. replay the log up to the index       a failure or a crash up to here leaves the node in its former cluster
//   2. write the file of the dropped log
//   3. store the chunks of a snapshot: that state without client sessions, at a position far beyond the log
//   4. (member_recovery) leave the cluster  so that the snapshot can never reach a former member
//   5. record the snapshot                  this one write drops the log
//   6. (member_recovery) empty the log, and found the cluster
//
// A start after a crash begins again. If step 5 is done, the file of step 2 names the snapshot, and only 4 and 6 remain.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/machine/applied_machine.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/cluster/member/replica.hpp>
#include <lockstep/cluster/member/start/member_recovery.hpp>
#include <lockstep/cluster/node/rewind/dropped_log_file.hpp>
#include <lockstep/cluster/node/rewind/rewind_texts.hpp>

#include <cstdint>
#include <memory>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// `Member` is a lockstep::member, and `Snapshots` its machine_snapshots. Runs on the event loop.
template <class Member, runtime Runtime, file_system FileSystem, class Snapshots>
class machine_rewind {
public:
    /// Other members may have got further than this node, and a backup does not know how far. So the new cluster skips
    /// at least this many indexes and terms. A random share on top keeps two rewinds of the same backup apart.
    static constexpr std::uint64_t indexes_skipped = 1'000'000'000'000;
    static constexpr std::uint64_t terms_skipped = 1'000'000'000;

    /// `kept` is the option found_anew_at, and `is_offered` is machine_tuning::offers_rewind.
    machine_rewind(Member& member, applied_machine<Member, Runtime>& machine, Snapshots& snapshots, Runtime& rt,
                   FileSystem& fs, log_index kept, bool is_offered)
        : member_(member), machine_(machine), snapshots_(snapshots), rt_(rt), fs_(fs), kept_(kept),
          is_offered_(is_offered) {
        static_assert(offers_life_cycle<Member>);
    }
    void stop() noexcept {
        alive_.end();
        file_.reset();
        write_ = {};  // it keeps the directory locked
    }

    /// What follows the message of a node that stops at a log entry with this error.
    std::string advice(error_code failure) const {
        const bool helps = failure == errc::machine_failed && is_offered_ && !machine_.is_stored();
        return helps ? rewind_advice(machine_.applied().index) : std::string();
    }

    /// Why no directory could be rewound with these options.
    start_result check_options() const {
        if (kept_ == log_index{}) return {};
        if (member_.options().found_anew.empty()) return refusal(errc::invalid_argument, "needs a name in found_anew");
        if (machine_.is_stored()) return refusal(errc::unsupported, "a machine on disk cannot be rewound");
        return {};
    }

    /// Adds the rewind to the arguments of member::start(), if one is due. `stored` is the newest snapshot.
    void prepare(member_start& with, const snapshot_record& stored, snapshot_record_writer write) {
        if (kept_ == log_index{} || !with.identity.founding) return;
        if (!founds_anew(with.identity, member_.options().found_anew)) {
            // check_used_name() has compared the index if the record has it. Otherwise only the snapshot can tell,
            // since a rewind leaves one beyond its index.
            const bool is_compared = !with.identity.founding->predecessors.empty();
            if (!is_compared && kept_ >= stored.at.index)
                member_.observe(report::level::warning, used_name_text(kept_));
            return;
        }
        is_due_ = true;
        log_base_ = stored.log_base;
        write_ = std::move(write);
        founders_ = with.identity.founding->ids();
        with.see_logged = [this](log_index, const shared_bytes&) { has_commands_ = true; };
        with.may_leave = [this](const former_cluster& former, unique_function<void(start_result)> answer) {
            may_leave_ = std::move(answer);
            begin(former.log_end);
        };
        with.has_left = [this](const raft::configuration& sole, unique_function<void(log_position)> done) {
            if (snapshot_.loaded) record(sole, std::move(done));
            else done(machine_.applied());
        };
    }
    /// Whether this start rewinds. No read may then see the machine before the new cluster has begun.
    bool is_due() const noexcept { return is_due_; }
    /// Call when the chunk store is full. A running node waits for room, but a start must end.
    void lacks_room() {
        if (!may_leave_) return;
        rt_.post(alive_.guard([this] { refuse(errc::no_space, directory() + " has no room for a snapshot"); }));
    }

private:
    using writer_type = dropped_log_writer<FileSystem>;
    using records_handler = unique_function<void(std::vector<log_record>)>;
    static constexpr std::size_t piece_bytes = 4 << 20;

    const std::string& directory() const { return member_.options().directory; }
    std::string file_path() const { return directory() + "/" + dropped_log_name(kept_); }
    static start_result refusal(error_code code, const std::string& why) { return {code, "found_anew_at: " + why}; }
    void refuse(error_code code, const std::string& why) { member_.life().refuse_start(refusal(code, why)); }
    void go_on() { std::exchange(may_leave_, {})({}); }

    void begin(log_position end) {
        const log_index first = machine_.applied().index;
        const std::string missing = missing_state_text(directory(), first, end.index, kept_);
        if (!missing.empty()) return resume_or_refuse(missing);
        last_ = end.index;
        resumed_.index = end.index + indexes_skipped + rt_.random() % indexes_skipped;
        resumed_.term = end.term + terms_skipped + rt_.random() % terms_skipped;
        if (first != log_index{}) return replay(machine_.applied());
        auto found = [founders = founders_](machine_state& state) {
            state.found(founders);
            return true;
        };
        machine_.run(std::move(found), [this](bool) { replay({}); });
    }

    /// The snapshot may be that of an interrupted rewind to this index. Without commands after it, the state is right.
    void resume_or_refuse(const std::string& missing) {
        if (has_commands_) return refuse(errc::invalid_argument, missing);
        auto job = [&fs = fs_, path = directory(), name = dropped_log_name(kept_)]() -> result<dropped_log_head> {
            auto place = fs.open_directory(path);
            if (!place) return place.error();
            auto file = fs.open_file(*place, name, open_mode::read, 0);
            if (!file) return file.error();
            std::uint64_t offset = 0;
            return read_dropped_head(fs, *file, offset);
        };
        offload(rt_, lane::files, std::move(job), alive_.guard([this, missing](const result<dropped_log_head>& head) {
            if (head && head->resumed == machine_.applied().index) go_on();
            else if (head || head.error() == errc::not_found) refuse(errc::invalid_argument, missing);
            else refuse(head.error(), file_path() + ": " + head.error().message());
        }));
    }

    /// Reads the first entries of the range, or refuses the start.
    void read(log_index from, log_index to, records_handler done) {
        auto take = [this, then = std::move(done)](std::vector<log_record> records, const storage_error& error) {
            if (!records.empty()) return then(std::move(records));
            refuse(error.code ? error.code : make_error_code(errc::corrupt),
                   "the Raft log cannot be read: " + storage_error_text(error));
        };
        member_.log_storage().read(from, to, piece_bytes, alive_.guard(std::move(take)));
    }

    // --- 1: the state at the index -----------------------------------------------------------------------------------

    void replay(log_position reached) {
        if (reached.index == kept_) return keep_state(reached);
        read(reached.index + 1, kept_, [this](std::vector<log_record> records) {
            const log_position end{records.back().index, records.back().term};
            std::vector<raft::entry> entries;
            for (log_record& r : records) entries.push_back(to_entry(std::move(r)));
            auto job = [piece = std::move(entries), stop = machine_.stopping()](machine_state& state) mutable {
                return state.apply(std::move(piece), no_node, *stop).failure;
            };
            machine_.run(std::move(job), [this, end](const storage_error& failure) {
                if (failure.code) refuse(failure.code, failure.detail + ". Nothing was dropped");
                else replay(end);
            });
        });
    }

    // --- 2: the dropped log ------------------------------------------------------------------------------------------

    /// Runs `step(writer, state)` on the machine's lane. It may throw broken_pipe, or what the user's code throws.
    template <class Step>
    void write_file(Step step, unique_function<void()> done) {
        auto job = [file = file_, work = std::move(step)](machine_state& state) {
            storage_error failure = run_guarded([&] { work(*file, state); });
            if (failure.code) file->discard();
            return failure;
        };
        machine_.run(std::move(job), [this, then = std::move(done)](const storage_error& failure) {
            if (failure.code) refuse(failure.code, file_path() + " cannot be written (" + failure.detail + ")");
            else then();
        });
    }
    static void insist(const result<>& written) {
        if (!written) throw broken_pipe{written.error()};
    }

    void keep_state(log_position at) {
        file_ = std::make_shared<writer_type>(fs_, dropped_log_head{at, last_, resumed_.index});
        auto step = [path = directory(), stop = machine_.stopping()](writer_type& file, const machine_state& state) {
            const frozen_state frozen = state.freeze();
            if (frozen.failure.code) throw std::runtime_error(frozen.failure.detail);
            insist(file.begin(path));
            byte_sink to(dropped_log_format::state_block_bytes,
                         [&](byte_view piece) { insist(file.add_state(piece)); });
            to.stop_at(*stop);
            frozen.write(to);
            insist(file.add_state(to.held()));
            insist(file.end_state());
        };
        write_file(std::move(step), [this] { keep_entries(kept_ + 1); });
    }

    void keep_entries(log_index from) {
        if (from > last_)
            return write_file([](writer_type& file, const machine_state&) { insist(file.finish()); },
                              [this] { save_snapshot(); });
        read(from, last_, [this](std::vector<log_record> records) {
            const log_index next = records.back().index + 1;
            auto step = [piece = std::move(records)](writer_type& file, const machine_state&) {
                insist(file.add_entries(piece));
            };
            write_file(std::move(step), [this, next] { keep_entries(next); });
        });
    }

    // --- 3 and 5: the snapshot ---------------------------------------------------------------------------------------

    void save_snapshot() {
        file_.reset();
        auto move_on = [at = resumed_](machine_state& state) {
            state.end_client_sessions();
            state.skip_to(at);
            return true;
        };
        machine_.run(std::move(move_on), [](bool) {});
        snapshots_.save(snapshot_, alive_.guard([this](const std::string& failure) {
            if (failure.empty()) load_snapshot();
            else refuse(errc::io_error, "the snapshot cannot be saved (" + failure + ")");
        }));
    }

    /// The node goes on with the state that its next start and new members will get. One that cannot be loaded must
    /// not replace the log.
    void load_snapshot() {
        snapshots_.load(snapshot_, alive_.guard([this](machine_snapshot loaded, const storage_error& error) {
            if (error.code) return refuse(error.code, "the snapshot cannot be loaded: " + storage_error_text(error));
            snapshot_ = std::move(loaded);
            go_on();
        }));
    }

    /// The snapshot takes over `sole`, because the ids that it marks as used may be only in the dropped entries.
    void record(const raft::configuration& sole, unique_function<void(log_position)> done) {
        snapshot_.configuration = {resumed_.index, sole};
        const snapshot_record named{resumed_, log_base_, snapshot_.manifest, snapshot_.configuration};
        auto written = [this, then = std::move(done)](error_code error) {
            if (error) return member_.life().fail_writing("snapshot", error);
            machine_.begin(std::exchange(snapshot_, {}), std::exchange(write_, {}));
            member_.observe(report::level::warning, summary());
            then(resumed_);
        };
        offload(
            rt_, lane::files, [write = write_, named] { return write(named).error(); },
            alive_.guard(std::move(written)));
    }

    std::string summary() const {
        return "the log was rewound from index " + std::to_string(last_.value) + " to " + std::to_string(kept_.value) +
               ", and all client sessions have ended. " + file_path() + " keeps the dropped entries";
    }

    Member& member_;
    applied_machine<Member, Runtime>& machine_;
    Snapshots& snapshots_;
    Runtime& rt_;
    FileSystem& fs_;
    const log_index kept_;
    const bool is_offered_;

    bool is_due_ = false;
    bool has_commands_ = false;  ///< in the log behind the stored snapshot
    std::set<node_id> founders_;
    log_position log_base_;
    snapshot_record_writer write_;
    unique_function<void(start_result)> may_leave_;  ///< set during steps 1 to 3

    log_index last_;
    log_position resumed_;
    std::shared_ptr<writer_type> file_;
    machine_snapshot snapshot_;  ///< has a loaded state from step 3 to step 5
    lifetime alive_;
};

}  // namespace lockstep::detail
