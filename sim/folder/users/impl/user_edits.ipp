// The edits that a simulated user makes: each queues the calls that a program would make for it.
#pragma once

#include <sim/folder/users/rights_edits.hpp>
#include <sim/folder/users/sim_user.hpp>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

LOCKSTEP_DECL void sim_user::write_file(const std::string& path, shared_bytes content, bool truncate, bool synced) {
    tell("write " + path + ", " + std::to_string(content.size()) + " bytes" + (truncate ? "" : " over what is there") +
         (synced ? ", synced" : ""));
    queue_open(path, open_mode::create_or_open, truncate);
    queue_writes(content, 0);
    queue_close(path, synced);
}

LOCKSTEP_DECL void sim_user::save_by_rename(const std::string& path, shared_bytes content, bool synced) {
    tell("save " + path + ", " + std::to_string(content.size()) + " bytes, by a rename" + (synced ? ", synced" : ""));
    const std::string temporary = path + ".tmp" + std::to_string(edits_);
    queue_open(temporary, open_mode::create_new, false);
    queue_writes(content, 0);
    queue_close(temporary, synced);
    rename(temporary, path);
    if (synced)
        queue([=, this] {
            sync_above(path);
            return true;
        });
}

LOCKSTEP_DECL void sim_user::append(const std::string& path, shared_bytes content) {
    tell("append " + std::to_string(content.size()) + " bytes to " + path);
    queue_open(path, open_mode::read_write, false);
    queue_writes(content, append_at);
    queue_close(path, false);
}

LOCKSTEP_DECL void sim_user::truncate(const std::string& path, std::uint64_t size) {
    tell("truncate " + path + " to " + std::to_string(size) + " bytes");
    queue_open(path, open_mode::read_write, false);
    queue([=, this] {
        const inode_ptr inode = disk_.inode_of(file_);
        if (inode->content.size() != size) give_up(*inode, inode->content);
        const bool done = !disk_.resize(file_, size).has_error();
        history_.stood(inode->content);
        return done;
    });
    queue_close(path, false);
}

LOCKSTEP_DECL void sim_user::rewrite(const std::string& path) {
    tell("rewrite " + path);
    for (int time = 1; time <= rewrites; ++time) {
        if (time != 1 && options_.rewrite_pause_max != duration::zero())
            queue([this] {
                held_until_ = world_.now() + draw(random_, duration(1), options_.rewrite_pause_max);
                return true;
            });
        queue_same_size(path, signature() + " time " + std::to_string(time) + "\n", false);
    }
}

LOCKSTEP_DECL void sim_user::patch(const std::string& path) {
    tell("patch " + path);
    queue_same_size(path, signature() + "\n", true);
}

LOCKSTEP_DECL void sim_user::write_mapped(const std::string& path) {
    tell("write to a mapping of " + path);
    queue_open(path, open_mode::read_write, false);
    queue([line = signature() + "\n", this] {
        const inode_ptr inode = disk_.inode_of(file_);
        if (inode->content.size() < line.size()) return false;
        give_up(*inode, inode->content);
        const bool written = !disk_.write_at(file_, 0, as_bytes(line), /*is_mapped=*/true).has_error();
        history_.stood(inode->content);
        return written;
    });
    queue_close(path, false);
}

LOCKSTEP_DECL void sim_user::detour(const std::string& path) {
    const std::string top = path.substr(0, path.find('/'));
    const std::string away = "away-" + std::to_string(edits_);
    const std::string line = signature() + "\n";
    tell("move " + top + " out of the directory, write " + path + " there, and move it back");
    const auto carry = [=, this](bool is_back) {
        return in_directory(top, [&](fd root, const std::string&) {
            const auto outside = disk_.open_directory(sim_disk::user, "/");
            if (!outside) return false;
            const auto moved = is_back ? disk_.rename(*outside, away, root, top, rename_mode::no_replace)
                                       : disk_.rename(root, top, *outside, away, rename_mode::no_replace);
            disk_.close(*outside);
            return moved.has_value();
        });
    };
    queue([=, this] {
        if (!carry(/*is_back=*/false)) return false;
        // The node may take this for a removal, and the way back may be closed.
        give_up_tree(*disk_.find("/" + away));
        return true;
    });
    queue([=, this] {
        const std::string there = "/" + away + path.substr(top.size());
        const std::size_t slash = there.rfind('/');
        const auto dir = disk_.open_directory(sim_disk::user, there.substr(0, slash));
        if (!dir) return true;
        if (const auto file =
                disk_.open_file(sim_disk::user, *dir, there.substr(slash + 1), open_mode::create_new, 0644)) {
            (void)disk_.write_at(*file, 0, as_bytes(line));
            history_.stood(disk_.inode_of(*file)->content);
            disk_.close(*file);
        }
        disk_.close(*dir);
        return true;
    });
    queue_hold();
    queue([=, this] {
        if (!carry(/*is_back=*/true)) return false;
        tell_moved(disk_.find(options_.root + "/" + top));
        if (const inode_ptr file = disk_.find(options_.root + "/" + path); file && equal(file->content, as_bytes(line)))
            history_.closed(node_, path, file->content, world_.now(), false);
        return true;
    });
}

/// Overwrites the file with copies of `line` in one step. Keeps its size, unless it is shorter than `line`.
LOCKSTEP_DECL void sim_user::queue_same_size(const std::string& path, std::string line, bool keeps_mtime) {
    queue([=, this] {
        return in_directory(path, [&](fd dir, const std::string& name) {
            const auto file = disk_.open_file(sim_disk::user, dir, name, open_mode::read_write, 0644);
            if (!file) return false;
            const inode_ptr inode = disk_.inode_of(*file);
            const std::int64_t mtime_ns = inode->mtime_ns;
            std::string text = line;
            while (text.size() < inode->content.size()) text += line;
            text.resize(std::max(line.size(), inode->content.size()));
            give_up(*inode, inode->content);
            const bool written = !disk_.write_at(*file, 0, as_bytes(text)).has_error();
            if (keeps_mtime) (void)disk_.set_mtime(*file, mtime_ns, true);
            disk_.close(*file);
            history_.stood(inode->content);
            if (written) history_.closed(node_, path, as_bytes(text), world_.now(), false);
            return written;
        });
    });
}

LOCKSTEP_DECL void sim_user::remove(const std::string& path) {
    tell("remove " + path);
    queue([=, this] {
        give_up(path);
        inode_ptr gone;
        in_directory(path, [&](fd dir, const std::string& name) { return bool(gone = standing_in(dir, name)); });
        const bool done = in_directory(
            path, [&](fd dir, const std::string& name) { return !disk_.remove_file(dir, name).has_error(); });
        if (done && gone->links == 0) history_.unlinked(node_, gone->serial);
        return done;
    });
}

/// Like rm -r: lists the tree once, then removes the listed entries, innermost first.
LOCKSTEP_DECL void sim_user::remove_tree(const std::string& path) {
    tell("remove " + path + " and all below it");
    queue([=, this] {
        const inode_ptr top = disk_.find(options_.root + "/" + path);
        if (!top || !top->is_directory()) return false;
        std::vector<std::pair<std::string, bool>> inside;
        const std::function<void(const inode_ptr&, const std::string&)> walk = [&](const inode_ptr& d,
                                                                                   const std::string& at) {
            for (const auto& [name, inode] : d->entries) {
                if (inode->is_directory()) walk(inode, at + "/" + name);
                else inside.emplace_back(at + "/" + name, false);
            }
            inside.emplace_back(at, true);
        };
        walk(top, path);
        for (const auto& [inner, directory] : inside) {
            if (!directory) remove(inner);
            else
                queue([at = inner, this] {
                    return in_directory(
                        at, [&](fd dir, const std::string& n) { return !disk_.remove_directory(dir, n).has_error(); });
                });
        }
        return true;
    });
}

LOCKSTEP_DECL bool sim_user::make_directory_in(fd dir, const std::string& name) {
    if (!disk_.make_directory(dir, name, 0755)) return false;
    history_.gave_mode(disk_.inode_at(dir, name)->mode);
    return true;
}

LOCKSTEP_DECL void sim_user::make_directory(const std::string& path) {
    tell("make directory " + path);
    queue([=, this] {
        return in_directory(path, [&](fd dir, const std::string& n) { return make_directory_in(dir, n); });
    });
}

LOCKSTEP_DECL void sim_user::make_tree(const std::string& path) {
    const std::uint64_t files = random_.between(1, 3);
    std::vector<std::pair<std::string, shared_bytes>> inside;
    for (std::uint64_t i = 0; i < files; ++i) {
        const std::string name(1, static_cast<char>('a' + i));
        const std::string line = signature() + " file " + name + "\n";
        inside.emplace_back(random_.one_in(2) ? path + "/" + name : path + "/d/" + name, shared_bytes::copy_of(line));
    }
    queue([=, this] {
        const auto make = [&](fd dir, const std::string& n) { return make_directory_in(dir, n); };
        if (!in_directory(path, make) || !in_directory(path + "/d", make)) return false;
        for (const auto& [at, content] : inside) {
            const bool written = in_directory(at, [&](fd dir, const std::string& name) {
                const auto file = disk_.open_file(sim_disk::user, dir, name, open_mode::create_new, 0644);
                const bool ok = file && !disk_.write_at(*file, 0, content.view()).has_error();
                if (file) disk_.close(*file);
                return ok;
            });
            if (!written) return false;
            history_.stood(content.view());
            history_.closed(node_, at, content.view(), world_.now(), false);
        }
        return true;
    });
}

LOCKSTEP_DECL void sim_user::rename(const std::string& path, const std::string& to) {
    tell("rename " + path + " to " + to);
    queue([=, this] {
        return in_directory(path, [&](fd from, const std::string& name) {
            return in_directory(to, [&](fd dir, const std::string& new_name) {
                const inode_ptr over = standing_in(dir, new_name);
                const inode_ptr mine = standing_in(from, name);
                const auto done = disk_.rename(from, name, dir, new_name, rename_mode::replace);
                if (done && over && over->type == file_type::regular && over->links == 0) {
                    if (mine->content != over->content || over->before_loss) give_up(*over, over->content);
                    history_.unlinked(node_, over->serial);
                }
                if (done && over && over->type == file_type::regular && over->links > 0)
                    history_.link_replaced(node_, over->content, world_.now());
                if (done) tell_moved(standing_in(dir, new_name));
                return !done.has_error();
            });
        });
    });
}

LOCKSTEP_DECL void sim_user::tell_moved(const inode_ptr& what) {
    if (!what) return;
    if (what->type == file_type::regular) history_.moved(node_, what->content, world_.now());
    for (const auto& [name, below] : what->entries) tell_moved(below);
}

LOCKSTEP_DECL void sim_user::make_symlink(const std::string& path, const std::string& target) {
    tell("make link " + path + " to " + target);
    queue([=, this] {
        history_.stood(as_bytes(target));
        return in_directory(
            path, [&](fd dir, const std::string& n) { return !disk_.make_symlink(dir, n, target).has_error(); });
    });
}

LOCKSTEP_DECL void sim_user::make_hard_link(const std::string& path, const std::string& to) {
    tell("make hard link " + to + " to " + path);
    queue([=, this] {
        return in_directory(path, [&](fd from, const std::string& name) {
            return in_directory(to, [&](fd dir, const std::string& n) {
                return !disk_.make_hard_link(from, name, dir, n).has_error();
            });
        });
    });
}

LOCKSTEP_DECL void sim_user::set_mode(const std::string& path, std::uint32_t mode) {
    tell("change the mode of " + path);
    queue_open(path, open_mode::read, false);
    queue([=, this] {
        (void)disk_.set_mode(file_, mode);
        close_file();
        return true;
    });
}

/// Changes the mode through an open descriptor, so the change applies even if the directory has moved meanwhile.
LOCKSTEP_DECL void sim_user::set_directory_mode(const std::string& path, std::uint32_t mode) {
    tell("change the mode of directory " + path);
    queue([=, this] {
        const auto opened = disk_.open_directory(sim_disk::user, options_.root + "/" + path);
        if (!opened) return false;
        if (disk_.inode_of(*opened)->out_of_use) return disk_.close(*opened), false;
        file_ = *opened;
        return true;
    });
    queue_hold();
    queue([=, this] {
        const std::uint32_t before = disk_.inode_of(file_)->mode;
        (void)disk_.set_mode(file_, mode);
        const std::uint32_t after = disk_.inode_of(file_)->mode;
        history_.gave_mode(after);
        history_.may_narrow_to((before & after) | ((before | after) & 01000));
        close_file();
        return true;
    });
}

LOCKSTEP_DECL void sim_user::change_rights(const edit_order& order) {
    tell(std::string(edit_grammars[static_cast<std::size_t>(order.verb)].name) + " " + order.path + " " +
         (order.verb == edit_verb::chmod ? inode_rights{static_cast<std::uint32_t>(order.number)}.text() : order.to));
    queue([=, this] {
        return in_directory(order.path, [&](fd dir, const std::string& name) {
            const inode_ptr inode = standing_in(dir, name);
            const auto rights = inode ? rights_after(order, inode->type, inode->rights()) : std::nullopt;
            if (!rights) return false;
            file_ = disk_.open_entry(sim_disk::user, dir, name).value();
            const bool is_set = disk_.set_rights(file_, *rights, change_by(order.verb)).has_value();
            close_file();
            if (is_set && inode->is_directory()) history_.gave_mode(inode->mode);
            return is_set;
        });
    });
}

LOCKSTEP_DECL void sim_user::touch(const std::string& path) {
    tell("touch " + path);
    queue_open(path, open_mode::read, false);
    queue([this] {
        if (const inode_ptr file = disk_.inode_of(file_); file && file->before_loss)
            history_.given_up(*file->before_loss);
        (void)disk_.set_mtime(file_, disk_.clock_ns(), true);
        close_file();
        return true;
    });
}

LOCKSTEP_DECL void sim_user::copy(const std::string& path, const std::string& to, bool synced) {
    tell("read " + path);
    queue([=, this] {
        const inode_ptr file = disk_.find(options_.root + "/" + path);
        if (!file || file->type != file_type::regular || path == to) return false;
        write_file(to, shared_bytes::copy_of(file->content), /*truncate=*/true, synced);
        return true;
    });
}

LOCKSTEP_DECL void sim_user::read(const std::string& path) {
    tell("read " + path);
    queue_open(path, open_mode::read, false);
    queue([this] {
        close_file();
        return true;
    });
}

LOCKSTEP_DECL void sim_user::decay(const std::string& path) {
    tell("a bit of " + path + " flips");
    queue([=, this] {
        const inode_ptr file = disk_.find(options_.root + "/" + path);
        if (!file || file->type != file_type::regular) return false;
        give_up(*file, file->content);
        disk_.decay(*file);
        if (!file->content.empty()) history_.decayed({node_, path, sha256(file->content)});
        history_.stood(file->content);
        return true;
    });
}

}  // namespace lockstep::sim
