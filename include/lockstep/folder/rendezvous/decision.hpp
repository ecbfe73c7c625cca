// Decides from one round of probes whether a node without a state waits, joins or founds. No I/O.
//
// Silence never counts as "empty", and no time-out founds. So a second cluster needs every listed volume to be empty.
#pragma once

#include <lockstep/base/keys.hpp>
#include <lockstep/folder/rendezvous/messages.hpp>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::rendezvous {

/// What a probe has found at one name.
struct sighting {
    std::string name;
    public_key key{};       ///< proven by the node there; empty if there was no connection
    probe_answer answer{};  ///< from believed(); that of a stranger if none came
    std::string silence{};  ///< why no answer came; empty if one did
};

/// One sighting for each listed name, in their order.
using sightings = std::vector<sighting>;

struct decision {
    enum class what : std::uint8_t { wait, join, found };
    what kind = what::wait;
    std::string waits_for{};  ///< the end of the sentence "this node waits for …"
    bool needs_person = false;
    probe_query request{};  ///< for `join`; it lacks `proof` and `highest`
    sightings members{};    ///< for `join`: where the node may ask
};

/// The name at which `key` has answered, or an empty string. Of several, it is `preferred` or else the smallest.
inline std::string name_of(const public_key& key, const sightings& round, const std::string& preferred = {}) {
    std::string name;
    for (const sighting& seen : round)
        if (!key.empty() && seen.key == key && (name.empty() || seen.name == preferred)) name = seen.name;
    return name;
}

/// Why the node at this name cannot be asked to admit this one, or an empty string.
inline std::string why_no_member(const sighting& seen) {
    if (!seen.silence.empty()) return seen.silence;
    switch (seen.answer.is) {
        case standing::stranger: return "it has another secret";
        case standing::only_readers: return "this secret admits only readers there";
        case standing::empty: return "it has no cluster yet";
        case standing::closed: return "it is a reader or a witness";
        case standing::member: break;
    }
    return {};
}

namespace detail {

inline std::string joined(const std::vector<std::string>& words, const char* separator) {
    std::string text;
    for (const std::string& word : words) text += (text.empty() ? "" : separator) + word;
    return text;
}

inline decision wait_for(std::string what) { return {decision::what::wait, std::move(what)}; }
inline decision wait_for_person(std::string what) {
    return {decision::what::wait, std::move(what), /*needs_person=*/true};
}

/// Why this sighting forbids a new cluster, or an empty string.
inline std::string obstacle(const sighting& seen, const sightings& round, const settings& own) {
    if (seen.answer.is != standing::empty || own.is_reader) return why_no_member(seen);
    if (seen.answer.names != own.names) return "it has another list: " + joined(seen.answer.names, ",");
    const std::string first = name_of(seen.key, round);
    return first == seen.name ? "" : "it is the same node as " + first;
}

inline decision without_members(const sightings& round, const settings& own, const public_key& key) {
    std::vector<std::string> obstacles;
    bool differs = false;
    for (const sighting& seen : round) {
        const std::string why = obstacle(seen, round, own);
        if (why.empty()) continue;
        obstacles.push_back(seen.name + " (" + why + ")");
        differs = differs || (seen.silence.empty() && !(own.is_reader && seen.answer.is == standing::empty));
    }
    if (own.is_reader) return {decision::what::wait, "a member at " + joined(obstacles, " or "), differs};
    const std::string rule = "; a new cluster needs all " + std::to_string(round.size()) + " names";
    if (!obstacles.empty())
        return {decision::what::wait, joined(obstacles, " and ") + (round.size() > 1 ? rule : ""), differs};
    const sighting& smallest = round.front();
    if (smallest.key != key) return wait_for(smallest.name + " to found the cluster");
    if (!own.advertise.empty() && own.advertise != smallest.name)
        return wait_for_person("a founder: this node answers at " + smallest.name + ", but advertises " +
                               own.advertise);
    if (!own.may_found) return wait_for_person("a founder: this node has the smallest name, but may not found");
    return {decision::what::found};
}

}  // namespace detail

/// `key` is this node's. Precondition: `round` is not empty.
inline decision decide(const sightings& round, const settings& own, const public_key& key) {
    decision join{decision::what::join};
    for (const sighting& seen : round)
        if (seen.answer.is == standing::member) join.members.push_back(seen);
    if (join.members.empty()) return detail::without_members(round, own, key);
    if (own.is_reader) {
        join.request = {.role = newcomer_role::reader, .joins = true};
        return join;
    }
    const std::string name = own.advertise.empty() ? name_of(key, round) : own.advertise;
    if (name.empty())
        return detail::wait_for_person("its own name: none of " + detail::joined(own.names, ",") +
                                       " leads to it. A node that is not listed must advertise an address");
    const auto listed = std::ranges::find(round, name, &sighting::name);
    if (listed != round.end() && !listed->key.empty() && listed->key != key)
        return detail::wait_for_person("another node to stop using " + name);
    const newcomer_role role = listed == round.end() ? newcomer_role::learner : newcomer_role::member;
    join.request = {.role = role, .joins = true, .address = name};
    return join;
}

}  // namespace lockstep::rendezvous
