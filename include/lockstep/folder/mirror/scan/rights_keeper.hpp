// Follows which rights the node replicates. Once all members can read them, it has the directory compared with the
// cluster. Does no I/O.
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

    /// Call before the first scan, which compares everything anyway.
    void start() {
        if (context_.node.rights) context_.rights = context_.node.rights();
    }

    /// Call only between two pieces of disk work. Returns whether there are new scans to run.
    bool follow() {
        if (!context_.node.rights) return false;
        const replicated_rights old = std::exchange(context_.rights, context_.node.rights());
        const replicated_rights& now = context_.rights;
        if (old.metadata.empty() && !now.metadata.empty()) {
            is_comparing_ = true;
            scan(sync::whole_directory());
            return true;
        }
        const bool has_scans = now.sticky_bits && !old.sticky_bits && scan_sticky_directories();
        return has_scans || old.is_undecided != now.is_undecided;
    }

    /// Writes wait for the comparison. A directory with new ACLs would make those of its files look chosen by a user.
    bool is_comparing() const noexcept { return is_comparing_; }

    /// Call when no scan is left. Returns whether that ends a comparison.
    bool scans_ended() {
        context_.rights_log.sum_up();
        return std::exchange(is_comparing_, false);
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
    /// All open barriers wait for the scan.
    void scan(sync::scan_target target) {
        context_.scans.add(std::move(target), context_.flushes.oldest().value_or(context_.generation));
    }

    bool scan_sticky_directories() {
        const sync::local_tree& local = context_.tracker.local();
        bool has_any = false;
        local.for_each([&](const sync::local_record& record) {
            const auto path = has_unsent_sticky_bit(record) ? local.path_of(record.id) : std::nullopt;
            if (path) scan({.path = *path});
            has_any = has_any || path;
        });
        return has_any;
    }

    Context& context_;
    bool is_comparing_ = false;
};

}  // namespace lockstep::detail
