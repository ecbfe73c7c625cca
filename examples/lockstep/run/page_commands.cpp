#include "page_commands.hpp"

#include <lockstep/base/result.hpp>
#include <lockstep/os/descriptor.hpp>
#include <lockstep/os/file_error.hpp>

#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <sstream>
#include <utility>

namespace program {
namespace {

/// Starts the running program again, even if an upgrade has replaced its file. `errors` then reads its standard error.
lockstep::result<::pid_t> spawn_self(std::vector<std::string> words, boost::asio::posix::stream_descriptor& errors) {
    int ends[2];
    if (::pipe2(ends, O_CLOEXEC) != 0) return lockstep::os::file_error(errno);
    lockstep::os::descriptor ours(ends[0]), theirs(ends[1]);
    lockstep::error_code unassigned;
    errors.assign(ours.get(), unassigned);
    if (unassigned) return unassigned;
    ours.release();

    std::vector<char*> pointers(words.size() + 1, nullptr);
    for (std::size_t i = 0; i < words.size(); ++i) pointers[i] = words[i].data();
    std::signal(SIGCHLD, SIG_DFL);  // if it is ignored, the exit status is lost
    ::posix_spawn_file_actions_t actions;
    ::posix_spawn_file_actions_init(&actions);
    int error = ::posix_spawn_file_actions_adddup2(&actions, theirs.get(), STDERR_FILENO);
    if (error == 0) error = ::posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    // Asio's sockets would stay open in the child, and keep the node's ports and connections.
    if (error == 0) error = ::posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
    ::pid_t child = 0;
    if (error == 0) error = ::posix_spawn(&child, "/proc/self/exe", &actions, nullptr, pointers.data(), environ);
    ::posix_spawn_file_actions_destroy(&actions);
    if (error == 0) return child;
    errors.close(unassigned);
    return lockstep::os::file_error(error);
}

std::string without_program_name(const std::string& complaints) {
    constexpr std::string_view name = "lockstep: ";
    std::istringstream lines(complaints);
    std::string text;
    for (std::string line; std::getline(lines, line);)
        text += (text.empty() ? "" : "\n") + line.substr(line.starts_with(name) ? name.size() : 0);
    return text;
}

}  // namespace

std::vector<std::string> command_for(const lockstep::page_edit& edit, const std::string& directory) {
    using kind = lockstep::page_edit::what;
    const std::string path = directory + "/" + edit.path, seen = std::to_string(edit.seen.value);
    if (edit.kind == kind::restore)
        return {"restore", path, "--at", std::to_string(edit.at.value), "--unchanged-since", seen};
    if (edit.kind == kind::merge) return {"resolve", path, "--merge", "--unchanged-since", seen};
    return {"resolve", path, "--keep", edit.kind == kind::keep_copy ? "copy" : "original", "--unchanged-since", seen};
}

page_commands::page_commands(boost::asio::io_context& context, std::string state)
    : state_(std::move(state)), errors_(context) {}

page_commands::~page_commands() {
    if (child_ != 0) ::kill(child_, SIGTERM);
}

void page_commands::run(std::vector<std::string> words, result_taker done) {
    if (child_ != 0) return done({false, "Another edit of a page is under way. Try again when it has ended"});
    words.insert(words.begin(), {"lockstep", "-C", state_});
    const auto child = spawn_self(std::move(words), errors_);
    if (!child) return done({false, "The node cannot start the command: " + child.error().message()});
    child_ = *child;
    done_ = std::move(done);
    read();
}

void page_commands::read() {
    errors_.async_read_some(boost::asio::buffer(piece_), [this](lockstep::error_code error, std::size_t count) {
        if (error == boost::asio::error::operation_aborted) return;
        if (error) return finish();
        if (said_.size() < said_bytes_max) said_.append(piece_.data(), count);
        read();
    });
}

void page_commands::finish() {
    lockstep::error_code ignored;
    errors_.close(ignored);
    int status = -1;
    while (::waitpid(child_, &status, 0) < 0)
        if (errno != EINTR) break;
    child_ = 0;
    std::string text = without_program_name(std::exchange(said_, {}));
    if (status != 0 && text.empty()) text = "The command was interrupted. It may have made the edit";
    std::exchange(done_, {})({status == 0, std::move(text)});
}

}  // namespace program
