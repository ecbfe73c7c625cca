#include <lockstep/mirror/large_files.hpp>  // the header has moved
