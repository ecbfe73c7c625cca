// The files with which a node proves its host, and checks those of its peers (docs/certificates.md).
#pragma once

#include <string>

namespace lockstep {

/// Paths of PEM files. Either all are empty, or none is.
struct certificate_files {
    std::string authority{};    ///< the certificates of the authorities that this node trusts
    std::string certificate{};  ///< this node's certificate, followed by its intermediate ones
    std::string key{};          ///< the private key of that certificate, without a passphrase

    bool empty() const noexcept { return authority.empty() && certificate.empty() && key.empty(); }
};

}  // namespace lockstep
