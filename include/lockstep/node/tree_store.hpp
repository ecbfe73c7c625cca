#include <lockstep/folder_transfer/tree_store.hpp>  // the header has moved
