// The replicated state of the key-value server: a plain struct that knows nothing of HTTP or of other nodes.
#pragma once

#include <lockstep/cluster/machine/cluster_time.hpp>
#include <lockstep/feed.hpp>

#include <cereal/types/map.hpp>
#include <cereal/types/optional.hpp>
#include <cereal/types/set.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/utility.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace kv {

struct store {
    static constexpr std::uint32_t version = 3;  ///< 2 adds keys that expire, and 3 watches
    static constexpr std::uint64_t changes_max = 4096;

    struct entry {
        std::string value;
        std::uint64_t revision = 0;  ///< the log index of the write; 0 for a missing key
        std::optional<lockstep::cluster_time> expires{};
        void serialize(auto& ar) {
            ar(value, revision);
            if (ar.version() >= 2) ar(expires);
        }
    };
    struct command {
        std::string key;
        std::optional<std::string> value{};          ///< without one, the key is removed
        std::optional<std::uint64_t> if_revision{};  ///< compare-and-swap: the revision that the key must have
        std::optional<std::uint32_t> ttl_seconds{};  ///< without one, the value stays
        bool starts_feed = false;                    ///< if set, the other fields do not count
        void serialize(auto& ar) {
            ar(key, value, if_revision);
            if (ar.version() >= 2) ar(ttl_seconds);
            if (ar.version() >= 3) ar(starts_feed);
        }
    };
    static std::uint32_t version_of(const command& c) { return c.starts_feed ? 3 : c.ttl_seconds ? 2 : 1; }
    /// A refusal is an answer, too: apply() must not throw.
    struct answer {
        bool refused = false;
        std::uint64_t before = 0, after = 0;  ///< revisions of the key
        void serialize(auto& ar) { ar(refused, before, after); }
    };

    std::map<std::string, entry> entries;
    std::set<std::pair<lockstep::cluster_time, std::string>> expiring;  ///< the keys that expire, soonest first
    /// Each changed key with its new revision. It is off at first, since old nodes apply the same writes without it.
    lockstep::feed<std::pair<std::string, std::uint64_t>> changes;

    entry get(const std::string& key) const { return entries.contains(key) ? entries.at(key) : entry{}; }
    answer apply(const command& c, const lockstep::apply_context& at) {
        if (c.starts_feed) {
            changes.keep(changes_max);
            return {};
        }
        const std::uint64_t before = entries.contains(c.key) ? entries.at(c.key).revision : 0;
        if (c.if_revision && *c.if_revision != before) return {true, before, before};
        if (c.value || before != 0) changes.push({c.key, c.value ? at.index.value : 0});
        remove(c.key);
        if (!c.value) return {false, before, 0};
        entry& written = entries[c.key] = {*c.value, at.index.value};
        if (c.ttl_seconds) written.expires = at.now + std::chrono::seconds(*c.ttl_seconds);
        if (written.expires) expiring.emplace(*written.expires, c.key);
        return {false, before, written.revision};
    }
    void remove(const std::string& key) {
        const auto old = entries.extract(key);
        if (old && old.mapped().expires) expiring.erase({*old.mapped().expires, key});
    }

    std::optional<lockstep::cluster_time> next_due() const {
        return expiring.empty() ? std::nullopt : std::optional(expiring.begin()->first);
    }
    void on_time(const lockstep::apply_context& at) {
        while (!expiring.empty() && expiring.begin()->first <= at.now) {
            const std::string key = expiring.begin()->second;
            changes.push({key, 0});
            remove(key);
        }
    }

    void serialize(auto& ar) {
        ar(entries);
        if (ar.version() >= 2) ar(expiring);
        if (ar.version() >= 3) ar(changes);
    }
};

}  // namespace kv
