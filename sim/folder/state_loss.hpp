// What damage, wipes and restores have taken from the state of one node. The fault_atlas only permits these faults.
// Checkers take their excuses from here, so that a fault excuses no more than it has hit.
#pragma once

#include <sim/disk/kept_files.hpp>
#include <sim/folder/checkers/needed_chunks.hpp>

#include <lockstep/storage/pack_format.hpp>

#include <algorithm>
#include <limits>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Must live until the disk's last change. The two may then be destroyed in any order.
class state_loss final : public disk_observer {
public:
    state_loss(sim_disk& disk, content::chunking cuts) : cuts_(cuts) { disk.add_observer(*this); }

    // --- events ---

    /// These bytes are damaged, or were misread once.
    void hit(const kept_place& bytes) {
        damage_ = std::max(damage_, bytes.kind == kept_kind::chunks ? damage::lasting : damage::fresh);
        hit_files_.emplace_back(bytes.file);
        if (bytes.kind == kept_kind::journal) lose_records();
        if (bytes.kind != kept_kind::chunks) return;
        has_damaged_chunks_ = true;
        if (bytes.name.starts_with("contents/")) {
            for (const content_hash& chunk : chunks_of(bytes.file->content, cuts_)) chunks_.insert(chunk);
            return;
        }
        hits_[bytes.file->serial].emplace_back(bytes.from, bytes.to);
        find_damaged_records(*bytes.file);
    }
    /// The state is wiped, or a backup replaces it. Neither its log nor the cluster's commits go beyond `last`.
    void replaced(log_index last) {
        replaced_at_ = std::max(replaced_at_, last);
        lose_records();
        if (!hit_files_.empty()) damage_ = damage::lasting;  // a backup may have copied the damage
    }
    /// Call after replaced() if the new state is empty.
    void wiped() noexcept {
        damage_ = damage::none;
        has_damaged_chunks_ = false;
    }
    /// The log loses its last write, which ends at `last`, and with it the small contents in there.
    void lose_last_write(log_index last) {
        replaced_at_ = std::max(replaced_at_, last);
        damage_ = std::max(damage_, damage::fresh);
    }
    /// The records of the node's files are missing, or describe other files.
    void lose_records() {
        records_ = records::lost;
        old_files_until_ = never;
        last_old_inode_ = std::numeric_limits<std::uint64_t>::max();
    }
    void started() {
        if (records_ == records::lost) records_ = records::being_rebuilt;
        if (damage_ == damage::fresh) damage_ = damage::before_start;
    }
    /// The running process has durably recorded its files.
    void recovered() {
        if (records_ == records::being_rebuilt) records_ = records::whole;
    }
    /// A barrier has shown that the node has dealt with all its files.
    void caught_up(time_point now, const sim_disk& disk) {
        if (std::exchange(power_losses_, disk.power_losses()) != disk.power_losses()) boot_known_from_ = now;
        if (damage_ == damage::before_start && std::ranges::all_of(hit_files_, is_mended)) damage_ = damage::none;
        if (records_ != records::whole) return;
        old_files_until_ = std::min(old_files_until_, now);
        last_old_inode_ = std::min(last_old_inode_, disk.last_serial());
    }

    // --- excuses ---

    /// Whether the node may still find damage in its state. That ends with a wipe, or once the damaged bytes are gone and
    /// a later process has caught up. Damaged chunks need the wipe, since a node may miss one at any later time.
    bool is_hit() const noexcept { return damage_ != damage::none; }
    /// Whether the next barrier may end is_hit().
    bool may_be_mended() const noexcept { return damage_ == damage::before_start; }
    bool lacks_records() const noexcept { return records_ != records::whole; }
    /// Whether the node could take an old version, or rights that it had lent itself, for an edit at that time.
    bool may_have_old_files(time_point at) const noexcept { return at < old_files_until_; }
    /// Whether the node had yet to catch up after its last power failure at that time.
    bool precedes_recovery_from_boot(time_point at, const sim_disk& disk) const {
        return power_losses_ != disk.power_losses() || at < boot_known_from_;
    }
    /// The serial number of the newest file that the node may be unable to identify, or 0.
    std::uint64_t last_old_inode() const noexcept { return last_old_inode_; }
    /// The contents up to this index may have gone with an earlier state.
    log_index replaced_at() const noexcept { return replaced_at_; }
    bool is_damaged(const content_hash& chunk) const { return chunks_.contains(chunk); }
    bool has_damaged_chunks() const noexcept { return has_damaged_chunks_ && !chunks_.empty(); }

private:
    enum class records : std::uint8_t { whole, lost, being_rebuilt };
    enum class damage : std::uint8_t { none, before_start, fresh, lasting };  ///< the later ones last longer
    using byte_range = std::pair<std::uint64_t, std::uint64_t>;

    static bool is_mended(const std::weak_ptr<disk_inode>& hit_file) {
        const inode_ptr file = hit_file.lock();
        return !file || (file->altered.empty() && file->unreadable.empty() && file->unsynced.empty());
    }

    /// A misdirected write is known before its records, and a damaged header costs later records too.
    void inode_changed(const disk_inode& file, inode_change) override {
        if (hits_.contains(file.serial)) find_damaged_records(file);
    }

    void find_damaged_records(const disk_inode& pack) {
        namespace format = storage::pack_format;
        const byte_view bytes = pack.content;
        const auto header = format::decode_header(bytes);
        if (!header) return;  // a node can do without an index
        const std::uint64_t seed = format::pack_seed(*header);
        for (std::uint64_t at = format::header_size; at < bytes.size();) {
            const auto record = format::read_record_header(bytes.subspan(at), at, seed);
            const std::uint64_t end = at + (record ? format::record_size(record->length) : format::alignment);
            const auto spoils = [&](const byte_range& r) {
                return r.first < format::header_size || (r.first < end && at < r.second);
            };
            if (record && std::ranges::any_of(hits_.at(pack.serial), spoils)) chunks_.insert(record->hash);
            at = end;
        }
    }

    content::chunking cuts_;
    std::map<std::uint64_t, std::vector<byte_range>> hits_;  ///< by the serial number of the pack
    std::set<content_hash> chunks_;
    bool has_damaged_chunks_ = false;  ///< in the present state
    log_index replaced_at_;
    records records_ = records::whole;
    time_point old_files_until_{};
    std::uint64_t power_losses_ = 0;  ///< before the last barrier
    time_point boot_known_from_{};    ///< the first barrier after them
    std::uint64_t last_old_inode_ = 0;
    damage damage_ = damage::none;
    std::vector<std::weak_ptr<disk_inode>> hit_files_;
};

using state_losses = std::map<node_id, state_loss>;

}  // namespace lockstep::sim
