// Gathers what is_damage() needs to know about a finding, and keeps damage from spreading through a new name of its
// file, as after `ln a b` or `mv a b` over another file. Does no I/O.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/content/manifest.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/scan/unstamped_writes.hpp>
#include <lockstep/folder/mirror/scan/write_events.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop. Lifetime: the arguments must outlive this object.
template <class Context>
class damage_watch {
public:
    damage_watch(Context& context, const sync::detail::unstamped_writes& unstamped)
        : context_(context), unstamped_(unstamped) {}

    void hinted(const std::vector<hint>& hints) {
        for (std::string& path : events_.hinted(hints))
            context_.scans.add({.path = std::move(path)}, context_.generation);
    }
    /// Call between two pieces of disk work, while no large file is being read.
    void turn() {
        if (context_.scans.size() != 0 || !tracker_.proposals().empty() || !tracker_.delayed().empty()) return;
        events_.scans_ended();
        waits_.clear();
    }

    void scan_begins(sync::scan_request& request) {
        events_before_ = events_.count();
        request.mount_ids = mount_ids_;
    }
    /// Call first with each result. Returns true, and queues `targets` again, if a volume was mounted anew.
    template <class Directory>
    bool voids(sync::scan_result<Directory>& result, const std::vector<sync::scan_target>& targets,
               std::uint64_t generation) {
        for (sync::finding& found : result.findings) {
            found.events_before = events_before_;
            events_.found(found);
        }
        if (!result.mount_ids.empty())
            std::erase_if(mount_ids_, [this](const auto& top) { return !local_.path_of(top.first); });
        for (const auto& [top, id] : result.mount_ids) mount_ids_[top] = id;
        if (result.doubted.empty()) return false;
        for (const sync::local_record& file : result.doubted) tracker_.doubt(file);
        if (context_.node.thin) context_.node.thin->check_unverified();
        for (const sync::scan_target& target : targets) context_.scans.add(target, generation);
        context_.scans.add(sync::whole_directory(), generation);
        return true;
    }
    /// `told` has the paths for which the scan has a finding, or which it has left to a later one.
    void found_as_known(const std::vector<sync::scan_target>& targets,
                        const std::vector<sync::scan_target>& unreachable, const std::set<std::string>& told) {
        for (const sync::scan_target& target : targets)
            if (!std::ranges::contains(unreachable, target.path, &sync::scan_target::path))
                events_.scanned(target, told, events_before_);
    }

    /// Completes a finding for the edit tracker. Returns false if the tracker must not get it.
    bool admits(sync::finding& found, std::uint64_t generation) {
        context_.unjudged.erase(found.entry);
        if (found.what == sync::finding::kind::vanished && holds_awaited_origin(found.path)) {
            scan_later(found, generation);
            return false;
        }
        if (found.disk.type != file_type::regular) return true;
        const sync::known_record known = local_.find(found.entry);
        if (known && sync::same_inode(known->disk, found.disk)) return admits_known(found, *known, generation);
        if (known && known->type == folder::entry_type::file) remember_replaced(*known);
        return context_.options.is_reader || found.hash.empty() || admits_new_name(found, generation);
    }

    /// Call when the tracker has got an admitted finding. It may have left it to a later scan.
    void told(const sync::finding& found, std::uint64_t generation) {
        const sync::known_record now = found.hash.empty() ? std::nullopt : local_.find_path(found.path);
        if (!now || !sync::same_state(now->disk, found.disk)) return;
        if (now->hash != found.hash && !sync::is_local_version(*now)) return;
        events_.was_read(found.path, found.events_before);
        waits_.erase(found.path);
        if (found.has_committed_content) tracker_.suspect(now->id, generation);
    }

private:
    static constexpr std::size_t remembered_max = 4096;  ///< of former records, and of findings that wait
    static constexpr unsigned content_reads_max = 5;
    static constexpr duration origin_kept_for = std::chrono::seconds(1);  ///< after the last scan of the new name

    /// What a finding that looks like damage waits for.
    struct wait {
        file_status disk{};
        std::uint64_t number = 0;
        bool is_running = false;
        bool has_all_events = false;
        unsigned content_reads = 0;
        std::optional<shared_bytes> content{};  ///< the committed bytes, or their manifest
        std::string origin{};                   ///< the former path of a new name
        time_point origin_kept_until{};
    };
    struct former_record {
        sync::local_record good;
        content_hash damaged{};  ///< empty if the file was only moved
    };

    bool shows_write(const sync::finding& found, const sync::local_record& known) const {
        return events_.shows_write(found, known) || unstamped_.explains(found.path, found.has_writer);
    }

    bool admits_known(sync::finding& found, const sync::local_record& known, std::uint64_t generation) {
        if (found.what == sync::finding::kind::moved) {
            if (shows_write(found, known)) tracker_.may_be_written(known.id);
            else remember({known});
            return true;
        }
        if (sync::is_damage(found, known))
            found.was_written = shows_write(found, known) || tracker_.has_read_before(found, known);
        if (!sync::is_damage(found, known)) {
            forget_if_outdated(found);
            return true;
        }
        const bool has_old_stamps = sync::rules_out_writes(known, found.disk);
        if (!has_old_stamps && !known.doubted && awaits_events(found, generation)) {
            context_.unjudged.insert(known.id);
            return false;
        }
        // Nobody needs a repair of a removed file. But a power failure may have hidden a write from the timestamps.
        if (has_old_stamps && known.suspect && !known.unverified && is_removed(known.id)) {
            tracker_.end_suspicion(known.id);
            return false;
        }
        if (found.disk.links > 1) remember({known, found.hash});
        if (context_.node.thin) context_.node.thin->found_damage(known);
        return true;
    }

    /// The committed tree also lacks a new file whose command is undecided.
    bool is_removed(entry_id file) const { return !context_.committed.find(file) && !tracker_.has_edit(file); }

    /// The new name is proposed with the committed content, and is then repaired like any damaged file.
    bool admits_new_name(sync::finding& found, std::uint64_t generation) {
        const sync::known_record origin = origin_of(found);
        if (!origin || shows_write(found, *origin)) return true;
        keep_origin(found, *origin);
        if (awaits_events(found, generation)) return false;
        const folder::entry* const good = context_.committed.find(origin->id);
        const wait& state = wait_of(found);
        if (!good || good->hash != origin->hash || (!state.content && state.content_reads == content_reads_max)) {
            found.brings_damage = true;
            return true;
        }
        if (!state.content) {
            read_content(found, *good);
            scan_later(found, generation);
            return false;
        }
        found.hash = good->hash;
        found.content = *state.content;
        found.chunked = !good->manifest.empty();
        found.has_committed_content = true;
        return true;
    }

    /// After `mv a b`, only the record of `a` tells that `b` is damaged, and only its entry has the good bytes. So the
    /// removal of `a` waits until `b` is judged.
    void keep_origin(const sync::finding& found, const sync::local_record& origin) {
        remember({origin, found.hash});
        wait& state = wait_of(found);
        state.origin = local_.path_of(origin.id).value_or("");
        state.origin_kept_until = context_.now() + context_.options.settle + origin_kept_for;
    }
    bool holds_awaited_origin(const std::string& path) const {
        return std::ranges::any_of(waits_, [&](const auto& one) {
            const wait& state = one.second;
            return context_.now() < state.origin_kept_until && sync::lies_in(state.origin, path);
        });
    }

    /// The record of another name of the file, if its bytes are damaged by that record.
    sync::known_record origin_of(const sync::finding& found) const {
        sync::known_record origin;
        if (local_.has_inode_number(found.disk.inode))
            origin = local_.find_inode(found.disk, sync::parent_entry(local_, found.path));
        if (origin && sync::is_damage(found, *origin)) return origin;
        const auto former = former_.find(found.disk.inode);
        if (former == former_.end() || !sync::is_damage(found, former->second.good)) return std::nullopt;
        return former->second.good;
    }

    /// A damaged file loses its record by its repair, and a moved one if another node has removed it.
    void remember(former_record file) {
        if (former_.size() == remembered_max) former_.erase(former_.begin());
        const std::uint64_t inode = file.good.disk.inode;
        former_.insert_or_assign(inode, std::move(file));
    }
    /// After `mv a b; echo new > a`, the scan of `b` may come when the record of `a` is the new file's.
    void remember_replaced(const sync::local_record& file) {
        const auto at = former_.find(file.disk.inode);
        if (at == former_.end() || !sync::same_inode(at->second.good.disk, file.disk)) remember({file});
    }
    void forget_if_outdated(const sync::finding& found) {
        const auto at = former_.find(found.disk.inode);
        if (at != former_.end() && !found.hash.empty() && at->second.damaged != found.hash) former_.erase(at);
    }

    wait& wait_of(const sync::finding& found) {
        if (waits_.size() == remembered_max && !waits_.contains(found.path)) waits_.erase(waits_.begin());
        wait& state = waits_[found.path];
        if (state.disk != found.disk) state = {.disk = found.disk, .number = ++last_wait_};
        return state;
    }
    /// Marks the finding's wait as running. Returns a function that ends this, and then calls `f(wait&, answer)`.
    template <class F>
    auto when_answered(const sync::finding& found, F f) {
        wait& state = wait_of(found);
        state.is_running = true;
        return alive_.guard([this, path = found.path, number = state.number, f](auto answer) {
            const auto at = waits_.find(path);
            if (at == waits_.end() || at->second.number != number) return;
            at->second.is_running = false;
            f(at->second, std::move(answer));
        });
    }

    /// A scan may see a write before its event arrives. So the path is scanned again once the watcher has caught up.
    bool awaits_events(const sync::finding& found, std::uint64_t generation) {
        if (context_.watcher.counters().polling || wait_of(found).has_all_events) return false;
        if (!wait_of(found).is_running)
            context_.watcher.flush(when_answered(found, [](wait& state, error_code) { state.has_all_events = true; }));
        scan_later(found, generation);
        return true;
    }

    void read_content(const sync::finding& found, const folder::entry& good) {
        if (wait_of(found).is_running) return;
        auto done = when_answered(found, [](wait& state, std::optional<shared_bytes> bytes) {
            state.content = std::move(bytes);
            ++state.content_reads;
        });
        if (good.manifest.empty()) {
            const content::chunk_ref whole{good.hash, static_cast<std::uint32_t>(good.size)};
            return context_.node.read_content(good.content_version, whole, std::move(done));
        }
        auto listed = [done, name = good.manifest, listed_max = context_.options.cuts.listed_max](
                          const std::optional<std::vector<content::chunk_ref>>& chunks) mutable {
            done(chunks ? manifest_of(*chunks, listed_max, name) : std::nullopt);
        };
        context_.exchange.list_chunks(good.manifest, std::move(listed));
    }
    static std::optional<shared_bytes> manifest_of(const std::vector<content::chunk_ref>& chunks,
                                                   std::size_t listed_max, const content_hash& name) {
        const auto built = content::build_manifest(chunks, listed_max);
        if (!built) return std::nullopt;
        shared_bytes bytes(content::encode(built->what));
        return sha256(bytes.view()) == name ? std::optional(std::move(bytes)) : std::nullopt;
    }

    void scan_later(const sync::finding& found, std::uint64_t generation) {
        context_.scan_after(context_.options.settle, {.path = found.path, .grace_over = found.grace_over}, generation);
    }

    Context& context_;
    sync::edit_tracker& tracker_ = context_.tracker;
    const sync::local_tree& local_ = tracker_.local();
    const sync::detail::unstamped_writes& unstamped_;
    sync::detail::write_events events_{local_};
    std::map<std::uint64_t, former_record> former_;  ///< by inode number
    std::map<std::string, wait> waits_;              ///< by path
    std::uint64_t last_wait_ = 0;
    std::uint64_t events_before_ = 0;            ///< of the latest scan
    std::map<entry_id, std::string> mount_ids_;  ///< see scan_request
    lifetime alive_;
};

}  // namespace lockstep::detail
