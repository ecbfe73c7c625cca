// Keeps what a running node knows about ignore rules, and stores it for the next start. An ignored file may leave its
// node only through an act on that node. So this tells withheld_keeper.hpp of each edit from elsewhere that may end a
// path's match, before that edit is written.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/local/callbacks.hpp>
#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/mirror/local/status.hpp>
#include <lockstep/folder/mirror/scan/recent_removals.hpp>
#include <lockstep/folder/mirror/scan/rules_in_force.hpp>
#include <lockstep/folder/mirror/scan/stored_rules.hpp>
#include <lockstep/folder/mirror/scan/withheld_keeper.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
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

    /// `ready` is called whenever turn() has work, or scans no longer wait for the committed rules to be read.
    void start(std::string stored, unique_function<void()> ready) {
        stored_ = std::move(stored);
        ready_ = std::move(ready);
        sync::stored_rules known = sync::decode_rules(stored_);
        rules_.restore(known.in_force);
        if (known.is_last_in_file && !known.in_force.empty()) last_read_ = known.in_force.back();
        withheld_.restore(std::move(known.withheld));
    }

    /// Call when a node that has worked as a reader begins to send edits. Precondition: may_scan().
    void follow_disk() noexcept { is_reader_ = false; }
    /// Call when the node begins to work as a reader, since the file on its disk may be outdated.
    void follow_cluster() noexcept {
        is_reader_ = true;
        adopted_hash_.reset();
    }

    // --- what the cluster does --------------------------------------------------------------------------------------

    /// Call when an entry of the committed tree has changed, before that is written.
    void changed(const folder::entry& e) {
        if (e.type != folder::entry_type::directory) return;
        if (const sync::known_record here = local_.find(e.id); here && here->where != e.where) withheld_.moving(e.id);
    }

    /// Call before each batch of writes. What this stores is durable before the batch begins.
    void writing(const std::vector<sync::disk_action>& batch) {
        for (const sync::disk_action& step : batch) {
            withheld_.replicating(step.path);
            if (!is_reader_ && replaces_rules(step)) rules_are_replaced();
        }
        store();
    }

    // --- commands ---------------------------------------------------------------------------------------------------

    /// Lets the next change of `.lockstepignore` on this disk count as an edit from elsewhere.
    void withhold_on_next_change() noexcept { is_next_change_foreign_ = rules_.has_rules(); }

    /// Stops withholding the paths at and below `top`. Returns their number.
    std::size_t release(const std::string& top) {
        const auto is_released = [&](const auto& skipped) {
            const auto& [path, why] = skipped;
            if (!folder::is_within(path, top)) return false;
            const bool is_in_the_way = why == sync::skip_reason::ignored_in_the_way;
            return why == sync::skip_reason::withheld ||
                   (is_in_the_way && withheld_.paths().covers(sync::with_users_names(path), /*is_directory=*/false));
        };
        const auto count = static_cast<std::size_t>(std::ranges::count_if(tracker_.skipped(), is_released));
        if (count == 0) return 0;
        withheld_.release(top);
        store();
        ready_();
        return count;
    }

    // --- scans ------------------------------------------------------------------------------------------------------

    /// Call before each piece of disk work, with the generation of the oldest open barrier. Returns the scans that are
    /// needed, each with its barrier generation.
    std::vector<std::pair<sync::scan_target, std::uint64_t>> turn(time_point now, std::uint64_t oldest) {
        if (is_reader_) adopt_committed(now, oldest);
        else follow_committed();
        removals_.expire(now, tracker_.proposals().empty() ? UINT64_MAX : tracker_.proposals().begin()->first);
        std::vector<std::pair<sync::scan_target, std::uint64_t>> scans;
        const bool was_replaced = withheld_.awaits_rules() && rules_.error().empty() && !is_reader_;
        if (was_replaced || (is_unread_ && has_rules() && is_written()))
            scans.emplace_back(sync::scan_target{}, oldest);  // reads the rules
        if (const auto generation = rules_.expire(now)) {
            is_unstored_ = true;
            store();
            scans.emplace_back(sync::whole_directory(), *generation);
        }
        if (withheld_.take_scan()) scans.emplace_back(sync::whole_directory(), oldest);
        return scans;
    }

    time_point next_due() const { return std::min(rules_.next_due(), read_again_at_); }

    bool may_scan() const {
        return !is_reading_ && read_again_at_ == never && (!callbacks_.is_in_touch || callbacks_.is_in_touch());
    }

    sync::ignore_view view() {
        sync::ignore_view all = view_without_removals();
        all.removed = removals_.paths();
        all.is_committed = is_reader_;
        return all;
    }

    /// See rules_in_force::read().
    void read(sync::rule_file file, bool was_blind, time_point now, std::uint64_t generation) {
        const std::string error_before = rules_.error();
        const std::vector<sync::shared_rules> rules_before = rules_.of_this_disk();
        const bool is_new = sync::text_of(file.rules) != sync::text_of(last_read_) || file.error != error_before;
        if (is_new && is_foreign(file)) rules_are_replaced();
        if (is_new) is_next_change_foreign_ = false;
        if (is_unread_ && is_written()) {
            is_unread_ = false;
            rules_.arrived();
        }
        if (file.doubts != rules_.doubts()) warn(file.doubts);
        if (file.error.empty()) withheld_.read(file.rules, is_new);
        has_read_ = true;
        last_read_ = file.rules;
        rules_.read(std::move(file), was_blind, now, generation);
        if (is_new || rules_.of_this_disk() != rules_before) is_unstored_ = true;
        store();
        if (rules_.error() == error_before) return;
        const std::string name(folder::ignore_file_name);
        if (rules_.error().empty()) callbacks_.observe({report::level::info, name + " can be used again"});
        else warn({name + ": " + error()});
    }

    /// Call with the result of each scan, before its findings change the local tree.
    void scanned(const std::map<std::string, bool>& withheld, const std::vector<sync::finding>& findings) {
        if (!withheld_.paths().outlasts_rules() && withheld.empty()) return;
        withheld_.scanned(withheld);
        for (const sync::finding& found : findings) {
            if (found.what != sync::finding::kind::moved || found.disk.type != file_type::directory) continue;
            if (const auto from = local_.path_of(found.entry)) withheld_.moved_here(*from, found.path);
        }
        store();
    }

    /// A blind node proposes no removal, since the file may have moved to a path that it withholds.
    bool postpones(const sync::finding& found) const {
        return !is_reader_ && rules_.is_blind() && found.what == sync::finding::kind::vanished &&
               found.missing == sync::hold::none && found.path != folder::ignore_file_name;
    }

    /// Call when no scan is queued or running.
    void scans_ended() {
        if (is_reading_ || rules_.is_blind()) return;
        withheld_.scans_ended(rules_.is_steady());
        store();
        if (withheld_.needs_scan()) ready_();
    }

    /// Call for each edit that this node proposes.
    void proposed(const folder::command& command) {
        withheld_.replicating(command.path);
        if (command.what != folder::operation::remove || !has_rules()) return;
        if (tracker_.is_untracking(command.entry)) return removals_.forget(command.path);
        if (view_without_removals().matches(command.path, command.type == folder::entry_type::directory))
            removals_.add(command.path, command.sequence);
    }

    sync::recent_removals& removals() noexcept { return removals_; }

    // --- status -----------------------------------------------------------------------------------------------------

    const sync::rules_in_force& rules() const noexcept { return rules_; }
    bool has_rules() const noexcept { return rules_.has_rules() || withheld_.paths().outlasts_rules(); }
    /// Why the file cannot be used, for a person. Empty if it can.
    std::string error() const {
        if (rules_.error().empty()) return {};
        return rules_.error() +
               (rules_.is_blind() ? ". This node sends no new paths and no removals" : ". The last good rules apply");
    }
    void fill(mirror_status& status) const {
        status.ignore_error = error();
        status.warnings.append_range(rules_.doubts());
    }

private:
    static constexpr duration read_again_after = std::chrono::seconds(1);

    sync::ignore_view view_without_removals() {
        sync::ignore_view all = rules_.view();
        const sync::withheld_paths& paths = withheld_.paths();
        if (paths.outlasts_rules() || (!paths.moving.empty() && has_rules())) all.withheld = withheld_.shared();
        return all;
    }

    void store() {
        if (withheld_.take_changed()) is_unstored_ = true;
        if (!std::exchange(is_unstored_, false) || (stored_.empty() && !has_rules())) return;
        std::string bytes = sync::encode_rules(
            {rules_.of_this_disk(), last_read_ != nullptr, has_rules() ? withheld_.paths() : sync::withheld_paths()});
        if (bytes == stored_) return;
        stored_ = bytes;
        if (callbacks_.store_ignore_rules) callbacks_.store_ignore_rules(std::move(bytes));
    }

    static bool replaces_rules(const sync::disk_action& step) {
        if (sync::changes_nothing(step) || step.what == sync::disk_action::kind::set_attributes) return false;
        return step.path == folder::ignore_file_name || step.to_path == folder::ignore_file_name;
    }
    void rules_are_replaced() {
        withheld_.replacing(rules_.of_this_disk());
        withheld_.replacing(rules_.view().awaited);
    }
    /// Whether a change of the rules that writing() has not seen is no edit of a user on this node.
    bool is_foreign(const sync::rule_file& file) const {
        if (is_reader_ || is_next_change_foreign_) return true;
        // A user's edit while the node was down differs from its record. Otherwise the last run has written the file,
        // and could not store that fact, as on a full disk.
        if (has_read_ || !last_read_) return false;
        const sync::known_record known = local_.find_path(std::string(folder::ignore_file_name));
        return file.hash == (known ? known->hash : content_hash{});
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

    sync::shared_rules last_read_;  ///< the rules of the file when it was last read, also by an earlier run
    bool has_read_ = false;         ///< in this run
    bool is_next_change_foreign_ = false;

    sync::recent_removals removals_;
    sync::withheld_keeper withheld_{committed_, tracker_};

    std::string stored_;
    bool is_unstored_ = false;  ///< `stored_` may be outdated
    lifetime alive_;
};

}  // namespace lockstep
