#include <lockstep/snapshot/compaction.hpp>  // the header has moved
