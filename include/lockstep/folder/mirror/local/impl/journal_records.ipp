// Encodes and decodes the records of the journal.
#pragma once

#include <lockstep/folder/mirror/local/journal_records.hpp>

#include <lockstep/base/byte_reader.hpp>

#include <algorithm>
#include <cstring>
#include <utility>

namespace lockstep::sync {
namespace detail {

inline constexpr std::uint8_t journal_version = 7;
enum class tag : std::uint8_t {
    record = 1,
    erased = 2,
    intent = 3,
    intent_done = 4,
    loosened = 5,
    root = 6,
    taken = 7,
    proposal = 8,
    recorded = 9,
    whole = 10,
    applied = 11
};

inline bool has_accounts(const local_record& r) noexcept { return r.disk.accounts.is_known() || r.local_bits != 0; }

/// The lowest format version that can hold the record.
inline std::uint8_t version_of(const local_record& r) noexcept {
    if (r.suspect || has_accounts(r) || r.users_mode) return 7;
    if (r.fit) return 6;
    if (r.metadata || r.seen) return 5;
    if (r.volume != 0) return is_subvolume(r) ? 4 : 3;
    const bool plain = r.disk.mount == mount_point::unknown && r.held == hold::none && r.listed_ns == 0;
    return plain ? 1 : 2;
}

inline void write(byte_buffer& to, entry_id id) {
    append_le(to, id.session.node.value);
    append_le(to, id.session.number);
    append_le(to, id.sequence);
}
inline entry_id read_entry_id(byte_reader& from) {
    entry_id id;
    id.session.node = node_id(from.number<std::uint64_t>());
    id.session.number = from.number<std::uint64_t>();
    id.sequence = from.number<std::uint64_t>();
    return id;
}

inline void write(byte_buffer& to, const file_status& s) {
    append_le(to, std::to_underlying(s.type));
    append_le(to, s.mode);
    for (std::uint64_t value : {s.size, s.device, s.inode, s.links}) append_le(to, value);
    for (std::int64_t value : {s.mtime_ns, s.ctime_ns, s.birth_ns}) append_le(to, static_cast<std::uint64_t>(value));
}
inline file_status read_status(byte_reader& from) {
    file_status s;
    const auto type = from.number<std::uint8_t>();
    if (type < 1 || type > 4) from.fail();
    s.type = static_cast<file_type>(type);
    s.mode = from.number<std::uint32_t>();
    for (std::uint64_t* value : {&s.size, &s.device, &s.inode, &s.links}) *value = from.number<std::uint64_t>();
    for (std::int64_t* value : {&s.mtime_ns, &s.ctime_ns, &s.birth_ns}) *value = from.signed_number();
    return s;
}

inline content_hash read_hash(byte_reader& from) {
    content_hash hash;
    const byte_view bytes = from.bytes(hash.bytes.size());
    if (!from.failed()) std::memcpy(hash.bytes.data(), bytes.data(), bytes.size());
    return hash;
}

inline mount_point read_mount(byte_reader& from) {
    const auto mount = from.number<std::uint8_t>();
    if (mount > 2) from.fail();
    return static_cast<mount_point>(mount);
}

inline void write(byte_buffer& to, const rights_fit& fit) {
    append_le(to, static_cast<std::uint8_t>(fit.closed_bits));
    append_le(to, static_cast<std::uint32_t>(fit.missing.size()));
    for (const auto& [kind, who] : fit.missing) {
        append_le(to, std::to_underlying(kind));
        append_le(to, who.number);
        append_text(to, who.name);
    }
}
inline shared_fit read_fit(byte_reader& from) {
    rights_fit fit;
    fit.closed_bits = from.number<std::uint8_t>();
    for (auto left = from.number<std::uint32_t>(); left != 0 && !from.failed(); --left) {
        const auto kind = from.number<std::uint8_t>();
        if (kind > std::to_underlying(account_kind::group)) from.fail();
        fit.missing.insert({static_cast<account_kind>(kind), {from.number<std::uint32_t>(), from.text()}});
    }
    if (fit.missing.empty()) from.fail();
    return shared_fit(std::move(fit));
}

inline void write(byte_buffer& to, const local_record& r, std::uint8_t version) {
    write(to, r.id);
    write(to, r.where.parent);
    append_text(to, r.where.name);
    append_le(to, std::to_underlying(r.type));
    append_le(to, r.mode);
    append_le(to, static_cast<std::uint64_t>(r.mtime_ns));
    append_bytes(to, std::as_bytes(std::span(r.hash.bytes)));
    append_le(to, r.size);
    append_le(to, r.content_version.value);
    append_le(to, r.placement_version.value);
    // Both flags together mean `unverified`.
    const bool is_trusted = r.stamps_trusted && !r.doubted, is_doubted = r.doubted || r.unverified;
    const int metadata_flags = r.metadata || r.seen ? 16 : 0;
    const int fit_flags = r.fit ? 64 | (r.has_outdated_rights ? 128 : 0) : 0;
    append_le(to, static_cast<std::uint8_t>((r.parked ? 1 : 0) | (is_trusted ? 2 : 0) | (is_doubted ? 4 : 0) |
                                            (version >= 4 && is_subvolume(r) ? 8 : 0) | metadata_flags | fit_flags));
    write(to, r.disk);
    if (version < 2) return;
    append_le(to, std::to_underlying(r.disk.mount));
    append_le(to, std::to_underlying(r.held));
    append_le(to, static_cast<std::uint64_t>(r.listed_ns));
    if (version >= 3) append_le(to, r.volume);
    const int more_flags = (r.suspect ? 1 : 0) | (has_accounts(r) ? 2 : 0) | (r.users_mode ? 4 : 0);
    if (version >= 7) append_le(to, static_cast<std::uint8_t>(more_flags));
    if (has_accounts(r)) {
        append_le(to, r.disk.accounts.group);
        append_le(to, r.disk.accounts.acl);
        append_le(to, static_cast<std::uint8_t>(r.local_bits));
    }
    if (r.users_mode) append_le(to, static_cast<std::uint16_t>(*r.users_mode));
    if (r.fit) write(to, *r.fit);
    if (!r.metadata && !r.seen) return;
    folder::append_metadata(to, *r.metadata);
    folder::append_metadata(to, *r.seen);
}
inline local_record read_record(byte_reader& from, std::uint8_t version) {
    local_record r;
    r.id = read_entry_id(from);
    r.where.parent = read_entry_id(from);
    r.where.name = from.text();
    const auto type = from.number<std::uint8_t>();
    if (type < 1 || type > 3) from.fail();
    r.type = static_cast<folder::entry_type>(type);
    r.mode = from.number<std::uint32_t>();
    r.mtime_ns = from.signed_number();
    r.hash = read_hash(from);
    r.size = from.number<std::uint64_t>();
    r.content_version = log_index(from.number<std::uint64_t>());
    r.placement_version = log_index(from.number<std::uint64_t>());
    const auto flags = from.number<std::uint8_t>();
    if (flags > (version >= 6 ? 255 : version == 5 ? 63 : version == 4 ? 15 : 7)) from.fail();
    r.parked = (flags & 1) != 0;
    r.stamps_trusted = (flags & 2) != 0;
    (r.stamps_trusted ? r.unverified : r.doubted) = (flags & 4) != 0;
    r.subvolume = (flags & 8) != 0;
    r.disk = read_status(from);
    if (version < 2) return r;
    r.disk.mount = read_mount(from);
    const auto held = from.number<std::uint8_t>();
    if (held > std::to_underlying(hold::stranded)) from.fail();
    r.held = static_cast<hold>(held);
    r.listed_ns = from.signed_number();
    if (version >= 3) r.volume = from.number<std::uint64_t>();
    const std::uint8_t more_flags = version >= 7 ? from.number<std::uint8_t>() : std::uint8_t{0};
    r.suspect = (more_flags & 1) != 0;
    if ((more_flags & 2) != 0) {
        r.disk.accounts = {from.number<std::uint32_t>(), from.number<std::uint32_t>()};
        r.local_bits = from.number<std::uint8_t>();
    }
    if ((more_flags & 4) != 0) r.users_mode = from.number<std::uint16_t>();
    if (r.users_mode && *r.users_mode > folder::mode_bits_of(folder::entry_type::directory)) from.fail();
    if (more_flags > 7 || r.local_bits > 077 || has_accounts(r) != ((more_flags & 2) != 0)) from.fail();
    if ((flags & 32) != 0 && (flags & 16) == 0) from.fail();  // only 0.6 wrote flag 32, which is ignored
    if ((flags & 64) != 0) r.fit = read_fit(from);
    r.has_outdated_rights = (flags & 128) != 0;
    if ((flags & 16) == 0) return r;
    r.metadata = folder::read_metadata(from);
    r.seen = folder::read_metadata(from);
    return r;
}

inline std::uint8_t version_of(const intent_record& i) noexcept {
    const std::uint8_t own = i.in_place || !i.parent_modes.empty() ? 5 : 1;
    return std::max({own, version_of(i.record), i.expected ? version_of(*i.expected) : own});
}
inline void write(byte_buffer& to, const intent_record& i, std::uint8_t version) {
    append_text(to, i.staged);
    append_text(to, i.path);
    append_le(to, static_cast<std::uint8_t>((i.removal ? 1 : 0) | (i.expected ? 2 : 0) | (i.in_place ? 4 : 0)));
    write(to, i.built);
    write(to, i.record, version);
    if (i.expected) write(to, *i.expected, version);
    if (version < 5) return;
    append_le(to, static_cast<std::uint8_t>(i.parent_modes.size()));
    for (const auto& parent : i.parent_modes) {
        append_le(to, parent.mode);
        folder::append_metadata(to, *parent.metadata);
    }
}
inline intent_record read_intent(byte_reader& from, std::uint8_t version) {
    intent_record i;
    i.staged = from.text();
    i.path = from.text();
    const auto flags = from.number<std::uint8_t>();
    if (flags > 7) from.fail();
    i.in_place = (flags & 4) != 0;
    i.removal = (flags & 1) != 0;
    i.built = read_status(from);
    i.record = read_record(from, version);
    if ((flags & 2) != 0) i.expected = read_record(from, version);
    if (version >= 5) i.parent_modes.resize(from.number<std::uint8_t>());
    for (auto& parent : i.parent_modes) {
        parent.mode = from.number<std::uint16_t>();
        parent.metadata = folder::read_metadata(from);
    }
    return i;
}

inline root_status read_root(byte_reader& from) {
    root_status r;
    r.disk = read_status(from);
    r.disk.mount = read_mount(from);
    r.listed_ns = from.signed_number();
    return r;
}

inline loosened_record read_loosened(byte_reader& from) {
    loosened_record l;
    l.key = from.text();
    l.path = from.text();
    l.disk = read_status(from);
    return l;
}

/// Reads the fields before `staged`.
inline proposed_edit read_proposal(byte_reader& from) {
    proposed_edit edit;
    const entry_id command = read_entry_id(from);
    edit.session = command.session;
    edit.sequence = command.sequence;
    const auto what = from.number<std::uint8_t>();
    if (what > std::to_underlying(folder::operation::replace)) from.fail();
    edit.what = static_cast<folder::operation>(what);
    edit.entry = read_entry_id(from);
    edit.content_base = log_index(from.number<std::uint64_t>());
    edit.placement_base = log_index(from.number<std::uint64_t>());
    const std::string bytes = from.text();
    if (bytes.empty()) return edit;
    byte_reader inner(as_bytes(bytes));
    const auto version = inner.number<std::uint8_t>();
    const auto kind = static_cast<tag>(inner.number<std::uint8_t>());
    edit.record = read_record(inner, version);
    if (kind != tag::record || inner.failed() || !inner.finished() || version != version_of(*edit.record)) from.fail();
    return edit;
}

inline std::uint8_t version_of(const root_status&) noexcept { return 2; }
inline std::uint8_t version_of(const taken_record&) noexcept { return 5; }
inline std::uint8_t version_of(const proposed_edit& edit) noexcept {
    return edit.record ? std::max(std::uint8_t{5}, version_of(*edit.record)) : std::uint8_t{5};
}
inline std::uint8_t version_of(const edit_recorded&) noexcept { return 5; }
inline std::uint8_t version_of(const whole_record&) noexcept { return 5; }
inline std::uint8_t version_of(const applied_record&) noexcept { return 5; }
template <class Other>
std::uint8_t version_of(const Other&) noexcept {
    return 1;
}

struct record_writer {
    byte_buffer& to;
    void operator()(const local_record& r) const {
        head(tag::record, version_of(r));
        write(to, r, version_of(r));
    }
    void operator()(const erased_record& r) const {
        head(tag::erased);
        write(to, r.entry);
    }
    void operator()(const intent_record& r) const {
        head(tag::intent, version_of(r));
        write(to, r, version_of(r));
    }
    void operator()(const intent_done_record& r) const {
        head(tag::intent_done);
        append_text(to, r.staged);
    }
    void operator()(const loosened_record& r) const {
        head(tag::loosened);
        append_text(to, r.key);
        append_text(to, r.path);
        write(to, r.disk);
    }
    void operator()(const root_status& r) const {
        head(tag::root, version_of(r));
        write(to, r.disk);
        append_le(to, std::to_underlying(r.disk.mount));
        append_le(to, static_cast<std::uint64_t>(r.listed_ns));
    }
    void operator()(const taken_record& r) const {
        head(tag::taken, version_of(r));
        append_text(to, r.prefix);
    }
    void operator()(const proposed_edit& r) const {
        head(tag::proposal, version_of(r));
        write(to, entry_id{r.session, r.sequence});
        append_le(to, std::to_underlying(r.what));
        write(to, r.entry);
        append_le(to, r.content_base.value);
        append_le(to, r.placement_base.value);
        append_text(to, r.record ? as_text(byte_view(encode_record(*r.record))) : std::string_view{});
        append_text(to, r.staged);
    }
    void operator()(const edit_recorded& r) const {
        head(tag::recorded, version_of(r));
        write(to, r.entry);
    }
    void operator()(const whole_record& r) const {
        head(tag::whole, version_of(r));
        write(to, r.entry);
        append_le(to, r.inode);
        append_bytes(to, std::as_bytes(std::span(r.hash.bytes)));
        append_le(to, static_cast<std::uint64_t>(r.mtime_ns));
    }
    void operator()(const applied_record& r) const {
        head(tag::applied, version_of(r));
        write(to, entry_id{r.session, r.sequence});
    }
    void head(tag t, std::uint8_t version = 1) const {
        append_le(to, version);
        append_le(to, std::to_underlying(t));
    }
};

}  // namespace detail

LOCKSTEP_DECL byte_buffer encode_record(const journal_record& record) {
    byte_buffer bytes;
    bytes.reserve(256);  // enough for most records
    std::visit(detail::record_writer{bytes}, record);
    return bytes;
}

LOCKSTEP_DECL result<journal_record> decode_record(byte_view bytes) {
    byte_reader from(bytes);
    const auto version = from.number<std::uint8_t>();
    if (version > detail::journal_version) return make_error_code(errc::newer_format);
    journal_record record;
    switch (static_cast<detail::tag>(from.number<std::uint8_t>())) {
        case detail::tag::record: record = detail::read_record(from, version); break;
        case detail::tag::erased: record = erased_record{detail::read_entry_id(from)}; break;
        case detail::tag::intent: record = detail::read_intent(from, version); break;
        case detail::tag::intent_done: record = intent_done_record{from.text()}; break;
        case detail::tag::loosened: record = detail::read_loosened(from); break;
        case detail::tag::root: record = detail::read_root(from); break;
        case detail::tag::taken: record = taken_record{from.text()}; break;
        case detail::tag::proposal:
            record.emplace<proposed_edit>(detail::read_proposal(from));
            std::get<proposed_edit>(record).staged = from.text();
            break;
        case detail::tag::recorded: record = edit_recorded{detail::read_entry_id(from)}; break;
        case detail::tag::whole:
            record = whole_record{detail::read_entry_id(from), from.number<std::uint64_t>(), detail::read_hash(from),
                                  from.signed_number()};
            break;
        case detail::tag::applied: {
            const auto [session, sequence] = detail::read_entry_id(from);
            record = applied_record{session, sequence};
            break;
        }
        default: from.fail();
    }
    if (from.failed() || !from.finished()) return make_error_code(errc::corrupt);
    if (std::visit([](const auto& r) { return detail::version_of(r); }, record) != version)
        return make_error_code(errc::corrupt);
    return record;
}

}  // namespace lockstep::sync
