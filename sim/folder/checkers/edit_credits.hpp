// The ledger of provenance.hpp for one disk. Each call of a user leaves credits: the changes of an inode that the node
// may propose. The node's own calls leave none.
#pragma once

#include <sim/folder/checkers/known_paths.hpp>
#include <sim/folder/checkers/metadata_pieces.hpp>
#include <sim/folder/users/edit_history.hpp>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace lockstep::sim {

enum class aspect : std::uint8_t {
    arrival,    ///< the inode got a name; the value is its file_type
    departure,  ///< it lost a name; the value is its file_type
    content,    ///< the value is edit_history::key()
    torn,       ///< a content that a power failure left
    mode,
    mtime,
    // The metadata_pieces; the value is their key.
    owner,
    acls,
    first_xattr,
    second_xattr,
};

inline aspect aspect_of(const metadata_piece& piece) {
    return static_cast<aspect>(static_cast<int>(aspect::owner) + (&piece - metadata_pieces));
}

/// Must live until the disk's last change.
class edit_credits final : public disk_observer {
public:
    struct credit {
        std::uint64_t inode = 0;
        std::uint64_t call = 0;  ///< rises with time
        aspect what{};
        std::uint64_t value = 0;
        std::uint64_t uses = 0;  ///< at first one for each hard link
        known_paths::place at;   ///< the name that the call gave or took, if any
        time_point time{};
        std::uint64_t links = 0;                           ///< how many names `uses` has counted
        std::string path{};                                ///< of the inode, at the time of the call
        std::set<std::string, std::less<>> outdated_at{};  ///< the paths that have got a later value
    };

    edit_credits(const world& w, sim_disk& disk, const std::string& root, metadata_parts parts)
        : world_(w), disk_(disk), root_(disk.find(root)), paths_(disk, root), parts_(parts) {
        disk.add_observer(*this);
        credit_all();
    }

    /// Acts as if a user had just put each file in its place.
    // Excuse: "edits that were made while it was stopped become conflict copies, and files that were removed in that
    // time return"
    void credit_all() {
        ++calls_;
        const auto credit_below = [this](const disk_inode& top) {
            for (const auto& [name, inode] : top.entries) arrived(top, name, *inode);
        };
        credit_below(*root_);
        disk_.for_each_hidden(credit_below);
    }

    /// Prefers the credit of a file that had `content`, then of one that had this path, then of a call that named it, and
    /// then the oldest.
    std::optional<credit> find(std::string_view path, aspect what, std::uint64_t value,
                               std::optional<std::uint64_t> content = {}) const {
        const auto places = paths_.places_of(path);
        const auto rank = [&](const credit& c) {
            const bool is_other_file = content && !was_closed_with(c, *content);
            return std::tuple(is_other_file, c.path != path, !places.contains(c.at), c.call);
        };
        std::optional<credit> best;
        for (const std::uint64_t inode : paths_.inodes_at(path))
            for (const credit& c : account_of(inode).credits)
                if (c.what == what && c.value == value && !c.outdated_at.contains(path) &&
                    (!best || rank(c) < rank(*best)))
                    best = c;
        return best;
    }
    /// The oldest credit of anything below a directory.
    std::optional<credit> find_below(std::string_view path) const {
        std::optional<credit> best;
        for (const std::uint64_t inode : paths_.inodes_below(path))
            for (const credit& c : account_of(inode).credits)
                if ((c.what == aspect::arrival || c.what == aspect::content) && (!best || c.call < best->call))
                    best = c;
        return best;
    }
    /// The older credits of that inode and aspect are then out of date. Until the session ends, they still count for
    /// other paths: a large content may be on its way under the file's former name. Each former name is still to be removed.
    void spend(const credit& spent, const std::string& path) {
        recovered_boots_ = session_boots_;
        // A draft that was sent is a version, even if it was still open (guarantees.md).
        if (spent.what == aspect::content) accounts_[spent.inode].closed.insert(spent.value);
        for (credit& c : accounts_[spent.inode].credits)
            if (c.what == spent.what && c.what != aspect::departure && c.call < spent.call) c.outdated_at.insert(path);
        limit(spent, [&](const credit& c) { return c.what == spent.what && c.call == spent.call; });
    }
    /// A rename credits a removal and a new file too. A node that has proposed it as a move needs neither, unless the
    /// file has a content or mtime that the moved entry lacks. A new file that has got the inode number of a removed one may
    /// pass for its move, and still brings its own mode.
    void spend_call(const credit& spent, const std::set<std::uint64_t>& contents_of_entry, std::int64_t mtime_ns) {
        const bool is_other_file = std::ranges::none_of(
            contents_of_entry, [&](std::uint64_t content) { return was_closed_with(spent, content); });
        limit(spent, [&](const credit& c) {
            if (c.what == aspect::mode && is_other_file && !contents_of_entry.empty()) return false;
            // find() may have fallen back on the rename of another file to the same path, whose removal is still due.
            const bool is_file_departure =
                c.what == aspect::departure && c.value == static_cast<std::uint64_t>(file_type::regular);
            if (is_file_departure && is_other_file && !contents_of_entry.empty()) return false;
            if (c.what == aspect::mtime && c.value != static_cast<std::uint64_t>(mtime_ns)) return false;
            if (c.what >= aspect::owner) return false;  // a move does not carry them
            return c.call == spent.call && (c.what != aspect::content || contents_of_entry.contains(c.value));
        });
    }

    /// The modes that inodes at this path have had, at or after a call.
    std::set<std::uint32_t> modes_at(std::string_view path, std::uint64_t since) const {
        std::set<std::uint32_t> modes;
        for (const std::uint64_t inode : paths_.inodes_at(path))
            for (const auto& [mode, until] : account_of(inode).modes_until)
                if (until >= since) modes.insert(mode);
        return modes;
    }

    bool was_closed_with(const credit& c, std::uint64_t content) const {
        return account_of(c.inode).closed.contains(content);
    }

    /// Whether the file has had this content and mtime just before it was overwritten or has decayed.
    bool had_bytes(const credit& c, std::uint64_t content, std::int64_t mtime_ns) const {
        return account_of(c.inode).overwritten.contains({content, mtime_ns});
    }

    bool stores(metadata_parts part) const noexcept { return (part & parts_) != 0; }
    bool was_ever_set(std::string_view path, aspect what) const {
        return std::ranges::any_of(paths_.inodes_at(path),
                                   [&](std::uint64_t inode) { return account_of(inode).ever_set.contains(what); });
    }
    /// Whether an inode at this path has ever had the value.
    bool had(std::string_view path, const metadata_piece& piece, std::uint64_t value) const {
        return std::ranges::any_of(paths_.inodes_at(path), [&](std::uint64_t inode) {
            return account_of(inode).pieces.contains({aspect_of(piece), value});
        });
    }

    /// Whether a user has renamed or removed a directory that was at this path, or above it.
    bool was_replaced(std::string_view path) const {
        return std::ranges::any_of(paths_.inodes_at(path),
                                   [this](std::uint64_t inode) { return account_of(inode).departed_at.has_value(); });
    }

    /// Call while the node is down. Commands of its last session may still be on their way, and must not use these credits.
    void credit_all_in_next_session() noexcept { lacks_records_ = true; }
    void stopped_cleanly() noexcept { stopped_at_ = world_.now(); }
    /// Call once no command of the node's earlier processes can be committed.
    void session_opened() {
        if (has_lost_power()) credit_returned_links();
        if (std::exchange(lacks_records_, false)) credit_all();
        session_boots_ = disk_.power_losses();
        if (stopped_at_ < last_placed_at_) stopped_at_.reset();  // else the stopped process has asked for this session
        for (auto& [inode, a] : accounts_)
            std::erase_if(a.credits, [](const credit& c) { return c.outdated_at.size() >= c.uses; });
        // A file may have passed through its torn content while it was written, and an empty one always has.
        for (const credit& torn : std::exchange(tears_, {}))
            std::erase_if(accounts_[torn.inode].credits, [&](const credit& c) {
                return c.what == aspect::content && c.value == torn.value && c.call < torn.call;
            });
    }

    /// Does nothing if a directory has moved since, because only a later scan may find what is missing in it.
    void revoke_departures(time_point before) {
        if (directory_left_at_ >= before) return;
        for (auto& [inode, a] : accounts_)
            std::erase_if(a.credits, [&](const credit& c) { return c.what == aspect::departure && c.time < before; });
    }

private:
    struct account {
        std::vector<credit> credits;
        std::set<std::uint64_t> closed;  ///< the contents with which users have closed the file, or a node placed it
        bool may_tear = false;           ///< a node must sync its own files before users see them
        bool is_torn = false;
        bool has_failed_sync = false;
        std::optional<time_point> departed_at, acls_set_at;
        bool is_linked = false;                                        ///< a user has given it a second name
        std::map<std::uint32_t, std::uint64_t> modes_until;            ///< for each mode, the call that ended it
        std::set<std::pair<aspect, std::uint64_t>> pieces;             ///< all values that its metadata has had
        std::set<aspect> ever_set;                                     ///< of all credits, also the spent ones
        std::set<std::pair<std::uint64_t, std::int64_t>> overwritten;  ///< contents, each with its mtime
    };

    void altering(const disk_inode& file, alteration how) override {
        if (disk_.actor() == sim_disk::user && (how == alteration::overwrite || how == alteration::decay))
            accounts_[file.serial].overwritten.emplace(edit_history::key(file.content), file.mtime_ns);
    }
    void sync_failed(const disk_inode& file) override {
        accounts_[file.serial].may_tear = accounts_[file.serial].has_failed_sync = true;
    }
    void file_changed(const disk_inode& file, event_kind kind) override {
        if (kind == event_kind::closed_write && account_of(file.serial).may_tear)
            accounts_[file.serial].closed.insert(edit_history::key(file.content));
    }

    void names_changed(std::span<const name_edit> edits) override {
        ++calls_;
        if (edits.size() == 2 && edits[1].after->is_directory()) paths_.directory_moved(edits[0], edits[1]);
        for (const name_edit& e : edits) {
            if (e.after) paths_.add(*e.directory, e.name, *e.after);
            if (e.after) note_rights(*e.after);
            if (disk_.actor() != sim_disk::user) {
                if (e.after) placed(*e.after);
                continue;
            }
            if (e.before) departed(*e.directory, e.name, *e.before);
            if (e.after) arrived(*e.directory, e.name, *e.after);
        }
    }

    void inode_changed(const disk_inode& inode, inode_change how) override {
        ++calls_;
        note_rights(inode);
        if (how == inode_change::lost_rights) return;
        if (how == inode_change::torn) return tore(inode);
        // The attributes that a node gives to one of a user's hard links are a change of the others.
        const bool is_shared = how != inode_change::content && inode.links > 1 && account_of(inode.serial).is_linked;
        // They also follow a file that a user renames while the node has it open.
        // Excuse: "A user changes a path's rights just while the node changes them."
        const bool follows = how != inode_change::content && !inode.is_directory() &&
                             account_of(inode.serial).departed_at == world_.now();
        // A user's setfacl between two calls of a step mixes with the step's mode.
        const bool mixes = how == inode_change::mode && account_of(inode.serial).acls_set_at == world_.now();
        if (disk_.actor() != sim_disk::user && !is_shared && !follows && !mixes) return;
        account& a = accounts_[inode.serial];
        if (how == inode_change::mode && (parts_ & acls_part) != 0) a.acls_set_at = world_.now();
        if (how == inode_change::content) a.may_tear = true;
        // Excuse: "If a program writes to a torn file before the node has repaired it, the damage is replicated"
        if (how == inode_change::content || a.is_torn) add(inode, aspect::content, edit_history::key(inode.content));
        a.is_torn = false;
        if (how == inode_change::mode) add(inode, aspect::mode, inode.mode & 01777);
        if (!is_of_rights(how)) add(inode, aspect::mtime, static_cast<std::uint64_t>(inode.mtime_ns));
        for (const metadata_piece& piece : metadata_pieces)
            if (stores(piece.part) && piece.changed_by == how)
                add(inode, aspect_of(piece), piece.key_in(inode.rights()));
    }

    bool has_lost_power() const { return recovered_boots_ != disk_.power_losses(); }

    void placed(const disk_inode& inode) {
        last_placed_at_ = world_.now();
        if (inode.type == file_type::regular && !account_of(inode.serial).may_tear)
            accounts_[inode.serial].closed.insert(edit_history::key(inode.content));
    }

    /// A power failure may bring back a hard link that a user had removed. Later writes then show under that name too.
    // Excuse: "A power failure can lose an edit that is not committed yet"
    void credit_returned_links() {
        for_each_file(*root_, [this](const disk_inode& file) {
            if (!account_of(file.serial).is_linked) return;
            for (credit& c : accounts_[file.serial].credits)
                if (c.what == aspect::content && c.links < file.links)
                    c.uses += file.links - std::exchange(c.links, file.links);
        });
    }

    void tore(const disk_inode& file) {
        if (!account_of(file.serial).may_tear) return;
        account& a = accounts_[file.serial];
        a.is_torn = true;
        add(file, aspect::torn, edit_history::key(file.content));
        const credit torn = a.credits.back();
        if (!has_torn_form(as_text(file.content))) {
            // The file is as it once was, or mixes two versions. Only an unclean stop makes a node expect that.
            // Excuse: "If the power fails after the node has stopped cleanly, a file that is left half old and half new"
            // Excuse: "A disk damages a file or fails to sync it, and a program writes to that file"
            if (stopped_at_ || a.has_failed_sync) return add(file, aspect::content, torn.value);
        } else if (!a.closed.contains(torn.value)) {
            return tears_.push_back(torn);
        }
        // The file is an earlier, whole version. An unsent rename may have survived, and then brings that version.
        // Excuse: "A power failure can keep a move and lose the write before it."
        for (credit c : std::vector(a.credits)) {
            c.value = torn.value;
            if (c.what == aspect::content && c.at != known_paths::place{}) a.credits.push_back(std::move(c));
        }
    }

    void arrived(const disk_inode& directory, const std::string& name, const disk_inode& inode) {
        const known_paths::place at = paths_.add(directory, name, inode);
        note_rights(inode);
        add(inode, aspect::arrival, static_cast<std::uint64_t>(inode.type), at);
        add(inode, aspect::mode, inode.mode & 01777, at);
        for (const metadata_piece& piece : metadata_pieces)
            if (stores(piece.part)) add(inode, aspect_of(piece), piece.key_in(inode.rights()), at);
        for (const auto& [inner, below] : inode.entries) arrived(inode, inner, *below);
        if (inode.is_directory()) return;
        if (inode.links > 1) accounts_[inode.serial].is_linked = true;
        add(inode, aspect::content, edit_history::key(inode.content), at);
        add(inode, aspect::mtime, static_cast<std::uint64_t>(inode.mtime_ns), at);
    }
    void departed(const disk_inode& directory, const std::string& name, const disk_inode& inode) {
        if (inode.is_directory()) directory_left_at_ = world_.now();
        accounts_[inode.serial].departed_at = world_.now();
        add(inode, aspect::departure, static_cast<std::uint64_t>(inode.type), paths_.add(directory, name, inode));
        for (const auto& [inner, below] : inode.entries) departed(inode, inner, *below);
    }

    void note_rights(const disk_inode& inode) {
        for (const metadata_piece& piece : metadata_pieces)
            if (stores(piece.part))
                accounts_[inode.serial].pieces.emplace(aspect_of(piece), piece.key_in(inode.rights()));
        if (inode.is_directory()) paths_.add_directory(inode);
        auto& modes = accounts_[inode.serial].modes_until;
        for (auto& [mode, until] : modes) until = std::min(until, calls_);
        modes[inode.mode & 01777] = std::numeric_limits<std::uint64_t>::max();
    }

    void add(const disk_inode& inode, aspect what, std::uint64_t value, known_paths::place at = {}) {
        const auto links = std::max<std::uint64_t>(inode.links, 1);
        accounts_[inode.serial].ever_set.insert(what);
        accounts_[inode.serial].credits.push_back({inode.serial, calls_, what, value, links, std::move(at),
                                                   world_.now(), links, paths_.last_path_of(inode.serial)});
    }
    void limit(const credit& spent, const auto& is_affected) {
        std::vector<credit>& credits = accounts_[spent.inode].credits;
        for (credit& c : credits)
            if (is_affected(c)) c.uses = std::min(c.uses, spent.uses - 1);
        std::erase_if(credits, [](const credit& c) { return c.uses == 0; });
    }
    const account& account_of(std::uint64_t inode) const {
        static const account empty;
        const auto found = accounts_.find(inode);
        return found == accounts_.end() ? empty : found->second;
    }

    const world& world_;
    const sim_disk& disk_;
    inode_ptr root_;
    known_paths paths_;
    metadata_parts parts_;
    std::map<std::uint64_t, account> accounts_;  ///< by the serial of the inode
    std::vector<credit> tears_;                  ///< since the last session was opened
    time_point directory_left_at_{};
    std::uint64_t calls_ = 0;
    std::uint64_t session_boots_ = 0;    ///< the power failures before the last session
    std::uint64_t recovered_boots_ = 0;  ///< those before the last session that made an edit
    bool lacks_records_ = false;
    std::optional<time_point> stopped_at_;  ///< cleanly, until a later process has opened a session
    time_point last_placed_at_{};
};

}  // namespace lockstep::sim
