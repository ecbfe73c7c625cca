#include <lockstep/transfer/content_exchange.hpp>  // the header has moved
