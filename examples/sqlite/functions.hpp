// Decides which SQL functions give the same result on every node.
#pragma once

#include "database.hpp"

namespace sql {

/// Replaces every other function of the connection by one that fails. An authorizer could not do this job: it sees
/// neither the default of a column, nor that an argument is 'now'.
void keep_only_deterministic_functions(const database& db);

/// Whether this is a permitted function that SQLite has gained after 3.40.
bool is_newer_function(const std::string& name);

}  // namespace sql
