// Follows whether the rights that the node replicates are decided, and reports those that it cannot keep. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/local/status.hpp>

#include <utility>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class rights_keeper {
public:
    explicit rights_keeper(Context& context) : context_(context) {}

    /// Call before the first scan, and then only between two pieces of disk work. Returns whether disk work has begun
    /// or ceased to wait.
    bool follow() {
        if (!context_.node.rights) return false;
        const replicated_rights old = std::exchange(context_.rights, context_.node.rights());
        return old.is_undecided != context_.rights.is_undecided;
    }

    void fill(mirror_status& status) const {
        const sync::local_tree& local = context_.tracker.local();
        const auto add = [&](const sync::local_record& record, std::string why) {
            return status.skipped.add(local.last_path_of(record.id).value_or(""), std::move(why));
        };
        std::uint64_t count = status.skipped.count;
        count += local.visit_unequal_xattrs([&](const auto& r) { return add(r, explain(why_unequal_xattrs(r))); });
        count += local.visit_fitted([&](const sync::local_record& r) { return add(r, explain(*r.fit)); });
        status.skipped.count = count;
        for (const std::string& volume : context_.rights_log.modeless()) {
            const sync::known_record top = local.find_path(volume);
            if (volume.empty() || (top && top->disk.mount == mount_point::yes && top->held == sync::hold::none))
                status.warnings.push_back(context_.rights_log.modeless_text(volume));
        }
    }

private:
    Context& context_;
};

}  // namespace lockstep::detail
