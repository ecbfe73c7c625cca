// Applies file_rules.hpp to the private copies that are plain files: to each retired file, and to all in a collection.
// Files are judged one at a time, so no two rely on each other.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/spares/file_rules.hpp>
#include <lockstep/folder/spares/inventory.hpp>
#include <lockstep/folder/spares/reads.hpp>
#include <map>
#include <set>

namespace lockstep::spares {

class content_files {
public:
    content_files(context& shared, inventory& stock) : context_(shared), inventory_(stock) {}

    void begin_collection() {
        began_at_ = known_.tick();
        retired_.emplace();
        count();
        inventory_.sweep_all_soon();
    }
    void collect(std::vector<content_hash> live, bool scrubs, unique_function<void(bool)> done) {
        collection_ = collection{std::move(live), scrubs, std::move(done)};
    }

    /// The size of the private files that the tree does not need, as last counted.
    std::uint64_t old_bytes() const noexcept { return old_bytes_; }
    /// The part of it that leaves free an eighth of the space that each disk would have without them.
    std::uint64_t old_bytes_max() const noexcept { return old_bytes_max_; }

    void turn() {
        packer_.turn();
        if (is_working_) return;
        if (count_at_ <= context_.now()) count();
        if (context_.mirror.works() && std::exchange(has_purged_file_, false)) context_.out.wants_collection = true;
        // Until recovery has ended, the local tree may name files that have left the directory.
        if (const auto at = context_.mirror.works() ? next_retired() : std::nullopt) return judge(*at);
        if (collection_ && inventory_.has_swept_all_since(began_at_)) collect_on();
    }

private:
    static constexpr std::size_t skipped_at_once = 1024;
    static constexpr std::size_t retired_max = 1 << 16;
    static constexpr duration retry_after = std::chrono::seconds(5);

    struct collection {
        std::vector<content_hash> live;
        bool scrubs = false;
        unique_function<void(bool)> done;
        place last{};  ///< the files up to here are judged
        bool left_garbage = false;

        bool needs(const content_hash& chunk) const { return std::ranges::binary_search(live, chunk); }
    };

    void count() {
        const time_point began = context_.now();
        std::map<std::string, std::uint64_t> by_volume;
        for (const auto& [at, file] : known_.extras()) {
            const known_content& c = *known_.find(file.manifest);
            if (is_private(file.what) && (file.what == role::shelved || c.entries.empty()))
                by_volume[at.volume] += c.size;
        }
        old_bytes_ = old_bytes_max_ = 0;
        for (const auto& [volume, bytes] : by_volume) {
            const auto free = context_.free_bytes.find(volume);
            old_bytes_ += bytes;
            old_bytes_max_ +=
                free == context_.free_bytes.end() ? bytes : std::min(bytes, (free->second / 8 + bytes / 8) * 7);
        }
        count_at_ = began + std::max<duration>(std::chrono::milliseconds(200), 1000 * (context_.now() - began));
    }

    std::optional<place> next_retired() {
        if (auto& restored = known_.fresh.restored; !restored.empty())
            return restored.extract(restored.begin()).value();
        if (context_.now() < retire_at_) return std::nullopt;
        for (const auto& [at, file] : known_.extras()) {
            if (at.in > area::staging) break;
            const bool is_listed = !context_.is_active || known_.find(file.manifest)->list != 0;
            if (file.what == role::retired && is_listed) return at;
        }
        return std::nullopt;
    }

    void collect_on() {
        collection& run = *collection_;
        auto at = known_.extras().upper_bound(run.last);
        for (std::size_t skipped = 0; at != known_.extras().end(); ++at, ++skipped) {
            if (skipped == skipped_at_once) return context_.node.turn_soon();
            run.last = at->first;
            const extra_file& file = at->second;
            const known_content& c = *known_.find(file.manifest);
            if (!is_private(file.what) || serves_the_tree(file, c)) continue;
            if (context_.mirror.works() && c.list != 0 && !is_in_use(c)) return judge(run.last, /*collects=*/true);
            if (c.entries.empty() && !run.needs(c.manifest)) leave_garbage(has_missed_purge(c));
        }
        // The rest of a file that was retired meanwhile may have gone into packs that the collection did not see.
        const auto is_needed = [&run](const content_hash& manifest) { return run.needs(manifest); };
        const bool left = run.left_garbage || inventory_.may_have_missed_since(began_at_) ||
                          (retired_ && !std::ranges::all_of(*retired_, is_needed));
        retired_.reset();
        count();
        std::exchange(collection_, std::nullopt)->done(left);
    }

    void leave_garbage(bool is_purged) {
        collection_->left_garbage = true;
        has_purged_file_ = has_purged_file_ || is_purged;
    }

    bool is_in_use(const known_content& c) const { return c.used_at >= began_at_; }

    bool serves_the_tree(const extra_file& file, const known_content& c) const {
        if (c.entries.empty()) return false;
        return detail::serves_the_tree({.what = file.what,
                                        .is_damaged = file.is_damaged,
                                        .is_written = known_.has_record(c.hash),
                                        .stays_packed = c.is_packed && context_.limits.budget == all_spares});
    }

    /// Files that stand in for another, by their manifests and places, with the stat result that a user's file must have.
    using stand_ins = std::map<content_hash, std::pair<place, std::optional<file_status>>>;

    bool is_elsewhere(const content_hash& chunk, const place& here, stand_ins& others) {
        const auto stands_in = [&](const known_content& c) {
            if (others.contains(c.manifest)) return true;
            for (const catalog::user_file& file : known_.user_files(c.hash))
                if (!catalog::has_failed(c, file.at))
                    return others.try_emplace(c.manifest, file.at, file.record.disk).second;
            return known_.has_extra(c, [&](const place& at, role what) {
                return is_private(what) && at != here && others.try_emplace(c.manifest, at, std::nullopt).second;
            });
        };
        return known_.any_with(chunk, stands_in) || context_.node.is_packed(chunk);
    }

    /// Looks first whether the file exists, and whether a user can still write to it through another link.
    void judge(const place& at, bool collects = false) {
        LOCKSTEP_ASSERT(!is_working_);
        is_working_ = true;
        auto job = [at](files& disk) { return status_of(disk, at); };
        context_.run(lane::files, std::move(job), [this, at, collects](const result<file_status>& status) {
            if (status.error() == errc::not_found) {
                // Only a sweep tells whether the file is gone, or its disk.
                known_.remove_extra(at);
                known_.fresh.needs_sweep = true;
                if (collects) leave_garbage(/*is_purged=*/false);
            }
            if (const extra_file* const file = known_.find_extra(at); file && !collects)
                look_for_manifest(*known_.find(file->manifest));
            decide({at, collects, status ? *status : file_status{}, status && status->links > 1});
        });
    }

    void look_for_manifest(known_content& c) {
        if (!c.entries.empty() || !may_be_purged(c)) return;
        c.lacks_manifest = !context_.node.is_packed(c.manifest);
        has_purged_file_ = has_purged_file_ || c.lacks_manifest;
    }

    struct judgement {
        place at;
        bool collects = false;  ///< otherwise all chunks count as needed
        file_status seen{};
        bool is_shared = false;
        bool has_packed = false;
        std::set<content_hash> confirmed{};  ///< the manifests of stand-ins that were found on the disk
    };

    detail::file_facts facts_of(const judgement& j, const known_content& c) const {
        detail::file_facts facts{.allows_thin_files = context_.is_active,
                                 .is_listed = c.list != 0,
                                 .is_in_tree = !c.entries.empty(),
                                 .is_shared = j.is_shared,
                                 .has_missed_purge = has_missed_purge(c),
                                 .has_packed = j.has_packed};
        if (!j.collects) return facts;
        facts.judged_at = collection_->scrubs ? detail::occasion::scrub : detail::occasion::collection;
        facts.is_in_use = is_in_use(c);
        facts.is_live = collection_->needs(c.manifest);
        return facts;
    }

    void decide(const judgement& j) {
        LOCKSTEP_ASSERT(is_working_ && (!j.collects || collection_));
        const extra_file* const file = known_.find_extra(j.at);
        if (!file || !is_private(file->what)) return end();
        const known_content& c = *known_.find(file->manifest);
        detail::file_facts facts = facts_of(j, c);
        const chunk_list all =
            detail::depends_on_chunks(facts) ? without_runs(known_.index.chunks(c.list)) : chunk_list();
        std::vector<detail::chunk_facts> chunks;
        stand_ins others;
        for (const content::chunk_ref& chunk : all) {
            detail::chunk_facts found{.chunk = chunk, .is_live = j.collects && collection_->needs(chunk.hash)};
            // A search in the packs protects the chunk from the running collection, so garbage is not looked up.
            if (detail::is_needed(facts, found)) found.is_elsewhere = is_elsewhere(chunk.hash, j.at, others);
            chunks.push_back(found);
        }
        std::erase_if(others, [&](const auto& other) { return j.confirmed.contains(other.first); });
        facts.are_others_confirmed = others.empty();

        detail::file_verdict verdict = detail::verdict_on(facts, chunks);
        switch (verdict.next) {
            case detail::file_step::keep: return keep(j, c, verdict.has_garbage);
            case detail::file_step::pack: return pack(j, std::move(verdict.sole));
            case detail::file_step::confirm: return confirm(j, others);
            case detail::file_step::remove:
                for (const detail::chunk_facts& each : chunks)
                    LOCKSTEP_ASSERT(each.is_elsewhere || !detail::is_needed(facts, each));
                LOCKSTEP_ASSERT(others.empty());
                return remove(j, c, all);
        }
    }

    void pack(judgement j, chunk_list sole) {
        LOCKSTEP_ASSERT(!j.has_packed && !sole.empty());
        sometimes(probe::content_file_packed);
        j.has_packed = true;
        packer_.pack(std::move(sole), [this, j](error_code) { decide(j); });
    }

    /// A user may have changed a stand-in some time before a scan tells that. A new one may not be durable yet.
    void confirm(judgement j, const stand_ins& others) {
        auto job = [others](files& disk) -> result<stand_ins> {
            stand_ins changed;
            for (const auto& [manifest, file] : others) {
                const error_code why = make_sure_of(disk, file.first, file.second).error();
                if (why == failed_sync) return why;
                if (why) changed.emplace(manifest, file);
            }
            return changed;
        };
        context_.run(lane::files, std::move(job), [this, j, others](const result<stand_ins>& changed) mutable {
            for (const auto& [manifest, file] : others) {
                if (changed->contains(manifest)) context_.failed(manifest, file.first);
                else j.confirmed.insert(manifest);
            }
            decide(j);
        });
    }

    /// Checks that the file is unchanged, and syncs it if it is a user's. Blocking.
    static result<> make_sure_of(files& disk, const place& at, const std::optional<file_status>& expected) {
        const auto now = status_of(disk, at);
        if (!now) return now.error();
        if (expected && !sync::same_state_but_ctime(*now, *expected)) return make_error_code(errc::busy);
        return at.in == area::directory ? disk.sync(at.name, *now) : result<>();
    }

    void keep(const judgement& j, const known_content& c, bool has_garbage) {
        if (j.collects) {
            if (has_garbage) leave_garbage(has_missed_purge(c));
            return end();
        }
        if (j.at.in != area::staging) return end();
        context_.run(
            lane::files, [j, name = c.manifest.to_string()](files& disk) { return disk.shelve(j.at, name); },
            [this, j, manifest = c.manifest](const result<place>& shelved) {
                end();
                if (!shelved) {
                    retire_at_ = context_.now() + retry_after;
                    return;
                }
                sometimes(probe::retired_file_shelved);
                known_content& old = known_.add(manifest);
                known_.add_extra(*shelved, old, role::shelved);
                known_.remove_extra(j.at);
                context_.out.released_bytes += old.size;
                if (j.is_shared || may_be_purged(old)) context_.out.wants_collection = true;
            });
    }

    /// The writer may retire a file after the node has carried out its purge.
    bool may_be_purged(const known_content& c) const {
        const auto purges = context_.node.committed().purges();
        return !purges.empty() && c.version < purges.back().index;
    }
    /// A purge takes the manifest, also if it cannot reach the file.
    bool has_missed_purge(const known_content& c) const {
        return c.lacks_manifest && c.entries.empty() && may_be_purged(c);
    }

    void remove(const judgement& j, const known_content& c, const chunk_list& chunks) {
        const sync::retired_file old{j.at.volume, j.at.name, c.hash, c.manifest, c.size};
        known_.remove_extra(j.at);
        context_.vanishing.insert(j.at);
        if (!j.collects && j.at.in != area::staging) context_.out.released_bytes += c.size;  // the history has shrunk
        if (!j.collects && retired_) {
            // The running collection has not seen that other files now stand in for this one.
            for (const content::chunk_ref& chunk : chunks) known_.use(chunk.hash);
            if (retired_->size() < retired_max) retired_->push_back(old.manifest);
        }
        const bool is_last = j.at.in == area::staging && c.extras.empty() && !known_.has_record(c.hash);
        const bool is_twin = !j.collects && is_last && !may_be_purged(c) && context_.mirror.adopt_twin(old);
        context_.run(
            lane::files, [j, is_twin](files& disk) { return is_twin ? result<>() : remove_seen(disk, j); },
            [this, j, is_purged = has_missed_purge(c)](const result<>& removed) {
                context_.vanishing.erase(j.at);
                if (removed.error() == errc::busy) inventory_.sweep_all_soon();
                if (j.collects && !removed) leave_garbage(is_purged);
                end();
            });
    }

    /// The file that was to stand in for this one may have been retired to the same name meanwhile. Blocking.
    static result<> remove_seen(files& disk, const judgement& j) {
        const auto now = status_of(disk, j.at);
        if (lockstep::detail::is_shortage(now.error())) return now.error();
        if (now && (now->inode != j.seen.inode || now->links != j.seen.links)) return make_error_code(errc::busy);
        return disk.remove(j.at, j.collects);
    }

    static result<file_status> status_of(files& disk, const place& at) {
        const auto file = disk.open(at);
        return file ? (*file)->status() : file.error();
    }

    void end() {
        is_working_ = false;
        context_.node.turn_soon();
    }

    context& context_;
    catalog& known_ = context_.known;
    inventory& inventory_;
    packer packer_{context_};
    std::optional<collection> collection_;
    std::uint64_t began_at_ = 0;                        ///< catalog::tick() when the last collection began
    std::optional<std::vector<content_hash>> retired_;  ///< the manifests of files deleted during a collection
    std::uint64_t old_bytes_ = 0;
    std::uint64_t old_bytes_max_ = 0;
    time_point count_at_{};
    time_point retire_at_{};
    bool is_working_ = false;
    bool has_purged_file_ = false;  ///< a file that has missed a purge waits for a collection
};

}  // namespace lockstep::spares
