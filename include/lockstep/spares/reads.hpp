// Reads chunks from plain files. Users and disks may change a file at any time, so each chunk is hashed.
#pragma once

#include <lockstep/spares/context.hpp>

namespace lockstep::spares {

/// Fails with corrupt if the file has other bytes there. Blocking.
inline result<shared_bytes> read_chunk(source_file& file, std::uint64_t offset, const content::chunk_ref& chunk) {
    byte_buffer bytes(chunk.bytes);
    const auto got = file.read_at(offset, bytes);
    if (!got) return got.error();
    if (*got != bytes.size() || sha256(byte_view(bytes)) != chunk.hash) return make_error_code(errc::corrupt);
    return shared_bytes(std::move(bytes));
}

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
        for (const spot& s : spots_.at(i)) {
            if (std::exchange(opened_, s.file) != s.file) file_ = disk_->open(*s.file);
            auto bytes = file_ ? read_chunk(**file_, s.offset, s.chunk) : file_.error();
            if (bytes) return std::move(*bytes);
            if (bytes.error() != errc::too_many_open_files) failed_.emplace(*s.manifest, *s.file);
        }
        return std::nullopt;
    }
    void close() override { file_ = nullptr; }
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

    context& context_;
    std::weak_ptr<const int> alive_ = context_.alive.watch();
    std::shared_ptr<files> disk_;
    std::map<content_hash, std::vector<place>> places_;
    std::vector<std::vector<spot>> spots_;  ///< for each chunk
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
        error_code why;
        for (const content::chunk_ref& chunk : first_piece(std::span(c.chunks).subspan(c.next), bytes)) {
            if (!why) why = read_chunk(**file, c.offset, chunk).error();
            c.offset += chunk.bytes;
            ++c.next;
        }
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
