// Makes the secrets of the admin server: its token, and the tickets and sessions of its page.
#pragma once

#include <lockstep/base/result.hpp>
#include <lockstep/base/sha256.hpp>
#include <lockstep/os/file_error.hpp>

#include <unistd.h>

#include <string>

namespace lockstep::os {

/// 64 hexadecimal digits from the kernel's random source.
inline result<std::string> new_secret() {
    content_hash random;
    if (::getentropy(random.bytes.data(), random.bytes.size()) != 0) return file_error(errno);
    return random.to_string();
}

}  // namespace lockstep::os
