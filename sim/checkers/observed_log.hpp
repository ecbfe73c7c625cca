// A log_storage wrapper that reports acknowledged writes, for custom logs whose files the checkers cannot parse. After
// a crash, the recovered log must equal the result of a prefix of the appends that includes every acknowledged one.
#pragma once

#include <sim/checkers/durable_log.hpp>

#include <lockstep/concepts/log_storage.hpp>

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

inline durable_write write_of(const log_batch& batch) {
    const log_index first = batch.records.empty() ? log_index() : batch.records.front().index;
    durable_write w{batch.term, batch.voted_for, first, {}, std::nullopt, false};
    for (const log_record& r : batch.records) {
        w.entries.push_back(mark_of(r.term, r.kind, r.data.view()));
        if (r.kind != static_cast<std::uint8_t>(raft::entry_kind::configuration)) continue;
        if (const auto value = raft::decode_configuration(r.data.view())) w.configurations[r.index] = *value;
    }
    return w;
}

/// The log writes requested on one disk, across all restarts of its node. Must outlive the logs that use it.
class log_ledger {
public:
    /// `persisted` is called for each write that becomes durable, in order. `broken` reports a contract violation.
    log_ledger(std::function<void(durable_write)> persisted, std::function<void(std::string)> broken)
        : persisted_(std::move(persisted)), broken_(std::move(broken)) {}

    void asked(durable_write w) { pending_.push_back(std::move(w)); }
    /// Marks the oldest pending write as durable.
    void acknowledged() {
        if (pending_.empty()) return;
        durable_write w = std::move(pending_.front());
        pending_.pop_front();
        (void)log_.apply(w);
        persisted_(std::move(w));
    }
    /// Checks the log recovered after a restart. Some of the pending writes may have reached the disk.
    void found(const recovered_log& now) {
        durable_log whole = log_;
        for (const durable_write& w : pending_) (void)whole.apply(w);
        has_found_all_ = agrees(whole, now);
        durable_log maybe = log_;
        std::size_t kept = 0;
        while (!agrees(maybe, now) && kept < pending_.size()) (void)maybe.apply(pending_[kept++]);
        if (!agrees(maybe, now))
            return broken_("recovered a log of term " + std::to_string(now.term.value) + " that ends at index " +
                           std::to_string(now.last_index.value) +
                           ", which lacks an acknowledged append or matches no prefix of its appends");
        while (kept-- > 0) acknowledged();
        pending_.clear();
    }
    /// Whether the last log that was found had the pending writes too.
    bool has_found_all() const noexcept { return has_found_all_; }
    void wiped() {
        log_ = {};
        pending_.clear();
    }

private:
    /// Ignores a dropped prefix, which may or may not reappear after a crash.
    static bool agrees(const durable_log& disk, const recovered_log& found) {
        if (disk.term() != found.term || disk.voted_for() != found.voted_for || disk.last() != found.last_index)
            return false;
        if (disk.term_at(found.base.index).value_or(found.base.term) != found.base.term) return false;
        for (std::size_t i = 0; i < found.runs.size(); ++i) {
            const log_index last = i + 1 < found.runs.size() ? found.runs[i + 1].first - 1 : found.last_index;
            for (const log_index at : {found.runs[i].first, last})
                if (at > disk.base().index && disk.term_at(at) != found.runs[i].term) return false;
        }
        return true;
    }

    std::function<void(durable_write)> persisted_;
    std::function<void(std::string)> broken_;
    durable_log log_;
    std::deque<durable_write> pending_;
    bool has_found_all_ = true;
};

/// `Runtime` supplies the node's ledger through `log_ledger* ledger()`. If that returns null, nothing is recorded.
template <log_storage Log>
class observed_log {
public:
    template <class Runtime, class FileSystem>
    observed_log(Runtime& rt, FileSystem& fs, std::string state_directory)
        : ledger_(rt.ledger()), log_(rt, fs, std::move(state_directory)) {}

    void open(unique_function<void(recovered_log, storage_error)> done) {
        log_.open([this, alive = std::weak_ptr<int>(alive_), done = std::move(done)](recovered_log log,
                                                                                     storage_error error) mutable {
            if (!alive.expired() && ledger_ && !error.code) ledger_->found(log);
            done(std::move(log), std::move(error));
        });
    }
    void append(log_batch batch, unique_function<void(storage_error)> done) {
        durable_write w = write_of(batch);
        write(std::move(w), [&](auto told) { log_.append(std::move(batch), std::move(told)); }, std::move(done));
    }
    void reset(log_position at, term t, node_id voted_for, unique_function<void(storage_error)> done) {
        write(
            {t, voted_for, {}, {}, at, true}, [&](auto told) { log_.reset(at, t, voted_for, std::move(told)); },
            std::move(done));
    }
    void drop_prefix(log_position at) { log_.drop_prefix(at); }
    void read(log_index from, log_index to, std::size_t bytes_max,
              unique_function<void(std::vector<log_record>, storage_error)> done) {
        log_.read(from, to, bytes_max, std::move(done));
    }
    std::uint64_t bytes() const { return log_.bytes(); }
    void close() {
        ledger_ = nullptr;  // a closed log refuses all writes, so no later start may find them
        alive_ = std::make_shared<int>(0);
        log_.close();
    }

private:
    template <class Call>
    void write(durable_write w, Call call, unique_function<void(storage_error)> done) {
        if (ledger_) ledger_->asked(std::move(w));
        call([this, alive = std::weak_ptr<int>(alive_), done = std::move(done)](storage_error error) mutable {
            if (!alive.expired() && ledger_ && !error.code) ledger_->acknowledged();
            done(std::move(error));
        });
    }

    log_ledger* ledger_;
    Log log_;
    std::shared_ptr<int> alive_ = std::make_shared<int>(0);
};

}  // namespace lockstep::sim
