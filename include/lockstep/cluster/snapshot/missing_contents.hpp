// The contents that a snapshot references, and that a node must fetch before it installs the snapshot.
#pragma once

#include <lockstep/content/chunk.hpp>

#include <set>
#include <vector>

namespace lockstep {

struct missing_contents {
    std::set<content_hash> manifests;        ///< of large contents
    std::vector<content::chunk_ref> chunks;  ///< small contents
};

}  // namespace lockstep
