// The answer to GET /overview: the status, with the words and the colours that the page shows for it.
#pragma once

#include <lockstep/folder/http/status_json.hpp>
#include <lockstep/folder/http/wording/summary.hpp>

#include <boost/json/parse.hpp>

namespace lockstep {

inline std::string overview_json(const node_status& status) {
    namespace view = wording::view;
    const auto tone_of = [](view::standing how) -> const char* {
        if (how == view::standing::in_step) return "good";
        if (how == view::standing::catching_up) return "busy";
        return how == view::standing::unreachable ? "bad" : "warn";
    };
    const boost::json::object fields = boost::json::parse(to_json(status)).as_object();
    const view::cluster all(fields);
    const auto now = std::chrono::system_clock::now();
    const view::summary summary = view::summary_of(all, now);
    boost::json::object nodes;
    for (const auto& [id, line] : view::progress_of_nodes(all, now))
        nodes[std::to_string(id)] = boost::json::object{{"tone", tone_of(line.how)}, {"text", line.text}};
    for (const auto* peer : all.peers)
        if (all.is_away(*peer)) nodes[std::to_string(wording::number_of(*peer, "id"))].as_object()["tone"] = "warn";
    const auto notes = view::shape_notes(all);
    return boost::json::serialize(boost::json::object{{"in_sync", summary.is_in_sync},
                                                      {"headline", summary.headline},
                                                      {"detail", summary.detail},
                                                      {"offline", all.is_offline()},
                                                      {"catching_up", view::is_catching_up(fields)},
                                                      {"nodes", std::move(nodes)},
                                                      {"notes", boost::json::array(notes.begin(), notes.end())},
                                                      {"status", fields}});
}

}  // namespace lockstep
