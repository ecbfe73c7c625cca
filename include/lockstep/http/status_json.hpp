#include <lockstep/folder/http/status_json.hpp>  // the header has moved
