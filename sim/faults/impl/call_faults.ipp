#pragma once

#include <sim/faults/call_faults.hpp>
#include <sim/trace/recorder.hpp>

#include <algorithm>
#include <array>
#include <chrono>

namespace lockstep::sim {
namespace detail {

inline bool is_lookup(const pending_call& call) {
    return call.kind == fs_call::open_file ? !call.may_create : !changes(call.kind);
}
inline bool opens(fs_call c) {
    return c == fs_call::open_file || c == fs_call::open_directory || c == fs_call::open_directory_at;
}

inline bool may_need_room(const pending_call& call, const sim_disk& disk) {
    if (is_write(call.kind))
        return call.bytes.empty() || call.offset + call.bytes.size() > disk.inode_of(call.fd)->content.size();
    return call.may_create || call.kind == fs_call::make_directory || call.kind == fs_call::make_symlink ||
           call.kind == fs_call::rename;
}

/// The odds that the first visit of a step fails; 0: never.
inline std::uint64_t fails_one_in(failing_calls which, const pending_call& call, const sim_disk& disk) {
    switch (which) {
        case failing_calls::syncs: return is_sync(call.kind) ? 2 : 0;
        case failing_calls::changes: return is_sync(call.kind) || is_lookup(call) ? 0 : 3;
        case failing_calls::allocations: return may_need_room(call, disk) ? 2 : 0;
        case failing_calls::lookups: return is_lookup(call) || opens(call.kind) ? 8 : 0;
        default: return 0;  // see call_faults::fails_on_loop() and call_faults::fails_again()
    }
}

inline error_code error_of(failing_calls which, fs_call c) {
    if (which == failing_calls::lookups) return opens(c) ? make_error_code(errc::too_many_open_files) : no_memory();
    if (which == failing_calls::log_reads) return no_memory();
    if (which == failing_calls::all_opens) return errc::too_many_open_files;
    return which == failing_calls::allocations ? errc::no_space : errc::io_error;
}

/// In the order of call_error_names.
inline std::array<error_code, std::size(call_error_names)> call_errors() {
    return {errc::io_error, errc::no_space, errc::too_many_open_files, no_memory()};
}

inline std::string path_of(const pending_call& call, const sim_disk& disk) {
    std::string path = disk.path_of(call.fd);
    if (!call.name.empty() && !call.name.starts_with('/')) path += '/';
    return path.append(call.name);
}

/// The class of the call's file, as one word of a scenario.
inline std::string file_word_of(const pending_call& call, machine& m) {
    std::string word = class_of_file(path_of(call, m.disk()), m.options().state);
    if (word.empty()) return std::string(users_files);
    std::ranges::replace_if(word, [](unsigned char c) { return c <= ' ' || c > '~' || c == '#'; }, '_');
    return word;
}

/// Such a write prepares or erases a range.
inline bool writes_zeros(const pending_call& call) {
    return !call.bytes.empty() && std::ranges::all_of(call.bytes, [](std::byte b) { return b == std::byte{0}; });
}

/// Whether nearly every run uses files of this class. No single run can tell that from its own counts.
inline bool is_everyday(std::string_view file) {
    constexpr std::string_view endings[] = {"/.lockstep",    "/state",    "/host",         "/groups/", "/marker",
                                            "/identity.new", "/boot.new", "/snapshot.new", "/staging", "/new--",
                                            "/new-large--",  "/synced",   "/wal-.log",     "/chunks",  "/pack-",
                                            ".index",        "/history",  "/history/"};
    if (file.contains("/store/")) return false;  // a machine on disk may use any name
    return file.empty() || std::ranges::any_of(endings, [file](std::string_view end) { return file.ends_with(end); });
}

}  // namespace detail

LOCKSTEP_DECL std::string class_of_file(std::string_view path, std::string_view state) {
    if (!path.starts_with(state) && !path.contains("/.lockstep")) return {};
    std::string words;
    while (!path.empty() && !words.ends_with("aside")) {  // users' names follow that word
        const std::string_view word = path.substr(0, path.find_first_of("/.-", 1));
        words += word.find_first_of("0123456789") == word.npos ? word : word.substr(0, 1);
        path.remove_prefix(word.size());
    }
    return words;
}

LOCKSTEP_DECL void call_faults::watch(machine& m, time_point end) {
    end_ = end;
    targets_.try_emplace(m.id());
    m.set_call_faults(
        [this, &m](const pending_call& call) { return world_.now() < end_ ? before(m, call) : error_code(); });
}

LOCKSTEP_DECL void call_faults::begin(const fault& f, node_id node) {
    target& t = targets_.at(node);
    time_point& until =
        f.kind == fault_kind::fail_calls ? t.fails_until[static_cast<failing_calls>(f.by)] : t.crashes_until;
    until = std::max(until, world_.now() + f.lasts);
}

LOCKSTEP_DECL void call_faults::note_armed_crash(machine& m, crash_kind how, const pending_call& call) {
    if (!struck_.is_on()) return;
    struck_.counts(m.id(), {call.kind, detail::file_word_of(call, m)});
    fault f;
    f.how = how;
    struck_.crashes(m, f, /*is_in_call=*/true);
}

LOCKSTEP_DECL error_code call_faults::before(machine& m, const pending_call& call) {
    has_call_ = has_call_ || !detail::is_lookup(call);
    const std::optional<fault> due = count_call(m, call);
    if (!due) return draw_fault(m, call);
    if (due->kind == fault_kind::fail_calls) return fail_as(m, call, *due);
    fault at_once = *due;
    at_once.at = world_.now().time_since_epoch();
    at_once.call = 0;
    at_once.step.reset();
    crash_as(m, at_once, /*is_in_call=*/true);
    return {};
}

/// Returns the fault that has waited for this call. Finding the class of a file is slow, and most calls need none.
LOCKSTEP_DECL std::optional<fault> call_faults::count_call(machine& m, const pending_call& call) {
    std::string word;
    const auto file = [&]() -> const std::string& {
        if (word.empty()) word = detail::file_word_of(call, m);
        return word;
    };
    if (struck_.is_on()) struck_.counts(m.id(), {call.kind, file()});
    return awaited_.count(world_.now(), spacing_.allows_fault(m), [&](const fault& f) {
        return f.step->call == call.kind && f.who.ids.contains(m.id()) && f.step->file == file();
    });
}

LOCKSTEP_DECL error_code call_faults::draw_fault(machine& m, const pending_call& call) {
    constexpr std::uint64_t crash_one_in = 16, cue_one_in = 4, start_rarity = 8, everyday_rarity = 5;
    constexpr duration start_time = std::chrono::milliseconds(20);
    if (const auto like = fails_in_history(m, call)) return fail(m, call, *like);
    if (!spacing_.allows_fault(m)) return {};
    target& t = targets_.at(m.id());
    if (t.unsynced != 0 && is_sync(call.kind) &&
        (call.kind == fs_call::sync_volume || m.disk().inode_of(call.fd)->serial == t.unsynced)) {
        crash(m, crash_kind::power, /*is_in_call=*/true);
        return {};
    }
    if (fails_on_loop(m, call)) return fail(m, call, failing_calls::lookups);
    if (const auto like = fails_again(m, call)) return fail(m, call, *like);
    const bool is_lookup = detail::is_lookup(call);
    if (is_lookup && !t.fails_until.contains(failing_calls::lookups)) return {};  // saves most of the time
    const auto [step, is_everyday] = note_step(m, call);
    if (!is_lookup && cues_.chooses(step, cue_one_in)) has_rare_call_ = true;
    // Most failures cause a start, whose steps would otherwise get half of all hits.
    const bool is_starting = log_.troubles(m.id(), world_.now() - start_time, {fault_kind::crash});
    const auto fails = std::ranges::find_if(t.fails_until, [&](const auto& f) {
        return world_.now() < f.second && detail::fails_one_in(f.first, call, m.disk()) != 0;
    });
    const std::uint64_t odds = fails == t.fails_until.end() ? 0 : detail::fails_one_in(fails->first, call, m.disk());
    // With many failures, a run would never get to its rare steps.
    const std::uint64_t rarity = (is_starting ? start_rarity : 1) * (is_everyday ? everyday_rarity : 1);
    // Spaced faults also leave the calls alone that handle a failure.
    const bool may_fail = !spacing_.spaces(m) || m.counts().last_failed_call != world_.now();
    if (may_fail && steps_.chooses_early(step_of({step, is_starting}), rarity * odds))
        return fail(m, call, fails->first);
    if (steps_.chooses(step, !is_lookup && world_.now() < t.crashes_until ? crash_one_in : 0)) {
        ++crashes_;
        const crash_kind how = random_.one_in(2) ? crash_kind::power : crash_kind::process;
        crash(m, how, /*is_in_call=*/true);
        if (how == crash_kind::process) plan_crash(m, call);
    }
    return {};
}

/// The directory recovers without the history, so these calls also fail during a start in a run with spaced faults.
LOCKSTEP_DECL std::optional<failing_calls> call_faults::fails_in_history(machine& m, const pending_call& call) {
    using enum failing_calls;
    const auto hits = [&, &until = targets_.at(m.id()).fails_until](failing_calls which) {
        return until.contains(which) && world_.now() < until.at(which) &&
               class_of_file(detail::path_of(call, m.disk()), m.options().state).contains("/history/");
    };
    if (is_sync(call.kind) && hits(history_syncs)) return history_syncs;
    if (detail::is_lookup(call) && hits(history_lookups) && random_.one_in(8)) return lookups;
    return std::nullopt;
}

/// These calls are few, and most belong to a start. So they have steps of their own, which each process counts anew.
LOCKSTEP_DECL bool call_faults::fails_on_loop(machine& m, const pending_call& call) {
    const auto& fails_until = targets_.at(m.id()).fails_until;
    const auto until = fails_until.find(failing_calls::lookups_on_loop);
    if (until == fails_until.end() || world_.now() >= until->second || m.system()->runtime.runs_job()) return false;
    const std::uint64_t step = step_of({m.id().value, m.starts(), static_cast<std::uint64_t>(call.kind)});
    return steps_.chooses_early(step, detail::fails_one_in(failing_calls::lookups, call, m.disk()));
}

/// Returns the kind that determines the error.
LOCKSTEP_DECL std::optional<failing_calls> call_faults::fails_again(machine& m, const pending_call& call) {
    using enum failing_calls;
    const auto is_on = [this, &until = targets_.at(m.id()).fails_until](failing_calls which) {
        return until.contains(which) && world_.now() < until.at(which);
    };
    const auto file = [&] { return class_of_file(detail::path_of(call, m.disk()), m.options().state); };
    const auto is_of_log = [&] { return file().ends_with("/wal-.log"); };
    if (is_on(all_opens) && detail::opens(call.kind)) return all_opens;
    if (is_on(zeroings) && detail::writes_zeros(call) && is_of_log() && random_.one_in(2)) return changes;
    const auto is_of_users = [&] { return file().empty() || file().contains("/store/.new/"); };
    if (is_on(users_syncs) && call.kind == fs_call::sync_file && is_of_users() && random_.one_in(4)) return syncs;
    if (is_on(log_reads) && call.kind == fs_call::read && is_of_log() && random_.one_in(4)) return log_reads;
    return std::nullopt;
}

LOCKSTEP_DECL call_faults::call_step call_faults::note_step(machine& m, const pending_call& call) {
    if (event_ != world_.events_executed()) last_change_ = 0;
    event_ = world_.events_executed();
    const std::string file = class_of_file(detail::path_of(call, m.disk()), m.options().state);
    const bool is_zeros = detail::writes_zeros(call), is_everyday = !is_zeros && detail::is_everyday(file);
    const std::uint64_t own = step_of({checksum(as_bytes(file), static_cast<std::uint64_t>(call.kind)), is_zeros});
    const call_step step{step_of({last_change_, own}), is_everyday && (last_change_ == 0 || is_after_everyday_)};
    if (detail::is_lookup(call)) return step;
    last_change_ = own;
    // A rename names only its target, so the call before it tells which file it moves.
    is_after_everyday_ = call.kind == fs_call::rename ? step.is_everyday : is_everyday;
    return step;
}

LOCKSTEP_DECL error_code call_faults::fail(machine& m, const pending_call& call, failing_calls which) {
    const auto errors = detail::call_errors();
    fault f;
    f.kind = fault_kind::fail_calls;
    f.who.ids = {m.id()};
    f.by = std::ranges::find(errors, detail::error_of(which, call.kind)) - errors.begin();
    if (!call.bytes.empty() && random_.one_in(2)) f.written = random_.below(call.bytes.size());
    const error_code error = fail_as(m, call, f);
    // A start would hide a call that is never repeated.
    using enum failing_calls;
    if (which != log_reads && which != all_opens && which != history_syncs) plan_crash(m, call);
    return error;
}

LOCKSTEP_DECL error_code call_faults::fail_as(machine& m, const pending_call& call, const fault& f) {
    ++failures_;
    struck_.strikes_in_step(f);
    last_change_ = mix64(last_change_);  // so the calls that handle the failure are steps of their own
    const error_code error = detail::call_errors()[static_cast<std::size_t>(f.by)];
    log_.add(m.id(), error == errc::no_space ? fault_kind::full : fault_kind::fail_calls, world_.now());
    if (trace_recorder* r = world_.recorder())
        r->record(trace_lane::of(m.id()), traced::report,
                  "the simulator fails " + std::string(to_string(call.kind)) + " of " +
                      detail::path_of(call, m.disk()) + ": " + error.message());
    if (f.written && !call.bytes.empty()) {
        const auto acting = m.disk().act_as(m.starts());
        (void)m.disk().write_at(call.fd, call.offset,
                                call.bytes.first(std::min<std::uint64_t>(*f.written, call.bytes.size() - 1)));
    }
    return error;
}

/// A later sync of a directory makes up for a failed one. So the power fails just before it, at the latest.
LOCKSTEP_DECL void call_faults::plan_crash(machine& m, const pending_call& failed) {
    if (random_.one_in(is_sync(failed.kind) ? 3 : 2)) return;
    const crash_kind how = is_sync(failed.kind) || random_.one_in(2) ? crash_kind::power : crash_kind::process;
    if (failed.kind == fs_call::sync_directory && m.running()) {
        targets_.at(m.id()).unsynced = m.disk().inode_of(failed.fd)->serial;
        if (random_.one_in(2)) return;
    }
    crash_soon(m, how);
}

/// If the node has stopped, its next process may rely on bytes that only the page cache has. So the power waits for it.
LOCKSTEP_DECL void call_faults::crash_soon(machine& m, crash_kind how) {
    const duration delay_max = std::chrono::milliseconds(8 << (2 * random_.below(5)));
    world_.after(draw(random_, {}, delay_max), trace_kind::fault, nullptr, m.id().value, [this, &m, how] {
        if (m.running()) crash(m, how, /*is_in_call=*/false);
        else if (how == crash_kind::power && world_.now() < end_) crash_soon(m, how);
    });
}

LOCKSTEP_DECL void call_faults::crash(machine& m, crash_kind how, bool is_in_call) {
    targets_.at(m.id()).unsynced = 0;
    if (!m.running() || world_.now() >= end_ || !spacing_.allows_fault(m)) return;
    fault f;
    f.keeps_nothing = how == crash_kind::power && random_.one_in(2);
    f.at = world_.now().time_since_epoch();
    f.who.ids = {m.id()};
    f.how = how;
    f.lasts = draw(random_, std::chrono::milliseconds(1), std::chrono::milliseconds(100));
    crash_as(m, f, is_in_call);
}

LOCKSTEP_DECL void call_faults::crash_as(machine& m, const fault& f, bool is_in_call) {
    struck_.crashes(m, f, is_in_call);
    inject_(f);
}

}  // namespace lockstep::sim
