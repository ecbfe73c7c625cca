// Spares the link when somebody has brought files to a node by other means while it was away. If a log entry names a
// large content that this node has not heard of, the file at the entry's path is read first, and fetching pauses
// meanwhile. Chunks are named by their hashes, so a file with another content cannot supply wrong data.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/content/plain_files.hpp>
#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/mirror/local/local_source.hpp>
#include <lockstep/folder/tree/apply.hpp>
#include <lockstep/raft/message.hpp>

#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

struct local_copies_options {
    content::chunking cuts;
    std::size_t piece_bytes = 0;
    unique_function<sync::root_location()> root;
};

/// `Exchange` is a content_exchange. Runs on the event loop.
template <runtime Runtime, file_system FileSystem, class Exchange>
class local_copies {
public:
    local_copies(Runtime& rt, FileSystem& fs, Exchange& exchange, local_copies_options options)
        : rt_(rt), fs_(fs), exchange_(exchange), options_(std::move(options)) {}

    /// Call before the contents of the entries are fetched.
    void look_for(const raft::append_request& append, const folder::tree& committed) {
        for (const raft::entry& e : append.entries) {
            if (e.kind != raft::entry_kind::command || !is_chunked_command(e.data.view())) continue;
            const auto command = decode_command(e.data);
            if (command && folder::well_formed(*command)) add(*command, committed);
        }
        begin_if_idle();
    }

    /// The same for a new file that a peer is about to propose, as founders with equal directories do. Calls `then`
    /// afterwards, perhaps inside the call. Drops it if an earlier call for that path still waits.
    void look_for(const content::file_label& file, const shared_bytes& manifest, task then) {
        if (after_waiting_.contains(file.path) || after_reading_.contains(file.path)) return;
        if (!is_worth_a_look(file, manifest)) return then();
        waiting_.push_back({file.path, std::nullopt, file.size});
        after_waiting_.emplace(file.path, std::move(then));
        begin_if_idle();
    }
    void close() { alive_.end(); }

private:
    /// Limits the files that wait to be read, and those that are remembered as read.
    static constexpr std::size_t files_max = 1 << 16;
    /// The files may have other contents, and later entries wait. So after this time, fetching goes on beside reading.
    static constexpr duration pause_max = std::chrono::seconds(20);

    bool is_worth_a_look(const content::file_label& file, const shared_bytes& manifest) {
        if (exchange_.is_full() || waiting_.size() == files_max || exchange_.has(sha256(manifest.view()))) return false;
        if (seen_.size() == files_max) seen_.clear();
        return seen_.emplace(file.path, file.size).second;
    }

    /// A file that would be thin is not copied. A scan finds it.
    void add(const folder::command& command, const folder::tree& committed) {
        const content::file_label label{command.path, command.size};
        if (exchange_.would_be_thin(label) || !is_worth_a_look(label, command.content)) return;
        sync::source_file file{command.path, std::nullopt, command.size};
        const auto id = committed.resolve(command.path);
        if (const folder::entry* known = id ? committed.find(*id) : nullptr; known && known->size == command.size)
            file.known_mtime_ns = known->mtime_ns;
        waiting_.push_back(std::move(file));
    }

    void begin_if_idle() {
        if (source_ || waiting_.empty()) return;
        exchange_.pause_fetching(true);
        pause_ends_at_ = rt_.now() + pause_max;
        begin();
    }

    void begin() {
        for (const auto& [path, then] : std::exchange(after_reading_, std::exchange(after_waiting_, {}))) then();
        source_ = std::make_shared<sync::local_source<FileSystem>>(fs_, options_.root(), std::exchange(waiting_, {}),
                                                                   options_.cuts, options_.piece_bytes);
        read_on();
    }

    void read_on() {
        if (pause_ends_at_ <= rt_.now()) exchange_.pause_fetching(false);
        offload(
            rt_, lane::reads, [source = source_] { return source->next(); },
            alive_.guard([this](std::vector<content::named_chunk> found) {
                if (found.empty()) return waiting_.empty() ? end() : begin();
                // The last callback runs only if the disk is full. Freeing space may need fetches.
                exchange_.store(std::move(found), alive_.guard([this] { read_on(); }), [this, alive = alive_.watch()] {
                    if (!alive.expired()) end();
                    return false;
                });
            }));
    }

    void end() {
        source_.reset();
        waiting_.clear();
        after_waiting_.clear();  // peers repeat their queries
        for (const auto& [path, then] : std::exchange(after_reading_, {})) then();
        exchange_.pause_fetching(false);
    }

    Runtime& rt_;
    FileSystem& fs_;
    Exchange& exchange_;
    local_copies_options options_;
    std::shared_ptr<sync::local_source<FileSystem>> source_;  ///< null unless files are being read
    std::vector<sync::source_file> waiting_;
    std::set<std::pair<std::string, std::uint64_t>> seen_;  ///< paths and sizes; a log may have many versions of a file
    std::map<std::string, task> after_waiting_, after_reading_;  ///< for the paths in waiting_, and in source_
    time_point pause_ends_at_{};
    lifetime alive_;
};

}  // namespace lockstep
