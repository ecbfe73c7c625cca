// Connects the reader of users' large files (large_file_reader.hpp) and the builder of committed ones
// (large_file_builder.hpp) to the rest of the node. Both work piece by piece, in parallel with everything else.
#pragma once

#include <lockstep/mirror/large/large_file_builder.hpp>
#include <lockstep/mirror/large/large_file_reader.hpp>

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// Each callback is documented in large_file_reader_callbacks or large_file_builder_callbacks.
struct large_files_callbacks {
    decltype(large_file_reader_callbacks::is_change) is_change;
    decltype(large_file_reader_callbacks::found) found;
    decltype(large_file_reader_callbacks::scan_again) scan_again;
    decltype(large_file_reader_callbacks::has_room) has_room;
    decltype(large_file_builder_callbacks::built) built;
    decltype(large_file_builder_callbacks::sync_failed) sync_failed;
    unique_function<void()> progress;
};

/// `Exchange` is a content_exchange. Runs on the event loop of `rt`.
template <runtime Runtime, file_system FileSystem, class Exchange>
class large_files {
public:
    /// `nonce` must be unique for each run of a node.
    large_files(Runtime& rt, FileSystem& fs, Exchange& exchange, sync::root_location root, large_files_options options,
                std::uint64_t nonce, large_files_callbacks callbacks)
        : progress_(std::move(callbacks.progress)),
          reader_(rt, fs, exchange, root, options,
                  {std::move(callbacks.is_change), std::move(callbacks.found), std::move(callbacks.scan_again),
                   [this] { progress_(); }, std::move(callbacks.has_room)}),
          builder_(
              rt, fs, exchange, std::move(root), {options.piece_bytes, options.at_once, options.cuts, nonce},
              {std::move(callbacks.built),
               [this](const content_hash& hash, std::uint64_t checksum) { reader_.remember_checksum(hash, checksum); },
               std::move(callbacks.sync_failed), [this] { progress_(); }}) {}
    large_files(const large_files&) = delete;
    large_files& operator=(const large_files&) = delete;

    // --- users' files: see large_file_reader ---

    void read(sync::finding found, std::uint64_t generation, std::optional<sync::local_record> known,
              std::string staged = {}) {
        reader_.read(std::move(found), generation, std::move(known), std::move(staged));
    }
    void resume() { reader_.resume(); }
    void damaged() { reader_.damaged(); }
    bool is_read(entry_id entry) const { return reader_.is_read(entry); }
    template <class F>
    bool any_read(F f) const {
        return reader_.any_read(std::move(f));
    }
    bool any_read_in(const std::string& directory) const { return reader_.any_read_in(directory); }
    std::optional<std::uint64_t> oldest_generation() const { return reader_.oldest_generation(); }
    void add_roots(std::vector<content_hash>& chunks) const { reader_.add_roots(chunks); }

    // --- committed files: see large_file_builder ---

    void begin_drafts() { builder_.begin_drafts(); }
    std::optional<std::string> take(const wanted_large_file& wanted) { return builder_.take(wanted); }
    void forget(entry_id entry) { builder_.forget(entry); }
    bool is_building() const noexcept { return !builder_.idle(); }

    // --- both ---

    bool idle() const noexcept { return reader_.idle() && builder_.idle(); }
    void fill(mirror_status& status) const {
        reader_.fill(status);
        builder_.fill(status);
    }

private:
    unique_function<void()> progress_;
    large_file_reader<Runtime, FileSystem, Exchange> reader_;
    large_file_builder<Runtime, FileSystem, Exchange> builder_;
};

}  // namespace lockstep
