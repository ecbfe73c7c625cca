#include "moved_contents.hpp"

#include <sys/resource.h>

#include <utility>

namespace program {

void moved_contents::expect(const restore_plan& plan, const tree_items& current) {
    for (const auto& [path, wanted] : plan.wanted) {
        const auto known = current.find(path);
        const bool is_in_place = known != current.end() && known->second.sha256 == wanted.item.sha256;
        if (wanted.item.size != 0 && !is_in_place) paths_[wanted.item.sha256].insert(path);
    }
    ::rlimit limit{};
    if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
    const ::rlimit raised{limit.rlim_max, limit.rlim_max};
    descriptors_max_ = ::setrlimit(RLIMIT_NOFILE, &raised) == 0 ? raised.rlim_cur : limit.rlim_cur;
}

void moved_contents::placed(const std::string& path, const tree_item& item) {
    const auto waiting = paths_.find(item.sha256);
    if (waiting == paths_.end()) return;
    waiting->second.erase(path);
    if (!waiting->second.empty()) return;
    paths_.erase(waiting);
    files_.erase(item.sha256);
}

void moved_contents::keep(const tree_item& item, file opened) {
    if (files_.size() + other_descriptors_max < descriptors_max_) files_.emplace(item.sha256, std::move(opened));
}

const moved_contents::file* moved_contents::find(const tree_item& item) const {
    const auto found = files_.find(item.sha256);
    return found == files_.end() ? nullptr : &found->second;
}

}  // namespace program
