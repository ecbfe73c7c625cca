// The command `why`: says how one path stands on a node.
#include "../printable.hpp"
#include "history_client.hpp"
#include "history_commands.hpp"

#include <lockstep/folder/http/wording/json_fields.hpp>

#include <algorithm>
#include <cstdio>

namespace program {
namespace {

/// Such as "nodes 2, 3". Empty if no node is behind.
std::string behind_text(const boost::json::object& about) {
    if (!has(about, "behind", boost::json::kind::array)) return {};
    const boost::json::array& nodes = about.at("behind").get_array();
    std::string text;
    for (const boost::json::value& id : nodes)
        text += (!text.empty() ? ", " : nodes.size() == 1 ? "node " : "nodes ") + boost::json::serialize(id);
    return text;
}

}  // namespace

int print_why(node_connection& node, const history_request& asked) {
    const answer got = node.get(with_query("/why", {{"path", asked.path}}));
    if (!got.problem.empty() || got.status != 200) return complain_of(got);
    if (asked.json) {
        print_line(got.text);
        return 0;
    }
    std::string state = text_of(got.body, "state");
    std::ranges::replace(state, '_', ' ');
    print_line(shown_path(asked.path) + ": " + state + ": " + text_of(got.body, "reason"));
    if (const std::string behind = behind_text(got.body); !behind.empty()) print_line("not yet on " + behind);
    if (const boost::json::object& last = group_of(got.body, "last"); !last.empty())
        std::fputs(("last edit:\n" + record_text(record_of(last), ask_host_names(node))).c_str(), stdout);
    return 0;
}

}  // namespace program
