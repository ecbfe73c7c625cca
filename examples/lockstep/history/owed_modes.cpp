#include "owed_modes.hpp"

#include "../state_place.hpp"
#include "retired_files.hpp"

#include <lockstep/folder/mirror/local/root.hpp>

#include <sys/stat.h>

#include <charconv>
#include <format>
#include <ranges>
#include <tuple>
#include <utility>

namespace program {
namespace {

constexpr std::size_t mode_note_bytes_max = std::size_t{256} << 20;
constexpr std::string_view notes_of_user = "modes";

/// The last record of each path counts. A record without its end was cut off by a crash.
std::map<std::string, std::uint32_t> parse_mode_note(std::string_view text) {
    std::map<std::string, std::uint32_t> modes;
    for (std::size_t end = 0; (end = text.find('\0')) != text.npos; text.remove_prefix(end + 1)) {
        std::uint32_t mode = 0;
        const char* const space = std::from_chars(text.data(), text.data() + end, mode, 8).ptr;
        if (*space == ' ') modes[std::string(space + 1, text.data() + end)] = mode;
    }
    return modes;
}

}  // namespace

owed_modes::owed_modes(file_system& files, const directory& top, std::optional<directory> control)
    : files_(files), top_(top), control_(std::move(control)) {
    const auto status = files_.status(top_);
    prefix_ = std::format("modes-{}-{}-", status ? status->inode : 0, status ? status->birth_ns : 0);
}

void owed_modes::owe(const std::string& path, std::uint32_t mode) {
    const auto [owed, is_new] = modes_.try_emplace(path, mode);
    const std::uint32_t noted = std::exchange(owed->second, mode);
    if (is_new || (noted & ACCESSPERMS) != (mode & ACCESSPERMS)) append(path, mode);
}

void owed_modes::forget(const std::string& path) {
    if (modes_.erase(path) != 0) append(path, S_IRWXU);
}

lockstep::result<owed_modes::note> owed_modes::begin_note() {
    auto place =
        control_ ? files_.open_directory_at(*control_, "") : open_beside_states(notes_of_user, /*creates=*/true);
    if (!place) return place.error();
    std::string name = prefix_ + retired_files::unused_suffix();
    auto lock = files_.lock_file(*place, name);
    if (!lock) return lock.error();
    auto file = files_.open_file(*place, name, lockstep::open_mode::create_or_open, 0600);
    if (!file) return file.error();
    LOCKSTEP_TRY(files_.sync_directory(*place));
    return note{std::move(*place), std::move(name), std::move(*lock), std::move(*file)};
}

void owed_modes::append(const std::string& path, std::uint32_t mode) {
    if (!note_) {
        auto begun = begin_note();
        if (!begun) return;
        note_ = std::move(*begun);
    }
    const std::string record = std::format("{:o} {}{}", mode & ACCESSPERMS, path, '\0');
    if (note_->size + record.size() > mode_note_bytes_max) return;
    if (!files_.write_at(note_->file, note_->size, lockstep::as_bytes(record))) return;
    note_->size += record.size();
    std::ignore = files_.sync_data(note_->file);
}

/// Children come first, since a parent's real mode may deny the way to them.
void owed_modes::settle(const failure_handler& failed) {
    for (const auto& [path, mode] : std::exchange(modes_, {}) | std::views::reverse) {
        const auto opened = files_.open_directory_at(top_, path);
        const auto set = opened ? files_.set_mode(*opened, mode) : lockstep::result<>(opened.error());
        if (!set) failed(path, set.error());
    }
    if (note_) std::ignore = files_.remove_file(note_->place, note_->name);
    note_.reset();
}

std::uint64_t owed_modes::settle_abandoned() {
    auto of_user = open_beside_states(notes_of_user, /*creates=*/false);
    return (control_ ? settle_notes_in(*control_) : 0) + (of_user ? settle_notes_in(*of_user) : 0);
}

std::uint64_t owed_modes::settle_notes_in(directory& place) {
    const auto items = files_.list(place);
    if (!items) return 0;
    std::uint64_t count = 0;
    for (const lockstep::directory_item& item : *items) {
        if (!item.name.starts_with(prefix_)) continue;
        const auto lock = files_.lock_file(place, item.name);
        const auto status = files_.status_at(place, item.name);
        // An empty note may be that of a command which is about to lock it.
        if (!lock || !status || status->size == 0 || status->size > mode_note_bytes_max) continue;
        const auto bytes = lockstep::sync::read_small_file(files_, place, item.name, status->size);
        if (!bytes) continue;
        bool is_settled = true;
        for (const auto& [path, mode] : parse_mode_note(lockstep::as_text(*bytes)) | std::views::reverse) {
            const auto taken = take_back(path, mode);
            if (taken && *taken != 0) ++count;
            if (taken.error() == lockstep::errc::permission_denied) is_settled = false;  // it waits for its owner
        }
        if (is_settled) std::ignore = files_.remove_file(place, item.name);
    }
    return count;
}

/// Only takes permissions from the owner, so that root can follow the note of another user.
lockstep::result<std::uint32_t> owed_modes::take_back(const std::string& path, std::uint32_t mode) {
    const std::uint32_t lent = S_IRWXU & ~mode;
    const auto opened = files_.open_directory_at(top_, path);
    if (!opened) return opened.error();
    const auto status = files_.status(*opened);
    if (!status) return status.error();
    if (lent == 0 || (status->mode & ACCESSPERMS) != (mode | lent)) return 0u;
    LOCKSTEP_TRY(files_.set_mode(*opened, status->mode & ~lent));
    return lent;
}

}  // namespace program
