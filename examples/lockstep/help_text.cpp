#include "help_text.hpp"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <sstream>
#include <string_view>
#include <utility>
#include <vector>

namespace program {
namespace {

constexpr std::size_t help_columns = 100;
constexpr std::size_t help_term_columns = 30;

struct help_example {
    std::string_view command;  ///< in whose help it stands; empty for the program's
    std::string_view words;
    std::string_view purpose;
};

/// tests/program/command_line_test.py runs each of these.
constexpr help_example help_examples[] = {
    {"", "run ~/shared --listen 10.0.0.1:8001", "start the first node"},
    {"", "invite ~/shared", "let another machine join"},
    {"", "status ~/shared", "see whether all is in sync"},
    {"", "restore ~/shared/notes.txt", "bring a removed file back"},
    {"", "help run", "describe a command"},
    {"run", "run ~/shared", "keep a history, on this machine alone"},
    {"run", "run ~/shared --listen 10.0.0.1:8001", "start a node that others can join"},
    {"barrier", "barrier ~/shared --timeout 2m", "wait until your edits have arrived"},
    {"why", "why ~/shared/report.txt", "see whether this file is in sync"},
    {"log", "log ~/shared -n 20", "list the last 20 edits"},
    {"log", "log ~/shared/notes.txt", "list the edits of one file, even of a removed one"},
    {"restore", "restore ~/shared/notes.txt", "bring a removed file back"},
    {"restore", "restore ~/shared --dry-run", "list what the latest removals took"},
    {"resolve", "resolve ~/shared/plan.conflict-n2-15.txt --merge", "keep the changes of both versions"},
    {"untrack", "untrack ~/shared/node_modules", "after you have added the rule node_modules/"},
    {"untrack", "untrack ~/shared --all --dry-run", "list the replicated paths that a rule matches"},
    {"release", "release ~/shared/notes.log", "after another node has removed the rule *.log"},
    {"verify", "verify ~/shared", "check all files of this node"},
    {"lock", "lock -C ~/shared nightly -- date", "run date while no other node holds the lock nightly"},
    {"invite", "invite ~/shared --reader", "invite a machine that only receives"},
};

std::string examples_text(const std::string& name) {
    std::vector<help_example> own;
    std::size_t longest = 0;
    for (const help_example& one : help_examples) {
        if (name != (one.command.empty() ? "lockstep" : "lockstep " + std::string(one.command))) continue;
        own.push_back(one);
        longest = std::max(longest, one.words.size());
    }
    std::string text;
    for (const help_example& one : own)
        text += "  lockstep " + std::string(one.words) + std::string(longest + 2 - one.words.size(), ' ') +
                std::string(one.purpose) + "\n";
    return text.empty() ? text : "Examples:\n" + text + "\n";
}

/// A term, and its description in a column of its own.
std::string help_item(const std::string& term, const std::string& description) {
    std::string text, line = "  " + term;
    std::istringstream words(description);
    for (std::string word; words >> word;) {
        const bool is_first = text.empty() && line.size() == 2 + term.size();
        const bool fits = is_first ? line.size() < help_term_columns : line.size() + 1 + word.size() <= help_columns;
        if (!fits) text += std::exchange(line, "") + "\n";
        line.resize(std::max(line.size() + 1, help_term_columns), ' ');
        line += word;
    }
    return text + line + "\n";
}

/// Such as "-h,--help" or "--listen HOST:PORT".
std::string option_term(const CLI::Option& option) {
    std::string term;
    for (const std::string& name : option.get_snames()) term += (term.empty() ? "-" : ",-") + name;
    for (const std::string& name : option.get_lnames()) term += (term.empty() ? "--" : ",--") + name;
    if (option.get_expected_max() == 0) return term;
    return term + " " + option.get_type_name() + (option.get_expected_max() > 1 ? " ..." : "");
}

/// Items under their headings, which keep the order of their first items.
class help_sections {
public:
    void add(const std::string& heading, const std::string& item) {
        const auto found = std::ranges::find(sections_, heading, &section::first);
        if (found == sections_.end()) sections_.emplace_back(heading, item);
        else found->second += item;
    }

    std::string text() const {
        std::string all;
        for (const auto& [heading, items] : sections_) all += "\n" + heading + ":\n" + items;
        return all;
    }

private:
    using section = std::pair<std::string, std::string>;
    std::vector<section> sections_;
};

}  // namespace

std::string help_text(const CLI::App& command, const std::string& name) {
    help_sections sections;
    std::string operands;
    for (const CLI::Option* operand : command.get_options()) {
        if (!operand->get_positional()) continue;
        operands += " " + operand->get_option_text();
        sections.add("Positionals", help_item(operand->get_name(true), operand->get_description()));
    }
    for (const CLI::Option* option : command.get_options()) {
        if (option->get_positional()) continue;
        const bool has_topic = option->get_group().ends_with(" options");
        sections.add(has_topic ? option->get_group() : "Options",
                     help_item(option_term(*option), option->get_description()));
    }
    const auto below = command.get_subcommands([](const CLI::App*) { return true; });
    for (const CLI::App* one : below) {
        const bool has_topic = one->get_group().ends_with(" commands");
        sections.add(has_topic ? one->get_group() : "Subcommands", help_item(one->get_name(), one->get_description()));
    }
    if (!below.empty()) operands.insert(0, operands.empty() ? " COMMAND" : " [COMMAND]");
    const std::string footer = command.get_footer();
    return examples_text(name) + command.get_description() + "\nUsage: " + name + " [OPTIONS]" + operands + "\n" +
           sections.text() + (footer.empty() ? "" : "\n" + footer + "\n");
}

}  // namespace program
