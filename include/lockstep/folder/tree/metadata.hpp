// The metadata of an entry as a shared value: which values are valid, how edits change them, and their encoding. Pure.
// Format: docs/internals/formats/commands.md.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/config.hpp>
#include <lockstep/base/file_metadata.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/base/shared_record.hpp>

#include <array>

namespace lockstep::folder {

inline constexpr std::size_t account_name_bytes_max = 255;
inline constexpr std::size_t acls_bytes_max = 32 << 10;  ///< both ACLs of an entry, as they are encoded
inline constexpr std::size_t metadata_bytes_max = xattrs_bytes_max + acls_bytes_max + 1024;

/// One pointer to an immutable value. It is false if all parts are unknown, and can be dereferenced even then.
class shared_metadata {
public:
    shared_metadata() = default;
    shared_metadata(file_metadata value) : value_(value.known() != 0 ? make_record(std::move(value)) : nullptr) {}

    explicit operator bool() const noexcept { return value_ != nullptr; }
    const file_metadata& operator*() const noexcept {
        static const file_metadata unknown;
        return value_ ? static_cast<const file_metadata&>(*value_) : unknown;
    }
    const file_metadata* operator->() const noexcept { return &**this; }
    friend bool operator==(const shared_metadata& a, const shared_metadata& b) {
        return a.value_ == b.value_ || *a == *b;
    }

private:
    shared_record<file_metadata> value_;
};

/// Lets equal values share their memory. A few are enough, since files come in long runs of one owner.
class recent_metadata {
public:
    LOCKSTEP_DECL shared_metadata share(const shared_metadata& value);

private:
    std::array<shared_metadata, 6> values_;  ///< the last used comes first
};

/// The parts that a node sends and applies.
struct metadata_scope {
    owner_matching owners = owner_matching::off;
    bool xattrs = false;
    node_id self{};  ///< the sender of this node's bare numbers

    bool has_owners() const noexcept { return owners != owner_matching::off; }
    metadata_parts parts() const noexcept {
        return (has_owners() ? owner_part | acls_part : 0) | (xattrs ? xattrs_part : 0);
    }
    bool empty() const noexcept { return parts() == 0; }
    /// The parts that such a node must set on a file that has `present`, so that it has `wanted`.
    LOCKSTEP_DECL metadata_parts outdated(const shared_metadata& present, const shared_metadata& wanted) const;
};

/// Which parts of a command's metadata replace those of an existing entry.
struct metadata_changes {
    metadata_parts sets = 0;
    metadata_parts offers = 0;          ///< only if the entry's part is unknown
    std::vector<std::string> xattrs{};  ///< single attributes; one that the command's metadata lacks is removed

    bool empty() const noexcept { return sets == 0 && offers == 0 && xattrs.empty(); }
    friend bool operator==(const metadata_changes&, const metadata_changes&) = default;
};

/// The metadata of an entry after an edit. `mode` is the entry's new mode: other bits for the group also set the mask
/// of the ACL, as in chmod. An attribute that would exceed xattrs_bytes_max stays as it was.
LOCKSTEP_DECL shared_metadata edited(const shared_metadata& old, std::uint32_t mode,
                                     const metadata_changes& changes = {}, const file_metadata& from = {});

/// Whether a directory may have this value. See also may_have() in entry.hpp.
LOCKSTEP_DECL bool well_formed(const file_metadata& value) noexcept;
LOCKSTEP_DECL bool well_formed(const metadata_changes& changes, const file_metadata& from) noexcept;

LOCKSTEP_DECL void append_metadata(byte_buffer& to, const file_metadata& value);
/// Fails `from` for bytes that append_metadata() cannot have written. The value need not be well formed.
LOCKSTEP_DECL file_metadata read_metadata(byte_reader& from);

inline byte_buffer encode_metadata(const file_metadata& value) {
    byte_buffer bytes;
    append_metadata(bytes, value);
    return bytes;
}

/// An account that `sender` sends without a name. Only there does the number mean somebody, so only that node may add the
/// name later. The sender takes the place of the name, as in "1005:3", because nodes of 0.6 must be able to store it.
inline system_account bare_number(std::uint32_t number, node_id sender) {
    return {number, std::to_string(number) + ":" + std::to_string(sender.value)};
}
/// False for a bare number, with or without its sender. No name has a colon, since that separates the fields of `passwd`.
inline bool has_name(const system_account& a) noexcept { return !a.name.empty() && !a.name.contains(':'); }
/// Compares the names, since the numbers may be those of two machines. Of bare numbers, the senders do not count.
inline bool is_same_account(const system_account& a, const system_account& b) noexcept {
    return has_name(a) || has_name(b) ? a.name == b.name : a.number == b.number;
}

inline std::string account_text(const system_account& a) { return has_name(a) ? a.name : std::to_string(a.number); }
/// Such as "alice:staff".
inline std::string owner_text(const file_owner& o) { return account_text(o.user) + ":" + account_text(o.group); }

}  // namespace lockstep::folder

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/tree/impl/metadata.ipp>
#include <lockstep/folder/tree/impl/metadata_format.ipp>
#endif
