#include <lockstep/transfer/tree_store.hpp>  // the header has moved
