// A bundle is one frame between two hosts. It carries frames and signals of many groups. No I/O. Format:
// docs/internals/formats/group_links.md.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/transport/handshake.hpp>

#include <cstdint>
#include <utility>
#include <vector>

namespace lockstep::detail {

inline constexpr std::uint32_t bundle_magic = 0x4247534cu;  ///< "LSGB"
inline constexpr std::uint8_t bundle_version = 1;
inline constexpr std::size_t bundle_header_bytes = 4 + 1 + 8 + 8;
inline constexpr std::size_t bundle_item_header_bytes = 1 + 8 + 8 + 4;
inline constexpr std::size_t bundle_items_max = 16384;

/// A random number that names a greeting or a link. A link carries frames in one direction between two members.
using link_number = strong_number<struct link_number_tag>;

/// All kinds but `frame` are signals.
enum class bundle_item_kind : std::uint8_t {
    frame = 1,
    greeting = 2,  ///< asks for a link
    welcome = 3,   ///< answers a greeting with the number of the new link
    refusal = 4,   ///< answers a greeting with a reason
    closed = 5,    ///< no member takes the greeting or the frames with this number
    waiting = 6,   ///< a member that does not know all its peers asks them to greet it
};

struct bundle_item {
    bundle_item_kind kind = bundle_item_kind::frame;
    group_id group;
    link_number number;
    shared_bytes payload{};

    bool is_signal() const noexcept { return kind != bundle_item_kind::frame; }
    std::size_t encoded_bytes() const noexcept { return bundle_item_header_bytes + payload.size(); }
};

/// Orders the bundles of a host.
struct bundle_stamp {
    std::uint64_t run = 0;     ///< as in the hello of the sending host
    std::uint64_t serial = 0;  ///< rises with each bundle of that run
};

struct group_bundle {
    bundle_stamp stamp;
    std::vector<bundle_item> items;
};

/// The payload of a welcome.
struct link_welcome {
    link_number link;
    hello from;
};

inline shared_bytes encode_link_welcome(const link_welcome& welcome) {
    const shared_bytes message = framing::encode(framing::welcome_message{framing::protocol_version, welcome.from});
    return shared_bytes::joined(bytes_le(welcome.link.value), message.view());
}

inline result<link_welcome> decode_link_welcome(byte_view bytes) {
    byte_reader in(bytes);
    const link_number link(in.number<std::uint64_t>());
    const auto message = framing::decode_welcome(in.bytes(in.left()));
    if (!message) return message.error();
    if (message->version != framing::protocol_version) return error_code(errc::corrupt);
    return link_welcome{link, message->from};
}

inline bool is_valid_bundle_item(bundle_item_kind kind, byte_view payload) {
    switch (kind) {
        case bundle_item_kind::frame: return true;
        case bundle_item_kind::greeting: return framing::decode_hello(payload).has_value();
        case bundle_item_kind::welcome: return decode_link_welcome(payload).has_value();
        case bundle_item_kind::refusal: return framing::decode_refusal(payload).has_value();
        case bundle_item_kind::closed:
        case bundle_item_kind::waiting: return payload.empty();
    }
    return false;
}

/// Precondition: each payload is shorter than 4 GiB.
inline shared_bytes encode_bundle(const group_bundle& bundle) {
    std::size_t size = bundle_header_bytes;
    for (const bundle_item& item : bundle.items) size += item.encoded_bytes();
    byte_buffer out;
    out.reserve(size);
    append_bytes(out, bytes_le(bundle_magic, bundle_version, bundle.stamp.run, bundle.stamp.serial));
    for (const bundle_item& item : bundle.items) {
        append_bytes(out, bytes_le(std::to_underlying(item.kind), item.group.value, item.number.value,
                                   static_cast<std::uint32_t>(item.payload.size())));
        append_bytes(out, item.payload.view());
    }
    return shared_bytes(std::move(out));
}

/// Checks the whole bundle, with the payloads of its signals. Errors: corrupt, truncated, too_large, newer_format.
inline result<group_bundle> decode_bundle(const shared_bytes& bytes) {
    if (bytes.size() < bundle_header_bytes) return error_code(errc::truncated);
    byte_reader in(bytes.view());
    const auto magic = in.number<std::uint32_t>();
    const auto version = in.number<std::uint8_t>();
    if (magic != bundle_magic || version == 0) return error_code(errc::corrupt);
    if (version > bundle_version) return error_code(errc::newer_format);
    group_bundle bundle;
    bundle.stamp.run = in.number<std::uint64_t>();
    bundle.stamp.serial = in.number<std::uint64_t>();
    while (!in.finished()) {
        if (bundle.items.size() == bundle_items_max) return error_code(errc::too_large);
        bundle_item& item = bundle.items.emplace_back();
        item.kind = static_cast<bundle_item_kind>(in.number<std::uint8_t>());
        item.group = group_id(in.number<std::uint64_t>());
        item.number = link_number(in.number<std::uint64_t>());
        const byte_view payload = in.bytes(in.number<std::uint32_t>());
        if (in.failed()) return error_code(errc::truncated);
        if (!is_valid_bundle_item(item.kind, payload)) return error_code(errc::corrupt);
        // A group may keep a frame for long. A small frame must not keep the whole bundle in memory.
        if (payload.size() < bytes.size() / 2) item.payload = shared_bytes::copy_of(payload);
        else item.payload = bytes.slice(bytes.size() - in.left() - payload.size(), payload.size());
    }
    return bundle;
}

}  // namespace lockstep::detail
