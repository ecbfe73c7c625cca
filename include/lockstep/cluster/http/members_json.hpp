// The members of a cluster, and the results of their changes, as JSON. The keys are a stable interface: docs/http_api.md.
#pragma once

#include <lockstep/admin/json_text.hpp>
#include <lockstep/cluster/member/member_change.hpp>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include <string>
#include <utility>
#include <vector>

namespace lockstep {
namespace detail {

inline boost::json::array to_json_array(const std::vector<member_status>& members) {
    boost::json::array out;
    for (const auto& one : members) {
        boost::json::array unlinked;
        for (const node_id other : one.unlinked) unlinked.emplace_back(other.value);
        out.push_back(boost::json::object{{"id", one.id.value},
                                          {"address", json_text(one.address)},
                                          {"key", one.key.empty() ? std::string() : one.key.to_string()},
                                          {"kind", to_string(one.kind)},
                                          {"voter", one.voter},
                                          {"counts", one.counts},
                                          {"joining", one.joining},
                                          {"leaving", one.leaving},
                                          {"replaces", one.replaces.value},
                                          {"follows", one.follows.value},
                                          {"needed", one.needed},
                                          {"unlinked", std::move(unlinked)}});
    }
    return out;
}

}  // namespace detail

inline std::string to_json(const invite_result& result) {
    return boost::json::serialize(boost::json::object{{"invitation", detail::json_text(result.invitation)}});
}

inline std::string to_json(const change_result& result) {
    const bool is_done = result.outcome == change_result::what::done;
    boost::json::object out{{"ok", is_done}, {"waiting_for", is_done ? std::string() : detail::json_text(result.text)}};
    if (is_done && !result.text.empty()) out["warning"] = detail::json_text(result.text);
    return boost::json::serialize(out);
}

}  // namespace lockstep
