// The mistakes in a user's machine that a report names as likely causes.
#pragma once

namespace lockstep::sim::causes {

inline constexpr const char* impure =
    "apply() is not deterministic. It may use only the machine's fields and the command: no static or global "
    "variable, random number, clock, address or uninitialised value.";
inline constexpr const char* forgetful =
    "serialize() leaves out a field of the machine, or apply() or digest() depends on the order of an unordered "
    "container, which a load changes.";
inline constexpr const char* short_command = "serialize() leaves out a field of the command.";
inline constexpr const char* low_version =
    "serialize() leaves out a field of the command, or version_of() names a version that lacks the field.";
inline constexpr const char* unreadable_snapshot =
    "serialize() does not read the same fields as it, or snapshot(), writes.";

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
