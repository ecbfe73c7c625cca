#include <lockstep/cluster/machine/cluster_time.hpp>  // the header has moved
