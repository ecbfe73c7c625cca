#include "token.hpp"

#include <lockstep/base/sha256.hpp>
#include <lockstep/mirror/local/root.hpp>
#include <lockstep/os/file_error.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <sys/stat.h>
#include <unistd.h>

namespace program {
namespace {

constexpr const char* token_name = "token";
constexpr std::size_t token_digits = 64;

bool is_token_private(const std::string& state) {
    struct ::stat found {};
    return ::lstat((state + "/" + token_name).c_str(), &found) == 0 && (found.st_mode & 077) == 0;
}

}  // namespace

std::string read_token(const std::string& state) {
    lockstep::os::posix_file_system files;
    auto opened = files.open_directory(state);
    if (!opened) return {};
    const auto bytes = lockstep::sync::read_small_file(files, *opened, token_name, token_digits + 1);
    std::string text(bytes ? lockstep::as_text(lockstep::byte_view(*bytes)) : "");
    if (text.ends_with('\n')) text.pop_back();
    return text.size() == token_digits && text.find_first_not_of("0123456789abcdef") == text.npos ? text : "";
}

lockstep::result<std::string> provide_token(const std::string& state) {
    if (std::string kept = read_token(state); !kept.empty() && is_token_private(state)) return kept;
    lockstep::content_hash random;
    if (::getentropy(random.bytes.data(), random.bytes.size()) != 0) return lockstep::os::file_error(errno);
    lockstep::os::posix_file_system files;
    auto opened = files.open_directory(state);
    if (!opened) return opened.error();
    LOCKSTEP_TRY(lockstep::sync::write_small_file(files, *opened, token_name, random.to_string() + "\n"));
    return random.to_string();
}

}  // namespace program
