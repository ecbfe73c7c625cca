// Parses JSON without changing a number. Boost.JSON 1.81 may get the last digit wrong, and has no option against that.
#pragma once

#include <boost/json/value.hpp>

#include <string_view>

namespace sql {

/// Like boost::json::parse(). Precondition: the program has the C locale.
boost::json::value parse_exactly(std::string_view text, boost::system::error_code& error);

}  // namespace sql
