// The file `badges` of a host (docs/internals/formats/hosts.md). No error stops the host: without the file, its peers
// admit it like an emptied one.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/storage/durable_file.hpp>
#include <lockstep/transport/badges.hpp>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::detail {

inline constexpr std::uint8_t badges_format = 1;

inline byte_buffer encode_badges(const known_badges& known) {
    byte_buffer bytes;
    append_le(bytes, badges_format);
    append_le(bytes, static_cast<std::uint8_t>(known.own.size()));
    for (const host_badge badge : known.own) append_le(bytes, badge.value);
    for (const auto& [host, badge] : known.peers) append_bytes(bytes, bytes_le(host.value, badge.value));
    return bytes;
}

inline result<known_badges> decode_badges(byte_view bytes) {
    byte_reader in(bytes);
    if (in.number<std::uint8_t>() > badges_format) return error_code(errc::newer_format);
    known_badges known;
    known.own.resize(in.number<std::uint8_t>());
    for (host_badge& badge : known.own) badge.value = in.number<std::uint64_t>();
    while (in.left() > 0) {
        const node_id host(in.number<std::uint64_t>());
        known.peers[host].value = in.number<std::uint64_t>();
    }
    if (in.failed() || known.own.empty()) return error_code(errc::corrupt);
    return known;
}

/// Runs on the event loop. `fs` must outlive the jobs of `rt`.
template <runtime Runtime, file_system FileSystem>
class badge_file {
public:
    badge_file(Runtime& rt, FileSystem& fs, std::string directory, unique_function<void(std::string)> warn)
        : rt_(rt), fs_(fs), directory_(std::move(directory)), warn_(std::move(warn)) {}

    /// Gives a new badge if the file cannot be read.
    void read(unique_function<void(known_badges)> done) {
        auto job = [&fs = fs_, path = directory_]() -> result<known_badges> {
            auto home = fs.open_directory(path);
            const auto bytes = home ? storage::read_file(fs, *home, name) : home.error();
            return bytes ? decode_badges(*bytes) : bytes.error();
        };
        offload(rt_, lane::files, std::move(job),
                alive_.guard([this, tell = std::move(done)](result<known_badges> stored) {
                    if (!stored && stored.error() != errc::not_found)
                        warn(stored.error(), "The host writes a new file");
                    tell(stored ? std::move(*stored) : known_badges{{host_badge(rt_.random() | 1)}});
                }));
    }

    /// Of the values that arrive during a write, only the last is kept.
    void write(const known_badges& known) {
        next_ = encode_badges(known);
        if (!is_writing_) write_next();
    }

    /// No handler is called afterwards.
    void stop() { alive_.end(); }

private:
    static constexpr std::string_view name = "badges";

    void write_next() {
        is_writing_ = !next_.empty();
        if (!is_writing_) return;
        auto job = [&fs = fs_, path = directory_, bytes = std::exchange(next_, {})] {
            auto home = fs.open_directory(path);
            return home ? storage::replace_file_durably(fs, *home, name, bytes).error() : home.error();
        };
        offload(rt_, lane::files, std::move(job), alive_.guard([this](error_code error) {
            if (error) warn(error, "The host goes on, and writes the file after its next start");
            write_next();
        }));
    }

    void warn(const error_code& why, const std::string& effect) {
        warn_(directory_ + "/" + std::string(name) + ": " + why.message() + ". " + effect);
    }

    Runtime& rt_;
    FileSystem& fs_;
    const std::string directory_;
    unique_function<void(std::string)> warn_;
    byte_buffer next_;
    bool is_writing_ = false;
    lifetime alive_;
};

}  // namespace lockstep::detail
