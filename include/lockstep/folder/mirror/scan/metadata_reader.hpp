// Reads the owner, ACLs and attributes of the names that a scan visits. Blocking: a part of the scanner.
#pragma once

#include <lockstep/folder/mirror/local/account_book.hpp>
#include <lockstep/folder/mirror/local/local_accounts.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>

namespace lockstep::sync::detail {

/// The parts in which a file differs from one that the node `self` makes in `parent`. Only those tell what a user wants.
inline metadata_parts chosen_parts(const file_metadata& file, file_type type, const file_metadata& parent,
                                   const file_owner& self) {
    metadata_parts chosen = file.xattrs && !file.xattrs->empty() ? xattrs_part : 0;
    if (!file.owner) return chosen;
    const file_acls& above = *parent.acls;
    const bool has_usual_group =
        file.owner->group == self.group || (above.setgid && file.owner->group == parent.owner->group);
    if (file.owner->user != self.user || !has_usual_group) chosen |= owner_part;
    if (!file.acls) return chosen;
    const file_acls& own = *file.acls;
    const bool is_inherited =
        listed_accounts(own.access) == listed_accounts(above.defaults) &&
        (own.access.empty() || !above.defaults.empty()) &&
        (type != file_type::directory || (own.defaults == above.defaults && own.setgid == above.setgid));
    const bool is_of_users_file = (chosen & owner_part) != 0 && own != file_acls{};
    return chosen | (!is_inherited || is_of_users_file ? acls_part : 0);
}

/// The members need stores_metadata. Lifetime: the arguments must outlive this object.
template <file_system FileSystem>
class metadata_reader {
public:
    using directory = typename FileSystem::directory;

    metadata_reader(FileSystem& fs, const scan_request& request)
        : fs_(fs), request_(request), accounts_(fs, request.rights.metadata.owners) {}

    /// Whether an entry that looks unchanged may have other metadata. Only the ctime of a file is tracked, and a step
    /// or a long read may have recorded one from after a user's chown. The event of that chown names the file.
    bool may_differ(const local_record& known, const scan_target& how) const {
        if (known.doubted || known.suspect) return false;  // only a read of the content may refresh such a record
        if (known.unverified) return true;
        return known.type != folder::entry_type::file || known.seen->known() != parts_ || (!how.inside && !how.deep);
    }

    /// Sets `found.metadata`. Fails with `would_block` if the name no longer leads to the state in `found`.
    result<> read(directory& parent, const std::string& name, finding& found, const known_record& known) {
        auto file = fs_.open_entry(parent, name);
        if (file.error() == errc::permission_denied && parts_ == xattrs_part) return {};
        if (!file) return file.error() == errc::not_found ? make_error_code(errc::would_block) : file.error();
        auto seen = fs_.read_metadata(*file, parts_);
        const auto now = fs_.status(*file);
        if (now && !is_as_found(*now, found)) return make_error_code(errc::would_block);
        if (!seen || !now) return seen ? now.error() : seen.error();
        if (*seen != *last_.seen) {
            auto named = accounts_.for_cluster(*seen, request_.rights.metadata.self, request_.rights.has_old_peer);
            if (!folder::well_formed(named.value)) return make_error_code(errc::too_large);
            last_ = {std::move(*seen), std::move(named.value)};
            last_.unanswered = std::move(named.unanswered);
        }
        found.metadata = last_;
        found.metadata.yields = request_.is_reader || found.older;
        return known && !found.metadata.yields ? find_offers(parent, found, *known) : result<>();
    }

private:
    static bool is_as_found(const file_status& now, const finding& found) {
        const bool may_grow =
            now.type == file_type::directory || found.has_writer || found.what == finding::kind::large;
        return may_grow ? same_inode(now, found.disk) && now.mode == found.disk.mode : same_state(now, found.disk);
    }

    result<> find_offers(directory& parent, finding& found, const local_record& known) {
        const folder::entry* const committed = request_.committed.find(known.id);
        const file_metadata& seen = *found.metadata.seen;
        const metadata_parts open = committed ? seen.known() & ~known.seen->known() & ~committed->metadata->known() : 0;
        if (open == 0) return {};
        auto opened = fs_.open_entry(parent, "");
        if (!opened) return opened.error();
        const auto above = fs_.read_metadata(*opened, parts_ & ~xattrs_part);
        if (!above) return above.error();
        found.metadata.offers = open & chosen_parts(seen, found.disk.type, *above, fs_.own_accounts());
        return {};
    }

    FileSystem& fs_;
    const scan_request& request_;
    const metadata_parts parts_ = request_.rights.metadata.parts();
    account_book<FileSystem> accounts_;
    found_metadata last_;
};

}  // namespace lockstep::sync::detail
