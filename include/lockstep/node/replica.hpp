#include <lockstep/member/replica.hpp>  // the header has moved
