#include <sim/commands/trace_run.hpp>

#include <sim/commands/commands.hpp>
#include <sim/commands/isolated_run.hpp>
#include <sim/commands/report.hpp>
#include <sim/commands/version.hpp>
#include <sim/trace/recorder.hpp>
#include <sim/trace/trace_file.hpp>

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <ostream>

namespace lockstep::sim::commands {

void trace_and_exit(const scenario& s, const trace_request& r, const std::string& command,
                    const trace_delivery& deliver) {
    trace_log log(static_cast<std::size_t>(r.events_max));
    trace_recorder recorder(r.kinds, [&log](const trace_event& e) { log.add(e); });
    const auto write = [&](const failure& outcome, const std::string& hash) {
        const trace_head head{version(), s.seed, command, to_text(s), outcome, hash};
        return deliver([&](std::ostream& out) { log.write(out, head, recorder.lanes()); }) ? 0 : 1;
    };
    report_crashes_to([&](const std::string& why) {
        recorder.violation(why, false);
        std::_Exit(write({exit_class::crash, why}, {}));
    });
    watch_progress();
    run_hooks hooks;
    hooks.trace = &recorder;
    const run_result result = run_here(s, false, hooks);
    std::_Exit(write(result.outcome, trace_hash_of(result)));
}

bool parse_kinds(std::string_view text, traced_kinds& out) {
    traced_kinds kinds;
    while (!text.empty()) {
        const auto end = std::min(text.find(','), text.size());
        std::string_view word = text.substr(0, end);
        text.remove_prefix(std::min(end + 1, text.size()));
        const bool wanted = !word.starts_with('-');
        if (!wanted) word.remove_prefix(1);
        const traced_kinds group = word == "all"     ? traced_kinds::all()
                                   : word == "usual" ? traced_kinds::usual()
                                                     : traced_kinds();
        bool known = group != traced_kinds();
        for (std::size_t i = 0; i < traced_names.size(); ++i) {
            const auto kind = static_cast<traced>(i);
            if (word != traced_names[i] && !group.has(kind)) continue;
            kinds.set(kind, wanted);
            known = true;
        }
        if (!known) return false;
    }
    kinds.set(traced::violation);
    out = kinds;
    return true;
}

std::string write_trace(const scenario& s, const trace_request& r, const std::string& command) {
    const pid_t parent = ::getpid();
    const pid_t pid = ::fork();
    if (pid < 0) return "cannot start a process for the traced run";
    if (pid == 0) {
        end_with(parent);
        trace_and_exit(s, r, command, [&](const auto& write) { return write_file(r.file, write).empty(); });
    }
    int status = 0;
    ::waitpid(pid, &status, 0);
    if (WIFSIGNALED(status)) return r.file + ": a signal ended the run before its trace was complete";
    return WEXITSTATUS(status) == 0 ? std::string{} : r.file + ": cannot be written";
}

}  // namespace lockstep::sim::commands
