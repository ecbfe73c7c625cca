// Opens a machine on disk, and makes and unpacks its checkpoints. Removes each directory once nothing uses it.
//
//   make:    commit() and checkpoint(), on the machine's lane ─► the rest, on another lane ─► a trial opening ─► chunks
//   unpack:  chunks ─► a new directory, on that other lane ─► a trial opening ─► at the install, a rename and the opening
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/machine/applied_machine.hpp>
#include <lockstep/cluster/machine/checkpoint_format.hpp>

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>

namespace lockstep {

/// A durable commit, perhaps with a checkpoint of it.
struct made_checkpoint {
    log_position at{};
    std::shared_ptr<snapshot_source> files{};  ///< null if none was wanted, or after a failure
    storage_error failure{};                   ///< of the checkpoint; the machine goes on
};

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member, runtime Runtime, file_system FileSystem>
class checkpoints {
    using store_type = store_directory<FileSystem>;
    using reader_type = checkpoint_reader<FileSystem>;
    /// The number of a directory. The directory stays while anybody has a copy.
    using lease = std::shared_ptr<const std::uint64_t>;

public:
    static constexpr lane copying_lane = lane::large;

    checkpoints(applied_machine<Member, Runtime>& machine, Runtime& rt, FileSystem& fs, const std::string& of_node)
        : machine_(machine), rt_(rt), store_(fs, of_node) {}

    const std::string& path() const noexcept { return store_.path(); }
    void stop() noexcept { alive_.end(); }

    /// Opens the machine in its directory, which is created if there is none.
    void open(unique_function<void(const storage_error&, const bookmark&)> done) {
        struct opened {
            storage_error failure;
            bookmark stored{};
            lease current{};
            std::uint64_t highest = 0;
        };
        auto job = [store = store_](machine_state& state) -> opened {
            const auto found = store.open();
            if (!found) return {{found.error(), found.error().message()}};
            lease current = std::make_shared<const std::uint64_t>(found->current);
            storage_error failure = state.open(store.path_of(*current), current);
            return {std::move(failure), state.stored(), std::move(current), found->highest};
        };
        machine_.create(std::move(job), [this, then = std::move(done)](const opened& o) {
            leases_.push_back(o.current);
            next_number_ = o.highest + 1;
            then(o.failure, o.stored);
        });
    }

    /// Commits durably, and copies that state if `copies`. A failed commit stops the node instead of calling `done`.
    void make(bool copies, unique_function<void(made_checkpoint)> done) {
        const lease number = copies ? new_lease() : nullptr;
        *waits_ = true;
        auto begin = [store = store_, number, waits = waits_](const machine_state& state) {
            *waits = false;
            return number ? begin_copy(store, *number, state) : begun_copy{};
        };
        auto begun = [this, number, then = std::move(done)](log_position at, begun_copy copy) mutable {
            if (number && !copy.failure.code) finish_copy(at, number, std::move(copy.rest), std::move(then));
            else then({at, nullptr, std::move(copy.failure)});
        };
        machine_.commit(/*durable=*/true, std::move(begin), std::move(begun));
    }

    /// Whether a make() has not got past its commit.
    bool waits_for_machine() const noexcept { return *waits_; }

    /// Returns a job for `copying_lane`. It leaves the state closed: machine_state::reopen() puts it in its place.
    unique_function<storage_error(machine_state&, byte_source&)> unpacking(log_position at) {
        return [store = store_, number = new_lease(), at](machine_state& state, byte_source& from) -> storage_error {
            const std::string path = store.path_of_new(*number);
            storage_error failure = run_guarded([&] { check(unpack_checkpoint(store, path, from), path); });
            if (!failure.code) failure = open_copy(state, path, number, at);
            if (failure.code) return failure;
            state.close([store, number] {
                check(store.adopt(*number), store.path_of(*number));
                return store.path_of(*number);
            });
            return {};
        };
    }

    /// Removes the directories that nothing uses. Precondition: open() has succeeded.
    void turn() {
        const bool has_unused = std::erase_if(leases_, [](const auto& known) { return known.expired(); }) != 0;
        if (std::exchange(has_swept_, true) && !has_unused) return;
        std::set<std::uint64_t> in_use;
        for (const auto& known : leases_)
            if (const lease number = known.lock()) in_use.insert(*number);
        auto job = [store = store_, in_use, end = next_number_, stop = machine_.stopping()] {
            store.sweep(in_use, end, *stop);
        };
        rt_.offload(copying_lane, std::move(job), [] {});
    }

private:
    struct begun_copy {
        checkpoint_rest rest{};
        storage_error failure{};
    };

    /// Throws, for run_guarded().
    static void check(const auto& done, const std::string& path) {
        if (!done) throw std::runtime_error(path + ": " + done.error().message());
    }

    static storage_error open_copy(machine_state& state, const std::string& path, const lease& number,
                                   log_position at) {
        if (storage_error failure = state.open(path, number); failure.code) return failure;
        if (state.position() != at) return {errc::machine_failed, "checkpoint() has not copied the last commit"};
        return {};
    }

    lease new_lease() {
        lease number = std::make_shared<const std::uint64_t>(next_number_++);
        leases_.push_back(number);
        return number;
    }

    /// A copy that filled the disk would stop this node, and then the next leader.
    static begun_copy begin_copy(const store_type& store, std::uint64_t number, const machine_state& state) {
        begun_copy copy;
        copy.failure = run_guarded([&] {
            const std::string path = store.path_of_new(number);
            auto own = store.fs().open_directory(state.directory());
            if (const auto items = own ? store.list(*own) : own.error())  // the machine may remove a file meanwhile
                check(store.check_room(bytes_of(*items)), path);
            check(storage::make_directories(store.fs(), path), path);
            copy.rest = state.checkpoint(path);
        });
        return copy;
    }

    void finish_copy(log_position at, const lease& number, checkpoint_rest rest,
                     unique_function<void(made_checkpoint)> done) {
        auto job = [files = std::make_shared<reader_type>(store_, number), path = store_.path_of_new(*number), at,
                    number, trial = machine_.fresh_state(), finish = std::move(rest),
                    stop = machine_.stopping()]() mutable -> made_checkpoint {
            storage_error failure = run_guarded([&] {
                if (finish) finish(*stop);
                if (*stop) throw broken_pipe{errc::halted};
            });
            finish = {};  // it may still have the files open
            if (!failure.code) failure = open_copy(*trial, path, number, at);
            trial.reset();
            if (!failure.code) failure = run_guarded([&] { check(files->open(path), path); });
            return {at, failure.code ? nullptr : files, std::move(failure)};
        };
        offload(rt_, copying_lane, std::move(job), alive_.guard(std::move(done)));
    }

    applied_machine<Member, Runtime>& machine_;
    Runtime& rt_;
    store_type store_;
    std::deque<std::weak_ptr<const std::uint64_t>> leases_;
    std::uint64_t next_number_ = 1;
    std::shared_ptr<std::atomic<bool>> waits_ = std::make_shared<std::atomic<bool>>(false);
    bool has_swept_ = false;
    lifetime alive_;
};

}  // namespace lockstep
