// Translates between the accounts of the cluster and the numbers of this machine. It never guesses: a stranger could
// get a file. Blocking: use one object for each job, which then looks each account up once.
#pragma once

#include <lockstep/concepts/metadata.hpp>
#include <lockstep/folder/tree/metadata.hpp>

#include <map>
#include <utility>

namespace lockstep::sync::detail {

/// Errors of both translations: unknown_account, lookup_failed. The members need stores_metadata.
template <file_system FileSystem>
class account_book {
public:
    account_book(FileSystem& fs, owner_matching how) : fs_(fs), how_(how) {}

    /// Adds the names. A node that matches numbers sends them too, for the nodes that match names.
    result<file_metadata> for_cluster(file_metadata on_disk) {
        on_disk.oversized.clear();
        return translate(std::move(on_disk), named_, &account_book::with_name);
    }

    result<file_metadata> for_disk(file_metadata committed) {
        return translate(std::move(committed), matched_, &account_book::match);
    }

    /// The account at which the last translation failed, such as "user alice".
    const std::string& failed_at() const noexcept { return failed_at_; }

private:
    using answers = std::map<std::pair<account_kind, system_account>, result<system_account>>;
    using question = result<system_account> (account_book::*)(account_kind, const system_account&);

    result<file_metadata> translate(file_metadata value, answers& known, question ask) {
        error_code error;
        value.change_accounts([&](account_kind kind, system_account& a) {
            if (error) return;
            auto answer = known.find({kind, a});
            if (answer == known.end()) answer = known.emplace(std::pair(kind, a), (this->*ask)(kind, a)).first;
            error = answer->second.error();
            if (error) failed_at_ = (kind == account_kind::user ? "user " : "group ") + folder::account_text(a);
            else a = *answer->second;
        });
        if (error) return error;
        return value;
    }

    result<system_account> with_name(account_kind kind, const system_account& local) {
        if (local.number == 0) return system_account{0, "root"};
        auto found = fs_.find_account(kind, local.number);
        if (found.error() == errc::unknown_account) return system_account{local.number};
        return found;
    }

    result<system_account> match(account_kind kind, const system_account& wanted) {
        if (how_ == owner_matching::numbers || wanted.number == 0) return system_account{wanted.number};
        const auto found = wanted.name.empty() ? with_name(kind, wanted) : fs_.find_account(kind, wanted.name);
        if (!found) return found.error();
        const bool is_stranger = found->number == 0 || found->name.empty() != wanted.name.empty();
        if (is_stranger) return make_error_code(errc::unknown_account);
        return system_account{found->number};
    }

    FileSystem& fs_;
    owner_matching how_;
    answers named_;
    answers matched_;
    std::string failed_at_;
};

}  // namespace lockstep::sync::detail
