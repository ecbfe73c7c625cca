// Reads chunks from plain files. Users and disks may change a file at any time, so each chunk is hashed.
#pragma once

#include <lockstep/content/hash_each.hpp>
#include <lockstep/folder/spares/context.hpp>

namespace lockstep::spares {

/// Reads chunks one by one, and then hashes them together. Blocking.
class checked_reads {
public:
    void read(source_file& file, std::uint64_t offset, const content::chunk_ref& chunk) {
        auto [bytes, room] = shared_bytes::for_overwrite(chunk.bytes);
        const auto got = file.read_at(offset, room);
        if (!got || *got != room.size()) return add_failure(got ? make_error_code(errc::corrupt) : got.error());
        results_.emplace_back(std::move(bytes));
        expected_.push_back(chunk.hash);
    }
    void add_failure(error_code why) {
        results_.emplace_back(why);
        expected_.emplace_back();
    }

    /// One result for each call. The error is corrupt if the file has other bytes there.
    std::vector<result<shared_bytes>> finish() {
        std::vector<byte_view> views;
        for (const auto& bytes : results_) views.push_back(bytes ? bytes->view() : byte_view());
        const std::vector<content_hash> hashes = content::detail::hash_each(views);
        for (std::size_t i = 0; i < hashes.size(); ++i)
            if (results_[i] && hashes[i] != expected_[i]) results_[i] = make_error_code(errc::corrupt);
        return std::move(results_);
    }

private:
    std::vector<result<shared_bytes>> results_;
    std::vector<content_hash> expected_;
};

class located_reads final : public content::file_reads {
public:
    located_reads(context& shared, std::span<const content_hash> chunks) : context_(shared), disk_(shared.disk) {
        for (const content_hash& hash : chunks) {
            auto& spots = spots_.emplace_back();
            shared.known.index.any_of(hash, [&](const known_content* c, std::uint64_t offset, std::uint32_t bytes) {
                const auto [at, is_new] = places_.try_emplace(c->manifest);
                if (is_new) at->second = shared.known.places_of(*c);
                for (const place& file : at->second) spots.push_back({&at->first, &file, offset, {hash, bytes}});
                return spots.size() >= spots_max;
            });
        }
    }
    bool empty() const noexcept { return places_.empty(); }

    std::optional<shared_bytes> read(std::size_t i) override {
        found_.resize(spots_.size());
        while (!found_.at(i) && tried_ < spots_[i].size()) try_next_spots();
        return found_[i];
    }
    void close() override {
        file_ = nullptr;
        found_.clear();
    }
    void report() override {
        if (alive_.expired()) return;
        context_.follow();
        for (const auto& [manifest, at] : failed_) context_.failed(manifest, at);
    }

private:
    static constexpr std::size_t spots_max = 64;
    struct spot {
        const content_hash* manifest;
        const place* file;
        std::uint64_t offset;
        content::chunk_ref chunk;
    };

    /// Tries one more spot of each chunk that is still missing.
    void try_next_spots() {
        checked_reads reads;
        std::vector<std::size_t> missing;
        for (std::size_t i = 0; i < spots_.size(); ++i) {
            if (found_[i] || tried_ >= spots_[i].size()) continue;
            missing.push_back(i);
            const spot& s = spots_[i][tried_];
            if (std::exchange(opened_, s.file) != s.file) file_ = disk_->open(*s.file);
            if (file_) reads.read(**file_, s.offset, s.chunk);
            else reads.add_failure(file_.error());
        }
        auto results = reads.finish();
        for (std::size_t i = 0; i < missing.size(); ++i) {
            const spot& s = spots_[missing[i]][tried_];
            if (results[i]) found_[missing[i]] = std::move(*results[i]);
            else if (!lockstep::detail::is_shortage(results[i].error())) failed_.emplace(*s.manifest, *s.file);
        }
        ++tried_;
    }

    context& context_;
    std::weak_ptr<const int> alive_ = context_.alive.watch();
    std::shared_ptr<files> disk_;
    std::map<content_hash, std::vector<place>> places_;
    std::vector<std::vector<spot>> spots_;            ///< for each chunk
    std::vector<std::optional<shared_bytes>> found_;  ///< likewise
    std::size_t tried_ = 0;                           ///< number of spots of each missing chunk
    const place* opened_ = nullptr;
    result<std::unique_ptr<source_file>> file_;
    std::set<std::pair<content_hash, place>> failed_;
};

struct comparison {
    place file;
    std::optional<file_status> stamps;
    chunk_list chunks;  ///< if empty, only the stamps are compared
    std::size_t next = 0;
    std::uint64_t offset = 0;
};

/// Compares a file with its chunks, a piece in each job. Errors: busy if the stamps differ; corrupt if only the bytes
/// do; those of the disk.
inline void compare(context& shared, comparison wanted, unique_function<void(error_code)> done) {
    auto job = [c = std::move(wanted), bytes = shared.limits.piece_bytes](files& disk) mutable -> result<comparison> {
        const auto file = disk.open(c.file);
        if (!file) return file.error();
        checked_reads reads;
        for (const content::chunk_ref& chunk : first_piece(std::span(c.chunks).subspan(c.next), bytes)) {
            reads.read(**file, c.offset, chunk);
            c.offset += chunk.bytes;
            ++c.next;
        }
        error_code why;
        for (const auto& read : reads.finish())
            if (!why) why = read.error();
        const auto status = (*file)->status();
        if (!status) return status.error();
        if (c.stamps && !sync::same_state(*status, *c.stamps)) return make_error_code(errc::busy);
        if (!why && c.next != 0 && c.next == c.chunks.size() && status->size != c.offset) why = errc::corrupt;
        if (why) return why;
        return std::move(c);
    };
    shared.run(lane::reads, std::move(job), [&shared, then = std::move(done)](result<comparison> c) mutable {
        if (c && c->next < c->chunks.size()) compare(shared, std::move(*c), std::move(then));
        else then(c.error());
    });
}

/// Copies chunks into the packs from the nearest place, a piece at a time.
class packer {
public:
    explicit packer(context& shared) : context_(shared) {}

    /// `done` may run inside the call. Errors: no_space, no_content. Precondition: no other call is under way.
    void pack(chunk_list chunks, unique_function<void(error_code)> done) {
        const auto free = context_.node.free_bytes();
        const std::uint64_t bytes = size_of(chunks), margin = margin_pieces * context_.limits.piece_bytes;
        if (bytes != 0 && (context_.node.is_full() || (free && *free < bytes + margin))) return done(errc::no_space);
        chunks_ = std::move(chunks);
        next_ = 0;
        done_ = std::move(done);
        go_on();
    }

    void turn() {
        if (give_up_at_ > context_.now()) return;
        context_.node.cancel_gather(ticket_);
        end(errc::no_content);
    }

private:
    static constexpr std::uint64_t margin_pieces = 4;  ///< left free for the log
    static constexpr duration patience = std::chrono::seconds(30);

    void go_on() {
        if (next_ == chunks_.size()) return end({});
        const chunk_list piece = first_piece(std::span(chunks_).subspan(next_), context_.limits.piece_bytes);
        next_ += piece.size();
        give_up_at_ = context_.now() + patience;
        auto store = [this, piece](std::optional<std::vector<shared_bytes>> bytes) {
            give_up_at_ = never;
            if (!bytes) return end(errc::no_content);
            std::vector<content::named_chunk> named;
            for (std::size_t i = 0; i < piece.size(); ++i) named.push_back({piece[i].hash, (*bytes)[i]});
            context_.node.pack(std::move(named),
                               context_.later([this](bool is_packed) { is_packed ? go_on() : end(errc::no_space); }));
        };
        ticket_ = context_.node.gather(piece, no_node, context_.later(std::move(store)));
    }

    void end(error_code why) {
        give_up_at_ = never;
        chunks_ = chunk_list();
        std::exchange(done_, {})(why);
    }

    context& context_;
    chunk_list chunks_;
    std::size_t next_ = 0;
    std::uint64_t ticket_ = 0;
    time_point give_up_at_ = never;
    unique_function<void(error_code)> done_;
};

}  // namespace lockstep::spares
