// lockstep-sim: runs the shipped node in a simulated world and reports the result. Subcommands are in commands/.
#include <sim/commands/commands.hpp>

#include <cctype>
#include <cstdio>
#include <string>
#include <string_view>
#include <vector>

namespace commands = lockstep::sim::commands;

namespace {

struct command {
    std::string_view name;
    int (*start)(int argc, char** argv);
};

constexpr command all[] = {
    {"run", &commands::run},   {"consensus", &commands::run_consensus},   {"check-history", &commands::check_history},
    {"view", &commands::view}, {"explore", &commands::explore},           {"machine", &commands::run_machine},
    {"demo", &commands::demo}, {"rendezvous", &commands::run_rendezvous}, {"all", &commands::run_all},
    {"play", &commands::play}, {"groups", &commands::run_groups},         {"stories", &commands::stories},
};

constexpr const char* overview = R"(Examples:
  lockstep-sim play                 break a cluster by hand, in a browser
  lockstep-sim demo                 watch the simulator find a planted bug
  lockstep-sim 42                   run one seed: random edits and faults
  lockstep-sim play 42              show that run in a browser
  lockstep-sim all --time-limit 1m  search for bugs with every workload
  lockstep-sim --scenario FILE      repeat a saved run
  lockstep-sim help play            describe a command; all are named at the end

)";

int start(std::vector<char*> words) {
    const auto first = [&] { return std::string(words.size() > 1 ? words[1] : ""); };
    char help_option[] = "--help";
    while (first() == "help") {
        words.erase(words.begin() + 1);
        words.push_back(help_option);
    }
    const std::string name = first();
    const int count = static_cast<int>(words.size());
    for (const command& c : all)
        if (c.name == name) return c.start(count - 1, words.data() + 1);
    if (std::isalpha(static_cast<unsigned char>(name[0])) && !commands::names_scenario(name))
        return commands::complain("unknown command \"" + name + "\"; `lockstep-sim help` lists the commands");
    if (name == "--help" || name == "-h") std::fputs(overview, stdout);
    return commands::run(count, words.data());
}

}  // namespace

int main(int argc, char** argv) {
    const int code = start({argv, argv + argc});
    const bool told = std::fflush(stdout) == 0 && std::ferror(stdout) == 0;
    return told ? code : commands::complain("the output cannot be written");
}
