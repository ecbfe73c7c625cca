// The watcher that the user selected, or the best one that works on this machine.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/concepts/policies.hpp>
#include <lockstep/watch/inotify_watcher.hpp>
#include <lockstep/watch/polling_watcher.hpp>

#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep {

/// If kernel events are not available, watcher_choice::automatic falls back to polling and reports that through
/// problem(). With watcher_choice::inotify, start() fails instead.
template <runtime Runtime, file_system FileSystem, class KernelEvents>
class selected_watcher {
    using directory = typename FileSystem::directory;

public:
    selected_watcher(Runtime& rt, FileSystem& fs, KernelEvents& kernel, watcher_choice choice,
                     inotify_watcher_options options = {})
        : rt_(rt), choice_(choice), inotify_(rt, fs, kernel, for_choice(options, choice)), polling_(rt) {}

    result<> start(const directory& marks, watcher_callbacks callbacks) {
        polls_ = choice_ == watcher_choice::polling;
        if (polls_) return polling_.start(marks, std::move(callbacks));
        auto shared = std::make_shared<watcher_callbacks>(std::move(callbacks));
        auto started = inotify_.start(marks, forward(shared));
        if (started || choice_ == watcher_choice::inotify) return started;
        sometimes(probe::kernel_gives_no_events);
        inotify_.stop();
        polls_ = true;
        auto polling = polling_.start(marks, forward(shared));
        alive_ = std::make_shared<int>(0);
        rt_.post([shared, alive = std::weak_ptr<int>(alive_), why = started.error()] {
            if (alive.expired()) return;
            shared->problem("cannot use inotify (" + why.message() + "): polling every second" + advice(why));
        });
        return polling;
    }
    void replace_marks(const directory& marks) {
        if (!polls_) inotify_.replace_marks(marks);
    }
    bool add(const std::string& path, const directory& dir) { return !polls_ && inotify_.add(path, dir); }
    file_watch add_file(const std::string& path, const directory& parent, std::string_view name, std::uint64_t inode) {
        return polls_ ? file_watch::refused : inotify_.add_file(path, parent, name, inode);
    }
    void remove(const std::string& path) {
        if (!polls_) inotify_.remove(path);
    }
    void flush(unique_function<void(error_code)> done) {
        if (polls_) polling_.flush(std::move(done));
        else inotify_.flush(std::move(done));
    }
    watcher_counters counters() const { return polls_ ? polling_.counters() : inotify_.counters(); }
    void stop() {
        alive_.reset();
        inotify_.stop();
        polling_.stop();
    }

private:
    /// An explicit choice of inotify turns off the additional polling of network file systems.
    static inotify_watcher_options for_choice(inotify_watcher_options options, watcher_choice choice) {
        options.polls_shared = options.polls_shared && choice != watcher_choice::inotify;
        return options;
    }

    /// Names the kernel limit that the operator may want to raise.
    static std::string advice(error_code why) {
        if (why == errc::watch_limit) return " (raise fs.inotify.max_user_watches)";
        if (why == errc::instance_limit) return " (raise fs.inotify.max_user_instances)";
        if (why == errc::too_many_open_files) return " (raise the limit of open files)";
        return {};
    }

    static watcher_callbacks forward(const std::shared_ptr<watcher_callbacks>& to) {
        watcher_callbacks out;
        out.hints = [to](std::vector<hint> hints) { to->hints(std::move(hints)); };
        out.problem = [to](std::string text) { to->problem(std::move(text)); };
        return out;
    }

    Runtime& rt_;
    watcher_choice choice_;
    bool polls_ = false;
    inotify_watcher<Runtime, FileSystem, KernelEvents> inotify_;
    polling_watcher<Runtime> polling_;
    std::shared_ptr<int> alive_;  ///< expires when the watcher stops, so that a posted message is dropped
};

}  // namespace lockstep
