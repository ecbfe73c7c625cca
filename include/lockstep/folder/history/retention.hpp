// Applies the limits of a history in each garbage collection: drops old records, and chooses the old chunks that stay.
// Asks for a collection when something is due to expire. Runs on the event loop.
#pragma once

#include <lockstep/folder/history/chunk_lists.hpp>
#include <lockstep/folder/history/recorder.hpp>
#include <lockstep/folder/history/survey.hpp>

#include <memory>
#include <set>
#include <string>
#include <vector>

namespace lockstep::history {

class retention {
public:
    using chosen_handler = unique_function<void(std::optional<std::vector<content_hash>>)>;

    retention(host& node, recorder& records, const options& limits) : host_(node), records_(records), limits_(limits) {}
    /// Call once the recorder is open. It may still lack the records up to `log_end`, which are from before this start.
    LOCKSTEP_DECL void begin(log_index log_end = {});
    void close() { alive_.end(); }

    /// `needed` are the sorted chunks that stay anyway. `done` gets the sorted others to keep, or nothing if the
    /// records or the lists of chunks cannot be read now.
    LOCKSTEP_DECL void choose(std::vector<content_hash> needed, chosen_handler done);
    /// Call regularly. `is_directory_full`: the replicated directory lacks room, and is on the history's disk.
    /// Returns whether a collection is due.
    [[nodiscard]] LOCKSTEP_DECL bool turn(bool is_directory_full);
    /// Call with the index up to which this node has carried out the purges.
    void set_purged(log_index index) noexcept { purged_ = index; }
    /// Whether the last collection had to keep a purged content, as for a transfer that is still under way.
    bool needs_purged() const noexcept { return needs_purged_; }
    /// Whether the latest purges have named the content. After a start, that is assumed.
    bool has_just_purged(const content_hash& hash) const { return !last_purged_ || last_purged_->covers(hash); }

    /// The warnings about limits that may be mistakes.
    LOCKSTEP_DECL std::vector<std::string> doubts() const;
    bool keeps_contents() const { return limits_.age != duration::zero() && limits_.bytes_max != 0u && !gives_way(); }
    /// The size of the chunks of the last choice.
    std::uint64_t chunk_bytes() const noexcept { return chunk_bytes_.value_or(0); }

private:
    static constexpr std::uint64_t default_bytes_min = 1 << 30;
    /// New records of this size lead to a collection, since they may keep many small chunks.
    static constexpr std::uint64_t records_between_max = 64 << 20;
    /// A full disk takes all old contents below this size, and leaves records of this size.
    static constexpr std::uint64_t little_bytes = 1 << 20;
    static constexpr std::int64_t give_way_every_ms = 5000;
    static constexpr std::int64_t spare_for_ms = 86'400'000;

    struct choice;

    bool gives_way() const { return is_directory_full_ || host_.lacks_room(); }
    LOCKSTEP_DECL std::int64_t pause_ms() const;
    LOCKSTEP_DECL void weigh_needed(const std::shared_ptr<choice>& c);
    LOCKSTEP_DECL void drop_records(const std::shared_ptr<choice>& c);
    LOCKSTEP_DECL void choose_on(const std::shared_ptr<choice>& c);
    LOCKSTEP_DECL void keep_if_it_fits(choice& c, const chunk_list& chunks) const;

    host& host_;
    recorder& records_;
    options limits_;
    bool is_directory_full_ = false;
    log_index purged_;
    std::shared_ptr<const purged_contents> last_purged_;
    bool needs_purged_ = false;
    log_index spared_;  ///< doubted limits spare the records up to here
    std::int64_t spared_until_ms_ = survey::no_expiry;
    std::optional<std::uint64_t> chunk_bytes_;  ///< unknown before the first choice
    bool gave_way_ = false;
    // As of the last choice, or of the last request for one:
    std::optional<std::int64_t> looked_at_ms_;
    std::uint64_t recorded_ = 0;
    std::int64_t next_expiry_ms_ = 0;
    lifetime alive_;
};

}  // namespace lockstep::history

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/history/impl/retention.ipp>
#endif
