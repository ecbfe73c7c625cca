// Saves and loads the snapshots of a user's machine, for compaction and catch_up.
//
//   save:  a copy, on the machine's lane ─► serialize() into a spool file, on another lane ─► chunks
//   load:  chunks ─► serialize() into a new machine, on that other lane
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/thin_shared.hpp>
#include <lockstep/machine/applied_machine.hpp>
#include <lockstep/machine/snapshot_takers.hpp>
#include <lockstep/machine/spool_file.hpp>
#include <lockstep/snapshot/missing_contents.hpp>
#include <lockstep/transfer/snapshot_writer.hpp>

#include <algorithm>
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
};

/// `Member` is a lockstep::member and `Exchange` a content_exchange. Runs on the event loop.
template <class Member, runtime Runtime, file_system FileSystem, class Exchange>
class machine_snapshots {
    using spool_type = spool_file<FileSystem>;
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
          writer_(rt, exchange, options_.cuts, options_.piece_bytes), spread_(rt.random() % spread_max) {}

    /// A save writes the whole state, so it waits until the log is as large. The spread keeps the nodes from saving at
    /// the same moment.
    std::uint64_t log_bytes_due(std::uint64_t log_bytes_max) {
        const std::uint64_t state = newest_bytes();
        const std::uint64_t due =
            std::max(log_bytes_max - log_bytes_max / 1024 * spread_, state + state / 1024 * spread_);
        return takers_.any(member_, rt_.now()) ? std::max(due, due * held_log_factor) : due;
    }
    /// The size of the newest snapshot.
    std::uint64_t newest_bytes() {
        const machine_snapshot& newest = state_.newest_snapshot();
        if (std::exchange(measured_, newest.at.index) != newest.at.index)
            newest_bytes_ = content::decode_manifest(newest.manifest.view())->bytes;
        return newest_bytes_;
    }
    snapshot_takers& takers() noexcept { return takers_; }

    void save(machine_snapshot& into, saved_handler done) {
        spread_ = rt_.random() % spread_max;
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
    void stop() noexcept { alive_.end(); }

private:
    static constexpr lane serializing_lane = lane::large;
    static constexpr std::uint64_t spread_max = 256;  ///< in 1024ths

    void spool(unique_function<void(byte_sink&)> frozen, machine_snapshot& into, saved_handler done) {
        auto file = thin::make_shared<spool_type>(fs_);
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
                    if (failure.code) return give_up(failure.code, then);
                    store(file, into, std::move(then));
                }));
    }

    void store(const std::shared_ptr<spool_type>& file, machine_snapshot& into, saved_handler done) {
        writer_.write(file,
                      alive_.guard([this, file, &into, then = std::move(done)](std::optional<shared_bytes> manifest) {
                          const error_code error = file->error();
                          rt_.offload(
                              serializing_lane, [file] { file->remove(); }, [] {});
                          if (error || !manifest) return give_up(error ? error : errc::too_large, then);
                          into.manifest = std::move(*manifest);
                          then({});
                      }));
    }

    void read(const std::vector<content::chunk_ref>& chunks, machine_snapshot snapshot, loaded_handler done) {
        std::vector<content_hash> names;
        std::uint64_t bytes = 0;
        for (const content::chunk_ref& chunk : chunks) {
            names.push_back(chunk.hash);
            bytes += chunk.bytes;
        }
        snapshot.loaded = state_.fresh_state();
        auto job = [state = snapshot.loaded, at = snapshot.at, bytes, count = names.size(),
                    stop = state_.stopping()](auto next) mutable {
            byte_source from(bytes, [&] {
                auto chunk = count-- == 0 ? make_error_code(errc::truncated) : next();
                if (!chunk) throw broken_pipe{errc::corrupt};
                return std::move(*chunk);
            });
            from.stop_at(*stop);
            return state->load(at, from);
        };
        exchange_.stream_chunks(
            serializing_lane, names, std::move(job),
            alive_.guard([snapshot, then = std::move(done)](const storage_error& error) { then(snapshot, error); }));
    }

    void give_up(const error_code& why, const saved_handler& done) const {
        done(options_.directory + "/" + std::string(spool_file_name) + ": " + why.message());
        options_.failed(why);
    }
    void stop_node(const storage_error& failure) {
        member_.fail("the machine failed while a snapshot was saved, this node stops (" + failure.detail + ")",
                     failure.code);
    }

    Member& member_;
    state_type& state_;
    Runtime& rt_;
    FileSystem& fs_;
    Exchange& exchange_;
    options_type options_;
    snapshot_writer<Runtime, Exchange, spool_type> writer_;
    snapshot_takers takers_;
    std::uint64_t spread_;
    log_index measured_;  ///< the snapshot whose size is `newest_bytes_`
    std::uint64_t newest_bytes_ = 0;
    lifetime alive_;
};

}  // namespace lockstep
