#include <lockstep/transfer/collection.hpp>  // the header has moved
