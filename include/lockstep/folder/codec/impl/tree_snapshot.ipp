#pragma once

#include <lockstep/folder/codec/tree_snapshot.hpp>

#include <lockstep/cluster/codec/archive.hpp>
#include <lockstep/folder/codec/impl/command.ipp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <optional>
#include <utility>

namespace lockstep {

namespace folder {
template <class Archive>
void serialize(Archive& ar, session_state& s) {
    ar(s.number, s.last);
}

template <class Archive>
void serialize(Archive& ar, lock_request& r) {
    ar(r.id, r.fence, r.renewed, r.ttl_ms, codec::text_field{r.name});
}
}  // namespace folder

namespace codec {

inline constexpr std::uint8_t tree_snapshot_version = 4;
/// Version 2 adds purges, 3 locks, and 4 extended entries. A tree is written in the lowest version that holds it.
inline std::uint8_t version_for(const folder::tree& tree) noexcept {
    if (tree.has_extended_entries()) return 4;
    if (!tree.locks().empty()) return 3;
    return tree.purges().empty() ? 1 : 2;
}

/// The first byte of each record.
enum class record_kind : std::uint8_t {
    file = 1,
    directory,
    symlink,
    chunked_file,
    session,
    end,
    purge,
    lock,
    new_metadata,
    known_metadata
};

inline record_kind kind_of(const folder::entry& e) noexcept {
    if (!e.manifest.empty()) return record_kind::chunked_file;
    return static_cast<record_kind>(e.type);
}
inline folder::entry_type type_of(record_kind kind) noexcept {
    return kind == record_kind::chunked_file ? folder::entry_type::file : static_cast<folder::entry_type>(kind);
}

/// The fields of an entry after the record kind.
struct entry_fields {
    folder::entry& value;
    record_kind kind;
};
template <class Archive>
void serialize(Archive& ar, entry_fields& f) {
    folder::entry& e = f.value;
    ar(e.id, e.where, e.content_version, e.placement_version);
    if (f.kind != record_kind::symlink) ar(e.mode);
    if (f.kind != record_kind::directory) ar(e.mtime_ns, e.hash, e.size);
    if (f.kind == record_kind::chunked_file) ar(e.manifest);
}

/// Size of the fixed part of an entry: kind, two ids and the length of the name.
inline constexpr std::size_t entry_head_bytes = 1 + 24 + 24 + 4;

/// Size of the part of an entry after its name.
inline std::size_t entry_tail_bytes(record_kind kind) noexcept {
    constexpr std::size_t versions = 16, mode = 4, content = 8 + 32 + 8, manifest = 32;
    switch (kind) {
        case record_kind::directory: return versions + mode;
        case record_kind::symlink: return versions + content;
        case record_kind::chunked_file: return versions + mode + content + manifest;
        default: return versions + mode + content;
    }
}

/// Returns the size of the first record. Empty if `bytes` is too short to tell.
inline std::optional<std::size_t> record_bytes(byte_view bytes) {
    if (bytes.empty()) return std::nullopt;
    const auto kind = static_cast<record_kind>(bytes.front());
    if (kind < record_kind::file || kind > record_kind::known_metadata) throw malformed{};
    if (kind == record_kind::known_metadata) return 1 + 32;
    if (kind == record_kind::new_metadata) {
        if (bytes.size() < 1 + 4) return std::nullopt;
        const auto size = load_le<std::uint32_t>(bytes.data() + 1);
        if (size > folder::metadata_bytes_max) throw malformed{};
        return 1 + 4 + size;
    }
    if (kind == record_kind::session) return 1 + 24;
    if (kind == record_kind::end) return 1 + 8;
    if (kind == record_kind::purge || kind == record_kind::lock) {  // both end with a text
        const std::size_t head_bytes = kind == record_kind::purge ? 1 + 8 + 24 + 4 : 1 + 24 + 8 + 8 + 4 + 4;
        if (bytes.size() < head_bytes) return std::nullopt;
        const auto path = load_le<std::uint32_t>(bytes.data() + head_bytes - 4);
        if (path > folder::path_bytes_max) throw malformed{};
        return head_bytes + path;
    }
    if (bytes.size() < entry_head_bytes) return std::nullopt;
    const auto name = load_le<std::uint32_t>(bytes.data() + entry_head_bytes - 4);
    if (name > folder::name_bytes_max) throw malformed{};  // fail now instead of waiting for more data
    return entry_head_bytes + name + entry_tail_bytes(kind);
}

}  // namespace codec

LOCKSTEP_DECL byte_buffer tree_encoder::next(std::size_t bytes_about) {
    byte_buffer bytes;
    if (done_) return bytes;
    constexpr std::size_t entry_bytes_max = codec::entry_head_bytes + folder::name_bytes_max + 100;
    bytes.reserve(std::min(bytes_about, tree_.size() * entry_bytes_max) + entry_bytes_max);
    if (!std::exchange(begun_, true)) append_le(bytes, codec::version_for(tree_));
    codec::output_archive ar(bytes);
    bool full = false;
    tree_.for_each_after(last_, [&](const folder::entry& e) {
        if (e.metadata != metadata_) switch_metadata(bytes, e.metadata);
        const auto kind = codec::kind_of(e);
        ar.number(std::to_underlying(kind));
        folder::entry copy = e;  // archives need a mutable reference
        ar(codec::entry_fields{copy, kind});
        last_ = e.id;
        full = bytes.size() >= bytes_about;
        return !full;
    });
    if (full) return bytes;
    append_end(bytes);
    done_ = true;
    return bytes;
}

/// A value that was written before is named by its hash, which does not depend on other entries as a number would.
LOCKSTEP_DECL void tree_encoder::switch_metadata(byte_buffer& to, const folder::shared_metadata& next) {
    metadata_ = next;
    const byte_buffer value = folder::encode_metadata(*next);
    const auto [hash, is_new] = written_metadata_.insert(sha256(value));
    append_le(to, std::to_underlying(is_new ? codec::record_kind::new_metadata : codec::record_kind::known_metadata));
    if (is_new) append_text(to, as_text(byte_view(value)));
    else codec::encode_to(to, *hash);
}

LOCKSTEP_DECL void tree_encoder::append_end(byte_buffer& to) const {
    codec::output_archive ar(to);
    tree_.for_each_session([&](node_id node, const folder::session_state& state) {
        ar.number(std::to_underlying(codec::record_kind::session));
        ar(node, state);
    });
    for (folder::purge p : tree_.purges()) {
        ar.number(std::to_underlying(codec::record_kind::purge));
        ar(p.index, p.request, codec::text_field{p.path});
    }
    for (const folder::lock_request& request : tree_.locks()) {
        ar.number(std::to_underlying(codec::record_kind::lock));
        ar(request);
    }
    ar.number(std::to_underlying(codec::record_kind::end));
    ar(tree_.digest());
}

LOCKSTEP_DECL result<> tree_decoder::feed(byte_view piece) {
    constexpr std::size_t part_bytes_max = 64 << 10;
    if (failed_) return failed_;
    try {
        while (!piece.empty()) {
            const std::size_t count = std::min(piece.size(), part_bytes_max);
            take(piece.first(count));
            piece = piece.subspan(count);
        }
    } catch (const codec::malformed& m) {
        return failed_ = make_error_code(m.why);
    }
    return {};
}

LOCKSTEP_DECL void tree_decoder::take(byte_view piece) {
    held_.append_range(piece);
    const shared_bytes all(std::exchange(held_, {}));
    std::size_t at = 0;
    if (stage_ == stage::version) {
        version_ = std::to_integer<std::uint8_t>(all.view()[at++]);
        if (version_ > codec::tree_snapshot_version) throw codec::malformed{errc::newer_format};
        if (version_ == 0) throw codec::malformed{};
        stage_ = stage::entries;
    }
    while (at < all.size()) {
        if (stage_ == stage::ended) throw codec::malformed{};
        const auto size = codec::record_bytes(all.view().subspan(at));
        if (!size || *size > all.size() - at) break;
        take_record(all.slice(at, *size));
        at += *size;
    }
    held_.assign(all.view().begin() + static_cast<std::ptrdiff_t>(at), all.view().end());
}

LOCKSTEP_DECL void tree_decoder::take_record(const shared_bytes& bytes) {
    codec::input_archive ar(bytes);
    const auto kind = static_cast<codec::record_kind>(ar.number<std::uint8_t>());
    bool legal = true;
    if (kind == codec::record_kind::end) {
        ar(digest_);
        stage_ = stage::ended;
    } else if (kind == codec::record_kind::session) {
        node_id node;
        folder::session_state state;
        ar(node, state);
        legal = stage_ <= stage::sessions && builder_.add_session(node, state);
        stage_ = stage::sessions;
    } else if (kind == codec::record_kind::purge) {
        folder::purge p;
        ar(p.index, p.request, codec::text_field{p.path});
        legal = stage_ <= stage::purges && builder_.add_purge(std::move(p));
        stage_ = stage::purges;
    } else if (kind == codec::record_kind::lock) {
        folder::lock_request request;
        ar(request);
        legal = builder_.add_lock(std::move(request));
        stage_ = stage::locks;
    } else if (kind == codec::record_kind::new_metadata) {
        legal = stage_ == stage::entries && add_metadata(ar.take(ar.number<std::uint32_t>()));
    } else if (kind == codec::record_kind::known_metadata) {
        content_hash hash;
        ar(hash);
        legal = stage_ == stage::entries && known_metadata_.contains(hash);
        if (legal) metadata_ = known_metadata_.at(hash);
    } else {
        folder::entry e;
        e.metadata = metadata_;
        e.type = codec::type_of(kind);
        ar(codec::entry_fields{e, kind});
        legal = stage_ == stage::entries && codec::kind_of(e) == kind && builder_.add(std::move(e));
    }
    if (!legal) throw codec::malformed{};
}

LOCKSTEP_DECL bool tree_decoder::add_metadata(byte_view bytes) {
    byte_reader from(bytes);
    metadata_ = folder::read_metadata(from);
    return version_ >= 4 && from.finished() && known_metadata_.emplace(sha256(bytes), metadata_).second;
}

LOCKSTEP_DECL result<folder::tree> tree_decoder::finish() {
    if (!failed_ && stage_ != stage::ended) failed_ = make_error_code(errc::truncated);
    if (failed_) return failed_;
    auto whole = builder_.finish();
    if (whole && (whole->digest() != digest_ || codec::version_for(*whole) != version_))
        return make_error_code(errc::corrupt);
    return whole;
}

}  // namespace lockstep
