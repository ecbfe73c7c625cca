#include <sim/folder/checkers/provenance.hpp>

#include <sim/folder/checkers/durable_proposals.hpp>
#include <sim/folder/checkers/edit_credits.hpp>

#include <lockstep/folder/tree/conflict_mark.hpp>
#include <lockstep/folder/tree/late_edits.hpp>
#include <lockstep/folder/tree/move_order.hpp>

#include <algorithm>
#include <ranges>
#include <tuple>
#include <utility>
#include <vector>

namespace lockstep::sim {
namespace {

/// A user's chmod names no version of its place.
bool is_nodes_chmod(const folder::command& c) {
    return c.what == folder::operation::set_attributes && !c.sets_mtime && c.placement_base != folder::version{};
}

/// Matches one command with the credits of its node.
class audit {
public:
    struct subject {
        /// The command's node has made this conflict copy, so its user's file may have any other path.
        bool is_own_copy = false;
        bool is_kept_private = false;        ///< by the command's node, until a save follows
        bool has_stand_ins = false;          ///< its rights, or those above it, name an account that some machine lacks
        std::uint32_t former_mode_bits = 0;  ///< of all its committed modes
    };

    audit(edit_credits& credits, const folder::command& command, const folder::tree& before, const folder::tree& after,
          subject what)
        : credits_(credits), command_(command), before_(before), after_(after), subject_(what) {}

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

    /// Like unfounded_change(), and after it.
    std::string unfounded_metadata() {
        if (!command_.metadata) return {};
        const inode_rights sent = committed_rights(0, *command_.metadata);
        for (const metadata_piece& piece : metadata_pieces)
            if ((command_.metadata->known() & piece.part) != 0 && !claim_piece(piece, piece.key_in(sent)))
                return std::string("a change of ") + piece.name;
        return {};
    }

    /// Whether a new directory lets in more people than both its last committed mode and its mode on the node.
    bool opens_directory(const std::map<entry_id, folder::entry>& former) const {
        if (may_be_merged(aspect::mode)) return false;
        std::string_view path = command_.path;
        const folder::entry* e = after_.find(after_.find(own_id()) ? own_id() : command_.entry);
        for (; e; e = after_.find(e->where.parent), path = path.substr(0, path.rfind('/'))) {
            if (e->type != folder::entry_type::directory || before_.find(e->id)) continue;
            std::set<std::uint32_t> modes = credits_.modes_at(path, first_call());
            for (const auto& [id, old] : former) {
                const bool is_named_parent = id == command_.where.parent && path.size() == command_.path.rfind('/');
                if (is_named_parent || first_name(old.where.name) == first_name(path)) modes.insert(old.mode);
            }
            const auto is_wider = [e](std::uint32_t mode) {
                const std::uint32_t idle_bits = (e->mode & 0022) == 0 ? 01000 : 0;  // sticky restricts only writers
                return (folder::detail::wider_for_others(e->mode, mode) & ~idle_bits) != 0;
            };
            if (std::ranges::all_of(modes, is_wider)) return true;
        }
        return false;
    }

    void spend(const std::set<std::uint64_t>& contents_of_entry) {
        if (precedes_move()) return;
        for (const edit_credits::credit& c : claimed_) {
            credits_.spend(c, command_.path);
            if (command_.what == folder::operation::move && after_.find(command_.entry) && !has_replaced_moved_file(c))
                credits_.spend_call(c, contents_of_entry, after_.find(command_.entry)->mtime_ns);
        }
    }

private:
    /// The last name of the path, as it was before a node made it temporary or a conflict copy.
    static std::string first_name(std::string_view path) {
        const std::string name(lasting_name(path.substr(path.rfind('/') + 1)));
        const std::string unmarked = folder::without_conflict_marks(name);
        return unmarked.substr(unmarked.starts_with('.'));
    }

    /// After `mv a b; mv c b`, the write that precedes a's move may bring c's content. The move then claims the second
    /// rename, whose removal of c is still due.
    bool has_replaced_moved_file(const edit_credits::credit& arrival) const {
        const folder::entry* const old = before_.find(command_.entry);
        if (!old || old->type != folder::entry_type::file) return false;
        const auto left =
            credits_.find(*before_.path_of(old->id), aspect::departure, type(), edit_history::key(old->hash));
        return left && left->inode != arrival.inode;
    }

    /// An edit inside a directory beats its removal.
    std::string new_directory() {
        const bool is_founded = claim(aspect::arrival, type()) || credits_.find_below(command_.path);
        return is_founded || returns_with_its_directory() ? "" : "a new directory";
    }

    std::string new_file() {
        // The credit of a user who has moved the torn file since must stay.
        // Excuse: "looks torn, for example because it is empty or ends in zeros, it becomes a conflict copy"
        if (!claim(aspect::torn, content()) && !claim(aspect::content, content()) && !claim_undamaged())
            return returns_with_its_directory() ? "" : "a new file";
        claim_along(aspect::arrival, type());
        claim_along(aspect::mode, command_.mode);
        claim_along(aspect::mtime, mtime());
        return {};
    }

    /// A write is committed before its file's move out of a closed directory. If that move comes to nothing, the node
    /// sends the same bytes as a new file, so the write uses up no credit.
    bool precedes_move() const {
        const folder::entry* const old = before_.find(command_.entry);
        return command_.what == folder::operation::write && old && old->where.parent != command_.where.parent;
    }

    /// Edits inside a directory may be committed before its move. If another node then removes the old path, the moved
    /// directory and all that it holds are new.
    bool returns_with_its_directory() const {
        return command_.what == folder::operation::create && command_.where.parent.session == command_.session &&
               is_in_replaced_directory();
    }
    bool is_in_replaced_directory() const {
        const std::size_t slash = command_.path.rfind('/');
        return slash != std::string::npos && credits_.was_replaced(command_.path.substr(0, slash));
    }

    /// A new name of a file may bring the bytes that the file had before they changed without a sign of a write.
    bool claim_undamaged() {
        const auto named = credits_.find(command_.path, aspect::arrival, type(), content());
        if (!named || !credits_.had_bytes(*named, content(), command_.mtime_ns)) return false;
        claimed_.push_back(*named);
        return true;
    }

    std::string new_content() {
        if (after_.find(own_id())) return new_file().empty() ? "" : "a conflict copy";
        if (!before_.find(command_.entry)) return new_file();
        const bool keeps_bytes = before_.find(command_.entry)->hash == command_.hash;
        if (keeps_bytes && claim(aspect::torn, content())) return {};
        if (!claim(aspect::content, content()) && !claim_undamaged())
            return credits_.find(command_.path, aspect::torn, content()) ? "torn bytes as an edit" : "an edit";
        claim_along(aspect::mtime, mtime());  // a power failure may keep the bytes of a write without its time
        return new_mode();
    }

    /// Any node may give or end a temporary name.
    std::string new_place() {
        if (lasting_name(command_.where.name) != command_.where.name) return {};
        const folder::entry* const old = before_.find(command_.entry);
        if (!old) return {};
        const bool was_temporary =
            old->where.name != command_.where.name && lasting_name(old->where.name) == command_.where.name;
        if (was_temporary || claim(aspect::arrival, type(), edit_history::key(old->hash))) return {};
        // After `mv e d`, the node may have taken one directory for the other, and corrects the parent of a file.
        return old->where.name == command_.where.name && is_in_replaced_directory() ? "" : "a move";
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
        const folder::entry* const old = before_.find(command_.entry);
        // New ACLs bring their mode along, whose credit an earlier command may have spent.
        const bool comes_along =
            (command_.changes.sets & acls_part) != 0 && credits_.modes_at(command_.path, 0).contains(command_.mode);
        // A conflict copy follows a chmod that has closed the saved file, and whose credit the winner has spent.
        const bool closes_copy = subject_.is_own_copy && old && (command_.mode & ~old->mode) == 0 &&
                                 command_.what == folder::operation::write;
        const bool is_founded = (old && old->mode == command_.mode) || comes_along || closes_copy || narrows_first() ||
                                keeps_private() || ends_privacy();
        return is_founded ? "" : "a change of the mode";
    }
    /// A save brings back the mode of a file that was kept private until then. If the save is lost, the mode comes alone.
    bool ends_privacy() const {
        const folder::entry* const old = before_.find(command_.entry);
        return (command_.what == folder::operation::write || subject_.is_kept_private) && old &&
               (old->mode & 0007) == 0 && (old->mode & ~command_.mode) == 0 &&
               credits_.modes_at(command_.path, first_call()).contains(command_.mode);
    }
    /// A save loses the rights of group and others if its place is no longer as its author saw it. So does the winner of
    /// a conflict in a closed directory, at the command of the loser.
    // Excuse: "Opening a directory publishes no save that was made while it was closed and reaches the cluster later."
    bool keeps_private() const {
        if (is_directory() || (command_.mode & 0007) != 0) return false;
        // The winner may have moved or gone since.
        if (command_.what == folder::operation::set_attributes) return is_nodes_chmod(command_);
        const folder::entry* const old = before_.find(command_.entry);
        if (!old) return false;
        const std::string path = *before_.path_of(old->id);
        return std::ranges::any_of(command_.parent_modes, folder::detail::is_closed) &&
               command_.parent_modes != folder::detail::modes_above(before_, old->where.parent, path);
    }
    /// Of a new mode, the part that shuts people out may come first. The credit stays for the rest. A file in a closed
    /// directory gets only that part, if another node has shut people out meanwhile.
    // Excuse: "one that shuts people out before the later ones"
    bool narrows_first() const {
        // Only a part that lets nobody in keeps the owner's former rights. Otherwise the node has lent them to itself.
        const bool lets_in =
            is_directory() && before_.find(command_.entry) && (command_.mode & 0077u & ~subject_.former_mode_bits) != 0;
        const std::uint32_t owners_bits = lets_in ? command_.mode & 0700u : 0u;
        return std::ranges::any_of(std::views::iota(0u, 02000u), [&](std::uint32_t mode) {
            return folder::detail::wider_for_others(command_.mode, mode) == 0 && (owners_bits & ~mode) == 0 &&
                   credits_.find(command_.path, aspect::mode, mode);
        });
    }
    bool claim_piece(const metadata_piece& piece, std::uint64_t value) {
        const folder::metadata_changes& changes = command_.changes;
        const bool edits =
            command_.what == folder::operation::set_attributes ||
            (command_.what == folder::operation::write && before_.find(command_.entry) && !after_.find(own_id()));
        if (!edits || (changes.offers & piece.part) != 0) {
            // The credit of a chmod must stay, since its mode may follow.
            const auto found = credits_.find(command_.path, aspect_of(piece), value);
            if (found && found->at != known_paths::place{}) claim_along(aspect_of(piece), value);
            return !credits_.stores(piece.part) || may_be_merged(aspect_of(piece)) ||
                   credits_.had(subject_.is_own_copy ? known_paths::any_path : command_.path, piece, value);
        }
        const bool is_named = std::ranges::contains(changes.xattrs, piece.name);
        if (!is_named && (changes.sets & piece.part) == 0) return true;
        // A name that is sent late leaves the rights as they are.
        const folder::entry* const old = before_.find(command_.entry);
        if (!old || piece.key_in(committed_rights(0, *old->metadata)) == value) return true;
        // A mode is also the mask of the ACL, but cannot tell what the mask was before the file became private.
        if (credits_.stores(piece.part))
            return claim(aspect_of(piece), value) ||
                   (ends_privacy() && credits_.had(command_.path, piece, value) &&
                    piece.key_in(committed_rights(0, *folder::edited(command_.metadata, old->mode))) ==
                        piece.key_in(committed_rights(0, *old->metadata)));
        return !is_named && command_.what == folder::operation::write &&
               credits_.find(subject_.is_own_copy ? known_paths::any_path : command_.path, aspect::arrival, type());
    }

    bool claim(aspect what, std::uint64_t value, std::optional<std::uint64_t> of_content = {}) {
        const auto found = credits_.find(command_.path, what, value, of_content);
        if (found) claimed_.push_back(*found);
        // Such a credit is not used up, since it may be that of another file with the same bytes.
        if (found || (subject_.is_own_copy && credits_.find(known_paths::any_path, what, value))) return true;
        if (!may_be_merged(what)) return false;
        // Another group makes the narrowed rights the real ones.
        return credits_.was_ever_set(command_.path, what) || credits_.was_ever_set(command_.path, aspect::owner);
    }
    /// For an aspect that the command carries along with a content, whether a user has changed it or not.
    void claim_along(aspect what, std::uint64_t value) {
        const auto found = credits_.find(command_.path, what, value);
        if (found && found->call <= first_call() && found->inode == claimed_.front().inode) claimed_.push_back(*found);
    }

    /// The node then sends values that its disk never had. granted_rights.hpp and stand_ins.hpp judge those.
    // Excuse: "A server that lacks an account merges its user's change of rights with the committed ones"
    bool may_be_merged(aspect what) const {
        const bool is_of_rights = what == aspect::mode || what == aspect::owner || what == aspect::acls;
        return is_of_rights && subject_.has_stand_ins && credits_.stores(owner_part);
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
    subject subject_;
    std::vector<edit_credits::credit> claimed_;
};

bool has_changed(const folder::tree& before, const folder::tree& after, const auto& counts) {
    bool found = false;
    diff(before, after,
         [&](entry_id, const folder::entry* old, const folder::entry* now) { found = found || counts(old, now); });
    return found;
}

/// Whether users can see the difference. They cannot see versions.
bool is_visible(const folder::entry* old, const folder::entry* now) {
    const auto shown = [](const folder::entry* e) {
        return std::tie(e->where, e->hash, e->mode, e->mtime_ns, e->metadata);
    };
    return !old || !now || shown(old) != shown(now);
}

bool is_harm(const folder::entry* old, const folder::entry* now) {
    if (!old) return false;
    if (!now) return true;
    return now->hash != old->hash || folder::wider_bits(now->mode, old->mode) != 0 || now->metadata != old->metadata;
}

bool names_missing_account(const file_metadata& metadata) { return committed_rights(0, metadata).names(late_account); }

bool has_mark_of(node_id node, std::string_view path) {
    return path.contains(".conflict-n" + std::to_string(node.value) + "-");
}

}  // namespace

struct provenance::watched_node {
    watched_node(world& w, sim_disk& disk, const std::string& root, metadata_parts parts)
        : credits(w, disk, root, parts), syncs(w, disk) {}

    edit_credits credits;
    durable_proposals syncs;
    std::map<log_index, std::string> moves;  ///< the new paths of its committed moves of files
    /// Those that may have come after the file's removal. The moved file beats the removal, and so is sent anew.
    std::set<std::string> late_moves;
    std::set<entry_id> copies;         ///< the conflict copies that its commands have made
    std::set<entry_id> lost_removals;  ///< the files that an edit has kept it from removing
};

provenance::provenance(world& w, std::string root, const tunables& tuned)
    : world_(w), root_(std::move(root)), tuned_(tuned) {}
provenance::~provenance() = default;

void provenance::watch(node_id id, sim_disk& disk, metadata_parts parts) {
    nodes_[id] = std::make_unique<watched_node>(world_, disk, root_, parts);
}

void provenance::lost_records(node_id id) {
    if (nodes_.contains(id)) nodes_.at(id)->credits.credit_all();
}

void provenance::starts_without_records(node_id id) {
    if (nodes_.contains(id)) nodes_.at(id)->credits.credit_all_in_next_session();
}

void provenance::stopped_cleanly(node_id id) {
    if (nodes_.contains(id)) nodes_.at(id)->credits.stopped_cleanly();
}

void provenance::barrier_passed(node_id id, time_point asked) {
    if (nodes_.contains(id)) nodes_.at(id)->credits.revoke_departures(asked);
}

void provenance::installed(node_id id, log_index applied, log_index last) {
    if (!nodes_.contains(id)) return;
    // Excuse: "The file returns, since no node can remember every removal for ever."
    for (const auto& [index, path] : nodes_.at(id)->moves)
        if (applied < index && index <= last) nodes_.at(id)->late_moves.insert(path);
}

void provenance::applied(log_index index, const folder::command& command, const folder::tree& after) {
    if (index <= judged_) return;
    judged_ = index;
    const folder::tree before = std::exchange(tree_, after);
    const node_id id = command.session.node;
    const bool is_ignored = before.session(id) == after.session(id);  // repeated, out of order, or of an ended session
    if (is_ignored || folder::is_about_lock(command.what)) return;
    watched_node* const author = nodes_.contains(id) ? nodes_.at(id).get() : nullptr;
    if (command.what == folder::operation::open_session) {
        if (author) author->credits.session_opened();
        return;
    }
    world_.judged(checker_id::provenance);
    const std::string change = author ? unfounded_change(*author, command, before) : "an edit";
    if (author) remember(*author, command, before);
    // Excuse: "If a node crashes again while it is recovering from a crash, it may leave something extra"
    // Excuse: "It may also repeat a `chmod` that shut people out."
    const bool is_harmless = command.what == folder::operation::move || !has_changed(before, after, is_harm);
    if (change.empty() || (author && tuned_.overlapping_faults && is_harmless)) return;
    const std::string kind = "committed " + change + " that none of its users made";
    world_.fail(exit_class::correctness,
                node_name(id) + " " + kind + ": " + command.path + ", at index " + std::to_string(index.value), kind);
}

std::string provenance::unfounded_change(watched_node& author, const folder::command& command,
                                         const folder::tree& before) {
    using enum folder::operation;
    const node_id id = command.session.node;
    const bool has_stand_ins = meets_stand_ins(command);
    // A mode that is merged, or narrowed for a first step, could pass for the unsynced mode of another file.
    const bool has_mode_of_disk = !has_stand_ins && author.credits.modes_at(command.path, 0).contains(command.mode);
    if (has_mode_of_disk || command.what != set_attributes) author.syncs.check(judged_, command);
    if (command.what == remove && destroyed_.erase(command.path) != 0) return {};

    const bool is_own_copy = author.copies.contains(command.entry) || has_mark_of(id, command.path);
    audit books(author.credits, command, before, tree_,
                {.is_own_copy = is_own_copy,
                 .is_kept_private = pasts_[command.entry].closed_by == id,
                 .has_stand_ins = has_stand_ins,
                 .former_mode_bits = pasts_[command.entry].mode_bits});
    std::string change = books.unfounded_change();
    if (change.empty()) change = books.unfounded_metadata();
    if (change.empty() && books.opens_directory(directories_)) change = "an opening of a new directory";
    if (change.empty() && before.entries_digest() != tree_.entries_digest())
        books.spend(pasts_[command.entry].contents);

    // A move without effect would have undone another node's move, if that had come just before it.
    const bool is_idle = command.what != move && !has_changed(before, tree_, is_visible);
    if (change.empty() || is_idle || tidies_conflict(author, command, before)) return {};
    return command.what == create && author.late_moves.erase(command.path) != 0 ? "" : change;
}

/// After a conflict, a node withdraws a copy that its user no longer has. If its removal of a file has lost against an
/// edit, that file takes its path back from an earlier version of itself. nothing_lost.hpp watches the contents.
bool provenance::tidies_conflict(const watched_node& author, const folder::command& command,
                                 const folder::tree& before) {
    if (command.what == folder::operation::move) return author.lost_removals.contains(command.entry);
    if (command.what != folder::operation::remove) return false;
    const std::uint64_t content = edit_history::key(before.find(command.entry)->hash);
    return author.copies.contains(command.entry) || std::ranges::any_of(author.lost_removals, [&](entry_id file) {
               return file != command.entry && pasts_[file].contents.contains(content);
           });
}

bool provenance::meets_stand_ins(const folder::command& command) {
    if (!tuned_.servers.has_stand_ins()) return false;
    return pasts_[command.entry].had_missing_account || names_missing_account(*command.metadata) ||
           std::ranges::any_of(command.parent_modes, [](const auto& p) { return names_missing_account(*p.metadata); });
}

void provenance::remember(watched_node& author, const folder::command& command, const folder::tree& before) {
    using enum folder::operation;
    if (command.what == move && command.type != folder::entry_type::directory) author.moves[judged_] = command.path;
    if (command.what == move && !before.find(command.entry)) author.late_moves.insert(command.path);
    if (command.what == remove && tree_.find(command.entry)) author.lost_removals.insert(command.entry);
    diff(before, tree_, [&](entry_id id, const folder::entry* old, const folder::entry* now) {
        if (!now) return;
        if (now->type == folder::entry_type::directory) directories_[id] = *now;
        pasts_[id].contents.insert(edit_history::key(now->hash));
        pasts_[id].mode_bits |= now->mode;
        if (old && old->mode != now->mode)
            pasts_[id].closed_by = is_nodes_chmod(command) ? command.session.node : no_node;
        if (tuned_.servers.has_stand_ins() && names_missing_account(*now->metadata))
            pasts_[id].had_missing_account = true;
        const bool has_new_name = !old || old->where.name != now->where.name;
        if (has_new_name && has_mark_of(command.session.node, now->where.name)) author.copies.insert(id);
    });
}

}  // namespace lockstep::sim
