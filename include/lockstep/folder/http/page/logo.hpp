// The logo of the page.
#pragma once

#include <lockstep/folder/http/page/asset.hpp>

namespace lockstep::detail::page {

inline constexpr asset logo{"/page.svg", R"asset(<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 24 24">
  <rect width="24" height="24" rx="6" fill="#3451d1"/>
  <path d="m5.5 8 3 4-3 4M10.7 8l3 4-3 4M15.9 8l3 4-3 4" fill="none" stroke="#fff" stroke-width="1.8"
        stroke-linecap="round" stroke-linejoin="round"/>
</svg>
)asset"};

}  // namespace lockstep::detail::page
