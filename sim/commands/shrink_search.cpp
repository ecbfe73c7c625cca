#include <sim/commands/shrink_search.hpp>

#include <sim/commands/isolated_run.hpp>
#include <sim/commands/reductions.hpp>
#include <sim/core/shrink.hpp>

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cinttypes>
#include <cstdio>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::sim::commands {
namespace {

class shrink_search {
public:
    shrink_search(shrunk_run failed, const shrink_limits& limits) : best_(std::move(failed)), limits_(limits) {}

    shrunk_run run() && {
        const bool is_written_out = write_out();
        // Expectations name times, which the reductions shift.
        if (best_.what.expected.empty()) reduce();
        if (!is_written_out) write_out();  // a smaller run has fewer chances to differ
        shrinker(best_.what, [this](const scenario& s) { return try_one(s); }, limits_.runs_max - best_.runs).run();
        if (shows_progress_) std::fprintf(stderr, "\r\033[K");
        return std::move(best_);
    }

private:
    static constexpr int poll_ms = 200;
    /// The reductions end after this many runs in vain for each step that is left.
    static constexpr std::uint64_t patience = 10;
    /// With few faults, few runs fail by chance. So the last faults get as much patience as this many steps.
    static constexpr std::uint64_t few_faults_steps = 20;
    /// A smaller run may need this much longer to fail.
    static constexpr duration leeway = std::chrono::milliseconds(500);

    static auto size_of(const scenario& s) { return std::pair(steps_of(s), std::ranges::count(to_text(s), '\n')); }
    std::uint64_t runs_in_vain_max() const {
        return patience *
               std::max<std::uint64_t>(steps_of(best_.what), best_.what.faults.size() > 1 ? few_faults_steps : 0);
    }
    bool may_run() const { return best_.runs < limits_.runs_max && !limits_.is_over(); }
    bool fails_early() const { return best_.result.events != 0 && best_.result.virtual_time < best_.what.faulty; }
    bool is_same_failure(const run_result& r) const { return is_alike(r.outcome, best_.result.outcome); }

    /// Replaces the faults by those that really strike (struck_faults.hpp), if the run then fails alike.
    bool write_out() {
        if (best_.what.faults.empty()) return true;
        std::vector<fault> struck;
        run_hooks hooks;
        hooks.struck = &struck;
        const std::optional<finished_run> done = run_one(best_.what, hooks);
        if (!done) return false;
        const parsed_scenario read = parse_scenario(done->written_out);
        if (!read.wrong.empty()) return false;
        scenario written = best_.what;  // the run may have had another `calm`; see start()
        written.faults = read.what.faults;
        return written.faults == best_.what.faults || try_one(written);
    }

    void reduce() {
        random_generator random(best_.what.seed);
        isolated_runs runs(limits_.jobs);
        std::map<std::uint64_t, scenario> under_way;
        std::uint64_t started = 0, in_vain = 0;
        drop_the_rest();
        while (may_run() && in_vain < runs_in_vain_max()) {
            while (runs.has_room() && may_run()) start(runs, under_way[started++] = draw_reduction(random, best_.what));
            auto done = runs.wait(poll_ms);
            if (!done) continue;
            scenario tried = std::move(under_way.extract(done->number).mapped());
            ++in_vain;
            if (!is_same_failure(done->result) || size_of(tried) > size_of(best_.what)) continue;
            const auto before = size_of(std::exchange(best_.what, std::move(tried)));
            best_.result = std::move(done->result);
            drop_the_rest();
            if (size_of(best_.what) < before) in_vain = 0;
        }
    }

    /// What comes after the failure cannot be its cause.
    void drop_the_rest() {
        if (!fails_early()) return;
        scenario shorter = until(best_.what, best_.result.virtual_time + duration(1));
        if (steps_of(shorter) == steps_of(best_.what)) return;
        shorter.faulty = std::min(shorter.faulty + leeway, best_.what.faulty);
        try_one(shorter);
    }

    /// Returns nothing once a limit is reached.
    std::optional<finished_run> run_one(const scenario& s, const run_hooks& hooks = {}) {
        if (!may_run()) return std::nullopt;
        isolated_runs one(1);
        start(one, s, hooks);
        std::optional<finished_run> done;
        while (!done && !limits_.is_over()) done = one.wait(poll_ms);
        return done;
    }

    bool try_one(const scenario& s) {
        std::optional<finished_run> done = run_one(s);
        if (!done || !is_same_failure(done->result)) return false;
        best_.what = s;
        best_.result = std::move(done->result);
        return true;
    }

    void start(isolated_runs& runs, scenario s, const run_hooks& hooks = {}) {
        ++best_.runs;
        if (shows_progress_)
            std::fprintf(stderr, "\rshrinking: run %" PRIu64 ", %zu faults, %zu edits  ", best_.runs,
                         best_.what.faults.size(), best_.what.edits.size());
        if (fails_early()) s.calm = {};  // a run that has not failed by then need not settle
        runs.start(std::move(s), /*twice=*/false, hooks);
    }

    shrunk_run best_;
    const shrink_limits& limits_;
    bool shows_progress_ = ::isatty(STDERR_FILENO) != 0;
};

}  // namespace

shrunk_run search_smaller(shrunk_run failed, const shrink_limits& limits) {
    return shrink_search(std::move(failed), limits).run();
}

}  // namespace lockstep::sim::commands
