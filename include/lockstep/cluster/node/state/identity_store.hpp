// The files that every kind of node has in its state directory: identity, key, members, verdict, log note and
// snapshot record. Decides whether a node may use them, and with which disk id. Blocking: runs outside the event loop.
#pragma once

#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/cluster/member/roster.hpp>
#include <lockstep/cluster/node/state/copied_state.hpp>
#include <lockstep/cluster/node/state/log_note_file.hpp>
#include <lockstep/cluster/node/state/member_files.hpp>
#include <lockstep/cluster/node/state/state_files.hpp>
#include <lockstep/cluster/node/state/verdict_file.hpp>
#include <lockstep/storage/reserve.hpp>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep {

/// An empty file. It says that the last start had the option state_moved.
inline constexpr std::string_view moved_file_name = "moved";

namespace detail {

/// The record has position 0 if there is no snapshot.
template <file_system FileSystem>
result<snapshot_record> read_snapshot_record(FileSystem& fs, typename FileSystem::directory& state) {
    auto bytes = storage::read_file(fs, state, snapshot_file_name);
    if (bytes.error() == errc::not_found) return snapshot_record{};
    return bytes ? decode_snapshot_record(shared_bytes(std::move(*bytes))) : bytes.error();
}

/// A log is cut only where it has entries. They may be of another term until an installed snapshot has cleared it.
inline log_evidence evidence_of(const snapshot_record& snapshot, const log_note& noted) {
    log_evidence evidence;
    evidence.add_logged({snapshot.log_base.index, term{}});
    evidence.add_state(noted.applied, snapshot.at);
    return evidence;
}

}  // namespace detail

/// What a starting node asks of its state directory.
struct state_request {
    node_id id;
    disk_id fresh;          ///< becomes the disk id if the state is new, or is a possibly outdated copy
    bool enrolled = false;  ///< the id comes from an enrolment, so a new state belongs to a cluster with keys
    start_check check;      ///< may refuse the start before anything is written
    std::uint64_t run = 0;  ///< a random number that tells this run from earlier ones
};

/// The base of member_state and state_directory, which find and lock the directory. They open it in four steps:
/// identify() and check() write nothing, adopt_copy() decides about the vote, and recall() reads the log note.
template <file_system FileSystem>
class identity_store {
public:
    using directory = typename FileSystem::directory;

    // As they were when the directory was opened. write() does not update them.
    const node_identity& identity() const noexcept { return identity_; }
    const member_files& files() const noexcept { return files_; }
    const std::optional<digest_report>& outvoted() const noexcept { return outvoted_; }
    const log_note& noted() const noexcept { return noted_; }

    // Each replaces one file durably.
    result<> write(const node_identity& identity) const {
        return drawing([&] { return write_identity(fs_, home(), identity); });
    }
    result<> write(const raft::configuration_at& members) const {
        LOCKSTEP_TRY(write_members(fs_, home(), members));
        const bool was_open = !files_.key || files_.purpose == key_purpose::securing;
        return was_open && members.value.keyed ? detail::mark_key_as_secured(fs_, home()) : result<>();
    }
    result<> write(const private_key& key) const { return write_key(fs_, home(), key, key_purpose::securing); }
    result<> write(const std::optional<digest_report>& verdict) const {
        return drawing([&] { return write_verdict(fs_, home(), verdict); });
    }
    result<> write(const snapshot_record& snapshot) const {
        const shared_bytes record = encode_snapshot_record(snapshot);
        return drawing([&] { return storage::replace_file_durably(fs_, home(), snapshot_file_name, record.view()); });
    }

    /// Overwrites a file in place, as storage::overwrite_file() does.
    result<> overwrite(std::string_view name, byte_view content, bool syncs = false) const {
        return storage::overwrite_file(fs_, home(), name, content, syncs);
    }

    start_result read_snapshot(snapshot_record& snapshot) const {
        auto record = detail::read_snapshot_record(fs_, home());
        if (!record) return unreadable(snapshot_file_name, record.error());
        snapshot = std::move(*record);
        return {};
    }

protected:
    /// `path` and `option` name the state directory in refusals.
    identity_store(FileSystem& fs, std::string path, start_option option)
        : fs_(fs), path_(std::move(path)), option_(option) {}

    directory& home() const noexcept { return *home_; }

    /// Reads the identity, or makes a new one. Refuses the state of another node.
    start_result identify(const state_request& request) {
        auto stored = home_ ? read_identity(fs_, home()) : make_error_code(errc::not_found);
        is_new_ = !stored;
        if (stored) {
            if (auto why = take_identity(std::move(*stored), request.id); why.code) return why;
            const auto origin = detail::find_origin(fs_, home(), identity_);
            if (!origin) return unreadable(identity_file_name, origin.error());
            is_copy_ = *origin == detail::file_origin::copy;
            return {};
        }
        if (stored.error() != errc::not_found) return unreadable(identity_file_name, stored.error());
        const error_code no_journal = why_missing(journal_file_name);
        if (detail::is_transient(no_journal)) return unreadable(journal_file_name, no_journal);
        // The identity file is created before a folder's journal. So if a journal exists, the identity file was lost.
        if (!no_journal)
            return detail::unreadable_state(
                errc::corrupt, path_ + "/identity is missing, but the state directory contains a node's journal",
                option_);
        // The enrolment has just read or written this state. Without a key, the path now leads somewhere else.
        const error_code no_key = request.enrolled ? why_missing(key_file_name) : error_code();
        if (detail::is_transient(no_key)) return unreadable(key_file_name, no_key);
        if (no_key) return refused(errc::not_found, " vanished during the start: is its disk mounted?");
        identity_ = {};
        identity_.node = request.id;
        identity_.disk = request.fresh;
        identity_.configured = request.enrolled;
        return {};
    }
    start_result take_identity(node_identity stored, node_id self) {
        if (stored.node != self)
            return refused(errc::wrong_node, " belongs to " + node_text(stored.node) + ", not to " + node_text(self));
        identity_ = std::move(stored);
        return {};
    }

    /// Reads key, members and verdict, and makes the member's checks.
    start_result check(const state_request& request) {
        if (identity_.configured && home_)
            if (auto why = read_member_files(fs_, home(), path_, files_); why.code) return why;
        if (identity_.founding) {
            const auto verdict = read_verdict(fs_, home());
            if (verdict) outvoted_ = *verdict;
            else if (verdict.error() != errc::not_found) return unreadable(verdict_file_name, verdict.error());
        }
        // A raised log format alone does not free the options from naming all founders.
        node_identity checked = identity_;
        if (files_.members ? only_raises_format(files_.members->value)
                           : identity_.has_budget && !files_.is_keyed() && is_founder())
            checked.configured = false;
        return request.check(checked);
    }

    /// Call before adopt_copy(). The option state_moved acts only if the last start did not have it. One that stays in
    /// a service file would otherwise let every later backup vote.
    start_result find_moved() {
        const error_code missing = why_missing(moved_file_name);
        if (missing && missing != errc::not_found) return unreadable(moved_file_name, missing);
        was_moved_ = !missing;
        return {};
    }
    /// `moved` is the option state_moved. Unless the result is `none`, the caller must call store_identity().
    copied_state adopt_copy(bool moved, disk_id fresh) {
        is_option_spent_ = moved && was_moved_;
        return adopt_copied_state(identity_, {.is_copy = is_copy_, .moved = moved && !was_moved_, .files = files_},
                                  fresh);
    }
    /// The warning about the result of adopt_copy(). `option` names state_moved.
    report describe_copy(copied_state what, const std::string& option) const {
        report told = copied_state_report(what, path_, identity_.node, option, files_);
        if (is_option_spent_ && told.kind == report_kind::lost_vote)
            told.text += ", after a start without it: it has not acted now, because the last start had it too";
        return told;
    }
    /// Call once the identity is stored, so that a crash does not use the option up.
    start_result note_moved(bool moved) const {
        if (moved == was_moved_) return {};
        const auto create = [this] { return storage::replace_file_durably(fs_, home(), moved_file_name, {}); };
        result<> noted = moved ? drawing(create) : fs_.remove_file(home(), moved_file_name);
        if (noted && !moved) noted = fs_.sync_directory(home());
        return noted ? start_result{} : refused(noted.error(), "/moved: " + noted.error().message());
    }
    /// Call once the identity has its final cluster id.
    start_result recall() {
        if (!identity_.founding) return {};
        auto note = read_log_note(fs_, home(), identity_.founding->cluster);
        if (!note) return unreadable(applied_file_name, note.error());
        noted_ = std::move(*note);
        return {};
    }
    start_result store_identity() const {
        const result<> written = write(identity_);
        return written ? start_result{} : refused(written.error(), "/identity: " + written.error().message());
    }

    /// For writes without which the node can neither start nor cut its log: on a full disk, they draw on the reserve.
    template <class Write>
    result<> drawing(Write write_file) const {
        return storage::write_drawing(write_file, [this] { return storage::draw_on_reserve(fs_, home()); });
    }

    FileSystem& fs_;
    directory* home_ = nullptr;  ///< the derived class owns it; null while the directory does not exist
    node_identity identity_;
    member_files files_;
    bool is_new_ = false;
    bool is_copy_ = false;  ///< such as a restored backup

private:
    bool is_founder() const { return identity_.founding && identity_.founding->ids().contains(identity_.node); }
    error_code why_missing(std::string_view name) const {
        return home_ ? fs_.status_at(home(), name).error() : make_error_code(errc::not_found);
    }
    start_result refused(const error_code& why, const std::string& text) const { return {why, path_ + text, option_}; }
    start_result unreadable(std::string_view name, const error_code& why) const {
        return detail::unreadable_state(why, path_ + "/" + std::string(name) + ": " + why.message(), option_);
    }

    std::string path_;
    start_option option_;
    std::optional<digest_report> outvoted_;
    log_note noted_;
    bool was_moved_ = false;        ///< the last start had the option state_moved
    bool is_option_spent_ = false;  ///< this one has it again
};

/// The result of opening a `State`, which is an identity_store. After a failure, the other members mean nothing.
template <class State>
struct opened_state {
    start_result failure;
    std::shared_ptr<State> state{};
    report copied{report::level::warning, {}};  ///< has a text if a copied or restored directory was detected
    snapshot_record snapshot{};                 ///< the log continues from it; at position 0 if there is none

    /// Calls State::write(), and keeps the directory locked.
    auto writer() const {
        return [to = state](const auto& record) { return to->write(record); };
    }

    member_start start() const {
        member_start with;
        with.identity = state->identity();
        with.files = state->files();
        with.write_identity = writer();
        with.write_members = writer();
        with.write_key = writer();
        with.verdict = {state->outvoted(), writer()};
        with.copy_reported = !copied.text.empty();
        with.noted = state->noted();
        with.note.write = [to = state](const log_note& note, bool syncs) {
            return to->overwrite(applied_file_name, encode_log_note(note), syncs);
        };
        with.evidence = detail::evidence_of(snapshot, with.noted);
        with.snapshot = snapshot.at;
        with.configuration = snapshot.configuration;
        return with;
    }
};

}  // namespace lockstep
