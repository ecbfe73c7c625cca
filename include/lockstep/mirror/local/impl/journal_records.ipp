#pragma once

#include <lockstep/mirror/local/journal_records.hpp>

#include <lockstep/base/byte_reader.hpp>

#include <algorithm>
#include <array>
#include <deque>
#include <limits>
#include <utility>

namespace lockstep::sync {
namespace detail {

inline constexpr std::uint8_t journal_version = 4;
enum class tag : std::uint8_t { record = 1, erased = 2, intent = 3, intent_done = 4, loosened = 5, root = 6 };

/// The lowest format version that can hold the record.
inline std::uint8_t version_of(const local_record& r) noexcept {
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
    append_le(to, static_cast<std::uint8_t>(s.type));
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

inline mount_point read_mount(byte_reader& from) {
    const auto mount = from.number<std::uint8_t>();
    if (mount > 2) from.fail();
    return static_cast<mount_point>(mount);
}

inline void write(byte_buffer& to, const local_record& r, std::uint8_t version) {
    write(to, r.id);
    write(to, r.where.parent);
    append_text(to, r.where.name);
    append_le(to, static_cast<std::uint8_t>(r.type));
    append_le(to, r.mode);
    append_le(to, static_cast<std::uint64_t>(r.mtime_ns));
    append_bytes(to, std::as_bytes(std::span(r.hash.bytes)));
    append_le(to, r.size);
    append_le(to, r.content_version.value);
    append_le(to, r.placement_version.value);
    append_le(to, static_cast<std::uint8_t>((r.parked ? 1 : 0) | (r.stamps_trusted ? 2 : 0) | (r.doubted ? 4 : 0) |
                                            (version >= 4 && is_subvolume(r) ? 8 : 0)));
    write(to, r.disk);
    if (version < 2) return;
    append_le(to, static_cast<std::uint8_t>(r.disk.mount));
    append_le(to, static_cast<std::uint8_t>(r.held));
    append_le(to, static_cast<std::uint64_t>(r.listed_ns));
    if (version >= 3) append_le(to, r.volume);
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
    const byte_view hash = from.bytes(r.hash.bytes.size());
    if (!from.failed()) std::memcpy(r.hash.bytes.data(), hash.data(), hash.size());
    r.size = from.number<std::uint64_t>();
    r.content_version = log_index(from.number<std::uint64_t>());
    r.placement_version = log_index(from.number<std::uint64_t>());
    const auto flags = from.number<std::uint8_t>();
    if (flags > (version >= 4 ? 15 : 7)) from.fail();
    r.parked = (flags & 1) != 0;
    r.stamps_trusted = (flags & 2) != 0;
    r.doubted = (flags & 4) != 0;
    r.subvolume = (flags & 8) != 0;
    r.disk = read_status(from);
    if (version < 2) return r;
    r.disk.mount = read_mount(from);
    const auto held = from.number<std::uint8_t>();
    if (held > static_cast<std::uint8_t>(hold::stranded)) from.fail();
    r.held = static_cast<hold>(held);
    r.listed_ns = from.signed_number();
    if (version >= 3) r.volume = from.number<std::uint64_t>();
    return r;
}

inline std::uint8_t version_of(const intent_record& i) noexcept {
    return std::max(version_of(i.record), i.expected ? version_of(*i.expected) : std::uint8_t{1});
}
inline void write(byte_buffer& to, const intent_record& i, std::uint8_t version) {
    append_text(to, i.staged);
    append_text(to, i.path);
    append_le(to, static_cast<std::uint8_t>((i.removal ? 1 : 0) | (i.expected ? 2 : 0)));
    write(to, i.built);
    write(to, i.record, version);
    if (i.expected) write(to, *i.expected, version);
}
inline intent_record read_intent(byte_reader& from, std::uint8_t version) {
    intent_record i;
    i.staged = from.text();
    i.path = from.text();
    const auto flags = from.number<std::uint8_t>();
    if (flags > 3) from.fail();
    i.removal = (flags & 1) != 0;
    i.built = read_status(from);
    i.record = read_record(from, version);
    if ((flags & 2) != 0) i.expected = read_record(from, version);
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

inline std::uint8_t version_of(const root_status&) noexcept { return 2; }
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
        append_le(to, static_cast<std::uint8_t>(r.disk.mount));
        append_le(to, static_cast<std::uint64_t>(r.listed_ns));
    }
    void head(tag t, std::uint8_t version = 1) const {
        append_le(to, version);
        append_le(to, static_cast<std::uint8_t>(t));
    }
};

/// Applies one journal record to `state`. If it puts an entry at an occupied path, the previous occupant is erased. If
/// that occupant has only moved, a later journal record adds it at its new path.
inline void replay(journal_state& state, journal_record record) {
    if (auto* r = std::get_if<local_record>(&record)) {
        if (auto other = state.synced.child(r->where.parent, r->where.name); !r->parked && other && *other != r->id)
            state.synced.erase(*other);
        state.synced.put(*r);
    } else if (auto* e = std::get_if<erased_record>(&record)) {
        state.synced.erase(e->entry);
    } else if (auto* i = std::get_if<intent_record>(&record)) {
        state.intents[i->staged] = std::move(*i);
    } else if (auto* l = std::get_if<loosened_record>(&record)) {
        state.loosened[l->key] = std::move(*l);
    } else if (auto* root = std::get_if<root_status>(&record)) {
        state.synced.set_root(*root);
    } else {
        const std::string& name = std::get<intent_done_record>(record).staged;
        state.intents.erase(name);
        state.loosened.erase(name);
    }
}

/// Finds the journal records that no later record supersedes, by the rules of replay(). Each record is about one or two
/// subjects: an entry, a name in a directory, a name in staging, or the root. It is needed if it is the last record
/// about each of them, unless it only ends an earlier one.
class surviving_records {
public:
    result<> add(const journal_record& record) {
        if (needed_.size() == std::numeric_limits<std::uint32_t>::max()) return make_error_code(errc::too_large);
        bool only_ends = false;
        if (const auto* r = std::get_if<local_record>(&record)) {
            is_about(subject::entry, r->id, {});
            if (!r->parked) is_about(subject::place, r->where.parent, r->where.name);
        } else if (const auto* e = std::get_if<erased_record>(&record)) {
            is_about(subject::entry, e->entry, {});
            only_ends = true;
        } else if (const auto* i = std::get_if<intent_record>(&record)) {
            is_about(subject::intent, {}, i->staged);
        } else if (const auto* l = std::get_if<loosened_record>(&record)) {
            is_about(subject::loosened, {}, l->key);
        } else if (const auto* done = std::get_if<intent_done_record>(&record)) {
            is_about(subject::intent, {}, done->staged);
            is_about(subject::loosened, {}, done->staged);
            only_ends = true;
        } else {
            is_about(subject::root, {}, {});
        }
        needed_.push_back(!only_ends);
        return {};
    }

    std::vector<bool> take() {
        std::sort(mentions_.begin(), mentions_.end());
        for (std::size_t next = 1; next < mentions_.size(); ++next)
            if (mentions_[next - 1].about == mentions_[next].about) needed_[mentions_[next - 1].position] = false;
        return std::move(needed_);
    }

private:
    enum class subject : std::uint8_t { entry, place, intent, loosened, root };
    struct mention {
        std::array<std::uint32_t, 3> about;  ///< the first 96 bits of the subject's SHA-256 hash
        std::uint32_t position;
        friend auto operator<=>(const mention&, const mention&) = default;
    };

    void is_about(subject kind, entry_id id, std::string_view name) {
        scratch_.clear();
        append_le(scratch_, static_cast<std::uint8_t>(kind));
        write(scratch_, id);
        append_bytes(scratch_, as_bytes(name));
        mention m{{}, static_cast<std::uint32_t>(needed_.size())};
        std::memcpy(m.about.data(), sha256(scratch_).bytes.data(), sizeof m.about);
        mentions_.push_back(m);
    }

    std::vector<bool> needed_;
    std::deque<mention> mentions_;
    byte_buffer scratch_;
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
        default: from.fail();
    }
    if (from.failed() || !from.finished()) return make_error_code(errc::corrupt);
    if (std::visit([](const auto& r) { return detail::version_of(r); }, record) != version)
        return make_error_code(errc::corrupt);
    return record;
}

LOCKSTEP_DECL result<> replay_record(journal_state& state, byte_view bytes) {
    auto record = decode_record(bytes);
    if (!record) return record.error();
    detail::replay(state, std::move(*record));
    return {};
}

LOCKSTEP_DECL journal_state replay_damaged_journal(const std::vector<byte_buffer>& records) {
    journal_state state;
    for (const auto& bytes : records) (void)replay_record(state, bytes);
    state.synced = {};
    state.damaged = true;
    return state;
}

LOCKSTEP_DECL void doubt_contents(journal_state& state) {
    const auto doubt = [](local_record& r) {
        r.stamps_trusted = false;
        r.doubted = true;
    };
    const local_tree before = state.synced;
    before.for_each([&](local_record record) {
        if (record.type != folder::entry_type::file || record.doubted) return;
        doubt(record);
        state.synced.put(record);
    });
    for (auto& [name, intent] : state.intents)
        if (intent.expected && intent.expected->type == folder::entry_type::file) doubt(*intent.expected);
}

LOCKSTEP_DECL record_list compact_journal(journal_state state) {
    return record_list([state = std::move(state)](const record_sink& sink) {
        result<> all;
        const auto pass = [&](const journal_record& record) {
            if (all) all = sink(encode_record(record));
        };
        if (state.synced.root() != root_status{}) pass(state.synced.root());
        state.synced.for_each(pass);
        for (const auto& [name, intent] : state.intents) pass(intent);
        for (const auto& [key, loosened] : state.loosened) pass(loosened);
        return all;
    });
}

LOCKSTEP_DECL result<std::vector<bool>> needed_records(const record_list& records) {
    detail::surviving_records survivors;
    LOCKSTEP_TRY(records.for_each([&](byte_view bytes) {
        const auto record = decode_record(bytes);
        return record ? survivors.add(*record) : result<>(record.error());
    }));
    return survivors.take();
}

}  // namespace lockstep::sync
