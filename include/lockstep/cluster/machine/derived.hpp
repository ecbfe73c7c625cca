// Marks a member that serialize() leaves out on purpose. See docs/concepts/replicable.md.
#pragma once

#include <cstddef>
#include <memory>

namespace lockstep {

/// Has no bytes in any archive.
struct derived_member {
    const void* address;
    std::size_t size;

    void serialize(auto&) {}
};

/// Says that `member` need not be stored, as in `ar(books, lockstep::derived(index))`. A load leaves it as it is, so
/// your code must rebuild it, or must not depend on it.
template <class T>
derived_member derived(const T& member) noexcept {
    return {std::addressof(member), sizeof(T)};
}

}  // namespace lockstep
