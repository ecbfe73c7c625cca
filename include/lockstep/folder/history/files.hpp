// The directory of a history's files, behind an interface, so that the history is compiled once for all file systems.
// Blocking.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/concepts/file_system.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::history {

inline constexpr std::string_view directory_name = "history";

class files {
public:
    files() = default;
    files(const files&) = delete;
    files& operator=(const files&) = delete;
    virtual ~files() = default;

    struct beginning {
        byte_buffer bytes;
        std::uint64_t file_bytes = 0;
        std::int64_t mtime_ms = 0;  ///< 0: unknown
    };

    virtual result<std::vector<std::string>> list() = 0;
    virtual result<beginning> read(const std::string& name, std::uint64_t bytes_max) = 0;
    /// Replaces everything from offset `at` on. With 0 it creates the file. Fails with `truncated` if the file is shorter.
    virtual result<> write_from(const std::string& name, std::uint64_t at, byte_view bytes) = 0;
    /// Makes a file and its name durable.
    virtual result<> sync(const std::string& name) = 0;
    virtual result<> rename(const std::string& from, const std::string& to) = 0;
    virtual result<> remove(const std::string& name) = 0;

    virtual result<std::uint64_t> free_bytes() = 0;
    virtual bool is_on_disk_of(const std::string& directory) = 0;
};

/// The directory `history` in `state`. It is created when it is first needed.
/// Like the log, it keeps `state` open: files that have only moved with it must not count as lost.
template <file_system FileSystem>
class files_on final : public files {
public:
    files_on(FileSystem& fs, std::string state) : fs_(fs), state_(std::move(state)) {}

    result<std::vector<std::string>> list() override {
        auto dir = directory();
        const auto items = dir ? fs_.list(*dir) : result<std::vector<directory_item>>(dir.error());
        if (!items) return items.error();
        std::vector<std::string> names;
        for (const directory_item& item : *items) names.push_back(item.name);
        return names;
    }

    result<beginning> read(const std::string& name, std::uint64_t bytes_max) override {
        auto file = open(name, open_mode::read);
        const auto status = file ? fs_.status(*file) : result<file_status>(file.error());
        if (!status) return status.error();
        beginning out{byte_buffer(static_cast<std::size_t>(std::min(status->size, bytes_max))), status->size,
                      status->mtime_ns / 1'000'000};
        const auto count = fs_.read_at(*file, 0, out.bytes);
        if (!count) return count.error();
        out.bytes.resize(*count);
        return out;
    }

    result<> write_from(const std::string& name, std::uint64_t at, byte_view bytes) override {
        auto file = open(name, at == 0 ? open_mode::create_or_open : open_mode::read_write);
        const auto status = file ? fs_.status(*file) : result<file_status>(file.error());
        if (!status) return status.error();
        if (status->size < at) return make_error_code(errc::truncated);
        if (status->size > at) LOCKSTEP_TRY(fs_.resize(*file, at));
        return bytes.empty() ? result<>() : fs_.write_at(*file, at, bytes);
    }

    result<> sync(const std::string& name) override {
        auto dir = directory();
        if (!dir) return dir.error();
        auto file = fs_.open_file(*dir, name, open_mode::read_write, 0);
        if (!file) return file.error();
        LOCKSTEP_TRY(fs_.sync_data(*file));
        return fs_.sync_directory(*dir);
    }

    result<> rename(const std::string& from, const std::string& to) override {
        auto dir = directory();
        return dir ? fs_.rename(*dir, from, *dir, to, rename_mode::replace) : result<>(dir.error());
    }
    result<> remove(const std::string& name) override {
        auto dir = directory();
        return dir ? fs_.remove_file(*dir, name) : result<>(dir.error());
    }

    result<std::uint64_t> free_bytes() override {
        auto state = fs_.open_directory(state_);
        return state ? fs_.available_bytes(*state) : result<std::uint64_t>(state.error());
    }
    bool is_on_disk_of(const std::string& other) override {
        const auto own = status_of(state_), others = status_of(other);
        return own && others && own->device == others->device;
    }

private:
    result<typename FileSystem::directory> directory() {
        if (!open_state_) {
            auto state = open_own_directory(fs_, state_);
            if (!state) return state;
            open_state_.emplace(std::move(*state));
        }
        auto found = fs_.open_directory_at(*open_state_, directory_name);
        if (found || found.error() != errc::not_found) return found;
        LOCKSTEP_TRY(fs_.make_directory(*open_state_, directory_name, 0700));
        LOCKSTEP_TRY(fs_.sync_directory(*open_state_));
        return fs_.open_directory_at(*open_state_, directory_name);
    }
    result<typename FileSystem::file> open(const std::string& name, open_mode mode) {
        auto dir = directory();
        if (!dir) return dir.error();
        return fs_.open_file(*dir, name, mode, 0600);
    }
    result<file_status> status_of(const std::string& path) {
        auto dir = fs_.open_directory(path);
        return dir ? fs_.status(*dir) : result<file_status>(dir.error());
    }

    FileSystem& fs_;
    std::string state_;
    std::optional<typename FileSystem::directory> open_state_;
};

}  // namespace lockstep::history
