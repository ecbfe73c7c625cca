// The command `stories`: runs all short stories, or a part of them, and sums up their failures by kind.
#include <sim/commands/commands.hpp>
#include <sim/commands/isolated_run.hpp>
#include <sim/commands/progress.hpp>
#include <sim/commands/report.hpp>
#include <sim/folder/turns/draw_story.hpp>
#include <sim/folder/turns/server_story.hpp>
#include <sim/folder/turns/short_stories.hpp>

#include <CLI/CLI.hpp>

#include <chrono>
#include <cinttypes>
#include <cstdio>
#include <map>
#include <ostream>
#include <string>
#include <vector>

namespace lockstep::sim::commands {
namespace {

constexpr int story_poll_ms = 200;
constexpr std::uint64_t story_jobs_max = 1024;

struct stories_request {
    std::string part, directory = ".";
    std::uint64_t sample = number_max, jobs = 1, seed = 0, long_ones = 0;
    bool on_servers = false;
};

std::uint64_t count_syncs(const scenario& s) {
    isolated_runs one(1);
    one.start(s, /*twice=*/false);
    for (;;)
        if (const auto done = one.wait(story_poll_ms)) return done->result.armed_calls;
}

/// One number from each of `count` equal stretches. A fixed stride could miss a whole kind of story.
std::vector<std::uint64_t> spread_over(std::uint64_t from, std::uint64_t size, std::uint64_t count) {
    random_generator random(count);
    std::vector<std::uint64_t> numbers;
    for (std::uint64_t i = 0; i < count; ++i)
        numbers.push_back(from + random.between(i * size / count, (i + 1) * size / count - 1));
    return numbers;
}

class story_runs {
public:
    explicit story_runs(const stories_request& r) : request_(r) {
        if (r.long_ones == 0) short_ = turns::short_stories(r.seed, &count_syncs);
        if (r.on_servers) std::erase_if(short_, [](const turns::short_story& story) { return !story.on_servers; });
    }
    std::uint64_t size() const { return short_.size() + request_.long_ones; }

    /// Returns the exit code.
    int run(const std::vector<std::uint64_t>& numbers) {
        isolated_runs runs(request_.jobs);
        for (std::size_t begun = 0; all_.runs < numbers.size();) {
            while (begun < numbers.size() && runs.has_room())
                runs.start(scenario_at(numbers[begun++]), /*twice=*/false);
            if (auto done = runs.wait(story_poll_ms)) add(numbers[done->number], std::move(done->result));
            line_.show({all_.runs, numbers.size(), all_.failures(), seconds(), -1});
        }
        line_.clear();
        for (const auto& [kind, count] : failed_) std::printf("%" PRIu64 " failed: %s\n", count, kind.c_str());
        std::printf("%zu of %" PRIu64 " stories: %s", numbers.size(), size(), lines_of(all_, seconds()).c_str());
        return all_.worst();
    }

private:
    double seconds() const { return std::chrono::duration<double>(std::chrono::steady_clock::now() - begin_).count(); }
    scenario scenario_at(std::uint64_t number) const {
        if (!short_.empty()) return turns::scenario_of(short_[number], request_.seed);
        const scenario drawn = turns::draw_story(request_.seed + number);
        return request_.on_servers ? turns::on_servers(drawn) : drawn;
    }
    std::string circumstances_of(std::uint64_t number) const {
        if (short_.empty()) return "";
        const turns::short_story& story = short_[number];
        if (story.kind == turns::plot::race) return ", after a race";
        return std::string(story.how == outage::process ? ", after a kill" : ", after a power cut") +
               (story.kind == turns::plot::author_crashes ? " of the author" : " of a receiver") +
               (story.by_snapshot ? " and a snapshot" : "");
    }

    void add(std::uint64_t number, run_result result) {
        failure& f = result.outcome;
        if (f.what == exit_class::passed && !short_.empty() && short_[number].by_snapshot != (result.installed != 0))
            f = {exit_class::liveness, "the node did not return as the story intends", {}, "wrong way back"};
        all_.add(number, result);
        if (f.what == exit_class::passed) return;
        const std::string kind = f.kind.empty() ? text_of({f.what, "other", f.checker}) : f.kind;
        if (++failed_[kind + circumstances_of(number)] == 1) save(number, text_of(f));
    }

    /// Prints at once, so that an interrupted command leaves its findings.
    void save(std::uint64_t number, const std::string& text) {
        const std::string path = request_.directory + "/story-" + std::to_string(number) + ".scenario";
        line_.clear();
        std::printf("story %" PRIu64 ": %s\n", number, text.c_str());
        const auto write = [&](std::ostream& out) { out << "# " << text << "\n" << to_text(scenario_at(number)); };
        if (const std::string trouble = write_file(path, write); !trouble.empty()) complain(trouble);
        else std::printf("  lockstep-sim --scenario %s\n", shell_word(path).c_str());
        std::fflush(stdout);
    }

    const stories_request& request_;
    std::chrono::steady_clock::time_point begin_ = std::chrono::steady_clock::now();
    std::vector<turns::short_story> short_;  ///< empty with --long
    progress_line line_;
    totals all_;
    std::map<std::string, std::uint64_t> failed_;  ///< by kind
};

}  // namespace

int stories(int argc, char** argv) {
    CLI::App app{"Tries every two edits: as a race, and in turn with each kind of crash at each sync.",
                 "lockstep-sim stories"};
    stories_request r;
    const CLI::Range count(std::uint64_t{1}, number_max);
    app.add_option("--jobs", r.jobs, "runs at once")->check(CLI::Range(std::uint64_t{1}, story_jobs_max));
    app.add_option("--part", r.part, "run only the stories A..B, both included");
    app.add_option("--sample", r.sample, "run only this many, evenly spread")->check(count);
    app.add_option("--seed", r.seed, "selects the delays and the leaders (default: 0)");
    app.add_option("--long", r.long_ones, "instead, draw this many long stories as `all` does")->check(count);
    app.add_flag("--servers", r.on_servers, "run only stories with owners, ACLs and attributes");
    app.add_option("-o,--save", r.directory, "directory for one failing story of each kind (default: .)")
        ->check(CLI::ExistingDirectory);
    try {
        app.parse(argc, argv);
    } catch (const CLI::Success& asked) {
        return app.exit(asked);
    } catch (const CLI::ParseError& error) {
        return complain(error.what());
    }
    std::uint64_t from = 0, to = number_max;
    if (app.count("--part") != 0)
        if (const std::string wrong = parse_range(r.part, from, to); !wrong.empty()) return complain("--part " + wrong);
    story_runs runs(r);
    if (from >= runs.size())
        return complain("--part " + r.part + ": the last story is " + std::to_string(runs.size() - 1));
    const std::uint64_t size = std::min(to, runs.size() - 1) - from + 1;
    return runs.run(spread_over(from, size, std::min(r.sample, size)));
}

}  // namespace lockstep::sim::commands
