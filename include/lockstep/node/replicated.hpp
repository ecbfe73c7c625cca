#include <lockstep/cluster/replicated.hpp>  // the header has moved
