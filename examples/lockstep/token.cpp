#include "token.hpp"

#include <lockstep/mirror/local/root.hpp>
#include <lockstep/os/new_secret.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <sys/stat.h>

namespace program {
namespace {

constexpr const char* token_name = "token";
constexpr std::size_t token_digits = 64;

bool is_token(std::string_view text) {
    return text.size() == token_digits && text.find_first_not_of("0123456789abcdef") == text.npos;
}

}  // namespace

bool has_private_token(const std::string& state) {
    struct ::stat found {};
    return ::lstat((state + "/" + token_name).c_str(), &found) == 0 && (found.st_mode & lockstep::others_access) == 0;
}

lockstep::result<std::string> provide_token(const std::string& state, bool was_private) {
    lockstep::os::posix_file_system files;
    auto opened = lockstep::open_own_directory(files, state);
    if (!opened) return opened.error();
    const auto bytes = lockstep::sync::read_small_file(files, *opened, token_name, token_digits + 1);
    std::string kept(bytes ? lockstep::as_text(lockstep::byte_view(*bytes)) : "");
    if (kept.ends_with('\n')) kept.pop_back();
    if (was_private && is_token(kept)) return kept;
    auto fresh = lockstep::os::new_secret();
    if (fresh) LOCKSTEP_TRY(lockstep::sync::write_small_file(files, *opened, token_name, *fresh + "\n"));
    return fresh;
}

}  // namespace program
