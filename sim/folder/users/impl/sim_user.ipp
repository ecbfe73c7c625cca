#pragma once

#include <sim/folder/users/sim_user.hpp>

namespace lockstep::sim {

LOCKSTEP_DECL sim_user::sim_user(world& w, sim_disk& disk, node_id node, edit_history& history, user_options options)
    : world_(w), disk_(disk), node_(node), history_(history), options_(std::move(options)),
      random_(w.fork("user", node.value)), at_calls_(w.fork("user at calls", node.value)) {
    if (const inode_ptr root = disk.find(options_.root)) root_ = root->serial;
}

// --- scheduling ------------------------------------------------------------------------------------------------------

LOCKSTEP_DECL void sim_user::start(const std::vector<planned_edit>& edits) {
    for (const planned_edit& e : edits) {
        if (e.node != node_) continue;
        world_.after(e.at, trace_kind::user, nullptr, e.number, [this, e] {
            if (has_left_ || is_away_) return;
            if (e.call != 0) return at_calls_due_.push_back(e);
            due_.push_back(e);
            if (!awake_) wake();
        });
    }
}

/// Runs one call of the current edit, or starts the next edit. Reschedules itself while work remains.
LOCKSTEP_DECL void sim_user::wake() {
    if (steps_.empty() && !due_.empty()) {
        const planned_edit next = std::move(due_.front());
        due_.pop_front();
        begin(next);
    }
    run_step();
    awake_ = !idle();
    if (awake_) come_again();
}

LOCKSTEP_DECL void sim_user::come_again() {
    const duration pause = draw(random_, duration(1000), options_.step_max);
    world_.schedule(std::max(world_.now() + pause, held_until_), trace_kind::user, nullptr, node_.value,
                    [this] { wake(); });
}

LOCKSTEP_DECL void sim_user::begin(const planned_edit& edit) {
    random_ = world_.fork("edit", node_.value * 1'000'000'007 + edit.number);
    hold_ = edit.what.held;
    only_reads_ = edit.what.verb == edit_verb::read;
    if (edit.what.verb == edit_verb::any) choose();
    else obey(edit);
}

LOCKSTEP_DECL void sim_user::before_call() {
    if (at_calls_due_.empty()) return;
    std::vector<planned_edit> now;
    for (planned_edit& e : at_calls_due_)
        if (--e.call == 0) now.push_back(e);
    std::erase_if(at_calls_due_, [](const planned_edit& e) { return e.call == 0; });
    for (const planned_edit& e : now) {
        while (!steps_.empty()) run_step();  // one program at a time
        begin(e);
        while (!steps_.empty()) run_step();
    }
}

LOCKSTEP_DECL void sim_user::act() {
    if (world_.now() >= held_until_ || (at_calls_.one_in(16) && !only_reads_)) run_step();
}

LOCKSTEP_DECL void sim_user::race(const std::string& path) {
    if (!idle()) return;
    random_ = world_.fork("race", node_.value * 1'000'000'007 + edits_);
    hold_ = {};
    only_reads_ = false;
    choose_race(path);
    run_first_step();
}

LOCKSTEP_DECL void sim_user::edit(const std::function<void()>& queue_calls) {
    if (!idle()) return;
    ++edits_;
    slow_ = random_.one_in(options_.slow_one_in);
    queue_calls();
    run_first_step();
}

LOCKSTEP_DECL void sim_user::run_first_step() {
    run_step();
    if (!awake_ && !idle()) {
        awake_ = true;
        come_again();
    }
}

LOCKSTEP_DECL void sim_user::run_step() {
    if (steps_.empty()) return;
    // In the trace, a step is caused by its edit, not by the event in which it happens to run.
    const cause_scope own(world_, told_);
    const step s = std::move(steps_.front());
    steps_.pop_front();
    world_.trace(trace_kind::user, node_, edits_ * 64 + steps_.size());
    if (s()) {
        if (steps_.empty()) tell_end(true);
        return;
    }
    tell_end(false);
    steps_.clear();
    held_until_ = {};
    close_file();
}

/// Records an action of the current edit in the trace.
LOCKSTEP_DECL void sim_user::tell(std::string what) {
    trace_recorder* r = world_.recorder();
    if (!r) return;
    if (told_ != 0) what = "and " + what;
    told_ = r->record(trace_lane::user_at(node_), traced::call, std::move(what), trace_values().add("edit", edits_));
}

LOCKSTEP_DECL void sim_user::tell_end(bool done) {
    if (trace_recorder* r = world_.recorder())
        r->record(trace_lane::user_at(node_), traced::done, done ? "done" : "given up: a call failed",
                  trace_values().add("edit", edits_));
    told_ = 0;
}

LOCKSTEP_DECL void sim_user::power_lost() {
    if (!steps_.empty()) tell_end(false);
    steps_.clear();
    held_until_ = {};
    file_ = 0;
    history_.power_lost(node_);
}

template <class F>
bool sim_user::in_directory(const std::string& path, F f) {
    const inode_ptr root = disk_.find(options_.root);
    if (!root || (root_ != 0 && root->serial != root_)) return false;
    const auto slash = path.rfind('/');
    const std::string above = options_.root + (slash == path.npos ? "" : "/" + path.substr(0, slash));
    auto dir = disk_.open_directory(sim_disk::user, above);
    if (!dir) return false;
    const std::string name = slash == path.npos ? path : path.substr(slash + 1);
    const bool ok = misses_nothing(*dir, name) && f(*dir, name);
    disk_.close(*dir);
    return ok;
}

// --- parts of edits --------------------------------------------------------------------------------------------------

/// A user who changes or deletes a file gives up its content, and also its content from before a power failure.
LOCKSTEP_DECL void sim_user::give_up(const disk_inode& inode, byte_view held) {
    history_.given_up(held);
    if (inode.before_loss) history_.given_up(*inode.before_loss);
}
LOCKSTEP_DECL void sim_user::give_up(const std::string& path) {
    in_directory(path, [&](fd dir, const std::string& name) {
        const inode_ptr inode = standing_in(dir, name);
        if (inode && inode->type == file_type::regular) give_up(*inode, inode->content);
        return true;
    });
}
LOCKSTEP_DECL void sim_user::give_up_tree(const disk_inode& top) {
    if (top.type == file_type::regular) give_up(top, top.content);
    for (const auto& [name, below] : top.entries) give_up_tree(*below);
}
/// Returns false at or below a directory affected by a mount fault. Users neither edit in it nor remove it.
LOCKSTEP_DECL bool sim_user::misses_nothing(fd dir, const std::string& name) const {
    if (const inode_ptr there = standing_in(dir, name); there && there->out_of_use) return false;
    for (inode_ptr at = disk_.inode_of(dir); at; at = at->parent.lock())
        if (at->out_of_use) return false;
    return true;
}
/// Looks up `name` through a descriptor, because the directory's path may contain symlinks.
LOCKSTEP_DECL inode_ptr sim_user::standing_in(fd dir, const std::string& name) const {
    return disk_.inode_at(dir, name);
}

LOCKSTEP_DECL void sim_user::sync_above(const std::string& path) {
    for (std::string at = options_.root + "/" + path; !at.empty();) {
        at.resize(at.rfind('/'));
        auto dir = disk_.open_directory(sim_disk::user, at);
        if (!dir) return;
        (void)disk_.sync_directory(*dir);
        disk_.close(*dir);
    }
}

LOCKSTEP_DECL void sim_user::queue_open(const std::string& path, open_mode om, bool truncate) {
    queue([=, this] {
        return in_directory(path, [&](fd dir, const std::string& name) {
            auto file = disk_.open_file(sim_disk::user, dir, name, om, 0644);
            if (!file) return false;
            file_ = *file;
            const inode_ptr inode = disk_.inode_of(file_);
            if (truncate && !inode->content.empty()) {
                give_up(*inode, inode->content);
                (void)disk_.resize(file_, 0);
            }
            return true;
        });
    });
    queue_hold();
}

/// Makes a slow edit pause with its file open, so that the node may act on a file that is still in use.
LOCKSTEP_DECL void sim_user::queue_hold() {
    if (!slow_ && hold_ == duration::zero()) return;
    queue([this] {
        held_until_ = world_.now() + (slow_ ? draw(random_, duration(1000), options_.hold_max) : hold_);
        return true;
    });
}

LOCKSTEP_DECL void sim_user::queue_writes(const shared_bytes& content, std::uint64_t at) {
    const std::size_t pieces = static_cast<std::size_t>(random_.between(1, 3));
    for (std::size_t i = 0; i < pieces; ++i) {
        if (i > 0) queue_hold();
        const std::size_t from = content.size() * i / pieces;
        const std::size_t to = content.size() * (i + 1) / pieces;
        queue([=, this] {
            // An in-place write gives up the previous content, including data that others appended since the open.
            const inode_ptr inode = disk_.inode_of(file_);
            const shared_bytes before = shared_bytes::copy_of(inode->content);
            const std::uint64_t base = at == append_at ? before.size() : at + from;
            const auto written = disk_.write_at(file_, base, content.slice(from, to - from).view());
            history_.stood(inode->content);
            if (!equal(before.view(), inode->content)) give_up(*inode, before.view());
            return !written.has_error();
        });
    }
}

LOCKSTEP_DECL void sim_user::queue_close(const std::string& path, bool synced) {
    if (synced)
        queue([this] {
            (void)disk_.sync(file_, true);
            return true;
        });
    queue([=, this] {
        const inode_ptr inode = disk_.inode_of(file_);
        const shared_bytes content = shared_bytes::copy_of(inode->content);
        close_file();
        if (inode->links == 0 && history_.is_unlinked(node_, inode->serial)) return true;
        history_.closed(node_, path, content.view(), world_.now(), false);
        if (!synced) return true;
        // A content counts as synced only if its name is durable too and still refers to this file.
        sync_above(path);
        if (disk_.find(options_.root + "/" + path) != inode) return true;
        // A node's failed sync may have dropped earlier writes. Linux then fails the sync of each open descriptor.
        if (equal(inode->synced_bytes(), content.view())) history_.synced(content.view());
        return true;
    });
}

LOCKSTEP_DECL void sim_user::close_file() {
    if (file_ != 0) disk_.close(file_);
    file_ = 0;
}

}  // namespace lockstep::sim
