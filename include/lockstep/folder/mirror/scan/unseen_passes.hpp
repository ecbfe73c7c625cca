// Runs unseen_changes.hpp off the event loop, and queues scans of the paths that it finds. The passes of different paths
// take their steps in turns, so a barrier for one file does not wait for a pass through a million.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/scan/unseen_changes.hpp>

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class unseen_passes {
public:
    explicit unseen_passes(Context& context) : context_(context) {}

    /// Calls that arrive during a pass of their path share the next one.
    void request(const std::string& path, unique_function<void()> done) {
        const auto [at, is_new] = passes_.try_emplace(path);
        at->second.waiting.push_back(std::move(done));
        if (is_new) begin(path);
    }

private:
    struct pass {
        std::vector<unique_function<void()>> callers;
        std::vector<unique_function<void()>> waiting;  ///< for the next pass
    };

    void begin(const std::string& path) {
        pass& next = passes_.at(path);
        next.callers = std::exchange(next.waiting, {});
        step(path,
             std::make_shared<sync::unseen_changes>(context_.tracker.local(), path, sync::scan_request{}.racy_ns));
    }

    void step(const std::string& path, const std::shared_ptr<sync::unseen_changes>& search) {
        offload(
            context_.rt, lane::scan,
            [&fs = context_.fs, root = context_.root, search] { return search->step(fs, root); },
            alive_.guard([this, path, search](std::vector<sync::scan_target> scans) {
                for (auto& target : scans) context_.scans.add(std::move(target), context_.generation);
                if (search->is_done()) end(path);
                else step(path, search);
            }));
    }

    void end(const std::string& path) {
        auto callers = std::exchange(passes_.at(path).callers, {});
        if (passes_.at(path).waiting.empty()) passes_.erase(path);
        else begin(path);
        for (auto& done : callers) done();
    }

    Context& context_;
    std::map<std::string, pass> passes_;  ///< the running ones, by path
    lifetime alive_;
};

}  // namespace lockstep::detail
