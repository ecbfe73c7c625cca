// The checker interface, and the failure that ends a simulated run. A checker observes a run without affecting it.
#pragma once

#include <string>

namespace lockstep::sim {

class world;

/// The exit codes of the simulator.
enum class exit_class : int {
    passed = 0,
    usage = 1,
    crash = 127,        ///< an assertion in the library failed
    liveness = 128,     ///< required progress was not made in time
    correctness = 129,  ///< a safety property was violated
};

struct failure {
    exit_class what = exit_class::passed;
    std::string text;
    std::string checker = {};  ///< name of the reporting source file, without extension; empty for a crash
    std::string kind = {};     ///< one-line category without node ids or numbers; if empty, it is derived from `text`
};

/// Formats a failure as "[checker] text".
inline std::string named(const failure& f) { return (f.checker.empty() ? "" : "[" + f.checker + "] ") + f.text; }

/// Whether two failures are of the same kind. Digits in the text are ignored, since they only give times and places.
inline bool is_alike(const failure& a, const failure& b) {
    const auto kind_of = [](const failure& f) {
        if (!f.kind.empty()) return f.kind;
        std::string kind;
        for (const char c : f.text.substr(0, 60))
            if (c < '0' || c > '9') kind += c;
        return kind.substr(0, 28);
    };
    return a.what == b.what && a.checker == b.checker && kind_of(a) == kind_of(b);
}

/// Checks one property and reports violations through world::fail. Only the first failure of a run is kept.
class checker {
public:
    virtual ~checker() = default;
    /// Called after each event, to check safety.
    virtual void after_event(world&) {}
    /// Called once, after the faults have stopped and the cluster has had time to settle. Checks liveness and final
    /// state.
    virtual void at_end(world&) {}
};

}  // namespace lockstep::sim
