// Chooses a user's next edit, at random or as the scenario specifies.
#pragma once

#include <sim/folder/users/log_writer.hpp>
#include <sim/folder/users/mount_points.hpp>
#include <sim/folder/users/private_names.hpp>
#include <sim/folder/users/rights_edits.hpp>
#include <sim/folder/users/saver.hpp>
#include <sim/folder/users/sim_user.hpp>

namespace lockstep::sim {

LOCKSTEP_DECL void sim_user::collect(const inode_ptr& directory, const std::string& path, bool directories,
                                     std::vector<std::string>& into) const {
    for (const auto& [name, inode] : directory->entries) {
        if (name == ".lockstep" || is_of_private_user(name)) continue;
        if (path.empty() && (name.starts_with(log_prefix) || name.starts_with(saved_prefix))) continue;
        if (inode->out_of_use) continue;
        const std::string at = path.empty() ? name : path + "/" + name;
        if (inode->is_directory() == directories && inode->type != file_type::symlink) into.push_back(at);
        if (inode->is_directory()) collect(inode, at, directories, into);
    }
}

LOCKSTEP_DECL std::string sim_user::some_path(bool directories) {
    std::vector<std::string> paths;
    if (const inode_ptr root = disk_.find(options_.root); root && root->is_directory())
        collect(root, {}, directories, paths);
    return paths.empty() ? std::string() : paths[random_.below(paths.size())];
}

LOCKSTEP_DECL std::string sim_user::new_path() {
    const std::string above = random_.one_in(2) ? std::string() : some_path(true);
    std::string name(1, static_cast<char>('a' + random_.below(options_.names)));
    if (options_.capitals && random_.one_in(3)) name[0] = static_cast<char>(name[0] - 'a' + 'A');
    const auto depth = static_cast<std::uint64_t>(std::count(above.begin(), above.end(), '/')) + 1;
    return above.empty() || depth >= options_.depth_max ? name : above + "/" + name;
}

LOCKSTEP_DECL std::string sim_user::signature() const {
    const std::string who = options_.author.empty() ? std::string() : options_.author + " ";
    return who + "node " + std::to_string(node_.value) + " edit " + std::to_string(edits_);
}

/// Returns a content that is unique in the run, because it includes the author and the edit number.
LOCKSTEP_DECL shared_bytes sim_user::new_content() {
    std::string text = signature() + "\n";
    const std::uint64_t size = random_.one_in(8) ? 0 : random_.below(random_.one_in(4) ? options_.bytes_max : 200);
    const std::string line = text;
    while (text.size() < size) text += line;
    return shared_bytes::copy_of(text);
}

LOCKSTEP_DECL void sim_user::choose_rights(const std::string& path) {
    const inode_ptr there = disk_.find(options_.root + "/" + path);
    for (auto left = random_.between(1, 3); left != 0; --left)
        change_rights(draw_rights_edit(random_, path, there && there->is_directory(), *options_.changed_parts));
}

/// Closes a directory of this node and writes a secret into it. The next time, gets rid of the secret and lets others in.
LOCKSTEP_DECL void sim_user::choose_secret(bool synced) {
    const std::string vault = "vault" + std::to_string(node_.value), file = vault + "/a";
    const inode_ptr there = disk_.find(options_.root + "/" + vault);
    const bool has_secret = there && (there->mode & 01) == 0 && there->entries.contains("a");
    const shared_bytes content = new_content();
    if (!there) make_directory(vault);
    if (!has_secret) set_directory_mode(vault, 0700);
    const bool removes = has_secret && random_.one_in(4);
    if (removes) remove(file);
    else write_file(file, content, true, synced);
    if (!has_secret) return;
    if (removes || random_.one_in(2)) set_directory_mode(vault, 0755);
    else rename(file, new_path());
}

LOCKSTEP_DECL void sim_user::choose() {
    ++edits_;
    const bool synced = random_.one_in(options_.synced_one_in);
    slow_ = random_.one_in(options_.slow_one_in);
    const std::string file = some_path(false);
    std::string directory = some_path(true);
    if (is_mount_point(directory)) directory.clear();  // users do not move or remove mount points
    if (options_.changed_parts && random_.one_in(3)) {
        const std::string& path = random_.one_in(2) ? file : directory;
        return choose_rights(path.empty() || random_.one_in(6) ? new_path() : path);
    }
    const std::uint64_t what = random_.below(100);
    // Draw random values before each call, because compilers evaluate arguments in different orders.
    if (what < 6) return choose_secret(synced);
    if (what < 25 || file.empty()) {
        const shared_bytes content = new_content();
        return write_file(new_path(), content, true, synced);
    }
    if (what < 40) {
        const shared_bytes content = new_content();
        return save_by_rename(random_.one_in(3) ? new_path() : file, content, synced);
    }
    if (what < 50) {
        const bool anew = random_.one_in(2);
        return write_file(file, new_content(), anew, synced);
    }
    if (what < 58 && options_.rewrites_one_in != 0 && random_.one_in(options_.rewrites_one_in)) return rewrite(file);
    if (what < 58) return append(file, new_content());
    if (what < 61) return truncate(file, random_.below(100));
    if (what < 67) return remove(file);
    if (what < 75 && options_.trees_one_in != 0 && random_.one_in(options_.trees_one_in)) return make_tree(new_path());
    if (what < 75) return make_directory(new_path());
    if (what < 85) return rename(file, new_path());
    if (what < 89 && !directory.empty()) return rename(directory, new_path());
    if (what < 91 && !directory.empty()) return remove_tree(directory);
    if (what < 94) {
        const std::string target = new_path();
        return make_symlink(new_path(), target);
    }
    if (what < 96 && !directory.empty() && (options_.closes_directories || random_.one_in(2))) {
        const std::string to = random_.one_in(2) ? new_path() : directory;
        if (to != directory) rename(directory, to);
        // Adding the owner's write bit to any of these gives a mode that users never set, so checkers can detect it.
        constexpr std::uint32_t closed[] = {0550, 0510, 0540, 0501};
        if (options_.closes_directories && !random_.one_in(4))
            return set_directory_mode(to, closed[random_.below(std::size(closed))]);
        const bool is_sticky = what % 2 != 0;
        return set_directory_mode(to, random_.one_in(2) ? 0700 : is_sticky ? 01777 : 0755);
    }
    if (what < 97) return set_mode(file, random_.one_in(2) ? 0600 : 0755);
    if (what < 99 || !options_.hard_links) return touch(file);
    make_hard_link(file, new_path());
}

/// Queues an explicit edit from a scenario. Contents start with the edit number, so even ten-byte contents differ.
LOCKSTEP_DECL void sim_user::obey(const planned_edit& edit) {
    ++edits_;
    slow_ = false;
    const auto& [verb, path, to, number, synced, held] = edit.what;
    std::string line = "n" + std::to_string(edit.number) + " of node " + std::to_string(node_.value) + "\n", text;
    if (edit_grammars[static_cast<std::size_t>(verb)].number == edit_number::bytes)
        while (text.size() < number) text += options_.numbers_lines ? std::to_string(text.size()) + line : line;
    text.resize(std::min<std::size_t>(text.size(), number));
    const shared_bytes content = shared_bytes::copy_of(text);
    const std::uint32_t mode = static_cast<std::uint32_t>(number);
    switch (verb) {
        case edit_verb::any: return;
        case edit_verb::write: return write_file(path, content, true, synced);
        case edit_verb::overwrite: return write_file(path, content, false, synced);
        case edit_verb::save: return save_by_rename(path, content, synced);
        case edit_verb::append: return append(path, content);
        case edit_verb::truncate: return truncate(path, number);
        case edit_verb::rewrite: return rewrite(path);
        case edit_verb::patch: return patch(path);
        case edit_verb::map: return write_mapped(path);
        case edit_verb::detour: return detour(path);
        case edit_verb::remove: return remove(path);
        case edit_verb::remove_tree: return remove_tree(path);
        case edit_verb::mkdir: return make_directory(path);
        case edit_verb::move: return rename(path, to);
        case edit_verb::symlink: return make_symlink(path, to);
        case edit_verb::link: return make_hard_link(path, to);
        case edit_verb::chmod: {
            const inode_ptr there = disk_.find(options_.root + "/" + path);
            return there && there->is_directory() ? set_directory_mode(path, mode) : set_mode(path, mode);
        }
        case edit_verb::touch: return touch(path);
        case edit_verb::copy: return copy(path, to, synced);
        case edit_verb::read: return read(path);
        case edit_verb::decay: return decay(path);
        case edit_verb::chown:
        case edit_verb::setfacl:
        case edit_verb::setfattr: return change_rights(edit.what);
    }
}

/// Queues a random edit of `path`, regardless of its file type. An edit that does not apply fails and is abandoned.
LOCKSTEP_DECL void sim_user::choose_race(const std::string& path) {
    ++edits_;
    slow_ = false;
    if (options_.changed_parts && random_.one_in(3)) return choose_rights(path);
    const bool synced = random_.one_in(options_.synced_one_in);
    const std::uint64_t what = random_.below(100);
    if (what < 25) {
        const bool anew = random_.one_in(2);
        return write_file(path, new_content(), anew, synced);
    }
    if (what < 45) return save_by_rename(path, new_content(), synced);
    if (what < 60) return append(path, new_content());
    if (what < 63) return truncate(path, random_.below(100));
    if (what < 72) return remove(path);
    if (what < 84) return rename(path, new_path());
    if (what < 88) return remove_tree(path);
    if (what < 92) return make_directory(path);
    if (what < 96) return touch(path);
    set_mode(path, random_.one_in(2) ? 0600 : 0755);
}

}  // namespace lockstep::sim
