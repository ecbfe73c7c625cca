#pragma once

#include <lockstep/base/checksum.hpp>
#include <lockstep/base/endian.hpp>
#include <lockstep/base/random.hpp>
#include <lockstep/folder/tree/path.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <set>
#include <utility>

namespace lockstep::folder {
namespace detail {

/// These functions serialize values for the digest. Tags and lengths ensure that different values give different bytes.
inline void append_id(byte_buffer& to, entry_id id) {
    append_le(to, id.session.node.value);
    append_le(to, id.session.number);
    append_le(to, id.sequence);
}

inline byte_buffer digest_bytes(const entry& e) {
    byte_buffer bytes;
    bytes.reserve(192 + e.where.name.size());
    append_le(bytes, std::uint8_t{'e'});
    append_id(bytes, e.id);
    append_id(bytes, e.where.parent);
    append_le(bytes, static_cast<std::uint64_t>(e.where.name.size()));
    for (char c : e.where.name) bytes.push_back(static_cast<std::byte>(c));
    append_le(bytes, std::to_underlying(e.type));
    append_le(bytes, e.mode);
    append_le(bytes, static_cast<std::uint64_t>(e.mtime_ns));
    for (auto b : e.hash.bytes) bytes.push_back(static_cast<std::byte>(b));
    append_le(bytes, e.size);
    for (auto b : e.manifest.bytes) bytes.push_back(static_cast<std::byte>(b));
    append_le(bytes, e.content_version.value);
    append_le(bytes, e.placement_version.value);
    if (e.metadata->owner || e.metadata->acls) append_metadata(bytes, e.metadata->only(~xattrs_part));
    return bytes;
}

inline byte_buffer xattrs_digest_bytes(const entry& e) {
    byte_buffer bytes;
    append_le(bytes, std::uint8_t{'x'});
    append_id(bytes, e.id);
    append_metadata(bytes, e.metadata->only(xattrs_part));
    return bytes;
}

inline byte_buffer digest_bytes(node_id node, const session_state& state) {
    byte_buffer bytes;
    append_le(bytes, std::uint8_t{'s'});
    append_le(bytes, node.value);
    append_le(bytes, state.number);
    append_le(bytes, state.last);
    return bytes;
}

inline byte_buffer digest_bytes(const purge& p) {
    byte_buffer bytes;
    append_le(bytes, std::uint8_t{'p'});
    append_le(bytes, p.index.value);
    append_id(bytes, p.request);
    for (char c : p.path) bytes.push_back(static_cast<std::byte>(c));
    return bytes;
}

inline byte_buffer digest_bytes(const lock_request& request) {
    byte_buffer bytes;
    append_le(bytes, std::uint8_t{'l'});
    append_id(bytes, request.id);
    append_le(bytes, request.fence.value);
    append_le(bytes, request.renewed.value);
    append_le(bytes, request.ttl_ms);
    for (char c : request.name) bytes.push_back(static_cast<std::byte>(c));
    return bytes;
}

inline void add_to_sum(std::uint64_t (&sum)[2], const byte_buffer& bytes, bool in) noexcept {
    for (std::uint64_t i = 0; i < 2; ++i) {
        const std::uint64_t hash = checksum(bytes, i + 1);
        sum[i] += in ? hash : std::uint64_t{0} - hash;
    }
}

}  // namespace detail

LOCKSTEP_DECL std::optional<entry_id> tree::resolve(std::string_view path) const {
    entry_id at = root_entry;
    while (!path.empty()) {
        const auto [name, rest] = split_first(path);
        const auto next = child(at, name);
        if (!next) return std::nullopt;
        at = *next;
        path = rest;
    }
    return at;
}

LOCKSTEP_DECL std::optional<std::string> tree::path_of(entry_id id) const {
    std::vector<const std::string*> names;
    while (id != root_entry) {
        const entry* e = find(id);
        if (!e || names.size() > size()) return std::nullopt;
        names.push_back(&e->where.name);
        id = e->where.parent;
    }
    std::string path;
    for (auto name = names.rbegin(); name != names.rend(); ++name) {
        if (!path.empty()) path += '/';
        path += **name;
    }
    return path;
}

LOCKSTEP_DECL bool tree::is_ancestor(entry_id above, entry_id id) const {
    while (id != root_entry) {
        const entry* e = find(id);
        if (!e) return false;
        id = e->where.parent;
        if (id == above) return true;
    }
    return false;
}

LOCKSTEP_DECL std::uint64_t tree::digest() const noexcept { return mix64(sum_[0]) ^ sum_[1]; }

LOCKSTEP_DECL void tree::account(const entry& e, bool in) {
    const std::uint64_t one = in ? 1 : ~std::uint64_t{0};
    if (e.type == entry_type::symlink) links_ += one;
    if (e.type == entry_type::file) {
        files_ += one;
        bytes_ += in ? e.size : std::uint64_t{0} - e.size;
    }
    const std::uint64_t before = sum_[0];
    detail::add_to_sum(sum_, detail::digest_bytes(e), in);
    entries_sum_ += sum_[0] - before;
    if (e.metadata->xattrs) detail::add_to_sum(sum_, detail::xattrs_digest_bytes(e), in);
    if (is_extended(e)) extended_ += one;
}

LOCKSTEP_DECL void tree::put(const entry& e) {
    LOCKSTEP_ASSERT(e.id != root_entry);
    const entry* old = find(e.id);
    const bool stays = old && old->where == e.where;
    LOCKSTEP_ASSERT(stays || !by_place_.find(view_of(e.where)));
    // Copy `e` before releasing the old entry, because `e` may refer to the old entry.
    entry copy = e;
    copy.metadata = recent_.share(e.metadata);
    shared_entry fresh = make_record(std::move(copy));
    if (old) {
        account(*old, /*in=*/false);
        if (!stays) by_place_.erase(view_of(old->where));
    }
    account(*fresh, /*in=*/true);
    by_place_.put(fresh.get());
    by_id_.put(std::move(fresh));
}

LOCKSTEP_DECL void tree::erase(entry_id id) {
    const entry* old = find(id);
    LOCKSTEP_ASSERT(old);
    account(*old, /*in=*/false);
    by_place_.erase(view_of(old->where));
    by_id_.erase(id);
}

LOCKSTEP_DECL tree tree::from_sorted(const std::vector<shared_entry>& by_id, const std::vector<std::size_t>& by_place) {
    tree t;
    for (const shared_entry& e : by_id) {
        t.account(*e, /*in=*/true);
        t.by_id_.put(e);
    }
    for (const std::size_t at : by_place) t.by_place_.put(by_id[at].get());
    return t;
}

LOCKSTEP_DECL void tree::set_session(node_id node, session_state state) {
    if (const auto old = session(node)) detail::add_to_sum(sum_, detail::digest_bytes(node, *old), /*in=*/false);
    detail::add_to_sum(sum_, detail::digest_bytes(node, state), /*in=*/true);
    sessions_.put(make_record(node_session{node, state}));
}

LOCKSTEP_DECL void tree::add_purge(purge newest) {
    std::vector<purge> all(purges().begin(), purges().end());
    if (all.size() == purges_max) {
        detail::add_to_sum(sum_, detail::digest_bytes(all.front()), /*in=*/false);
        all.erase(all.begin());
    }
    detail::add_to_sum(sum_, detail::digest_bytes(newest), /*in=*/true);
    all.push_back(std::move(newest));
    purges_ = std::make_shared<const std::vector<purge>>(std::move(all));
}

LOCKSTEP_DECL void tree::put_lock(const lock_request& request) {
    std::vector<lock_request> all(locks().begin(), locks().end());
    const auto at = std::lower_bound(all.begin(), all.end(), request, is_before);
    if (at == all.end() || is_before(request, *at)) {
        all.insert(at, request);
    } else {
        detail::add_to_sum(sum_, detail::digest_bytes(*at), /*in=*/false);
        *at = request;
    }
    detail::add_to_sum(sum_, detail::digest_bytes(request), /*in=*/true);
    locks_ = std::make_shared<const std::vector<lock_request>>(std::move(all));
}

LOCKSTEP_DECL void tree::erase_locks(std::span<const entry_id> ids) {
    std::vector<lock_request> rest;
    for (const lock_request& request : locks()) {
        if (!std::ranges::contains(ids, request.id)) rest.push_back(request);
        else detail::add_to_sum(sum_, detail::digest_bytes(request), /*in=*/false);
    }
    locks_ = std::make_shared<const std::vector<lock_request>>(std::move(rest));
}

LOCKSTEP_DECL std::string_view find_fault(const entry& e) noexcept {
    const bool linked = e.type == entry_type::symlink;
    if (e.id == root_entry) return "the root must not be an entry";
    if (!valid_name(e.where.name)) return "invalid name";
    if (e.where.parent == root_entry && e.where.name == reserved_name) return "reserved name";
    if (e.content_version == version{} || e.placement_version == version{}) return "missing version";
    if (e.mode > mode_bits_of(e.type)) return "invalid mode";
    if (!may_have(e.type, *e.metadata)) return "invalid metadata";
    if (!e.manifest.empty() && e.type != entry_type::file) return "manifest of a non-file";
    if (linked && (e.size == 0 || e.size > link_bytes_max)) return "invalid symlink size";
    if (e.type != entry_type::directory) return e.hash.empty() ? "missing hash" : std::string_view{};
    return e.size != 0 || !e.hash.empty() || e.mtime_ns != 0 ? "directory with content" : std::string_view{};
}

LOCKSTEP_DECL std::optional<std::string> find_fault(const tree& t) {
    std::optional<std::string> fault;
    std::set<placement> places;
    tree rebuilt;
    t.for_each([&](const entry& e) {
        if (fault) return;
        const std::string about = "'" + e.where.name + "'";
        if (const auto wrong = find_fault(e); !wrong.empty()) fault = std::string(wrong) + " " + about;
        else if (!t.is_directory(e.where.parent)) fault = "missing parent of " + about;
        else if (!places.insert(e.where).second) fault = "duplicate name " + about;
        else if (t.child(e.where.parent, e.where.name) != e.id) fault = "not found by name: " + about;
        else if (!t.path_of(e.id)) fault = "part of a cycle: " + about;
        else rebuilt.put(e);
    });
    if (fault) return fault;
    t.for_each_session([&](node_id node, const session_state& state) { rebuilt.set_session(node, state); });
    for (const purge& p : t.purges()) rebuilt.add_purge(p);
    for (const lock_request& request : t.locks()) rebuilt.put_lock(request);
    const bool counts = rebuilt.files() == t.files() && rebuilt.links() == t.links() && rebuilt.bytes() == t.bytes();
    if (!counts) return "wrong counts";
    if (rebuilt.digest() != t.digest()) return "wrong digest";
    return std::nullopt;
}

}  // namespace lockstep::folder
