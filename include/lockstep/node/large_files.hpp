#include <lockstep/mirror/folder_mirror.hpp>  // the header has moved
