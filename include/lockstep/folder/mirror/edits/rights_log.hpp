// Messages about files whose rights change without a user's edit, or do not reach other nodes. Does no I/O.
#pragma once

#include <lockstep/concepts/metadata.hpp>
#include <lockstep/folder/mirror/local/callbacks.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace lockstep::detail {

/// Empty if the file system knows no owners.
template <class FileSystem>
std::optional<std::uint32_t> own_user([[maybe_unused]] FileSystem& fs) {
    if constexpr (stores_metadata<FileSystem>) return fs.own_accounts().user.number;
    else return std::nullopt;
}

/// Lifetime: the arguments must outlive this object.
class rights_log {
public:
    rights_log(const folder::tree& committed, const mirror_options& options, const folder_mirror_callbacks& node,
               std::optional<std::uint32_t> user)
        : committed_(committed), options_(options), node_(node), user_(user) {}

    /// Call with each finding, and the record of its entry.
    void found(const sync::finding& file, const sync::known_record& known, folder::metadata_scope scope) {
        const metadata_parts fresh = known ? file.metadata.seen->known() & ~known->seen->known() : 0;
        const folder::entry* const e = fresh != 0 ? committed_.find(known->id) : nullptr;
        if (e && (scope.outdated(file.metadata.named, e->metadata) & fresh) != 0) ++overruled_;
        if (file.what == sync::finding::kind::appeared && !options_.is_reader) check_user(file);
    }

    /// Call for a file without a record that has the committed content. It takes the committed mode.
    void recognised(const sync::finding& file) {
        const folder::entry* const e = committed_.find(committed_.resolve(file.path).value_or(root_entry));
        if (!e || folder::wider_bits(e->mode, file.mode()) == 0 || ++widened_ > named_max) return;
        node_.observe({report::level::warning,
                       file.path + ": its mode " + octal(file.mode()) + " becomes the cluster's " + octal(e->mode)});
    }

    /// Call with scan_result::stores_modes.
    void probed(const std::map<std::string, bool>& stores_modes) {
        for (const auto& [volume, stores] : stores_modes) {
            if (stores) modeless_.erase(volume);
            else if (modeless_.insert(volume).second) node_.observe({report::level::warning, modeless_text(volume)});
        }
    }
    /// The volumes that stored no modes when they were last probed.
    const std::set<std::string>& modeless() const noexcept { return modeless_; }
    static std::string modeless_text(const std::string& volume) {
        return "the file system of " + (volume.empty() ? "this node's directory" : volume) +
               " stores no modes: its mount options decide who may read there, and a chmod there is not sent";
    }

    /// Call when no scan is left.
    void sum_up() {
        if (widened_ > named_max)
            node_.observe({report::level::warning, "further paths that get a wider mode from the cluster: " +
                                                       std::to_string(widened_ - named_max)});
        if (overruled_ != 0)
            node_.observe({report::level::info, "paths that get another owner, ACL or attribute from the cluster: " +
                                                    std::to_string(overruled_)});
        widened_ = overruled_ = 0;
    }

private:
    static constexpr std::uint64_t named_max = 100;

    static std::string octal(std::uint32_t mode) {
        std::string digits;
        for (const unsigned shift : {9u, 6u, 3u, 0u}) digits += static_cast<char>('0' + (mode >> shift & 7));
        return digits;
    }

    void check_user(const sync::finding& file) {
        if (!user_ || file.disk.user == *user_ || options_.owners_name.empty() || std::exchange(told_of_user_, true))
            return;
        node_.observe({report::level::warning,
                       file.path + " belongs to another user than this node's. Owners reach other nodes only with " +
                           options_.owners_name});
    }

    const folder::tree& committed_;
    const mirror_options& options_;
    const folder_mirror_callbacks& node_;
    std::optional<std::uint32_t> user_;
    std::set<std::string> modeless_;
    bool told_of_user_ = false;
    std::uint64_t widened_ = 0;
    std::uint64_t overruled_ = 0;
};

}  // namespace lockstep::detail
