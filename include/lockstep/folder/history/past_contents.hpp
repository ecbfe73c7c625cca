// Reads the content of a past or present file from the chunk store or the log. Runs on the event loop.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/folder/history/chunk_lists.hpp>
#include <lockstep/folder/history/reader.hpp>

#include <memory>
#include <utility>
#include <vector>

namespace lockstep::history {

class past_contents {
public:
    explicit past_contents(host& node) : host_(node) {}
    void close() { alive_.end(); }

    /// `done` may run inside the call.
    void open(const folder::entry& file, unique_function<void(past_content)> done) {
        if (file.size == 0) return done(in_one_piece(shared_bytes{}));
        if (file.manifest.empty()) return open_small(file, /*tries_log=*/true, std::move(done));
        list_chunks(host_, file.manifest, alive_.guard([this, then = std::move(done)](result<chunk_list> list) {
            if (!list) return then({refusal_for(list.error())});
            auto rest = std::make_shared<reading>(reading{std::move(list->data)});
            then({refusal::none, alive_.guard([this, rest](piece_handler next) { read_on(*rest, std::move(next)); })});
        }));
    }

private:
    using piece_handler = unique_function<void(std::optional<shared_bytes>)>;
    static constexpr std::size_t piece_bytes = 1 << 20;

    struct reading {
        std::vector<content::chunk_ref> chunks;
        std::size_t next = 0;
    };

    static refusal refusal_for(error_code why) { return why == errc::would_block ? refusal::busy : refusal::not_kept; }

    /// A compaction may move the content from the log to the store meanwhile.
    void open_small(const folder::entry& file, bool tries_log, unique_function<void(past_content)> done) {
        if (host_.bytes_of(file.hash) != 0)
            return host_.peek({file.hash}, alive_.guard([this, then = std::move(done)](const auto& read) {
                then(read.front() ? in_one_piece(*read.front()) : past_content{refusal_for(read.front().error())});
            }));
        if (!tries_log || file.content_version <= host_.log_base()) return done({refusal::not_kept});
        host_.read_logged(file.content_version,
                          alive_.guard([this, file, then = std::move(done)](std::optional<shared_bytes> bytes) mutable {
                              if (bytes && sha256(bytes->view()) == file.hash) then(in_one_piece(std::move(*bytes)));
                              else open_small(file, /*tries_log=*/false, std::move(then));
                          }));
    }

    past_content in_one_piece(shared_bytes bytes) {
        return {refusal::none, alive_.guard([this, rest = std::move(bytes)](piece_handler done) mutable {
                    host_.post(
                        alive_.guard([then = std::move(done), piece = std::exchange(rest, {})] { then(piece); }));
                })};
    }

    void read_on(reading& rest, piece_handler done) {
        std::vector<content_hash> some;
        for (std::size_t bytes = 0; rest.next < rest.chunks.size() && bytes < piece_bytes; ++rest.next) {
            some.push_back(rest.chunks[rest.next].hash);
            bytes += rest.chunks[rest.next].bytes;
        }
        host_.peek(some, alive_.guard([then = std::move(done)](const auto& read) {
            byte_buffer piece;
            for (const auto& chunk : read) {
                if (!chunk) return then(std::nullopt);
                piece.append_range(chunk->view());
            }
            then(shared_bytes(std::move(piece)));
        }));
    }

    host& host_;
    lifetime alive_;
};

}  // namespace lockstep::history
