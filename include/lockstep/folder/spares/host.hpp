// What spares::service needs of its node. All functions run on the event loop.
#pragma once

#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/mirror/local/path_state.hpp>
#include <lockstep/folder/spares/files.hpp>
#include <lockstep/folder/spares/options.hpp>
#include <lockstep/folder/tree/tree.hpp>
#include <lockstep/raft/configuration.hpp>

namespace lockstep::spares {

using chunk_list = std::vector<content::chunk_ref>;

struct settings : options {
    std::optional<std::uint64_t> budget;  ///< empty for the default
    content::chunking cuts;
    std::size_t piece_bytes = 4 << 20;
};

namespace detail {

/// What the node must do after a turn of the service.
struct output {
    std::vector<node_id> asked{};  ///< the peers to ask for their versions; the answers go to service::peer_synced()
    std::uint64_t released_bytes = 0;  ///< a collection may find this many more bytes unused
    bool wants_collection = false;
    bool doubts_edits = false;  ///< a file has lost chunks that an undecided edit may need
};

}  // namespace detail

/// The replicated directory. Until the mirror works, local() has the records of the last run.
class directory {
public:
    virtual bool works() const = 0;
    virtual const sync::local_tree& local() const = 0;
    /// All edits up to this index are durable in the directory.
    virtual log_index synced() const = 0;
    /// The replaced files that the mirror still watches for late writes.
    virtual std::vector<sync::retired_file> displaced() const = 0;
    /// The file differs from its record, although its timestamps do not. Returns whether that counts as damage.
    virtual bool distrust(const sync::local_record& record) = 0;
    /// The file has the hash of its record.
    virtual void verified(const sync::local_record& record) = 0;
    virtual void standing_of(const std::string& path, unique_function<void(path_standing)> done) = 0;
    /// What keeps the node from committing or writing edits, such as "a leader". Empty if nothing does.
    virtual std::string waiting_for() const = 0;
    /// Offers a file that is about to be deleted. After `true`, the mirror owns it.
    virtual bool adopt_twin(const sync::retired_file& file) = 0;
    virtual void drop_twins() = 0;

protected:
    ~directory() = default;
};

/// No callback runs inside its call.
class host {
public:
    // --- the runtime ---
    virtual time_point now() const = 0;
    virtual std::int64_t wall_ms() const = 0;
    virtual void offload(lane on, task job, task done) = 0;
    virtual void turn_soon() = 0;
    virtual void observe(report r) = 0;
    virtual void fail(std::string why) = 0;

    // --- the tree and the log ---
    virtual const folder::tree& committed() const = 0;
    virtual log_position applied() const = 0;
    /// Nothing if the log does not have the entry.
    virtual std::optional<term> term_at(log_index index) const = 0;

    // --- the chunk store and the peers' chunks ---
    /// Whether the packs have the chunk. A running collection then keeps it.
    virtual bool is_packed(const content_hash& chunk) = 0;
    /// Whether the chunk is being fetched into the packs.
    virtual bool is_awaited(const content_hash& chunk) const = 0;
    virtual void list(const content_hash& manifest, unique_function<void(std::optional<chunk_list>)> done) = 0;
    /// `done` gets false if the disk is full.
    virtual void pack(std::vector<content::named_chunk> chunks, unique_function<void(bool)> done) = 0;
    /// See chunk_gatherer.
    virtual std::uint64_t gather(chunk_list chunks, node_id source,
                                 unique_function<void(std::optional<std::vector<shared_bytes>>)> done) = 0;
    virtual void cancel_gather(std::uint64_t ticket) = 0;
    /// A number that no fetch has.
    virtual std::uint64_t new_ticket() = 0;
    /// Contents that were complete on this node may be so no longer.
    virtual void doubt_contents() = 0;
    /// Of the state's disk.
    virtual std::optional<std::uint64_t> free_bytes() const = 0;
    virtual bool is_full() const = 0;
    /// While this is set, the disk counts as full.
    virtual void set_lacks_room(bool lacks_room) = 0;

    // --- the members ---
    /// Whether the consensus core runs, and the cluster's log format allows thin files. The rest needs that.
    virtual bool allows_thin_files() const = 0;
    virtual node_id self() const = 0;
    virtual const raft::configuration_at& committed_members() const = 0;
    virtual const raft::configuration& newest_members() const = 0;
    virtual bool is_connected(node_id member) const = 0;

protected:
    ~host() = default;
};

}  // namespace lockstep::spares
