// The leader's part of a barrier: it asks every reachable node whether its disk has all changes up to a log index, and
// reports the result to the node that asked. Does no I/O; folder_node sends the messages and supplies the time.
//
// An unwritable path fails the barrier only after all other changes are on the disks. Until then, answers must not
// contain the text `cannot_write`, because a node of release 0.6 ends the barrier as soon as it reads that text.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/cluster/codec/folder_messages.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>

#include <charconv>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep {

inline constexpr std::string_view cannot_write = "cannot write";

/// The text of a barrier_answer that is ok: node ids, with a space between them.
inline std::string node_list_text(const std::set<node_id>& nodes) {
    std::string text;
    for (node_id node : nodes) text += (text.empty() ? "" : " ") + std::to_string(node.value);
    return text;
}

/// The reverse of node_list_text(). Empty for any other text.
inline std::set<node_id> read_node_list(std::string_view text) {
    std::set<node_id> nodes;
    while (!text.empty()) {
        node_id node;
        const auto parsed = std::from_chars(text.data(), text.data() + text.size(), node.value);
        if (parsed.ec != std::errc{}) return {};
        nodes.insert(node);
        text.remove_prefix(static_cast<std::size_t>(parsed.ptr - text.data()));
        if (text.starts_with(' ')) text.remove_prefix(1);
    }
    return nodes;
}

/// A barrier that the leader works on. The node `origin` asked for it under its own number `id`.
struct gathering {
    node_id origin;
    std::uint64_t id = 0;
    log_index index;
    std::set<node_id> answered;
    std::map<node_id, std::string> unwritable;
    time_point expires;
    std::optional<std::string> told{};         ///< the text of the last answer to the origin's latest request
    std::optional<std::set<node_id>> asked{};  ///< if set, only these nodes count
    std::string path{};                        ///< empty for the whole directory

    bool counts(node_id node) const { return !asked || asked->contains(node); }
};

/// The barriers that the leader works on. A waiting node repeats its request; after `silence_max` without a request, its
/// barrier is dropped.
class barrier_desk {
public:
    static constexpr std::size_t gatherings_max = 1024;
    static constexpr duration silence_max = std::chrono::seconds(10);

    /// Call when node `origin` requests its barrier `id`, for the first time or again. Returns the leader's own number
    /// for this barrier, for use in queries to the other nodes.
    std::uint64_t ask(node_id origin, std::uint64_t id, log_index index, time_point now,
                      const std::optional<std::set<node_id>>& asked = {}, const std::string& path = {}) {
        const time_point expires = now + silence_max;
        for (auto& [number, open] : open_)
            if (open.origin == origin && open.id == id && open.index == index && open.path == path) {
                open.expires = expires;
                open.told.reset();
                open.asked = asked;
                return number;
            }
        if (open_.size() >= gatherings_max) open_.erase(open_.begin());
        open_.emplace(++last_, gathering{origin, id, index, {}, {}, expires, {}, asked, path});
        return last_;
    }

    /// Call when node `from` reports that its disk has all changes up to log index `synced`. If the barrier needs more,
    /// `unwritable` may list paths that the node cannot write.
    void report(node_id from, std::uint64_t number, log_index synced, const std::string& unwritable) {
        auto at = open_.find(number);
        if (at == open_.end() || !at->second.counts(from)) return;
        if (synced >= at->second.index) {
            at->second.answered.insert(from);
            at->second.unwritable.erase(from);
        } else if (!unwritable.empty()) {
            at->second.unwritable[from] = unwritable;
        }
    }

    void arrived(node_id from, const path_arrival& arrival) {
        for (const auto& [number, open] : open_)
            if (arrival.covers(open.path, open.index)) report(from, number, open.index, {});
    }

    struct verdict {
        node_id origin;
        std::uint64_t id = 0;
        barrier_state what = barrier_state::waits;
        std::string missing;
        std::set<node_id> waited_for{};  ///< the nodes that are in sync, or that lack only unwritable paths
    };

    /// The answers to send, given the reachable nodes. A barrier gets one `waits` for each request, and another when its
    /// text changes. Other answers end their barrier. A node in `joining` has no complete copy yet, and only its own
    /// barriers wait for it.
    std::vector<verdict> verdicts(const std::set<node_id>& reachable, time_point now,
                                  const std::set<node_id>& joining = {}) {
        std::vector<verdict> out;
        for (auto at = open_.begin(); at != open_.end();) {
            gathering& open = at->second;
            verdict said = verdict_on(open, reachable, joining);
            const bool final = said.what != barrier_state::waits;
            if (final || open.told != said.missing) {
                open.told = said.missing;
                out.push_back(std::move(said));
            }
            if (final || open.expires <= now) at = open_.erase(at);
            else ++at;
        }
        return out;
    }

    bool empty() const noexcept { return open_.empty(); }
    const std::map<std::uint64_t, gathering>& open() const noexcept { return open_; }
    void clear() { open_.clear(); }

private:
    static verdict verdict_on(const gathering& open, const std::set<node_id>& reachable,
                              const std::set<node_id>& joining) {
        verdict said{open.origin, open.id, barrier_state::in_step, {}, open.answered};
        const auto add = [&](node_id node, const std::string& what) {
            said.missing += (said.missing.empty() ? "node " : "; node ") + std::to_string(node.value) + " " + what;
        };
        for (node_id node : reachable) {
            if (open.answered.contains(node) || open.unwritable.contains(node)) continue;
            if (!open.counts(node)) continue;
            if (joining.contains(node) && node != open.origin) continue;
            said.what = barrier_state::waits;
            add(node, "is not in sync yet");
        }
        const bool waits = said.what == barrier_state::waits;
        if (!waits && !open.unwritable.empty()) said.what = barrier_state::unwritable;
        for (const auto& [node, path] : open.unwritable) {
            said.waited_for.insert(node);
            if (!waits) add(node, std::string(cannot_write) + " " + path);
            else if (!path.contains(cannot_write)) add(node, "lacks " + path);
        }
        return said;
    }

    std::map<std::uint64_t, gathering> open_;
    std::uint64_t last_ = 0;
};

}  // namespace lockstep
