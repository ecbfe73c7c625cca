// Appends chunks to packs, seals a full pack by writing its index, and removes old packs. Blocking: runs on the chunks
// lane, one call at a time. Must not be used again after a fatal error.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/storage/chunk_catalog.hpp>
#include <lockstep/storage/pack_reader.hpp>
#include <lockstep/storage/reserve.hpp>

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::storage {

/// The result of writing chunks.
struct chunks_written {
    std::vector<placed_chunk> durable;
    std::vector<pack_size> packs;     ///< packs that grew
    storage_error error;              ///< set if some chunks could not be made durable
    bool final = false;               ///< fatal: the state of the disk is unknown, and nothing more may be written
    std::optional<disk_room> room{};  ///< set if the free space was measured
};

template <file_system FileSystem>
class pack_writer {
public:
    using directory = typename FileSystem::directory;
    using file = typename FileSystem::file;

    /// `path` is the directory's name in error messages. `next` is greater than the numbers of all packs.
    /// `active` describes an existing pack to append to, if any. That pack must be fsynced, and its size must
    /// be `active->pack_bytes`.
    pack_writer(FileSystem& fs, directory dir, std::string path, std::uint64_t pack_bytes, std::uint64_t salt,
                std::uint32_t next, std::optional<pack_format::pack_index> active)
        : fs_(fs), dir_(std::move(dir)), path_(std::move(path)), pack_bytes_max_(pack_bytes), salt_(salt), next_(next),
          sealing_(std::move(active)) {}

    directory& dir() noexcept { return dir_; }

    /// Seals packs at this size from now on, unless the constructor's size is smaller.
    void limit_packs(std::uint64_t bytes) noexcept { pack_bytes_ = std::min(bytes, pack_bytes_max_); }
    /// Lets the writes up to the next take() draw on `from` if the disk is full.
    void draw_on(reserve<FileSystem>& from) noexcept { reserve_ = &from; }

    /// Adds a chunk to the next write. Returns false after an error, which take() reports. Chunks that are not durable
    /// yet are then discarded.
    bool add(const content_hash& hash, byte_view data) {
        return !failed() && (make_room(pack_format::record_size(data.size())) && append(hash, data));
    }

    /// Makes the added chunks durable, and returns the results since the last call.
    chunks_written take() {
        if (!failed()) commit();
        if (failed() && !written_.final) discard_unsynced();
        reserve_ = nullptr;
        buffer_ = byte_buffer();  // a process may have a thousand idle stores
        return std::exchange(written_, {});
    }

    /// Seals the pack that is appended to, if any. Precondition: take() has followed the last add().
    chunks_written seal_open_pack() {
        if (sealing_) seal();
        return std::exchange(written_, {});
    }

    /// Removes a pack and its index durably.
    chunks_written remove(std::uint32_t pack) {
        chunks_written result;
        for (const auto& name : {pack_format::index_name(pack), pack_format::pack_name(pack)}) {
            auto removed = fs_.remove_file(dir_, name);
            if (!removed && removed.error() != errc::not_found) {
                result.error = failure(removed.error(), name, "cannot remove");
                return result;
            }
        }
        if (auto synced = fs_.sync_directory(dir_); !synced) {
            result.error = {synced.error(), "cannot sync " + path_};
            result.final = true;
        }
        return result;
    }

    /// Writes the index of a pack whose data are durable. If the disk is full, the index is left out, and the next
    /// start reads the whole pack.
    storage_error write_index(const pack_format::pack_index& index) {
        const std::string name = pack_format::index_name(index.pack.number);
        if (auto removed = fs_.remove_file(dir_, name); !removed && removed.error() != errc::not_found) {
            return is_temporary(removed.error()) ? storage_error{} : failure(removed.error(), name, "cannot remove");
        }
        auto made = fs_.open_file(dir_, name, open_mode::create_new, 0600);
        if (!made) return is_temporary(made.error()) ? storage_error{} : failure(made.error(), name, "cannot create");
        if (auto written = fs_.write_at(*made, 0, pack_format::encode_index(index)); !written) {
            if (!is_temporary(written.error())) return failure(written.error(), name, "cannot write");
            auto removed = fs_.remove_file(dir_, name);
            return removed ? storage_error{} : failure(removed.error(), name, "cannot remove");
        }
        if (auto synced = fs_.sync_file(*made); !synced) return failure(synced.error(), name, "cannot sync");
        if (auto synced = fs_.sync_directory(dir_); !synced) return {synced.error(), "cannot sync " + path_};
        return {};
    }

    /// Whether the error may go away: the disk is full, or too many files are open. Durable data is not affected.
    static bool is_temporary(const error_code& code) noexcept {
        return code == errc::no_space || code == errc::too_many_open_files;
    }

private:
    static constexpr std::size_t buffer_max = std::size_t{1} << 20;

    bool failed() const noexcept { return bool(written_.error.code); }
    std::uint64_t end() const noexcept { return offset_ + buffer_.size(); }

    template <class Write>
    auto drawing(Write write) {
        return write_drawing(write, [this] {
            const bool drew = reserve_ != nullptr && reserve_->draw();
            sometimes(probe::chunks_drew_on_reserve, drew);
            return drew;
        });
    }

    storage_error failure(const error_code& code, const std::string& name, const char* what) const {
        return {code, path_ + "/" + name + ": " + what};
    }
    bool fail(storage_error error, bool final) {
        written_.error = std::move(error);
        written_.final = final;
        // Callers that see "no space" wait for free space. That would not help after a fatal error, so report an I/O
        // error instead.
        if (final && is_temporary(written_.error.code)) written_.error.code = make_error_code(errc::io_error);
        return false;
    }
    bool fail(const error_code& code, const char* what) {
        return fail(failure(code, pack_format::pack_name(sealing_->pack.number), what), !is_temporary(code));
    }

    bool make_room(std::uint64_t record) {
        if (sealing_) {
            if (!open_active()) return false;
            const bool fits = end() + record <= pack_bytes_ || end() == pack_format::header_size;
            if (fits && sealing_->entries.size() + unsynced_.size() < pack_format::pack_chunks_max) return true;
            if (!commit() || !seal()) return false;
        }
        return create();
    }

    bool append(const content_hash& hash, byte_view data) {
        const auto at = static_cast<std::uint32_t>(end());
        // Growing step by step would copy a large write once more.
        if (buffer_.size() >= buffer_max / 16) buffer_.reserve(buffer_max + buffer_max / 2);
        pack_format::append_record(buffer_, at, seed_, synced_, hash, data);
        unsynced_.push_back({hash, at, static_cast<std::uint32_t>(data.size())});
        return buffer_.size() < buffer_max || flush();
    }

    /// Opens the pack that the previous process was appending to, unless a pack is open already.
    bool open_active() {
        if (file_) return true;
        auto opened = fs_.open_file(dir_, pack_format::pack_name(sealing_->pack.number), open_mode::read_write, 0);
        if (!opened) return fail(opened.error(), "cannot open");
        begin(std::move(*opened), sealing_->pack_bytes);
        return true;
    }

    void begin(file f, std::uint64_t offset) {
        file_.emplace(std::move(f));
        offset_ = synced_ = offset;
        seed_ = pack_format::pack_seed(sealing_->pack);
    }

    /// Creates a pack. Its header and name are durable before any record is written, so a pack without a header
    /// never had records.
    bool create() {
        const pack_format::pack_header header{next_++, salt_};
        const std::string name = pack_format::pack_name(header.number);
        auto made = drawing([&] { return fs_.open_file(dir_, name, open_mode::create_new, 0600); });
        if (!made) return fail(failure(made.error(), name, "cannot create"), !is_temporary(made.error()));
        if (auto written = drawing([&] { return fs_.write_at(*made, 0, pack_format::encode_header(header)); });
            !written) {
            (void)fs_.remove_file(dir_, name);
            return fail(failure(written.error(), name, "cannot write"), !is_temporary(written.error()));
        }
        if (auto synced = fs_.sync_file(*made); !synced) {
            return fail(failure(synced.error(), name, "cannot sync"), /*final=*/true);
        }
        if (auto synced = fs_.sync_directory(dir_); !synced) {
            return fail({synced.error(), "cannot sync " + path_}, /*final=*/true);
        }
        sealing_.emplace();
        sealing_->pack = header;
        sealing_->pack_bytes = pack_format::header_size;
        written_.packs.push_back({static_cast<std::uint32_t>(header.number), pack_format::header_size});
        begin(std::move(*made), pack_format::header_size);
        return true;
    }

    bool flush() {
        if (buffer_.empty()) return true;
        if (auto written = drawing([this] { return fs_.write_at(*file_, offset_, buffer_); }); !written) {
            return fail(written.error(), "cannot write");
        }
        offset_ += buffer_.size();
        buffer_.clear();
        return true;
    }

    bool commit() {
        if (unsynced_.empty()) return true;
        if (!flush()) return false;
        if (auto synced = fs_.sync_data(*file_); !synced) {
            return fail(failure(synced.error(), pack_format::pack_name(sealing_->pack.number), "cannot sync"),
                        /*final=*/true);
        }
        synced_ = offset_;
        sealing_->pack_bytes = synced_;
        const auto pack = static_cast<std::uint32_t>(sealing_->pack.number);
        for (const pack_entry& entry : unsynced_) {
            sealing_->entries.push_back(entry);
            written_.durable.push_back({entry.hash, {pack, entry.offset, entry.length}});
        }
        unsynced_.clear();
        written_.packs.push_back({pack, synced_});
        return true;
    }

    /// Precondition: commit() has succeeded, because an index may only contain durable records.
    bool seal() {
        if (auto error = write_index(*sealing_); error.code) return fail(std::move(error), /*final=*/true);
        file_.reset();
        sealing_.reset();
        return true;
    }

    /// Truncates the pack to its fsynced part. The next chunks are written there.
    void discard_unsynced() {
        buffer_.clear();
        unsynced_.clear();
        if (!file_) return;
        offset_ = synced_;
        auto cut = fs_.resize(*file_, synced_);
        if (!cut)
            fail(failure(cut.error(), pack_format::pack_name(sealing_->pack.number), "cannot truncate"),
                 /*final=*/true);
    }

    FileSystem& fs_;
    directory dir_;
    std::string path_;
    std::uint64_t pack_bytes_max_;
    std::uint64_t pack_bytes_ = pack_bytes_max_;
    reserve<FileSystem>* reserve_ = nullptr;
    std::uint64_t salt_;
    std::uint32_t next_;
    /// Contents of the pack that is appended to; empty if the next chunk needs a new pack.
    std::optional<pack_format::pack_index> sealing_;
    std::optional<file> file_;
    std::uint64_t seed_ = 0;
    std::uint64_t offset_ = 0;  ///< offset in the pack at which `buffer_` will be written
    std::uint64_t synced_ = 0;
    byte_buffer buffer_;
    std::vector<pack_entry> unsynced_;
    chunks_written written_;
};

}  // namespace lockstep::storage
