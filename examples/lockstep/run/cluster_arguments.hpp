// Checks --cluster, --secret and --reader-secret, and reads the files of the secrets.
#pragma once

#include "run_arguments.hpp"

#include <string>

namespace program {

/// Returns an error message if these options do not go with the others, or nothing.
std::string check_cluster_usage(const run_arguments& given);

/// Returns an error message, or nothing. Precondition: `out.node.listen` is set.
std::string read_cluster_arguments(const run_arguments& given, run_settings& out);

/// No refusal contains a secret.
file_refusal read_secrets(const run_arguments& given, run_settings& out);

}  // namespace program
