// Hashes many chunks in one call. SHA-256 is serial within a message, but a vector register can hold the states of 8 or
// 16 messages. On x86-64 processors without SHA instructions, that is several times as fast as OpenSSL.
#pragma once

#include <lockstep/base/sha256.hpp>

#include <span>
#include <vector>

namespace lockstep::content::detail {

/// Returns the sha256() of each message.
LOCKSTEP_DECL std::vector<content_hash> hash_each(std::span<const byte_view> messages);

}  // namespace lockstep::content::detail

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/content/impl/hash_each.ipp>
#endif
