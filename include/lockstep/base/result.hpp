// A value or an error code, as returned by all synchronous functions that can fail.
#pragma once

#include <lockstep/base/errc.hpp>

#include <boost/system/result.hpp>

namespace lockstep {

/// Usage: `result<T> r = f(); if (!r) return r.error(); use(*r);`
template <class T = void>
using result = boost::system::result<T, error_code>;

}  // namespace lockstep

/// Evaluates `expression`, which must yield a result. If it holds an error, the enclosing function returns that error.
#define LOCKSTEP_TRY(expression)                                                                                       \
    do {                                                                                                               \
        if (auto lockstep_try_ = (expression); !lockstep_try_) return lockstep_try_.error();                           \
    } while (false)
