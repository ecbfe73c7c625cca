// Puts one copy of the user's machine on disk through all that a node may do to it, without a cluster. Each trial has
// one suspect, so its failure names the cause.
#pragma once

#include <sim/user_machine/lone_history.hpp>
#include <sim/user_machine/store/doomed_process.hpp>
#include <sim/user_machine/store/same_store.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

namespace lockstep::sim {

/// Precondition: the history of `same` is empty. Use an object for one run.
class lone_store_run {
public:
    lone_store_run(world& w, const machine_subject& subject, same_machine& same)
        : world_(w), subject_(subject), same_(same), stores_(same), history_(w, subject, same),
          random_(w.fork("trials of a store")) {
        same.leave_cluster();
    }

    void run() {
        go_on_in(std::make_shared<store_files>(store_image()), causes::new_directory);
        for (std::size_t round = 0; round < rounds && !world_.failed(); ++round) {
            stop();
            crash();
            finish_checkpoint_late();
            if (round < rounds_with_kills) kill_in_commit(round % 2 == 0 ? large_bookmark_bytes : 0);
        }
    }

private:
    static constexpr std::size_t rounds = 8, rounds_with_kills = 4;
    static constexpr std::uint64_t batch_min = 8, batch_max = 24;  ///< commands
    /// Larger than the other files of a young store, so that only the write of the bookmark exceeds some limit.
    static constexpr std::size_t large_bookmark_bytes = 128 << 10;
    static constexpr std::uint64_t step_bytes_min = 16, file_bytes_max = 64 << 20;

    void stop() {
        commit_batch(/*durable=*/true);
        go_on_in(copy_.files, causes::after_stop);
        apply_batch();
    }
    void crash() {
        commit_batch(/*durable=*/false);
        apply_batch();
        go_on_in(copy_.files, causes::after_crash);
    }
    void finish_checkpoint_late() {
        commit_batch(/*durable=*/true);
        auto rest = stores_.checkpoint(copy_);
        commit_batch(/*durable=*/false);
        apply_batch();
        const store_image image = std::exchange(rest, {})();
        go_on_in(std::make_shared<store_files>(image), causes::from_late_checkpoint);
    }

    /// Repeats one commit under growing limits until it fits, and then finds the largest limit that kills it.
    void kill_in_commit(std::size_t padding) {
        commit_batch(/*durable=*/true);
        const store_image before = stores_.checkpoint(copy_)();
        apply_batch();
        const store_commit doomed{new_bookmark(padding), copy_.commands};
        apply_batch();  // an answer may show the damage only later
        std::uint64_t deadly = 0, enough = file_bytes_max;
        while (deadly + 1 < enough && !world_.failed()) {
            const std::uint64_t limit = std::min(deadly + deadly / 4 + step_bytes_min, (deadly + enough) / 2);
            copy_.machine.reset();
            const auto files = std::make_shared<store_files>(before);
            (dies_in(doomed, *files, limit) ? deadly : enough) = limit;
            files->commits.push_back(doomed);
            go_on_in(files, causes::after_kill_in_commit);
        }
    }
    bool dies_in(const store_commit& doomed, const store_files& files, std::uint64_t limit) const {
        std::unique_ptr<any_machine> machine;
        const auto prepare = [&] {
            machine = subject_.kind.open(files.directory.path());
            byte_sink answers;
            for (std::size_t i = files.commits.back().commands; i < doomed.commands; ++i)
                same_.history()[i].give_to(*machine, answers);
        };
        return dies_at_file_size(limit, prepare, [&] { machine->commit(doomed.bookmark, /*durable=*/true); });
    }

    /// Destroys the machine without a commit, opens `files`, and applies all that follows their bookmark.
    void go_on_in(const std::shared_ptr<store_files>& files, const store_origin& origin) {
        copy_.machine.reset();
        copy_ = stores_.open("a copy of the machine", subject_.kind, files, origin);
        history_.catch_up(copy_);
        same_.compare(copy_);
    }
    void apply_batch() {
        for (std::uint64_t left = random_.between(batch_min, batch_max); left > 0; --left)
            history_.add(same_.draw(random_));
        history_.catch_up(copy_);
    }
    void commit_batch(bool durable) {
        apply_batch();
        stores_.commit(copy_, new_bookmark(0), durable);
    }
    /// Random bytes, since a store may compress.
    shared_bytes new_bookmark(std::size_t padding) {
        byte_buffer bytes;
        while (bytes.size() <= padding) append_le(bytes, random_());
        return shared_bytes(std::move(bytes));
    }

    world& world_;
    const machine_subject& subject_;
    same_machine& same_;
    same_store stores_;
    lone_history history_;
    random_generator random_;
    machine_copy copy_;
};

}  // namespace lockstep::sim
