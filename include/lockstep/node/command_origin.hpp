#include <lockstep/member/commands/command_origin.hpp>  // the header has moved
