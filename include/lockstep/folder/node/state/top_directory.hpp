// Reads and sets the mode of the top directory, and keeps the node's record of it in `.lockstep/top`. Blocking.
// Format: docs/internals/formats/journal.md.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/checksum.hpp>
#include <lockstep/folder/mirror/local/local_accounts.hpp>
#include <lockstep/folder/mirror/local/stored_modes.hpp>
#include <lockstep/folder/tree/top_mode.hpp>

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

namespace lockstep::detail {

/// What the top directory has now.
struct top_status {
    folder::top_mode mode{};
    bool has_chosen_accounts = false;  ///< another group than the node's, or an ACL
    bool stores_modes = true;
};

/// What the node knows of its top directory, as a local record does for an entry.
struct top_record {
    folder::top_mode seen{};                ///< only a difference from it is a user's change
    std::uint64_t followed = 0;             ///< the number of the last top_version that was dealt with; 0: none
    std::optional<std::uint32_t> wanted{};  ///< the mode that the node is about to set
    bool follows_offers = true;             ///< false if the top is older than its record, as after an upgrade
    friend bool operator==(const top_record&, const top_record&) = default;
};

inline constexpr std::string_view top_record_name = "top";
inline constexpr std::uint8_t top_record_version = 1;

inline byte_buffer encode_top_record(const top_record& record) {
    byte_buffer bytes;
    append_le(bytes, top_record_version);
    append_le(bytes, static_cast<std::uint8_t>((record.wanted ? 1 : 0) | (record.follows_offers ? 2 : 0)));
    for (const std::uint32_t mode : {record.seen.safe, record.seen.whole, record.wanted.value_or(0)})
        append_le(bytes, mode);
    append_le(bytes, record.followed);
    append_le(bytes, checksum(bytes));
    return bytes;
}

/// Nothing for bytes that encode_top_record() has not written.
inline std::optional<top_record> decode_top_record(const byte_buffer& bytes) {
    byte_reader from{byte_view(bytes)};
    (void)from.number<std::uint8_t>();
    const auto flags = from.number<std::uint8_t>();
    top_record record;
    record.follows_offers = (flags & 2) != 0;
    record.seen = {from.number<std::uint32_t>(), from.number<std::uint32_t>()};
    if (const auto wanted = from.number<std::uint32_t>(); (flags & 1) != 0) record.wanted = wanted;
    record.followed = from.number<std::uint64_t>();
    return encode_top_record(record) == bytes ? std::optional(record) : std::nullopt;
}

/// Lifetime: `fs` must outlive this object and its copies.
template <file_system FileSystem>
    requires stores_metadata<FileSystem> && tells_modeless<FileSystem>
class top_directory {
public:
    top_directory(FileSystem& fs, sync::root_location root) : fs_(&fs), root_(std::move(root)) {}

    result<top_status> status() const {
        auto opened = sync::open_root(*fs_, root_);
        if (!opened) return opened.error();
        const auto stores =
            fs_->may_lack_modes(opened->root) ? sync::detail::stores_modes(*fs_, *opened, "") : result<bool>(true);
        if (!stores) return stores.error();
        auto top = fs_->open_entry(opened->root, "");
        if (!top) return top.error();
        const auto now = fs_->status(*top);
        const auto accounts = fs_->read_metadata(*top, owner_part | acls_part);
        if (!now || !accounts) return now ? accounts.error() : now.error();
        // Whatever lies above the top, other machines have something else there. So the top inherits nothing.
        const sync::detail::usual_accounts usual{fs_->own_accounts().group};
        const std::uint32_t whole = now->mode & folder::top_mode_bits;
        return top_status{{whole & ~sync::detail::local_bits_of(whole, *accounts, usual), whole},
                          accounts->owner->group != usual.group || !accounts->acls->access.empty(),
                          *stores};
    }

    /// Does nothing if the top no longer has the mode `from`, since a user has just changed it then.
    result<> change_mode(std::uint32_t from, std::uint32_t to) const {
        auto opened = sync::open_root(*fs_, root_);
        if (!opened) return opened.error();
        const auto before = fs_->status(opened->root);
        if (!before) return before.error();
        if ((before->mode & folder::top_mode_bits) != from) return {};
        LOCKSTEP_TRY(fs_->set_mode(opened->root, (before->mode & ~folder::top_mode_bits) | to));
        const auto after = fs_->status(opened->root);
        if (!after) return after.error();
        if (after->mode == before->mode) return make_error_code(errc::rights_refused);
        return fs_->sync_directory(opened->root);
    }

    /// Nothing if the file is missing or damaged.
    result<std::optional<top_record>> read_record() const {
        constexpr std::size_t bytes_max = 64;
        auto opened = sync::open_root(*fs_, root_);
        if (!opened) return opened.error();
        const auto bytes = sync::read_small_file(*fs_, opened->control, top_record_name, bytes_max);
        if (is_transient(bytes.error())) return bytes.error();
        return bytes ? decode_top_record(*bytes) : std::nullopt;
    }

    /// The mode is made durable first. After a power failure, the old one would look like a user's change.
    result<> write_record(const top_record& record) const {
        auto opened = sync::open_root(*fs_, root_);
        if (!opened) return opened.error();
        LOCKSTEP_TRY(fs_->sync_directory(opened->root));
        const byte_buffer bytes = encode_top_record(record);
        return sync::write_small_file(*fs_, opened->control, top_record_name, as_text(byte_view(bytes)));
    }

private:
    FileSystem* fs_;
    sync::root_location root_;
};

}  // namespace lockstep::detail
