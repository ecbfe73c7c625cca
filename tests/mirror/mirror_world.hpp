// Several folder_mirrors on real directories, with a shared vector as their log. There is no Raft, and there are no
// sockets or kernel events. Time is virtual, and tests request scans with hints.
#pragma once

#include <lockstep/cluster/transfer/content_exchange.hpp>
#include <lockstep/concepts/watcher.hpp>
#include <lockstep/folder/mirror/folder_mirror.hpp>
#include <lockstep/folder/mirror/recovery/unchanged_files.hpp>
#include <lockstep/folder/node/parts/folder_options.hpp>
#include <lockstep/os/posix_file_system.hpp>
#include <lockstep/testing/faulty_file_system.hpp>
#include <lockstep/testing/manual_runtime.hpp>
#include <tests/mirror/record_lists.hpp>

#include <tests/member/idle_member.hpp>
#include <tests/mirror/memory_journal.hpp>
#include <tests/mirror/memory_store.hpp>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <memory>
#include <set>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

namespace sync_test {

using namespace lockstep;
namespace native = std::filesystem;

using disk_type = testing::faulty_file_system<os::posix_file_system>;

struct no_watcher {
    template <class Directory>
    bool add(const std::string& path, Directory&) {
        has_root = has_root || path.empty();
        return false;
    }
    void remove(const std::string&) {}
    template <class Done>
    void flush(Done done) {
        rt->post([this, done = std::move(done)]() mutable {
            everything();
            done(error_code{});
        });
    }
    watcher_counters counters() const { return {}; }
    testing::manual_runtime* rt = nullptr;
    std::function<void()> everything;
    bool has_root = false;
};

class world;

/// A cluster of one member for the content exchange. All sites share its chunk store, so no chunk is transferred.
struct alone : member_doubles::idle_member {
    alone& members() { return *this; }
    alone& links() { return *this; }
    void turn_soon() {
        rt->post([this] { turn(); });
    }
    node_id leader() const { return leads ? node_id(1) : no_node; }

    testing::manual_runtime* rt = nullptr;
    std::function<void()> turn;
    bool leads = true;
};

struct site {
    using store_type = node_test::memory_store<testing::manual_runtime, disk_type>;
    using exchange_type = content_exchange<alone, testing::manual_runtime, disk_type, store_type>;
    using sync_type = folder_mirror<testing::manual_runtime, disk_type, no_watcher, memory_journal, exchange_type>;

    native::path root;
    node_id id;
    mirror_options options = mirror_options_of({});
    folder::tree committed;
    std::size_t applied = 0;
    session_id session;
    sync::ended_sessions ended;
    bool was_cut = false;               ///< the next start follows a power failure
    bool has_durable_proposals = true;  ///< if not, the next start finds the journal of version 0.5
    no_watcher watch;
    std::shared_ptr<memory_journal> journal = std::make_shared<memory_journal>();
    std::unique_ptr<sync_type> sync;
    std::vector<std::string> reports;
    std::string ignore_rules;  ///< as in the state directory
};

class world {
public:
    explicit world(std::size_t nodes) {
        native::path base = native::temp_directory_path() / "lockstep-sync-XXXXXX";
        std::string name = base.string();
        if (!::mkdtemp(name.data())) throw std::runtime_error("mkdtemp");
        base_ = name;
        for (std::size_t i = 0; i < nodes; ++i) {
            sites_.push_back(std::make_unique<site>());
            site& s = *sites_.back();
            s.root = base_ / ("node" + std::to_string(i + 1));
            for (const char* part : {"staging", "marks"}) native::create_directories(s.root / ".lockstep" / part);
            std::ofstream(s.root / ".lockstep" / "marker") << "marker";
            s.id = node_id(i + 1);
            start(s);
        }
    }
    ~world() {
        sites_.clear();
        native::remove_all(base_);
    }

    site& operator[](std::size_t i) { return *sites_.at(i - 1); }
    native::path path(std::size_t i, const std::string& name) { return (*this)[i].root / name; }
    testing::manual_runtime& runtime() { return rt_; }
    site::store_type& chunks() { return chunks_; }
    disk_type& disk() { return fs_; }
    /// Advances time, and runs the periodic work of the content exchange.
    void pass_seconds(int seconds) {
        for (int i = 0; i < 10 * seconds; ++i) {
            rt_.advance(std::chrono::milliseconds(100));
            exchange_.turn();
        }
        rt_.run_until_idle();
    }
    std::size_t preparing() const { return exchange_.preparing(); }
    bool is_full() const { return exchange_.is_full(); }
    bool contents_to_be_had = true;  ///< whether inline contents can be read from the log
    std::size_t contents_asked_for = 0;
    /// Without a leader nothing large can be proposed.
    void leaderless(bool on) {
        host_.leads = !on;
        exchange_.turn();
    }
    std::vector<folder::command>& log() { return log_; }

    void write(std::size_t i, const std::string& name, const std::string& text) {
        native::create_directories(path(i, name).parent_path());
        std::ofstream(path(i, name), std::ios::trunc | std::ios::binary) << text;
    }
    std::string read(std::size_t i, const std::string& name) {
        std::ifstream file(path(i, name), std::ios::binary);
        std::ostringstream text;
        text << file.rdbuf();
        return file ? text.str() : "<missing>";
    }

    /// Lets a node scan its disk and propose the edits. Applies no commands.
    void look(std::size_t i) {
        (*this)[i].sync->hinted({hint{}});
        rt_.run_until_idle();
        rt_.advance(std::chrono::milliseconds(200));
    }
    /// Applies the log on node `i`, at most up to index `up_to`.
    void deliver(std::size_t i, std::size_t up_to = static_cast<std::size_t>(-1)) {
        apply(i, up_to);
        rt_.run_until_idle();
    }
    /// Like deliver(), but the mirror has done no work yet.
    void apply(std::size_t i, std::size_t up_to = static_cast<std::size_t>(-1)) {
        site& s = (*this)[i];
        while (s.applied < std::min(up_to, log_.size())) {
            const folder::command& c = log_[s.applied++];
            const log_index index(s.applied);
            const auto outcome = folder::apply(s.committed, index, c);
            s.sync->stale(outcome.touched, index, c.session.node);
            if (c.type == folder::entry_type::symlink && !c.content.empty()) s.sync->linked(as_text(c.content.view()));
            if (c.session == s.session && c.what != folder::operation::open_session) s.sync->decided(index, c, outcome);
        }
    }
    /// Gives node `i` the result of the whole log at once, as a snapshot does. Its mirror has done no work yet.
    void install(std::size_t i) {
        site& s = (*this)[i];
        const folder::tree before = s.committed;
        for (; s.applied < log_.size(); ++s.applied)
            folder::apply(s.committed, log_index(s.applied + 1), log_[s.applied]);
        std::vector<entry_id> changed;
        diff(before, s.committed, [&](entry_id id, const auto*, const auto*) { changed.push_back(id); });
        s.sync->installed(changed, log_index(s.applied), s.committed.session(s.id)->last);
    }
    /// Scans and applies the log on all nodes until they are idle.
    void settle() {
        for (int round = 0; round < 30; ++round) {
            // A new file is scanned again and again until its timestamps are old enough, and they use the real clock.
            if (round == 15) std::this_thread::sleep_for(2 * duration(sync::scan_request{}.racy_ns));
            const std::size_t before = log_.size();
            for (std::size_t i = 1; i <= sites_.size(); ++i) look(i);
            for (std::size_t i = 1; i <= sites_.size(); ++i) deliver(i);
            rt_.advance(std::chrono::milliseconds(1200));
            exchange_.turn();
            bool idle = log_.size() == before;
            for (const auto& s : sites_) idle = idle && s->applied == log_.size() && s->sync->idle();
            if (idle) return;
        }
        std::string text = "it does not settle";
        for (const auto& s : sites_) text += "\n" + s->root.filename().string() + ": " + s->sync->explain();
        throw std::runtime_error(text);
    }

    /// Restarts a node, as after the end of its process.
    void restart(std::size_t i) {
        site& s = (*this)[i];
        s.sync.reset();
        start(s);
        deliver(i);
    }

    /// Names, types, modes, times, contents below a root: equal strings are equal trees.
    std::string picture(std::size_t i) {
        std::set<std::string> lines;
        const native::path root = (*this)[i].root;
        for (auto it = native::recursive_directory_iterator(root); it != native::recursive_directory_iterator(); ++it) {
            const std::string name = it->path().lexically_relative(root).string();
            if (name == ".lockstep") {
                it.disable_recursion_pending();
                continue;
            }
            std::ostringstream line;
            line << name << ' ';
            if (it->is_symlink()) line << "-> " << native::read_symlink(it->path()).string();
            else if (it->is_directory()) line << "directory " << static_cast<int>(it->status().permissions());
            else
                line << "file " << static_cast<int>(it->status().permissions()) << ' '
                     << it->last_write_time().time_since_epoch().count() << ' ' << read(i, name);
            lines.insert(line.str());
        }
        std::string all;
        for (const auto& line : lines) all += line + '\n';
        return all;
    }
    bool same() {
        for (std::size_t i = 2; i <= sites_.size(); ++i)
            if (picture(1) != picture(i)) return false;
        return true;
    }

private:
    void start(site& s) {
        folder_mirror_callbacks callbacks;
        callbacks.submit = [this](const folder::command& c) { log_.push_back(c); };
        callbacks.read_content = [this](log_index index, const content::chunk_ref&,
                                        unique_function<void(std::optional<shared_bytes>)> done) {
            ++contents_asked_for;
            if (contents_to_be_had) return done(log_.at(index.value - 1).content);
            if (contents_asked_for > 1000) throw std::runtime_error("it asks again and again");
            done(std::nullopt);
        };
        callbacks.observe = [&s](const report& r) { s.reports.push_back(r.text); };
        callbacks.fatal = [&s](const std::string& text) { s.reports.push_back("fatal: " + text); };
        callbacks.progress = [] {};
        callbacks.store_ignore_rules = [&s](std::string rules) { s.ignore_rules = std::move(rules); };
        s.watch.rt = &rt_;
        s.watch.everything = [&s] { s.sync->hinted({hint{}}); };
        const auto seen = s.committed.session(s.id);
        s.session = {s.id, (seen ? seen->number : 0) + 1};
        folder::command open;
        open.session = s.session;
        log_.push_back(open);
        const sync::root_location root{s.root.string(), "marker"};
        s.sync = std::make_unique<site::sync_type>(rt_, fs_, s.watch, s.journal, exchange_, root, s.options,
                                                   s.committed, std::move(callbacks));
        auto state = test::replay_journal(s.journal->records);
        if (!state) throw std::runtime_error("journal");
        std::set<entry_id> without_effect;
        while (s.applied < log_.size()) {
            const folder::command& c = log_[s.applied++];
            const auto last = s.committed.session(s.id);
            if (last && c.what == folder::operation::open_session && c.session.node == s.id)
                s.ended[last->number] = last->last;
            if (folder::apply(s.committed, log_index(s.applied), c).touched.empty())
                without_effect.insert({c.session, c.sequence});
        }
        state->rebooted = state->was_cut = std::exchange(s.was_cut, false);
        state->has_durable_proposals = std::exchange(s.has_durable_proposals, true);
        if (state->rebooted) {
            auto top = fs_.open_directory(root.native_path).value();
            sync::doubt_changed_files(fs_, top, *state);
        }
        auto recovered = sync::run_recovery(fs_, root, std::move(*state), {s.committed, s.ended, without_effect});
        s.journal->records = test::vector_of(sync::compact_journal(recovered.state));
        s.sync->start(s.session, std::move(recovered), s.ignore_rules);
        rt_.run_until_idle();
    }

    native::path base_;
    testing::manual_runtime rt_;
    os::posix_file_system real_;
    disk_type fs_{real_};
    site::store_type chunks_{rt_};
    alone host_{{}, &rt_, [this] { exchange_.turn(); }, true};
    site::exchange_type exchange_{host_, rt_, fs_, chunks_, {[](const storage_error&) {}, [] {}, [](bool) {}}};
    std::vector<folder::command> log_;
    std::vector<std::unique_ptr<site>> sites_;
};

}  // namespace sync_test
