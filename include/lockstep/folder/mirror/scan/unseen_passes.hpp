// Runs unseen_changes.hpp off the event loop, one pass at a time, and queues scans of the paths that it finds.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/scan/unseen_changes.hpp>

#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class unseen_passes {
public:
    explicit unseen_passes(Context& context) : context_(context) {}

    /// Calls that arrive during a pass share the next one, which covers all their paths.
    void request(const std::string& path, unique_function<void()> done) {
        paths_.insert(path);
        waiting_.push_back(std::move(done));
        if (!is_running_) begin();
    }

private:
    void begin() {
        is_running_ = true;
        offload(
            context_.rt, lane::scan,
            [&fs = context_.fs, root = context_.root, known = context_.tracker.local(),
             paths = std::exchange(paths_, {})] {
                return sync::unseen_changes(fs, root, known, sync::scan_request{}.racy_ns, paths);
            },
            alive_.guard([this, callers = std::exchange(waiting_, {})](std::vector<sync::scan_target> scans) mutable {
                is_running_ = false;
                for (auto& target : scans) context_.scans.add(std::move(target), context_.generation);
                for (auto& done : callers) done();
                if (!waiting_.empty() && !is_running_) begin();
            }));
    }

    Context& context_;
    std::vector<unique_function<void()>> waiting_;
    std::set<std::string> paths_;  ///< of `waiting_`
    bool is_running_ = false;
    lifetime alive_;
};

}  // namespace lockstep::detail
