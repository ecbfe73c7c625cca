#include <lockstep/folder/history/reader.hpp>  // the header has moved
