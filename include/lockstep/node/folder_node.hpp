#include <lockstep/folder/node/folder_node.hpp>  // the header has moved
