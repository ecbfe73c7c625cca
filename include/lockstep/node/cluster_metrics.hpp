#include <lockstep/cluster/cluster_metrics.hpp>  // the header has moved
