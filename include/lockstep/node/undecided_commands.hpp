#include <lockstep/member/undecided_commands.hpp>  // the header has moved
