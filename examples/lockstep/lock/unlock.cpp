// `lockstep unlock`: ends the lock of a holder that is gone.
#include "../client/admin_client.hpp"
#include "../client/host_names.hpp"
#include "../client/node_connection.hpp"
#include "lock.hpp"

#include <lockstep/base/parse_number.hpp>
#include <lockstep/folder/http/query.hpp>
#include <lockstep/folder/http/wording/json_fields.hpp>
#include <lockstep/folder/tree/locks.hpp>

#include <cstdio>

namespace program {
namespace {

constexpr std::chrono::seconds unlock_time_max{30};
constexpr std::chrono::milliseconds unlock_poll_interval{50};

bool lists_fence(const answer& status, std::uint64_t fence) {
    return std::ranges::any_of(lockstep::wording::list_of(status.body, "locks"), [fence](const auto* lock) {
        return lockstep::wording::number_of(*lock, "fence") == fence;
    });
}

}  // namespace

int unlock_command(const command_line& line, const node_target& node) {
    if (line.operands.empty() || !lockstep::folder::valid_lock_name(line.operands.front()))
        return complain("the NAME of a lock is required: `lockstep status` shows it", wrong_usage);
    const std::uint64_t fence = lockstep::parse_number<std::uint64_t>(line.lock.gone.value_or("")).value_or(0);
    if (line.lock.gone && fence == 0)
        return complain("--gone " + *line.lock.gone + ": expected a fence, as `lockstep status` shows it", wrong_usage);
    if (!find_local_node(node)) return 1;

    const std::string& name = line.operands.front();
    const std::string about = "unlock " + name + ": ";
    const auto deadline = std::chrono::steady_clock::now() + unlock_time_max;
    const answer got =
        post(node, with_query("/unlock", {{"name", name}, {"fence", std::to_string(fence)}}), unlock_time_max);
    if (!got.problem.empty()) return complain(got.problem);
    if (got.status != 200) return complain(about + with_host_names(node, unexpected_answer_text(node, got)));
    while (std::chrono::steady_clock::now() < deadline) {
        const answer status = ask_status(node);
        if (!status.problem.empty()) return complain(status.problem);
        if (!lists_fence(status, fence)) {
            std::printf("the lock with fence %s has ended\n", std::to_string(fence).c_str());
            return 0;
        }
        wait_for(unlock_poll_interval);
    }
    return complain(about + "the lock is still held: its holder has renewed it, or no majority answers");
}

}  // namespace program
