// Shows a trace: as one page for a browser, or in the formats of other tools.
#include <sim/commands/view.hpp>

#include <sim/commands/clean_text.hpp>
#include <sim/commands/commands.hpp>
#include <sim/commands/exports.hpp>
#include <sim/commands/view_page.hpp>
#include <sim/core/scenario.hpp>

#include <CLI/CLI.hpp>

#include <functional>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim::commands {
namespace {

/// Escapes '<' so that a JSON line cannot close its script element. This is safe because '<' occurs only
/// in JSON strings.
void write_escaped(std::ostream& to, std::string_view line) {
    for (const char c : line) {
        if (c == '<') to << "\\u003c";
        else to << c;
    }
    to << '\n';
}

}  // namespace

void write_page(std::ostream& to, const parsed_trace& t) {
    std::string_view page = view_page.at("page.html");
    const auto until = [&](std::string_view mark) {
        const auto at = page.find(mark);
        to << page.substr(0, at);
        page.remove_prefix(at + mark.size());
    };
    until("@STYLE@");
    to << view_page.at("style.css");
    until("@TRACE@");
    write_escaped(to, t.head);
    for (const event_line& e : t.events) write_escaped(to, e.line);
    until("@SCRIPT@");
    for (const char* part : {"trace.js", "diagram.js", "diagram_input.js", "panels.js", "selftest.js", "main.js"})
        to << view_page.at(part);
    to << page;
}

int view(int argc, char** argv) {
    CLI::App app{
        "Makes a page for a browser, or input for ShiViz or Mermaid, from a trace that lockstep-sim --trace wrote.",
        "lockstep-sim view"};
    app.footer("The regular expression for ShiViz: " + std::string(shiviz_expression) +
               "\n\nExit status: 0 all files were written;\n"
               "1 wrong usage, or a file cannot be read or written.");
    std::string file, page, shiviz, mermaid, from, to;
    diagram_window window;
    app.add_option("trace", file, "the trace file")->required();
    app.add_option("-o,--page", page, "write the page to this file");
    app.add_option("--shiviz", shiviz, "write a log for ShiViz to this file");
    app.add_option("--mermaid", mermaid, "write a Mermaid sequence diagram to this file, without heartbeats");
    app.add_option("--from", from, "start the diagram at this time, such as 12.5s");
    app.add_option("--to", to, "end the diagram at this time");
    app.add_option("--lines", window.lines_max, "write only the last N lines of the diagram");
    try {
        app.parse(argc, argv);
    } catch (const CLI::CallForHelp& help) {
        return app.exit(help);
    } catch (const CLI::ParseError& error) {
        return complain(error.what());
    }
    for (const CLI::Option* option : app.get_options())
        if (option->count() != 0 && option->get_expected_max() != 0 && option->as<std::string>().empty())
            return complain(option->get_name() + ": is empty");
    if (page.empty() && shiviz.empty() && mermaid.empty())
        return complain("view needs -o PAGE, --shiviz LOG or --mermaid DIAGRAM");
    if (app.count("--from") + app.count("--to") + app.count("--lines") != 0 && mermaid.empty())
        return complain("--from, --to and --lines need --mermaid");
    duration begin{0}, end = duration::max();
    if (!from.empty() && !parse_duration(from, begin))
        return complain("--from " + from + ": want a time such as 12.5s");
    if (!to.empty() && !parse_duration(to, end)) return complain("--to " + to + ": want a time such as 12.5s");
    if (begin > end) return complain("--from " + from + " --to " + to + ": the end is before the start");
    if (window.lines_max < 1 || window.lines_max > number_max)
        return complain("--lines: want 1 to " + std::to_string(number_max));
    window.from_ns = begin.count();
    window.to_ns = end.count();

    std::vector<std::string> outs;
    for (const std::string& out : {page, shiviz, mermaid}) {
        if (out.empty()) continue;
        if (is_same_file(out, file)) return complain(out + ": cannot be written, as it is the trace");
        for (const std::string& other : outs)
            if (is_same_file(out, other)) return complain(out + ": named twice");
        outs.push_back(out);
    }

    std::string text;
    if (const std::string wrong = read_file(file, text); !wrong.empty()) return complain(wrong);
    const parsed_trace t = parse_trace(text);
    if (!t.wrong.empty()) return complain(file + ": " + with_missing_end(t.wrong, text));
    if (!mermaid.empty() && std::ranges::none_of(t.events, [&](const event_line& e) {
            return e.at_ns >= window.from_ns && e.at_ns <= window.to_ns;
        }))
        return complain("--from and --to contain no event; the trace ends at " +
                        to_text(duration(t.events.empty() ? 0 : t.events.back().at_ns)));
    for (const std::string& out : outs)  // check all outputs before writing any
        if (!can_be_written(out)) return complain(out + ": cannot be written");
    const std::pair<std::string, std::function<void(std::ostream&)>> files[] = {
        {page, [&](std::ostream& out) { write_page(out, t); }},
        {shiviz, [&](std::ostream& out) { out << to_shiviz(t); }},
        {mermaid, [&](std::ostream& out) { out << to_mermaid(t, window); }}};
    for (const auto& [path, put] : files)
        if (const std::string trouble = path.empty() ? std::string{} : write_file(path, put); !trouble.empty())
            return complain(trouble);
    return 0;
}

}  // namespace lockstep::sim::commands
