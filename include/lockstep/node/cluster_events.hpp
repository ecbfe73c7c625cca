#include <lockstep/cluster/cluster_events.hpp>  // the header has moved
