// The machines of the checks for other systems: a ledger with timers, in memory and on disk.
#pragma once

#include <sim/user_machine/store/real_directory.hpp>

#include <lockstep/cluster/machine/replicable.hpp>

#include <cereal/types/deque.hpp>
#include <cereal/types/map.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/utility.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <optional>

/// A payment reaches its account only through a timer.
struct ledger {
    struct command {
        std::string account;
        std::int64_t amount = 0;
        void serialize(auto& ar) { ar(account, amount); }
    };
    using answer = std::int64_t;  ///< the balance, without the pending payments
    static constexpr std::chrono::milliseconds clearing_time{200};

    std::map<std::string, std::int64_t> balances;
    std::deque<std::pair<lockstep::cluster_time, command>> pending;
    std::size_t commands = 0;

    answer apply(const command& c, const lockstep::apply_context& at) {
        ++commands;
        pending.emplace_back(at.now + clearing_time, c);
        return balances[c.account];
    }
    std::optional<lockstep::cluster_time> next_due() const {
        return pending.empty() ? std::nullopt : std::optional(pending.front().first);
    }
    void on_time(const lockstep::apply_context& at) {
        for (; !pending.empty() && pending.front().first <= at.now; pending.pop_front())
            balances[pending.front().second.account] += pending.front().second.amount;
    }
    void serialize(auto& ar) { ar(balances, pending, commands); }
};

/// Each commit replaces one file. It does not sync, since these checks cut no real power.
class stored_ledger : public ledger {
public:
    explicit stored_ledger(const std::filesystem::path& directory) : file_(directory / "ledger") {
        if (exists(file_)) lockstep::archives::read_value(lockstep::sim::read_real_file(file_), *this, 1);
    }

    void commit(const lockstep::shared_bytes& bookmark, bool /*durable*/) {
        bookmark_ = bookmark;
        lockstep::byte_sink bytes;
        lockstep::archives::write_value(bytes, *this, 1);
        const std::filesystem::path next = file_.parent_path() / "next";
        lockstep::sim::write_real_file(next, bytes.held());
        rename(next, file_);
    }
    lockstep::shared_bytes bookmark() const { return bookmark_; }
    void checkpoint(const std::filesystem::path& to) const { create_hard_link(file_, to / file_.filename()); }

    void serialize(auto& ar) { ar(static_cast<ledger&>(*this), bookmark_); }

private:
    std::filesystem::path file_;
    lockstep::shared_bytes bookmark_;
};

static_assert(lockstep::has_timers<stored_ledger> && lockstep::stored_machine<stored_ledger>);
