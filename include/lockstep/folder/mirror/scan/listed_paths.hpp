// Corrects the spelling of scan targets on file systems that ignore case. There, the path `d/file` leads into the
// directory `D`, and the name `a` finds the file `A`. Without the correction, a scan would report the files of `D` in a
// directory `d` that does not exist, and would not notice that `a` is gone.
#pragma once

#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/scan/scan_handles.hpp>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

template <file_system FileSystem>
class listed_paths {
public:
    /// Lifetime: all arguments must outlive this object.
    listed_paths(FileSystem& fs, scan_handles<FileSystem>& handles, const local_tree& local)
        : fs_(fs), handles_(handles), local_(local) {}

    /// Returns the paths whose targets now name their directories.
    std::vector<std::string> correct(std::vector<scan_target>& targets) {
        if constexpr (tells_case<FileSystem>)
            for (scan_target& target : targets) correct(target);
        return std::move(widened_);
    }

private:
    void correct(scan_target& target) {
        if (target.inside) {
            target.path = listed(target.path);
            return;
        }
        const split_path at(target.path);
        if (!at.parent.empty()) target.path = listed(at.parent) + "/" + at.name;
        if (!target.grace_over || !local_.resolve(target.path)) return;
        // After `mv a A`, a stat of `a` still succeeds. Only a listing shows that `a` is gone, so scan the parent.
        const auto parent = handles_.open(at.parent);
        if (!parent || !fs_.ignores_case(**parent, at.name) || lists_name(fs_, **parent, at.name)) return;
        widened_.push_back(std::exchange(target.path, at.parent));
        target.inside = true;
    }

    /// The path of `directory`, with each name spelled as readdir returns it. The local tree has that spelling already.
    std::string listed(const std::string& directory) {
        if (directory.empty() || local_.resolve(directory)) return directory;
        if (const auto known = listed_.find(directory); known != listed_.end()) return known->second;
        const split_path at(directory);
        const std::string above = listed(at.parent);
        const auto parent = handles_.open(above);
        const std::string name = parent ? listed_name(**parent, at.name) : at.name;
        return listed_[directory] = above.empty() ? name : above + "/" + name;
    }

    std::string listed_name(typename FileSystem::directory& parent, const std::string& name) {
        if (!fs_.ignores_case(parent, name) || lists_name(fs_, parent, name)) return name;
        const auto there = fs_.status_at(parent, name);
        const auto items = fs_.list(parent);
        if (!there || !items) return name;
        const auto is_same = [&](const directory_item& item) {
            return item.inode == there->inode && may_be_one_name(item.name, name);
        };
        const auto at = std::ranges::find_if(*items, is_same);
        return at == items->end() ? name : at->name;
    }

    FileSystem& fs_;
    scan_handles<FileSystem>& handles_;
    const local_tree& local_;
    std::map<std::string, std::string> listed_;
    std::vector<std::string> widened_;
};

}  // namespace lockstep::sync
