#include <lockstep/cluster/cluster_status.hpp>  // the header has moved
