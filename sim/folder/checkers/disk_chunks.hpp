// Finds the chunks on a simulated disk without asking its node: it parses the packs, and cuts the plain files.
// It also notes the contents that users have changed there.
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/folder/checkers/chunked_contents.hpp>

#include <lockstep/storage/pack_format.hpp>

#include <array>
#include <functional>
#include <map>
#include <set>
#include <vector>

namespace lockstep::sim {

/// Must live until the disk's last change. The two may then be destroyed in any order.
class disk_chunks final : public disk_observer {
public:
    /// Each includes those before it.
    enum class reach : std::uint8_t {
        packs,
        content_files,   ///< in a directory `contents`
        private_copies,  ///< also in staging
        everything,      ///< that a node may rely on
        twins,           ///< no node reads their chunks
    };
    struct known_file {
        reach in = reach::everything;
        content_hash hash;  ///< of a plain file
        std::vector<content_hash> chunks;
        std::uint64_t rewrites = 0, bytes = 0;  ///< what has been read
        std::size_t faults = 0;                 ///< the damaged bytes and sectors at that time
        std::uint64_t survey = 0;               ///< the last that found it
    };

    /// Plain files count from `thin_bytes_min` on, and only while they are synced.
    disk_chunks(const world& w, sim_disk& disk, const chunked_contents& contents, std::uint64_t thin_bytes_min)
        : world_(w), disk_(disk), contents_(contents), thin_bytes_min_(thin_bytes_min) {
        disk.add_observer(*this);
    }

    static bool is_twin(std::string_view staged_name) { return staged_name.contains("twin-"); }

    bool has(const content_hash& chunk, reach within = reach::everything) { return count(chunk, within) != 0; }
    /// How many files have the chunk.
    std::size_t count(const content_hash& chunk, reach within = reach::everything) {
        survey();
        const auto found = counts_.find(chunk);
        return found == counts_.end() ? 0 : found->second[static_cast<std::size_t>(within)];
    }
    /// Optional. Tells whether the node must know by now of a user's change at that time.
    std::function<bool(time_point)> has_noticed;
    /// Tells whether damage may have cost a copy of the chunk.
    std::function<bool(const content_hash&)> was_hit = [](const content_hash&) { return false; };
    /// Whether the disk may lack the chunk. That begins when its own user changes a file with the chunk. It ends once
    /// the disk has the chunk outside the writer's builds, and the node must have noticed the change.
    // Excuse: "A file without a spare copy is overwritten"
    bool is_excused(const content_hash& chunk) {
        const auto found = changed_at_.find(chunk);
        if (found == changed_at_.end()) return false;
        if (found->second == never || !has(chunk) || !has_noticed || !has_noticed(found->second)) return true;
        if (is_only_in_builds(chunk)) return true;
        changed_at_.erase(found);
        return false;
    }
    bool has_or_is_excused(const content_hash& chunk) { return is_excused(chunk) || has(chunk) || was_hit(chunk); }
    /// By the serial numbers of their inodes.
    const std::map<std::uint64_t, known_file>& files() {
        survey();
        return files_;
    }
    /// Whether a new draft or clone has this content durably, and lacks only its final name.
    bool has_part(const content_hash& hash) {
        survey();
        return std::ranges::any_of(parts_,
                                   [&](const disk_inode* part) { return sha256(part->synced_bytes()) == hash; });
    }
    /// Whether files() may list the inode. It is much cheaper.
    bool may_count(const disk_inode& file) const {
        return as_text(file.content).starts_with(storage::pack_format::magic) || is_of_thin_size(file);
    }
    std::uint64_t user_changes() const noexcept { return user_changes_; }

    void changed(const disk_inode&, event_kind, bool, std::uint32_t, std::string_view) override {
        is_stale_ = true;
        if (disk_.actor() == sim_disk::user) ++user_changes_;
    }
    void synced(const disk_inode&) override { is_stale_ = true; }
    void sync_failed(const disk_inode&) override { is_stale_ = true; }
    void altering(const disk_inode& file, alteration how) override {
        if (disk_.actor() != sim_disk::user) return;
        if (std::max(file.content.size(), file.synced_bytes().size()) < thin_bytes_min_) return;
        const time_point at = how == alteration::decay ? never : world_.now();  // a node need never notice that
        for (const byte_view bytes : {byte_view(file.content), file.synced_bytes()})
            for (const content_hash& chunk : contents_.cut(bytes).chunks)
                if (has_had(chunk) || changed_at_.contains(chunk))
                    changed_at_[chunk] = std::max(changed_at_[chunk], at);
        is_stale_ = true;
    }

private:
    /// An author may have collected its copy of an unsynced file before it learns that the file is committed.
    bool has_had(const content_hash& chunk) { return has(chunk) || counts_.contains(chunk); }

    bool is_of_thin_size(const disk_inode& file) const {
        return file.content.size() >= thin_bytes_min_ && !as_text(file.content).starts_with("LSTEP");
    }

    /// The writer assembles a build from the node's other copies, and deletes it if a newer version is committed first.
    bool is_only_in_builds(const content_hash& chunk) {
        return std::ranges::all_of(files(), [&](const auto& file) {
            return builds_.contains(file.first) || file.second.in == reach::twins ||
                   !std::ranges::contains(file.second.chunks, chunk);
        });
    }

    void survey() {
        if (!is_stale_ && power_losses_ == disk_.power_losses()) return;
        is_stale_ = false;
        power_losses_ = disk_.power_losses();
        ++surveys_;
        parts_.clear();
        builds_.clear();
        walk(*disk_.root(), reach::everything);
        disk_.for_each_hidden([this](const disk_inode& top) { walk(top, reach::everything); });
        for (auto& [serial, file] : files_)
            if (file.survey != surveys_) forget(file);
        std::erase_if(files_, [this](const auto& file) { return file.second.survey != surveys_; });
    }

    void walk(const disk_inode& directory, reach in) {
        for (const auto& [name, inode] : directory.entries) {
            if (in == reach::private_copies && name.starts_with("new-large-")) builds_.insert(inode->serial);
            if (inode->is_directory() && (name == ".lockstep" || (&directory == disk_.root().get() && name == "state")))
                walk_own(*inode);
            else if (inode->is_directory()) walk(*inode, reach::everything);
            else if (name.starts_with("part-")) parts_.push_back(inode.get());
            else if (in == reach::packs ? may_count(*inode) : is_of_thin_size(*inode))
                read(*inode, in == reach::private_copies && is_twin(name) ? reach::twins : in);
        }
    }
    void walk_own(const disk_inode& directory) {
        for (const auto& [name, inode] : directory.entries) {
            if (name == "chunks") walk(*inode, reach::packs);
            if (name == "contents") walk(*inode, reach::content_files);
            if (name == "staging") walk(*inode, reach::private_copies);
        }
    }

    void read(const disk_inode& inode, reach in) {
        const byte_view bytes = in == reach::packs ? byte_view(inode.content) : inode.synced_bytes();
        known_file& file = files_[inode.serial];
        if (file.survey == surveys_) return;  // another link
        const std::size_t faults = inode.altered.size() + inode.unreadable.size();
        if (file.in != in || file.rewrites != inode.rewrites || file.faults != faults ||
            (in != reach::packs && file.bytes != bytes.size()))
            forget(file);
        file.in = in;
        file.rewrites = inode.rewrites;
        file.faults = faults;
        file.survey = surveys_;
        if (file.bytes == bytes.size()) return;
        if (in == reach::packs) return read_records(file, inode);
        const cut_content& cut = contents_.cut(bytes);
        file.hash = cut.hash;
        file.bytes = bytes.size();
        for (const content_hash& chunk : cut.chunks) add(file, chunk);
    }
    static bool is_damaged(const disk_inode& pack, std::uint64_t from, std::uint64_t to) {
        return pack.altered.lower_bound(from) != pack.altered.lower_bound(to) ||
               pack.unreadable.lower_bound(from / sector_bytes) != pack.unreadable.upper_bound((to - 1) / sector_bytes);
    }
    void read_records(known_file& file, const disk_inode& pack) {
        namespace format = storage::pack_format;
        const byte_view bytes = pack.content;
        const auto header = format::decode_header(bytes);
        if (!header) return;
        const std::uint64_t seed = format::pack_seed(*header);
        for (std::uint64_t at = std::max<std::uint64_t>(file.bytes, format::header_size); at < bytes.size();) {
            const auto record = format::read_record_header(bytes.subspan(at), at, seed);
            const std::uint64_t data = at + format::record_header_size;
            if (record && data + record->length <= bytes.size() &&
                format::is_data_of(*record, bytes.subspan(data, record->length), at, seed)) {
                if (!is_damaged(pack, at, data + record->length)) add(file, record->hash);
                at += format::record_size(record->length);
                file.bytes = at;
            } else {
                at += format::alignment;
            }
        }
    }

    std::span<std::size_t> counters(const content_hash& chunk, reach from) {
        return std::span(counts_[chunk]).subspan(static_cast<std::size_t>(from));
    }
    void add(known_file& file, const content_hash& chunk) {
        file.chunks.push_back(chunk);
        for (std::size_t& n : counters(chunk, file.in)) ++n;
    }
    void forget(known_file& file) {
        for (const content_hash& chunk : file.chunks)
            for (std::size_t& n : counters(chunk, file.in)) --n;
        file = {};
    }

    const world& world_;
    sim_disk& disk_;
    const chunked_contents& contents_;
    std::uint64_t thin_bytes_min_;
    std::map<std::uint64_t, known_file> files_;
    map_by_hash<std::array<std::size_t, 5>> counts_;  ///< for each reach; keys are never erased
    map_by_hash<time_point> changed_at_;              ///< by chunk, while it is excused
    std::set<std::uint64_t> builds_;                  ///< the serial numbers of the writer's large files in staging
    std::vector<const disk_inode*> parts_;
    std::uint64_t surveys_ = 0, power_losses_ = 0, user_changes_ = 0;
    bool is_stale_ = true;
};

}  // namespace lockstep::sim
