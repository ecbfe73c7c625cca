// The files `outcomes-N` of a node. Each run appends to files of its own. Blocking. Used by one background job at a time.
//
// A record is written before its commands are answered, which is enough for a kill. Only a stop syncs it. Errors are
// ignored, since an entry without a record is merely not checked.
#pragma once

#include <lockstep/base/parse_number.hpp>
#include <lockstep/cluster/machine/outcomes/outcome_format.hpp>
#include <lockstep/concepts/file_system.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep {

inline constexpr std::string_view outcome_file_prefix = "outcomes-";

template <file_system FileSystem>
class outcome_files {
public:
    static constexpr std::uint64_t file_bytes_max = 4 << 20;  ///< the record that exceeds it is the last of its file

    outcome_files(FileSystem& fs, std::string path) : fs_(fs), directory_(std::move(path)) {}

    /// Call this or discard() first. Writes nothing. Fails only for a shortage, or if the directory cannot be listed.
    result<> read(outcome_format::reader& into) {
        auto place = list();
        if (!place) return place.error();
        for (auto& [number, highest] : files_) {
            const auto bytes = read_file(*place, number);
            if (lockstep::detail::is_shortage(bytes.error())) return bytes.error();
            if (bytes) highest = into.add_file(*bytes);
        }
        return {};
    }
    /// Durably removes all files.
    result<> discard() {
        auto place = list();
        if (!place) return place.error();
        for (const auto& [number, highest] : std::exchange(files_, {}))
            LOCKSTEP_TRY(fs_.remove_file(*place, name_of(number)));
        return fs_.sync_directory(*place);
    }

    void append(const outcome_record& record) {
        if (size_ >= file_bytes_max) end_file();
        buffer_.clear();
        if (record.layouts && record.layouts != layouts_) outcome_format::append(buffer_, *record.layouts);
        outcome_format::append(buffer_, record);
        if (!open()) return;
        log_index& highest = files_[number_];
        highest = std::max(highest, record.at.index);
        if (!fs_.write_at(*file_, size_, buffer_)) return;  // the next record replaces what this one has left
        size_ += buffer_.size();
        layouts_ = record.layouts;
    }
    /// Frees the descriptor until the next record.
    void close() noexcept { file_.reset(); }
    /// Makes the records of the last file durable.
    void sync() {
        if (size_ == 0 || !open() || !fs_.sync_data(*file_)) return;
        if (auto place = fs_.open_directory(directory_)) (void)fs_.sync_directory(*place);
    }

    /// Removes the files that a snapshot at this index covers. The newest one stays, since it has the layouts.
    void drop_up_to(log_index snapshot) {
        end_file();
        auto place = fs_.open_directory(directory_);
        if (!place || files_.empty()) return;
        const std::uint64_t newest = files_.rbegin()->first;
        std::erase_if(files_, [&](const auto& file) {
            return file.first != newest && file.second <= snapshot && fs_.remove_file(*place, name_of(file.first));
        });
    }

private:
    using directory = typename FileSystem::directory;

    static std::string name_of(std::uint64_t number) {
        return std::string(outcome_file_prefix) + std::to_string(number);
    }

    result<directory> list() {
        auto place = fs_.open_directory(directory_);
        const auto items = place ? fs_.list(*place) : place.error();
        if (!items) return items.error();
        for (const directory_item& item : *items)
            if (const std::string_view name = item.name; name.starts_with(outcome_file_prefix))
                if (const auto number = parse_number<std::uint64_t>(name.substr(outcome_file_prefix.size())))
                    files_[*number];
        if (!files_.empty()) number_ = files_.rbegin()->first + 1;
        return place;
    }

    result<byte_buffer> read_file(directory& place, std::uint64_t number) {
        auto file = fs_.open_file(place, name_of(number), open_mode::read, 0);
        const auto status = file ? fs_.status(*file) : file.error();
        if (!status) return status.error();
        byte_buffer bytes(std::min(status->size, 2 * file_bytes_max));
        const auto count = fs_.read_at(*file, 0, bytes);
        if (!count) return count.error();
        bytes.resize(*count);
        return bytes;
    }

    bool open() {
        if (file_) return true;
        auto place = fs_.open_directory(directory_);
        auto opened = place ? fs_.open_file(*place, name_of(number_), open_mode::create_or_open, 0600) : place.error();
        if (opened) file_.emplace(std::move(*opened));
        return file_.has_value();
    }

    void end_file() {
        if (std::exchange(size_, 0) != 0) ++number_;
        file_.reset();
        layouts_.reset();
    }

    FileSystem& fs_;
    const std::string directory_;
    std::map<std::uint64_t, log_index> files_;  ///< by number, with the highest index in each
    // The file that gets the next record.
    std::uint64_t number_ = 1;
    std::optional<typename FileSystem::file> file_;
    std::uint64_t size_ = 0;
    shared_layouts layouts_;  ///< the last ones in it
    byte_buffer buffer_;
};

}  // namespace lockstep
