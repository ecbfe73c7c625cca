// What a node and a log_reader say about rewinding. No I/O.
#pragma once

#include <lockstep/base/ids.hpp>

#include <string>

namespace lockstep::detail {

/// Why a log that has the states from `first` to `last` lacks that of `wanted`. Empty if it has it.
inline std::string missing_state_text(const std::string& path, log_index first, log_index last, log_index wanted) {
    if (wanted >= first && wanted <= last) return {};
    return path + " has the states from index " + std::to_string(first.value) + " to " + std::to_string(last.value) +
           ", not that of index " + std::to_string(wanted.value) +
           (wanted < first ? ", which its snapshot has replaced. Try another member's directory, or a backup"
                           : ". Another member's log may be longer");
}

inline std::string used_name_text(log_index wanted) {
    return "the log is not rewound to index " + std::to_string(wanted.value) +
           ", because the name in found_anew has already founded this cluster. A rewind needs a new name";
}

/// Follows the message of a node whose machine has failed at the entry after `applied`.
inline std::string rewind_advice(log_index applied) {
    return ". If every node stops there, correct the program, or print the entry with log_reader and drop it and all "
           "later ones with found_anew and found_anew_at = " +
           std::to_string(applied.value);
}

}  // namespace lockstep::detail
