#include <tests/raft/configurations.hpp>

#include <lockstep/raft/configuration_change.hpp>

#include <tests/catch.hpp>

#include <algorithm>
#include <fstream>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

using namespace lockstep;
using namespace lockstep::raft;
using namespace lockstep::raft::test;

namespace {

/// One case from etcd's test data: a command, a line of operations such as `v2 l1 r3`, and the first line of the answer.
struct change_case {
    std::string command;
    std::string operations;
    std::string answer;
};

std::vector<change_case> read_cases(const std::string& path) {
    std::vector<change_case> cases;
    std::ifstream file(path);
    change_case c;
    for (std::string line; std::getline(file, line);) {
        if (line.empty() || line[0] == '#' || line.find("State") != std::string::npos) continue;
        if (line == "----") {
            std::getline(file, c.answer);
            cases.push_back(std::exchange(c, {}));
        } else if (c.command.empty()) {
            c.command = line.substr(0, line.find(' '));
        } else {
            c.operations = line;
        }
    }
    return cases;
}

/// Carries out etcd's commands with Lockstep's steps. etcd removes a voter at once; here it is demoted, then dropped.
class changer {
public:
    /// Returns false if a step is refused.
    bool run(const change_case& c) {
        if (c.command == "leave-joint") return leave();
        std::set<node_id> removed;
        const auto next = begin_change(present_, wanted(c.operations, removed));
        if (!next) return false;
        present_ = *next;
        removed_ = removed;
        // etcd can enter a joint configuration without changing a voter.
        if (c.command == "enter-joint" && !present_.is_joint()) present_.outgoing = present_.voters;
        if (c.command == "enter-joint") return true;
        return present_.is_joint() ? leave() : drop_removed();
    }

    bool is_founded() const { return !present_.voters.empty(); }

    std::string text() const {
        const auto list = [&](const char* name, auto is_listed) {
            std::string listed;
            for (const auto& member : present_.members)
                if (is_listed(member.first)) listed += (listed.empty() ? "" : " ") + std::to_string(member.first.value);
            return listed.empty() ? "" : name + ("(" + listed + ")");
        };
        const auto is_demoted = [&](node_id id) { return !present_.voters.contains(id) && !removed_.contains(id); };
        return list("voters=", [&](node_id id) { return present_.voters.contains(id); }) +
               list("&&", [&](node_id id) { return present_.outgoing.contains(id); }) +
               list(" learners=", [&](node_id id) { return !present_.is_voter(id); }) +
               list(" learners_next=", [&](node_id id) { return present_.is_voter(id) && is_demoted(id); });
    }

private:
    configuration wanted(const std::string& operations, std::set<node_id>& removed) const {
        configuration next = present_;
        next.outgoing.clear();
        std::istringstream words(operations);
        for (std::string word; words >> word;) {
            const node_id id(std::stoull(word.substr(1)));
            if (id == no_node || word[0] == 'u') continue;  // etcd ignores both
            next.voters.erase(id);
            removed.erase(id);
            if (word[0] == 'r') {
                if (present_.is_voter(id)) removed.insert(id);
                else next.members.erase(id);
                continue;
            }
            next.members[id] = {};
            next.highest = std::max(next.highest, id);
            if (word[0] == 'v') next.voters[id] = first_disk(id);
        }
        return next;
    }

    bool leave() {
        const auto next = end_change(present_);
        if (!next) return false;
        present_ = *next;
        return drop_removed();
    }

    bool drop_removed() {
        configuration next = present_;
        for (const node_id id : std::exchange(removed_, {})) next.members.erase(id);
        const auto dropped = begin_change(present_, next);
        if (dropped) present_ = *dropped;
        return dropped.has_value();
    }

    configuration present_;
    std::set<node_id> removed_;  // voters to drop once the joint configuration has ended
};

}  // namespace

TEST_CASE("learners come and go in one step, and voters change in two") {
    const configuration three = configuration_of(3, {1, 2, 3});
    const configuration with_learner = configuration_of(4, {1, 2, 3});
    CHECK(begin_change(three, with_learner) == with_learner);
    configuration dropped = with_learner;
    dropped.members.erase(node_id(4));
    CHECK(begin_change(with_learner, dropped) == dropped);

    const configuration swapped = configuration_of(4, {1, 2, 4});
    const configuration joint = configuration_of(4, {1, 2, 4}, {1, 2, 3});
    CHECK(begin_change(with_learner, swapped) == joint);
    CHECK(end_change(joint) == swapped);
    CHECK(!end_change(swapped));
}

TEST_CASE("an illegal step is refused") {
    configuration present = configuration_of(5, {1, 2, 3});
    present.members.erase(node_id(5));
    configuration next = present;
    REQUIRE(begin_change(present, next));
    SECTION("a change is in progress") { present.outgoing = present.voters; }
    SECTION("the goal is joint") { next.outgoing = next.voters; }
    SECTION("no voter is left") { next.voters.clear(); }
    SECTION("a voter gets another disk") { next.voters[node_id(3)] = disk_id::from(3, 2); }
    SECTION("a removed id returns") { next.members[node_id(5)] = {}; }
    SECTION("the highest id falls") { --next.highest; }
    SECTION("a voter is dropped before it is demoted") {
        next.voters.erase(node_id(3));
        next.members.erase(node_id(3));
    }
    CHECK(!begin_change(present, next));
}

TEST_CASE("the voters and learners agree with etcd's cases") {
    const auto folder = conformance_directory();
    if (!folder) return;
    for (const auto* name : {"joint_autoleave", "joint_idempotency", "joint_learners_next", "joint_safety",
                             "simple_idempotency", "simple_promote_demote", "simple_safety", "update", "zero"}) {
        const auto cases = read_cases(*folder + "/etcd-raft/confchange/" + name + ".txt");
        CHECK(!cases.empty());
        changer members;
        for (const change_case& c : cases) {
            CAPTURE(name, c.command, c.operations, c.answer);
            if (c.command == "enter-joint" && !members.is_founded()) continue;  // a cluster always has a voter
            if (c.answer.starts_with("more than one voter changed")) {
                CHECK(changer(members).run(c));  // allowed here, because each change of voters is joint
            } else if (c.answer.starts_with("voters=")) {
                CHECK(members.run(c));
                CHECK(members.text() == c.answer.substr(0, c.answer.find(" autoleave")));
            } else {
                CHECK(!members.run(c));
            }
        }
    }
}
