#include <lockstep/member/session_table.hpp>  // the header has moved
