#include <lockstep/mirror/folder_writer.hpp>  // the header has moved
