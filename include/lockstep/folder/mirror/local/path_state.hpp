// How one path stands on this node: the mirror's part of the answer to `lockstep why`.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/folder/tree/ignore_rules.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace lockstep {

enum class path_state : std::uint8_t {
    in_sync,     ///< this disk holds the committed version
    sending,     ///< an edit on this disk is not committed yet
    arriving,    ///< a committed edit is not on this disk yet
    ignored,     ///< a rule keeps the path on this node
    skipped,     ///< the path cannot be replicated
    unwritable,  ///< a committed edit cannot be written until a person helps
    held,        ///< the path is missing here, without evidence of a removal
    removed,     ///< the cluster had the path, and has it no more
    unknown,
    outside,  ///< this reader holds a part of the tree, and the path is not in it
};

struct path_standing {
    path_state state = path_state::unknown;
    std::string reason{};                       ///< for a person
    std::optional<folder::ignore_rule> rule{};  ///< set if the state is `ignored`
    log_index version{};                        ///< when the committed entry got its content or its name; or 0
    bool is_nowhere = false;                    ///< neither this disk nor the cluster has the path
};

}  // namespace lockstep
