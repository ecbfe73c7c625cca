// Checks that OpenSSL offers the algorithms that a node needs. The machine's openssl.cnf may leave out any of them.
#pragma once

#include <string>

namespace program {

/// Each returns a message that names a missing algorithm, or nothing.
std::string check_hash_algorithm();
std::string check_key_algorithms();

}  // namespace program
