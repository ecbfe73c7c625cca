#include "process_tree.hpp"

#include <lockstep/base/parse_number.hpp>
#include <lockstep/folder/http/query.hpp>

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <string>

namespace program {
namespace {

/// The /proc of another namespace has the same numbers for other processes.
bool has_own_proc() {
    std::error_code ignored;
    return std::filesystem::read_symlink("/proc/self", ignored) == std::to_string(::getpid());
}

/// 0 if the process is gone.
::pid_t parent_process(::pid_t process) {
    std::string line;  // "PID (NAME) STATE PARENT …", with any characters in NAME
    std::getline(std::ifstream("/proc/" + std::to_string(process) + "/stat"), line, '\0');
    char state = 0;
    ::pid_t parent = 0;
    std::istringstream(line.substr(line.rfind(')') + 1)) >> state >> parent;
    return parent;
}

}  // namespace

std::vector<::pid_t> own_ancestors() {
    std::vector<::pid_t> found;
    if (!has_own_proc()) return found;
    for (::pid_t process = ::getppid(); process != 0; process = parent_process(process)) found.push_back(process);
    return found;
}

std::vector<::pid_t> own_descendants(const std::vector<::pid_t>& spared) {
    if (!has_children() || !has_own_proc()) return {};
    std::multimap<::pid_t, ::pid_t> children;
    std::error_code error;
    for (std::filesystem::directory_iterator at("/proc", error), end; at != end; at.increment(error)) {
        const auto number = lockstep::parse_number<std::uint64_t>(at->path().filename().native());
        const auto process = static_cast<::pid_t>(number.value_or(0));
        if (number && !std::ranges::contains(spared, process)) children.emplace(parent_process(process), process);
    }
    std::vector<::pid_t> found{::getpid()};
    for (std::size_t i = 0; i < found.size(); ++i)
        while (const auto child = children.extract(found[i])) found.push_back(child.mapped());
    found.erase(found.begin());
    return found;
}

std::string process_name(::pid_t process) {
    std::string name;
    std::getline(std::ifstream("/proc/" + std::to_string(process) + "/comm"), name);
    return name;
}

bool has_children() noexcept {
    ::siginfo_t which{};
    return ::waitid(P_ALL, 0, &which, WEXITED | WNOHANG | WNOWAIT) == 0;
}

}  // namespace program
