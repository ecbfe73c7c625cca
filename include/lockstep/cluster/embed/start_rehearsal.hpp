// Does with the user's machine what a start on a node's directory would do, and then applies the rest of the log. It
// writes nothing there. Blocking.
#pragma once

#include <lockstep/cluster/machine/outcomes/replay_check.hpp>
#include <lockstep/cluster/member/start/start_checks.hpp>
#include <lockstep/cluster/node/parts/machine_options.hpp>
#include <lockstep/cluster/node/rewind/stopped_node.hpp>
#include <lockstep/cluster/node/state/verdict_file.hpp>
#include <lockstep/cluster/snapshot/catch_up.hpp>
#include <lockstep/os/scratch_copy.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

template <file_system FileSystem>
class start_rehearsal {
public:
    start_rehearsal(FileSystem& fs, std::string path, stored_entries& entries, machine_kind kind)
        : fs_(fs), path_(std::move(path)), entries_(entries), kind_(std::move(kind)) {}

    /// Call once. The `detail` of a failure is the node's message. Throws if a machine on disk cannot be copied.
    storage_error run() {
        if (const std::string why(kind_.refusal()); !why.empty()) return {errc::invalid_argument, why};
        if (storage_error failure = node_.open(kind_.takes_bytes); failure.code) return with_cause(failure);
        if (storage_error failure = read_outvoted(); failure.code) return with_cause(failure);
        if (storage_error failure = kind_.open ? open_on_disk() : open_in_memory(); failure.code) return failure;
        const std::optional<founding_record>& founding = node_.founding();
        if (!founding) return {};
        state_.set_origin(origin_of(*founding));
        state_.found(founding->ids());
        const log_position first = state_.position();
        if (storage_error failure = check_past(first); failure.code) return failure;
        return for_each_piece(first.index, node_.last_after(first),
                              [this](std::vector<raft::entry>& piece) { return apply(std::move(piece)); });
    }

private:
    static storage_error with_cause(const storage_error& failure) {
        return {failure.code, storage_error_text(failure)};
    }

    storage_error read_outvoted() {
        auto place = fs_.open_directory(path_);
        const auto verdict = place ? read_verdict(fs_, *place) : place.error();
        if (verdict) outvoted_ = *verdict;
        if (verdict || verdict.error() == errc::not_found) return {};
        return {verdict.error(), path_ + "/" + std::string(verdict_file_name)};
    }
    storage_error diverged(log_index at, const std::string& remedy) const {
        member_options options;
        options.directory = path_;
        start_result why = diverged_failure(options, at, remedy);
        return {why.code, std::move(why.text)};
    }

    storage_error open_in_memory() {
        const log_index at = node_.snapshot().at.index;
        if (at != log_index{} && node_.snapshot().manifest.empty()) return machine_on_disk_failure(path_);
        if (storage_error failure = node_.find_snapshot(); failure.code) return with_cause(failure);
        const storage_error failure = node_.load(state_);
        if (!failure.code) return outvoted_ && at != log_index{} ? diverged(outvoted_->index, {}) : storage_error{};
        if (at == log_index{}) return {failure.code, "the machine cannot be constructed: " + failure.detail};
        const std::string name = "the snapshot at index " + std::to_string(at.value);
        const std::string why = unusable_snapshot_text(name, failure);
        return {failure.code, why.empty() ? name + " cannot be read from the chunk store in " + path_ : why};
    }

    /// A database may write when it is opened, or before a commit. So it gets a copy of its files.
    storage_error open_on_disk() {
        const store_directory<FileSystem> store(fs_, path_);
        const std::string name = "the machine in " + store.path();
        const auto found = store.find();
        if (!found && found.error() != errc::not_found) return with_cause({found.error(), store.path()});
        const auto copy = std::make_shared<os::detail::scratch_copy>();
        if (found && found->current != 0) copy->fill(store.path_of(found->current));
        const storage_error failure = state_.open(copy->path(), copy);
        if (failure.code == errc::newer_format) return {failure.code, newer_format_text(name)};
        if (failure.code) return {failure.code, name + " cannot be opened (" + failure.detail + ")"};

        const log_position at = state_.position();
        if (outvoted_ && at.index != log_index{})
            return diverged(outvoted_->index, outvoted_store_remedy(store.path()));
        const snapshot_record& snapshot = node_.snapshot();
        const bool is_in_reach = snapshot.manifest.empty() && node_.last_after(at) >= snapshot.at.index;
        if (at.index >= snapshot.at.index || is_in_reach) return {};
        return {errc::not_found, name + " is missing, or older than the snapshot at index " +
                                     std::to_string(snapshot.at.index.value) +
                                     ", so it cannot be checked. Take a copy of another member"};
    }

    /// What a node has recorded before it was outvoted is the wrong past.
    storage_error check_past(log_position first) {
        outcome_format::reader all = outcome_reader_for(entries_.log(), first);
        if (!outvoted_)
            if (const result<> read = outcome_files<FileSystem>(fs_, path_).read(all); !read)
                return with_cause({read.error(), path_});
        replay_check check(all.finish(), path_);
        const auto replay = [&](const std::vector<raft::entry>& piece) -> storage_error {
            for (const raft::entry& e : piece)
                if (storage_error failure = check.apply(state_, e); failure.code) return failure;
            return {};
        };
        if (storage_error failure = for_each_piece(first.index, check.end().index, replay); failure.code)
            return failure;
        return check.finish(state_);
    }

    /// As in a node, the state skips the entries that check_past() has applied.
    storage_error apply(std::vector<raft::entry> piece) {
        const stop_flag never(false);
        applied_batch batch = state_.apply(std::move(piece), no_node, never);
        for (const ended_window& window : batch.windows)
            batch.digests.push_back({window.digest.index, window.digest.digest});
        if (outvoted_ && std::ranges::contains(batch.digests, *outvoted_))
            return diverged(outvoted_->index, "Its log has led to the same state again. Correct its program");
        return std::move(batch.failure);
    }

    storage_error for_each_piece(log_index after, log_index last, const auto& take) {
        while (after < last) {
            std::vector<raft::entry> piece;
            if (storage_error failure = node_.read(after + 1, last, piece); failure.code) return with_cause(failure);
            after = piece.back().index;
            if (storage_error failure = take(piece); failure.code) return failure;
        }
        return {};
    }

    FileSystem& fs_;
    const std::string path_;
    stored_entries& entries_;
    const machine_kind kind_;
    stopped_node<FileSystem> node_{fs_, path_, entries_};
    machine_state state_{kind_, machine_tuning().digest_interval};
    std::optional<digest_report> outvoted_;
};

}  // namespace lockstep::detail
