// A local record as the local tree stores it. The name, the hash and the versions of most files are those of the
// committed tree, so the record points to an entry that both trees can share, and adds the stat result.
#pragma once

#include <lockstep/folder/mirror/local/local_record.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <cstdint>
#include <optional>
#include <utility>

namespace lockstep::sync {

/// Whether the disk holds this entry. A local record has no manifest, so that is not compared.
inline bool holds(const folder::local_entry& here, const folder::entry& e) noexcept {
    return here.id == e.id && here.content_version == e.content_version &&
           here.placement_version == e.placement_version && here.type == e.type && here.mode == e.mode &&
           here.mtime_ns == e.mtime_ns && here.size == e.size && here.hash == e.hash && here.where == e.where &&
           here.metadata == e.metadata;
}

/// Immutable. The small fields come first, to fill the word of the reference count.
class packed_record : public boost::intrusive_ref_counter<packed_record> {
public:
    /// Shares `candidate` if the record holds that entry. It may be null.
    packed_record(const local_record& r, folder::shared_entry candidate, folder::recent_metadata& recent)
        : local_bits_(static_cast<std::uint8_t>(r.local_bits)), parked_(r.parked), stamps_trusted_(r.stamps_trusted),
          doubted_(r.doubted), maybe_open_(r.maybe_open), subvolume_(r.subvolume), suspect_(r.suspect),
          unverified_(r.unverified), has_outdated_rights_(r.has_outdated_rights),
          users_mode_(r.users_mode.value_or(0) & 01777u), has_users_mode_(r.users_mode.has_value()), held_(r.held),
          entry_(candidate && holds(r, *candidate) ? std::move(candidate) : make_record(entry_of(r, recent))),
          disk_(r.disk), listed_ns_(r.listed_ns), volume_(r.volume), seen_(recent.share(r.seen)), fit_(r.fit) {}

    local_record unpacked() const {
        const folder::entry& e = *entry_;
        std::optional<std::uint32_t> users_mode;
        if (has_users_mode_) users_mode = std::uint32_t{users_mode_};
        return {{e.id, e.where, e.type, e.mode, e.mtime_ns, e.hash, e.size, e.content_version, e.placement_version,
                 parked_, e.metadata, has_outdated_rights_, users_mode},
                disk_,
                stamps_trusted_,
                doubted_,
                maybe_open_,
                held_,
                listed_ns_,
                volume_,
                subvolume_,
                suspect_,
                seen_,
                unverified_,
                fit_,
                local_bits_};
    }

    const folder::shared_entry& entry() const noexcept { return entry_; }
    entry_id id() const noexcept { return entry_->id; }
    const folder::placement& where() const noexcept { return entry_->where; }
    const file_status& disk() const noexcept { return disk_; }
    bool parked() const noexcept { return parked_; }
    bool unverified() const noexcept { return unverified_; }
    const shared_fit& fit() const noexcept { return fit_; }
    hold held() const noexcept { return held_; }

private:
    static folder::entry entry_of(const local_record& r, folder::recent_metadata& recent) {
        folder::entry e = folder::entry_of(r);
        e.metadata = recent.share(r.metadata);
        return e;
    }

    std::uint8_t local_bits_;
    bool parked_ : 1;
    bool stamps_trusted_ : 1;
    bool doubted_ : 1;
    bool maybe_open_ : 1;
    bool subvolume_ : 1;
    bool suspect_ : 1;
    bool unverified_ : 1;
    bool has_outdated_rights_ : 1;
    std::uint16_t users_mode_ : 10;
    bool has_users_mode_ : 1;
    hold held_ : 3;
    folder::shared_entry entry_;
    file_status disk_;
    std::int64_t listed_ns_;
    std::uint64_t volume_;
    folder::shared_metadata seen_;
    shared_fit fit_;
};

}  // namespace lockstep::sync
