#include "text_merge.hpp"

#include <lockstep/base/result.hpp>
#include <lockstep/os/descriptor.hpp>
#include <lockstep/os/file_error.hpp>

#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <utility>
#include <vector>

namespace program {
namespace {

/// A file without a name, which child processes inherit. So no private text stays behind in /tmp.
lockstep::result<lockstep::os::descriptor> memory_file(std::string_view bytes) {
    lockstep::os::descriptor file(::memfd_create("merge", 0));
    if (!file) return lockstep::os::file_error(errno);
    while (!bytes.empty()) {
        const ::ssize_t count = ::write(file.get(), bytes.data(), bytes.size());
        if (count < 0) return lockstep::os::file_error(errno);
        bytes.remove_prefix(static_cast<std::size_t>(count));
    }
    return file;
}

std::string memory_path(const lockstep::os::descriptor& file) { return "/proc/self/fd/" + std::to_string(file.get()); }

lockstep::result<std::string> read_memory_file(const lockstep::os::descriptor& file) {
    std::string bytes;
    std::array<char, 1 << 16> piece{};
    for (;;) {
        const ::ssize_t count = ::pread(file.get(), piece.data(), piece.size(), static_cast<::off_t>(bytes.size()));
        if (count < 0) return lockstep::os::file_error(errno);
        if (count == 0) return bytes;
        bytes.append(piece.data(), static_cast<std::size_t>(count));
    }
}

struct diff3_run {
    int status = 0;  ///< as from waitpid()
    std::string output{}, errors{};
};

lockstep::result<int> run_to_end(std::vector<std::string> words, int output, int errors) {
    std::vector<char*> pointers(words.size() + 1, nullptr);
    for (std::size_t i = 0; i < words.size(); ++i) pointers[i] = words[i].data();
    std::signal(SIGCHLD, SIG_DFL);  // if it is ignored, the exit status is lost
    ::posix_spawn_file_actions_t actions;
    ::posix_spawn_file_actions_init(&actions);
    int error = ::posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    if (error == 0) error = ::posix_spawn_file_actions_adddup2(&actions, errors, STDERR_FILENO);
    ::pid_t child = 0;
    if (error == 0) error = ::posix_spawnp(&child, pointers.front(), &actions, nullptr, pointers.data(), environ);
    ::posix_spawn_file_actions_destroy(&actions);
    if (error != 0) return lockstep::os::file_error(error);
    int status = 0;
    while (::waitpid(child, &status, 0) < 0)
        if (errno != EINTR) return lockstep::os::file_error(errno);
    return status;
}

lockstep::result<diff3_run> run_diff3(std::string_view ours, std::string_view base, std::string_view theirs) {
    std::vector<lockstep::os::descriptor> files;
    for (const std::string_view bytes : {ours, base, theirs, std::string_view(), std::string_view()}) {
        auto file = memory_file(bytes);
        if (!file) return file.error();
        files.push_back(std::move(*file));
    }
    // Without -E, a change that both sides have made counts as an overlap.
    const auto status =
        run_to_end({"diff3", "-m", "-E", memory_path(files[0]), memory_path(files[1]), memory_path(files[2])},
                   files[3].get(), files[4].get());
    if (!status) return status.error();
    auto output = read_memory_file(files[3]), errors = read_memory_file(files[4]);
    if (!output || !errors) return output ? errors.error() : output.error();
    return diff3_run{*status, std::move(*output), std::move(*errors)};
}

}  // namespace

bool looks_like_text(const std::string& file) {
    const lockstep::os::descriptor opened(::open(file.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    struct ::stat found{};
    if (!opened || ::fstat(opened.get(), &found) != 0 || !S_ISREG(found.st_mode)) return false;
    std::array<char, 4096> start{};
    const ::ssize_t count = ::read(opened.get(), start.data(), start.size());
    return count >= 0 && static_cast<std::uint64_t>(found.st_size) <= merged_bytes_max &&
           is_text({start.data(), static_cast<std::size_t>(count)});
}

text_merge merge_texts(std::string_view ours, std::string_view base, std::string_view theirs) {
    auto run = run_diff3(ours, base, theirs);
    if (!run && run.error() == lockstep::errc::not_found)
        return {.problem = "the program diff3 is missing: install the package diffutils"};
    if (!run) return {.problem = "diff3 cannot be run: " + run.error().message()};
    if (run->status == 0) return {.text = std::move(run->output)};
    if (WIFEXITED(run->status) && WEXITSTATUS(run->status) == 1)
        return {.problem = "the changes of the two versions overlap: edit the one that you keep, and use --keep"};
    const std::string first_line = run->errors.substr(0, run->errors.find('\n'));
    return {.problem = "diff3 has failed" + (first_line.empty() ? "" : ": " + first_line)};
}

}  // namespace program
