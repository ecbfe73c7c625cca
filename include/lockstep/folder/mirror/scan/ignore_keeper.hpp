// Keeps what a running node knows about ignore rules, and stores it for the next start. An ignored file may leave its
// node only by a person's act. Besides the rules in force, this holds those that have lost a conflict, and the former
// names of directories that other nodes have moved.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/local/callbacks.hpp>
#include <lockstep/folder/mirror/local/status.hpp>
#include <lockstep/folder/mirror/scan/lost_rules.hpp>
#include <lockstep/folder/mirror/scan/recent_removals.hpp>
#include <lockstep/folder/mirror/scan/rules_in_force.hpp>
#include <lockstep/folder/mirror/scan/stored_rules.hpp>
#include <lockstep/folder/tree/conflict_mark.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// Runs on the event loop. Lifetime: all arguments must outlive this object.
class ignore_keeper {
public:
    /// A reader takes its rules from the committed tree, and never from its disk.
    ignore_keeper(const folder::tree& committed, const sync::edit_tracker& tracker, folder_mirror_callbacks& callbacks,
                  bool is_reader = false)
        : committed_(committed), tracker_(tracker), local_(tracker.local()), callbacks_(callbacks),
          is_reader_(is_reader) {}

    /// `ready` is called whenever scans no longer wait for the committed rules to be read.
    void start(std::string stored, unique_function<void()> ready) {
        stored_ = std::move(stored);
        ready_ = std::move(ready);
        sync::stored_rules known = sync::decode_rules(stored_);
        rules_.restore(known.in_force);
        for (const sync::shared_rules& rules : known.lost) lost_.add(rules);
        renamed_ = std::move(known.renamed);
    }

    /// Call when a node that has worked as a reader begins to send edits. Precondition: may_scan().
    void follow_disk() noexcept { is_reader_ = false; }

    // --- what the cluster does --------------------------------------------------------------------------------------

    /// Call when an entry of the committed tree has changed, before that is written.
    void changed(const folder::entry& e) {
        const bool is_directory = e.type == folder::entry_type::directory;
        if (!is_directory && !is_own_copy(e.where)) return;
        const sync::known_record here = local_.find(e.id);
        if (here && here->where == e.where) return;
        if (!is_directory) {
            is_losing_ = is_unread_ = true;
            lose_own_rules();
        } else if (here) {
            renamed_.add_move(e.id, local_);
            renamed_changed();
        }
    }

    // --- scans ------------------------------------------------------------------------------------------------------

    /// Call before each piece of disk work, with the generation of the oldest open barrier. Returns the scans that are
    /// needed, each with its barrier generation.
    std::vector<std::pair<sync::scan_target, std::uint64_t>> turn(time_point now, std::uint64_t oldest) {
        if (is_reader_) adopt_committed(now, oldest);
        else follow_committed();
        removals_.expire(now, tracker_.proposals().empty() ? UINT64_MAX : tracker_.proposals().begin()->first);
        std::vector<std::pair<sync::scan_target, std::uint64_t>> scans;
        if (is_unread_ && has_rules() && is_written())
            scans.emplace_back(sync::scan_target{}, oldest);  // reads the rules
        if (const auto generation = expire(now, oldest)) scans.emplace_back(sync::whole_directory(), *generation);
        return scans;
    }

    time_point next_due() const { return std::min(rules_.next_due(), read_again_at_); }

    bool may_scan() const {
        return !is_reading_ && read_again_at_ == never && (!callbacks_.is_in_touch || callbacks_.is_in_touch());
    }

    sync::ignore_view view() {
        sync::ignore_view all = all_rules();
        if (!shared_renamed_ && !renamed_.empty() && has_rules())
            shared_renamed_ = std::make_shared<const sync::renamed_paths>(renamed_);
        all.renamed = shared_renamed_;
        all.removed = removals_.paths();
        all.is_committed = is_reader_;
        return all;
    }

    /// See rules_in_force::read().
    void read(sync::rule_file file, bool was_blind, time_point now, std::uint64_t generation) {
        const std::string error_before = rules_.error();
        const std::vector<sync::shared_rules> rules_before = rules_.of_this_disk();
        if (is_unread_ && is_written()) arrived(file.rules);
        if (file.doubts != rules_.doubts()) warn(file.doubts);
        rules_.read(std::move(file), was_blind, now, generation);
        if (is_losing_) lose_own_rules();
        if (rules_.of_this_disk() != rules_before) is_unstored_ = true;
        store();
        if (rules_.error() == error_before) return;
        const std::string name(folder::ignore_file_name);
        if (rules_.error().empty()) callbacks_.observe({report::level::info, name + " can be used again"});
        else warn({name + ": " + error()});
    }

    /// Call with the paths that a scan has withheld for their former paths.
    void withheld(const std::map<std::string, std::string>& paths) {
        for (const auto& path : paths)
            if (!renamed_.is_full() && renamed_.withheld.insert(path).second) renamed_changed();
    }

    /// A blind node proposes no removal, since the file may have moved to a path that it withholds.
    bool postpones(const sync::finding& found) const {
        return !is_reader_ && rules_.is_blind() && found.what == sync::finding::kind::vanished &&
               found.missing == sync::hold::none && found.path != folder::ignore_file_name;
    }

    /// Call when no scan is queued or running.
    void scans_ended() {
        const auto is_done = [this](const auto& move) { return is_scanned_in_place(move.first); };
        if (renamed_.is_full() || rules_.is_blind() || is_reading_ || std::erase_if(renamed_.moving, is_done) == 0)
            return;
        if (renamed_.moving.empty() && !renamed_.withheld.empty()) forget_without_directory();
        renamed_changed();
        store();
    }

    /// Call for each edit that this node proposes.
    void proposed(const folder::command& command) {
        if (command.what != folder::operation::remove || !has_rules()) return;
        if (tracker_.is_untracking(command.entry)) return removals_.forget(command.path);
        if (all_rules().matches(command.path, command.type == folder::entry_type::directory))
            removals_.add(command.path, command.sequence);
        if (is_own_copy(command.where) && !lost_.all().empty() && !has_own_copy()) {
            lost_.clear();
            is_losing_ = false;
            have_lost_ended_ = true;
        }
    }

    sync::recent_removals& removals() noexcept { return removals_; }

    /// Call before each batch of writes, which may replace the rules or move a directory.
    void store() {
        if (!std::exchange(is_unstored_, false) || (stored_.empty() && !has_rules())) return;
        std::string bytes =
            sync::encode_rules({rules_.of_this_disk(), lost_.all(), has_rules() ? renamed_ : sync::renamed_paths()});
        if (bytes == stored_) return;
        stored_ = bytes;
        if (callbacks_.store_ignore_rules) callbacks_.store_ignore_rules(std::move(bytes));
    }

    // --- status -----------------------------------------------------------------------------------------------------

    const sync::rules_in_force& rules() const noexcept { return rules_; }
    bool has_rules() const noexcept { return rules_.has_rules() || !lost_.all().empty(); }
    /// Why the file cannot be used, for a person. Empty if it can.
    std::string error() const {
        if (rules_.error().empty()) return {};
        return rules_.error() +
               (rules_.is_blind() ? ". This node sends no new paths and no removals" : ". The last good rules apply");
    }
    void fill(mirror_status& status) const {
        status.ignore_error = error();
        for (const auto& texts : {rules_.doubts(), lost_.warnings()})
            status.warnings.insert(status.warnings.end(), texts.begin(), texts.end());
    }

private:
    static constexpr duration read_again_after = std::chrono::seconds(1);

    sync::ignore_view all_rules() const {
        sync::ignore_view all = rules_.view();
        all.lost = lost_.all();
        return all;
    }

    const folder::entry* committed_file() const {
        const folder::tree& whole = callbacks_.whole_tree ? *callbacks_.whole_tree : committed_;
        const auto id = whole.child(root_entry, folder::ignore_file_name);
        return id ? whole.find(*id) : nullptr;
    }
    /// Whether the disk is known to hold the committed rules.
    bool is_written() const {
        const folder::entry* const file = committed_file();
        const sync::known_record here = local_.find_path(std::string(folder::ignore_file_name));
        return file && here ? file->hash == here->hash : !file && !here;
    }

    bool may_hold_rules(const folder::entry& file) const {
        return file.type == folder::entry_type::file && file.size <= folder::ignore_file_bytes_max &&
               (file.manifest.empty() || callbacks_.read_chunked);
    }
    /// Precondition: may_hold_rules(file). Even small rules travel as chunks if their author's `inline_max` is smaller.
    void read_committed(const folder::entry& file, unique_function<void(std::optional<shared_bytes>)> done) {
        if (!file.manifest.empty()) return callbacks_.read_chunked(file.manifest, std::move(done));
        callbacks_.read_content(file.content_version, {file.hash, static_cast<std::uint32_t>(file.size)},
                                std::move(done));
    }

    /// Puts the committed rules in force on a reader. No scan starts until they are read.
    void adopt_committed(time_point now, std::uint64_t oldest) {
        const folder::entry* const file = committed_file();
        const content_hash hash = file ? file->hash : content_hash{};
        if (is_reading_ || (adopted_hash_ == hash && read_again_at_ > now)) return;
        adopted_hash_ = hash;
        read_again_at_ = never;
        const auto adopt = [this, now, oldest](sync::rule_file rules) {
            const bool is_blind = !rules.error.empty() && rules_.of_this_disk().empty();
            read(std::move(rules), is_blind, now, oldest);
        };
        if (!file) return adopt({});
        if (!may_hold_rules(*file)) return adopt({.error = "it is too large, or not a regular file"});
        is_reading_ = true;
        auto was_read = [this, adopt, now](const std::optional<shared_bytes>& bytes) {
            if (bytes) {
                auto [text, why] = folder::decode_ignore_file(as_text(bytes->view()));
                adopt({.rules = sync::rules_of(std::move(text)), .error = std::move(why)});
            } else {
                read_again_at_ = now + read_again_after;
            }
            is_reading_ = false;
            ready_();
        };
        read_committed(*file, alive_.guard(was_read));
    }

    /// A scan may come before the committed rules are written, so this reads them.
    void follow_committed() {
        const folder::entry* const file = committed_file();
        const content_hash hash = file ? file->hash : content_hash{};
        if (is_reading_ || hash == committed_hash_) return;
        committed_hash_ = hash;
        is_unread_ = true;
        if (!file || is_written()) return;
        if (!may_hold_rules(*file)) return await_unusable();
        is_reading_ = true;
        read_committed(*file, alive_.guard([this](const std::optional<shared_bytes>& bytes) { await(bytes); }));
    }

    void await(const std::optional<shared_bytes>& bytes) {
        auto [text, why] = folder::decode_ignore_file(bytes ? as_text(bytes->view()) : std::string_view());
        if (!bytes) rules_.await_unknown();
        else if (!why.empty()) await_unusable();
        else rules_.await(sync::rules_of(std::move(text)));
        is_reading_ = false;
        is_unstored_ = true;
        ready_();
    }
    void await_unusable() {
        if (rules_.of_this_disk().empty()) rules_.await_unknown();
    }

    /// `shared` are the rules that a scan has read after the committed ones were written.
    void arrived(const sync::shared_rules& shared) {
        is_unread_ = false;
        rules_.arrived();
        if (shared && lost_.drop_those_in(*shared)) have_lost_ended_ = true;
        if (std::exchange(is_losing_, false)) warn(lost_.warnings());
    }

    /// Like rules_in_force::expire(), and also for lost rules.
    std::optional<std::uint64_t> expire(time_point now, std::uint64_t oldest) {
        auto generation = rules_.expire(now);
        if (std::exchange(have_lost_ended_, false)) generation = std::min(generation.value_or(oldest), oldest);
        if (!generation) return std::nullopt;
        std::erase_if(renamed_.withheld, [left = all_rules()](const auto& path) {
            return !left.matches(path.second, /*is_directory=*/false) &&
                   !left.matches(path.second, /*is_directory=*/true);
        });
        renamed_changed();
        store();
        return generation;
    }

    /// Whether this is the name of a conflict copy of the rules, with an edit of this node.
    bool is_own_copy(const folder::placement& where) const {
        if (where.parent != root_entry || !folder::is_copy_of(where.name, folder::ignore_file_name)) return false;
        return folder::conflict_mark_of(where.name).value_or(folder::conflict_mark{}).node == tracker_.session().node;
    }
    bool has_own_copy() const {
        bool has_one = false;
        local_.for_each_child(root_entry,
                              [&](const sync::local_record& r) { has_one = has_one || is_own_copy(r.where); });
        return has_one;
    }
    void lose_own_rules() {
        if (const auto own = rules_.of_this_disk(); !own.empty()) lost_.add(own.back());
        is_unstored_ = true;
    }

    /// Precondition: no scan is queued or running.
    bool is_scanned_in_place(entry_id directory) const {
        const sync::known_record here = local_.find(directory);
        if (!here) return true;
        const folder::entry* const there = committed_.find(directory);
        const auto path = local_.path_of(directory);
        if (!path || (there && there->where != here->where)) return false;
        const auto hides = [&](const std::string& other) {
            return folder::is_within(other, *path) || folder::is_within(*path, other);
        };
        const auto is_unreadable = [&](const auto& skipped) {
            return skipped.second == sync::skip_reason::unreadable && hides(skipped.first);
        };
        return std::ranges::none_of(tracker_.held(), [&](const auto& held) { return hides(held.second.path); }) &&
               std::ranges::none_of(tracker_.skipped(), is_unreadable);
    }
    /// A withheld path outlasts its file, which editors remove for a moment, but not its directory. A path that scans
    /// still see may lie in a directory to which the node has given another name.
    void forget_without_directory() {
        std::set<std::string> seen;
        for (const auto& [path, why] : tracker_.skipped()) seen.insert(sync::with_users_names(path));
        std::erase_if(renamed_.withheld, [&](const auto& path) {
            return !seen.contains(path.first) && !local_.resolve(folder::split_last(path.first).first);
        });
    }
    void renamed_changed() {
        shared_renamed_.reset();
        is_unstored_ = true;
    }

    void warn(const std::vector<std::string>& texts) {
        for (const std::string& text : texts) callbacks_.observe({report::level::warning, text});
    }

    const folder::tree& committed_;
    const sync::edit_tracker& tracker_;
    const sync::local_tree& local_;
    folder_mirror_callbacks& callbacks_;
    bool is_reader_;
    unique_function<void()> ready_;

    sync::rules_in_force rules_;
    content_hash committed_hash_;  ///< of the file, at the last follow_committed()
    bool is_reading_ = false;      ///< the committed rules are being read
    bool is_unread_ = false;       ///< no scan has found the committed rules on this disk yet

    std::optional<content_hash> adopted_hash_;  ///< of the file, at the last adopt_committed()
    time_point read_again_at_ = never;          ///< set if that could not read the file
    sync::lost_rules lost_;
    bool is_losing_ = false;        ///< this disk may still hold the version that has lost a conflict
    bool have_lost_ended_ = false;  ///< since the last expire()

    sync::recent_removals removals_;
    sync::renamed_paths renamed_;
    std::shared_ptr<const sync::renamed_paths> shared_renamed_;  ///< a copy for scans; null after a change

    std::string stored_;
    bool is_unstored_ = false;  ///< `stored_` may be outdated
    lifetime alive_;
};

}  // namespace lockstep
