#include <lockstep/folder/http/admin_server.hpp>  // the header has moved
