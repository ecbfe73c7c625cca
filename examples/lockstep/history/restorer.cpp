#include "restorer.hpp"

#include "../printable.hpp"

#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/folder/http/history_json.hpp>
#include <lockstep/folder/http/wording/figures.hpp>
#include <lockstep/folder/http/wording/json_fields.hpp>
#include <lockstep/folder/mirror/local/rights_fit.hpp>
#include <lockstep/folder/spares/options.hpp>
#include <lockstep/folder/tree/ignore_rules.hpp>
#include <lockstep/folder/tree/move_order.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <ranges>
#include <set>
#include <vector>

namespace program {
namespace {

constexpr int stopping_signals[] = {SIGINT, SIGTERM, SIGHUP};
volatile std::sig_atomic_t is_interrupted = 0;

/// Leaves a signal ignored if it is, as under `nohup`.
void handle_stopping_signals(void (*handler)(int)) {
    for (const int number : stopping_signals)
        if (std::signal(number, SIG_IGN) != SIG_IGN) std::signal(number, handler);
}

/// Names the members that may still have a refused content.
std::string silence_text(const answer& got) {
    if (!has(got.body, "silent", boost::json::kind::array)) return {};
    std::vector<lockstep::node_id> silent;
    for (const boost::json::value& id : got.body.at("silent").get_array())
        if (id.is_int64()) silent.emplace_back(static_cast<std::uint64_t>(id.get_int64()));
    return ", and " + lockstep::nodes_text(silent) + " did not answer";
}

/// Tells whether the node would send a content, without reading it. Only a GET tells the reason of a refusal.
answer try_content(node_connection& node, const std::string& path, const std::string& at) {
    const std::string target = with_query("/file", {{"path", path}, {"at", at}});
    const answer got = node.head(target);
    return got.status == 410 ? node.open(target) : got;
}

}  // namespace

restorer::restorer(node_connection& node, const history_request& asked, guarded_directory& disk, tree_items current)
    : node_(node), asked_(asked), disk_(disk), current_(std::move(current)), ahead_(node.node()) {
    // Directories must get their modes back. A second signal does not wait for that.
    handle_stopping_signals([](int number) {
        is_interrupted = 1;
        std::signal(number, SIG_DFL);
    });
    for (const int ignored : {SIGPIPE, SIGXFSZ}) std::signal(ignored, SIG_IGN);
}

void restorer::restore(const restore_plan& plan) {
    moved_.expect(plan, current_);
    if (!asked_.at.empty() && asked_.to.empty() && !asked_.is_dry) restore_existing_directories(plan);
    path_set missing;  // paths that could not be made; only the topmost are named
    auto unread = plan.wanted.begin();
    for (const auto& [path, wanted] : plan.wanted) {
        if (!asked_.is_dry && unread != plan.wanted.end() && unread->first == path)
            unread = ahead_.read(unread, plan.wanted.end(), current_);
        if (is_stopped()) return;
        if (directories_.contains(path)) continue;
        if (missing.contains(lockstep::folder::split_last(path).first) || !place(path, wanted)) missing.insert(path);
        else moved_.placed(path, wanted.item);
    }
    if (asked_.deletes) remove_newer(plan, missing);
    open_directories(missing);
}

/// Whatever lets more people in comes last, since a newer file may be a secret. The deepest directories come first.
void restorer::open_directories(const path_set& missing) {
    for (const auto& [path, chosen] : still_closed_ | std::views::reverse) {
        if (is_stopped()) return;
        const auto below = missing.lower_bound(path + '/');
        const auto set = [&](const path_rights& rights) { return disk_.set_directory_rights(path, rights); };
        if (below != missing.end() && below->starts_with(path + '/'))
            fail(path, "its mode is not widened, since not everything in it was restored");
        else if (set_rights(path, chosen, set)) done(action::restore, path);
    }
}

/// Edits may overtake each other, so a directory must be closed again on the other nodes before its files return.
void restorer::restore_existing_directories(const restore_plan& plan) {
    for (const auto& [path, wanted] : plan.wanted) {
        if (is_stopped()) return;
        if (!wanted.item.is_directory() || !directories_.contains(lockstep::folder::split_last(path).first)) continue;
        const auto seen = disk_.look(path);
        if (seen && *seen && (*seen)->type == lockstep::file_type::directory) place(path, wanted);
    }
    const std::string missing = tally_.restored == 0 && still_closed_.empty() ? "" : pass_barrier(node_);
    if (missing.empty()) return;
    complain(missing);
    is_hopeless_ = true;
}

/// A newer file may be all that is left of a content that was not restored, perhaps in another form.
void restorer::remove_newer(const restore_plan& plan, path_set missing) {
    std::vector<std::string> newer;
    for (const auto& [path, item] : current_) {
        if (plan.wanted.contains(path)) continue;
        if (missing.contains(lockstep::folder::split_last(path).first)) missing.insert(path);
        else newer.push_back(path);
    }
    const auto is_awaited = [this](const std::string& path) { return moved_.is_awaited(current_.at(path)); };
    if (!newer.empty() && (has_missed_content_ || std::ranges::any_of(newer, is_awaited))) {
        complain(counted(newer.size(), "newer path stays", "newer paths stay") +
                 " despite --delete, since some files cannot be restored");
        return;
    }
    for (auto at = newer.rbegin(); at != newer.rend() && !is_stopped(); ++at) remove(*at);
}

bool restorer::place(const std::string& path, const wanted_item& wanted) {
    const auto seen = disk_.look(path);
    if (!seen) return check(path, seen.error());
    if (!*seen && current_.contains(path))
        return fail(path, "the cluster has it, but this disk does not: see `lockstep status`");
    if (!*seen) return create(path, wanted, std::nullopt);
    const bool overwrites = !asked_.at.empty() && asked_.to.empty() && !wanted.is_parent;
    return overwrites ? replace(path, wanted, **seen) : leave_in_place(path, wanted, **seen);
}

bool restorer::leave_in_place(const std::string& path, const wanted_item& wanted, const lockstep::file_status& seen) {
    if (wanted.item.is_directory())
        return seen.type == lockstep::file_type::directory ? keep_directory(path, wanted, seen)
                                                           : fail(path, "it is no directory any more, and stays");
    if (!asked_.to.empty()) return disk_.holds(path, seen, wanted.item) || fail(path, "it exists, and stays");
    ++tally_.present;
    return true;
}

bool restorer::replace(const std::string& path, const wanted_item& wanted, const lockstep::file_status& seen) {
    if (wanted.item.is_directory() && seen.type == lockstep::file_type::directory)
        return restore_directory_rights(path, wanted, seen) || keep_directory(path, wanted, seen);
    const auto known = current_.find(path);
    const bool is_known = known != current_.end();
    const bool is_as_wanted = is_known && !wanted.item.is_directory() && metadata_.is_same(known->second, wanted.item);
    if (is_as_wanted && seen.size == wanted.item.size && seen.mtime_ns == wanted.item.mtime_ns) return true;
    if ((is_as_wanted || !is_known) && disk_.holds(path, seen, wanted.item)) return true;
    const auto old = release(path, seen);
    if (!old) return false;
    bool has_entries = false;
    for_each_below(current_, path, [&](const std::string&, const tree_item&) { has_entries = true; });
    if (has_entries && !asked_.deletes)
        return fail(path, "it is a directory with newer files, which stay without --delete");
    return create(path, wanted, old);
}

bool restorer::create(const std::string& path, const wanted_item& wanted, std::optional<old_entry> old) {
    const action what = old ? action::replace : action::restore;
    const bool is_same_entry = old && current_.at(path).type == wanted.item.type;
    const auto chosen = rights_for(path, wanted.item, is_same_entry ? &current_.at(path) : nullptr);
    if (!chosen || (!wanted.item.is_directory() && !fetch(path, wanted, chosen->first.mode))) {
        has_missed_content_ = true;
        return false;
    }
    if (old && (wanted.item.is_directory() || old->seen.type == lockstep::file_type::directory)) {
        const std::uint64_t failed = tally_.failed;
        if (!remove_all(path))
            return !is_stopped() && tally_.failed == failed && fail(path, "it could not be replaced");
        old.reset();
    }
    const bool is_made = set_rights(path, *chosen, [&](const path_rights& rights) {
        return wanted.item.is_directory() ? disk_.make_directory(path, rights) : disk_.install(path, old, rights);
    });
    if (is_made && wanted.item.is_directory()) directories_[path] = {chosen->in_cluster};
    return is_made && done(what, path);
}

bool restorer::restore_directory_rights(const std::string& path, const wanted_item& wanted,
                                        const lockstep::file_status& seen) {
    const auto known = current_.find(path);
    if (known == current_.end() || metadata_.is_same(known->second, wanted.item)) return false;
    tree_item item = wanted.item;
    item.mode |= seen.mode & ~known->second.mode & lockstep::folder::sticky_bit;  // the cluster does not know that one
    const auto chosen = rights_for(path, item, &known->second);
    const auto set = [&](const path_rights& rights) { return disk_.set_directory_rights(path, rights); };
    const std::uint32_t gained = lockstep::folder::detail::wider_for_others(item.mode, known->second.mode);
    if (chosen && gained != 0 && !asked_.is_dry) {
        // Until then, it has only what both modes allow. Under other accounts, those bits would be for other people.
        const bool keeps_accounts = (known->second.metadata->differences(*item.metadata) & ~lockstep::xattrs_part) == 0;
        const std::uint32_t both = item.mode ^ lockstep::folder::detail::wider_for_others(item.mode, seen.mode);
        const std::uint32_t mode = keeps_accounts ? both : both & ~077u;
        if (mode != (seen.mode & 01777) && !check(path, set({mode}))) return false;
        directories_[path] = {chosen->in_cluster};
        still_closed_.emplace(path, *chosen);
        return true;
    }
    if (!chosen || !set_rights(path, *chosen, set)) return false;
    directories_[path] = {chosen->in_cluster};
    return done(action::restore, path);
}

bool restorer::keep_directory(const std::string& path, const wanted_item& wanted, const lockstep::file_status& seen) {
    const path_rights old = metadata_.rights_of(wanted.item);
    path_rights present{seen.mode};
    if (!asked_.to.empty()) {
        present = metadata_.rights_on_disk(lockstep::folder::join(asked_.to, path), 0777).value_or(present);
        directories_[path] = parent_of(path).below(present, old);
        return true;
    }
    // The parents of the named path are not among the current ones.
    const tree_items above = current_.contains(path) ? tree_items() : list_tree(node_, path, "", reach::path).items;
    const tree_items& known = above.empty() ? current_ : above;
    if (known.contains(path)) present = metadata_.rights_of(known.at(path));
    parent_directory& kept = directories_[path] =
        parent_of(path).below({present.mode, present.metadata.only(old.metadata.known())}, old);
    kept.metadata = std::move(present.metadata);
    return true;
}

const parent_directory& restorer::parent_of(const std::string& path) const {
    return directories_.at(std::string(lockstep::folder::split_last(path).first));
}

std::optional<chosen_rights> restorer::rights_for(const std::string& path, const tree_item& item,
                                                  const tree_item* replaced) {
    chosen_rights chosen = metadata_.choose(path, item, parent_of(path), replaced);
    if (chosen.refusal.empty()) return chosen;
    fail(path, chosen.refusal);
    return std::nullopt;
}

bool restorer::set_rights(const std::string& path, const chosen_rights& chosen,
                          const std::function<lockstep::result<>(const path_rights&)>& set) {
    if (asked_.is_dry) return true;
    if (chosen.real && !announce(path, chosen.first, *chosen.real)) return false;
    const lockstep::result<> first = set(chosen.first);
    if (chosen.real && !first) node_.post(with_query("/announce-rights", {{"path", path}}));
    if (first.error() != lockstep::errc::rights_refused || !chosen.fallback) return check(path, first);
    if (!check(path, set(*chosen.fallback))) return false;
    metadata_.note_fallback(path, chosen);
    return true;
}

/// Without this, the node would send the stand-ins, and so take the path from its owner on all nodes.
bool restorer::announce(const std::string& path, const path_rights& on_disk, const path_rights& real) {
    if (++announced_ % (lockstep::sync::rights_announcement::waiting_max / 4) == 0) pass_barrier(node_);
    const auto accounts_of = [](const path_rights& rights) {
        const auto bytes = lockstep::folder::encode_metadata(rights.metadata.only(~lockstep::xattrs_part));
        return std::string(lockstep::as_text(bytes));
    };
    const answer got = node_.post(with_query("/announce-rights", {{"path", path},
                                                                  {"mode", std::to_string(real.mode & 0777)},
                                                                  {"real", accounts_of(real)},
                                                                  {"disk_mode", std::to_string(on_disk.mode & 0777)},
                                                                  {"on_disk", accounts_of(on_disk)}}));
    if (!got.problem.empty()) return fail(path, got.problem);
    if (got.status == 409)
        return fail(path, "its rights differ only for accounts that this machine lacks, and stay: "
                          "restore it on a server that has them");
    return got.status == 200 ||
           fail(path, "the node does not take its real rights: " + unexpected_answer_text({}, got));
}

bool restorer::fetch(const std::string& path, const wanted_item& wanted, std::uint32_t mode) {
    const std::string at = std::to_string(wanted.index);
    lockstep::result<> written;
    tree_item staged = wanted.item;
    staged.mode = mode;
    if (!asked_.is_dry && !check(path, disk_.stage(path, staged))) return false;
    if (const std::string* const bytes = ahead_.find(wanted.item))
        return check(path, disk_.append(*bytes)) && check(path, disk_.seal());
    if (const auto* const file = moved_.find(wanted.item))
        return asked_.is_dry || (check(path, disk_.append_all_of(*file)) && check(path, disk_.seal()));
    const answer got = asked_.is_dry ? try_content(node_, wanted.source, at)
                                     : read_content(node_, wanted.source, at, [&](std::string_view piece) {
                                           if (written) written = disk_.append(piece);
                                       });
    if (got.status == 410) {
        complain(shown_path(path) + ": this node no longer keeps its content of index " + at + silence_text(got));
        ++tally_.gone;
        return false;
    }
    if (got.status == 0) is_hopeless_ = true;
    if (!got.problem.empty()) return fail(path, got.problem);
    if (got.status != 200) return fail(path, unexpected_answer_text({}, got));
    return asked_.is_dry || (check(path, written) && check(path, disk_.seal()));
}

/// Whether a directory holds something that the cluster does not have.
bool restorer::holds_unknown(const std::string& top) {
    const auto seen = disk_.look(top);
    if (!seen || !*seen || (*seen)->type != lockstep::file_type::directory) return false;
    const std::filesystem::path root = node_.node().directory;
    std::error_code error;
    for (std::filesystem::recursive_directory_iterator at(root / top, error), end; !error && at != end;
         at.increment(error))
        if (!current_.contains(at->path().lexically_relative(root).string())) return true;
    return false;
}

bool restorer::remove_all(const std::string& top) {
    if (holds_unknown(top)) return fail(top, "it holds files that are not in the history, and stays");
    std::vector<std::string> paths{top};
    for_each_below(current_, top, [&](const std::string& path, const tree_item&) { paths.push_back(path); });
    bool are_gone = true;
    for (auto at = paths.rbegin(); at != paths.rend(); ++at) are_gone = !is_stopped() && remove(*at) && are_gone;
    return are_gone;
}

bool restorer::remove(const std::string& path) {
    const auto seen = disk_.look(path);
    if (!seen) return check(path, seen.error());
    if (!*seen) return true;
    const auto old = release(path, **seen);
    if (!old) return false;
    const auto removed = asked_.is_dry ? lockstep::result<>() : disk_.remove(path, *old);
    current_.erase(path);
    if (!removed && removed.error() == lockstep::errc::not_empty) {
        complain(shown_path(path) + " stays, since it holds files that are not in the history");
        return false;
    }
    return check(path, removed) && done(action::remove, path);
}

bool restorer::move_over(const std::string& from, const std::string& to, const lockstep::file_status& seen) {
    const auto old = release(to, seen);
    return old && check(to, disk_.rename(from, to, old));
}

bool restorer::absorb(const std::string& path, std::string_view bytes, const std::string& copy) {
    auto old = release_closed(path);
    const auto old_copy = old ? release_closed(copy) : std::nullopt;
    if (!old_copy) return false;
    // Without the node's `.lockstep`, the new file would belong to this user.
    if (old->seen.user != ::geteuid() && !disk_.can_retire(path))
        return fail(path, "it would lose its owner, and stays: give the command as root or as the node's user");
    old->is_swapped = true;
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    const tree_item item{.mode = old->seen.mode & mode_bits_of(lockstep::folder::entry_type::file),
                         .size = bytes.size(),
                         .mtime_ns = std::chrono::nanoseconds(now).count(),
                         .sha256 = lockstep::sha256(lockstep::as_bytes(bytes)).to_string()};
    const bool is_staged = check(path, disk_.stage(path, item)) && check(path, disk_.append(bytes)) &&
                           check(path, disk_.seal()) && !is_stopped();
    if (!is_staged || !check(path, disk_.install(path, old, {item.mode}))) return false;
    if (check(copy, disk_.remove(copy, *old_copy))) return true;
    return fail(path, "it has the merged text, but the copy stays: give the command again");
}

std::optional<restorer::old_entry> restorer::release_closed(const std::string& path) {
    const auto seen = disk_.look(path);
    if (!seen) check(path, seen.error());
    else if (!*seen) fail(path, "the cluster has it, but this disk does not: see `lockstep status`");
    else if (disk_.is_open_for_writing(path)) fail(path, "a program has it open for writing, and it stays");
    else return release(path, **seen);
    return std::nullopt;
}

/// A large file is retired even if it has a spare, since the node may drop that at any time.
std::optional<restorer::old_entry> restorer::release(const std::string& path, const lockstep::file_status& seen) {
    if (!is_in_history(path, seen)) return std::nullopt;
    if (path == lockstep::folder::ignore_file_name && !withhold_ignored(path)) return std::nullopt;
    if (seen.type != lockstep::file_type::regular) return old_entry{seen};
    const tree_item& item = current_.at(path);
    if (moved_.is_awaited(item))
        if (auto file = disk_.open_to_read(path)) moved_.keep(item, std::move(*file));
    if (item.size < lockstep::spares::options{}.thin_bytes_min) return old_entry{seen};
    if (disk_.can_retire(path)) return old_entry{seen, item.sha256};
    return has_other_copy(path) ? std::optional(old_entry{seen}) : std::nullopt;
}

/// Whoever goes back to other rules does not mean to publish this node's ignored files.
bool restorer::withhold_ignored(const std::string& path) {
    if (asked_.is_dry || !asked_.to.empty()) return true;
    const answer got = node_.post("/withhold");
    if (!got.problem.empty()) return fail(path, got.problem);
    return got.status == 200 || fail(path, "the node would send its ignored files: " + unexpected_answer_text({}, got));
}

bool restorer::has_other_copy(const std::string& path) {
    const answer got = node_.get(with_query("/copy", {{"path", path}}));
    if (!got.problem.empty()) return fail(path, got.problem);
    return got.status == 200 || fail(path, "it may be the last copy" + silence_text(got) +
                                               ". It stays: give the command as root or as the node's user");
}

bool restorer::is_in_history(const std::string& path, const lockstep::file_status& seen) {
    const auto known = current_.find(path);
    if (known == current_.end()) return fail(path, "it is ignored or not replicated, and stays");
    return disk_.holds(path, seen, known->second) || fail(path, "it has an edit that is not replicated yet, and stays");
}

bool restorer::check(const std::string& path, const lockstep::result<>& outcome) {
    if (outcome) return true;
    const lockstep::error_code why = outcome.error();
    if (why == lockstep::errc::no_space) is_hopeless_ = true;
    const bool is_raced = why == lockstep::errc::busy || why == lockstep::errc::already_exists;
    return fail(path, is_raced ? "another program has just written it, and it stays" : why.message());
}

bool restorer::fail(const std::string& path, const std::string& why) {
    complain(lockstep::folder::join(asked_.to, shown_path(path)) + ": " + why);
    ++tally_.failed;
    return false;
}

/// A newer file may be somebody else's work, so the output names each one that goes.
bool restorer::done(action what, const std::string& path) {
    const bool removes = what == action::remove;
    ++(removes ? tally_.removed : tally_.restored);
    if (asked_.json) {
        boost::json::object line{{"action", removes ? "remove" : "restore"}};
        lockstep::detail::put_path(line, "path", path);
        if (what == action::replace) line["replaces"] = true;
        print_line(boost::json::serialize(line));
    } else if (what == action::replace) {
        print_line((asked_.is_dry ? "would replace" : "replaced") + (" the newer version of " + printable(path)));
    } else if (asked_.is_dry) {
        print_line((removes ? "would remove " : "would restore ") + printable(path));
    } else if (removes && asked_.deletes) {
        print_line("removed " + printable(path));
    }
    return true;
}

bool restorer::was_interrupted() { return is_interrupted != 0; }

bool restorer::is_stopped() const { return is_hopeless_ || is_interrupted != 0; }

restorer::tally restorer::finish() {
    disk_.finish([this](const std::string& path, lockstep::error_code why) { check(path, why); });
    handle_stopping_signals(SIG_DFL);
    if (const std::string text = metadata_.left_out_text(); !text.empty()) complain(text, 0);
    if (is_stopped()) {
        complain("stopped before the end: give the command again");
        ++tally_.failed;
    }
    return tally_;
}

}  // namespace program
