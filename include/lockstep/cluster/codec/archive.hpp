// cereal archives over contiguous memory: little-endian fields of fixed width. Sizes are checked before memory is
// allocated. Only for use in codec/impl; the public functions of this layer return results.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/endian.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/base/sha256.hpp>

#include <cereal/cereal.hpp>

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <cstring>
#include <span>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace lockstep::codec {

/// Thrown by input archives and caught in decode_into(), so it never leaves this layer.
struct malformed {
    errc why = errc::corrupt;
};

/// Limits that valid messages never exceed.
inline constexpr std::size_t message_bytes_max = 64u << 20;  ///< total size of a decoded message
inline constexpr std::size_t entries_max = 1u << 16;         ///< entries per append
inline constexpr std::size_t commands_max = 1u << 16;        ///< commands per forwarded proposal
inline constexpr std::size_t members_max = 64;               ///< members of a cluster
inline constexpr std::size_t chunks_max = 256;               ///< chunks per query
inline constexpr std::size_t text_bytes_max = 64u << 10;

class output_archive : public cereal::OutputArchive<output_archive, cereal::AllowEmptyClassElision> {
public:
    explicit output_archive(byte_buffer& to) : OutputArchive(this), to_(to) {}

    template <std::unsigned_integral T>
    void number(T value) {
        append_le(to_, value);
    }
    void raw(byte_view bytes) { to_.append_range(bytes); }

private:
    byte_buffer& to_;
};

class input_archive : public cereal::InputArchive<input_archive, cereal::AllowEmptyClassElision> {
public:
    explicit input_archive(shared_bytes from) : InputArchive(this), from_(std::move(from)) {}

    template <std::unsigned_integral T>
    T number() {
        return load_le<T>(take(sizeof(T)).data());
    }
    byte_view take(std::size_t count) {
        if (count > left()) throw malformed{errc::truncated};
        const byte_view out = from_.view().subspan(at_, count);
        at_ += count;
        return out;
    }
    /// Copies the next bytes.
    void fill(std::span<std::uint8_t> to) { std::memcpy(to.data(), take(to.size()).data(), to.size()); }
    /// Returns the next bytes. They share ownership with the input and are not copied.
    shared_bytes slice(std::size_t count) {
        take(count);
        return from_.slice(at_ - count, count);
    }
    /// Reads the length of a sequence whose elements have at least `bytes_each` bytes. Fails if the rest of the input
    /// is too short for them.
    std::size_t count(std::size_t most, std::size_t bytes_each) {
        const std::size_t n = number<std::uint32_t>();
        if (n > most) throw malformed{errc::too_large};
        if (bytes_each != 0 && n > left() / bytes_each) throw malformed{errc::truncated};
        return n;
    }
    std::size_t left() const noexcept { return from_.size() - at_; }
    /// The first byte of the input. Precondition: it was read.
    std::uint8_t version() const { return std::to_integer<std::uint8_t>(from_.view().front()); }

private:
    shared_bytes from_;
    std::size_t at_ = 0;
};

// ---- numbers

template <std::unsigned_integral T>
    requires(!std::is_same_v<T, bool>)
void save(output_archive& ar, const T& value) {
    ar.number(value);
}
template <std::unsigned_integral T>
    requires(!std::is_same_v<T, bool>)
void load(input_archive& ar, T& value) {
    value = ar.number<T>();
}

inline void save(output_archive& ar, const bool& value) { ar.number(static_cast<std::uint8_t>(value)); }
inline void load(input_archive& ar, bool& value) {
    const auto byte = ar.number<std::uint8_t>();
    if (byte > 1) throw malformed{};
    value = byte == 1;
}

inline void save(output_archive& ar, const std::int64_t& value) { ar.number(static_cast<std::uint64_t>(value)); }
inline void load(input_archive& ar, std::int64_t& value) {
    value = static_cast<std::int64_t>(ar.number<std::uint64_t>());
}

/// An enumeration with the values 0 to `last`.
template <class Enum>
struct bounded_enum {
    Enum& value;
    Enum last;
};
template <class Enum>
void save(output_archive& ar, const bounded_enum<Enum>& e) {
    ar.number(static_cast<std::uint8_t>(e.value));
}
template <class Enum>
void load(input_archive& ar, bounded_enum<Enum>& e) {
    const auto byte = ar.number<std::uint8_t>();
    if (byte > static_cast<std::uint8_t>(e.last)) throw malformed{};
    e.value = static_cast<Enum>(byte);
}

/// A flag or enumeration at the end of a message. It is left out if it is 0, so the message keeps its older version.
template <class Value>
struct trailing_byte {
    Value& value;
    Value last;
};
template <class Value>
void save(output_archive& ar, const trailing_byte<Value>& t) {
    if (t.value != Value{}) ar.number(static_cast<std::uint8_t>(t.value));
}
template <class Value>
void load(input_archive& ar, trailing_byte<Value>& t) {
    if (ar.left() == 0) return;
    bounded_enum<Value> byte{t.value, t.last};
    load(ar, byte);
    if (t.value == Value{}) throw malformed{};
}

}  // namespace lockstep::codec

namespace lockstep {

// ---- types of base/, found by argument-dependent lookup. serialize() both writes and reads.

template <class Tag>
void save(codec::output_archive& ar, const strong_uuid<Tag>& id) {
    ar.raw(std::as_bytes(std::span(id.bytes)));
}
template <class Tag>
void load(codec::input_archive& ar, strong_uuid<Tag>& id) {
    ar.fill(id.bytes);
}

inline void save(codec::output_archive& ar, const content_hash& h) { ar.raw(std::as_bytes(std::span(h.bytes))); }
inline void load(codec::input_archive& ar, content_hash& h) { ar.fill(h.bytes); }

template <class Archive>
void serialize(Archive& ar, log_position& at) {
    ar(at.index, at.term);
}
template <class Archive>
void serialize(Archive& ar, session_id& s) {
    ar(s.node, s.number);
}
template <class Archive>
void serialize(Archive& ar, entry_id& e) {
    ar(e.session, e.sequence);
}

inline void save(codec::output_archive& ar, const shared_bytes& bytes) {
    ar.number(static_cast<std::uint32_t>(bytes.size()));
    ar.raw(bytes.view());
}
inline void load(codec::input_archive& ar, shared_bytes& bytes) {
    bytes = ar.slice(ar.count(codec::message_bytes_max, 1));
}

}  // namespace lockstep

namespace lockstep::codec {

/// Wrappers for strings and vectors. cereal's own functions would allocate memory before checking the size.
struct text_field {
    std::string& value;
};
inline void save(output_archive& ar, const text_field& t) {
    ar.number(static_cast<std::uint32_t>(t.value.size()));
    ar.raw(as_bytes(t.value));
}
inline void load(input_archive& ar, text_field& t) {
    t.value = std::string(as_text(ar.take(ar.count(text_bytes_max, 1))));
}

/// A text for the operator. Encoding truncates it to text_bytes_max, because the receiver would reject a
/// message with a longer text.
struct note_field {
    std::string& value;
};
inline void save(output_archive& ar, const note_field& n) {
    const byte_view kept = as_bytes(n.value).first(std::min(n.value.size(), text_bytes_max));
    ar.number(static_cast<std::uint32_t>(kept.size()));
    ar.raw(kept);
}
inline void load(input_archive& ar, note_field& n) {
    text_field text{n.value};
    load(ar, text);
}

/// A byte string of at most `most` bytes. The decoded bytes share ownership with the input.
struct bytes_field {
    shared_bytes& value;
    std::size_t most;
};
inline void save(output_archive& ar, const bytes_field& b) { ar(b.value); }
inline void load(input_archive& ar, bytes_field& b) { b.value = ar.slice(ar.count(b.most, 1)); }

template <class T>
struct sequence_field {
    std::vector<T>& value;
    std::size_t most;
    std::size_t bytes_each;  ///< the smallest encoded size of an element
};
template <class T>
void save(output_archive& ar, const sequence_field<T>& s) {
    ar.number(static_cast<std::uint32_t>(s.value.size()));
    for (const T& item : s.value) ar(item);
}
template <class T>
void load(input_archive& ar, sequence_field<T>& s) {
    s.value.clear();
    s.value.resize(ar.count(s.most, s.bytes_each));
    for (T& item : s.value) ar(item);
}

/// Appends the encoded `value` to `to`.
template <class T>
void encode_to(byte_buffer& to, const T& value) {
    output_archive ar(to);
    ar(value);
}

/// Decodes a version byte, which may be 1 to `version`, and then a T. All bytes must be used.
template <class T>
error_code decode_into(T& value, const shared_bytes& bytes, std::uint8_t version) {
    if (bytes.size() > message_bytes_max) return make_error_code(errc::too_large);
    try {
        input_archive ar(bytes);
        const auto written = ar.number<std::uint8_t>();
        if (written > version) return make_error_code(errc::newer_format);
        if (written == 0) return make_error_code(errc::corrupt);
        ar(value);
        if (ar.left() != 0) return make_error_code(errc::corrupt);
        return {};
    } catch (const malformed& m) {
        return make_error_code(m.why);
    }
}

template <class T>
result<T> decode_all(const shared_bytes& bytes, std::uint8_t version) {
    T value{};
    if (const error_code error = decode_into(value, bytes, version)) return error;
    return value;
}

}  // namespace lockstep::codec
