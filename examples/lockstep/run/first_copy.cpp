#include "first_copy.hpp"

#include "../printable.hpp"

#include <lockstep/folder/http/wording/figures.hpp>

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <utility>

namespace program {
namespace {

constexpr std::size_t measured_entries_max = 100'000;

std::string files_text(const lockstep::node_status& status) {
    return counted(status.files, "file", "files") + " with " + size_text(status.bytes);
}

std::string copy_text(const lockstep::node_status& status) {
    for (const lockstep::work_status& work : status.progress)
        if (work.kind == lockstep::work_kind::receiving && work.bytes && status.leader != lockstep::no_node)
            return "first copy: " + progress_text(work.done, work.bytes, work.left_ms);
    std::string text = "first copy: received " + size_text(status.bytes_received);
    if (status.files != 0) text += "; knows of " + files_text(status);
    if (status.fetching != 0) text += "; " + size_text(status.fetching) + " to fetch";
    if (status.to_write != 0) text += "; " + counted(status.to_write, "path", "paths") + " to write";
    // A starting node that has a leader waits only for this copy.
    const bool flows = status.state_kind == lockstep::node_state::starting && status.leader != lockstep::no_node;
    return flows || status.waiting_for.empty() ? text : text + "; waits for " + status.waiting_for;
}

}  // namespace

bool is_joining(const lockstep::node_status& status) {
    return std::ranges::any_of(status.members.list,
                               [&](const auto& one) { return one.id == status.id && one.joining; });
}

std::uint64_t disk_use_of(const std::string& directory) {
    namespace fs = std::filesystem;
    std::uint64_t bytes = 0;
    std::error_code error;
    fs::recursive_directory_iterator at(directory, fs::directory_options::skip_permission_denied, error);
    for (std::size_t seen = 0; !error && at != fs::end(at) && seen < measured_entries_max; ++seen) {
        struct ::stat file{};
        if (::lstat(at->path().c_str(), &file) == 0 && S_ISREG(file.st_mode))
            bytes += static_cast<std::uint64_t>(std::min<std::int64_t>(file.st_size, file.st_blocks * 512));
        at.increment(error);
    }
    return bytes;
}

bool has_users_files(const std::string& directory) {
    namespace fs = std::filesystem;
    std::error_code error;
    for (fs::directory_iterator at(directory, error); !error && at != fs::end(at); at.increment(error))
        if (const fs::path name = at->path().filename(); name != ".lockstep" && name != "lost+found") return true;
    return false;
}

std::string fate_of_files(const lockstep::node_status& status) {
    if (status.is_taking) return "this node takes the cluster's files: those that differ here, or are extra, go aside";
    if (status.kind != lockstep::member_kind::data) return {};
    return "the files in this directory are merged into the cluster, and reach every node";
}

std::string room_warning(const std::string& state, std::uint64_t needed) {
    std::error_code error;
    const std::filesystem::space_info disk = std::filesystem::space(state, error);
    const std::uint64_t room = disk.available;
    if (error || disk.capacity == 0 || room >= needed) return {};
    return "the state in " + state + " needs room for a second copy of the files: " + size_text(needed) +
           " more, but its disk has " + size_text(room) +
           " free. Make room, or move the state to another disk. With a second node, --spare-max limits the copies of "
           "large files";
}

std::vector<lockstep::report> first_copy::update(const lockstep::node_status& status, lockstep::time_point now) {
    using level = lockstep::report::level;
    std::vector<lockstep::report> lines;
    if (status.members.list.empty()) return lines;
    if (!is_joining(status)) {
        if (next_line_) lines.push_back({level::info, "the first copy is complete: " + files_text(status)});
        next_line_.reset();
        return lines;
    }
    if (!next_line_) begin(now);
    const std::uint64_t for_state = std::min(status.fetching, status.spare_max.value_or(UINT64_MAX));
    if (std::string warning = warned_ ? "" : room_warning(state_, for_state); !warning.empty()) {
        lines.push_back({level::warning, std::move(warning)});
        warned_ = true;
    }
    if (const std::string line = copy_text(status); now >= *next_line_ && line != last_line_) {
        lines.push_back({level::info, line});
        last_line_ = line;
        next_line_ = now + interval;
    }
    return lines;
}

}  // namespace program
