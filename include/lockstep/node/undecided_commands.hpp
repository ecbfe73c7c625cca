#include <lockstep/member/commands/undecided_commands.hpp>  // the header has moved
