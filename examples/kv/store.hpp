// The replicated state of the key-value server: a plain struct that knows nothing of HTTP or of other nodes.
#pragma once

#include <lockstep/base/ids.hpp>

#include <cereal/types/map.hpp>
#include <cereal/types/optional.hpp>
#include <cereal/types/string.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace kv {

struct store {
    struct entry {
        std::string value;
        std::uint64_t revision = 0;  ///< the log index of the write; 0 for a missing key
        void serialize(auto& ar) { ar(value, revision); }
    };
    struct command {
        std::string key;
        std::optional<std::string> value{};          ///< without one, the key is removed
        std::optional<std::uint64_t> if_revision{};  ///< compare-and-swap: the revision that the key must have
        void serialize(auto& ar) { ar(key, value, if_revision); }
    };
    /// A refusal is an answer, too: apply() must not throw.
    struct answer {
        bool refused = false;
        std::uint64_t before = 0, after = 0;  ///< revisions of the key
        void serialize(auto& ar) { ar(refused, before, after); }
    };

    std::map<std::string, entry> entries;

    entry get(const std::string& key) const { return entries.contains(key) ? entries.at(key) : entry{}; }
    answer apply(const command& c, lockstep::log_index index) {
        const std::uint64_t before = entries.contains(c.key) ? entries.at(c.key).revision : 0;
        if (c.if_revision && *c.if_revision != before) return {true, before, before};
        if (c.value) entries[c.key] = {*c.value, index.value};
        else entries.erase(c.key);
        return {false, before, c.value ? index.value : 0};
    }
    void serialize(auto& ar) { ar(entries); }
};

}  // namespace kv
