// The kinds of files that hold a large content, besides those of the local tree.
#pragma once

#include <cstdint>

namespace lockstep::spares {

enum class role : std::uint8_t {
    // Private copies, which only content_files deletes:
    draft,
    retired,  ///< still in staging
    shelved,
    clone,
    // Sources that a user may change:
    displaced,  ///< replaced, but perhaps open
    lent,       ///< a user's file whose content is not proposed yet
    leaving,    ///< the file has left the local tree, and the next sweep shows whether it was retired
};
constexpr bool is_private(role r) noexcept { return r <= role::clone; }

}  // namespace lockstep::spares
