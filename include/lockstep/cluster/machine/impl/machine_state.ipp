#pragma once

#include <lockstep/cluster/machine/machine_state.hpp>

#include <lockstep/base/checksum.hpp>
#include <lockstep/cluster/machine/archives.hpp>
#include <lockstep/cluster/machine/command_format.hpp>
#include <lockstep/cluster/machine/snapshot_extras.hpp>
#include <lockstep/cluster/member/newer_format.hpp>
#include <lockstep/cluster/member/start/new_cluster.hpp>

#include <cereal/types/map.hpp>

#include <algorithm>
#include <exception>
#include <memory>
#include <utility>

namespace lockstep {

LOCKSTEP_DECL storage_error run_guarded(const unique_function<void()>& job) {
    try {
        job();
        return {};
    } catch (const broken_pipe& broken) {
        return {broken.why, broken.why.message()};
    } catch (const std::exception& e) {
        return {errc::machine_failed, e.what()};
    } catch (...) {
        return {errc::machine_failed, "an exception of an unknown type"};
    }
}

LOCKSTEP_DECL storage_error machine_state::create() {
    return run_guarded([this] {
        machine_ = kind_.make();
        timers_.due = machine_->next_due();
    });
}

LOCKSTEP_DECL void machine_state::found(const std::set<node_id>& founders) {
    if (at_.index != log_index{}) return;
    tables_.nodes = session_table(founders);
    tables_.versions.set_members(founders);
}

// --- snapshots -------------------------------------------------------------------------------------------------------

/// During an upgrade, members that still have the old version must be able to install the snapshot.
LOCKSTEP_DECL std::uint32_t machine_state::saved_version() const {
    return std::min(kind_.version, tables_.versions.oldest_in_use());
}

LOCKSTEP_LAZY_DECL unique_function<void(byte_sink&)> machine_state::freeze_head() const {
    const std::uint32_t version = saved_version();
    tables copy = tables_;
    if (kind_.older_answer) copy.clients.lower_answers(version, kind_.older_answer);
    return [kept = std::move(copy), marks = encode_marks(), version](byte_sink& to) {
        archives::writer ar(to, version);
        ar(marks.empty() ? unmarked_snapshot_format : marked_snapshot_format, version, kept);
        if (!marks.empty()) ar(marks);
    };
}

LOCKSTEP_LAZY_DECL std::uint32_t machine_state::load_head(log_position at, byte_source& from) {
    at_ = at;
    window_begin_ = at.index;
    if (at.index.value % digest_interval_ != 0) answers_.reset();
    archives::reader ar(from, 0);
    std::uint8_t format = 0;
    ar(format);
    if (format == checkpoint_format) throw unfitting_bytes("it is of a machine on disk, not of one in memory");
    std::uint32_t version = 0;
    ar(version);
    if (format > marked_snapshot_format || version > kind_.version) throw broken_pipe{errc::newer_format};
    ar(tables_);
    if (format != unmarked_snapshot_format) {
        shared_bytes marks;
        ar(marks);
        load_marks(marks, version);
    }
    return version;
}

LOCKSTEP_LAZY_DECL frozen_state machine_state::freeze() const {
    frozen_state frozen{at_, {}};
    frozen.failure = run_guarded([&] {
        frozen.write = [head = freeze_head(), version = saved_version(), machine = machine_->freeze()](byte_sink& to) {
            head(to);
            machine(to, version);
        };
    });
    return frozen;
}

LOCKSTEP_LAZY_DECL storage_error machine_state::load(log_position at, byte_source& from) {
    loaded_ = at.index;
    return run_guarded([&] {
        const std::uint32_t version = load_head(at, from);
        loaded_bytes_ = from.left();
        machine_ = kind_.make();
        const detail::feed_notes::scope noting(feeds_);
        machine_->load(from, version);
        timers_.due = machine_->next_due();
    });
}

/// Empty before the first mark.
LOCKSTEP_DECL shared_bytes machine_state::encode_marks() const {
    if (!shapes_) return {};
    byte_buffer bytes;
    append_le(bytes, answers_ ? kind_.version : std::uint32_t{0});
    append_le(bytes, answers_.value_or(0));
    timers_.time.append_to(bytes);
    shapes_->append_to(bytes);
    const machine_layouts& layouts = layouts_of(saved_version());
    const snapshot_extras extras{feeds_.replaced_counts, layouts.state,
                                 tables_.clients.size() == 0 ? type_layout() : layouts.answer,
                                 tables_.clients.prints()};
    shape_table::append_extra_row(bytes, extras.encode());
    return shared_bytes(std::move(bytes));
}

LOCKSTEP_DECL void machine_state::load_marks(const shared_bytes& bytes, std::uint32_t version) {
    byte_reader from(bytes.view());
    const auto hashed_by = from.number<std::uint32_t>();
    answers_ = from.number<std::uint64_t>();
    if (hashed_by == 0 || (hashed_by != kind_.version && !is_window_empty())) answers_.reset();
    timers_.time = logged_time::read(from);
    shape_table shapes = shape_table::read(from);
    snapshot_extras extras = snapshot_extras::decode(shapes.take_extra_row());
    set_shapes(std::move(shapes));
    if (from.failed()) throw broken_pipe{errc::corrupt};
    feeds_.replaced_counts = std::move(extras.replaced_counts);
    tables_.clients.set_prints(extras.request_prints);
    has_unhashed_ = !is_window_empty();

    const machine_layouts& own = layouts_of(version);
    std::string retyped = retyped_text("state", version, extras.state, own.state);
    if (retyped.empty()) retyped = retyped_text("answer", version, extras.answer, own.answer);
    if (!retyped.empty()) throw unfitting_bytes(retyped + retyped_advice);
}

// --- outcomes --------------------------------------------------------------------------------------------------------

LOCKSTEP_DECL const machine_layouts& machine_state::layouts_of(std::uint32_t version) const {
    if (const auto known = layouts_->find(version); known != layouts_->end()) return known->second;
    layouts_by_version more = *layouts_;
    more[version] = kind_.layouts ? kind_.layouts(version) : machine_layouts{};
    more[version].is_newest = version == kind_.version;
    layouts_ = std::make_shared<const layouts_by_version>(std::move(more));
    return layouts_->at(version);
}

LOCKSTEP_DECL bool machine_state::has_print() const noexcept {
    return machine_ && !has_failed_ && kind_.version >= version_reached() && (kind_.make || kind_.has_digest);
}

LOCKSTEP_DECL std::optional<user_digest> machine_state::digest() const {
    return kind_.has_digest ? std::optional(user_digest{kind_.version, machine_->digest()}) : std::nullopt;
}

LOCKSTEP_DECL std::optional<state_print> machine_state::print(std::uint64_t bytes_max) const {
    if (!has_print()) return std::nullopt;
    try {
        state_print made;
        if (kind_.make) {
            state_hasher hasher;
            byte_sink to(hasher, bytes_max);
            machine_->save(to, version_reached());
            made.hash = hasher.finish();
        }
        made.digest = digest();
        return made;
    } catch (...) {
        return std::nullopt;  // a snapshot or a digest will report the user's exception
    }
}

LOCKSTEP_DECL frozen_print machine_state::freeze_print() const {
    if (!has_print()) return {};
    try {
        return [copy = machine_->freeze(), of_user = digest(), version = version_reached()](
                   const stop_flag& stop, std::uint64_t& bytes) -> std::optional<state_print> {
            if (!copy) return state_print{.digest = of_user};
            state_hasher hasher;
            byte_sink to(hasher, std::numeric_limits<std::uint64_t>::max());
            to.stop_at(stop);
            if (run_guarded([&] { copy(to, version); }).code) return std::nullopt;
            bytes = to.size();
            return state_print{hasher.finish(), of_user};
        };
    } catch (...) {
        return {};
    }
}

LOCKSTEP_DECL entry_outcome machine_state::outcome_of_answer() const {
    const auto outcome_of = [](byte_view answer) {
        return std::max(entry_outcome::first_answer, entry_outcome{static_cast<std::uint32_t>(checksum(answer))});
    };
    if (kind_.version == version_reached()) return outcome_of(answer_.held());
    entry_outcome older = entry_outcome::unknown;
    if (kind_.version > version_reached() && kind_.answer_in)
        run_guarded([&] {
            const shared_bytes own = shared_bytes::copy_of(answer_.held());
            older = outcome_of(kind_.answer_in(own, kind_.version, version_reached()).view());
        });
    return older;
}

/// A client that repeats a command may write its unordered containers in another order.
LOCKSTEP_DECL request_print machine_state::print_of(const machine_command& command) const {
    if (!kind_.rewrite_command) return {command.version, static_cast<std::uint32_t>(checksum(command.bytes.view()))};
    state_hasher hasher;
    byte_sink to(hasher, std::numeric_limits<std::uint64_t>::max());
    if (run_guarded([&] { kind_.rewrite_command(command.bytes, command.version, to); }).code) return {};
    const state_hash hash = hasher.finish();
    return {command.version, static_cast<std::uint32_t>(hash.values ^ hash.order)};
}

/// Call while an entry is applied.
LOCKSTEP_DECL void machine_state::note_change(entry_outcome outcome) {
    outcome_ = outcome;
    changed_at_ = at_.index + 1;
    has_unhashed_ = true;
}

// --- a machine on disk -----------------------------------------------------------------------------------------------

LOCKSTEP_LAZY_DECL storage_error machine_state::open(const std::string& directory, std::shared_ptr<const void> lease) {
    directory_ = directory;
    lease_ = std::move(lease);
    storage_error failure = run_guarded([&] {
        machine_ = kind_.open(directory);
        timers_.due = machine_->next_due();
        const shared_bytes bytes = machine_->bookmark();
        if (bytes.empty()) return;
        bookmark found;
        const auto head = decode_bookmark(bytes.view(), found);
        if (head.error() == errc::newer_format) throw broken_pipe{head.error()};
        if (!head) throw unfitting_bytes("bookmark() returns other bytes than commit() has got");
        byte_source from(*head);
        load_head(found.at, from);
        origin_ = found.origin;
        loaded_ = found.loaded;
        configuration_ = std::move(found.configuration);
    });
    saved_ = at_.index;
    return failure;
}

LOCKSTEP_DECL void machine_state::close(unique_function<std::string()> move_files) {
    machine_.reset();
    loaded_ = at_.index;
    move_files_ = std::move(move_files);
}

LOCKSTEP_DECL storage_error machine_state::reopen() {
    if (!move_files_) return {};
    return run_guarded([this] {
        directory_ = std::exchange(move_files_, {})();
        machine_ = kind_.open(directory_);
    });
}

LOCKSTEP_LAZY_DECL storage_error machine_state::commit(bool durable) {
    storage_error failure = run_guarded([&] {
        byte_sink head;
        freeze_head()(head);
        machine_->commit(encode_bookmark(stored(), head.held()), durable);
    });
    has_failed_ = failure.code.failed();
    if (durable) saved_ = at_.index;
    return failure;
}

LOCKSTEP_DECL checkpoint_rest machine_state::checkpoint(const std::string& directory) const {
    struct copying {  // destroyed from the last field to the first
        std::shared_ptr<const void> lease;
        std::shared_ptr<const any_machine> machine;
        checkpoint_rest rest;
    };
    copying c{lease_, machine_, machine_->checkpoint(directory)};
    if (!c.rest) return {};
    return [kept = std::move(c)](const stop_flag& stop) { kept.rest(stop); };
}

// --- log entries -----------------------------------------------------------------------------------------------------

LOCKSTEP_DECL applied_batch machine_state::apply(std::vector<raft::entry> entries, node_id self,
                                                 const stop_flag& stop) {
    applied_batch out;
    std::erase_if(entries, [this](const raft::entry& e) { return e.index + unlisted_ <= at_.index; });
    out.own.reserve(entries.size());
    out.outcomes.reserve(entries.size());
    std::size_t count = 0;
    for (; count < entries.size() && unlisted_ != 0; ++count, --unlisted_)
        if (replayed_[replayed_.size() - unlisted_]) ++commands_;
    result<> read;
    out.failure = run_guarded([&] {
        const detail::feed_notes::scope noting(feeds_);
        for (; count < entries.size() && !stop.load(std::memory_order_relaxed); ++count) {
            read = apply_entry(entries[count], self, out);
            if (!read) return;
            out.outcomes.push_back(outcome_);
        }
        if (kind_.version >= version_reached()) layouts_of(version_reached());
        if (kind_.has_time) timers_.due = machine_->next_due();
    });
    if (!read) out.failure = {read.error(), unreadable_entry_text(at_.index + 1, read.error())};
    else if (out.failure.code)
        out.failure.detail = "the machine failed at entry " + std::to_string(at_.index.value + 1) +
                             " of the Raft log, this node stops (" + out.failure.detail + ")";
    has_failed_ = out.failure.code.failed();
    entries.resize(count);
    out.ends_at_state_mark = !has_failed_ && !out.outcomes.empty() && is_state_mark(entries.back());
    out.entries = std::move(entries);
    out.version_reached = version_reached();
    out.marks = marks();
    out.commands = std::exchange(commands_, 0);
    out.pushed_feeds = std::exchange(feeds_.pushed, {});
    return out;
}

LOCKSTEP_DECL result<> machine_state::replay(const raft::entry& e) {
    const detail::feed_notes::scope noting(feeds_);
    applied_batch unused;
    LOCKSTEP_TRY(apply_entry(e, no_node, unused));
    if (kind_.has_time) timers_.due = machine_->next_due();
    replayed_.push_back(std::exchange(commands_, 0) != 0);
    ++unlisted_;
    feeds_.pushed.clear();
    return {};
}

/// Skipping a malformed command is safe, because every node skips it. Newer programs would apply one of a newer format.
LOCKSTEP_DECL result<> machine_state::apply_entry(const raft::entry& e, node_id self, applied_batch& out) {
    LOCKSTEP_ASSERT(e.index == at_.index + 1);
    const detail::cursor_floor cursors(first_cursor_in(e.term), detail::cursor_floor::use::applying);
    outcome_ = entry_outcome::nothing;
    command_version_ = 0;
    const std::uint32_t version_before = version_reached();
    if (e.kind == raft::entry_kind::configuration) LOCKSTEP_TRY(apply_configuration(e));
    const bool has_mark = e.kind == raft::entry_kind::command && is_mark(e.data.view());
    if (has_mark) {
        apply_mark(decode_mark(e.data.view()).value_or(log_mark{}));
        if (is_state_mark(e)) has_unhashed_ = false;
    } else if (e.kind == raft::entry_kind::command && is_time_entry(e.data.view())) {
        LOCKSTEP_TRY(apply_time(e));
    } else if (e.kind == raft::entry_kind::command) {
        auto command = decode_numbered(e.data, machine_commands_version);
        if (command.error() == errc::newer_format) return command.error();
        if (command) {
            const bool is_own = command->origin == self;
            own_command c{.command = std::move(*command), .session = {}, .answer = {.index = e.index}};
            LOCKSTEP_TRY(apply_numbered(c, e.term, is_own));
            if (is_own) {
                c.session = tables_.nodes.session_of(self);
                out.own.push_back(std::move(c));
            }
        }
    }
    if (has_mark || e.index.value % digest_interval_ == 0) end_window(out);
    if (version_reached() != version_before) version_reached_at_ = e.index;
    at_ = {e.index, e.term};
    return {};
}

LOCKSTEP_DECL result<> machine_state::apply_configuration(const raft::entry& e) {
    const auto members = raft::decode_configuration(e.data.view());
    if (!members) return members.error();
    tables_.nodes.set_members(*members);
    std::set<node_id> ids;
    for (const auto& [id, record] : members->members) ids.insert(id);
    tables_.versions.set_members(ids);
    if (shapes_) apply_mark({});
    if (kind_.open) configuration_ = {e.index, *members};
    return {};
}

/// Also gives the table the present members.
LOCKSTEP_DECL void machine_state::apply_mark(const log_mark& mark) {
    shape_table shapes = shapes_ ? *shapes_ : shape_table();
    shapes.set_members(tables_.versions.members());
    shapes.take(mark);
    set_shapes(std::move(shapes));
}

/// A machine without time would miss the timers that fire on other nodes, unless a later version has given them up.
LOCKSTEP_DECL result<> machine_state::apply_time(const raft::entry& e) {
    const auto told = decode_time_entry(e.data.view());
    if (!told) return {};
    if (!kind_.has_time && kind_.version <= told->version) return make_error_code(errc::newer_format);
    timers_.time.take(e.term, *told);
    const apply_context at{e.index, timers_.time.now};
    const auto is_due = [&] { return machine_->next_due().value_or(cluster_time::max()) <= at.now; };
    timers_.is_overdue = false;
    if (!is_due()) return {};
    machine_->on_time(at);
    note_change(entry_outcome::timer);
    timers_.is_overdue = is_due();
    if (answers_) answers_ = checksum({}, *answers_ + e.index.value);
    if (trial_.is_running()) trial_.on_time(at);
    return {};
}

LOCKSTEP_DECL void machine_state::set_shapes(shape_table shapes) {
    shapes_ = std::make_shared<const shape_table>(std::move(shapes));
    answer_.set_unifies_nans(true);
}

LOCKSTEP_DECL result<> machine_state::apply_numbered(own_command& c, term of_entry, bool is_own) {
    using what = machine_command::what;
    const numbered_command& numbered = c.command;
    const bool is_of_replicated = numbered.version < machine_commands_version;
    if (is_of_replicated && !kind_.takes_bytes) return make_error_code(errc::unsupported);
    c.what = tables_.nodes.take(c.answer.index, numbered);
    if (c.what == session_table::outcome::opened)
        tables_.versions.told(numbered.origin, decode_opening(numbered.payload));
    const bool is_withdrawn = !is_of_replicated && numbered.payload.empty();
    if (c.what != session_table::outcome::next || is_withdrawn) return {};

    const result<machine_command> command =
        is_of_replicated ? machine_command{.bytes = numbered.payload} : decode_machine_command(numbered.payload);
    if (command.error() == errc::newer_format || (command && command->version > kind_.version))
        return make_error_code(errc::newer_format);
    if (!command) c.error = command.error();
    else if (command->kind == what::open_session) tables_.clients.open(c.answer.index, command->sessions_max);
    else if (command->kind == what::request) apply_request(*command, c);
    else if (command->kind == what::in_term && command->term != of_entry) c.error = errc::not_leader;
    else run_machine(*command, c.answer, is_own);
    return {};
}

LOCKSTEP_DECL void machine_state::apply_request(const machine_command& command, own_command& c) {
    client_table& clients = tables_.clients;
    switch (clients.take(c.answer.index, command.request)) {
        case client_table::standing::next:
            run_machine(command, c.answer, /*is_wanted=*/true);
            return clients.answered(command.request, print_of(command), c.answer);
        case client_table::standing::repeated:
            if (clients.last_print(command.request.client).contradicts(print_of(command))) {
                c.error = errc::invalid_argument;
                return;
            }
            c.answer = clients.last_answer(command.request.client);
            // It came with the snapshot of an upgraded node. Any other error would deny that the command was applied.
            if (c.answer.version > kind_.version) c.error = errc::outcome_unknown;
            return;
        case client_table::standing::stale: c.error = errc::stale_request; return;
        case client_table::standing::unknown: c.error = errc::session_expired; return;
    }
}

LOCKSTEP_DECL void machine_state::run_machine(const machine_command& command, machine_answer& answer, bool is_wanted) {
    answer_.held().clear();
    const apply_context at{answer.index, timers_.time.now};
    command_version_ = command.version;
    layouts_of(command.version);
    if (kind_.version >= version_reached()) layouts_of(version_reached());
    machine_->apply(at, command.bytes, command.version, answer_);
    note_change(outcome_of_answer());
    ++commands_;
    if (answers_) answers_ = checksum(answer_.held(), *answers_ + answer.index.value);
    if (trial_.is_running()) trial_.apply(at, command, answer_.held());
    if (!is_wanted) return;
    const byte_view bytes(answer_.held());
    const bool is_kept = command.kind == machine_command::what::request;
    answer.bytes = is_kept ? shared_bytes::copy_of(bytes) : passing_answers_.copy_of(bytes);
    answer.version = kind_.version;
}

/// Machines of different versions may encode answers differently. So only those of the reached version report.
LOCKSTEP_DECL void machine_state::end_window(applied_batch& out) {
    const log_index index = at_.index + 1;
    const trial_result trial = trial_.end_window(*machine_);
    if (answers_ && kind_.version == version_reached()) {
        const std::uint64_t digest = tables_.nodes.digest(*answers_ ^ machine_->digest());
        if (shapes_) out.windows.push_back({{index, digest, loaded_}, trial});
        else out.digests.push_back({index, digest});
    }
    window_begin_ = index;
    answers_ = 0;
}

}  // namespace lockstep
