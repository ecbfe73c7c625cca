// POST /page-restore and POST /page-resolve: the only requests that edit files. API: docs/http_api.md.
#pragma once

#include <lockstep/base/parse_number.hpp>
#include <lockstep/folder/http/admin_route.hpp>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// What a person has asked for on the page.
struct page_edit {
    enum class what : std::uint8_t { restore, keep_copy, keep_original, merge };
    what kind = what::restore;
    std::string path;  ///< in the tree, and not its top: the path to restore, or the conflict copy
    log_index at;      ///< the version to restore
    log_index seen;    ///< the edit must be refused if its files have changed since this index
};

struct page_edit_result {
    bool ok = false;
    std::string text;  ///< for the person: why the edit has failed, or a remark
};

/// Makes an edit, and calls its second argument once, on the server's event loop. It must not block.
using page_editor = unique_function<void(const page_edit&, unique_function<void(page_edit_result)>)>;

namespace detail {

inline admin_reaction begin_edit(const std::shared_ptr<page_editor>& editor, page_edit::what kind, const query& given) {
    const auto at = parse_number<std::uint64_t>(given.text("at")),
               seen = parse_number<std::uint64_t>(given.text("seen"));
    if (given.path().empty() || !seen) return bad_request("path is required, and seen must be an index");
    if (kind == page_edit::what::restore && !at) return bad_request("at must be an index");
    const page_edit edit{kind, given.path(), log_index(at.value_or(0)), log_index(*seen)};
    return admin_wait([editor, edit](answer_taker answer) {
        (*editor)(edit, [send = std::move(answer)](const page_edit_result& ended) {
            if (!ended.ok) return send(admin_answer::failure(http_status::conflict, ended.text));
            send({http_status::ok, boost::json::serialize(boost::json::object{{"remark", json_text(ended.text)}})});
        });
        return unique_function<void()>();  // an edit goes on when its tab is closed
    });
}

inline std::vector<admin_route> page_edit_routes(page_editor edit) {
    using what = page_edit::what;
    const auto editor = std::make_shared<page_editor>(std::move(edit));
    auto restore = [editor](const query& given, const http_request&) {
        return begin_edit(editor, what::restore, given);
    };
    auto resolve = [editor](const query& given, const http_request&) -> admin_reaction {
        const std::string keep = given.text("keep");
        if (keep == "merged") return begin_edit(editor, what::merge, given);
        if (keep != "copy" && keep != "original") return bad_request("keep must be copy, original or merged");
        return begin_edit(editor, keep == "copy" ? what::keep_copy : what::keep_original, given);
    };
    constexpr auto session = admin_route::access::session;
    std::vector<admin_route> routes;
    routes.push_back({"/page-restore", http_verb::post, session, {"path", "at", "seen"}, std::move(restore)});
    routes.push_back({"/page-resolve", http_verb::post, session, {"path", "keep", "seen"}, std::move(resolve)});
    return routes;
}

}  // namespace detail
}  // namespace lockstep
