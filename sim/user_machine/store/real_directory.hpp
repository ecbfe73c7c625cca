// A temporary directory on the real disk, for a user's machine that cannot use the simulated one. No run depends on its
// path or its bytes. All functions throw std::exception if the real disk fails.
#pragma once

#include <lockstep/cluster/machine/archives.hpp>

#include <cereal/types/string.hpp>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>

namespace lockstep::sim {

inline shared_bytes read_real_file(const std::filesystem::path& path) {
    std::string bytes(static_cast<std::size_t>(std::filesystem::file_size(path)), '\0');
    if (!std::ifstream(path, std::ios::binary).read(bytes.data(), static_cast<std::streamsize>(bytes.size())))
        throw std::runtime_error(path.string() + " cannot be read");
    return shared_bytes::copy_of(bytes);
}
inline void write_real_file(const std::filesystem::path& path, byte_view bytes) {
    if (!(std::ofstream(path, std::ios::binary) << as_text(bytes) << std::flush))
        throw std::runtime_error(path.string() + " cannot be written");
}

class real_directory {
public:
    /// Prefers a file system in memory, where a sync costs nothing.
    real_directory() {
        std::error_code unusable;
        path_ = make_in("/dev/shm", unusable);
        if (unusable) path_ = make_in(std::filesystem::temp_directory_path(), unusable);
        if (unusable) throw std::system_error(unusable, path_.string());
        std::filesystem::permissions(path_, std::filesystem::perms::owner_all);
    }
    /// `files` is what pack() has returned.
    explicit real_directory(byte_view files) : real_directory() {
        for (byte_source from(files); from.left() != 0;) {
            std::string name;
            bool is_directory = false;
            shared_bytes content;
            archives::reader(from, 1)(name, is_directory, content);
            if (is_directory) std::filesystem::create_directory(path_ / name);
            else write_real_file(path_ / name, content.view());
        }
    }
    real_directory(const real_directory&) = delete;
    real_directory& operator=(const real_directory&) = delete;
    ~real_directory() {
        std::error_code ignored;
        std::filesystem::remove_all(path_, ignored);
    }

    std::string path() const { return path_.string(); }

    /// Returns all files and directories. Like a node, it refuses anything else.
    byte_buffer pack() const {
        byte_sink to;
        for (const auto& item : std::filesystem::recursive_directory_iterator(path_)) {
            const std::string name = item.path().lexically_relative(path_).string();
            if (item.is_symlink() || !(item.is_directory() || item.is_regular_file()))
                throw std::runtime_error(name + " is neither a file nor a directory");
            archives::writer(to, 1)(name, item.is_directory(),
                                    item.is_directory() ? shared_bytes() : read_real_file(item.path()));
        }
        return std::move(to.held());
    }

    /// Replaces the paths of such directories in a message, so that a failure has the same text in each run.
    static std::string without_paths(std::string text) {
        for (auto at = text.find(prefix); at != std::string::npos; at = text.find(prefix)) {
            const std::size_t begin = text.find_last_of(" \"'[(", at) + 1;
            const std::size_t end = std::min(text.find_first_not_of("0123456789", at + prefix.size()), text.size());
            text.replace(begin, end - begin, "DIRECTORY");
        }
        return text;
    }

private:
    static constexpr std::string_view prefix = "lockstep-store-";

    /// Skips the names that other processes have taken.
    static std::filesystem::path make_in(const std::filesystem::path& parent, std::error_code& error) {
        static std::uint64_t last_number = 0;
        for (;;) {
            std::filesystem::path path = parent / (std::string(prefix) + std::to_string(++last_number));
            if (std::filesystem::create_directory(path, error) || (error && error != std::errc::file_exists))
                return path;
        }
    }

    std::filesystem::path path_;
};

}  // namespace lockstep::sim
