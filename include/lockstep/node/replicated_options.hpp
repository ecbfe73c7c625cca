#include <lockstep/cluster/replicated_options.hpp>  // the header has moved
