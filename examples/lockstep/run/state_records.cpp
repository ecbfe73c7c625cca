#include "state_records.hpp"

#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/os/file_error.hpp>
#include <lockstep/os/new_secret.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <sys/stat.h>

#include <cerrno>
#include <fstream>

namespace program {
namespace {

constexpr std::size_t record_bytes_max = 4096;
constexpr const char* token_name = "token";
constexpr std::size_t token_digits = 64;

bool is_token(std::string_view text) {
    return text.size() == token_digits && text.find_first_not_of("0123456789abcdef") == text.npos;
}

}  // namespace

std::string read_record(const std::string& state, std::string_view name) {
    lockstep::os::posix_file_system files;
    auto opened = lockstep::open_own_directory(files, state);
    if (!opened) return {};
    const auto bytes = lockstep::sync::read_small_file(files, *opened, name, record_bytes_max);
    return bytes ? std::string(lockstep::as_text(lockstep::byte_view(*bytes))) : std::string();
}

lockstep::result<> write_record(const std::string& state, std::string_view name, std::string_view text) {
    lockstep::os::posix_file_system files;
    auto opened = lockstep::open_own_directory(files, state);
    if (!opened) return opened.error();
    return lockstep::sync::write_small_file(files, *opened, name, text);
}

bool has_private_token(const std::string& state) {
    struct ::stat found{};
    return ::lstat((state + "/" + token_name).c_str(), &found) == 0 && (found.st_mode & lockstep::others_access) == 0;
}

lockstep::result<std::string> provide_token(const std::string& state, bool was_private) {
    std::string kept = read_record(state, token_name);
    if (kept.ends_with('\n')) kept.pop_back();
    if (was_private && is_token(kept)) return kept;
    auto fresh = lockstep::os::new_secret();
    if (fresh) LOCKSTEP_TRY(write_record(state, token_name, *fresh + "\n"));
    return fresh;
}

std::string read_token(const std::string& path, std::string& token) {
    const std::string expected = "expected the name of a file with a node's token";
    std::ifstream file(path);
    if (!file.is_open()) return lockstep::os::file_error(errno).message() + ": " + expected;
    file.width(token_digits + 1);
    file >> token;
    return is_token(token) ? "" : expected;
}

}  // namespace program
