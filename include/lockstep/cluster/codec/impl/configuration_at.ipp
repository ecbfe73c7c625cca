// Encodes a configuration and its index as a field of a message. Format: docs/internals/formats/members.md.
#pragma once

#include <lockstep/cluster/codec/archive.hpp>
#include <lockstep/raft/configuration.hpp>

#include <utility>

namespace lockstep::raft {

inline void save(codec::output_archive& ar, const configuration_at& c) { ar(c.index, encode_configuration(c.value)); }

inline void load(codec::input_archive& ar, configuration_at& c) {
    shared_bytes bytes;
    ar(c.index, bytes);
    auto decoded = decode_configuration(bytes.view());
    if (!decoded) throw codec::malformed{decoded.error() == errc::newer_format ? errc::newer_format : errc::corrupt};
    c.value = std::move(*decoded);
}

}  // namespace lockstep::raft
