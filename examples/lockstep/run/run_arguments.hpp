// Checks the options of `lockstep run`, and turns them into settings.
#pragma once

#include "../commands.hpp"
#include "options_file.hpp"

#include <optional>
#include <string>
#include <vector>

namespace program {

/// As the user wrote them.
struct run_arguments {
    std::optional<std::string> id, directory, listen, advertise, join, admin, admin_group, metrics, state, history_max;
    std::optional<std::string> cluster, secret, reader_secret, spare_max, preferred_leader, owners, upload_limit;
    std::optional<std::string> user_group;
    std::string watcher = "auto", log_level = "info", inline_max = "64K", log_size = "64M", kept_max = "1G";
    std::string election_timeout = "500ms", history_age = "30d";
    std::vector<std::string> peers, admin_hosts, only;
    bool insecure = false, state_moved = false, found_on_request = false, reader = false, take = false, merge = false;
    bool xattrs = false, hide_conflicts = false;
};

/// Returns an error message, or nothing. Reads no file.
std::string check_run(const run_arguments& given, run_settings& out);

/// Reads the secrets and the invitation. Call it after check_run().
file_refusal read_named_files(const run_arguments& given, run_settings& out);

}  // namespace program
