// Edits the entries below one directory. It follows no link, and replaces or removes only what its caller has seen.
#pragma once

#include "history_client.hpp"
#include "owed_modes.hpp"
#include "path_rights.hpp"
#include "retired_files.hpp"

#include <lockstep/os/posix_file_system.hpp>

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>

namespace program {

/// Paths are relative to the top. Read-only directories are writable until finish().
class guarded_directory {
public:
    using seen_entry = std::optional<lockstep::file_status>;  ///< nothing if the path is free
    using open_file = lockstep::os::posix_file_system::file;

    /// An entry that is to be replaced or removed.
    struct old_entry {
        lockstep::file_status seen;
        std::string retired_sha256{};  ///< the hash of a file that the node is to keep; empty to delete the entry
        bool is_swapped = false;       ///< for install(): look at the file again once no save can reach it by its name
    };

    /// Until this has succeeded, look() finds nothing, and nothing else may be called.
    lockstep::result<> open(lockstep::result<lockstep::os::posix_file_system::directory> top);
    /// If root runs the program, new entries go to the owner of `path`.
    void give_entries_to_owner_of(const std::string& path);

    /// A path below a file or a link is free.
    lockstep::result<seen_entry> look(const std::string& path);
    /// Whether the entry has the type and content of `item`. Reads all of a file.
    bool holds(const std::string& path, const lockstep::file_status& seen, const tree_item& item);
    lockstep::result<open_file> open_to_read(const std::string& path);
    /// False if the kernel does not tell.
    bool is_open_for_writing(const std::string& path);
    /// Whether this process may hand the file to the node. Not if `.lockstep` is another user's.
    bool can_retire(const std::string& path) { return control_of(path).has_value(); }

    /// These fail with errc::busy if a file or link is no longer as it was `seen`.
    lockstep::result<> remove(const std::string& path, const old_entry& old);
    /// Both paths are in the same directory.
    lockstep::result<> rename(const std::string& from, const std::string& to, const std::optional<old_entry>& old);

    /// All `rights` have this machine's numbers. Their unknown parts are kept or inherited. After errc::rights_refused,
    /// these two calls and install() may be repeated with other rights.
    lockstep::result<> make_directory(const std::string& path, const path_rights& rights);
    lockstep::result<> set_directory_rights(const std::string& path, const path_rights& rights);

    /// A file or link is built in the `.lockstep` of its file system, one at a time: stage(), append(), seal(), and
    /// install(). It may be abandoned at any step. If `.lockstep` is another user's, the file is built without a name.
    lockstep::result<> stage(const std::string& path, const tree_item& item);
    lockstep::result<> append(std::string_view bytes);
    lockstep::result<> append_all_of(const open_file& source);
    /// Fails with errc::corrupt if the bytes are not those of the item.
    lockstep::result<> seal();
    lockstep::result<> install(const std::string& path, const std::optional<old_entry>& old, const path_rights& rights);

    /// Sets the final modes of directories, and removes what is staged. Calls `failed` for each error.
    void finish(const owed_modes::failure_handler& failed);
    /// Sets the final modes that killed commands have left open. Returns their number.
    std::uint64_t finish_killed_commands() { return owed().settle_abandoned(); }

private:
    using directory = lockstep::os::posix_file_system::directory;
    enum class use : std::uint8_t { read, write };

    owed_modes& owed();
    /// The handle is valid until the next call.
    lockstep::result<const directory*> parent_of(const std::string& path, use what_for);
    lockstep::result<> check_unchanged(const std::string& path, const lockstep::file_status& seen);
    lockstep::result<std::string> volume_of(const std::string& path);
    lockstep::result<directory> control_of(const std::string& path);
    lockstep::result<retired_files> retired_files_for(const std::string& path);
    lockstep::result<> move_to(const std::string& path, const std::optional<old_entry>& old, const directory& from,
                               std::string_view name);
    lockstep::result<> swap_in(const directory& parent, std::string_view target, const lockstep::file_status& seen,
                               const directory& from, std::string_view name);
    bool has_writers(const directory& parent, std::string_view name);
    lockstep::result<> enter_volume(const std::string& volume);
    void leave_volume();
    bool may_stage_in(const directory& control);
    lockstep::result<> stage_unnamed();
    lockstep::result<> name_staged(const directory& parent, std::string_view name);
    lockstep::result<> keep_attributes(const directory& parent, std::string_view name, const path_rights& rights);
    lockstep::result<> replace_with_unnamed(const directory& parent, const std::string& path, const old_entry& old);
    void give_owner(const directory& parent, std::string_view name) const;
    /// Without a `mode`, the entry keeps its own.
    lockstep::result<> give_metadata(open_file& entry, const lockstep::file_metadata& metadata,
                                     std::optional<std::uint32_t> mode = {});
    lockstep::result<> give_metadata(const directory& parent, std::string_view name,
                                     const lockstep::file_metadata& metadata, std::optional<std::uint32_t> mode = {});
    lockstep::result<> prepare_staging(const std::string& path);
    lockstep::result<> make_owned_directory(const std::string& path, std::uint32_t mode,
                                            const lockstep::file_metadata& metadata);

    lockstep::os::posix_file_system files_;
    std::optional<directory> top_;
    std::optional<std::pair<::uid_t, ::gid_t>> owner_;
    std::optional<owed_modes> owed_;

    struct open_parent {
        std::string path;
        directory handle;
        bool is_writable = false;
        std::optional<std::string> volume{};
    };
    std::optional<open_parent> parent_;

    struct staging {
        std::string volume;
        directory control;
        bool was_made = false;
    };
    std::optional<staging> staging_;  ///< nothing while files are built without a name
    std::string staged_name_;
    tree_item staged_item_;
    std::optional<lockstep::os::posix_file_system::file> staged_file_;
    std::string staged_target_;  ///< of a link
    std::uint64_t staged_bytes_ = 0;
    lockstep::sha256_hasher staged_hash_;
};

}  // namespace program
