// The large contents that a node knows, and the files that hold them. A start rebuilds it from the trees, the manifests
// and the names on the disk. Does no I/O.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>
#include <lockstep/folder/spares/host.hpp>
#include <lockstep/folder/spares/role.hpp>
#include <lockstep/folder/spares/thin_index.hpp>

#include <map>
#include <set>

namespace lockstep::spares {

/// A file with a content that the local tree does not describe.
struct extra_file {
    content_hash manifest;
    role what = role::draft;
    std::uint64_t noted_at = 0;  ///< catalog::tick() when the file was noted
    bool is_damaged = false;
    // Of a draft:
    entry_id taker{};
    std::optional<std::uint64_t> checksum{};  ///< set from the build until the writer takes the file
};

struct known_content {
    content_hash manifest;
    content_hash hash;  ///< empty until a tree or a read has told it
    std::uint64_t size = 0;
    std::vector<entry_id> entries;  ///< of the committed tree
    log_index version;              ///< the newest content version of an entry
    std::set<log_index> versions;   ///< its keys in catalog::by_version()
    std::vector<place> extras;
    std::vector<place> failed;       ///< places that count for nothing until they are checked
    std::uint64_t used_at = 0;       ///< catalog::tick() when somebody last relied on it
    std::uint32_t list = 0;          ///< in the index; 0 if its chunks are not listed
    std::uint32_t closed_files = 0;  ///< entries whose mode forbids reading
    bool is_packed = false;          ///< the packs have all chunks, and keep them while the tree has the content
    bool has_packed_part = false;    ///< they have more than a few chunks
    bool is_released = false;        ///< they need keep none
    bool is_spread = false;          ///< all voters have got the chunks that the packs lack
    bool lacks_manifest = false;     ///< the packs did so when a file with the content was found or retired
};

class catalog {
public:
    /// What has changed since the service last took the news.
    struct news {
        std::set<content_hash> to_list;  ///< manifests whose chunks should be looked up in the packs
        std::set<content_hash> unused;   ///< manifests that may be forgotten
        std::set<place> restored;        ///< content files whose content is in the directory again
        bool has_changed = false;
        bool has_lost_place = false;
        bool needs_sweep = false;
    };
    /// Limits the copies of one content that a read tries.
    static constexpr std::size_t places_max = 16;

    explicit catalog(std::uint64_t size_min) : size_min_(size_min) {}

    news fresh;
    thin_index<known_content*> index;

    /// A number that is greater with each call, to order events.
    std::uint64_t tick() noexcept { return ++ticks_; }

    // --- contents ---

    bool empty() const noexcept { return contents_.empty(); }
    known_content* find(const content_hash& manifest) {
        const auto at = contents_.find(manifest);
        return at == contents_.end() ? nullptr : &at->second;
    }
    const known_content* find(const content_hash& manifest) const { return const_cast<catalog*>(this)->find(manifest); }
    known_content* find_by_hash(const content_hash& hash) {
        const auto at = by_hash_.find(hash);
        return at == by_hash_.end() ? nullptr : at->second;
    }
    known_content& add(const content_hash& manifest, const content_hash& hash = {}) {
        known_content& c = contents_[manifest];
        c.manifest = manifest;
        if (!hash.empty() && c.hash.empty()) by_hash_[c.hash = hash] = &c;
        return c;
    }
    bool is_unused(const known_content& c) const {
        return c.entries.empty() && c.extras.empty() && !has_record(c.hash);
    }
    void forget(known_content& c) {
        LOCKSTEP_ASSERT(is_unused(c));
        unlist(c);
        if (find_by_hash(c.hash) == &c) by_hash_.erase(c.hash);
        contents_.erase(content_hash(c.manifest));
    }

    void list(known_content& c, std::span<const content::chunk_ref> chunks) {
        if (c.list != 0) return;
        c.list = index.add(&c, chunks);
        c.size = 0;
        for (const content::chunk_ref& chunk : chunks) c.size += chunk.bytes;
    }
    void unlist(known_content& c) {
        if (c.list != 0) index.remove(std::exchange(c.list, 0));
    }

    // --- the committed tree ---

    bool is_large(const folder::entry* e) const { return e && !e->manifest.empty() && e->size >= size_min_; }

    void add_entry(const folder::entry& e) {
        known_content& c = add(e.manifest, e.hash);
        c.size = e.size;
        if (c.entries.empty()) fresh.to_list.insert(c.manifest);
        c.entries.push_back(e.id);
        c.closed_files += is_closed(e) ? 1 : 0;
        by_age_.erase({c.version, c.manifest});
        c.version = std::max(c.version, e.content_version);
        by_age_.emplace(c.version, c.manifest);
        if (is_whole(c)) forget_versions(c);
        for (const log_index version : {e.content_version, c.version}) {
            c.versions.insert(version);
            by_version_.emplace(version, c.manifest);
        }
        touch(c);
    }
    void remove_entry(const folder::entry& e) {
        known_content& c = contents_.at(e.manifest);
        const auto listed = std::ranges::find(c.entries, e.id);
        LOCKSTEP_ASSERT(listed != c.entries.end());
        c.entries.erase(listed);
        c.closed_files -= is_closed(e) ? 1 : 0;
        LOCKSTEP_ASSERT(c.closed_files <= c.entries.size());
        if (c.entries.empty()) {
            by_age_.erase({c.version, c.manifest});
            forget_versions(c);
            c.is_packed = c.is_released = false;
        }
        touch(c);
    }

    using age = std::pair<log_index, content_hash>;
    /// The versions and manifests of the contents of the tree.
    const std::set<age>& by_age() const noexcept { return by_age_; }
    /// The same, with the earlier versions of contents that this node lacks. A lagging peer knows only those.
    const std::set<age>& by_version() const noexcept { return by_version_; }

    // --- the directory ---

    /// Takes over the changes of the local tree. `read_at`: when the node has read or built the new files.
    void follow(const sync::local_tree& local, std::optional<time_point> read_at) {
        diff(local_, local, [&](entry_id id, const sync::known_record& before, const sync::known_record& after) {
            const bool was_here = is_source(before), is_here = is_source(after);
            if (was_here && !(is_here && after->hash == before->hash)) left(*before);
            if (!is_here) return;
            const bool is_new = records_.try_emplace({after->hash, id}, read_at).second;
            known_content* const c = find_by_hash(after->hash);
            if (!c) return;
            if (!after->suspect) std::erase_if(c->failed, [](const place& p) { return p.in == area::directory; });
            for (const place& at : c->extras)
                if (is_new && extras_.at(at).what == role::shelved) fresh.restored.insert(at);
            if (is_new && !c->is_packed && !c->is_released) fresh.to_list.insert(c->manifest);
            touch(*c);
        });
        local_ = local;
    }
    const sync::local_tree& local() const noexcept { return local_; }

    struct user_file {
        place at;
        sync::local_record record;
        std::optional<time_point> read_at;
    };
    std::vector<user_file> user_files(const content_hash& hash) const {
        std::vector<user_file> all;
        for (auto at = records_.lower_bound({hash, {}});
             at != records_.end() && at->first.first == hash && all.size() < places_max; ++at) {
            const entry_id id = at->first.second;
            const sync::local_record record = *local_.find(id);
            if (record.parked)
                all.push_back({{area::staging, volume_of(id), sync::parked_name(id)}, record, at->second});
            else if (auto path = local_.path_of(id))
                all.push_back({{area::directory, volume_of(id), std::move(*path)}, record, at->second});
        }
        return all;
    }
    bool has_record(const content_hash& hash) const {
        const auto at = records_.lower_bound({hash, {}});
        return at != records_.end() && at->first.first == hash;
    }
    /// The hashes of the large files in the directory whose manifests are unknown.
    std::set<content_hash> unknown_files() const {
        std::set<content_hash> all;
        for (const auto& [key, read_at] : records_)
            if (!by_hash_.contains(key.first)) all.insert(key.first);
        return all;
    }

    // --- other files ---

    const std::map<place, extra_file>& extras() const noexcept { return extras_; }
    extra_file* find_extra(const place& at) {
        const auto found = extras_.find(at);
        return found == extras_.end() ? nullptr : &found->second;
    }
    extra_file& add_extra(const place& at, known_content& c, role what) {
        remove_extra(at);
        c.extras.push_back(at);
        if (c.list == 0 && is_private(what)) fresh.to_list.insert(c.manifest);
        touch(c);
        return extras_[at] = {c.manifest, what, tick()};
    }
    void remove_extra(const place& at) {
        const auto removed = extras_.extract(at);
        if (!removed) return;
        known_content& c = contents_.at(removed.mapped().manifest);
        std::erase(c.extras, removed.key());
        std::erase(c.failed, removed.key());
        if (c.list != 0 && !c.is_packed && !is_here(c)) fresh.has_lost_place = true;
        fresh.unused.insert(c.manifest);
        fresh.has_changed = true;
    }

    // --- where a content is ---

    static bool has_failed(const known_content& c, const place& at) { return std::ranges::contains(c.failed, at); }
    bool is_in_directory(const known_content& c) const {
        if (c.failed.empty()) return has_record(c.hash);
        return std::ranges::any_of(user_files(c.hash), [&](const user_file& f) { return !has_failed(c, f.at); });
    }
    /// Whether `is_wanted(place, role)` holds for an extra file that has not failed.
    template <class F>
    bool has_extra(const known_content& c, F is_wanted) const {
        return std::ranges::any_of(
            c.extras, [&](const place& at) { return !has_failed(c, at) && is_wanted(at, extras_.at(at).what); });
    }
    bool has_clone(const known_content& c) const {
        return has_extra(c, [](const place&, role what) { return what == role::clone; });
    }
    bool is_here(const known_content& c) const {
        return is_in_directory(c) || has_extra(c, [](const place&, role) { return true; });
    }
    bool is_whole(const known_content& c) const {
        return c.is_packed || is_in_directory(c) ||
               has_extra(c, [](const place&, role what) { return is_private(what); });
    }
    bool is_thin(const known_content& c) const {
        return c.list != 0 && !c.entries.empty() && !c.is_packed && has_record(c.hash) && !has_clone(c);
    }
    std::vector<place> places_of(const known_content& c) const {
        std::vector<place> all = c.extras;
        for (user_file& f : user_files(c.hash)) all.push_back(std::move(f.at));
        return all;
    }

    /// The manifests of contents with spares, and of replaced ones whose files are no sources yet.
    std::set<content_hash> relying_on_packs() const {
        std::set<content_hash> all;
        for (const auto& [manifest, c] : contents_)
            if (c.is_packed || (c.entries.empty() && c.list == 0 && has_record(c.hash))) all.insert(manifest);
        return all;
    }

    /// Whether `is_wanted(known_content&)` holds for a listed content with this chunk.
    template <class F>
    bool any_with(const content_hash& chunk, F is_wanted) {
        return index.any_of(chunk, [&](known_content* c, std::uint64_t, std::uint32_t) { return is_wanted(*c); });
    }
    /// Whether a file has the chunk. A running collection then keeps that file.
    bool use(const content_hash& chunk) {
        return any_with(chunk, [this](known_content& c) {
            if (!is_here(c)) return false;
            c.used_at = tick();
            return true;
        });
    }

private:
    static bool is_closed(const folder::entry& e) noexcept { return (e.mode & 0400) == 0; }
    bool is_source(const sync::known_record& r) const {
        return r && r->type == folder::entry_type::file && r->size >= size_min_ && !sync::is_local_version(*r) &&
               r->held == sync::hold::none;
    }
    std::string volume_of(entry_id id) const {
        return local_.has_mount_or_held() ? sync::volume_of(local_, local_.last_path_of(id).value_or("")) : "";
    }

    void left(const sync::local_record& record) {
        records_.erase({record.hash, record.id});
        known_content* const c = find_by_hash(record.hash);
        if (!c) return;
        const place retired{area::staging, volume_of(record.id), sync::retired_name(record.hash)};
        if (!extras_.contains(retired)) add_extra(retired, *c, role::leaving);
        fresh.needs_sweep = true;
    }

    void forget_versions(known_content& c) {
        for (const log_index version : c.versions) by_version_.erase({version, c.manifest});
        c.versions.clear();
    }

    void touch(known_content& c) {
        c.used_at = tick();
        if (c.entries.empty()) fresh.unused.insert(c.manifest);
        fresh.has_changed = true;
    }

    std::uint64_t size_min_;
    std::uint64_t ticks_ = 0;
    std::map<content_hash, known_content> contents_;  ///< by manifest
    std::map<content_hash, known_content*> by_hash_;
    std::set<age> by_age_;
    std::set<age> by_version_;
    std::map<place, extra_file> extras_;
    sync::local_tree local_;
    std::map<std::pair<content_hash, entry_id>, std::optional<time_point>> records_;  ///< the large files of local_
};

}  // namespace lockstep::spares
