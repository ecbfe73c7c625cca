// The term that a command is bound to.
#pragma once

#include <lockstep/base/ids.hpp>

namespace lockstep {

/// `node.async_apply(command, in_term(mine), token)`, where `mine` comes from async_lead().
struct in_term {
    constexpr explicit in_term(lockstep::term t) noexcept : term(t) {}
    lockstep::term term;
};

}  // namespace lockstep
