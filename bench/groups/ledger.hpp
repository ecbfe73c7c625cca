// The state machine of the benchmark and of the trial. It can list its commands, and can be slow on request.
#pragma once

#include <cereal/types/string.hpp>
#include <cereal/types/vector.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <thread>
#include <vector>

namespace bench {

struct ledger {
    struct command {
        std::uint64_t id = 0;  ///< a command with id 0 is not listed
        std::uint32_t sleep_ms = 0;
        std::string payload{};
        void serialize(auto& ar) { ar(id, sleep_ms, payload); }
    };
    using answer = std::uint64_t;  ///< the position in `ids`

    std::vector<std::uint64_t> ids;
    std::uint64_t digest = 0;  ///< of the payloads of all listed commands

    answer apply(const command& c) {
        std::this_thread::sleep_for(std::chrono::milliseconds(c.sleep_ms));
        if (c.id == 0) return 0;
        digest = digest * 31 + std::hash<std::string>()(c.payload);  // all hosts run the same program
        ids.push_back(c.id);
        return ids.size() - 1;
    }
    void serialize(auto& ar) { ar(ids, digest); }
};

}  // namespace bench
