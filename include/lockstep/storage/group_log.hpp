// The `log_storage` of one group: its part of the host's shared_log. It keeps the group's handlers, so that none of
// them outlives the group.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/log_storage.hpp>

#include <cstdint>
#include <list>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::storage {

/// Uses group(), log(), contain() and post() of the runtime. At most one group_log of a group may be open. Callbacks
/// may close or destroy it.
template <class GroupRuntime>
class group_log {
public:
    using opened_handler = unique_function<void(recovered_log, storage_error)>;
    using appended_handler = unique_function<void(storage_error)>;
    using records_handler = unique_function<void(std::vector<log_record>, storage_error)>;

    explicit group_log(GroupRuntime& rt) : rt_(rt) {}
    /// Takes the same arguments as `wal`, so that a node can construct either. Ignores the file system and directory.
    template <class FileSystem>
    group_log(GroupRuntime& rt, FileSystem&, const std::string&) : group_log(rt) {}
    group_log(const group_log&) = delete;
    group_log& operator=(const group_log&) = delete;

    /// Waits for the writes that an earlier group_log of this group has left unanswered.
    void open(opened_handler done) {
        appended_handler settled = [this, done = std::move(done)](const storage_error& error) {
            done(error.code ? recovered_log{} : rt_.log().describe(rt_.group()), error);
        };
        if (is_closed_) return refuse(std::move(settled));
        rt_.log().open_group(rt_.group(), keep(writes_, std::move(settled)));
    }

    void append(const log_batch& batch, appended_handler done) {
        if (is_closed_) return refuse(std::move(done));
        rt_.log().append(rt_.group(), batch, keep(writes_, std::move(done)));
    }

    void reset(log_position at, lockstep::term term, node_id voted_for, appended_handler done) {
        if (is_closed_) return refuse(std::move(done));
        rt_.log().reset(rt_.group(), at, term, voted_for, keep(writes_, std::move(done)));
    }

    void drop_prefix(log_position to) {
        if (!is_closed_) rt_.log().drop_prefix(rt_.group(), to);
    }

    void read(log_index from, log_index to, std::size_t bytes_max, records_handler done) {
        if (is_closed_) return refuse([done = std::move(done)](storage_error why) { done({}, std::move(why)); });
        rt_.log().read({rt_.group(), from, to, bytes_max, keep(reads_, std::move(done))});
    }

    /// The size of the group's live records.
    std::uint64_t bytes() const { return rt_.log().live_bytes(rt_.group()); }

    /// Drops the handlers that have not run. Their writes go on. Later calls fail with `halted`.
    void close() {
        is_closed_ = true;
        alive_.begin_anew();
        writes_.clear();
        reads_.clear();
    }

private:
    /// Puts `done` among `handlers`. Returns a handler that calls it, and that may outlive this object.
    template <class Handler>
    Handler keep(std::list<Handler>& handlers, Handler done) {
        const auto kept = handlers.insert(handlers.end(), std::move(done));
        return alive_.guard([this, &handlers, kept](auto... results) {
            const Handler handler = std::move(*kept);
            handlers.erase(kept);
            rt_.contain([&] { handler(std::move(results)...); });
        });
    }

    void refuse(appended_handler done) {
        rt_.post([answer = keep(writes_, std::move(done))] { answer({errc::halted, {}}); });
    }

    GroupRuntime& rt_;
    std::list<appended_handler> writes_;
    std::list<records_handler> reads_;
    bool is_closed_ = false;
    lifetime alive_;
};

}  // namespace lockstep::storage
