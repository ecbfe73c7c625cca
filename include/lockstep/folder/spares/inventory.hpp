// Fills the catalog from the disk. A sweep finds the node's own files by their names. Their chunks come from manifests,
// or from cutting a file whose manifest is unknown.
#pragma once

#include <lockstep/base/parse_number.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/content/cutter.hpp>
#include <lockstep/content/manifest.hpp>
#include <lockstep/folder/spares/context.hpp>

#include <deque>

namespace lockstep::spares {

/// The hash in a name of the form PREFIX HASH SUFFIX.
inline std::optional<content_hash> hash_in(std::string_view name, std::string_view prefix,
                                           std::string_view suffix = {}) {
    content_hash hash;
    if (name.size() != prefix.size() + 2 * hash.bytes.size() + suffix.size()) return std::nullopt;
    for (std::size_t i = 0; i < hash.bytes.size(); ++i)
        if (!parse_into(name.substr(prefix.size() + 2 * i, 2), hash.bytes[i], 16)) return std::nullopt;
    return name == std::string(prefix) + hash.to_string() + std::string(suffix) ? std::optional(hash) : std::nullopt;
}

class inventory {
public:
    explicit inventory(context& shared) : context_(shared) {}

    /// An ordinary sweep leaves out the content files, which are many.
    void sweep_all_soon() noexcept { known_.fresh.needs_sweep = sweeps_all_ = true; }
    void weigh_spares_soon() noexcept { weighs_spares_ = true; }
    /// Whether the catalog has once had all that names and manifests tell.
    bool is_loaded() const noexcept { return is_loaded_; }
    /// False for a moment after recovery or a mount, which may bring drafts back.
    bool knows_drafts() const noexcept { return has_swept_all_since(outdated_at_); }
    /// Whether the disk may have old files that the sweeps since this catalog::tick() have not added to the catalog.
    bool may_have_missed_since(std::uint64_t tick) const noexcept {
        return !to_cut_.empty() || std::max(missed_at_, outdated_at_) > tick;
    }
    /// Whether a sweep of everything has ended that began after this catalog::tick().
    bool has_swept_all_since(std::uint64_t tick) const noexcept { return swept_all_at_ > tick; }
    /// The volumes with a folder that the last sweep could not read. They are swept again until that succeeds.
    const std::set<std::string>& unread_volumes() const noexcept { return unread_volumes_; }
    bool is_listing() const noexcept { return listing_ != 0 || !known_.fresh.to_list.empty(); }
    /// Incomplete drafts and clones.
    std::vector<place> take_parts() { return std::exchange(parts_, {}); }

    void turn() {
        if (context_.is_active) {
            auto now = std::pair(volumes(), context_.mirror.works());
            if (std::exchange(swept_for_, now) != now) {
                outdated_at_ = known_.tick();
                sweep_all_soon();
            }
            if (!is_listing() && std::exchange(weighs_spares_, false))
                known_.fresh.to_list.merge(known_.relying_on_packs());
            while (listing_ < listing_max && !known_.fresh.to_list.empty())
                list(known_.fresh.to_list.extract(known_.fresh.to_list.begin()).value());
            is_loaded_ = is_loaded_ || (swept_all_at_ != 0 && !is_listing());
        }
        if (context_.try_clones_at <= context_.now()) {
            context_.try_clones_at = never;
            std::erase_if(context_.clones, [](const auto& volume) { return !volume.second; });
            known_.fresh.needs_sweep = true;
        }
        if (retry_at_ <= context_.now()) {
            retry_at_ = never;
            sweep_all_soon();
        }
        if (look_again_at_ <= context_.now()) {
            look_again_at_ = never;
            known_.fresh.needs_sweep = true;
        }
        if (known_.fresh.needs_sweep && !is_sweeping_) sweep();
        if (context_.mirror.works()) forget_unused();
    }

    /// Notes how much of a content the packs have. A content with a spare is listed only if `must_list` is set.
    void weigh(known_content& c, const chunk_list& chunks, bool must_list) {
        std::uint64_t packed = 0;
        for (const content::chunk_ref& chunk : chunks) packed += context_.node.is_packed(chunk.hash) ? chunk.bytes : 0;
        c.is_packed = !c.is_released && !c.entries.empty() && packed == size_of(chunks);
        c.has_packed_part = packed > size_of(chunks) / 16;
        if (must_list || !c.is_packed || !c.extras.empty()) known_.list(c, chunks);
        known_.fresh.unused.insert(c.manifest);
        known_.fresh.has_changed = true;
    }

private:
    static constexpr std::size_t listing_max = 64;
    static constexpr duration retry_after = std::chrono::milliseconds(200);
    static constexpr duration look_again_after = std::chrono::seconds(2);
    /// A file may be retired, or enter the local tree, some time after its content seemed unused.
    static constexpr duration remembered_for = std::chrono::seconds(60);

    struct listing {
        std::set<place> files;
        std::set<place> read;                  ///< folders
        std::map<place, error_code> unread;    ///< the folders that may have other files too
        std::set<std::string> unread_volumes;  ///< of these folders, and the absent ones
        std::map<std::string, error_code> clones;
        std::map<std::string, std::uint64_t> free_bytes;
    };

    std::set<std::string> volumes() const {
        std::set<std::string> all{std::string()};
        context_.mirror.local().for_each_mount_or_held([&](const sync::local_record& top, const std::string& path) {
            const bool is_mount = top.disk.mount == mount_point::yes && top.type == folder::entry_type::directory;
            if (is_mount && top.held == sync::hold::none) all.insert(path);
        });
        return all;
    }

    // --- sweeps ---

    /// Runs on the lane of the mirror's writes, so that it sees no file on its way.
    /// A file that it finds counts as a durable copy, and the last run may have ended before it synced the name.
    void sweep() {
        is_sweeping_ = true;
        known_.fresh.needs_sweep = false;
        const bool is_full = std::exchange(sweeps_all_, false);
        std::vector<place> folders;
        std::set<std::string> untried;
        if (is_full || unread_volumes_.contains({})) folders.push_back({area::state});
        for (const std::string& volume : volumes()) {
            folders.push_back({area::staging, volume});
            if (is_full || unread_volumes_.contains(volume)) folders.push_back({area::contents, volume});
            if (context_.is_active && context_.limits.budget != all_spares && !context_.clones.contains(volume))
                untried.insert(volume);
        }
        auto job = [folders, untried, synced = synced_](files& disk) -> result<listing> {
            listing found;
            for (const place& folder : folders) {
                const auto names = disk.list(folder, /*syncs=*/!synced.contains(folder));
                if (names.error() == failed_sync) return names.error();
                if (!names) found.unread_volumes.insert(folder.volume);
                if (!names && names.error() != errc::not_found) found.unread[folder] = names.error();
                if (folder.in == area::staging && untried.contains(folder.volume))
                    found.clones[folder.volume] = disk.try_clone(folder.volume).error();
                if (!names) continue;
                found.read.insert(folder);
                if (const auto free = disk.free_bytes(folder)) found.free_bytes[folder.volume] = *free;
                for (const std::string& name : *names) found.files.insert({folder.in, folder.volume, name});
            }
            return found;
        };
        context_.run(lane::files, std::move(job), [this, is_full, began = known_.tick()](result<listing> found) {
            is_sweeping_ = false;
            for (const auto& [volume, why] : found->clones) context_.tried_clone(volume, why);
            context_.free_bytes = found->free_bytes;
            synced_.merge(found->read);
            swept(*found, is_full, began);
            if (context_.is_active) watch_unread(std::move(found->unread_volumes));
        });
    }

    void swept(const listing& found, bool is_full, std::uint64_t began) {
        for (const place& at : found.files) note(at);
        for (const sync::retired_file& file : context_.mirror.displaced()) {
            const place at{area::staging, file.volume, file.name};
            known_content* const c = known_.find_by_hash(file.hash);
            if (!c || !found.files.contains(at) || known_.find_extra(at)) continue;
            sometimes(probe::displaced_file_is_source);
            known_.add_extra(at, *c, role::displaced);
            known_.fresh.to_list.insert(c->manifest);
        }
        std::vector<place> gone;
        for (const auto& [at, file] : known_.extras()) {
            if (at.in > area::staging && !is_full) break;
            const bool may_exist = found.files.contains(at) || found.unread.contains({at.in, at.volume});
            if (!may_exist && file.what != role::lent && file.noted_at < began) gone.push_back(at);
            const bool is_unlisted = is_private(file.what) && known_.find(file.manifest)->list == 0;
            if (is_full && is_unlisted) known_.fresh.to_list.insert(file.manifest);
        }
        for (const place& at : gone) known_.remove_extra(at);
        for (const auto& [folder, why] : found.unread) missed(why);
        const auto is_repeated = [](const auto& folder) { return lockstep::detail::is_shortage(folder.second); };
        if (is_full && std::ranges::none_of(found.unread, is_repeated)) swept_all_at_ = began;
        if (!context_.follows_mirror || std::exchange(has_cut_directory_, true)) return;
        // The snapshot may have replaced the versions that the last run left in the directory.
        for (const content_hash& hash : known_.unknown_files())
            for (const catalog::user_file& file : known_.user_files(hash))
                if (!file.read_at) cut_soon(file.at, std::nullopt);
    }

    /// A folder that cannot be read is not empty: it may come back with files that a purge has missed. The mirror need
    /// not notice either event.
    void watch_unread(std::set<std::string> unread) {
        if (!std::ranges::includes(unread, unread_volumes_)) missed_at_ = known_.tick();
        unread_volumes_ = std::move(unread);
        if (!unread_volumes_.empty()) look_again_at_ = context_.now() + look_again_after;
    }

    /// Call when a folder or a private file could not be read.
    void missed(error_code why) {
        if (lockstep::detail::is_transient(why)) missed_at_ = known_.tick();
        if (lockstep::detail::is_shortage(why)) retry_at_ = std::min(retry_at_, context_.now() + retry_after);
    }

    void note(const place& at) {
        if (const extra_file* const has = known_.find_extra(at); has && has->what != role::leaving) return;
        if (context_.vanishing.contains(at)) return;
        if (at.name.starts_with(sync::part_prefix)) return parts_.push_back(at);
        if (at.in != area::staging) {
            if (const auto manifest = hash_in(at.name, {})) known_.add_extra(at, known_.add(*manifest), role::shelved);
            if (const auto manifest = hash_in(at.name, {}, clone_suffix))
                known_.add_extra(at, known_.add(*manifest), role::clone);
        } else if (const auto manifest = hash_in(at.name, sync::draft_prefix)) {
            known_.add_extra(at, known_.add(*manifest), role::draft);
        } else if (const auto hash = hash_in(at.name, sync::retired_prefix)) {
            if (known_content* const c = known_.find_by_hash(*hash)) known_.add_extra(at, *c, role::retired);
            else cut_soon(at, role::retired);
        }
    }

    // --- lists of chunks ---

    void list(const content_hash& manifest) {
        if (const known_content* const c = known_.find(manifest); !c || known_.is_unused(*c)) return;
        ++listing_;
        context_.node.list(manifest, context_.later([this, manifest](const std::optional<chunk_list>& chunks) {
            --listing_;
            known_content* const c = known_.find(manifest);
            if (c && chunks) return weigh(*c, *chunks, /*must_list=*/false);
            if (!c || c->list != 0) return;
            for (const place& at : known_.places_of(*c)) {
                const extra_file* const file = known_.find_extra(at);
                cut_soon(at, file && is_private(file->what) ? std::optional(file->what) : std::nullopt);
            }
        }));
    }

    struct cutting {
        explicit cutting(const content::chunking& sizes) : cut(sizes) {}
        content::cutter cut;
        chunk_list chunks;
        std::optional<content_hash> hash;  ///< set at the end of the file
    };

    void cut_soon(const place& at, std::optional<role> what) {
        const bool was_idle = to_cut_.empty();
        to_cut_.emplace(at, what);
        if (was_idle) cut_on(at, std::make_shared<cutting>(context_.limits.cuts));
    }

    void cut_on(const place& at, const std::shared_ptr<cutting>& state) {
        auto job = [at, state, bytes = context_.limits.piece_bytes](files& disk) -> result<> {
            const auto file = disk.open(at);
            byte_buffer piece(bytes);
            const auto got = file ? (*file)->read_at(state->cut.bytes(), piece) : file.error();
            if (!got) return got.error();
            const auto keep = [&](const content::chunk_ref& chunk, byte_view) { state->chunks.push_back(chunk); };
            state->cut.feed(byte_view(piece).first(*got), keep);
            if (*got < bytes) state->hash = state->cut.finish(keep);
            return {};
        };
        context_.run(lane::reads, std::move(job), [this, at, state](const result<>& read) {
            if (read && !state->hash) return cut_on(at, state);
            const std::optional<role> what = to_cut_.extract(at).mapped();
            if (read) was_cut(at, what, *state);
            else if (what) missed(read.error());
            if (!to_cut_.empty()) cut_on(to_cut_.begin()->first, std::make_shared<cutting>(context_.limits.cuts));
        });
    }

    void was_cut(const place& at, std::optional<role> what, const cutting& found) {
        const auto built = content::build_manifest(found.chunks, context_.limits.cuts.listed_max);
        const bool has_manifest = built && content::well_formed(built->what);  // an emptied file has none
        known_content& c = known_.add(has_manifest ? sha256(content::encode(built->what)) : *found.hash, *found.hash);
        weigh(c, found.chunks, /*must_list=*/true);
        if (what && !context_.vanishing.contains(at)) known_.add_extra(at, c, *what);
        // A purge may have taken its manifest while its disk was absent.
        c.lacks_manifest = !context_.node.is_packed(c.manifest);
        if (what) context_.out.wants_collection = true;
    }

    void forget_unused() {
        for (const content_hash& manifest : std::exchange(known_.fresh.unused, {})) {
            known_content* const c = known_.find(manifest);
            if (!c || !known_.is_unused(*c)) continue;
            known_.unlist(*c);
            c->is_spread = false;
            to_forget_.emplace_back(context_.now() + remembered_for, manifest);
        }
        for (; !to_forget_.empty() && to_forget_.front().first <= context_.now(); to_forget_.pop_front()) {
            known_content* const c = known_.find(to_forget_.front().second);
            if (!c || !known_.is_unused(*c)) continue;
            known_.fresh.to_list.erase(c->manifest);
            known_.forget(*c);
        }
    }

    context& context_;
    catalog& known_ = context_.known;
    std::pair<std::set<std::string>, bool> swept_for_;  ///< the volumes, and whether the mirror worked
    std::uint64_t swept_all_at_ = 0;
    std::uint64_t outdated_at_ = 0;
    std::uint64_t missed_at_ = 0;
    time_point retry_at_ = never;
    std::set<std::string> unread_volumes_;
    time_point look_again_at_ = never;
    std::set<place> synced_;  ///< the folders whose names from earlier runs are durable
    std::size_t listing_ = 0;
    std::vector<place> parts_;
    std::map<place, std::optional<role>> to_cut_;  ///< with the role of a private copy
    std::deque<std::pair<time_point, content_hash>> to_forget_;
    bool is_sweeping_ = false;
    bool sweeps_all_ = false;
    bool weighs_spares_ = false;
    bool is_loaded_ = false;
    bool has_cut_directory_ = false;
};

}  // namespace lockstep::spares
