#include <sim/folder/checkers/provenance.hpp>

#include <sim/folder/checkers/durable_proposals.hpp>
#include <sim/folder/checkers/edit_credits.hpp>
#include <sim/folder/checkers/overlapping_faults.hpp>

#include <lockstep/folder/tree/conflict_original.hpp>
#include <lockstep/folder/tree/late_edits.hpp>
#include <lockstep/folder/tree/move_order.hpp>

#include <algorithm>
#include <ranges>
#include <utility>
#include <vector>

namespace lockstep::sim {
namespace {

/// Matches one command with the credits of its node.
class audit {
public:
    audit(edit_credits& credits, const folder::command& command, const folder::tree& before, const folder::tree& after)
        : credits_(credits), command_(command), before_(before), after_(after) {}

    /// Names the change that no user made, or returns an empty string.
    std::string unfounded_change() {
        using enum folder::operation;
        switch (command_.what) {
            case create:
            case replace: return is_directory() ? new_directory() : new_file();
            case write: return new_content();
            case move: return new_place();
            case remove: return claim(aspect::departure, type()) ? "" : "a removal";
            case set_attributes: return new_attributes();
            default: return {};
        }
    }

    /// Whether the command only makes a conflict copy, a directory or a file that was never committed. It may also add
    /// and remove no entry although it is meant to.
    bool is_harmless(bool is_new_path) const {
        using enum folder::operation;
        if (const folder::entry* const made = after_.find(own_id()))
            return command_.what == write || made->where.name != command_.where.name ||
                   (command_.what == create && (is_directory() || is_new_path));
        const bool seeks_name = command_.what == move || !before_.find(command_.entry);
        if (const folder::entry* const placed = seeks_name ? after_.find(command_.entry) : nullptr)
            return placed->where.name != command_.where.name;
        const bool is_about_name = command_.what == create || command_.what == remove;
        return is_about_name ? after_.size() == before_.size() : after_.entries_digest() == before_.entries_digest();
    }

    /// Like unfounded_change(), and after it.
    std::string unfounded_metadata() {
        if (!command_.metadata) return {};
        const inode_rights sent = committed_rights(0, *command_.metadata);
        for (const metadata_piece& piece : metadata_pieces)
            if ((command_.metadata->known() & piece.part) != 0 && !claim_piece(piece, piece.key_in(sent)))
                return std::string("a change of ") + piece.name;
        return {};
    }

    /// The path of a new directory whose mode is neither its former one nor that on the node, or an empty string.
    std::string directory_with_other_mode(const std::map<entry_id, folder::entry>& former) const {
        if (credits_.may_be_merged(aspect::mode)) return {};
        std::string_view path = command_.path;
        const folder::entry* e = after_.find(after_.find(own_id()) ? own_id() : command_.entry);
        for (; e; e = after_.find(e->where.parent)) {
            const auto is_same = [&](const auto& old) {
                const bool is_named_parent =
                    old.first == command_.where.parent && path.size() == command_.path.rfind('/');
                return old.second.mode == e->mode &&
                       (is_named_parent ||
                        lasting_name(old.second.where.name) == lasting_name(path.substr(path.rfind('/') + 1)));
            };
            const bool is_new = e->type == folder::entry_type::directory && !before_.find(e->id);
            if (is_new && !credits_.had_mode(path, e->mode, first_call()) && std::ranges::none_of(former, is_same) &&
                !has_mode_of_conflict_copy(*e, path))
                return std::string(path);
            path = path.substr(0, path.rfind('/'));
        }
        return {};
    }

    std::vector<std::uint32_t> modes_of_returning_directories() const {
        std::vector<std::uint32_t> modes;
        const folder::entry* const edited = after_.find(after_.find(own_id()) ? own_id() : command_.entry);
        for (auto* e = edited ? after_.find(edited->where.parent) : nullptr; e; e = after_.find(e->where.parent))
            if (!before_.find(e->id)) modes.push_back(e->mode);
        return modes;
    }

    void spend(const std::set<std::uint64_t>& contents_of_entry) {
        if (before_.entries_digest() == after_.entries_digest()) return;
        for (const edit_credits::credit& c : claimed_) {
            credits_.spend(c, command_.path);
            if (command_.what == folder::operation::move && after_.find(command_.entry) && !has_replaced_moved_file(c))
                credits_.spend_call(c, contents_of_entry);
        }
    }

private:
    /// After `mv a b; mv c b`, the write that precedes a's move may bring c's content. The move then claims the second
    /// rename, whose removal of c is still due.
    bool has_replaced_moved_file(const edit_credits::credit& arrival) const {
        const folder::entry* const old = before_.find(command_.entry);
        if (!old || old->type != folder::entry_type::file) return false;
        const auto left =
            credits_.find(*before_.path_of(old->id), aspect::departure, type(), edit_history::key(old->hash));
        return left && left->inode != arrival.inode;
    }

    /// A node's directory may be committed as a conflict copy, while it still has its first name on that node's disk.
    bool has_mode_of_conflict_copy(const folder::entry& made, std::string_view path) const {
        return std::ranges::any_of(before_.children(made.where.parent), [&](entry_id id) {
            const folder::entry& copy = *before_.find(id);
            return copy.type == made.type && copy.mode == made.mode && id.session.node == command_.session.node &&
                   folder::original_name(before_, id) == path.substr(path.rfind('/') + 1);
        });
    }

    /// An edit inside a directory beats its removal.
    std::string new_directory() {
        return claim(aspect::arrival, type()) || credits_.find_below(command_.path) ? "" : "a new directory";
    }

    std::string new_file() {
        // The credit of a user who has moved the torn file since must stay.
        if (!claim(aspect::torn, content()) && !claim(aspect::content, content()) && !claim_with_its_directory() &&
            !claim_undamaged() && !claim_lost_save())
            return "a new file";
        if (!precedes_move()) claim_along(aspect::arrival, type());
        claim_along(aspect::mode, command_.mode);
        claim_along(aspect::mtime, mtime());
        return {};
    }

    /// A write is committed before its file's move out of a closed directory, even if it becomes a conflict copy.
    bool precedes_move() const {
        const folder::entry* const old = before_.find(command_.entry);
        return command_.what == folder::operation::write && old && old->where.parent != command_.where.parent &&
               old->placement_version == command_.placement_base;
    }

    /// If such a write has lost a conflict, the moved file is new, although the copy has spent its content's credit.
    bool claim_lost_save() {
        if (command_.what != folder::operation::create) return false;
        bool has_copy = false;
        before_.for_each([&](const folder::entry& e) {
            has_copy |= e.hash == command_.hash && e.id.session.node == command_.session.node;
        });
        return has_copy && claim(aspect::arrival, type(), content());
    }

    /// A write may be committed before the move of its directory. If another node then removes the old path, the moved
    /// directory and its files are new.
    bool claim_with_its_directory() {
        return command_.what == folder::operation::create && command_.where.parent.session == command_.session &&
               claim(aspect::departure, type(), content()) && credits_.was_closed_with(claimed_.back(), content());
    }

    /// A new name of a file may bring the bytes that the file had before they changed without a sign of a write.
    bool claim_undamaged() {
        const auto named = credits_.find(command_.path, aspect::arrival, type(), content());
        if (!named || !credits_.had_bytes(*named, content(), command_.mtime_ns)) return false;
        claimed_.push_back(*named);
        return true;
    }

    std::string new_content() {
        if (after_.find(own_id())) return new_file().empty() || claim_torn_original() ? "" : "a conflict copy";
        if (!before_.find(command_.entry)) return new_file();
        if (before_.find(command_.entry)->hash == command_.hash && claim(aspect::torn, content())) return {};
        if (!claim(aspect::content, content()) && !claim_undamaged())
            return credits_.find(command_.path, aspect::torn, content()) ? "torn bytes as an edit" : "an edit";
        claim_along(aspect::mtime, mtime());  // a power failure may keep the bytes of a write without its time
        return new_mode();
    }

    /// A replaced file in staging stands for the conflict copy that its edit has become, but never had that name.
    bool claim_torn_original() {
        const std::string original = command_.path.substr(0, command_.path.rfind(".conflict-n"));
        const auto found = credits_.find(original, aspect::torn, content());
        if (found) claimed_.push_back(*found);
        return found.has_value();
    }

    /// Any node may give or end a temporary name.
    std::string new_place() {
        if (lasting_name(command_.where.name) != command_.where.name) return {};
        const folder::entry* const old = before_.find(command_.entry);
        if (!old) return {};  // the entry was removed meanwhile, so nothing moves
        // The write that precedes a move has beaten a removal, and so has brought the file back at its new place.
        if (old->where == command_.where && old->placement_version != command_.placement_base) return {};
        const bool was_temporary =
            old->where.name != command_.where.name && lasting_name(old->where.name) == command_.where.name;
        if (was_temporary || claim(aspect::arrival, type(), edit_history::key(old->hash))) return {};
        // After `mv e d`, the node may have taken one directory for the other, and corrects the parent of a file.
        const std::size_t slash = command_.path.rfind('/');
        const bool only_changes_parent = old->where.name == command_.where.name && slash != std::string::npos;
        return only_changes_parent && credits_.was_replaced(command_.path.substr(0, slash)) ? "" : "a move";
    }

    std::string new_attributes() {
        const bool has_mtime = command_.type == folder::entry_type::file && command_.sets_mtime;
        return has_mtime && !claim(aspect::mtime, mtime()) ? "a change of the mtime" : new_mode();
    }
    std::string new_mode() {
        const bool has_mode = command_.type != folder::entry_type::symlink && command_.sets_mode;
        // Two files that have had this path may have got the same mode.
        const folder::entry* const now = after_.find(command_.entry);
        const auto of_file = now && !is_directory() ? std::optional(edit_history::key(now->hash)) : std::nullopt;
        if (!has_mode || claim(aspect::mode, command_.mode, of_file)) return {};
        return repeats_mode() || narrows_first() || keeps_private() ? "" : "a change of the mode";
    }
    /// A save loses the rights of group and others if its place is no longer as its author saw it. So does the winner of
    /// a conflict in a closed directory, at the command of the loser.
    bool keeps_private() const {
        if (is_directory() || (command_.mode & 0007) != 0) return false;
        // The winner may have moved or gone since. A user's chmod names no version of its place.
        if (command_.what == folder::operation::set_attributes)
            return !command_.sets_mtime && command_.placement_base != folder::version{};
        const folder::entry* const old = before_.find(command_.entry);
        if (!old) return false;
        const std::string path = *before_.path_of(old->id);
        return std::ranges::any_of(command_.parent_modes, folder::detail::is_closed) &&
               command_.parent_modes != folder::detail::modes_above(before_, old->where.parent, path);
    }
    /// Of a directory's new mode, the part that shuts people out may come first. The credit stays for the rest.
    /// A file that was kept private gets only that part.
    bool narrows_first() const {
        const folder::entry* const old = before_.find(command_.entry);
        const bool stays_private = old && ((old->mode | command_.mode) & 0007) == 0;
        if (is_directory() ? !command_.changes.empty() : !stays_private) return false;
        return std::ranges::any_of(std::views::iota(0u, 02000u), [this](std::uint32_t mode) {
            return folder::detail::wider_for_others(command_.mode, mode) == 0 &&
                   credits_.find(command_.path, aspect::mode, mode);
        });
    }
    /// New ACLs bring their mode along. An earlier command may have spent the credit of a mode that they leave alone.
    bool repeats_mode() const {
        const folder::entry* const old = before_.find(command_.entry);
        return (command_.changes.sets & acls_part) != 0 && old && old->mode == command_.mode;
    }

    bool claim_piece(const metadata_piece& piece, std::uint64_t value) {
        const folder::metadata_changes& changes = command_.changes;
        const bool edits =
            command_.what == folder::operation::set_attributes ||
            (command_.what == folder::operation::write && before_.find(command_.entry) && !after_.find(own_id()));
        if (!edits || (changes.offers & piece.part) != 0) {
            // The credit of a chmod must stay, since its mode may follow.
            const auto found = credits_.find(command_.path, aspect_of(piece), value);
            if (found && found->at != known_paths::place{} && !claimed_.empty()) claim_along(aspect_of(piece), value);
            return !credits_.stores(piece) || credits_.may_be_merged(aspect_of(piece)) ||
                   credits_.had(command_.path, piece, value);
        }
        const bool is_named = std::ranges::contains(changes.xattrs, piece.name);
        if (!is_named && (changes.sets & piece.part) == 0) return true;
        if (only_adds_names(piece, value)) return true;
        if (credits_.stores(piece)) return claim(aspect_of(piece), value);
        return !is_named && command_.what == folder::operation::write &&
               credits_.find(command_.path, aspect::arrival, type());
    }

    /// A node sends a name late without a user's call, so that must leave the owner and the ACLs as they are.
    bool only_adds_names(const metadata_piece& piece, std::uint64_t value) const {
        const inode_rights sent = only_parts(piece.part, committed_rights(0, *command_.metadata));
        const folder::entry* const old = before_.find(command_.entry);
        return sent.names(late_account) && credits_.had(command_.path, piece, value) &&
               (!old || piece.key_in(committed_rights(0, *old->metadata)) == value);
    }

    bool claim(aspect what, std::uint64_t value, std::optional<std::uint64_t> of_content = {}) {
        const auto found = credits_.find(command_.path, what, value, of_content);
        if (found) claimed_.push_back(*found);
        if (found || !credits_.may_be_merged(what)) return found.has_value();
        // Another group makes the narrowed rights the real ones.
        return credits_.was_ever_set(command_.path, what) || credits_.was_ever_set(command_.path, aspect::owner);
    }
    /// For an aspect that the command carries along with a content, whether a user has changed it or not.
    void claim_along(aspect what, std::uint64_t value) {
        const auto found = credits_.find(command_.path, what, value);
        if (found && found->inode == claimed_.front().inode && found->call <= first_call()) claimed_.push_back(*found);
    }

    std::uint64_t first_call() const { return claimed_.empty() ? 0 : claimed_.front().call; }
    entry_id own_id() const { return {command_.session, command_.sequence}; }
    bool is_directory() const { return command_.type == folder::entry_type::directory; }
    std::uint64_t content() const { return edit_history::key(command_.hash); }
    std::uint64_t mtime() const { return static_cast<std::uint64_t>(command_.mtime_ns); }
    std::uint64_t type() const {
        const file_type other = command_.type == folder::entry_type::file ? file_type::regular : file_type::symlink;
        return static_cast<std::uint64_t>(is_directory() ? file_type::directory : other);
    }

    edit_credits& credits_;
    const folder::command& command_;
    const folder::tree& before_;
    const folder::tree& after_;
    std::vector<edit_credits::credit> claimed_;
};

/// Damaged bytes are proposed under the name of a conflict copy, in case their file is removed first. Returns the
/// command with the path at which the node's disk has them.
folder::command with_path_on_disk(folder::command command, const edit_credits& credits) {
    if (command.hash.empty() || command.content_base != log_index{}) return command;
    const std::uint64_t content = edit_history::key(command.hash);
    if (credits.find(command.path, aspect::content, content)) return command;
    // The damaged file may be a conflict copy itself, and the new mark can stand before or after the old one.
    const std::string own_mark = ".conflict-n" + std::to_string(command.session.node.value) + "-";
    for (std::size_t mark = command.path.find(own_mark, command.path.rfind('/') + 1); mark != std::string::npos;
         mark = command.path.find(own_mark, mark + 1)) {
        std::string original = command.path;
        original.erase(mark, original.find('.', mark + 1) - mark);
        if (credits.find(original, aspect::content, content) || credits.find(original, aspect::torn, content)) {
            command.path = std::move(original);
            break;
        }
    }
    return command;
}

}  // namespace

struct provenance::watched_node {
    watched_node(world& w, sim_disk& disk, const std::string& root, metadata_parts parts)
        : credits(w, disk, root, parts), faults(w, disk), syncs(w, disk) {}

    edit_credits credits;
    overlapping_faults faults;
    durable_proposals syncs;
    std::map<log_index, std::string> moves;  ///< the new paths of its committed moves of files
    std::set<std::string> moves_in_doubt;    ///< those of which it has learned only from a snapshot
};

provenance::provenance(world& w, std::string root) : world_(w), root_(std::move(root)) {}
provenance::~provenance() = default;

void provenance::watch(node_id id, sim_disk& disk, metadata_parts parts) {
    nodes_[id] = std::make_unique<watched_node>(world_, disk, root_, parts);
}

void provenance::allow_stand_ins() {
    for (auto& [id, node] : nodes_) {
        node->credits.allow_stand_ins();
        node->syncs.ignore_modes();
    }
}

void provenance::lost_records(node_id id) {
    if (nodes_.contains(id)) nodes_.at(id)->credits.credit_all();
}

void provenance::starts_without_records(node_id id) {
    if (nodes_.contains(id)) nodes_.at(id)->credits.credit_all_in_next_session();
}

void provenance::started(node_id id) {
    if (nodes_.contains(id)) nodes_.at(id)->faults.started();
}

void provenance::stopped_cleanly(node_id id) {
    if (nodes_.contains(id)) nodes_.at(id)->credits.stopped_cleanly();
}

void provenance::recovered_late(node_id id) {
    if (nodes_.contains(id)) nodes_.at(id)->faults.recovers();
}

void provenance::barrier_passed(node_id id, time_point asked) {
    if (!nodes_.contains(id)) return;
    nodes_.at(id)->credits.revoke_departures(asked);
    nodes_.at(id)->faults.barrier_passed();
}

void provenance::installed(node_id id, log_index applied, log_index last) {
    if (!nodes_.contains(id)) return;
    for (const auto& [index, path] : nodes_.at(id)->moves)
        if (applied < index && index <= last) nodes_.at(id)->moves_in_doubt.insert(path);
}

void provenance::note_copy(const folder::command& command, const folder::tree& before, const folder::tree& after) {
    const bool is_write = command.what == folder::operation::write;
    const entry_id fresh{command.session, command.sequence};
    if (is_write && after.find(fresh)) saved_as_[fresh] = {command.entry, command.path};
    // A file that is new, moved or brought back has itself become the copy if another one has its name.
    // Another node may have renamed the directory, so the command's path counts only if that directory is gone.
    const auto there = after.is_directory(command.where.parent) ? after.child(command.where.parent, command.where.name)
                                                                : after.resolve(command.path);
    const bool seeks_name = command.what == folder::operation::move || !before.find(command.entry);
    if (there && *there != command.entry && seeks_name && after.find(command.entry))
        saved_as_[command.entry] = {is_write ? command.entry : *there, command.path};
}

/// Whether a user's save of a file explains this command for the node's own conflict copy of it. Uses up that call.
bool provenance::amends_copy(const folder::command& command, const folder::tree& before, const folder::tree& after) {
    const auto saved = saved_as_.find(command.entry);
    if (saved == saved_as_.end() || command.entry.session.node != command.session.node) return false;
    const entry_id file = saved->second.first;
    // Another node has edited or removed the copy before its withdrawal, which therefore changes nothing.
    const bool removes_nothing = after.find(command.entry) || !before.find(command.entry);
    if (command.what == folder::operation::remove && removes_nothing) return true;
    edit_credits& credits = nodes_.at(command.session.node)->credits;
    const auto is_saved_at = [&](const std::string& path) {
        const folder::entry* const copy = before.find(command.entry);
        if (command.what == folder::operation::remove && copy &&
            contents_[file].contains(edit_history::key(copy->hash)))
            return true;  // the save that has made the copy was itself an earlier version
        if (command.what == folder::operation::remove)
            return std::ranges::any_of(contents_[file], [&](std::uint64_t earlier) {
                const auto back = credits.find(path, aspect::content, earlier);
                if (back) credits.spend(*back, path);
                return back.has_value();
            });
        folder::command save = command;
        save.path = path;
        audit books(credits, save, before, after);
        if (command.what != folder::operation::write || !books.unfounded_change().empty()) return false;
        if (!books.unfounded_metadata().empty()) return false;
        books.spend({});
        return true;
    };
    // The user may have renamed the file since the conflict.
    return is_saved_at(saved->second.second) || (after.find(file) && is_saved_at(*after.path_of(file)));
}

/// Whether a removal by the same node, which has lost against an edit, explains the command.
bool provenance::follows_lost_removal(const folder::command& command, const folder::tree& before) const {
    const folder::entry* const subject = before.find(command.entry);
    if (!subject) return false;
    const auto saved = saved_as_.find(command.entry);
    return std::ranges::any_of(lost_removals_, [&](const auto& lost) {
        const auto& [node, file] = lost;
        if (node != command.session.node) return false;
        if (command.what == folder::operation::move) return command.entry == file;
        if (command.what != folder::operation::remove || command.entry == file) return false;
        const bool is_its_copy = saved != saved_as_.end() && saved->second.first == file;
        return is_its_copy ||
               (contents_.contains(file) && contents_.at(file).contains(edit_history::key(subject->hash)));
    });
}

void provenance::applied(log_index index, const folder::command& logged, const folder::tree& after) {
    if (index <= judged_) return;
    const auto author = nodes_.find(logged.session.node);
    const folder::command command =
        author == nodes_.end() ? logged : with_path_on_disk(logged, author->second->credits);
    judged_ = index;
    const folder::tree before = std::exchange(tree_, after);
    const node_id id = command.session.node;
    const bool is_ignored = before.session(id) == after.session(id);  // repeated, out of order, or of an ended session
    if (is_ignored || folder::is_about_lock(command.what)) return;
    if (command.what == folder::operation::open_session) {
        if (!nodes_.contains(id)) return;
        nodes_.at(id)->faults.recovers();
        return nodes_.at(id)->credits.session_opened();
    }
    if (nodes_.contains(id) && !(may_miss_syncs && may_miss_syncs(id))) nodes_.at(id)->syncs.check(index, command);

    world_.judged(checker_id::provenance);
    const auto fail = [&](const std::string& change, const std::string& path) {
        const std::string kind = "committed " + change + " that none of its users made";
        world_.fail(exit_class::correctness,
                    "node " + std::to_string(id.value) + " " + kind + ": " + path + ", at index " +
                        std::to_string(index.value),
                    kind);
    };
    if (!nodes_.contains(id)) return fail("an edit", command.path);
    if (command.what == folder::operation::move) {
        const folder::entry* const old = before.find(command.entry);
        if (command.type != folder::entry_type::directory) nodes_.at(id)->moves[index] = command.path;
        // Two nodes may end the same temporary name. The second command changes nothing.
        const auto ended = temporary_names_.find(command.entry);
        if (ended != temporary_names_.end() && lasting_name(ended->second) == command.where.name &&
            before.entries_digest() == after.entries_digest())
            return;
        if (old && lasting_name(old->where.name) != old->where.name) temporary_names_[old->id] = old->where.name;
    }
    if (command.what == folder::operation::remove && destroyed_.erase(command.path) != 0) return;
    const bool is_new_path = paths_.insert(command.path).second;
    note_copy(command, before, after);
    audit books(nodes_.at(id)->credits, command, before, after);
    if (const std::string change = books.unfounded_change(); !change.empty()) {
        if (amends_copy(command, before, after) || follows_lost_removal(command, before)) return;
        if (command.what == folder::operation::create && nodes_.at(id)->moves_in_doubt.erase(command.path) != 0) return;
        if (command.what == folder::operation::create && may_hide_unrecorded && may_hide_unrecorded(id, command.path))
            return;
        if (!nodes_.at(id)->faults.overlap() || !books.is_harmless(is_new_path)) fail(change, command.path);
        return;
    }
    if (command.what == folder::operation::remove && after.find(command.entry))
        lost_removals_.emplace(id, command.entry);
    if (const std::string change = books.unfounded_metadata(); !change.empty()) return fail(change, command.path);
    if (const std::string path = books.directory_with_other_mode(directories_); !path.empty())
        return fail("a change of a returning directory's mode", path);
    if (command.session.number > 1 && returned_after_restart)
        for (const std::uint32_t mode : books.modes_of_returning_directories()) returned_after_restart(mode);
    if (const folder::entry* const old = before.find(command.entry))
        contents_[old->id].insert(edit_history::key(old->hash));
    books.spend(contents_[command.entry]);
    if (const folder::entry* const old = before.find(command.entry); old && old->type == folder::entry_type::directory)
        directories_[old->id] = after.find(old->id) ? *after.find(old->id) : *old;
}

}  // namespace lockstep::sim
