// Texts, times and errors as the JSON of an admin server writes them.
#pragma once

#include <lockstep/admin/escapes.hpp>
#include <lockstep/base/time.hpp>

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep {
namespace detail {

/// Converts bytes to UTF-8. Invalid bytes are shown as \xNN.
inline std::string json_text(std::string_view bytes) { return wording::escaped(bytes, /*keeps_controls=*/true); }

inline std::int64_t milliseconds(duration d) {
    return std::chrono::duration_cast<std::chrono::milliseconds>(d).count();
}

}  // namespace detail

/// The answer to a request that failed.
inline std::string error_json(const std::string& why) {
    return boost::json::serialize(boost::json::object{{"error", detail::json_text(why)}});
}

}  // namespace lockstep
