// The files that stand for a user's machine on the simulated disk of a node. They name a store_image by its number, and
// are filled with bytes that follow from it. The node copies and installs them, and faults strike them. The user's own
// files stay outside, because they may hold times or random numbers.
#pragma once

#include <sim/disk/sim_file_system.hpp>

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/storage/make_directories.hpp>

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

namespace lockstep::sim {

/// A function that writes throws std::runtime_error if the simulated disk fails, as the user's machine would.
class stand_in_files {
public:
    stand_in_files(sim_file_system& fs, std::string directory) : fs_(&fs), directory_(std::move(directory)) {}

    /// Returns the number of the image: 0 in a new directory, and nothing if a file is damaged.
    std::optional<std::uint64_t> read(const sim_disk& disk) const {
        const inode_ptr state = disk.find(directory_ + "/state"), rest = disk.find(directory_ + "/more/rest");
        if (has_missed_disk(state) || has_missed_disk(rest)) return std::nullopt;
        if (rest && rest->content != content(0, part::rest)) return std::nullopt;
        if (!state) return rest ? std::nullopt : std::optional(std::uint64_t{0});
        const auto image = byte_reader(state->content).number<std::uint64_t>();
        const bool is_whole = state->content == content(image, part::commit) ||
                              (rest && state->content == content(image, part::checkpoint));
        return is_whole ? std::optional(image) : std::nullopt;
    }

    /// A change that a power failure may lose.
    void touch() const { write("", "journal", byte_buffer(sizeof(std::uint64_t))); }
    void commit(std::uint64_t image) const {
        auto file = write("", "next", content(image, part::commit));
        check(fs_->sync_data(file).error());
        const auto top = checked(fs_->open_directory(directory_));
        check(fs_->rename(top, "next", top, "state", rename_mode::replace).error());
        check(fs_->sync_directory(top).error());
    }
    void begin_checkpoint(std::uint64_t image) const { write("", "state", content(image, part::checkpoint)); }
    /// No later commit writes or syncs this file, as with most pages of a database.
    void finish_checkpoint() const { write("/more", "rest", content(0, part::rest)); }

private:
    enum class part : std::uint8_t { commit, checkpoint, rest };
    static constexpr std::size_t file_bytes = 2 * sector_bytes;

    /// After a failed sync, the bytes last only as long as the page cache keeps them.
    static bool has_missed_disk(const inode_ptr& file) {
        return file && file->durable && *file->durable != file->content;
    }

    static byte_buffer content(std::uint64_t image, part which) {
        random_generator random(mix64(image) + static_cast<std::uint64_t>(which));
        byte_buffer bytes;
        append_le(bytes, image);
        while (bytes.size() < file_bytes) append_le(bytes, random());
        return bytes;
    }

    sim_file_system::file write(const char* below, const char* name, byte_view bytes) const {
        const auto parent = checked(storage::make_directories(*fs_, directory_ + below));
        auto file = checked(fs_->open_file(parent, name, open_mode::create_or_open, 0600));
        check(fs_->write_at(file, 0, bytes).error());
        return file;
    }
    void check(const error_code& error) const {
        if (error) throw std::runtime_error(directory_ + ": " + error.message());
    }
    template <class Handle>
    Handle checked(result<Handle> opened) const {
        check(opened.error());
        return std::move(*opened);
    }

    sim_file_system* fs_;
    std::string directory_;
};

}  // namespace lockstep::sim
