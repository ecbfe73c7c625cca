// A type that gains a field in the way that is usual with cereal. The macro must stand outside a test's namespace.
#pragma once

#include <cereal/cereal.hpp>

#include <cstdint>

template <std::uint32_t ClassVersion>
struct versioned_page {
    int added = 0;
    void serialize(auto& ar, std::uint32_t stored) {
        if (ClassVersion >= 1 && stored >= 1) ar(added);
    }
};
CEREAL_CLASS_VERSION(versioned_page<1>, 1)
