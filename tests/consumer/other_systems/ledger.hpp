// The machine of the checks for other systems.
#pragma once

#include <cereal/types/map.hpp>
#include <cereal/types/string.hpp>

#include <cstddef>
#include <cstdint>

struct ledger {
    struct command {
        std::string account;
        std::int64_t amount = 0;
        void serialize(auto& ar) { ar(account, amount); }
    };
    using answer = std::int64_t;

    std::map<std::string, std::int64_t> balances;
    std::size_t commands = 0;

    answer apply(const command& c) {
        ++commands;
        return balances[c.account] += c.amount;
    }
    void serialize(auto& ar) { ar(balances, commands); }
};
