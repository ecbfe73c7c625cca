// How both ends of a probe prove the secret. TLS has proven their keys, and each proof covers both keys and its
// direction. So a node that receives a proof can neither pass it on nor send it back. No I/O.
#pragma once

#include <lockstep/base/hmac.hpp>
#include <lockstep/base/keys.hpp>
#include <lockstep/folder/rendezvous/messages.hpp>

#include <string>
#include <string_view>
#include <utility>

namespace lockstep::rendezvous {

struct connection_keys {
    public_key dialler;
    public_key acceptor;
};

inline constexpr std::string_view query_label = "lockstep probe query";
inline constexpr std::string_view answer_label = "lockstep probe answer";

inline content_hash proof_of(const std::string& secret, std::string_view label, const connection_keys& keys) {
    byte_buffer message;
    append_text(message, label);
    for (const public_key* key : {&keys.dialler, &keys.acceptor})
        append_bytes(message, std::as_bytes(std::span(key->bytes)));
    return hmac_sha256(as_bytes(secret), byte_view(message));
}

/// Nothing proves an empty secret.
inline bool proves(const content_hash& proof, const std::string& secret, std::string_view label,
                   const connection_keys& keys) {
    return !secret.empty() && is_same_code(proof, proof_of(secret, label, keys));
}

/// The answer of a node with the settings `own`. It says `is` only to a sender that it would admit.
inline probe_answer answer_to(const probe_query& query, const connection_keys& keys, const settings& own, standing is) {
    if (proves(query.proof, own.secret, query_label, keys))
        return {proof_of(own.secret, answer_label, keys), is, own.names};
    if (!proves(query.proof, own.reader_secret, query_label, keys)) return {};
    return {proof_of(own.reader_secret, answer_label, keys),
            query.role == newcomer_role::reader ? is : standing::only_readers};
}

/// An answer without a valid proof is that of a stranger, whatever it says.
inline probe_answer believed(probe_answer answer, const connection_keys& keys, const std::string& secret) {
    return proves(answer.proof, secret, answer_label, keys) ? std::move(answer) : probe_answer{};
}

}  // namespace lockstep::rendezvous
