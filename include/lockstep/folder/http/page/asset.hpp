// One file of the page. The files are string literals, because the library has no build step.
// tests/program/web/check_sources.py formats, lints and type-checks them.
#pragma once

#include <string_view>

namespace lockstep::detail::page {

struct asset {
    std::string_view path;
    std::string_view text;

    constexpr const char* content_type() const noexcept {
        if (path.ends_with(".js")) return "text/javascript; charset=utf-8";
        if (path.ends_with(".css")) return "text/css; charset=utf-8";
        return path.ends_with(".svg") ? "image/svg+xml" : "text/html; charset=utf-8";
    }
};

}  // namespace lockstep::detail::page
