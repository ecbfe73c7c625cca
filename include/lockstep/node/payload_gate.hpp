#include <lockstep/transfer/payload_gate.hpp>  // the header has moved
