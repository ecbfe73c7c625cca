// POST /verify: checks and repairs this node's files, and streams the progress. API: docs/http_api.md.
#pragma once

#include <lockstep/folder/http/admin_hooks.hpp>
#include <lockstep/folder/http/history_json.hpp>
#include <lockstep/folder/http/history_source.hpp>

#include <boost/json/serialize.hpp>

#include <cstddef>
#include <string>
#include <utility>

namespace lockstep::detail {

inline body_piece lines_of(const verify_progress& progress) {
    static constexpr const char* kinds[] = {"repaired", "damaged", "unverified", "edited"};
    body_piece piece{.next = progress.is_last ? body_piece::then::end : body_piece::then::more};
    for (const verify_finding& finding : progress.findings) {
        boost::json::object line{{"what", kinds[static_cast<std::size_t>(finding.what)]}};
        put_path(line, "path", finding.path);
        line["why"] = json_text(finding.why);
        piece.bytes += boost::json::serialize(line) + '\n';
    }
    const boost::json::object line{{"what", progress.is_last ? "end" : "progress"}, {"files_done", progress.files_done},
                                   {"files_total", progress.files_total},           {"bytes_done", progress.bytes_done},
                                   {"bytes_total", progress.bytes_total},           {"waiting", progress.waiting}};
    piece.bytes += boost::json::serialize(line) + '\n';
    return piece;
}

inline admin_answer verify_answer(const admin_hooks& hooks, const std::string& path) {
    if (!hooks.verify) return admin_answer::failure(http_status::not_implemented, "this server verifies no files");
    auto begun = hooks.verify(path);
    if (begun.error() == errc::not_found) {
        const std::string searched = hooks.status().only.empty() ? "the cluster" : "the part that this reader holds";
        return admin_answer::failure(http_status::not_found, searched + " has no file or directory " + path);
    }
    if (!begun)
        return admin_answer::failure(http_status::service_unavailable,
                                     "the node has not started yet: it waits for " + hooks.status().waiting_for);
    return lines_answer([run = std::move(*begun)](piece_taker taker) {
        run->next([take = std::move(taker)](const verify_progress& progress) { take(lines_of(progress)); });
    });
}

/// Lifetime: `hooks` must outlive the route.
inline admin_route verify_route(const admin_hooks& hooks) {
    auto react = [&hooks](const query& given, const http_request&) { return verify_answer(hooks, given.path()); };
    return {"/verify", http_verb::post, admin_route::access::token, {"path"}, react};
}

}  // namespace lockstep::detail
