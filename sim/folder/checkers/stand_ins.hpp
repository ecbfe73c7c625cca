// Checks that a node does not send the stand-in that it has put in the place of a missing user or group.
// - An edit of an existing entry never makes the stand-in its user or group, unless another file was renamed over it.
// - A new entry in a setgid directory of the missing group has that group, although it has inherited the stand-in.
// A copy whose original is gone keeps the stand-in. From then on that number is an ordinary account, and the check ends.
// granted_rights.hpp checks that stand-ins widen no right, and that the real accounts follow in the end.
// Source: docs/operating/servers.md, "Accounts that differ".
#pragma once

#include <sim/core/server_tunables.hpp>
#include <sim/core/world.hpp>
#include <sim/folder/checkers/committed_rights.hpp>

#include <lockstep/folder/mirror/local/bare_accounts.hpp>
#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

class stand_ins {
public:
    stand_ins(world& w, const server_tunables& servers) : world_(w), servers_(servers) {}

    /// Call whenever a node has applied a command. `lacks_account` tells whether its author still lacks the account.
    void applied(log_index index, const folder::command& command, const folder::tree& after, bool lacks_account) {
        if (index <= judged_ || !servers_.any()) return;
        judged_ = index;
        const folder::tree before = std::exchange(tree_, after);
        if (command.metadata->owner && !is_ordinary_) judge(index, command, before, lacks_account);
        diff(before, after, [&](entry_id id, const folder::entry* old, const folder::entry* now) {
            if (!now) return;
            if (!passes_missing_group_on(*now)) others_.insert(id);
            const bool is_changed = !old || old->metadata != now->metadata;
            if (is_changed && has_foreign_number(*now, command.session.node)) has_lost_names_ = true;
        });
    }

    /// The paths that may keep their stand-ins for good. Only the machine that has sent a bare number can add its name,
    /// and it does not if another node has copied or edited that number.
    std::set<std::string> lasting() const {
        std::set<std::string> paths;
        if (!has_lost_names_) return paths;
        tree_.for_each([&](const folder::entry& e) {
            if (lacks_name(e)) paths.insert(*tree_.path_of(e.id));
        });
        return paths;
    }

private:
    static constexpr std::uint32_t stand_in = 65533;

    static bool lacks_name(const folder::entry& e) {
        return std::ranges::any_of(sync::bare_accounts_of(*e.metadata),
                                   [](const sync::bare_account& a) { return meant_by({a.number}) == late_account; });
    }
    bool has_foreign_number(const folder::entry& e, node_id author) const {
        const std::uint32_t own = servers_.accounts_of(author, /*with_faults=*/false).local(late_account);
        return std::ranges::any_of(sync::bare_accounts_of(*e.metadata), [own](const sync::bare_account& a) {
            return meant_by({a.number}) == late_account && a.number != own;
        });
    }
    static bool passes_missing_group_on(const folder::entry& e) {
        const file_metadata& has = *e.metadata;
        return has.owner && has.acls && has.acls->setgid && account_called(has.owner->group.name) == late_account;
    }

    void judge(log_index index, const folder::command& command, const folder::tree& before, bool lacks_account) {
        world_.judged(checker_id::stand_ins);
        const file_owner& sent = *command.metadata->owner;
        if (sent.user.number != stand_in && sent.group.number != stand_in) return;
        is_ordinary_ = true;
        const bool is_new = command.what == folder::operation::create;
        const bool is_inherited = is_new && lacks_account && sent.group.number == stand_in &&
                                  before.find(command.where.parent) && !others_.contains(command.where.parent);
        if (!is_inherited && (is_new || !edits_missing_account(command, before))) return;
        const std::string kind = "has sent a stand-in";
        world_.fail(exit_class::correctness,
                    "node " + std::to_string(command.session.node.value) + " " + kind + ": " + command.path +
                        ", at index " + std::to_string(index.value),
                    kind);
    }

    static bool edits_missing_account(const folder::command& command, const folder::tree& before) {
        const folder::entry* const old = before.find(command.entry);
        const bool is_edit = command.what == folder::operation::set_attributes ||
                             (command.what == folder::operation::write && (command.changes.sets & acls_part) == 0);
        if (!is_edit || !old || !old->metadata->owner) return false;
        const file_owner &was = *old->metadata->owner, &sent = *command.metadata->owner;
        return (sent.user.number == stand_in && meant_by(was.user) == late_account) ||
               (sent.group.number == stand_in && meant_by(was.group) == late_account);
    }

    world& world_;
    server_tunables servers_;
    log_index judged_;
    folder::tree tree_;          ///< at `judged_`
    std::set<entry_id> others_;  ///< the entries that at some time were no setgid directory of the missing group
    bool is_ordinary_ = false;
    bool has_lost_names_ = false;
};

}  // namespace lockstep::sim
