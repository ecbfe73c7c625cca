#pragma once

#include <lockstep/content/hash_each.hpp>
#include <lockstep/content/impl/side_by_side.hpp>

namespace lockstep::content::detail {

LOCKSTEP_DECL std::vector<content_hash> hash_each(std::span<const byte_view> messages) {
    static const std::optional<sha256_kernel> kernel = kernel_that_beats_openssl();
    return hash_each_with(kernel, messages);
}

}  // namespace lockstep::content::detail
