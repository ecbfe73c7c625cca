// The directory of a host: its identity, and a directory for each group. Format: docs/internals/formats/hosts.md.
// Blocking: runs outside the event loop.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/parse_number.hpp>
#include <lockstep/cluster/groups/host_options.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/cluster/node/state/copied_state.hpp>
#include <lockstep/cluster/node/state/member_files.hpp>
#include <lockstep/storage/make_directories.hpp>

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::detail {

inline std::string host_log_path(const std::string& host) { return host + "/log"; }
inline std::string groups_path(const std::string& host) { return host + "/groups"; }
inline std::string group_path(const std::string& host, group_id group) {
    return groups_path(host) + "/" + std::to_string(group.value);
}
inline std::string group_text(group_id group) { return "group " + std::to_string(group.value); }

/// After open(), several threads may call the const functions at once.
template <file_system FileSystem>
class host_directory {
    using directory = typename FileSystem::directory;

public:
    host_directory(FileSystem& fs, std::string path, node_id host) : fs_(fs), path_(std::move(path)), host_(host) {}

    /// Creates and locks the directory. Refuses that of another host.
    start_result open() {
        auto home = storage::make_directories(fs_, path_);
        auto lock = home ? fs_.lock_file(*home, "lock") : home.error();
        if (!lock) return failure(lock.error());
        lock_.emplace(std::move(*lock));
        if (auto why = read_host_file(*home); why.code) return why;
        for (const std::string& part : {host_log_path(path_), groups_path(path_)})
            if (const auto made = storage::make_directories(fs_, part); !made) return failure(made.error());
        auto retired = groups_named(retired_prefix);
        if (!retired) return failure(retired.error(), "/groups");
        retired_ = std::move(*retired);
        return {};
    }

    /// Call once the log exists. `fresh` becomes the key of a host that has none.
    start_result complete(const std::optional<private_key>& fresh) {
        auto home = fs_.open_directory(path_);
        if (!home) return failure(home.error());
        if (auto why = read_member_files(fs_, *home, path_, files_); why.code)
            return unreadable(why.code, "/key", key_advice);
        if (fresh && !files_.key) {
            const auto written = write_key(fs_, *home, *fresh, key_purpose::founding);
            if (!written) return failure(written.error(), "/key");
            files_.key = fresh;
        }
        // An earlier run may have ended between making a name and syncing it.
        const auto written = is_new_ ? write_host_file(*home) : fs_.sync_directory(*home);
        return written ? start_result{} : failure(written.error(), "/host");
    }

    FileSystem& fs() const noexcept { return fs_; }
    const std::optional<private_key>& key() const noexcept { return files_.key; }
    /// The groups whose erasure was interrupted before open().
    const std::vector<group_id>& retired() const noexcept { return retired_; }

    /// Leaves out a directory that has no identity yet.
    result<std::map<group_id, node_id>> members() const {
        const auto groups = groups_named("");
        if (!groups) return groups.error();
        std::map<group_id, node_id> found;
        for (const group_id group : *groups) {
            auto identity = identity_of(group);
            if (identity.error() == errc::io_error) identity = identity_of(group);  // operators erase a damaged member
            if (lockstep::detail::is_shortage(identity.error())) return identity.error();
            if (identity.error() != errc::not_found) found[group] = identity ? identity->node : no_node;
        }
        return found;
    }

    /// The first step of an erasure: renames the group's directory durably. May be repeated.
    result<> retire(group_id group) const {
        auto groups = fs_.open_directory(groups_path(path_));
        if (!groups) return groups.error();
        const auto moved =
            fs_.rename(*groups, std::to_string(group.value), *groups, retired_name(group), rename_mode::replace);
        if (!moved && moved.error() != errc::not_found) return moved;
        return fs_.sync_directory(*groups);
    }
    /// Frees the room of the group's own files, which the log may need for the erasure.
    result<> empty_retired(group_id group) const {
        auto groups = fs_.open_directory(groups_path(path_));
        return groups ? empty_tree(*groups, retired_name(group), depth_max) : groups.error();
    }
    /// The last step. It is durable, since a retired directory that came back would erase a later group of this id.
    result<> remove_retired(group_id group) const {
        auto groups = fs_.open_directory(groups_path(path_));
        if (!groups) return groups.error();
        LOCKSTEP_TRY(remove_tree(*groups, retired_name(group), depth_max));
        return fs_.sync_directory(*groups);
    }

private:
    static constexpr std::string_view host_file_name = "host";
    static constexpr std::uint8_t host_format = 1;
    static constexpr std::string_view retired_prefix = "erased-";
    static constexpr std::size_t depth_max = 64;  ///< of the files of a machine on disk
    static constexpr const char* host_advice =
        ". Put that file back from a backup. Or start this host once in an empty directory, and copy it from there";
    static constexpr const char* key_advice = ". Put that file back from a backup. Or remove it, and give the host's "
                                              "new key to all hosts with async_set_hosts()";

    static std::string retired_name(group_id group) {
        return std::string(retired_prefix) + std::to_string(group.value);
    }

    start_result refusal(const error_code& why, const std::string& text) const {
        return {why, path_ + text, start_option::directory};
    }
    start_result failure(const error_code& why, const std::string& below = {}) const {
        return refusal(why, below + ": " + why.message());
    }
    start_result unreadable(const error_code& why, const std::string& file, const char* advice) const {
        return refusal(why, file + ": " + why.message() + (is_damage(why) ? advice : ""));
    }

    result<node_identity> identity_of(group_id group) const {
        auto state = fs_.open_directory(group_path(path_, group));
        return state ? read_identity(fs_, *state) : state.error();
    }

    start_result read_host_file(directory& home) {
        const auto bytes = storage::read_file(fs_, home, host_file_name);
        is_new_ = bytes.error() == errc::not_found;
        if (is_new_) return check_unused(home);
        if (!bytes) return unreadable(bytes.error(), "/host", host_advice);
        byte_reader in(*bytes);
        if (in.number<std::uint8_t>() > host_format) return failure(errc::newer_format, "/host");
        const auto stored = in.number<std::uint64_t>();
        if (!in.finished()) return unreadable(errc::corrupt, "/host", host_advice);
        if (stored == host_.value) return {};
        return refusal(errc::wrong_node,
                       " belongs to host " + std::to_string(stored) + ", not to host " + std::to_string(host_.value));
    }
    start_result check_unused(directory& home) const {
        if (fs_.status_at(home, identity_file_name))
            return refusal(errc::wrong_cluster, " holds the state of a single node, not that of a host");
        if (const auto groups = groups_named(""); groups && !groups->empty())
            return refusal(errc::corrupt,
                           std::string("/host is missing, but the directory holds groups") + host_advice);
        return {};
    }
    result<> write_host_file(directory& home) const {
        return storage::replace_file_durably(fs_, home, host_file_name, bytes_le(host_format, host_.value));
    }

    /// Ignores all names but `prefix` and a number, such as a user's copy "7.old".
    result<std::vector<group_id>> groups_named(std::string_view prefix) const {
        auto groups = fs_.open_directory(groups_path(path_));
        const auto items = groups ? fs_.list(*groups) : groups.error();
        if (!items) return items.error();
        std::vector<group_id> found;
        for (const directory_item& item : *items) {
            if (!item.name.starts_with(prefix)) continue;
            const std::string digits = item.name.substr(prefix.size());
            const group_id group(parse_number<std::uint64_t>(digits).value_or(0));
            if (digits == std::to_string(group.value)) found.push_back(group);
        }
        return found;
    }

    /// Follows no symlink.
    result<> remove_tree(directory& parent, const std::string& name, std::size_t levels) const {
        const auto status = fs_.status_at(parent, name);
        if (!status) return status.error() == errc::not_found ? result<>() : status.error();
        if (status->type != file_type::directory) return fs_.remove_file(parent, name);
        LOCKSTEP_TRY(empty_tree(parent, name, levels));
        return fs_.remove_directory(parent, name);
    }
    result<> empty_tree(directory& parent, const std::string& name, std::size_t levels) const {
        if (levels == 0) return make_error_code(errc::too_large);
        auto inner = fs_.open_directory_at(parent, name);
        const auto items = inner ? fs_.list(*inner) : inner.error();
        if (!items) return items.error();
        for (const directory_item& item : *items) LOCKSTEP_TRY(remove_tree(*inner, item.name, levels - 1));
        return {};
    }

    FileSystem& fs_;
    const std::string path_;
    const node_id host_;
    std::optional<typename FileSystem::lock> lock_;
    bool is_new_ = false;
    member_files files_;
    std::vector<group_id> retired_;
};

}  // namespace lockstep::detail
