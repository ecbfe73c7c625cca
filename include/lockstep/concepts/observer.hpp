// The `observer` concept: receives the messages of a node. The library itself writes no log.
#pragma once

#include <concepts>
#include <cstdint>
#include <string>

namespace lockstep {

/// What a message is about, for a program that reacts to it or adds advice. Texts may be reworded; kinds stay.
enum class report_kind : std::uint8_t {
    other,
    lost_vote,        ///< this node does not vote until it is promoted, since its state was emptied or restored
    unknown_peer,     ///< a connection was refused because one node does not list the other
    needs_new_state,  ///< this node cannot be a member with its present state directory
    lost_commits,     ///< this node has stopped, because it has commits that its cluster has lost
};

/// A message of a node. The library passes each report to the report handler. After a `fatal` one, the
/// node has stopped for good.
struct report {
    enum class level : std::uint8_t { debug, info, warning, error, fatal };
    level severity = level::info;
    std::string text;  ///< one line, without a full stop
    report_kind kind = report_kind::other;
};

/// What messages call the options that they recommend. A program sets the names that its own users know.
struct option_names {
    std::string listen = "the option listen";
    std::string advertise = "the option advertise";
    std::string state_directory = "the option state_directory";
    std::string state_moved = "the option state_moved";
    std::string kept_bytes_max = "the option kept_bytes_max";
    std::string spare_max = "the option spare_max";
    std::string promote = "async_promote()";
    std::string owners = "the option owners";
    std::string xattrs = "the option xattrs";
    std::string hide_conflicts = "the option hide_conflicts";
    std::string take = "the option take";
    std::string join = "the option join";
    std::string merge = "the option merge";
};

/// observe() runs on the event loop and must not call the node. After a `fatal` report the node has stopped for good.
template <class O>
concept observer = requires(O& o, const report& r) {
    { o.observe(r) };
};

}  // namespace lockstep
