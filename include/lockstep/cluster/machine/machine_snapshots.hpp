// Saves and loads the snapshots of a user's machine, for compaction and catch_up.
//
//   save:  a copy, on the machine's lane ─► serialize() into a spool file, on another lane ─► chunks
//   load:  chunks ─► serialize() into a new machine, on that other lane
//
// For a machine on disk, `checkpoints` takes the place of serialize().
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/machine/applied_machine.hpp>
#include <lockstep/cluster/machine/checkpoints.hpp>
#include <lockstep/cluster/machine/snapshot_takers.hpp>
#include <lockstep/cluster/machine/spool_file.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/snapshot/missing_contents.hpp>
#include <lockstep/cluster/transfer/snapshot_writer.hpp>
#include <lockstep/concepts/observer.hpp>

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

struct machine_snapshots_options {
    std::string directory;
    content::chunking cuts;
    std::size_t piece_bytes = 4 << 20;
    std::function<void(error_code)> failed;  ///< a snapshot could not be written; compaction will try again
    duration checkpoint_keep_time{};         ///< after the last member has asked for it
};

/// `Member` is a lockstep::member and `Exchange` a content_exchange. `TakesStores` is that of machine_node. Runs on
/// the event loop.
template <class Member, runtime Runtime, file_system FileSystem, class Exchange, bool TakesStores>
class machine_snapshots {
    using spool_type = spool_file<FileSystem>;
    using store_type = checkpoints<Member, Runtime, FileSystem>;
    using saved_handler = unique_function<void(std::string failure)>;
    using loaded_handler = unique_function<void(machine_snapshot, const storage_error&)>;

public:
    using state_type = applied_machine<Member, Runtime>;
    using snapshot_type = machine_snapshot;
    using options_type = machine_snapshots_options;
    /// While a follower catches up from the snapshot, the log may grow to this many times its usual size.
    static constexpr std::uint64_t held_log_factor = 8;

    machine_snapshots(Member& member, state_type& state, Runtime& rt, FileSystem& fs, Exchange& exchange,
                      options_type options)
        : member_(member), state_(state), rt_(rt), fs_(fs), exchange_(exchange), options_(std::move(options)),
          writer_(rt, exchange, options_.cuts, options_.piece_bytes), store_(state, rt, fs, options_.directory),
          spread_(rt.random() % spread_max) {
        static_assert(detail::basic_member<Member>);
    }

    /// A save of a machine in memory writes the whole state, so it waits until the log is as large. The spread keeps the
    /// nodes from saving at the same moment.
    std::uint64_t log_bytes_due(std::uint64_t log_bytes_max) {
        const bool is_held = is_in_demand();
        const std::uint64_t state = state_.is_stored() && !is_held ? 0 : newest_bytes();
        const std::uint64_t due =
            std::max(log_bytes_max - log_bytes_max / 1024 * spread_, state + state / 1024 * spread_);
        return is_held ? std::max(due, due * held_log_factor) : due;
    }
    /// The size of the newest snapshot.
    std::uint64_t newest_bytes() {
        const shared_bytes& newest = state_.newest_snapshot().manifest;
        if (measured_.view().data() != newest.view().data()) {
            measured_ = newest;
            newest_bytes_ = newest.empty() ? 0 : content::decode_manifest(newest.view())->bytes;
        }
        return newest_bytes_;
    }
    snapshot_takers& takers() noexcept { return takers_; }
    /// Whether a member may still need the newest snapshot.
    bool is_in_demand() { return takers_.any(member_, rt_.now()) || is_newest_asked_for(); }
    /// Call when a member asks for a checkpoint, or for a snapshot in place of its damaged one.
    void asked() { asked_until_ = rt_.now() + options_.checkpoint_keep_time; }

    // For a machine on disk.
    store_type& store() noexcept { return store_; }
    /// The next save makes a checkpoint. Any other one only commits.
    void want_checkpoint() {
        if (!state_.is_stored()) return;
        wants_checkpoint_ = true;
        asked();
    }
    /// Returns true once after a checkpoint has failed.
    bool take_failed_checkpoint() noexcept { return std::exchange(has_failed_checkpoint_, false); }

    void save(machine_snapshot& into, saved_handler done) {
        spread_ = rt_.random() % spread_max;
        if constexpr (TakesStores)
            if (state_.is_stored()) return save_stored(into, std::move(done));
        state_.run([](const machine_state& state) { return state.freeze(); },
                   [this, &into, then = std::move(done)](frozen_state frozen) mutable {
                       if (frozen.failure.code) return stop_node(frozen.failure);
                       into = {.at = frozen.at};
                       spool(std::move(frozen.write), into, std::move(then));
                   });
    }

    void load(machine_snapshot stored, loaded_handler done) {
        const content_hash name = sha256(stored.manifest.view());
        exchange_.list_chunks(name, alive_.guard([this, stored, then = std::move(done)](const auto& chunks) mutable {
            if (!chunks) return then({}, {errc::corrupt, {}});
            read(*chunks, std::move(stored), std::move(then));
        }));
    }

    /// A machine references no contents.
    void gather(const machine_snapshot&, const unique_function<void(missing_contents)>& done) { done({}); }
    void add_roots(std::vector<content_hash>& chunks) const { writer_.add_roots(chunks); }
    void stop() noexcept {
        alive_.end();
        store_.stop();
    }

private:
    static constexpr lane serializing_lane = store_type::copying_lane;
    static constexpr std::uint64_t spread_max = 256;  ///< in 1024ths

    bool is_newest_asked_for() const { return !state_.newest_snapshot().manifest.empty() && rt_.now() < asked_until_; }

    /// The commit lets the log be cut even if its checkpoint fails.
    void save_stored(machine_snapshot& into, saved_handler done) {
        if (state_.is_lost()) return done("the machine is older than the log");
        auto made = [this, &into, then = std::move(done)](const made_checkpoint& c) mutable {
            into = {.at = c.at};
            auto end = [this, saved = std::move(then)](const std::string& failure) {
                has_failed_checkpoint_ = !failure.empty();
                if (has_failed_checkpoint_)
                    member_.observe(report::level::error, "this node cannot make a checkpoint (" + failure + ")");
                saved({});
            };
            if (c.files) store(c.files, store_.path(), into, std::move(end));
            else if (c.failure.code) give_up(c.failure.code, c.failure.detail, std::move(end));
            else end({});
        };
        store_.make(std::exchange(wants_checkpoint_, false) || is_newest_asked_for(), std::move(made));
    }

    void spool(unique_function<void(byte_sink&)> frozen, machine_snapshot& into, saved_handler done) {
        auto file = std::make_shared<spool_type>(fs_);
        auto job = [file, write = std::move(frozen), directory = options_.directory, piece_bytes = options_.piece_bytes,
                    stop = state_.stopping()] {
            const auto append = [&](byte_view piece) {
                if (const result<> written = file->append(piece); !written) throw broken_pipe{written.error()};
            };
            const storage_error failure = run_guarded([&] {
                if (auto made = file->create(directory); !made) throw broken_pipe{made.error()};
                byte_sink to(piece_bytes, append);
                to.stop_at(*stop);
                write(to);
                append(to.held());
            });
            if (failure.code) file->remove();
            return failure;
        };
        offload(rt_, serializing_lane, std::move(job),
                alive_.guard([this, file, &into, then = std::move(done)](const storage_error& failure) mutable {
                    if (failure.code == errc::machine_failed) return stop_node(failure);
                    const std::string path = options_.directory + "/" + std::string(spool_file_name);
                    if (failure.code) return give_up(failure.code, path + ": " + failure.code.message(), then);
                    store(file, path, into, std::move(then));
                }));
    }

    void store(const std::shared_ptr<snapshot_source>& from, const std::string& path, machine_snapshot& into,
               saved_handler done) {
        auto written = [this, from, path, &into, then = std::move(done)](std::optional<shared_bytes> manifest) {
            const error_code error = from->error() || manifest ? from->error() : errc::too_large;
            rt_.offload(serializing_lane, [from] { from->remove(); }, [] {});
            if (error) return give_up(error, path + ": " + error.message(), then);
            into.manifest = std::move(*manifest);
            then({});
        };
        writer_.write(from, alive_.guard(std::move(written)));
    }

    void read(const std::vector<content::chunk_ref>& chunks, machine_snapshot snapshot, loaded_handler done) {
        const std::vector<content_hash> names = content::hashes_of(chunks);
        std::uint64_t bytes = 0;
        for (const content::chunk_ref& chunk : chunks) bytes += chunk.bytes;
        snapshot.loaded = state_.fresh_state();
        unique_function<storage_error(machine_state&, byte_source&)> unpacking;
        if constexpr (TakesStores)
            if (state_.is_stored()) unpacking = store_.unpacking(snapshot.at);
        auto job = [state = snapshot.loaded, at = snapshot.at, bytes, count = names.size(),
                    unpack = std::move(unpacking), stop = state_.stopping()](auto next) mutable {
            byte_source from(bytes, [&] {
                auto chunk = count-- == 0 ? make_error_code(errc::truncated) : next();
                if (!chunk) throw broken_pipe{errc::corrupt};
                return std::move(*chunk);
            });
            from.stop_at(*stop);
            return unpack ? unpack(*state, from) : state->load(at, from);
        };
        exchange_.stream_chunks(
            serializing_lane, names, std::move(job),
            alive_.guard([snapshot, then = std::move(done)](const storage_error& error) { then(snapshot, error); }));
    }

    void give_up(const error_code& why, const std::string& text, const saved_handler& done) const {
        if (*state_.stopping()) return;  // the machine has failed: the node's stop names the cause, and ends the calls
        done(text);
        options_.failed(why);
    }
    void stop_node(const storage_error& failure) { state_.stop_node("while a snapshot was saved", failure); }

    Member& member_;
    state_type& state_;
    Runtime& rt_;
    FileSystem& fs_;
    Exchange& exchange_;
    options_type options_;
    snapshot_writer<Runtime, Exchange, snapshot_source> writer_;
    store_type store_;
    snapshot_takers takers_;
    std::uint64_t spread_;
    shared_bytes measured_;  ///< the manifest whose size is `newest_bytes_`
    std::uint64_t newest_bytes_ = 0;
    bool wants_checkpoint_ = false;
    bool has_failed_checkpoint_ = false;
    time_point asked_until_{};
    lifetime alive_;
};

}  // namespace lockstep
