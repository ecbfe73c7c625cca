// Detects that a state directory is a copy, such as a restored backup, and decides whether its node may still vote. The
// identity file stores its own birth time and Btrfs subvolume. An ordinary copy of the file has a different birth time,
// and a Btrfs snapshot is a different subvolume.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/cluster/codec/state.hpp>
#include <lockstep/cluster/member/start/outdated_state.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/storage/durable_file.hpp>

#include <string>
#include <string_view>
#include <utility>

namespace lockstep {

inline constexpr std::string_view identity_file_name = "identity";

/// A substitute for the birth time on file systems that store none: the inode's generation number, or 0 if unknown. The
/// number is negated to distinguish it from a real birth time.
template <file_system FileSystem>
std::int64_t birth_substitute(FileSystem& fs, const typename FileSystem::file& file) {
    return -std::int64_t{with_defaults(fs).generation(file)};
}

/// Returns the inode number, birth time and Btrfs subvolume of a file. Together they distinguish it from its copies.
template <file_system FileSystem>
identity_file identify_file(FileSystem& fs, typename FileSystem::directory& directory,
                            const typename FileSystem::file& file, const file_status& status) {
    return {status.inode, status.birth_ns != 0 ? status.birth_ns : birth_substitute(fs, file),
            with_defaults(fs).subvolume_number(directory)};
}

/// Fails with not_found if there is no identity file. Blocking.
template <file_system FileSystem>
result<node_identity> read_identity(FileSystem& fs, typename FileSystem::directory& state) {
    auto bytes = storage::read_file(fs, state, identity_file_name);
    return bytes ? decode_identity(shared_bytes(std::move(*bytes))) : bytes.error();
}

/// Replaces the identity file and fsyncs it. Blocking.
template <file_system FileSystem>
result<> write_identity(FileSystem& fs, typename FileSystem::directory& state, const node_identity& identity) {
    return storage::replace_file_durably_with(fs, state, identity_file_name,
                                              [&](const auto& file, const file_status& status) {
                                                  node_identity located = identity;
                                                  located.written_to = identify_file(fs, state, file, status);
                                                  return encode_identity(located);
                                              });
}

namespace detail {

enum class file_origin : std::uint8_t { original, copy };

/// Whether the file `name` is a copy. `written_to` is the result of identify_file() for the original, as stored in the
/// file's content. Compares birth times if possible, since some file systems renumber inodes. Finds no copy on network
/// and FUSE file systems, where birth times may change with each mount. Blocking.
template <file_system FileSystem>
result<file_origin> find_origin(FileSystem& fs, typename FileSystem::directory& directory, std::string_view name,
                                const identity_file& written_to) {
    using enum file_origin;
    if (!with_defaults(fs).sharing(directory).empty()) return original;
    // A Btrfs snapshot preserves birth times, so only the subvolume number reveals such a copy.
    const std::uint64_t subvolume = with_defaults(fs).subvolume_number(directory);
    if (written_to.subvolume != 0 && subvolume != 0 && subvolume != written_to.subvolume) return copy;
    const auto file = fs.status_at(directory, name);
    if (!file) return file.error();
    std::int64_t birth_ns = file->birth_ns;
    if (written_to.birth_ns < 0) {
        const auto opened = fs.open_file(directory, name, open_mode::read, 0);
        if (!opened) return opened.error();
        birth_ns = birth_substitute(fs, *opened);
    }
    if (written_to.birth_ns != 0 && birth_ns != 0) return birth_ns != written_to.birth_ns ? copy : original;
    return written_to.inode != 0 && written_to.inode != file->inode ? copy : original;
}

/// The same for a state directory. `identity` is the content of its identity file.
template <file_system FileSystem>
result<file_origin> find_origin(FileSystem& fs, typename FileSystem::directory& state, const node_identity& identity) {
    return find_origin(fs, state, identity_file_name, identity.written_to);
}

}  // namespace detail

/// False after an error, so it must not decide about a vote.
template <file_system FileSystem>
bool is_copied_state(FileSystem& fs, typename FileSystem::directory& state, const node_identity& identity) {
    return detail::find_origin(fs, state, identity) == detail::file_origin::copy;
}

enum class copied_state : std::uint8_t {
    none,    ///< not a copy, or a copy that was handled before
    older,   ///< possibly outdated: the node gets a new disk id and does not vote
    newest,  ///< up to date: the node keeps the disk id that the cluster knows, and with it its vote
    alone,   ///< it lists no other member: the node keeps its vote, in a new cluster
};

struct state_origin {
    bool is_copy = false;  ///< the state directory was copied or restored since the last start
    bool moved = false;    ///< an administrator has declared the state directory up to date
    member_files files{};
};

/// Decides whether a node with a copied state directory may vote, and updates `identity`. An outdated copy lacks votes
/// and acknowledgements that the node has already sent, so voting would be unsafe. A copy counts as outdated unless
/// `moved` is set, or its stored cluster has only this node. Unless the result is `none`, the caller must write the
/// identity file.
inline copied_state adopt_copied_state(node_identity& identity, const state_origin& origin, disk_id fresh) {
    // A learner that was restored may have become a voter with its new disk id.
    const auto& members = origin.files.members;
    const bool had_vote =
        !identity.copied_from.empty() && (!members || members->value.is_voter(identity.node, identity.copied_from));
    const bool returns = !origin.is_copy && origin.moved && had_vote;
    if (!origin.is_copy && !returns) return copied_state::none;
    const bool is_alone = identity.founding && lists_only_itself(identity, origin.files);
    // The copy may be older than the first invitation. Under its old id, it would lead a second cluster of that name.
    const bool founds = is_alone && identity.configured && !origin.moved;
    if (founds) identity.founding->cluster = cluster_id{fresh.bytes};
    if (origin.moved || is_alone) {
        if (had_vote) identity.disk = identity.copied_from;
        identity.copied_from = {};
        return founds ? copied_state::alone : copied_state::newest;
    }
    // Save the old disk id, so that a later start with `moved` can restore it. A node that never joined a cluster has
    // no vote to regain.
    if (identity.founding && !had_vote) identity.copied_from = identity.disk;
    identity.disk = fresh;
    return copied_state::older;
}

/// The warning about a copied state directory at the path `where`. `option` names the option with which an
/// administrator declares the copy up to date. Precondition: `what` is not `none`.
inline report copied_state_report(copied_state what, const std::string& where, node_id node, const std::string& option,
                                  const member_files& files = {}) {
    const std::string id = "node " + std::to_string(node.value);
    if (what == copied_state::alone)
        return {report::level::warning,
                where + " was restored from a backup or copied, and lists no other member: " + id +
                    " is a cluster of its own. Members that joined after the copy was made are refused"};
    if (what == copied_state::newest)
        return {report::level::warning,
                where + " was moved or restored: " + id +
                    " treats this state directory as up to date, not as an old backup. Later starts do not need " +
                    option};
    report told = outdated_state_report(
        where + " was restored from a backup or copied: " + id + " catches up with the other nodes", node, files);
    if (told.kind == report_kind::lost_vote)
        told.text += ". If no node has newer data, start this node once with " + option;
    return told;
}

}  // namespace lockstep
