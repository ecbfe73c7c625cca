#include "page.hpp"

#include "admin_client.hpp"
#include "commands.hpp"
#include "json_fields.hpp"
#include "status_text.hpp"

#include <lockstep/http/status_json.hpp>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include <chrono>
#include <cstdio>
#include <utility>

namespace program {

std::string overview_json(const lockstep::node_status& status) {
    const boost::json::object fields = boost::json::parse(lockstep::to_json(status)).as_object();
    const auto now = std::chrono::system_clock::now();
    const std::string text = status_text(fields, now, /*with_details=*/false);
    boost::json::object nodes;
    for (const auto& [id, line] : progress_of_nodes(fields, now)) nodes[std::to_string(id)] = line;
    return boost::json::serialize(boost::json::object{{"summary", text.substr(0, text.find('\n'))},
                                                      {"catching_up", is_catching_up(fields)},
                                                      {"nodes", std::move(nodes)},
                                                      {"status", fields}});
}

int print_page_address(const node_target& node) {
    const answer got = post(node, "/open-page", std::chrono::seconds(30));
    if (!got.problem.empty()) return complain(got.problem);
    if (got.status == 404) return complain("page: the node runs an earlier release, which has no page");
    if (!has(got.body, "url", boost::json::kind::string)) return complain(unexpected_answer_text(node, got));
    std::printf("%s\n", text_of(got.body, "url").c_str());
    return 0;
}

}  // namespace program
