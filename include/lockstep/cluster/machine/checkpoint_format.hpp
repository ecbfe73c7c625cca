// Turns the files of a checkpoint into the bytes of a snapshot, and back. Blocking. Format:
// docs/internals/formats/machines.md.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/cluster/machine/snapshot_source.hpp>
#include <lockstep/cluster/machine/store_directory.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

inline constexpr std::size_t checkpoint_path_bytes_max = 4096;

inline std::uint64_t bytes_of(const std::vector<store_item>& items) {
    std::uint64_t bytes = 0;
    for (const store_item& item : items) bytes += item.size;
    return bytes;
}

template <file_system FileSystem>
class checkpoint_reader final : public snapshot_source {
public:
    /// `lease` keeps the directory from being removed.
    checkpoint_reader(store_directory<FileSystem> store, std::shared_ptr<const void> lease)
        : store_(std::move(store)), lease_(std::move(lease)) {}

    /// Fails with `unsupported` if the checkpoint has anything but directories and regular files.
    result<> open(const std::string& path) {
        auto top = store_.fs().open_directory(path);
        auto items = top ? store_.list(*top) : top.error();
        if (!items) return items.error();
        for (const store_item& item : *items) {
            if (item.type > file_type::directory) return make_error_code(errc::unsupported);
            if (item.path.size() > checkpoint_path_bytes_max) return make_error_code(errc::name_too_long);
        }
        top_.emplace(std::move(*top));
        items_ = std::move(*items);
        return store_.check_room(bytes_of(items_));  // for the chunks
    }

    byte_buffer next(std::size_t about) override {
        byte_buffer bytes;
        if (!std::exchange(has_begun_, true)) append_le(bytes, checkpoint_format);
        else error_ = (left_ == 0 ? begin_item(bytes) : read_on(bytes, about)).error();
        return bytes;
    }
    bool done() const noexcept override { return error_ || (has_begun_ && left_ == 0 && begun_ == items_.size()); }

private:
    result<> begin_item(byte_buffer& to) {
        const store_item& item = items_[begun_++];
        append_bytes(to, bytes_le(std::to_underlying(item.type), item.size));
        append_text(to, item.path);
        left_ = item.size;
        if (left_ == 0) return {};
        const auto [above, name] = split_store_path(item.path);
        auto parent = store_.fs().open_directory_at(*top_, above);
        auto file = parent ? store_.fs().open_file(*parent, name, open_mode::read, 0) : parent.error();
        if (!file) return file.error();
        file_.emplace(std::move(*file));
        return {};
    }
    result<> read_on(byte_buffer& to, std::size_t about) {
        to.resize(static_cast<std::size_t>(std::min<std::uint64_t>(left_, about)));
        const auto got = store_.fs().read_at(*file_, items_[begun_ - 1].size - left_, to);
        if (!got || *got != to.size()) return got ? make_error_code(errc::truncated) : got.error();
        left_ -= to.size();
        return {};
    }

    store_directory<FileSystem> store_;
    std::shared_ptr<const void> lease_;
    std::optional<typename FileSystem::directory> top_;
    std::optional<typename FileSystem::file> file_;
    std::vector<store_item> items_;
    std::size_t begun_ = 0;   ///< of `items_`
    std::uint64_t left_ = 0;  ///< bytes of `file_`
    bool has_begun_ = false;
};

namespace detail {

/// Throws what `from` throws.
inline store_item read_store_item(byte_source& from) {
    std::array<std::byte, sizeof(std::uint8_t) + sizeof(std::uint64_t) + sizeof(std::uint32_t)> head{};
    from.read(head);
    byte_reader fields(head);
    store_item item{{}, static_cast<file_type>(fields.number<std::uint8_t>()), fields.number<std::uint64_t>()};
    const auto path_bytes = fields.number<std::uint32_t>();
    const bool is_known = item.type == file_type::regular || item.type == file_type::directory;
    if (!is_known || path_bytes > checkpoint_path_bytes_max) throw unfitting_bytes("its list of files is malformed");
    item.path.resize(path_bytes);
    from.read(std::as_writable_bytes(std::span(item.path)));
    return item;
}

template <file_system FileSystem>
result<> unpack_file(FileSystem& fs, typename FileSystem::file& file, std::uint64_t size, byte_source& from) {
    constexpr std::uint64_t piece_bytes = 1 << 20;
    byte_buffer piece;
    for (std::uint64_t at = 0; at < size; at += piece.size()) {
        if (at != 0 && at % store_directory<FileSystem>::step_bytes == 0) LOCKSTEP_TRY(fs.sync_data(file));
        piece.resize(static_cast<std::size_t>(std::min(size - at, piece_bytes)));
        from.read(piece);
        LOCKSTEP_TRY(fs.write_at(file, at, piece));
    }
    return fs.sync_data(file);
}

}  // namespace detail

/// Creates the directory `path` with the files of a checkpoint, and makes them durable. Throws what `from` throws.
template <file_system FileSystem>
result<> unpack_checkpoint(const store_directory<FileSystem>& store, const std::string& path, byte_source& from) {
    std::byte format{};
    from.read({&format, 1});
    if (format > std::byte{checkpoint_format}) throw broken_pipe{errc::newer_format};
    if (format != std::byte{checkpoint_format})
        throw unfitting_bytes("it is of a machine in memory, not of one on disk");
    LOCKSTEP_TRY(store.check_room(from.left()));
    FileSystem& fs = store.fs();
    auto top = storage::make_directories(fs, path);
    if (!top) return top.error();
    while (from.left() != 0) {
        const store_item item = detail::read_store_item(from);
        const auto [above, name] = split_store_path(item.path);
        auto parent = fs.open_directory_at(*top, above);  // refuses a path that leaves `top`
        if (!parent) return parent.error();
        if (item.type == file_type::directory) {
            LOCKSTEP_TRY(fs.make_directory(*parent, name, 0700));
        } else {
            auto file = fs.open_file(*parent, name, open_mode::create_new, 0600);
            LOCKSTEP_TRY(file ? detail::unpack_file(fs, *file, item.size, from) : file.error());
        }
        LOCKSTEP_TRY(fs.sync_directory(*parent));
    }
    return {};
}

}  // namespace lockstep
