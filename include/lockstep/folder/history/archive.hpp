// The records of a history, in their files. They form one unbroken chain: what lies before a damaged place is dropped.
// No error is fatal. Blocking: used by the jobs of one lane.
#pragma once

#include <lockstep/folder/history/files.hpp>
#include <lockstep/folder/history/reader.hpp>
#include <lockstep/folder/history/segment.hpp>

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace lockstep::history {

class archive {
public:
    archive(std::unique_ptr<files> place, std::uint64_t segment_bytes)
        : files_(std::move(place)), segment_bytes_(segment_bytes) {}

    struct opened {
        point end;
        folder::tree tree{};            ///< at `end`
        std::int64_t last_edit_ms = 0;  ///< the time of the newest command; 0: unknown
        log_index purged{};             ///< see note_purged()
        std::int64_t written_ms = 0;    ///< when the chain was last written, by this node's clock; 0: unknown
    };
    /// Continues the stored chain if it leads through `snapshot`, whose tree is `tree`. Otherwise begins a new one there.
    /// Drops the records beyond `log_end`.
    LOCKSTEP_DECL opened open(const point& snapshot, const folder::tree& tree, log_index log_end);
    /// Like open(), which counts an unreadable file as damaged. This one fails instead, and may be called again.
    LOCKSTEP_DECL result<opened> try_open(const point& snapshot, const folder::tree& tree, log_index log_end);
    /// Drops all records.
    LOCKSTEP_DECL void begin_anew(const point& at);

    /// Writes without a sync. Records that cannot be written stay in memory for the next call.
    LOCKSTEP_DECL void append(std::vector<stored_record> records);
    /// If records are unwritten, it fails, and the append() that writes them repeats it.
    LOCKSTEP_DECL result<> sync();
    /// Syncs the chain, and stores a gap beside it, for a start that finds the gap's snapshot installed. `from` is the
    /// chain's end. sync() removes the gap once the chain has reached that snapshot.
    LOCKSTEP_DECL result<> prepare_gap(const point& from, const stored_record& gap);
    LOCKSTEP_DECL void forget_prepared_gap();

    /// Some records in a row, oldest first: from the one after index `after` on, or up to the one at or before `last`.
    /// Empty if the chain has none. Fails with not_found if damage has moved start() past them.
    LOCKSTEP_DECL result<std::vector<stored_record>> read_after(log_index after);
    LOCKSTEP_DECL result<std::vector<stored_record>> read_up_to(log_index last);

    /// Drops the records up to this index.
    LOCKSTEP_DECL void drop_up_to(log_index last);
    /// Calls `change` with each record, and stores those for which it returns true. It must leave their points alone.
    LOCKSTEP_DECL result<> rewrite(const std::function<bool(stored_record&)>& change);
    /// Remembers that this node has carried out the purges up to this index.
    LOCKSTEP_DECL void note_purged(log_index index);

    const point& start() const noexcept { return stored_.empty() ? written_ : stored_.front().head.start; }
    log_index end() const noexcept { return unwritten_ == 0 ? written_.index : tail_.back().at.index; }
    /// Without `newest`.
    LOCKSTEP_DECL extent range() const;
    /// What went wrong since the last call, for the operator.
    std::string take_trouble() { return std::exchange(trouble_, {}); }
    files& place() noexcept { return *files_; }
    LOCKSTEP_DECL void check_invariants() const;

private:
    /// Counted in edits. Followers of the history read the newest records without a look at the disk.
    static constexpr std::size_t tail_weight_max = 1024;
    static constexpr std::size_t unwritten_weight_max = 65536;

    struct stored {
        std::string name;
        segment_head head;
        std::uint64_t bytes = 0;
    };
    struct loaded {
        segment whole;
        std::int64_t mtime_ms = 0;
        std::vector<stored_record> records{};
    };

    LOCKSTEP_DECL bool holds_up_start(error_code why) const;
    LOCKSTEP_DECL result<opened> find_chain(const point& snapshot, const folder::tree& tree, log_index log_end);
    LOCKSTEP_DECL result<log_index> find_files();
    LOCKSTEP_DECL result<> adopt_prepared_gap(log_index snapshot);
    LOCKSTEP_DECL result<opened> continue_from(const point& snapshot, const folder::tree& tree, log_index last);
    LOCKSTEP_DECL result<loaded> load(std::size_t number, log_index last);
    LOCKSTEP_DECL result<std::vector<stored_record>> read_segment(log_index inside);
    LOCKSTEP_DECL result<> sync_open_segment();
    LOCKSTEP_DECL result<> rewrite_open_segment();
    LOCKSTEP_DECL result<> write_unwritten();
    LOCKSTEP_DECL result<> begin_segment(const stored_record* first);
    LOCKSTEP_DECL result<> replace_segment(std::size_t number, const segment_head& head,
                                           std::span<const stored_record> records);
    LOCKSTEP_DECL void drop_segments(std::size_t count);
    LOCKSTEP_DECL void lose_segments(std::size_t count);

    std::unique_ptr<files> files_;
    std::uint64_t segment_bytes_;
    std::deque<stored> stored_;
    std::optional<segment> open_;  ///< the last of `stored_`; empty if there is none
    point written_;                ///< the end of the chain on the disk
    std::deque<stored_record> tail_;
    std::size_t tail_weight_ = 0;
    std::size_t unwritten_ = 0;  ///< how many records at the end of `tail_` are not on the disk
    std::optional<std::int64_t> first_time_ms_;
    std::string purged_name_;
    std::string unreadable_;  ///< a segment whose last read failed
    std::string trouble_;
    error_code write_error_;         ///< of the last append()
    bool drops_unreadable_ = false;  ///< at the start
    bool is_sync_due_ = false;
    bool may_have_hole_ = false;  ///< a sync of `open_` has failed, perhaps in an earlier process
    std::optional<log_index> prepared_to_;
};

}  // namespace lockstep::history

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/history/impl/archive.ipp>
#endif
