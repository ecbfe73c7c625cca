#include <lockstep/folder_transfer/payload_gate.hpp>  // the header has moved
