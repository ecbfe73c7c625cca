// Lets a batch of writes work in directories whose mode denies their owner access, such as 0555. It adds the owner's
// permissions for as long as needed. The old mode is first written to the journal, so that after a crash the temporary
// mode is not taken for a user's chmod. A committed mode that would block the batch is set only at the batch's end.
#pragma once

#include <lockstep/folder/mirror/local/journal_records.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// Each object serves one batch below one root. Blocking.
template <file_system FileSystem, class Journal>
class temporary_permissions {
public:
    using directory = typename FileSystem::directory;

    temporary_permissions(FileSystem& fs, Journal& journal, std::uint64_t nonce)
        : fs_(fs), journal_(journal), nonce_(nonce) {}

    void set_root(std::shared_ptr<directory> root) { root_ = std::move(root); }

    /// Opens a directory. If it or an ancestor denies access, adds the owner's permissions there until restore().
    result<std::shared_ptr<directory>> open(const std::string& path) {
        if (path.empty()) return root_;
        auto opened = fs_.open_directory_at(*root_, path);
        if (!opened && opened.error() == errc::permission_denied && open_up(path))
            opened = fs_.open_directory_at(*root_, path);
        if (!opened) return opened.error();
        return std::make_shared<directory>(std::move(*opened));
    }

    /// Runs `f`. If the directory's mode forbids it, the owner gets write access for this call.
    template <class F>
    result<> writable(const std::string& path, directory& dir, F f) {
        result<> first = f();
        if (first || first.error() != errc::permission_denied) return first;
        auto now = fs_.status(dir);
        if (!now || (now->mode & loosened_bits) == loosened_bits) return first;
        if (!journal_old_mode(path, *now)) return first;
        if (!fs_.set_mode(dir, now->mode | loosened_bits)) return first;
        result<> second = f();
        // `f` has had its effect, so its step must not fail.
        if (!fs_.set_mode(dir, now->mode)) modes_.emplace(path, now->mode);
        touched_.insert(path);
        return second;
    }

    /// Writes the directory's current mode to the journal. Call before adding permissions for the owner. Returns false
    /// if the write failed; unrecorded() has the error.
    bool journal_old_mode(const std::string& path, const file_status& now) {
        if (lent_.contains(path)) return true;
        loosened_record record{
            std::string(loosened_prefix) + std::to_string(nonce_) + "-" + std::to_string(lent_.size()), path, now};
        if (auto written = journal_.append({encode_record(record)}, /*sync=*/true); !written) {
            unrecorded_ = written.error();
            return false;
        }
        lent_.emplace(path, std::move(record.key));
        return true;
    }
    /// Sets the mode that a directory will have at the end of the batch.
    void at_end(const std::string& path, std::uint32_t mode) { modes_[path] = mode; }
    /// Keeps restore() from changing this directory. Call when the directory has its final mode, or was removed.
    void forget(const std::string& path) { modes_.erase(path); }
    /// The mode of a directory without the permissions that this batch added.
    std::uint32_t mode_of(const std::string& path, const file_status& now) const {
        const auto lent = modes_.find(path);
        return lent == modes_.end() ? now.mode : lent->second;
    }

    /// Directories whose mode writable() changed and restored. The caller must fsync them.
    const std::set<std::string>& touched() const noexcept { return touched_; }

    /// Gives the directories their final modes. Starts with the deepest, because a mode may deny access to everything
    /// below.
    result<> restore() {
        for (auto at = modes_.rbegin(); at != modes_.rend(); ++at) {
            auto opened = fs_.open_directory_at(*root_, at->first);
            if (is_missing_path(opened.error())) continue;  // moved or removed since
            // On failure the node stops, and recovery sets the mode. If the node continued, the next scan would take
            // the temporary mode for a user's chmod.
            place_ = at->first;
            if (!opened) return opened.error();
            LOCKSTEP_TRY(fs_.set_mode(*opened, at->second));
            LOCKSTEP_TRY(fs_.sync_directory(*opened));
        }
        return {};
    }
    /// The path at which restore() failed.
    const std::string& place() const noexcept { return place_; }
    /// The error, if writing a directory's old mode to the journal failed.
    error_code unrecorded() const noexcept { return unrecorded_; }

    /// Appends journal records which say that the temporary modes are gone. Call after restore().
    void append_done(std::vector<byte_buffer>& records) const {
        for (const auto& [path, key] : lent_) records.push_back(encode_record(intent_done_record{key}));
    }

private:
    /// Gives the owner access to each directory on the way to `path`.
    bool open_up(const std::string& path) {
        std::shared_ptr<directory> above = root_;
        for (std::size_t start = 0; start < path.size();) {
            const std::size_t end = std::min(path.find('/', start), path.size());
            const std::string name = path.substr(start, end - start);
            auto here = fs_.open_directory_at(*above, name);
            if (!here && here.error() == errc::permission_denied) {
                const auto now = fs_.status_at(*above, name);
                if (!now || !journal_old_mode(path.substr(0, end), *now)) return false;
                if (!fs_.set_directory_mode_at(*above, name, now->mode | loosened_bits)) return false;
                modes_.emplace(path.substr(0, end), now->mode);
                here = fs_.open_directory_at(*above, name);
            }
            if (!here) return false;
            above = std::make_shared<directory>(std::move(*here));
            start = end + 1;
        }
        return true;
    }

    FileSystem& fs_;
    Journal& journal_;
    std::uint64_t nonce_;
    std::shared_ptr<directory> root_;
    std::map<std::string, std::uint32_t> modes_;  ///< the modes that restore() sets, by path
    std::map<std::string, std::string> lent_;     ///< path -> key of the journal record with the old mode
    std::set<std::string> touched_;
    std::string place_;
    error_code unrecorded_;
};

}  // namespace lockstep::sync
