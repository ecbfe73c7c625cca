#include <sim/all/stand_in_edits.hpp>

#include <sim/all/quiet_draft.hpp>
#include <sim/faults/fault_mix.hpp>

#include <array>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {
namespace {

using namespace std::chrono_literals;

/// Each share is a directory with a file. It gets one edit in each round.
class lacking_server_run : quiet_draft {
public:
    explicit lacking_server_run(std::uint64_t seed) : quiet_draft(seed, "stand-in edits") {
        s_.faulty = first_edits + (rounds + 1) * round_time;
        lacking_ = any_node();
        server_tunables& servers = s_.tuned.servers;
        servers.owners = 123;
        servers.late_accounts = lacking_.value;
        servers.edits_apart = round_time - 1s;
        // The machine has then written the real rights, and its disk keeps the account's number.
        if (random_.one_in(4)) servers.vanish_after = first_edits + round_time - 1s;
    }

    scenario take() && {
        for (int share = 0; share < shares; ++share) add_share("share" + std::to_string(share));
        for (int round = 1; round <= rounds; ++round)
            if (random_.one_in(3)) {
                const duration at = first_edits + round * round_time + draw(random_, 0ms, 100ms) - 50ms;
                add_fault(s_, at, fault_kind::crash, lacking_, 500ms).how = crash_kind::process;
            }
        order_by_time(s_.edits);
        return std::move(s_);
    }

private:
    static constexpr int shares = 32, rounds = 5;
    static constexpr duration first_edits = 3s, round_time = 8s;

    /// Only other machines can name `cy`.
    std::string any_account(node_id node) {
        if (node != lacking_ && random_.one_in(2)) return "cy";
        return one_of(random_, std::array{"root", "ann", "bob", "4000"});
    }

    edit_order any_rights(node_id node, const std::string& path, bool is_directory) {
        const std::string user = any_account(node), group = any_account(node);
        const std::string list = is_directory && !random_.one_in(3) ? "d:" : "";
        const std::string entry = list + (random_.one_in(2) ? "u:" + user : "g:" + group);
        const std::string bits = one_of(random_, std::array{":---", ":r--", ":rwx"});
        const std::array of_files{0400u, 0440u, 0444u, 0500u, 0600u, 0604u, 0640u,
                                  0644u, 0660u, 0666u, 0700u, 0744u, 0770u, 0775u};
        const std::array of_directories{0700u, 0705u, 0750u, 0755u, 01777u, 02700u, 02750u, 02770u, 02775u};
        const std::uint64_t what = random_.below(20);
        if (what < 5)
            return {edit_verb::chown, path, one_of(random_, std::array{user + ":", ":" + group, user + ":" + group})};
        if (what < 11) return {edit_verb::setfacl, path, entry + bits};
        if (what < 12) return {edit_verb::setfacl, path, list + "m:" + bits};
        if (what < 14) return {edit_verb::setfacl, path, random_.one_in(4) ? "none" : "-" + entry};
        return {edit_verb::chmod, path, {}, is_directory ? one_of(random_, of_directories) : one_of(random_, of_files)};
    }

    void add_share(const std::string& share) {
        using enum edit_verb;
        const node_id other = next_node(lacking_);
        std::string file = share + "/file";
        add(first_edits, other, {mkdir, share, {}});
        const bool inherits = random_.one_in(2);
        if (!inherits) add(first_edits, other, {write, file, {}, 50});
        for (auto left = random_.between(2, 6); left != 0; --left)
            add(first_edits, other, any_rights(other, share, true));
        if (inherits) add(first_edits, other, {write, file, {}, 50});
        add(first_edits, other, {chmod, file, {}, one_of(random_, std::array{0644u, 0660u, 0666u, 0775u})});
        for (auto left = random_.between(1, 5); left != 0; --left)
            add(first_edits, other, any_rights(other, file, false));

        for (int round = 1; round <= rounds; ++round) {
            const duration at = first_edits + round * round_time;
            const node_id node = random_.one_in(6) ? other : lacking_;
            const std::string fresh = share + "/new" + std::to_string(round);
            const std::uint64_t what = random_.below(12);
            if (what < 4) add(at, node, any_rights(node, file, false));
            else if (what < 7) add(at, node, any_rights(node, share, true));
            else if (what < 9) add(at, node, {one_of(random_, std::array{save, save, write, append}), file, {}, 60});
            else if (what < 10) add(at, node, {move, std::exchange(file, fresh), fresh});
            else if (what < 11) add(at, node, {write, fresh, {}, 70});
            else add(at, node, {mkdir, fresh, {}});
        }
    }

    node_id lacking_;
};

}  // namespace

scenario draw_stand_in_edits(std::uint64_t seed) { return lacking_server_run(seed).take(); }

}  // namespace lockstep::sim
