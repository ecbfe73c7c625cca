// One event of a trace: its time, lane, kind and causes. For the file format, see docs/internals/formats/trace.md.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// A sequential actor: a node, user or client. Faults and losses belong to the world lane, which has no order.
struct trace_lane {
    enum class kind : std::uint8_t { world, node, user, client };
    kind what = kind::world;
    std::uint64_t number = 0;

    static trace_lane of(node_id node) noexcept { return {kind::node, node.value}; }
    static trace_lane user_at(node_id node) noexcept { return {kind::user, node.value}; }
    static trace_lane client(std::uint64_t number) noexcept { return {kind::client, number}; }
    friend auto operator<=>(const trace_lane&, const trace_lane&) = default;
};

/// "world", "node1", "user1", "client1".
inline std::string to_text(const trace_lane& l) {
    static constexpr std::array<std::string_view, 4> names = {"world", "node", "user", "client"};
    const std::string name(names[static_cast<std::size_t>(l.what)]);
    return l.what == trace_lane::kind::world ? name : name + std::to_string(l.number);
}

enum class traced : std::uint8_t {
    start,      ///< a node's process started
    crash,      ///< a node's process ended, with or without a power failure
    role,       ///< a node's role, term, vote or leader changed
    send,       ///< a message was sent
    receive,    ///< a message arrived
    lost,       ///< a message was lost (world lane)
    durable,    ///< a node's durable or last log index changed
    commit,     ///< a node's commit index advanced
    apply,      ///< a node applied an entry
    install,    ///< a node installed a snapshot
    sync,       ///< a node's directory caught up to a log index
    conflict,   ///< an edit became a conflict copy
    report,     ///< a node logged a message for its operator
    probe,      ///< a rare code path of the library was reached
    call,       ///< a client's operation or a user's edit began
    done,       ///< an operation or edit ended
    fault,      ///< a fault began (world lane)
    mend,       ///< a fault ended (world lane)
    violation,  ///< the run failed (world lane)
    log,        ///< the entries in a node's log changed
    files,      ///< the files in a node's directory changed
    voters,     ///< a node learned who votes
    timer,      ///< a node's election timer was set
};
inline constexpr std::array<std::string_view, 23> traced_names = {
    "start",  "crash", "role", "send", "receive", "lost", "durable",   "commit", "apply", "install", "sync", "conflict",
    "report", "probe", "call", "done", "fault",   "mend", "violation", "log",    "files", "voters",  "timer"};
inline std::string_view to_string(traced t) { return traced_names[static_cast<std::size_t>(t)]; }

/// A set of kinds.
class traced_kinds {
public:
    constexpr bool has(traced t) const noexcept { return (bits_ & bit(t)) != 0; }
    constexpr void set(traced t, bool wanted = true) noexcept { bits_ = wanted ? bits_ | bit(t) : bits_ & ~bit(t); }
    static constexpr traced_kinds all() noexcept {
        traced_kinds k;
        k.bits_ = (std::uint32_t{1} << traced_names.size()) - 1;
        return k;
    }
    /// All kinds except those that are frequent and rarely needed.
    static constexpr traced_kinds usual() noexcept {
        traced_kinds k = all();
        k.set(traced::durable, false);
        k.set(traced::probe, false);
        k.set(traced::log, false);
        k.set(traced::files, false);
        k.set(traced::voters, false);
        k.set(traced::timer, false);
        return k;
    }
    friend constexpr bool operator==(traced_kinds, traced_kinds) = default;

private:
    static constexpr std::uint32_t bit(traced t) noexcept { return std::uint32_t{1} << static_cast<unsigned>(t); }
    std::uint32_t bits_ = 0;
};

/// An ordered list of named numbers and strings.
class trace_values {
public:
    struct item {
        std::string_view name;  ///< a literal
        std::uint64_t number = 0;
        std::string text;
        bool is_text = false;
        friend bool operator==(const item&, const item&) = default;
    };
    trace_values& add(std::string_view name, std::uint64_t number) & {
        items_.push_back({name, number, {}, false});
        return *this;
    }
    trace_values& add(std::string_view name, std::string text) & {
        items_.push_back({name, 0, std::move(text), true});
        return *this;
    }
    trace_values&& add(std::string_view name, std::uint64_t number) && { return std::move(add(name, number)); }
    trace_values&& add(std::string_view name, std::string text) && { return std::move(add(name, std::move(text))); }
    bool empty() const noexcept { return items_.empty(); }
    const std::vector<item>& items() const noexcept { return items_; }
    /// Values in `more` replace existing values of the same name.
    void merge(const trace_values& more) {
        for (const item& m : more.items_) {
            bool known = false;
            for (item& i : items_)
                if (i.name == m.name) i = m, known = true;
            if (!known) items_.push_back(m);
        }
    }

private:
    std::vector<item> items_;
};

/// The number of events per lane in an event's causal past, including itself. Indexed like trace_recorder::lanes().
using vector_clock = std::vector<std::uint32_t>;

struct trace_event {
    std::uint64_t id = 0;  ///< 1, 2, … in the order in which they happened
    time_point at{};
    trace_lane where;
    traced what = traced::report;
    std::string text;                    ///< human-readable description
    trace_values values;                 ///< machine-readable details
    trace_values state;                  ///< new values of the node's state fields
    std::vector<std::uint64_t> parents;  ///< ids of the direct causes
    vector_clock clock;
};

}  // namespace lockstep::sim
