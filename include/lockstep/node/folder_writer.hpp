#include <lockstep/mirror/write/folder_writer.hpp>  // the header has moved
