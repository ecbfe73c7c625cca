// Helpers for tests in which the members of a cluster change.
#pragma once

#include <tests/node/replicated_cluster.hpp>

#include <functional>
#include <optional>
#include <string>
#include <utility>

namespace replicated_test {

using namespace std::chrono_literals;

/// The members as a machine sees them, with learners in brackets: "1 2 3 (4)".
inline std::string roles(test_cluster& c, std::uint64_t machine) {
    std::string text;
    for (const member_status& m : c.at(machine).node->members().list) {
        const std::string id = std::to_string(m.id.value);
        text += (text.empty() ? "" : " ") + (m.voter ? id : "(" + id + ")");
    }
    return text;
}

inline bool becomes(test_cluster& c, std::uint64_t machine, const std::string& expected) {
    const auto is_settled = [&] {
        const raft::core* core = c.at(machine).node->core();
        return core && !core->configuration().value.is_joint() && core->configuration().index <= core->commit_index();
    };
    c.rt.run_until([&] { return roles(c, machine) == expected && is_settled(); }, 1min);
    UNSCOPED_INFO(roles(c, machine) + "\n" + c.at(machine).observer.text);
    return roles(c, machine) == expected;
}

struct keyed_cluster : test_cluster {
    /// Founds a cluster on machine 1, and lets the machines up to `size` join it.
    explicit keyed_cluster(std::uint64_t size) : test_cluster(0) {
        REQUIRE_FALSE(run(1).code);
        for (std::uint64_t machine = 2; machine <= size; ++machine) REQUIRE_FALSE(run(machine, invite(1)).code);
        if (size == 3) REQUIRE(becomes(*this, 1, "1 2 3"));
    }

    start_result run(std::uint64_t machine, const std::string& join = {}, const std::string& listen = {}) {
        replicated_options o = options(machine);
        o.id = no_node;
        o.join = join;
        if (!listen.empty()) o.listen = listen;
        if (adjust) std::exchange(adjust, {})(o);
        return *start(machine, std::move(o)).started;
    }
    std::string invite(std::uint64_t machine, node_id replaces = no_node) {
        REQUIRE(rt.run_until([&] { return at(machine).node->leader() != no_node; }));
        return at(machine).node->invite(replaces).invitation;
    }

    std::function<void(replicated_options&)> adjust;  ///< changes the options of the next start
};

inline change_result change(test_cluster& c, std::uint64_t machine, const member_change& wanted) {
    std::optional<change_result> outcome;
    c.at(machine).node->change_members(wanted, 20s, [&](change_result r) { outcome = std::move(r); });
    REQUIRE(c.rt.run_until([&] { return outcome.has_value(); }));
    return *outcome;
}
inline change_result change(test_cluster& c, std::uint64_t machine, member_change::what kind, std::uint64_t node) {
    return change(c, machine, {kind, node_id(node)});
}
inline change_result remove(test_cluster& c, std::uint64_t machine, std::uint64_t node) {
    return change(c, machine, member_change::what::remove, node);
}

inline bool commits(test_cluster& c, std::uint64_t machine) {
    const std::size_t before = c.applied;
    return c.propose(machine, "command") && c.rt.run_until([&] { return c.applied > before; }, 1min);
}

inline bool says(const start_result& result, const std::string& text) {
    UNSCOPED_INFO(result.text);
    return result.code && result.text.find(text) != std::string::npos;
}

/// An open cluster whose nodes start with a list of founders. Machines and nodes have the same numbers.
struct founded_cluster : test_cluster {
    explicit founded_cluster(std::uint64_t size = 3) : test_cluster(0) {
        for (std::uint64_t id = 1; id <= size; ++id) founders.push_back({node_id(id), address(id)});
        for (std::uint64_t id = 1; id <= size; ++id) REQUIRE_FALSE(run(id).code);
        REQUIRE(commits(*this, 1));
    }

    static std::string address(std::uint64_t id) { return "node" + std::to_string(id); }
    start_result run(std::uint64_t id, const std::function<void(replicated_options&)>& adjust = {}) {
        std::filesystem::create_directory(directory(id));
        replicated_options o = options(id);
        o.founders = founders;
        if (adjust) adjust(o);
        return *start(id, std::move(o)).started;
    }
    void wipe(std::uint64_t id) {
        members.erase(id);
        std::filesystem::remove_all(directory(id));
    }

    /// Returns "done", or the text of any other result.
    std::string ask(std::uint64_t machine, const member_change& wanted) {
        const change_result result = change(*this, machine, wanted);
        if (result.outcome == change_result::what::done) return "done";
        return (result.outcome == change_result::what::waiting ? "waits for " : "") + result.text;
    }
    std::string add(std::uint64_t machine, std::uint64_t id, const std::string& where = {}) {
        return ask(machine, {member_change::what::add, node_id(id), false, where.empty() ? address(id) : where});
    }
    std::string promote(std::uint64_t machine, std::uint64_t id) {
        return ask(machine, {member_change::what::promote, node_id(id)});
    }
    std::string demote(std::uint64_t machine, std::uint64_t id) {
        return ask(machine, {member_change::what::demote, node_id(id)});
    }

    std::vector<peer_address> founders;
};

}  // namespace replicated_test
