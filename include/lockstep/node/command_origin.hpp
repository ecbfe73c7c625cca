#include <lockstep/member/command_origin.hpp>  // the header has moved
