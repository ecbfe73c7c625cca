// Fetches the committed `.lockstepignore` for a reader with a part of the tree, if that file is stored as chunks. The
// reader needs its rules, but does not write it, so nothing else would ask for it.
#pragma once

#include <lockstep/folder/tree/ignore_rules.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <optional>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// `Exchange` is a content_exchange, which must outlive this object. Runs on the event loop.
template <class Exchange>
class rules_fetch {
public:
    explicit rules_fetch(Exchange& exchange) : exchange_(exchange) {}

    void turn(const folder::tree& whole) {
        const folder::entry* const file =
            whole.find(whole.child(root_entry, folder::ignore_file_name).value_or(root_entry));
        const content_hash wanted =
            file && file->size <= folder::ignore_file_bytes_max ? file->manifest : content_hash{};
        if (std::exchange(manifest_, wanted) == wanted) return;
        if (const auto outdated = std::exchange(ticket_, std::nullopt)) exchange_.cancel(*outdated);
        if (!wanted.empty()) ticket_ = exchange_.ensure(wanted, no_node, [] {});
    }

    void add_roots(std::vector<content_hash>& manifests) const {
        if (!manifest_.empty()) manifests.push_back(manifest_);
    }

private:
    Exchange& exchange_;
    content_hash manifest_;
    std::optional<typename Exchange::id> ticket_;
};

}  // namespace lockstep::detail
