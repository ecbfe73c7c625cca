#include <lockstep/folder/node/options.hpp>  // the header has moved
