// Chunks that a node holds outside its packs: in thin files, drafts and content files. This is the view that transfers
// and collections have of them. folder/spares/service.hpp implements it; a node without a directory has no such files.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/content/chunk.hpp>

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace lockstep::content {

/// The file that a content is meant for. Only a hint: it decides where the content is stored.
struct file_label {
    std::string path;  ///< empty if the file is unknown
    std::uint64_t size = 0;

    friend bool operator==(const file_label&, const file_label&) = default;
};

/// The reads of one background job.
class file_reads {
public:
    virtual ~file_reads() = default;
    /// Blocking. Tries each place of the i-th chunk, until the bytes have the chunk's hash.
    virtual std::optional<shared_bytes> read(std::size_t i) = 0;
    /// Call at the end of the job.
    virtual void close() = 0;
    /// Call on the event loop afterwards. The places that failed then stop counting.
    virtual void report() = 0;
};

/// How much of a needed content belongs into the packs.
enum class pack_need : std::uint8_t {
    whole,         ///< missing chunks are fetched
    what_is_here,  ///< missing chunks are no damage
    lists_only,
};

/// All functions run on the event loop.
class plain_files {
public:
    /// Whether contents of this size may be outside the packs, on this node or on a peer.
    virtual bool concerns(std::uint64_t size) const = 0;
    /// Whether a budget for spares is in force. Without one, this node's packs get every version of every file.
    virtual bool has_budget() const = 0;
    /// Whether a file has the chunk, as far as the node knows. A running collection then keeps that file.
    virtual bool holds(const content_hash& chunk) = 0;
    /// Like holds(), but also counts files that failed to be read, and protects none.
    virtual bool may_hold(const content_hash& chunk) = 0;
    /// Null if no file has any of the chunks. Empty hashes are skipped.
    virtual std::shared_ptr<file_reads> locate(std::span<const content_hash> chunks) = 0;

    // --- arriving contents ---
    /// Whether a content that is not here yet would arrive without a spare.
    virtual bool would_be_thin(const file_label& file) = 0;

    /// Call before a file's content is fetched. Other contents, such as snapshots, always go into packs.
    virtual void expect(const content_hash& manifest, const file_label& file) = 0;
    /// A peer sends chunks ahead; with `first`, in order from that number on. False if they belong into packs.
    virtual bool take_ahead(node_id peer, const file_label& file, std::optional<std::uint64_t> first,
                            std::span<const chunk_ref> chunks) = 0;
    /// The peer will not propose the file whose chunks it has sent ahead.
    virtual void withdraw_ahead(node_id /*peer*/, const file_label& /*file*/) {}
    /// `done` gets the chunks that belong into packs, once the others are durable in files. It may run inside the call.
    virtual void receive(std::uint64_t ticket, const content_hash& manifest, std::vector<chunk_ref> chunks,
                         node_id source, unique_function<void(std::vector<chunk_ref>)> done) = 0;
    /// How many bytes the draft has that receive() waits for. Nothing if it waits for no draft.
    virtual std::optional<std::uint64_t> drafted(std::uint64_t ticket) const = 0;
    /// How many bytes the wanted drafts still lack, with the chunks that peers have announced.
    virtual std::uint64_t bytes_missing() const = 0;
    virtual void cancel(std::uint64_t ticket) = 0;
    /// Calls `done` once the next start would know that this entry is committed. It may run inside the call.
    virtual void record_committed(log_position at, unique_function<void()> done) = 0;

    // --- collections ---

    /// False until the node knows what its files hold.
    virtual bool is_ready() const = 0;
    /// The size of the content files that the tree does not need.
    virtual std::uint64_t old_bytes() const = 0;
    /// The size of a chunk if a file has it, or else 0. Protects no file.
    virtual std::uint64_t bytes_of(const content_hash& chunk) = 0;
    virtual void begin_collection() = 0;
    /// Whether the running collection needs a call of collect().
    virtual bool collects() const = 0;
    virtual pack_need need_of(const content_hash& manifest, std::uint64_t size) = 0;
    /// Whether a file of the tree stands in for the chunk, so that the past needs no other copy.
    virtual bool covers(const content_hash& chunk) = 0;
    /// Call after the packs were collected. Removes the files that the sorted chunks `live` do not need. With `scrubs`,
    /// no other chunk may stay. `done` may run inside the call.
    virtual void collect(std::vector<content_hash> live, bool scrubs,
                         unique_function<void(bool left_garbage)> done) = 0;

protected:
    ~plain_files() = default;
};

}  // namespace lockstep::content
