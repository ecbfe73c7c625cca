#include <lockstep/mirror/large/large_files.hpp>  // the header has moved
