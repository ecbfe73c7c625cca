// Keeps reading the rights of the top directory. The top has no entry in the tree, so no scan reports them.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/metadata.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/watcher.hpp>
#include <lockstep/folder/mirror/local/account_book.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/node/report/top_rights.hpp>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// Runs on the event loop. Lifetime: the arguments must outlive this object.
template <runtime Runtime, file_system FileSystem>
class top_reader {
public:
    /// The watcher reports chmod, chown and setfacl, but not that an account has got another name. So the top is also
    /// read after these times: the short one while somebody may be mending a difference, or after an error.
    static constexpr duration pause = std::chrono::minutes(1), short_pause = std::chrono::seconds(5);

    top_reader(Runtime& rt, FileSystem& fs, owner_matching owners) : rt_(rt), fs_(fs), owners_(owners) {}

    void start(sync::root_location root) { root_ = std::move(root); }

    void hinted(const std::vector<hint>& hints) {
        is_outdated_ = is_outdated_ || std::ranges::any_of(hints, [](const hint& h) { return h.path.empty(); });
    }

    /// Call about once a second. Sets no timer, so it does not wake a node at rest.
    void update(bool is_disputed) {
        const bool is_due = is_outdated_ || rt_.now() >= read_at_ + (is_disputed || has_failed_ ? short_pause : pause);
        if (!root_ || is_reading_ || !is_due) return;
        is_outdated_ = false;
        is_reading_ = true;
        offload(
            rt_, lane::files, [&fs = fs_, root = *root_, owners = owners_] { return read(fs, root, owners); },
            alive_.guard([this](const result<top_rights>& found) {
                is_reading_ = false;
                has_failed_ = !found;
                read_at_ = rt_.now();
                if (found) rights_ = *found;
            }));
    }

    /// As they were last read.
    const top_rights& rights() const noexcept { return rights_; }

private:
    /// Blocking.
    static result<top_rights> read(FileSystem& fs, const sync::root_location& where,
                                   [[maybe_unused]] owner_matching owners) {
        auto opened = sync::open_root(fs, where);
        if (!opened) return opened.error();
        const auto status = fs.status(opened->root);
        if (!status) return status.error();
        result<file_metadata> value = file_metadata();
        if constexpr (stores_metadata<FileSystem>)
            if (owners != owner_matching::off) value = read_accounts(fs, opened->root, owners);
        if (!value) return value.error();
        return top_rights_of(status->mode, *value);
    }

    static result<file_metadata> read_accounts(FileSystem& fs, const typename FileSystem::directory& top,
                                               owner_matching owners) {
        auto entry = fs.open_entry(top, "");
        if (!entry) return entry.error();
        auto value = fs.read_metadata(*entry, owner_part | acls_part);
        if (!value || owners != owner_matching::names) return value;
        auto named = sync::detail::account_book<FileSystem>(fs, owners).for_cluster(std::move(*value));
        if (!named.unanswered.empty()) return make_error_code(errc::lookup_failed);
        return std::move(named.value);
    }

    Runtime& rt_;
    FileSystem& fs_;
    const owner_matching owners_;
    std::optional<sync::root_location> root_;
    top_rights rights_;
    time_point read_at_{};
    bool is_outdated_ = true;
    bool is_reading_ = false;
    bool has_failed_ = false;
    lifetime alive_;
};

}  // namespace lockstep::detail
