// Replicates the mode of the top directory, which no scan reports because the top has no entry. Carries out the steps
// of top_steps.hpp, one at a time, and tells the mirror to wait while the top may be more open than it should be.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/member_kind.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/watcher.hpp>
#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/mirror/local/options.hpp>
#include <lockstep/folder/node/parts/top_steps.hpp>
#include <lockstep/folder/node/top_condition.hpp>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace lockstep::detail {

/// `Member` is a lockstep::member, and `Condition` a node_condition. Runs on the event loop. Does nothing on a file
/// system policy that tells no accounts. Lifetime: the arguments must outlive this object.
template <class Member, runtime Runtime, file_system FileSystem, class Condition>
class top_keeper {
public:
    /// `node` may be constructed later, since it refers to condition().
    top_keeper(Member& member, Runtime& rt, FileSystem& fs, const Condition* node)
        : member_(member), rt_(rt), fs_(fs), node_(node) {}

    const top_condition& condition() const noexcept { return told_; }

    /// Call before the mirror starts. `has_records`: an earlier run has scanned this directory.
    void start(sync::root_location root, bool has_records) {
        if constexpr (tells_accounts<FileSystem>) told_.is_replicated = is_active_ = fs_.tells_accounts();
        root_ = std::move(root);
        has_records_ = has_records;
        if (is_active_) member_.turn_soon();
    }
    void stop() { alive_.end(); }
    /// Call when `.lockstep` was made again.
    void store_again() {
        is_stored_ = false;
        if (is_active_) member_.turn_soon();
    }

    /// Call before the mirror gets the hints.
    void hinted(const std::vector<hint>& hints) {
        if (!is_active_ || std::ranges::none_of(hints, [](const hint& h) { return h.path.empty(); })) return;
        is_outdated_ = true;
        due_ = {};
        member_.turn_soon();
    }

    /// Whether the mirror must neither scan nor write, because the top's rights are undecided.
    bool holds_back() const {
        if (!is_active_) return false;
        if (is_busy_ || (is_outdated_ && !is_out_of_reach_)) return true;
        if (!disk_) return false;
        const top_step::any step = next_top_step(situation());
        return std::holds_alternative<top_step::store>(step) || std::holds_alternative<top_step::propose>(step) ||
               std::holds_alternative<top_step::close>(step);
    }

    void turn() {
        if constexpr (tells_accounts<FileSystem>) {
            if (!is_active_ || is_busy_ || !node_->mirror()) return;
            if (!is_outdated_) std::visit([this](const auto& step) { this->take(step); }, next_top_step(situation()));
            else if (due_ <= rt_.now()) look();
            tell();
        }
    }

private:
    /// A proposal may be lost, and an administrator may mend an error.
    static constexpr duration retry_after = std::chrono::seconds(1);

    struct sight {
        top_status disk;
        std::optional<top_record> record;
    };

    std::optional<folder::top_version> cluster() const { return folder::top_of(node_->tree.committed()); }
    bool proposes() const { return member_.kind() == member_kind::data && !node_->owned_mirror->is_taking(); }
    top_situation situation() const {
        return {*disk_, record_, cluster(), proposes(), owes_offer_ && proposes(), edits_ == edits::sent};
    }

    void tell() {
        if (!disk_) return;
        told_.is_replicated = disk_->stores_modes;
        told_.has_edit = disk_->stores_modes && proposes() && disk_->mode != record_.seen;
        if (!record_.wanted) told_.followed = record_.followed;
        if (const auto now = cluster(); !now || now->number() == told_.followed)
            told_.followed_at = member_.log().applied_index();
    }

    /// Runs `job(top_directory)` in the background, and then `done` with its result.
    void run(auto job, auto done) {
        is_busy_ = true;
        offload(
            rt_, lane::files, [job, top = top_directory<FileSystem>(fs_, root_)] { return job(top); },
            alive_.guard([this, done](const auto& outcome) {
                is_busy_ = false;
                done(outcome);
                tell();
                member_.turn_soon();
            }));
    }

    void retry_later() {
        due_ = rt_.now() + retry_after;
        rt_.schedule(due_, alive_.guard([this] { member_.turn_soon(); }));
    }

    void look() {
        is_outdated_ = false;
        const auto job = [reads_record = !disk_ && has_records_](const auto& top) -> result<sight> {
            const auto disk = top.status();
            if (!disk) return disk.error();
            if (!reads_record) return sight{*disk, std::nullopt};
            const auto record = top.read_record();
            if (!record) return record.error();
            return sight{*disk, *record};
        };
        run(job, [this](const result<sight>& seen) {
            // The mirror meets the same error, and reports it.
            is_out_of_reach_ = !seen && (disk_ || !is_transient(seen.error()));
            if (seen) return take_sight(*seen);
            is_outdated_ = true;
            retry_later();
        });
    }

    void take_sight(const sight& seen) {
        if (!disk_) {
            record_ = seen.record.value_or(top_record{.seen = seen.disk.mode, .follows_offers = !has_records_});
            is_stored_ = seen.record.has_value();
            owes_offer_ = !is_stored_ && (has_records_ || member_.members().is_founder());
        } else if (!disk_->stores_modes) {
            record_.seen = seen.disk.mode;
        }
        if (disk_ && disk_->mode != seen.disk.mode) edits_ = edits::unsent;
        disk_ = seen.disk;
    }

    // --- steps ------------------------------------------------------------------------------------------------------

    void take(top_step::rest) {
        told_.obstacle.clear();
        if (!is_stored_ && disk_->stores_modes) take(top_step::store{record_});
    }

    /// A full disk must not stop the node. Without the file, the next start treats the top as after an upgrade.
    void take(const top_step::store& step) {
        told_.obstacle.clear();
        run([record = step.record](const auto& top) { return top.write_record(record); },
            [this, record = step.record](const result<>&) {
                record_ = record;
                is_stored_ = true;
                owes_offer_ = false;
                opens_after_.reset();
                due_ = {};
            });
    }

    void take(const top_step::propose& step) {
        if (std::exchange(proposed_, step.version.number()) == step.version.number() && due_ > rt_.now()) return;
        member_.propose({encode_command(folder::command_for(step.version))});
        retry_later();
    }

    void take(top_step::send_edits) {
        if (edits_ != edits::unsent) return;
        edits_ = edits::sending;
        node_->mirror()->flush(alive_.guard([this, number = ++flushes_] {
            if (number == flushes_ && edits_ == edits::sending) edits_ = edits::sent;
            member_.turn_soon();
        }));
    }

    void take(top_step::close step) {
        if (due_ > rt_.now()) return;
        change_mode(step.mode, [this, bits = disk_->mode.whole ^ step.mode](error_code why) {
            const std::string text = "`chmod " + chmod_of(bits) + " " + root_.native_path + "` fails: " + why.message();
            if (std::exchange(told_.obstacle, text) != text)
                member_.observe(report::level::warning, "this node writes nothing, and waits for " + told_.awaited());
            retry_later();
        });
    }

    void take(top_step::open step) {
        if (!opens_after_) opens_after_ = member_.log().applied_index();
        const auto behind = node_->mirror()->first_behind();
        if (node_->mirror()->is_first_scan() || (behind && *behind <= *opens_after_)) return;
        change_mode(step.mode, [this](error_code why) {
            member_.observe(report::level::warning,
                            root_.native_path + " stays more closed than on the other nodes: " + why.message());
            record_.wanted.reset();
            is_stored_ = false;
        });
    }

    void change_mode(std::uint32_t mode, auto failed) {
        run([from = disk_->mode.whole, mode](const auto& top) { return top.change_mode(from, mode); },
            [this, failed](const result<>& changed) {
                if (changed) is_outdated_ = true;
                else failed(changed.error());
            });
    }

    /// The argument of chmod that takes these rights away, such as "g-rx,o-rx".
    static std::string chmod_of(std::uint32_t bits) {
        std::string text = (bits & folder::sticky_bit) != 0 ? ",+t" : "";
        for (const unsigned shift : {3u, 0u}) {
            if ((bits >> shift & 7) != 0) text += shift == 3 ? ",g-" : ",o-";
            for (unsigned bit = 0; bit < 3; ++bit)
                if ((bits >> shift & 4u >> bit) != 0) text += "rwx"[bit];
        }
        return text.substr(1);
    }

    enum class edits : std::uint8_t { unsent, sending, sent };

    Member& member_;
    Runtime& rt_;
    FileSystem& fs_;
    const Condition* node_;
    top_condition told_;
    sync::root_location root_;
    std::optional<top_status> disk_;  ///< as it was last read
    top_record record_;
    edits edits_ = edits::unsent;  ///< see top_situation::has_sent_edits
    std::uint64_t flushes_ = 0;
    std::uint64_t proposed_ = 0;            ///< the number of the last proposal
    std::optional<log_index> opens_after_;  ///< the disk needs the edits up to here before the top opens
    time_point due_{};                      ///< of the next attempt at a step that has failed
    bool is_active_ = false;
    bool has_records_ = false;
    bool is_outdated_ = true;       ///< `disk_` must be read
    bool is_out_of_reach_ = false;  ///< that has failed
    bool is_stored_ = false;
    bool owes_offer_ = false;
    bool is_busy_ = false;
    lifetime alive_;
};

}  // namespace lockstep::detail
