// Opens, commits and copies the user's machine on disk. Checks that an opening finds the bookmark of a commit that it
// may find, and the state of exactly that commit. Reports through same_machine, since a failure is the user's.
#pragma once

#include <sim/user_machine/same_machine.hpp>
#include <sim/user_machine/store/directory_machine.hpp>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

struct store_commit {
    shared_bytes bookmark{};
    std::size_t commands = 0;  ///< of the history
};

/// The files of a checkpoint. The default is a new machine.
struct store_image {
    byte_buffer files{};
    store_commit of{};
};

struct store_files {
    explicit store_files(const store_image& image) : directory(image.files), commits{image.of} {}

    real_directory directory;
    std::vector<store_commit> commits;  ///< those that an opening may find: the last durable one, and all later ones
};

/// After a failure of the run, its functions do nothing.
class same_store {
public:
    explicit same_store(same_machine& same) : same_(same) {}

    /// The copy has no machine if the run has failed. Precondition: no machine has `files` open.
    machine_copy open(std::string name, const machine_kind& kind, const std::shared_ptr<store_files>& files,
                      const store_origin& origin) {
        machine_copy copy{std::move(name), same_.is_older(kind)};
        copy.origin = &origin;
        copy.files = files;
        shared_bytes bookmark;
        const auto thrown = same_.attempt([&] {
            copy.machine = kind.open(files->directory.path());
            bookmark = copy.machine->bookmark();
        });
        const std::string opens = copy.name + " opens its directory " + origin.when;
        const auto found = std::ranges::find(files->commits, bookmark, &store_commit::bookmark);
        if (thrown) {
            same_.accuse("open throws", opens + ", and throws: " + *thrown, origin.cause);
        } else if (found == files->commits.end()) {
            same_.accuse("bookmark", opens + ", and bookmark() returns that of another commit, or of none",
                         origin.cause);
        } else if (copy.machine) {
            copy.commands = found->commands;
            copy.loaded_after = found->commands;
            files->commits.erase(found + 1, files->commits.end());
            same_.check_invariants(copy, "at the bookmark of ");
        }
        return copy;
    }

    void commit(machine_copy& copy, const shared_bytes& bookmark, bool durable) {
        if (const auto thrown = same_.attempt([&] { copy.machine->commit(bookmark, durable); }))
            return same_.accuse("commit throws", copy.name + " cannot commit: " + *thrown, "commit() throws.");
        if (durable) copy.files->commits.clear();
        copy.files->commits.push_back({bookmark, copy.commands});
    }

    /// Call right after a durable commit. The result finishes the checkpoint, and must not outlive `copy`.
    unique_function<store_image()> checkpoint(const machine_copy& copy) {
        unique_function<byte_buffer()> rest;
        copying(copy, [&] { rest = begin_checkpoint(*copy.machine); });
        return [this, &copy, finish = std::move(rest), of = copy.files->commits.back()] {
            store_image image{{}, of};
            copying(copy, [&] { image.files = finish(); });
            return image;
        };
    }

private:
    void copying(const machine_copy& copy, const unique_function<void()>& step) {
        if (const auto thrown = same_.attempt(step))
            same_.accuse("checkpoint throws", copy.name + " cannot make a checkpoint: " + *thrown,
                         "checkpoint(), or the function that it returns, throws.");
    }

    same_machine& same_;
};

}  // namespace lockstep::sim
