// The disk work for a twin (twins.hpp). Users had the file in their hands, so none of its bytes is trusted unread.
// Blocking: each call is one job on a lane.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/large/file_builder.hpp>

#include <optional>
#include <span>
#include <string>
#include <vector>

namespace lockstep::sync {

struct twin_file {
    std::string volume;
    std::string name;  ///< in staging
    std::uint64_t size = 0;
    std::optional<std::uint64_t> checksum{};  ///< the sparse_checksum; without it, each chunk is hashed
    /// All chunks but the last, whose end an append moves.
    std::vector<content::chunk_ref> chunks{};

    bool begins(std::span<const content::chunk_ref> longer) const {
        return !chunks.empty() && chunks.size() < longer.size() &&
               std::ranges::equal(chunks, longer.first(chunks.size()));
    }
};

/// Makes a twin of the file `old_name` in staging. Returns the free bytes of its disk.
template <file_system FileSystem>
result<std::uint64_t> make_twin(FileSystem& fs, typename FileSystem::directory& staging, const std::string& old_name,
                                const std::string& name) {
    LOCKSTEP_TRY(fs.rename(staging, old_name, staging, name, to_staged_name));
    // The old name promises the old content, so it must not come back after a power failure.
    LOCKSTEP_TRY(fs.sync_directory(staging));
    auto file = fs.open_file(staging, name, open_mode::read, 0);
    if (!file) return file.error();
    const auto status = fs.status(*file);
    if (!status || status->links != 1) return make_error_code(errc::busy);
    LOCKSTEP_TRY(with_defaults(fs).is_open_elsewhere(*file));
    LOCKSTEP_TRY(fs.set_mode(*file, 0600));  // it may be read-only, or setuid
    return fs.available_bytes(staging);
}

/// Lets a builder with the twin's name keep the twin's chunks.
class twin_check {
public:
    explicit twin_check(twin_file twin) : twin_(std::move(twin)) {}

    /// Reads about `piece_bytes`. At the end, returns how many chunks the builder has; with 0 it makes a new file.
    template <file_system FileSystem>
    std::optional<std::size_t> next(file_builder<FileSystem>& builder, std::size_t piece_bytes) {
        bool is_usable = kept_ != 0 || (builder.resume() && builder.is_unshared());
        const std::uint64_t end = builder.bytes() + piece_bytes;
        for (; is_usable && kept_ < twin_.chunks.size(); ++kept_) {
            if (builder.bytes() > end) return std::nullopt;
            const content::chunk_ref& chunk = twin_.chunks[kept_];
            is_usable = twin_.checksum ? builder.keep_unchecked(chunk.bytes) : builder.keep_if(chunk);
        }
        if (is_usable && (!twin_.checksum || builder.had_content(twin_.size, *twin_.checksum))) return kept_;
        builder.start_anew();
        return 0;
    }

private:
    twin_file twin_;
    std::size_t kept_ = 0;
};

}  // namespace lockstep::sync
