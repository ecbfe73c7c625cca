// What a history needs of its node. All functions run on the event loop, and no callback runs inside its call.
#pragma once

#include <lockstep/base/result.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/content/chunk.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace lockstep::history {

/// How far the node's directory has come.
struct arrivals {
    log_index index{};               ///< all edits up to here are written, except for `unwritten`
    std::set<entry_id> unwritten{};  ///< entries that wait for a person
};

/// A replaced file that the node keeps, because a program may have it open.
struct kept_file {
    content_hash hash;
    std::string path;
};

class host {
public:
    using chunks_handler = unique_function<void(std::vector<result<shared_bytes>>)>;
    using all_chunks_handler = unique_function<void(std::optional<std::vector<shared_bytes>>)>;

    struct store_usage {
        std::uint64_t bytes = 0;
        std::uint64_t retired_bytes = 0;      ///< the part that was in the directory before, and took no new room
        std::uint64_t retired_bytes_max = 0;  ///< how much of that part its disks can spare
    };

    // --- the runtime ---
    virtual time_point now() const = 0;
    virtual std::int64_t wall_ms() const = 0;
    virtual std::uint64_t random() = 0;
    virtual void post(task f) = 0;
    virtual void schedule(time_point at, task f) = 0;
    virtual void offload(lane on, task job, task done) = 0;
    virtual void turn_soon() = 0;
    virtual void observe(report r) = 0;

    // --- the tree and the log ---
    virtual const folder::tree& committed() const = 0;
    virtual log_index applied() const = 0;
    virtual log_index snapshot() const = 0;
    virtual log_index log_base() const = 0;
    /// The inline content of the log entry at `index`, unchecked.
    virtual void read_logged(log_index index, unique_function<void(std::optional<shared_bytes>)> done) = 0;
    /// Saves a snapshot and drops the log up to `index`. Does nothing while another cut is under way.
    virtual void cut_log(log_index index) = 0;

    // --- the chunk store ---
    virtual store_usage usage() const = 0;
    /// 0 if the store lacks the chunk.
    virtual std::uint64_t bytes_of(const content_hash& chunk) const = 0;
    /// Neither protects the chunks from a collection, nor fetches missing ones.
    /// Errors: not_found if a chunk is missing or damaged; would_block if a later read may succeed.
    virtual void peek(const std::vector<content_hash>& chunks, chunks_handler done) = 0;
    virtual bool lacks_room() const = 0;

    // --- the directory ---
    virtual std::vector<kept_file> kept_files() const = 0;

    // --- the other members ---
    virtual node_id self() const = 0;
    virtual std::set<node_id> peers() const = 0;
    /// See reader::catch_up().
    virtual void catch_up(unique_function<void(bool)> done) = 0;
    /// Why the cluster cannot take a purge; empty if it can.
    virtual std::string why_no_purge() const = 0;

    // --- contents that may be stored once ---
    virtual bool may_be_thin(std::uint64_t size) const = 0;
    /// Whether the directory may have this node's only copy of a content of the tree.
    virtual bool lacks_spare(const content_hash& manifest) const = 0;
    /// The bytes that keeping a chunk costs. 0 if the node lacks it, or a thin file of the tree has it.
    virtual std::uint64_t old_bytes_of(const content_hash& chunk) const = 0;
    virtual std::set<node_id> data_peers() const = 0;
    virtual bool is_connected(node_id peer) const = 0;
    virtual void find_holdings(const holdings_query& query, unique_function<void(holdings_answer)> done) = 0;
    /// The answer comes to service::peer_holds().
    virtual void ask_holdings(node_id peer, const holdings_query& query) = 0;
    /// See chunk_gatherer. Returns a ticket.
    virtual std::uint64_t gather(std::vector<content::chunk_ref> chunks, node_id source, all_chunks_handler done) = 0;
    virtual void cancel_gather(std::uint64_t ticket) = 0;

protected:
    ~host() = default;
};

}  // namespace lockstep::history
