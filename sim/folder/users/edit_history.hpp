// Records for the checkers each content that a user wrote and closed. A content is "given up" when a user who could see
// it replaces, changes or deletes it. Every other content must still exist at the end of the run.
#pragma once

#include <sim/core/world.hpp>

#include <lockstep/base/sha256.hpp>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

class edit_history {
public:
    struct closed_content {
        node_id node;
        std::string path;  ///< the path at which this content was first closed
        time_point at{};
        std::uint64_t bytes = 0;
        bool synced = false;       ///< the user synced the file and the directories above it
        bool given_up = false;     ///< a user replaced, changed or deleted the content
        bool maybe_lost = false;   ///< a fault may have destroyed the local copy, such as a power failure before a sync
        bool committed = false;    ///< the content is in the log, so `maybe_lost` does not excuse its loss
        bool left_behind = false;  ///< it was moved on a machine that has left; excuses the loss even if committed
        bool vanished = false;     ///< a power failure removed its file from its author's disk
        time_point moved_at{};     ///< when a user last moved the file
        node_id moved_on{};        ///< the node of that user
    };

    /// A bit of a file has flipped.
    struct decay {
        node_id node;
        std::string path;
        content_hash hash;  ///< of the damaged bytes
    };

    static std::uint64_t key(const content_hash& hash) noexcept {
        return checksum(std::as_bytes(std::span(hash.bytes)));
    }
    /// The checkers ask for the same contents again and again, and a checksum is much cheaper than their hash.
    static std::uint64_t key(byte_view content) {
        constexpr std::size_t known_max = 1 << 16;
        static thread_local std::map<std::uint64_t, std::uint64_t> known;
        if (known.size() == known_max) known.clear();
        const auto [item, is_new] = known.try_emplace(checksum(content));
        if (is_new) item->second = key(sha256(content));
        return item->second;
    }

    /// Records that a user closed a written file. Contents are identified by their bytes; empty files are ignored.
    void closed(node_id node, const std::string& path, byte_view content, time_point at, bool synced) {
        if (content.empty()) return;
        const std::uint64_t k = key(content);
        auto [item, first] = contents_.try_emplace(k);
        closed_content& c = item->second;
        if (first) c = {node, path, at, content.size(), synced, given_up_.contains(k), false};
        else c.synced = c.synced || synced;
    }
    /// Records that a user deliberately discarded this content. This may happen before a slow writer has closed it.
    void given_up(byte_view content) {
        given_up_.insert(key(content));
        mark(key(content), &closed_content::given_up);
    }
    /// Whether a user has discarded this content, or moved a file with it.
    bool is_touched(const content_hash& hash) const {
        return given_up_.contains(key(hash)) ||
               std::ranges::any_of(ever_moved_, [&](const auto& moved) { return moved.second.contains(key(hash)); });
    }

    /// Records that a file, open or closed, held this content after a user's write or a power failure.
    void stood(byte_view content) { stood_.try_emplace(key(content), content.begin(), content.end()); }
    /// The bytes of a content that has stood in a file; otherwise empty.
    byte_view bytes_of(const content_hash& hash) const {
        const auto found = stood_.find(key(hash));
        return found == stood_.end() ? byte_view() : byte_view(found->second);
    }
    const std::map<std::uint64_t, byte_buffer>& all_that_stood() const noexcept { return stood_; }
    void decayed(decay what) { decays_.push_back(std::move(what)); }
    const std::vector<decay>& decays() const noexcept { return decays_; }
    bool is_decayed(std::uint64_t content_key) const {
        return std::ranges::any_of(decays_, [&](const decay& d) { return key(d.hash) == content_key; });
    }
    /// A user gave a directory this mode.
    void gave_mode(std::uint32_t mode) { modes_.insert(mode & 01777); }
    bool is_users_mode(std::uint32_t mode) const { return modes_.contains(mode & 01777); }
    /// The part of a user's chmod that shuts people out. Its node may send that first.
    void may_narrow_to(std::uint32_t mode) { narrowed_modes_.insert(mode & 01777); }
    bool is_narrowed_mode(std::uint32_t mode) const { return narrowed_modes_.contains(mode & 01777); }
    /// Records that a user removed a file's last link. Later writes to that file need not be preserved.
    void unlinked(node_id node, std::uint64_t serial) { unlinked_.insert({node, serial}); }
    bool is_unlinked(node_id node, std::uint64_t serial) const { return unlinked_.contains({node, serial}); }
    void synced(byte_view content) { mark(key(content), &closed_content::synced); }
    /// Allows this content to be lost unless it is committed, for example because its staging directory is being wiped.
    void may_be_lost(byte_view content) { mark(key(content), &closed_content::maybe_lost); }
    void committed(const content_hash& hash) { mark(key(hash), &closed_content::committed); }
    void moved(node_id node, byte_view content, time_point at) {
        const std::uint64_t k = key(content);
        ever_moved_[node].insert(k);
        if (const auto found = contents_.find(k); found != contents_.end()) {
            found->second.moved_at = at;
            found->second.moved_on = node;
        }
    }
    /// Records that a user replaced one of the hard links of a file. The others may not be durable.
    void link_replaced(node_id node, byte_view content, time_point at) {
        moved(node, content, at);
        replaced_links_[node].insert(key(content));
    }
    void power_lost(node_id node) {
        for (auto& [k, c] : contents_) {
            if (c.node == node && !c.synced) c.maybe_lost = true;
            // Excuse: "A crash can leave files that look exactly like a user's work, so the node replicates them."
            if (replaced_links_[node].contains(k)) c.given_up = true;
        }
    }

    /// Call after power_lost(), with the keys of the contents that the node's disk has kept.
    void remained(node_id node, const std::set<std::uint64_t>& keys) {
        for (auto& [k, c] : contents_)
            if (c.node == node && !c.synced && !keys.contains(k)) c.vanished = true;
    }
    /// Records that an edit on `node` has made `hash` the content of a committed file. A user who makes a file anew
    /// that a power failure has removed gives up its content: no disk tells that from a save.
    // Excuse: "A crash can leave files that look exactly like a user's work, so the node replicates them."
    void committed(const content_hash& hash, entry_id file, node_id node) {
        committed(hash);
        const auto old = contents_.find(std::exchange(content_of_[file], key(hash)));
        if (old == contents_.end() || old->first == key(hash)) return;
        if (old->second.node == node && old->second.vanished) old->second.given_up = true;
    }

    /// Records that a machine is no member in the end. Its uncommitted edits stay behind, and so may the new path of a
    /// file whose old path it has already reported as gone.
    void out_of_reach(node_id node) {
        for (auto& [k, c] : contents_) {
            c.maybe_lost = c.maybe_lost || c.node == node;
            c.left_behind = c.left_behind || ever_moved_[node].contains(k);
        }
    }

    /// The directory at this path, which begins with a slash, may have this mode although no user gave it.
    void excuse_mode(const std::string& path, std::uint32_t mode) { excused_modes_.emplace(path, mode & 01777); }
    bool is_excused_mode(const std::string& path, std::uint32_t mode) const {
        return excused_modes_.contains({path, mode & 01777});
    }

    const std::map<std::uint64_t, closed_content>& contents() const noexcept { return contents_; }
    const closed_content* find(byte_view content) const {
        const auto found = contents_.find(key(content));
        return found == contents_.end() ? nullptr : &found->second;
    }

private:
    void mark(std::uint64_t content_key, bool closed_content::* flag) {
        if (const auto found = contents_.find(content_key); found != contents_.end()) found->second.*flag = true;
    }

    std::map<std::uint64_t, closed_content> contents_;
    std::map<node_id, std::set<std::uint64_t>> replaced_links_;
    std::map<node_id, std::set<std::uint64_t>> ever_moved_;
    std::map<entry_id, std::uint64_t> content_of_;
    std::set<std::pair<std::string, std::uint32_t>> excused_modes_;
    std::vector<decay> decays_;
    std::set<std::uint64_t> given_up_;
    std::map<std::uint64_t, byte_buffer> stood_;
    std::set<std::uint32_t> narrowed_modes_;
    std::set<std::uint32_t> modes_{0755};  ///< users create directories with mode 0755
    std::set<std::pair<node_id, std::uint64_t>> unlinked_;
};

}  // namespace lockstep::sim
