#include "retired_files.hpp"

#include <lockstep/folder/mirror/local/thin_files.hpp>

#include <unistd.h>

#include <cstdint>
#include <random>
#include <tuple>
#include <utility>

namespace program {

std::string retired_files::unused_suffix() {
    std::random_device random;
    return std::to_string(::getpid()) + "-" + std::to_string(std::uniform_int_distribution<std::uint64_t>()(random));
}

retired_files::retired_files(file_system& files, directory control, directory staging)
    : files_(files), control_(std::move(control)), staging_(std::move(staging)) {}

/// Replaces no retired file, since the node may be about to delete that name.
lockstep::result<> retired_files::take(const directory& parent, std::string_view name, const std::string& sha256) {
    const auto rename_to = [&](const std::string& hash) {
        const std::string retired = std::string(lockstep::sync::retired_prefix) + hash;
        return files_.rename(parent, name, staging_, retired, lockstep::rename_mode::no_replace);
    };
    const bool has_own_name = !sha256.empty() && rename_to(sha256).has_value();
    if (!has_own_name) LOCKSTEP_TRY(rename_to(lockstep::sha256(lockstep::as_bytes(unused_suffix())).to_string()));
    return files_.sync_directory(staging_);
}

/// The second link is outside of staging. There, the node would delete it as a copy of the file in the directory.
lockstep::result<> retired_files::take_replaced(const directory& parent, std::string_view name,
                                                const std::string& sha256,
                                                const std::function<lockstep::result<>()>& overwrite) {
    constexpr auto no_replace = lockstep::rename_mode::no_replace;
    const std::string kept = std::string(left_over_prefix) + unused_suffix();
    const bool is_linked =
        ::linkat(parent.native_handle(), std::string(name).c_str(), control_.native_handle(), kept.c_str(), 0) == 0;
    if (!is_linked) LOCKSTEP_TRY(files_.rename(parent, name, control_, kept, no_replace));
    const auto replaced = overwrite();
    if (replaced) return take(control_, kept, sha256);
    std::ignore =
        is_linked ? files_.remove_file(control_, kept) : files_.rename(control_, kept, parent, name, no_replace);
    return replaced;
}

}  // namespace program
