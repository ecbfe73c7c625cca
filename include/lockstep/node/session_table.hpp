#include <lockstep/member/commands/session_table.hpp>  // the header has moved
