// Translates between the accounts of the cluster and the numbers of this machine. It never guesses: a stranger could
// get a file. Blocking: use one object for each job, which then looks each account up once.
#pragma once

#include <lockstep/concepts/metadata.hpp>
#include <lockstep/folder/mirror/local/bare_accounts.hpp>
#include <lockstep/folder/tree/metadata.hpp>

#include <map>
#include <utility>

namespace lockstep::sync::detail {

/// A node waits only briefly, so that a slow directory service does not delay the files of other accounts.
enum class lookup_wait : std::uint8_t { brief, unlimited };

/// Looks for the name of `key`, or else for its number.
template <class FileSystem>
result<system_account> look_up(FileSystem& fs, account_kind kind, const system_account& key,
                               lookup_wait wait = lookup_wait::brief) {
    if constexpr (finds_accounts_soon<FileSystem>)
        if (wait == lookup_wait::brief) return fs.find_account_soon(kind, key);
    return key.name.empty() ? fs.find_account(kind, key.number) : fs.find_account(kind, key.name);
}

struct named_metadata {
    file_metadata value;
    bare_accounts unanswered{};  ///< they lack their names because the look-up has failed, or still runs
};

/// The members need stores_metadata.
template <file_system FileSystem>
class account_book {
public:
    account_book(FileSystem& fs, owner_matching how, lookup_wait wait = lookup_wait::brief)
        : fs_(fs), how_(how), wait_(wait) {}

    /// Adds the names. A node that matches numbers sends them too, for the nodes that match names.
    /// A number without a name gets its `sender`, if there is one. For `has_old_peer`, see replicated_rights.
    named_metadata for_cluster(file_metadata on_disk, node_id sender = no_node, bool has_old_peer = false) {
        named_metadata named{std::move(on_disk)};
        named.value.oversized.clear();
        named.value.change_accounts([&](account_kind kind, system_account& a) {
            auto answer = named_.find({kind, a});
            if (answer == named_.end()) answer = named_.emplace(std::pair(kind, a), with_name(kind, a)).first;
            if (answer->second) a = *answer->second;
            else named.unanswered.insert({kind, a.number});
            // Where numbers are matched, one that is known to have no name means the same account on all nodes.
            // An old peer would write a stand-in for each file of such an account.
            const bool is_final = answer->second && (how_ == owner_matching::numbers || has_old_peer);
            if (is_bare(a) && !is_final && sender != no_node) a = folder::bare_number(a.number, sender);
        });
        return named;
    }

    /// Errors: unknown_account, lookup_failed, lookup_pending.
    result<file_metadata> for_disk(file_metadata committed) {
        error_code error;
        committed.change_accounts([&](account_kind kind, system_account& a) {
            if (error) return;
            auto answer = matched_.find({kind, a});
            if (answer == matched_.end()) answer = matched_.emplace(std::pair(kind, a), match(kind, a)).first;
            error = answer->second.error();
            if (error) failed_at_ = (kind == account_kind::user ? "user " : "group ") + folder::account_text(a);
            else a = *answer->second;
        });
        if (error) return error;
        return committed;
    }

    /// The account at which the last translation failed, such as "user alice".
    const std::string& failed_at() const noexcept { return failed_at_; }

private:
    using answers = std::map<std::pair<account_kind, system_account>, result<system_account>>;

    result<system_account> with_name(account_kind kind, const system_account& local) {
        if (local.number == 0) return system_account{0, "root"};
        auto found = look_up(fs_, kind, {local.number}, wait_);
        if (found.error() == errc::unknown_account) return system_account{local.number};
        return found;
    }

    result<system_account> match(account_kind kind, const system_account& wanted) {
        if (how_ == owner_matching::numbers || wanted.number == 0) return system_account{wanted.number};
        const auto found = is_bare(wanted) ? with_name(kind, wanted) : look_up(fs_, kind, {0, wanted.name}, wait_);
        if (!found) return found.error();
        const bool is_stranger = found->number == 0 || found->name.empty() != is_bare(wanted);
        if (is_stranger) return make_error_code(errc::unknown_account);
        return system_account{found->number};
    }

    FileSystem& fs_;
    owner_matching how_;
    lookup_wait wait_;
    answers named_;
    answers matched_;
    std::string failed_at_;
};

}  // namespace lockstep::sync::detail
