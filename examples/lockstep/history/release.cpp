// The command `release`, which sends files that the node withholds. See docs/operating/ignore.md.
#include "../printable.hpp"
#include "history_client.hpp"
#include "history_commands.hpp"

#include <lockstep/folder/http/wording/figures.hpp>
#include <lockstep/folder/http/wording/json_fields.hpp>

namespace program {

int release_paths(node_connection& node, const history_request& asked) {
    node.post("/barrier?timeout_ms=3000");  // for the files of a moment ago; the command works without it
    const answer got = node.post(with_query("/release", {{"path", asked.path}}));
    if (!got.problem.empty() || got.status != 200) return complain_of(got);
    const std::uint64_t count = number_of(got.body, "released");
    if (count == 0)
        return complain("`lockstep status` lists no withheld path at or below " + shown_path(asked.path) +
                        ". `lockstep why` tells how it stands");
    if (asked.json) print_line(boost::json::serialize(boost::json::object{{"released", count}}));
    else print_line("released " + counted(count, "path", "paths"));
    const std::string missing = pass_barrier(node);
    return missing.empty() ? 0 : complain(missing + ". The node sends the released files when it can");
}

}  // namespace program
