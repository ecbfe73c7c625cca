// The mistakes in a user's machine that a report names as likely causes.
#pragma once

#include <string_view>

namespace lockstep::sim {

/// What has happened to the directory that a machine on disk opens.
struct store_origin {
    const char* when;
    const char* cause;  ///< if only a machine with this past differs
};

/// Whether a node that stops, or refuses to start, names the user's machine as the reason. An exception does not count,
/// since a machine on disk also throws the errors of its disk.
inline bool blames_machine(std::string_view why) {
    if (why.contains("it fails at entry")) return false;
    return why.contains("this program would change the past") || why.contains("this program has changed the") ||
           why.contains("differs from that of the majority");
}

}  // namespace lockstep::sim

namespace lockstep::sim::causes {

inline constexpr const char* wrong_logic =
    "the machine's logic breaks this rule. It does so on a single machine too, without faults or snapshots.";
inline constexpr const char* framework_assertion =
    "an assertion of a test framework fails in the check. It would report each repetition, so this run is not shrunk. "
    "Return false, or the reason as a string.";
inline constexpr const char* impure =
    "apply() is not deterministic. It may use only the machine's fields and the command: no static or global "
    "variable, random number, clock, address or uninitialised value.";
inline constexpr const char* forgetful =
    "serialize() leaves out a field of the machine, or apply() or digest() depends on the order of an unordered "
    "container, which a load changes.";
inline constexpr const char* shared_data =
    "a copy of the machine, or the result of snapshot(), shares data that apply() changes, such as through a "
    "shared_ptr. A node saves that copy while apply() goes on.";
inline constexpr const char* short_command = "serialize() leaves out a field of the command.";
inline constexpr const char* low_version =
    "serialize() leaves out a field of the command, or version_of() names a version that lacks the field.";
inline constexpr const char* unreadable_snapshot =
    "serialize() does not read the same fields as it, or snapshot(), writes.";
inline constexpr const char* other_bytes =
    "serialize() writes other bytes for a state that you count as equal, such as a cache, or a vector whose order "
    "comes from an unordered container. Make the bytes equal, or give the machine a digest() of what counts.";

// --- a machine on disk -----------------------------------------------------------------------------------------------

inline constexpr const char* forgetful_store =
    "the machine keeps a field only in memory: commit() does not write it, checkpoint() does not copy it, or the "
    "constructor does not read it.";
inline constexpr store_origin new_directory{"for the first time",
                                            "the constructor must accept an empty directory, and bookmark() must then "
                                            "return no bytes."};
inline constexpr store_origin after_stop{
    "after a durable commit", "commit() does not keep the commands and the bookmark, byte for byte, in the directory."};
inline constexpr store_origin after_crash{
    "after a crash", "commands reach the files apart from their bookmark. Only commit() may keep them, together with "
                     "it: neither apply() nor the destructor."};
inline constexpr store_origin after_kill_in_commit{
    "after a crash within commit()",
    "commit() is not atomic. It must write the commands and the bookmark in one transaction."};
inline constexpr store_origin from_checkpoint{"from a checkpoint",
                                              "checkpoint() does not copy exactly the state of the last commit."};
inline constexpr store_origin from_late_checkpoint{
    "from a checkpoint that was finished after later commands",
    "a checkpoint leaks later commands. It must keep the state of the last commit before checkpoint(), whatever the "
    "machine does afterwards."};

// --- between two versions --------------------------------------------------------------------------------------------

inline constexpr const char* changed_command =
    "the command has changed, but is sent with the old version. Raise `version`, and serialize a new field only if "
    "ar.version() has it. For a new kind of command, version_of() must return the new version.";
inline constexpr const char* changed_snapshot =
    "the two machines do not read and write the same snapshots. Raise `version`, and serialize a new field only if "
    "ar.version() has it.";
inline constexpr const char* changed_answer =
    "the two machines treat an old command differently, or write its answer differently. New behaviour needs a "
    "command of a new version, and a new field of the answer needs a test of ar.version().";
inline constexpr const char* dropped_field =
    "an old command changes a new field, which a snapshot of the old version drops. Only new commands may change it, "
    "unless a load computes it from the old fields.";
inline constexpr const char* changed_state =
    "an old command leaves another state or digest() in the old machine, or the two machines read a snapshot "
    "differently.";

}  // namespace lockstep::sim::causes
