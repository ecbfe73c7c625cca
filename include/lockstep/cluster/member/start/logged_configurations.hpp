// Finds the configuration entries of a log at the start. A log storage does not index entries by kind, so the log
// behind the snapshot is read once.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/member/newer_format.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/raft/configuration.hpp>
#include <lockstep/raft/entry.hpp>

#include <cstddef>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// Runs on the event loop.
template <log_storage LogStorage>
class logged_configurations {
public:
    using handler = unique_function<void(start_result, std::vector<raft::configuration_at>)>;
    using command_handler = std::function<void(log_index, const shared_bytes&)>;

    explicit logged_configurations(LogStorage& log) : log_(log) {}

    /// Calls `done` with the configurations from `first` to `last`, or with the reason why the node cannot start.
    /// `see_command` gets the commands among these entries.
    void find(log_index first, log_index last, handler done, command_handler see_command = {}) {
        see_command_ = std::move(see_command);
        last_ = last;
        done_ = std::move(done);
        read(first, /*again=*/false);
    }
    void stop() noexcept { alive_.end(); }

private:
    static constexpr std::size_t piece_bytes = 4 << 20;

    void read(log_index from, bool again) {
        if (from > last_) return done_({}, std::move(found_));
        auto take = [this, from, again](const std::vector<log_record>& records, const storage_error& error) {
            if (records.empty() && !again) return read(from, /*again=*/true);  // the error may be transient
            if (records.empty())
                return done_(detail::unreadable_state(error.code ? error.code : make_error_code(errc::corrupt),
                                                      "the Raft log cannot be read: " + error.detail + " (" +
                                                          error.code.message() + ")"),
                             {});
            for (const log_record& record : records) {
                if (see_command_ && record.kind == std::to_underlying(raft::entry_kind::command))
                    see_command_(record.index, record.data);
                if (record.kind != std::to_underlying(raft::entry_kind::configuration)) continue;
                auto value = raft::decode_configuration(record.data.view());
                if (!value) return done_({value.error(), unreadable_entry_text(record.index, value.error())}, {});
                found_.push_back({record.index, std::move(*value)});
            }
            read(records.back().index + 1, /*again=*/false);
        };
        log_.read(from, last_, piece_bytes, alive_.guard(std::move(take)));
    }

    LogStorage& log_;
    log_index last_;
    handler done_;
    command_handler see_command_;
    std::vector<raft::configuration_at> found_;
    lifetime alive_;
};

}  // namespace lockstep
