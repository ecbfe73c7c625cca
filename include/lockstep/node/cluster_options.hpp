#include <lockstep/cluster/cluster_options.hpp>  // the header has moved
