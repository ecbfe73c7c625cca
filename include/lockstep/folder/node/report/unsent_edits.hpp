// Tells the status of this node's own edits: which of them wait while there is no leader, and how far a long upload or
// a first scan has come. The mirror cannot say, since it scans only as far as it may propose. So this searches the paths
// that the watcher has reported, and only while edits wait.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/watcher.hpp>
#include <lockstep/folder/node/report/unsent_search.hpp>
#include <lockstep/folder/node/report/work_meter.hpp>
#include <lockstep/folder/node/status.hpp>
#include <lockstep/folder/tree/command.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// `Condition` is a node_condition. Runs on the event loop. Lifetime: the arguments must outlive this object.
template <runtime Runtime, file_system FileSystem, class Condition>
class unsent_edits {
public:
    /// With more changed paths, a search covers the whole directory.
    static constexpr std::size_t changed_max = 4096;

    unsent_edits(Runtime& rt, FileSystem& fs, const Condition& node) : rt_(rt), fs_(fs), node_(node) {}
    unsent_edits(const unsent_edits&) = delete;
    unsent_edits& operator=(const unsent_edits&) = delete;
    ~unsent_edits() { rt_.cancel(timer_); }

    void start(sync::root_location root) { root_ = std::move(root); }

    void hinted(const std::vector<hint>& hints) {
        for (const hint& h : hints)
            add_changed(h.what == hint::kind::everything ? std::string() : h.path, h.what != hint::kind::name);
        is_outdated_ = true;
        if (is_cut_off_ && node_.mirror()) search_when_due();
    }
    /// Call for each applied command of this node, with the size of its file.
    void committed(std::uint64_t bytes) noexcept { sent_ += bytes; }

    /// Call about once a second.
    void update(const node_status& s) {
        const time_point now = rt_.now();
        const bool has_read = std::exchange(files_read_, s.files_read) != s.files_read;
        const bool is_busy = s.proposals != 0 || s.large_edits != 0 || (is_first_scan() && has_read);
        if (is_busy) busy_until_ = now + lasting;
        if (is_busy && !busy_since_) busy_since_ = now;
        if (busy_until_ <= now) busy_since_.reset();
        if (s.leader != no_node) led_at_ = now;
        if (!led_at_) led_at_ = now;

        const bool was_cut_off = std::exchange(is_cut_off_, now - *led_at_ >= lasting);
        if (is_cut_off_ != was_cut_off) {
            waiting_ = {};
            is_outdated_ = true;
            due_at_ = now;
            rt_.cancel(std::exchange(timer_, 0));
        }
        if (!is_cut_off_ && !busy_since_) rest(s);
        const std::uint64_t under_way = s.proposed_bytes + large_bytes(s, &transfer_status::bytes);
        const std::uint64_t part = large_bytes(s, s.peers.empty() ? &transfer_status::done : &transfer_status::arrived);
        meter_.read({.left = busy_since_ ? excess(std::max(excess(goal_, sent_), under_way), part) : 0,
                     .finished = static_cast<std::int64_t>(sent_ + part)},
                    now);

        // A node that has started without a cluster watches nothing yet. Servers do that after each power failure, and
        // should not search their disks while they wait for each other.
        const bool is_blind = !node_.mirror() && is_learner(s) && node_.recovery.recorded().size() != 0;
        // A first scan may find that the cluster has a file already. Only another search shows that progress.
        if (repeat_at_ <= now || (is_first_scan() && has_read)) is_outdated_ = true;
        const bool is_slow = is_busy && now - *busy_since_ >= lasting / 2;
        if ((node_.mirror() || is_blind) && (is_cut_off_ || is_slow)) search_when_due();
    }

    void fill(node_status& s) const {
        if (s.leader == no_node) s.unsent = waiting_;
        // The last reading may be a second old.
        const bool sends = s.proposals != 0 || s.large_edits != 0;
        if (s.leader == no_node || (!sends && !is_first_scan())) return;
        const bool is_scan = !sends || s.peers.empty();
        if (const auto work = meter_.status(is_scan ? work_kind::scanning : work_kind::sending))
            s.progress.push_back(*work);
    }

private:
    /// An election, or a gap between two edits, is shorter than this.
    static constexpr duration lasting = std::chrono::milliseconds(1500);

    /// The pause after a search is `times` as long as the search, but at least `shortest`.
    struct pace {
        duration shortest;
        int times = 1;
    };
    static constexpr pace after_a_save{std::chrono::milliseconds(200), 10};
    static constexpr pace in_background{std::chrono::seconds(2), 100};

    struct job {
        unsent_search<FileSystem> search;
        search_starts starts;
        std::uint64_t sent_before = 0;
        duration spent{};
    };

    static bool is_learner(const node_status& s) {
        const auto own = std::ranges::find(s.members.list, s.id, &member_status::id);
        return own != s.members.list.end() && !own->voter;
    }
    static bool is_outgoing(const transfer_status& one) {
        return one.kind == transfer_kind::reading || one.kind == transfer_kind::sending;
    }
    /// Without an edit, a large file is read only to confirm that it has not changed.
    static std::uint64_t large_bytes(const mirror_status& s, std::uint64_t transfer_status::* field) {
        std::uint64_t sum = 0;
        for (const transfer_status& one : s.transfers)
            if (s.large_edits != 0 && is_outgoing(one)) sum += one.*field;
        return sum;
    }

    bool is_first_scan() const { return node_.mirror() && node_.mirror()->is_first_scan(); }

    bool is_search_wanted() const { return (is_cut_off_ || busy_since_) && !node_.member.life().stopped(); }

    void add_changed(const std::string& path, bool is_deep) {
        if (changed_.size() >= changed_max) changed_ = {{"", true}};
        if (const auto root = changed_.find(""); root != changed_.end() && root->second) return;
        changed_[path] |= is_deep;
    }

    void rest(const node_status& s) {
        goal_ = 0;
        if (s.hints == 0) changed_.clear();
    }

    void search_when_due() {
        if (!is_outdated_ || is_searching_ || timer_ != 0 || node_.member.kind() != member_kind::data) return;
        timer_ = rt_.schedule(std::max(due_at_, rt_.now()), alive_.guard([this] { begin_search(); }));
    }

    void begin_search() {
        timer_ = 0;
        if (!is_search_wanted()) return;
        is_searching_ = true;
        is_outdated_ = false;
        repeat_at_ = never;
        const auto* const mirror = node_.mirror();
        if (!mirror || is_first_scan()) add_changed("", true);
        const sync::local_tree& local = mirror ? mirror->tracker().local() : node_.recovery.recorded();
        const auto work = std::make_shared<job>(job{{local, changed_}, changed_, sent_});
        changed_.clear();
        if (mirror) add_known(work->search, *mirror);
        take_step(work);
    }

    template <class Mirror>
    static void add_known(unsent_search<FileSystem>& search, const Mirror& mirror) {
        for (const auto& [sequence, proposal] : mirror.tracker().proposals()) {
            const folder::command& edit = proposal.command;
            const unsent_kind kind = edit.what == folder::operation::create   ? unsent_kind::created
                                     : edit.what == folder::operation::remove ? unsent_kind::removed
                                                                              : unsent_kind::changed;
            search.add_known(edit.path, kind, proposal.bytes == 0 ? 0 : edit.size);
        }
        for (const auto& [path, why] : mirror.tracker().skipped())
            if (why == sync::skip_reason::withheld) search.leave_out(path);
        mirror_status status;
        mirror.fill(status);
        for (const transfer_status& one : status.transfers) {
            if (status.large_edits == 0 || !is_outgoing(one)) continue;
            const bool is_new = !mirror.tracker().local().resolve(one.path);
            search.add_known(one.path, is_new ? unsent_kind::created : unsent_kind::changed, one.bytes);
        }
    }

    void take_step(const std::shared_ptr<job>& work) {
        auto step = [&fs = fs_, root = root_, work] {
            const std::int64_t began_ns = fs.clock_ns();
            auto opened = sync::open_root(fs, root);
            if (opened) work->search.step(fs, opened->root);
            // The wall clock also runs while a laptop sleeps.
            work->spent += std::clamp<duration>(duration(fs.clock_ns() - began_ns), {}, std::chrono::milliseconds(100));
            return opened.has_value();
        };
        offload(rt_, lane::scan, std::move(step), alive_.guard([this, work](bool has_root) {
            if (has_root && is_search_wanted() && !work->search.is_done()) take_step(work);
            else end_search(*work);
        }));
    }

    void end_search(const job& work) {
        is_searching_ = false;
        const auto after = [&](const pace& p) {
            return rt_.now() + std::max<duration>(p.shortest, work.spent * p.times);
        };
        due_at_ = after(is_cut_off_ ? after_a_save : in_background);
        // Only a scan adds a directory to the watcher.
        const bool may_miss_edits = !work.search.is_done() || !node_.mirror() || work.search.has_new_directory();
        if (may_miss_edits) repeat_at_ = after(in_background);
        if (may_miss_edits || work.search.found() != 0)
            for (const auto& [path, is_deep] : work.starts) add_changed(path, is_deep);
        if (!work.search.is_done()) return;
        waiting_ = is_cut_off_ ? work.search.paths() : named_paths{};
        goal_ = work.sent_before + work.search.bytes();
        if (is_cut_off_) search_when_due();
    }

    Runtime& rt_;
    FileSystem& fs_;
    const Condition& node_;
    sync::root_location root_;
    search_starts changed_;     ///< where the disk may have edits that are not proposed
    bool is_outdated_ = false;  ///< the last search may have missed an edit
    bool is_searching_ = false;
    time_point due_at_{};           ///< no search begins earlier
    time_point repeat_at_ = never;  ///< when the last search is outdated without any hint
    timer_id timer_ = 0;

    std::optional<time_point> led_at_;  ///< when the node last had a leader, or else its first update()
    bool is_cut_off_ = false;
    named_paths waiting_;

    std::optional<time_point> busy_since_;
    time_point busy_until_{};
    std::uint64_t files_read_ = 0;
    std::uint64_t sent_ = 0;  ///< bytes of this node's committed edits
    std::uint64_t goal_ = 0;  ///< what `sent_` will be once the edits of the last search are committed
    work_meter meter_;
    lifetime alive_;
};

}  // namespace lockstep::detail
