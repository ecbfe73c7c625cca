// The committed versions of files whose bytes no member has. No user can ever see such a version, so an edit of its path
// replaces it without a conflict. Pure.
#pragma once

#include <lockstep/folder/tree/tree.hpp>

#include <map>

namespace lockstep::sync {

class gone_versions {
public:
    /// Call each time that all members have answered that they lack the content. The first time does not count: a
    /// member may just have started.
    void lacked(const folder::entry& e) {
        lack& known = lacks_[e.id];
        known = {e, known.entry.content_version == e.content_version};
    }
    void forget(entry_id id) { lacks_.erase(id); }

    /// Null unless the entry's version is gone.
    const folder::entry* find(entry_id id) const {
        const auto at = lacks_.find(id);
        return at != lacks_.end() && at->second.is_sure ? &at->second.entry : nullptr;
    }
    const folder::entry* find(const folder::placement& where) const {
        for (const auto& [id, known] : lacks_)
            if (known.entry.where == where) return find(id);
        return nullptr;
    }

private:
    struct lack {
        folder::entry entry;
        bool is_sure = false;
    };
    std::map<entry_id, lack> lacks_;
};

}  // namespace lockstep::sync
