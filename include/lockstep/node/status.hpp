#include <lockstep/folder/node/status.hpp>  // the header has moved
