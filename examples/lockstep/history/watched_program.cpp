#include "watched_program.hpp"

#include <lockstep/base/parse_number.hpp>
#include <lockstep/folder/http/query.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/os/file_error.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <sstream>

namespace program {
namespace {

/// A file in memory, so that the program may read its input at any time, or never.
lockstep::result<lockstep::os::descriptor> input_of(const std::set<std::string>& paths) {
    std::string text;
    for (const std::string& path : paths) text.append("./").append(path).push_back('\0');
    lockstep::os::descriptor file(::memfd_create("paths", MFD_CLOEXEC));
    if (!file) return lockstep::os::file_error(errno);
    for (std::size_t at = 0; at < text.size();) {
        const auto count = ::pwrite(file.get(), text.data() + at, text.size() - at, static_cast<::off_t>(at));
        if (count <= 0) return lockstep::os::file_error(errno);
        at += static_cast<std::size_t>(count);
    }
    return file;
}

/// A process that leads a group, and sends it SIGTERM if this process dies. At a terminal there is none: a program in
/// another group could not ask for a password, and Ctrl-C reaches its children anyway.
class group_guard {
public:
    group_guard() {
        const lockstep::os::descriptor terminal(::open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC));
        int ends[2];
        if ((terminal && ::tcgetpgrp(terminal.get()) == ::getpgrp()) || ::pipe2(ends, O_CLOEXEC) != 0) return;
        const lockstep::os::descriptor watched(ends[0]);
        alive_.reset(ends[1]);
        id_ = ::fork();
        if (id_ >= 0) ::setpgid(id_, id_);
        if (id_ != 0) return;
        alive_.reset();
        if (char none = 0; ::read(watched.get(), &none, 1) == 0) ::kill(-::getpid(), SIGTERM);
        ::_exit(0);
    }
    ~group_guard() {
        if (id_ > 0 && ::kill(id_, SIGKILL) == 0) ::waitpid(id_, nullptr, 0);
    }

    /// Moves the calling process into the group. Returns false if there is none.
    bool join() const { return id_ > 0 && ::setpgid(0, id_) == 0; }

private:
    ::pid_t id_ = -1;
    lockstep::os::descriptor alive_;
};

std::string directory_of_cursor(const std::string& path) {
    const std::filesystem::path above = std::filesystem::path(path).parent_path();
    return above.empty() ? "." : above.string();
}

}  // namespace

std::optional<std::string> find_program(const std::string& name, const std::string& here) {
    const char* const searched = std::getenv("PATH");
    std::vector<std::filesystem::path> candidates;
    std::istringstream places(searched ? searched : "/usr/local/bin:/usr/bin:/bin");
    if (name.contains('/')) candidates.push_back(std::filesystem::path(here) / name);
    else
        for (std::string place; std::getline(places, place, ':');)
            candidates.push_back(std::filesystem::path(here) / place / name);
    for (const std::filesystem::path& file : candidates) {
        std::error_code ignored;
        if (std::filesystem::is_regular_file(file, ignored) && ::access(file.c_str(), X_OK) == 0) return file.string();
    }
    return std::nullopt;
}

std::string run_program(const std::string& file, std::vector<std::string> words, const std::string& directory,
                        const std::set<std::string>& paths, std::uint64_t index) {
    const auto input = input_of(paths);
    if (!input) return "could not get its input: " + input.error().message();
    std::vector<char*> pointers;
    pointers.reserve(words.size() + 1);
    for (std::string& word : words) pointers.push_back(word.data());
    pointers.push_back(nullptr);
    std::signal(SIGCHLD, SIG_DFL);  // if it is ignored, the exit status is lost
    const group_guard guard;
    const ::pid_t child = ::fork();
    if (child < 0) return "could not start: " + lockstep::os::file_error(errno).message();
    if (child == 0) {
        if (!guard.join()) ::prctl(PR_SET_PDEATHSIG, SIGTERM);  // or it could overlap with the run of the next `watch`
        ::setenv("LOCKSTEP_INDEX", std::to_string(index).c_str(), 1);
        ::setenv("PWD", directory.c_str(), 1);
        if (::dup2(input->get(), STDIN_FILENO) >= 0 && ::chdir(directory.c_str()) == 0)
            ::execv(file.c_str(), pointers.data());
        ::_exit(complain(file + ": " + std::generic_category().message(errno), 127));
    }
    int status = 0;
    while (::waitpid(child, &status, 0) < 0)
        if (errno != EINTR) return "was lost: " + lockstep::os::file_error(errno).message();
    if (WIFSIGNALED(status)) return "ended with signal " + std::to_string(WTERMSIG(status));
    return WEXITSTATUS(status) == 0 ? "" : "ended with status " + std::to_string(WEXITSTATUS(status));
}

std::optional<std::string> read_cursor(const local_node& node, const std::string& path) {
    constexpr std::size_t bytes_max = 64;
    const auto refuse = [&](const std::string& why) {
        complain("--cursor " + path + ": " + why);
        return std::nullopt;
    };
    lockstep::os::posix_file_system files;
    auto opened = open_for_output(node, directory_of_cursor(path), /*creates=*/false);
    if (!opened) return refuse(opened.error().message());
    if (::access(directory_of_cursor(path).c_str(), W_OK) != 0) return refuse("its directory is not writable");
    const auto bytes =
        lockstep::sync::read_small_file(files, *opened, std::filesystem::path(path).filename().string(), bytes_max);
    if (!bytes && bytes.error() == lockstep::errc::not_found) return "";
    if (!bytes && bytes.error() != lockstep::errc::too_large) return refuse(bytes.error().message());
    std::string text(bytes ? lockstep::as_text(lockstep::byte_view(*bytes)) : "?");
    text.erase(text.find_last_not_of(" \r\n") + 1);
    if (!text.empty() && !lockstep::parse_number<std::uint64_t>(text))
        return refuse("it holds something other than an index");
    return text;
}

lockstep::result<> write_cursor(const local_node& node, const std::string& path, std::uint64_t index) {
    lockstep::os::posix_file_system files;
    auto opened = open_for_output(node, directory_of_cursor(path), /*creates=*/false);
    if (!opened) return opened.error();
    return lockstep::sync::write_small_file(files, *opened, std::filesystem::path(path).filename().string(),
                                            std::to_string(index) + "\n");
}

}  // namespace program
