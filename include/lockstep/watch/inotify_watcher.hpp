// Converts inotify events to hints, which are paths to scan. Finding out what changed there is left to the caller.
//
// After a directory is renamed, its watch reports the old path until the caller adds the directory again. No change is
// lost: the rename itself causes hints for both parents. The caller then scans the new path, and adds each directory
// below it before listing it. A hint with an outdated path only causes an unnecessary scan. After `mv a b; mv b a`, the
// caller may see no difference at a. If the directory was watched as b in between, add() returns true, which tells the
// caller to list it again.
//
// A directory that is mounted at several paths has only one kernel watch. Each event yields a hint for every path.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/concepts/kernel_events.hpp>
#include <lockstep/concepts/policies.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/watcher.hpp>
#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/watch/file_watches.hpp>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

struct inotify_watcher_options {
    duration poll_interval = std::chrono::seconds(2);   ///< used when the watcher falls back to polling
    duration flush_deadline = std::chrono::seconds(2);  ///< how long flush() waits for the event of its marker file
    bool polls_shared = true;  ///< also poll if other machines can change the directory without causing events here
};

template <runtime Runtime, file_system FileSystem, class KernelEvents>
class inotify_watcher {
    using directory = typename FileSystem::directory;

public:
    inotify_watcher(Runtime& rt, FileSystem& fs, KernelEvents& kernel, inotify_watcher_options options = {})
        : rt_(rt), fs_(fs), kernel_(kernel), options_(options) {}
    /// The constructor that a node uses. Ignores the choice. A template, so that `{}` still selects the one above.
    template <std::same_as<watcher_choice> Choice>
    inotify_watcher(Runtime& rt, FileSystem& fs, KernelEvents& kernel, Choice) : inotify_watcher(rt, fs, kernel) {}
    inotify_watcher(const inotify_watcher&) = delete;
    inotify_watcher& operator=(const inotify_watcher&) = delete;
    ~inotify_watcher() { stop(); }

    /// Fails with instance_limit or watch_limit if the kernel has no inotify instance or watch left.
    result<> start(const directory& marks, watcher_callbacks callbacks) {
        callbacks_ = std::move(callbacks);
        alive_ = std::make_shared<int>(0);
        LOCKSTEP_TRY(kernel_.start(guarded([this] { ready(); })));
        auto watched = watch_marks(marks);
        if (!watched) kernel_.stop();
        return watched;
    }

    /// Call if the directory that start() got was removed. Until then, each flush() causes a full scan.
    void replace_marks(const directory& marks) {
        const watch_id before = marks_watch_;
        if (!broken_ && watch_marks(marks) && marks_watch_ != before) kernel_.remove(before);
    }

    bool add(const std::string& path, const directory& dir) {
        if (broken_) return false;
        check_sharing(path, dir);
        auto watch = kernel_.add(dir);
        if (!watch && watch.error() == errc::watch_limit && give_up_files()) watch = kernel_.add(dir);
        if (!watch) {
            if (watch.error() == errc::not_found)
                post_hints({hint{hint::kind::directory, path}});  // removed before it could be watched: scan it
            else if (watch.error() == errc::watch_limit)
                start_polling("no inotify watches left: polling every few seconds as well "
                              "(raise fs.inotify.max_user_watches)");
            else
                start_polling("cannot watch " + (path.empty() ? "the directory" : path) + " (" +
                              watch.error().message() + "): polling every few seconds as well");
            return false;
        }
        if (path.empty()) open_root(dir);
        if (auto old = paths_.find(*watch); old != paths_.end()) {
            if (old->second == path) return false;
            if (auto at = watches_.find(old->second); at != watches_.end() && at->second == *watch) watches_.erase(at);
            if (is_mounted_at(old->second, dir)) other_paths_[*watch].insert(old->second);
            if (auto others = other_paths_.find(*watch); others != other_paths_.end()) others->second.erase(path);
        }
        if (auto other = watches_.find(path); other != watches_.end() && other->second != *watch) forget(other->second);
        paths_[*watch] = path;
        watches_[path] = *watch;
        return true;
    }

    /// Watches a single file for one event. Refused once the kernel has run out of watches for directories.
    file_watch add_file(const std::string& path, const directory& parent, std::string_view name, std::uint64_t inode) {
        if constexpr (file_events<KernelEvents, directory>) {
            if (broken_ || counters_.polling || no_files_) return file_watch::refused;
            if (files_.knows(path, inode)) return file_watch::known;
            if (files_.is_full()) return file_watch::refused;
            const auto watch = kernel_.add_file(parent, name);
            if (!watch && watch.error() == errc::not_found)
                return file_watch::known;  // the parent directory's watch reports the removal or rename
            if (!watch) return file_watch::refused;
            files_.put(*watch, path, inode);
            return file_watch::added;
        }
        return file_watch::refused;
    }

    void remove(const std::string& path) {
        std::vector<watch_id> gone;
        if (auto at = watches_.find(path); at != watches_.end()) gone.push_back(at->second);
        const std::string below = path.empty() ? path : path + "/";
        for (auto at = watches_.lower_bound(below); at != watches_.end() && at->first.starts_with(below); ++at)
            gone.push_back(at->second);
        for (auto& [id, others] : other_paths_)
            std::erase_if(others, [&](const std::string& other) { return other == path || other.starts_with(below); });
        for (watch_id id : gone) forget(id);
    }

    /// Creates a marker file and waits for its event. Events arrive in order, so all earlier ones have been
    /// processed by then. The file is made on a lane, because the disk may hang.
    void flush(unique_function<void(error_code)> done) {
        const std::uint64_t number = ++last_mark_;
        flushes_.emplace(number, pending_flush{std::move(done), 0});
        auto mark = [&fs = fs_, marks = marks_, name = mark_name(number)] {
            const auto made = fs.open_file(*marks, name, open_mode::create_or_open, 0600);
            if (made) (void)fs.remove_file(*marks, name);
            return made.has_value();
        };
        offload(rt_, lane::scan, std::move(mark), [this, number, alive = std::weak_ptr(alive_)](bool made) {
            if (alive.expired() || !flushes_.contains(number)) return;
            const time_point until = rt_.now() + (made && !counters_.polling ? options_.flush_deadline : duration{});
            flushes_.at(number).timer = rt_.schedule(until, guarded([this, number] { finish(number, /*late=*/true); }));
        });
    }

    watcher_counters counters() const {
        watcher_counters c = counters_;
        c.watches = paths_.size();
        return c;
    }

    void stop() {
        if (!alive_) return;
        alive_.reset();
        for (auto& [number, waits] : flushes_) rt_.cancel(waits.timer);
        flushes_.clear();
        rt_.cancel(poll_timer_);
        rt_.cancel(burst_timer_);
        kernel_.stop();
        marks_.reset();
        root_.reset();
    }

private:
    /// A burst is this many events within one interval. A single save causes far fewer.
    static constexpr std::size_t burst_events_min = 16;
    static constexpr duration burst_interval = std::chrono::milliseconds(5);

    struct begun_rename {
        std::uint32_t cookie = 0;
        std::string from;
    };
    struct pending_flush {
        unique_function<void(error_code)> done;
        timer_id timer = 0;
    };

    template <class F>
    auto guarded(F f) {
        return [alive = std::weak_ptr<int>(alive_), f = std::move(f)]() mutable {
            if (alive.lock()) f();
        };
    }

    static std::string mark_name(std::uint64_t number) { return "mark-" + std::to_string(number); }

    result<> watch_marks(const directory& marks) {
        auto opened = fs_.open_directory_at(marks, "");
        if (!opened) return opened.error();
        marks_ = std::make_shared<directory>(std::move(*opened));
        auto watch = kernel_.add(*marks_);
        if (!watch) return watch.error();
        marks_watch_ = *watch;
        return {};
    }

    void open_root(const directory& dir) {
        root_.reset();
        if (auto opened = fs_.open_directory_at(dir, "")) root_.emplace(std::move(*opened));
    }

    /// Whether `path` still leads to `dir`. That is true for a bind mount, and false after a rename.
    bool is_mounted_at(const std::string& path, const directory& dir) {
        const auto there = root_ ? fs_.open_directory_at(*root_, path) : result<directory>(errc::not_found);
        const auto found = there ? fs_.status(*there) : result<file_status>(there.error());
        const auto wanted = fs_.status(dir);
        return found && wanted && found->inode == wanted->inode && found->device == wanted->device;
    }

    /// Removes a watch. Bind mounts of the directory share that watch, so request scans of their paths; the caller then
    /// watches them again.
    void forget(watch_id id) {
        auto path = paths_.find(id);
        if (path == paths_.end()) return;
        if (auto at = watches_.find(path->second); at != watches_.end() && at->second == id) watches_.erase(at);
        paths_.erase(path);
        kernel_.remove(id);
        const auto others = other_paths_.extract(id);
        if (others.empty() || others.mapped().empty()) return;
        std::vector<hint> hints;
        for (const std::string& other : others.mapped()) hints.push_back(hint{hint::kind::directory, other});
        post_hints(std::move(hints));
    }

    /// During a burst, events wait for the end of the current interval. They then share one wake-up and one scan.
    void ready() {
        if (recent_events_ < burst_events_min || rt_.now() >= interval_ends_) return read_events();
        rt_.cancel(burst_timer_);
        burst_timer_ = rt_.schedule(interval_ends_, guarded([this] { read_events(); }));
    }

    void count_recent(std::size_t events) {
        if (const time_point now = rt_.now(); now >= interval_ends_) {
            interval_ends_ = now + burst_interval;
            recent_events_ = 0;
        }
        recent_events_ += events;
    }

    void read_events() {
        const auto events = kernel_.read();
        count_recent(events.size());
        std::vector<hint> hints;
        std::map<std::pair<std::string, hint::kind>, std::size_t> positions;  // positions in `hints`
        std::vector<std::uint64_t> reached;
        // Merges hints of the same path and kind. `open_for_write` is taken from the last event.
        const auto add_hint = [&](hint h) {
            const auto [at, fresh] = positions.try_emplace({h.path, h.what}, hints.size());
            if (fresh) return hints.push_back(std::move(h));
            // An exchange of two names reports each as both renamed away and renamed to.
            hints[at->second].changed_again |= hints[at->second].moved_here && !h.removed;
            hints[at->second].open_for_write = h.open_for_write;
            hints[at->second].removed |= h.removed;
            hints[at->second].by_file |= h.by_file;
            hints[at->second].moved_here |= h.moved_here;
            hints[at->second].closed_write |= h.closed_write;
            hints[at->second].written |= h.written;
            for (std::string& from : h.came_from) hints[at->second].came_from.push_back(std::move(from));
        };
        for (const auto& event : events) {
            ++counters_.events;
            if (event.kind == event_kind::overflow || event.kind == event_kind::unmounted ||
                event.kind == event_kind::broken) {
                if (event.kind == event_kind::overflow) {
                    sometimes(probe::event_queue_overflowed);
                    ++counters_.overflows;
                }
                if (event.kind == event_kind::broken) give_up_watching();
                for (const auto& file : files_.take_all())
                    add_hint(from_file_watch(file));  // this one-shot watch may have fired unnoticed
                add_hint(hint{});
                // The marker events that flush() waits for may be lost too. Complete all flushes: the full scan
                // requested above covers every earlier change.
                for (const auto& [number, waits] : flushes_) reached.push_back(number);
            } else if (event.kind == event_kind::mounts) {
                add_hint(hint{hint::kind::name, {}});
            } else if (event.watch == marks_watch_) {
                if (event.kind != event_kind::created) continue;
                for (const auto& [number, waits] : flushes_)
                    if (event.name == mark_name(number)) reached.push_back(number);
            } else {
                translate(event, add_hint);
            }
        }
        if (!hints.empty()) callbacks_.hints(std::move(hints));
        for (std::uint64_t number : reached) finish(number, /*late=*/false);
    }

    /// The hint for a file whose own watch has ended, normally by reporting its single event.
    static hint from_file_watch(const std::string& path, event_kind last = event_kind::ignored) {
        hint h{hint::kind::name, path, last == event_kind::modified};
        h.closed_write = last == event_kind::closed_write;
        h.written = last == event_kind::modified;
        h.by_file = true;
        return h;
    }

    template <class AddHint>
    void translate(const kernel_event& event, AddHint& add_hint) {
        for (const auto& file : files_.take(event.watch)) add_hint(from_file_watch(file, event.kind));
        auto path = paths_.find(event.watch);
        if (path == paths_.end()) return;
        if (auto others = other_paths_.find(event.watch); others != other_paths_.end())
            for (const std::string& other : others->second) add_hint(to_hint(event, other));
        if (event.kind == event_kind::ignored) {
            sometimes(probe::watch_ended_with_its_directory);
            const std::string where = path->second;
            if (auto at = watches_.find(where); at != watches_.end() && at->second == event.watch) watches_.erase(at);
            paths_.erase(path);
            other_paths_.erase(event.watch);
            return add_hint(hint{hint::kind::directory, where});
        }
        hint h = to_hint(event, path->second);
        if (event.kind == event_kind::moved_from) last_rename_ = {event.cookie, h.path};
        if (h.moved_here && event.cookie != 0 && event.cookie == last_rename_.cookie) h.came_from = {last_rename_.from};
        add_hint(std::move(h));
    }

    /// Converts an event of the watched directory at `path` to a hint.
    static hint to_hint(const kernel_event& event, const std::string& path) {
        if (event.name.empty()) return hint{hint::kind::directory, path};
        const std::string name = path.empty() ? event.name : path + "/" + event.name;
        const bool removed = event.kind == event_kind::removed || event.kind == event_kind::moved_from;
        hint h{hint::kind::name, name, event.kind == event_kind::modified, removed};
        h.moved_here = event.kind == event_kind::moved_to;
        h.closed_write = event.kind == event_kind::closed_write;
        h.written = event.kind == event_kind::modified;
        return h;
    }

    /// Frees all file watches for use by directories, and returns whether there were any. Sends a hint for each file,
    /// so that the caller tries add_file() again and learns that the file is no longer watched.
    bool give_up_files() {
        no_files_ = true;
        std::vector<hint> hints;
        for (watch_id id : files_.watches()) kernel_.remove(id);
        for (const auto& path : files_.take_all()) hints.push_back(from_file_watch(path));
        if (hints.empty()) return false;
        post_hints(std::move(hints));
        return true;
    }

    void finish(std::uint64_t number, bool late) {
        auto node = flushes_.extract(number);
        if (node.empty()) return;
        rt_.cancel(node.mapped().timer);
        const std::weak_ptr<int> alive = alive_;
        // If the marker event did not arrive, or some changes cause no events, only a full scan finds all edits.
        if (late || counters_.polling) callbacks_.hints({hint{}});
        if (!alive.expired()) node.mapped().done(error_code{});
    }

    void post_hints(std::vector<hint> hints) {
        rt_.post(guarded([this, hints = std::move(hints)]() mutable { callbacks_.hints(std::move(hints)); }));
    }

    void check_sharing(const std::string& path, const directory& dir) {
        if (counters_.polling || told_shared_) return;
        const std::string kind = with_defaults(fs_).sharing(dir);
        if (kind.empty()) return;
        sometimes(probe::shared_file_system_found);
        told_shared_ = true;
        const std::string what = (path.empty() ? "the directory" : path) + " is on a network or shared file system (" +
                                 kind + "), where the kernel reports no changes made by other machines: ";
        if (options_.polls_shared) start_polling(what + "scanning for them every few seconds");
        else tell(what + "only the periodic full scan finds them (the automatic watcher would scan every few seconds)");
    }

    void give_up_watching() {
        broken_ = true;
        paths_.clear();
        other_paths_.clear();
        watches_.clear();
        start_polling("cannot read file events from the kernel any more: polling every few seconds");
    }

    void start_polling(std::string why) {
        if (counters_.polling) return;
        counters_.polling = true;
        counters_.told_within = options_.poll_interval;
        tell(std::move(why));
        arm_poll();
    }
    void tell(std::string problem) {
        rt_.post(guarded([this, text = std::move(problem)]() mutable { callbacks_.problem(std::move(text)); }));
    }
    void arm_poll() {
        poll_timer_ = rt_.schedule(rt_.now() + options_.poll_interval, guarded([this] {
                                       ++counters_.polls;
                                       callbacks_.hints({hint{}});
                                       if (alive_) arm_poll();
                                   }));
    }

    Runtime& rt_;
    FileSystem& fs_;
    KernelEvents& kernel_;
    begun_rename last_rename_;
    inotify_watcher_options options_;
    watcher_callbacks callbacks_;
    watcher_counters counters_;
    std::shared_ptr<directory> marks_;
    watch_id marks_watch_ = -1;
    std::optional<directory> root_;  ///< the replicated directory
    std::map<watch_id, std::string> paths_;
    std::map<watch_id, std::set<std::string>> other_paths_;  ///< further paths of a watched directory (bind mounts)
    std::map<std::string, watch_id> watches_;
    file_watches files_;
    bool no_files_ = false;  ///< file watches are disabled, because directories need all available watches
    std::map<std::uint64_t, pending_flush> flushes_;
    std::uint64_t last_mark_ = 0;
    bool told_shared_ = false;
    bool broken_ = false;  ///< no more events arrive, and nothing can be watched
    time_point interval_ends_{};
    std::size_t recent_events_ = 0;  // in the current interval
    timer_id burst_timer_ = 0;
    timer_id poll_timer_ = 0;
    std::shared_ptr<int> alive_;
};

}  // namespace lockstep
