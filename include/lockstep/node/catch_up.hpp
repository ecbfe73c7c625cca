#include <lockstep/snapshot/catch_up.hpp>  // the header has moved
