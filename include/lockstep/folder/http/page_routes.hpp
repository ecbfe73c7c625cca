// The files of the page, and GET /overview, which the page asks every second. See docs/operating/monitoring.md.
#pragma once

#include <lockstep/folder/http/admin_route.hpp>
#include <lockstep/folder/http/page/acts_script.hpp>
#include <lockstep/folder/http/page/attention_script.hpp>
#include <lockstep/folder/http/page/changes_script.hpp>
#include <lockstep/folder/http/page/dom_script.hpp>
#include <lockstep/folder/http/page/edits_script.hpp>
#include <lockstep/folder/http/page/files_script.hpp>
#include <lockstep/folder/http/page/layout.hpp>
#include <lockstep/folder/http/page/logo.hpp>
#include <lockstep/folder/http/page/main_script.hpp>
#include <lockstep/folder/http/page/markup.hpp>
#include <lockstep/folder/http/page/requests_script.hpp>
#include <lockstep/folder/http/page/status_script.hpp>
#include <lockstep/folder/http/page/style.hpp>
#include <lockstep/folder/http/page/text_script.hpp>

#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

inline admin_answer page_answer(const page::asset& file) {
    // With the last directive, the browser refuses to parse any string of a script as markup.
    constexpr const char* policy = "default-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'; "
                                   "require-trusted-types-for 'script'";
    admin_answer answer{http_status::ok, std::string(file.text), file.content_type()};
    answer.headers.emplace_back("Content-Security-Policy", policy);
    return answer;
}

inline std::vector<admin_route> page_routes(unique_function<std::string()> overview) {
    std::vector<admin_route> routes;
    for (const page::asset& file :
         {page::markup, page::logo, page::style, page::layout, page::main_script, page::acts_script,
          page::attention_script, page::changes_script, page::dom_script, page::edits_script, page::files_script,
          page::requests_script, page::status_script, page::text_script})
        routes.push_back({.path = file.path,
                          .needs = admin_route::access::anybody,
                          .react = [file](const query&, const http_request&) { return page_answer(file); }});
    routes.push_back({.path = "/overview",
                      .needs = admin_route::access::token_unless_open,
                      .react = [json = std::move(overview)](const query&, const http_request&) {
                          return admin_answer{http_status::ok, json()};
                      }});
    return routes;
}

}  // namespace lockstep::detail
