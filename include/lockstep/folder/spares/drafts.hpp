// Writes arriving contents straight into files in staging, in order. A complete draft is a private copy: it counts for
// the majority, and the writer later moves it into the directory.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/folder/spares/context.hpp>
#include <lockstep/folder/spares/file_rules.hpp>

#include <deque>
#include <ranges>

namespace lockstep::spares {

class drafts {
public:
    struct outcome {
        content_hash manifest;
        error_code error;  ///< after no_content, the draft goes on while it is wanted
    };

    explicit drafts(context& shared) : context_(shared) {}

    static place place_of(const content_hash& manifest, const std::string& volume) {
        return {area::staging, volume, std::string(sync::draft_prefix) + manifest.to_string()};
    }

    /// Call with the chunks of a file that a peer is still reading, from number `first` on.
    void announced(node_id peer, const content::file_label& file, const std::string& volume, std::uint64_t first,
                   std::span<const content::chunk_ref> chunks) {
        draft* d = find_announced(peer, file.path);
        if (first == 0 && d) remove(*std::exchange(d, nullptr));
        const bool has_room = drafts_.size() - by_manifest_.size() < announced_max;
        if (first == 0 && has_room && !names_.contains(part_of(file, volume))) d = &begin(peer, file, volume);
        if (!d || d->chunks.size() != first || first > announced_chunks_max) return;
        d->chunks.append_range(chunks);
        d->wanted_at = context_.now();
        d->is_withdrawn = false;
    }
    /// Stops fetching the announced chunks. The draft stays for a while, since the file may only have grown.
    void withdrawn(node_id peer, const std::string& path) {
        draft* const d = find_announced(peer, path);
        if (!d) return;
        d->is_withdrawn = true;
        stop_gathering(*d);
    }

    /// Begins or continues the draft of a content. It grows until unwant(), and take_outcomes() tells its end.
    void want(const content_hash& manifest, const content::file_label& file, const std::string& volume,
              const chunk_list& chunks, node_id source) {
        if (!has(manifest)) {
            draft* d = find_announced(source, file.path);
            if (d && std::ranges::mismatch(d->chunks, chunks).in1 != d->chunks.end())
                remove(*std::exchange(d, nullptr));
            sometimes(probe::draft_continued, d != nullptr && d->written != 0);
            if (!d) d = &begin(source, file, volume);
            d->manifest = manifest;
            d->chunks = chunks;
            by_manifest_[manifest] = d;
        }
        by_manifest_.at(manifest)->is_wanted = true;
    }
    void unwant(const content_hash& manifest) {
        if (!has(manifest)) return;
        draft& d = *by_manifest_.at(manifest);
        d.is_wanted = false;
        d.wanted_at = context_.now();
        stop_gathering(d);
        if (d.bytes == 0 && !d.is_writing && !d.resumes) remove(d);
    }

    bool has(const content_hash& manifest) const { return by_manifest_.contains(manifest); }
    bool is_announced(node_id peer, const std::string& path) { return find_announced(peer, path) != nullptr; }
    std::uint64_t bytes_of(const content_hash& manifest) const {
        return has(manifest) ? by_manifest_.at(manifest)->bytes : 0;
    }
    std::uint64_t bytes_missing() const {
        std::uint64_t bytes = 0;
        for (const auto& [number, d] : drafts_) {
            if (d.is_fetched_ahead()) bytes += size_of(std::span(d.chunks).subspan(d.written));
            else if (d.is_wanted) bytes += d.label.size - std::min(d.label.size, d.bytes);
        }
        return bytes;
    }
    /// A draft whose chunks no peer has may wait for ever, and does not count.
    bool are_growing() const {
        return std::ranges::any_of(drafts_, [](const auto& numbered) { return numbered.second.is_writing; });
    }
    std::vector<outcome> take_outcomes() { return std::exchange(outcomes_, {}); }

    /// Call with an incomplete file that is on the disk. A draft of the same path and size resumes it.
    void found(const place& part) {
        if (!names_.contains(part)) strays_.try_emplace(part, context_.now());
    }

    /// Call before a scrub. A draft that a job is just writing stays, and has_leftovers() tells that.
    void remove_unwanted() {
        remove_idle({});
        last_before_scrub_ = last_;
    }
    /// Whether the disk has incomplete files that another remove_unwanted() should remove.
    bool has_leftovers() const {
        const auto is_left = [this](const draft& d) {
            return d.number <= last_before_scrub_ && !d.is_wanted && !d.is_fetched_ahead();
        };
        return !strays_.empty() || std::ranges::any_of(drafts_ | std::views::values, is_left);
    }
    /// Removes the incomplete drafts that nobody has wanted for this long.
    void remove_idle(duration idle) {
        const time_point now = context_.now();
        for (auto at = drafts_.begin(); at != drafts_.end();) {
            draft& d = at++->second;
            if (detail::may_go({.is_wanted = d.is_wanted, .is_writing = d.is_writing, .idle_for = now - d.wanted_at},
                               idle))
                remove(d);
        }
        std::erase_if(strays_, [&](const auto& stray) {
            if (!detail::may_go({.idle_for = now - stray.second}, idle)) return false;
            context_.run(
                lane::large, [at = stray.first](files& disk) { return disk.remove(at, /*is_durable=*/false); },
                [](const result<>&) {});
            return true;
        });
    }

    void turn() {
        std::size_t growing = 0;
        for (auto& [number, d] : drafts_) {
            const bool has_work = d.is_fetched_ahead() ? d.written < d.chunks.size() : d.is_wanted;
            if (!has_work || d.paused_until > context_.now()) continue;
            if (++growing > growing_max) break;
            if (!d.resumes) gather(d);
            if (!d.is_writing) write(d);
        }
    }

    void check_invariants() const {
        std::size_t requests = 0;
        for (const auto& [number, d] : drafts_) requests += d.requests.size();
        LOCKSTEP_ASSERT(requests == requests_);
    }

private:
    static constexpr std::size_t announced_max = 8;
    static constexpr std::size_t announced_chunks_max = 1 << 20;  ///< the rest waits for the manifest
    static constexpr std::size_t growing_max = 8;
    /// Requests in memory, each of a quarter of `piece_bytes`. A growing draft may always have one.
    static constexpr std::size_t requests_max = 12;
    static constexpr duration ask_again_after = std::chrono::seconds(1);

    struct request {
        std::size_t first = 0;  ///< the number of its first chunk
        std::uint64_t ticket = 0;
        std::optional<std::vector<shared_bytes>> bytes{};
    };
    struct draft {
        std::uint64_t number = 0;
        place at;
        content::file_label label;
        node_id source;
        content_hash manifest;  ///< empty while the chunks are only announced
        chunk_list chunks;
        std::shared_ptr<draft_file> file;
        std::deque<request> requests;
        std::size_t requested = 0;  ///< chunks
        std::size_t written = 0;    ///< chunks, with those of the running job
        std::uint64_t bytes = 0;    ///< of the written chunks
        time_point wanted_at{};
        time_point paused_until{};
        bool is_wanted = false;
        bool is_writing = false;
        bool resumes = false;  ///< the file may have more chunks from an earlier run
        bool has_room = false;
        bool is_withdrawn = false;  ///< the peer will not propose the announced chunks

        bool is_fetched_ahead() const noexcept { return manifest.empty() && !is_withdrawn; }
    };

    static place part_of(const content::file_label& file, const std::string& volume) {
        const content_hash key = sha256(as_bytes(std::to_string(file.size) + "/" + file.path));
        return {area::staging, volume, std::string(sync::part_prefix) + key.to_string()};
    }

    draft* find(std::uint64_t number) { return drafts_.contains(number) ? &drafts_.at(number) : nullptr; }
    draft* find_announced(node_id peer, const std::string& path) {
        if (drafts_.size() == by_manifest_.size()) return nullptr;
        for (auto& [number, d] : drafts_)
            if (d.manifest.empty() && d.source == peer && d.label.path == path) return &d;
        return nullptr;
    }

    draft& begin(node_id source, const content::file_label& file, const std::string& volume) {
        draft& d = drafts_[++last_];
        d.number = last_;
        d.at = part_of(file, volume);
        if (names_.contains(d.at)) d.at.name += "-" + std::to_string(last_);
        names_.insert(d.at);
        d.label = file;
        d.source = source;
        d.resumes = strays_.erase(d.at) != 0;
        return d;
    }

    void gather(draft& d) {
        while (d.requested < d.chunks.size() && (d.requests.empty() || requests_ < requests_max)) {
            const std::size_t first = d.requested;
            chunk_list piece = first_piece(std::span(d.chunks).subspan(first), context_.limits.piece_bytes / 4);
            d.requested += piece.size();
            // A hole is a run of equal chunks, which travels once.
            for (; d.requested < d.chunks.size() && d.chunks[d.requested] == piece.back(); ++d.requested)
                piece.push_back(piece.back());
            auto arrived = [this, &d, first](std::optional<std::vector<shared_bytes>> bytes) {
                if (!bytes) return lacks_chunk(d);
                std::ranges::find(d.requests, first, &request::first)->bytes = std::move(bytes);
            };
            d.requests.push_back({first, context_.node.gather(std::move(piece), d.source, context_.later(arrived))});
            ++requests_;
        }
    }

    void stop_gathering(draft& d) {
        for (const request& r : d.requests) context_.node.cancel_gather(r.ticket);
        requests_ -= std::exchange(d.requests, {}).size();
        d.requested = d.written;
    }

    void lacks_chunk(draft& d) {
        stop_gathering(d);
        d.paused_until = context_.now() + ask_again_after;
        if (!d.manifest.empty()) outcomes_.push_back({d.manifest, errc::no_content});
    }

    /// Runs `job(draft_file&)`, and then `done(draft&, result)` if it succeeded and the draft still exists.
    template <class Job, class Done>
    void run(draft& d, Job job, Done done) {
        LOCKSTEP_ASSERT(!d.is_writing);
        if (!d.file) d.file = context_.disk->new_draft(d.at);
        d.is_writing = true;
        context_.run(
            lane::large, [file = d.file, work = std::move(job)](files&) { return work(*file); },
            [this, number = d.number, done](const auto& made) {
                draft* const still = find(number);
                if (!still) return;
                still->is_writing = false;
                still->wanted_at = context_.now();
                if (made) return done(*still, made);
                if (!still->manifest.empty()) outcomes_.push_back({still->manifest, made.error()});
                remove(*still);
            });
    }

    void write(draft& d) {
        if (d.written == d.chunks.size()) return finish(d);
        if (d.resumes) return resume(d);
        std::vector<shared_bytes> piece;
        for (; !d.requests.empty() && d.requests.front().bytes; d.requests.pop_front(), --requests_)
            piece.append_range(*d.requests.front().bytes);
        if (piece.empty()) return;
        std::optional<std::uint64_t> room;
        if (!std::exchange(d.has_room, true)) {
            const std::uint64_t all = d.manifest.empty() ? d.label.size : size_of(without_runs(d.chunks));
            room = all - std::min(all, d.bytes);
        }
        advance(d, piece.size());
        run(
            d, [bytes = std::move(piece), room](draft_file& file) { return file.append(bytes, room); },
            [](draft&, const result<>&) {});
    }

    static void advance(draft& d, std::size_t chunks) {
        LOCKSTEP_ASSERT(d.written + chunks <= d.chunks.size());
        d.bytes += size_of(std::span(d.chunks).subspan(d.written, chunks));
        d.written += chunks;
    }

    void resume(draft& d) {
        const chunk_list piece = first_piece(std::span(d.chunks).subspan(d.written), context_.limits.piece_bytes);
        run(
            d, [piece](draft_file& file) { return result<std::size_t>(file.resume(piece)); },
            [count = piece.size()](draft& resumed, const result<std::size_t>& kept) {
                sometimes(probe::draft_resumed, *kept != 0);
                advance(resumed, *kept);
                resumed.requested = resumed.written;
                resumed.resumes = *kept == count;
            });
    }

    void finish(draft& d) {
        LOCKSTEP_ASSERT(!d.manifest.empty() && d.written == d.chunks.size());
        const place to = place_of(d.manifest, d.at.volume);
        if (context_.vanishing.contains(to)) return;
        if (context_.known.find_extra(to) && !catalog::has_failed(context_.known.add(d.manifest), to)) {
            context_.known.list(context_.known.add(d.manifest), d.chunks);  // a sweep has found one meanwhile
            outcomes_.push_back({d.manifest, {}});
            d.is_wanted = false;
            return context_.node.turn_soon();
        }
        context_.known.remove_extra(to);  // a damaged one, which no collection may delete after the rename
        run(
            d, [to, size = d.bytes](draft_file& file) { return file.finish(to.name, size); },
            [this, to](draft& whole, const result<std::uint64_t>& checksum) {
                known_content& c = context_.known.add(whole.manifest);
                context_.known.list(c, whole.chunks);
                context_.known.add_extra(to, c, role::draft).checksum = *checksum;
                outcomes_.push_back({whole.manifest, {}});
                whole.file.reset();
                whole.resumes = false;
                remove(whole);
            });
    }

    void remove(draft& d) {
        stop_gathering(d);
        if (d.file) context_.node.offload(lane::large, [file = d.file] { file->remove(); }, [] {});
        else if (d.resumes) strays_.emplace(d.at, d.wanted_at);
        names_.erase(d.at);
        by_manifest_.erase(d.manifest);
        drafts_.erase(std::uint64_t(d.number));
    }

    context& context_;
    std::map<std::uint64_t, draft> drafts_;  ///< the oldest comes first
    std::map<content_hash, draft*> by_manifest_;
    std::set<place> names_;
    std::map<place, time_point> strays_;  ///< with the time at which each was found
    std::vector<outcome> outcomes_;
    std::size_t requests_ = 0;
    std::uint64_t last_ = 0;
    std::uint64_t last_before_scrub_ = 0;
};

}  // namespace lockstep::spares
