// Declarations shared by both translation units.
#pragma once

#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/tree/apply.hpp>
#include <lockstep/raft/core.hpp>

#ifdef LOCKSTEP_SEPARATE_COMPILATION
#error "a consumer has the library header-only unless it says otherwise"
#endif

/// Returns the result of digest_here() as compiled in two.cpp.
std::uint64_t digest_elsewhere(const std::vector<lockstep::raft::entry>& log);

/// Applies a log to an empty tree and returns the tree's digest. Both translation units compile this function, so they
/// instantiate and link the same inline library functions.
static inline std::uint64_t digest_here(const std::vector<lockstep::raft::entry>& log) {
    lockstep::folder::tree tree;
    for (const auto& entry : log)
        if (auto command = lockstep::decode_command(entry.data)) lockstep::folder::apply(tree, entry.index, *command);
    return tree.digest();
}
