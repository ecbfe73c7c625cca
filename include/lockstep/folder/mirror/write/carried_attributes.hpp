// Preserves unreplicated attributes such as owner and ACL (local_attributes.hpp) in a move between volumes, which
// removes the file and writes it again. In between, an empty placeholder in `.lockstep/carried` has the attributes. As
// with mv, the move continues if they cannot be preserved. Blocking.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/folder/mirror/local/local_attributes.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>

#include <optional>
#include <string>
#include <utility>

namespace lockstep::sync {

/// Use one object for each batch of disk steps.
template <file_system FileSystem>
class carried_attributes {
public:
    using directory = typename FileSystem::directory;

    explicit carried_attributes(FileSystem& fs) : fs_(fs) {}

    /// Saves the attributes of the file or directory that `removal` is about to remove.
    void save(directory& root, const disk_action& removal) {
        if constexpr (keeps_attributes<FileSystem>) {
            const split_path at(removal.path);
            auto parent = fs_.open_directory_at(root, at.parent);
            const auto old = parent ? fs_.status_at(*parent, at.name) : result<file_status>(parent.error());
            if (!old || !make_place(root)) return;
            const std::string name = parked_name(removal.entry);
            remove(name);
            if (!make_carrier(name, *old) || !fs_.copy_attributes(*parent, at.name, *place_, name)) remove(name);
            else if (removal.expected) save_local_bits(name, *removal.expected);
        }
    }

    /// Gives a staged file or directory the attributes that were saved for its entry. Returns false if there are none.
    /// The local bits of `entry` return together with the group and ACL that they are meant for.
    bool give(directory& root, local_record& entry, directory& staging, const std::string& staged) {
        if constexpr (keeps_attributes<FileSystem>) {
            if (!find_place(root)) return false;
            const std::string name = parked_name(entry.id);
            const auto carrier = fs_.status_at(*place_, name);
            if (!carrier) return false;
            if (carrier->type == file_type::directory)
                (void)fs_.set_directory_mode_at(staging, staged,
                                                with_special_bits(mode_on_disk(entry) | 0700, carrier->mode));
            if (!fs_.copy_attributes(*place_, name, staging, staged)) return false;
            give_local_bits(name, entry, staging, staged);
            return true;
        }
        return false;
    }

    /// Deletes the saved attributes. Call once the file or directory is at its new path.
    void arrived(entry_id entry) {
        if (place_) remove(parked_name(entry));
    }

private:
    static constexpr std::string_view place_name = "carried";

    bool find_place(directory& root) {
        if (!std::exchange(searched_, true))
            if (auto opened =
                    own_directory(fs_, fs_.open_directory_at(root, folder::join(control_directory, place_name))))
                place_.emplace(std::move(*opened));
        return place_.has_value();
    }

    bool make_place(directory& root) {
        if (find_place(root)) return true;
        auto control = own_directory(fs_, fs_.open_directory_at(root, control_directory));
        if (!control) return false;
        if (auto made = detail::subdirectory(fs_, *control, place_name, /*make=*/true))
            place_.emplace(std::move(*made));
        return place_.has_value();
    }

    /// The carrier has the group's permissions of `old`, so that an ACL keeps its mask.
    result<> make_carrier(const std::string& name, const file_status& old) {
        if (old.type == file_type::directory) return fs_.make_directory(*place_, name, old.mode | 0700);
        if (old.type == file_type::symlink) return fs_.make_symlink(*place_, name, name);
        auto file = fs_.open_file(*place_, name, open_mode::create_new, 0600 | (old.mode & 070));
        if (!file) return file.error();
        // An mtime may be outside the range of `mtime_ns`. copy_attributes() copies the exact time in that case, but
        // only if both files have the same `mtime_ns`.
        return fs_.set_mtime(*file, old.mtime_ns);
    }

    static std::string bits_name(const std::string& name) { return name + ".bits"; }

    /// The file has the cluster's mode and the local bits.
    void save_local_bits(const std::string& name, const local_record& old) {
        if (old.local_bits == 0) return;
        byte_buffer bytes;
        append_le(bytes, old.mode);
        append_le(bytes, old.local_bits);
        (void)write_small_file(fs_, *place_, bits_name(name), as_text(byte_view(bytes)));
    }

    void give_local_bits(const std::string& name, local_record& entry, directory& staging, const std::string& staged) {
        const auto bytes = read_small_file(fs_, *place_, bits_name(name), 2 * sizeof(std::uint32_t));
        const auto now = bytes ? fs_.status_at(staging, staged) : result<file_status>(bytes.error());
        if (!now) return;
        byte_reader from{byte_view(*bytes)};
        local_record old;
        old.mode = from.number<std::uint32_t>();
        old.local_bits = from.number<std::uint32_t>() & 077;
        const std::uint32_t bits = lasting_local_bits(old, entry.mode);
        if (now->type == file_type::directory) {
            if (fs_.set_directory_mode_at(staging, staged, now->mode | bits)) entry.local_bits = bits;
        } else if (auto file = fs_.open_file(staging, staged, open_mode::read, 0)) {
            if (fs_.set_mode(*file, now->mode | bits)) entry.local_bits = bits;
        }
    }

    void remove(const std::string& name) {
        (void)fs_.remove_file(*place_, bits_name(name));
        const auto removed = fs_.remove_file(*place_, name);
        if (!removed && removed.error() != errc::not_found) (void)fs_.remove_directory(*place_, name);
    }

    FileSystem& fs_;
    std::optional<directory> place_;
    bool searched_ = false;
};

}  // namespace lockstep::sync
