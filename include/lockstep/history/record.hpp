#include <lockstep/folder/history/record.hpp>  // the header has moved
