// The two files in which a host keeps the summary of its log. They are overwritten in turn, so a write needs no room, and
// a crash leaves one whole. Format: docs/internals/formats/hosts.md. Blocking: used by one thread at a time.
#pragma once

#include <lockstep/storage/durable_file.hpp>
#include <lockstep/storage/shared_log_summary.hpp>

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::detail {

template <file_system FileSystem>
class summary_files {
    using log_summary = storage::detail::log_summary;

public:
    summary_files(FileSystem& fs, std::string host) : fs_(fs), path_(std::move(host)) {}

    /// The newer of the intact ones. Without any, a summary that covers nothing.
    result<log_summary> read() {
        auto home = fs_.open_directory(path_);
        if (!home) return home.error();
        log_summary newest;
        for (const std::string_view name : names) {
            const auto bytes = storage::detail::read_file_retrying(fs_, *home, name);
            auto found = bytes ? storage::detail::decode_summary(*bytes) : bytes.error();
            if (found && found->slots.last > newest.slots.last) newest = std::move(*found);
            const error_code why = found.error();
            if (why && why != errc::not_found && why != errc::corrupt && why != errc::io_error) return why;
        }
        return newest;
    }

    /// Replaces the older one.
    result<> write(const log_summary& summary) {
        auto home = fs_.open_directory(path_);
        if (!home) return home.error();
        LOCKSTEP_TRY(storage::overwrite_file(fs_, *home, names[older_], encode_summary(summary), /*syncs=*/true));
        older_ = 1 - older_;
        return {};
    }

    /// After a success, no earlier summary can come back. A file that cannot be written is removed.
    result<> replace_both(const log_summary& summary) {
        auto home = fs_.open_directory(path_);
        if (!home) return home.error();
        for (const std::string_view name : names) {
            if (storage::overwrite_file(fs_, *home, name, encode_summary(summary), /*syncs=*/true)) continue;
            if (auto removed = fs_.remove_file(*home, name); !removed && removed.error() != errc::not_found)
                return removed;
            LOCKSTEP_TRY(fs_.sync_directory(*home));
        }
        return {};
    }

private:
    static constexpr std::array<std::string_view, 2> names{"summary.0", "summary.1"};

    FileSystem& fs_;
    const std::string path_;
    std::size_t older_ = 0;
};

}  // namespace lockstep::detail
