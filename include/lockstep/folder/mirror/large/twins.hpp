// Makes repeated appends cheap where files cannot be cloned. Readers must see whole versions, so a node never appends to
// a file in the directory. It keeps the replaced version as a "twin", extends that at the next append, and exchanges
// the two. A twin is no copy of any chunk, and a start deletes it.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/large/twin_file.hpp>
#include <lockstep/folder/mirror/local/thin_files.hpp>

#include <chrono>
#include <deque>
#include <map>

namespace lockstep {

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class twins {
public:
    static constexpr std::size_t twins_max = 16;
    static constexpr duration kept_for = std::chrono::minutes(10);

    /// `prefix` begins the names in staging.
    twins(Context& context, std::string prefix) : context_(context), prefix_(std::move(prefix)) {}

    /// Call when the content `manifest` was built to replace a shorter one.
    void expect(entry_id entry, const content_hash& old_hash, const content_hash& manifest) {
        if (!tells_other_handles<typename Context::file_system_type>) return;
        if (grown_.size() == twins_max) grown_.pop_front();
        grown_.push_back({entry, old_hash, manifest});
    }

    /// Offers a file that would otherwise be deleted. After `true`, the next job on lane::files takes its name away.
    bool adopt(const sync::retired_file& old) {
        const auto at = std::ranges::find(grown_, old.hash, &growth::old_hash);
        if (at == grown_.end() || old.manifest.empty()) return false;
        const growth grown = *at;
        grown_.erase(at);
        if (const auto earlier = find(grown.entry); earlier != twins_.end()) drop(earlier->first);
        if (twins_.size() == twins_max) drop(twins_.begin()->first);

        const std::uint64_t number = ++last_;
        const std::string name = prefix_ + std::to_string(number);
        twins_[number] = {grown.entry, {old.volume, name, old.size, context_.recent_contents.checksum_of(old.hash)}};
        twins_[number].expiry =
            context_.rt.schedule(context_.now() + kept_for, alive_.guard([this, number] { drop(number); }));
        in_staging(
            old.volume, [old, name](auto& fs, auto& staging) { return sync::make_twin(fs, staging, old.name, name); },
            [this, number, old, grown](const result<std::uint64_t>& free_bytes) {
                if (free_bytes && fit(old.volume, *free_bytes)) keep_if_appended(number, old.manifest, grown.manifest);
                else drop(number);
            });
        return true;
    }

    /// The entry's twin, if `chunks` begin with it. The caller then owns the file.
    std::optional<sync::twin_file> take(entry_id entry, const std::string& volume,
                                        std::span<const content::chunk_ref> chunks) {
        const auto at = find(entry);
        if (at == twins_.end() || at->second.file.chunks.empty()) return std::nullopt;
        if (at->second.file.volume == volume && at->second.file.begins(chunks)) return release(at->first);
        drop(at->first);
        return std::nullopt;
    }

    /// The files are gone before a later job on lane::files runs.
    void drop_all() {
        grown_.clear();
        while (!twins_.empty()) drop(twins_.begin()->first);
    }

private:
    using listed_chunks = std::optional<std::vector<content::chunk_ref>>;

    struct growth {
        entry_id entry;
        content_hash old_hash;
        content_hash manifest;  ///< of the longer version
    };
    struct twin {
        entry_id entry;
        sync::twin_file file;  ///< has no chunks until it is ready
        timer_id expiry = 0;
    };

    typename std::map<std::uint64_t, twin>::iterator find(entry_id entry) {
        return std::ranges::find_if(twins_, [entry](const auto& numbered) { return numbered.second.entry == entry; });
    }

    /// Whether the twins take at most a quarter of the space that would be free without them.
    bool fit(const std::string& volume, std::uint64_t free_bytes) const {
        std::uint64_t bytes = 0;
        for (const auto& [number, t] : twins_) bytes += t.file.volume == volume ? t.file.size : 0;
        return bytes <= free_bytes / 3;
    }

    void keep_if_appended(std::uint64_t number, const content_hash& old_manifest, const content_hash& manifest) {
        context_.exchange.list_chunks(old_manifest, alive_.guard([this, number, manifest](listed_chunks old) {
            if (!old || old->empty() || !twins_.contains(number)) return drop(number);
            old->pop_back();
            twins_.at(number).file.chunks = std::move(*old);
            context_.exchange.list_chunks(manifest, alive_.guard([this, number](const listed_chunks& longer) {
                if (!longer || !twins_.contains(number) || !twins_.at(number).file.begins(*longer)) drop(number);
            }));
        }));
    }

    sync::twin_file release(std::uint64_t number) {
        context_.rt.cancel(twins_.at(number).expiry);
        return std::move(twins_.extract(number).mapped().file);
    }

    void drop(std::uint64_t number) {
        if (!twins_.contains(number)) return;
        const sync::twin_file file = release(number);
        in_staging(
            file.volume, [name = file.name](auto& fs, auto& staging) { return fs.remove_file(staging, name); },
            [this, volume = file.volume, name = file.name](const result<>& removed) {
                context_.sweeper.add_unless_deleted(volume, name, removed);
            });
    }

    /// Runs `job(fs, staging)`, and passes its `result` to `done`.
    template <class Job, class Done>
    void in_staging(const std::string& volume, Job job, Done done) {
        offload(
            context_.rt, lane::files,
            [&fs = context_.fs, where = context_.root, volume, job] {
                auto root = sync::open_root(fs, where);
                auto staging = root ? sync::open_staging(fs, *root, volume) : root.error();
                return staging ? job(fs, *staging) : staging.error();
            },
            alive_.guard(std::move(done)));
    }

    Context& context_;
    std::string prefix_;
    std::deque<growth> grown_;
    std::map<std::uint64_t, twin> twins_;  ///< by number, so the oldest is first
    std::uint64_t last_ = 0;
    lifetime alive_;
};

}  // namespace lockstep
