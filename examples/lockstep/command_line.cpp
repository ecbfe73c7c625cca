#include "command_line.hpp"

#include "help_text.hpp"
#include "nearest_word.hpp"

#include <lockstep/version.hpp>

#include <CLI/CLI.hpp>

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <utility>

namespace program {
namespace {

/// Adds an option whose value the help calls `type`. An optional `value` tells an empty text from none.
template <class Text>
void add_text(CLI::App& command, const std::string& name, const char* type, Text& value, const std::string& help) {
    const auto store = [&value](const std::string& text) { value = text; };
    command.add_option_function<std::string>(name, store, help)->type_name(type);
}

void add_directory(CLI::App& command, const std::string& name, command_line& line, const std::string& help) {
    command
        .add_option_function<std::string>(
            name, [&line](const std::string& text) { line.directories.push_back(text); }, help)
        ->type_name("DIR");
}

/// Only describes the operand: divide() reads it. `usage` is its form in the usage line, such as "[PATH]".
void add_operand(CLI::App& command, const std::string& usage, const std::string& help) {
    std::string name = usage;
    std::erase_if(name, [](char c) { return c < 'A' || c > 'Z'; });
    command.add_option(name)->description(help)->option_text(usage);
}

/// Puts the options that are added next under a heading of the help. help.awk knows a heading by its last word.
void begin_group(CLI::App& command, const std::string& topic) { command.option_defaults()->group(topic + " options"); }

void add_cluster_options(CLI::App& command, run_arguments& given) {
    begin_group(command, "Cluster");
    add_text(
        command, "--listen", "HOST:PORT", given.listen,
        "where to listen for the other nodes, which a learner need not do; without it and --join, the node runs alone");
    add_text(command, "--advertise", "HOST:PORT", given.advertise,
             "where the other nodes reach this one, behind NAT or with 0.0.0.0 (default: --listen)");
    add_text(command, "--join", "INVITATION", given.join,
             "join a cluster with an invitation from `lockstep invite`; @FILE reads it from a file");
    command.add_flag("--take", given.take,
                     "join with an outdated copy of the files: get the cluster's, and send none; files that differ or "
                     "are extra move to .lockstep/aside");
    command.add_flag("--merge", given.merge,
                     "join, and force all files of this directory on the cluster, even those that it has removed");
    command.add_flag("--reader", given.reader,
                     "run only as a reader, which receives the files and changes none; it needs no --listen");
    command
        .add_option("--only", given.only,
                    "run as a reader that holds only this path, counted from the top of the directory; give this "
                    "option once for each path")
        ->type_name("PATH")
        ->allow_extra_args(false);
    add_text(command, "--cluster", "NAMES", given.cluster,
             "in place of --join: the names of the voters, the same on every node, such as a,b,c; each is HOST or "
             "HOST:PORT (default port: that of --listen)");
    add_text(command, "--secret", "FILE", given.secret,
             "with --cluster: a file with the secret that admits new nodes, as from `openssl rand -hex 32`");
    add_text(command, "--reader-secret", "FILE", given.reader_secret,
             "a file with another secret, which admits only readers; they give it as their --secret");
    command.add_flag(
        "--found-on-request", given.found_on_request,
        "found a cluster with keys only if the state directory holds a file named found, as for a service");
    command.add_flag("--state-moved", given.state_moved,
                     "force this node to vote although its state directory is a copy, after moving the node or "
                     "restoring all nodes. An outdated copy can lose commits. It does nothing if the last start had "
                     "it too");
    add_text(command, "--preferred-leader", "ID", given.preferred_leader,
             "the id of the voter that should lead, the same on every node; it takes over once it has kept up for 5 "
             "to 15 seconds");
}

void add_file_options(CLI::App& command, run_arguments& given) {
    begin_group(command, "File");
    add_text(command, "--owners", "MATCH", given.owners,
             "replicate users, groups and ACLs, and match them by names or by numbers; the node must run as root or as "
             "the system's service");
    command.add_flag("--xattrs", given.xattrs, "replicate the extended attributes user.*");
    command.add_flag("--hide-conflicts", given.hide_conflicts,
                     "begin the names of this node's conflict copies with a dot, so that servers do not load them");
    add_text(command, "--watcher", "KIND", given.watcher,
             "how to find changes: auto, inotify or polling (default: auto)");
}

void add_storage_options(CLI::App& command, run_arguments& given) {
    begin_group(command, "Storage");
    add_text(command, "--history-age", "TIME", given.history_age,
             "how long replaced and removed files can be restored, such as 12h or 7d. Old versions are thinned out "
             "only when the history has outgrown --history-max. With 0, only the records of the last hour stay "
             "(default: 30d)");
    add_text(command, "--history-max", "SIZE", given.history_max,
             "disk space for the history, which thins out old versions only when it has outgrown this size "
             "(default: the size of the directory, at least 1G, and at most half of the free space)");
    add_text(command, "--spare-max", "SIZE", given.spare_max,
             "disk space for spare copies of the newest files: a size, 0 or all. Other large files are stored once, "
             "and their undo needs another node (default: 8G, and at most a quarter of the free space; all for a state "
             "of version 0.2 or older)");
    add_text(command, "--kept-max", "SIZE", given.kept_max,
             "disk space for old versions of files, which are kept while a program may have them open; "
             "at this limit, unchanged ones are deleted unless /proc shows them open (default: 1G)");
}

void add_admin_options(CLI::App& command, command_line& line) {
    run_arguments& given = line.run;
    begin_group(command, "Admin");
    add_text(command, "--admin", "HOST:PORT", line.admin, "where to answer HTTP requests, as for monitoring");
    command
        .add_option("--admin-host", given.admin_hosts,
                    "a host name under which a loopback --admin address is reached, as through a proxy; give this "
                    "option once for each name")
        ->type_name("HOST")
        ->allow_extra_args(false);
    add_text(command, "--admin-group", "GROUP", given.admin_group,
             "a group, by name or number, whose members may give commands, too");
    add_text(command, "--user-group", "GROUP", given.user_group,
             "a group, by name or number, whose members may run `barrier` and `lock`, and nothing else");
    add_text(command, "--metrics", "HOST:PORT", given.metrics,
             "where to answer only /metrics, /healthz and /readyz; it need not be a loopback address");
}

void add_tuning_options(CLI::App& command, run_arguments& given) {
    begin_group(command, "Tuning");
    add_text(command, "--upload-limit", "RATE", given.upload_limit,
             "bytes a second that the node may send to all other nodes together, such as 200K or 1.5M; heartbeats and "
             "small edits go first (default: 0, no limit; at least 8K)");
    add_text(command, "--election-timeout", "TIME", given.election_timeout,
             "how long a leader may be silent before another is elected, such as 2s; it grows with the "
             "round trip by itself (default: 500ms)");
    add_text(
        command, "--inline-max", "SIZE", given.inline_max,
        "largest file that is sent inside the Raft log; larger ones are sent in chunks (default: 64K; at most 256K)");
    add_text(command, "--log-size", "SIZE", given.log_size,
             "size at which the Raft log is compacted into a snapshot; the newest quarter is kept for "
             "slow nodes (default: 64M)");
}

void add_open_cluster_options(CLI::App& command, run_arguments& given) {
    begin_group(command, "Open cluster");
    add_text(command, "--id", "ID", given.id, "for an open cluster, without keys: this node's id, a positive integer");
    command
        .add_option("--peer", given.peers,
                    "another node: with --id, once for each; without, of a member that has moved")
        ->type_name("ID=HOST:PORT")
        ->allow_extra_args(false);
    command.add_flag("--insecure", given.insecure,
                     "force addresses other than loopback on --admin, which is not encrypted, and on an open cluster, "
                     "which is not authenticated either");
}

void add_run(CLI::App& app, command_line& line) {
    run_arguments& given = line.run;
    CLI::App& command = *app.add_subcommand("run", "run a node until Ctrl-C or SIGTERM");
    add_operand(command, "DIR", "the directory to keep identical; it must exist, except for a new node with --cluster");
    add_text(command, "--config", "FILE", line.config,
             "read further options from this file: one a line, as listen = HOST:PORT");
    add_text(command, "--state", "DIR", given.state,
             "directory for the node's key, Raft log and other state (default: below ~/.local/state/lockstep; with "
             "--id: DIR/.lockstep)");
    add_text(command, "--log-level", "LEVEL", given.log_level,
             "debug (also logs each change), info, warning or error (default: info)");
    add_directory(command, "-C", line, "the same as DIR");
    add_directory(command, "--dir", line, "the same as DIR");
    add_cluster_options(command, given);
    add_file_options(command, given);
    add_storage_options(command, given);
    add_admin_options(command, line);
    add_tuning_options(command, given);
    add_open_cluster_options(command, given);
    command.footer("Exit status: 0 stopped by a signal; 1 an error that may pass; 2 wrong usage;\n"
                   "3 an error that lasts: starting again will not help.");
}

constexpr const char* directory_help = "the node's directory, or one below it (default: the current directory)";

/// Adds a command that asks a running node through its socket.
CLI::App& add_request(CLI::App& parent, const std::string& name, const std::string& help, command_line& line) {
    CLI::App& command = *parent.add_subcommand(name, help);
    add_directory(command, "-C", line, directory_help);
    return command;
}

/// Adds a command that the admin port answers, too.
CLI::App& add_port_request(CLI::App& app, const std::string& name, const std::string& help, command_line& line) {
    CLI::App& command = add_request(app, name, help, line);
    add_text(command, "--admin", "HOST:PORT", line.admin,
             "ask the node at this address: the --admin address of its `lockstep run`");
    add_text(command, "--token", "FILE", line.token,
             "with --admin: a copy of the file `token` in that node's state; a cluster with keys requires it");
    return command;
}

void add_file_commands(CLI::App& app, command_line& line) {
    CLI::App& status =
        add_port_request(app, "status", "show whether all nodes hold the same files, and what needs attention", line);
    add_operand(status, "[DIR]", directory_help);
    status.add_flag("--verbose", line.verbose,
                    "also print the node's role, Raft state, queue lengths and counters, one per line");
    status.add_flag("--json", line.json, "print everything as JSON");
    status.footer("DIR may also be the directory of a state machine with a cluster_port.\n"
                  "So it may for members, member, transfer and invite.");

    add_operand(add_request(app, "page", "print the address of a live page for the browser", line), "[DIR]",
                directory_help);

    CLI::App& barrier = add_port_request(
        app, "barrier", "wait until all edits made so far on the node are on every reachable node", line);
    add_operand(barrier, "[DIR]", directory_help);
    add_text(barrier, "--timeout", "TIME", line.timeout,
             "give up after this time, such as 500ms or 1m30s (default: 30s)");
    add_text(barrier, "--path", "PATH", line.path,
             "wait only for the edits at and below this path, and ignore problems elsewhere");
    barrier.add_flag("--all", line.all, "wait for every member, also for those that are down or cut off");
    barrier.add_flag("--readers", line.readers, "also wait for the reachable readers; with --all, for every reader");
    barrier.footer("Nodes that were not waited for are named on standard error.\n"
                   "Exit status: 0 all edits are on every reachable node;\n"
                   "1 time-out, or the node does not answer; 2 wrong usage;\n"
                   "3 the paths in the message could not be replicated, but all other edits were.");

    for (const auto& [name, help] : {std::pair{"accept-removals", "remove from all nodes"},
                                     std::pair{"restore-removals", "restore from the cluster"}})
        add_operand(
            add_port_request(app, name,
                             std::string(help) + " the files that `status` lists as held (missing on this node)", line),
            "[PATH]",
            "a path as `status` prints it, or an absolute one; limits the command to that path and all below it. Write "
            "-- or ./ "
            "before a path that begins with a dash");
}

/// Adds a command whose output may be JSON.
CLI::App& add_listing(CLI::App& parent, const std::string& name, const std::string& help, command_line& line) {
    CLI::App& command = add_request(parent, name, help, line);
    command.add_flag("--json", line.json, "print one JSON object a line");
    return command;
}

constexpr const char* some_path_help = "only this path and all below it (default: the whole directory)";

void add_moment(CLI::App& command, command_line& line) {
    add_text(command, "--at", "WHEN", line.history.at,
             "an index, a local time such as 15:04 or '2030-01-02 15:04', 2030-01-02T15:04:05Z, or an age such as 10m");
    command.footer("Exit status: 0 done; 1 an error, or no such path; 2 wrong usage;\n"
                   "3 this node does not have that version, and cannot get it.");
}

void add_history_commands(CLI::App& app, command_line& line) {
    history_arguments& given = line.history;
    CLI::App& log = add_listing(app, "log", "list the edits in the history, newest first", line);
    add_operand(log, "[PATH]", some_path_help);
    add_text(log, "-n", "COUNT", given.limit, "list at most this many edits");

    CLI::App& show = add_listing(app, "show", "list the files as they are, or as they were", line);
    add_operand(show, "[PATH]", some_path_help);
    add_moment(show, line);

    CLI::App& cat = add_request(app, "cat", "print a file as it is, or as it was", line);
    add_operand(cat, "PATH", "the file");
    add_moment(cat, line);
    cat.add_flag("--follow", given.follows, "go on, and print what is appended to the file");

    CLI::App& restore = add_listing(app, "restore", "undo the latest removals, or go back to a moment with --at", line);
    add_operand(restore, "PATH", "a file, or a directory with all below it");
    add_moment(restore, line);
    add_text(restore, "--removals", "FIRST-LAST", given.removals,
             "undo the removals between these two indexes, not the latest ones; this replaces no file");
    add_text(restore, "--to", "DIR", given.to,
             "write the files below this directory, and leave the replicated one as it is");
    restore.add_flag("--delete", given.deletes, "with --at: also remove the files that are newer; ignored files stay");
    add_text(restore, "--unchanged-since", "INDEX", given.unchanged_since,
             "do nothing if PATH has changed since this index");
    restore.add_flag("--dry-run", given.is_dry,
                     "list what would be restored, replaced and removed, and change nothing");

    CLI::App& history = add_listing(app, "history", "show the range, gaps and size of the node's history", line);
    add_operand(history, "[DIR]", directory_help);
    CLI::App& trim =
        add_listing(history, "trim", "apply the limits of history and spares now, and give the space back", line);
    add_operand(trim, "[DIR]", directory_help);
    CLI::App& purge = add_listing(history, "purge", "destroy the former contents of a path on every node", line);
    add_operand(purge, "PATH", "a file, or a directory with all below it");
    purge.footer("There is no way back.\n"
                 "Backups and free blocks of the disks may still hold a secret: change it.");

    CLI::App& why = add_listing(app, "why", "say whether a path is in sync, ignored or missing, and why", line);
    add_operand(why, "PATH", "a file or directory; it need not exist");

    add_operand(add_listing(app, "conflicts", "list the conflict copies", line), "[PATH]",
                "only the copies of this path, and those below it (default: the whole directory)");
    CLI::App& resolve =
        add_listing(app, "resolve", "merge a conflict copy into its original, or keep one of them", line);
    add_operand(resolve, "COPY...", "one or more conflict copies");
    resolve.add_flag("--merge", given.merges,
                     "apply the changes of the copy to the original, and remove the copy. It needs text files, their "
                     "common base in the history, and the program diff3");
    add_text(resolve, "--keep", "VERSION", given.keep, "copy or original; the other version stays in the history");
    add_text(resolve, "--unchanged-since", "INDEX", given.unchanged_since,
             "do nothing if either has changed since this index");
    resolve.footer("Exit status: 0 done; 1 an error, such as changes that overlap; 2 wrong usage;\n"
                   "3 this node no longer has the common base.");
}

void add_untrack(CLI::App& app, command_line& line) {
    CLI::App& untrack = add_listing(
        app, "untrack", "stop replicating an ignored path: this node keeps its files, the others lose theirs", line);
    add_operand(untrack, "PATH", "a file or directory that a rule in .lockstepignore matches");
    untrack.add_flag("--all", line.all, "take every path below PATH that a rule matches, as for a rule like *.o");
    untrack.add_flag("--dry-run", line.history.is_dry, "list what would be untracked, and change nothing");
    untrack.footer("The files of the other nodes stay in the history.");
}

void add_release(CLI::App& app, command_line& line) {
    CLI::App& release =
        add_listing(app, "release", "send files that this node withholds since they were ignored", line);
    add_operand(release, "PATH", "a withheld file or directory, or a directory above such files");
    release.footer("`lockstep status` lists the withheld paths. A reader sets them aside instead.");
}

void add_verify(CLI::App& app, command_line& line) {
    CLI::App& verify = add_listing(app, "verify", "read this node's files, and repair those that are damaged", line);
    add_operand(verify, "[PATH]", some_path_help);
    verify.footer("Damaged bytes are kept as conflict copies.\n"
                  "Files that are being edited are skipped.\n"
                  "Exit status: 0 no damage is left; 2 wrong usage;\n"
                  "1 the named files are not repaired or not verified, or another error.");
}

void add_watch(CLI::App& app, command_line& line) {
    CLI::App& watch = add_listing(app, "watch", "print edits when they have arrived, or run a program for them", line);
    add_operand(watch, "[PATH]", some_path_help);
    add_operand(watch, "[-- PROGRAM...]", "after --: a program and its arguments. It runs in the replicated directory");
    add_text(watch, "--after", "INDEX", line.history.after, "begin after this index (default: now)");
    add_text(watch, "--cursor", "FILE", line.history.cursor,
             "keep the last handled index in this file, and begin after it");
    watch.add_flag("--own", line.history.counts_own, "run the program also for the edits of this node");
    watch.footer("The input of the program is each changed path, as ./PATH and a NUL byte.\n"
                 "LOCKSTEP_INDEX is the newest index. A program that fails runs again.");
}

void add_lock(CLI::App& app, command_line& line) {
    CLI::App& lock = add_request(app, "lock", "run a program under a lock that holds for the whole cluster", line);
    add_operand(lock, "NAME", "the name of the lock; it is not a path");
    add_operand(lock, "-- PROGRAM...",
                "after --: a program and its arguments. It sees the edits of all earlier holders");
    add_text(lock, "--path", "PATH", line.path,
             "the program uses only files at and below this path: wait for no others, and ignore problems elsewhere");
    add_text(lock, "--timeout", "TIME", line.timeout, "stop waiting for the lock after this time (default: no limit)");
    lock.add_flag("--no-wait", line.lock.no_wait, "do not wait if the lock is held");
    add_text(lock, "--ttl", "TIME", line.lock.ttl,
             "how long the lock outlasts a holder that is cut off: 2s to 1h (default: 15s)");
    lock.footer("LOCKSTEP_FENCE is a number that rises with each holder.\n"
                "Exit status: that of the program; 2 wrong usage; 75 the program did not run;\n"
                "76 it ran, but the lock was lost, or an edit was unreadable or met a conflict.");

    CLI::App& unlock = add_request(app, "unlock", "end the lock of a holder that is gone", line);
    add_operand(unlock, "NAME", "the name of the lock");
    add_text(unlock, "--gone", "FENCE", line.lock.gone,
             "the holder's fence, once you have made sure that its program has ended; without it, nothing changes");
}

void add_changes(CLI::App& member, command_line& line) {
    const auto add_change = [&](const std::string& name, const std::string& help) -> CLI::App& {
        CLI::App& command = add_port_request(member, name, help, line);
        add_text(command, "--timeout", "TIME", line.timeout,
                 "stop waiting after this time; the change goes on (default: 10m)");
        return command;
    };
    constexpr const char* id_help = "the member's id, as `lockstep members` shows it";
    constexpr const char* new_help = "the new node as ID=HOST:PORT: an id above all earlier ones, and its --listen";
    add_directory(member, "-C", line, directory_help);
    add_operand(add_change("add", "add a node to an open cluster, and wait for its first copy"), "NEW", new_help);
    CLI::App& replacing = add_change("replace", "give a member's place in an open cluster to a new node");
    add_operand(replacing, "OLD", id_help);
    add_operand(replacing, "NEW", new_help);
    CLI::App& removing = add_change("remove", "remove a member from the cluster; its files stay");
    add_operand(removing, "ID", id_help);
    removing.add_flag("--force", line.force, "remove it although contents or edits may exist only there");
    add_operand(add_change("promote", "make a learner a voter, or give a wiped or restored node its vote back"), "ID",
                id_help);
    add_operand(add_change("demote", "make a voter a learner, which has all files but does not vote"), "ID", id_help);
}

void add_member_commands(CLI::App& app, command_line& line) {
    CLI::App& inviting = add_request(app, "invite", "print the command with which one more machine joins", line);
    add_operand(inviting, "[DIR]", directory_help);
    add_text(inviting, "--replace", "ID", line.replace, "the id of a member whose place the new machine takes");
    const auto add_role = [&](lockstep::newcomer_role role, const char* help) {
        inviting.add_flag_callback(
            std::string("--") + to_string(role), [&line, role] { line.roles.push_back(role); }, help);
    };
    add_role(lockstep::newcomer_role::learner, "the new machine has all files and takes edits, but gets no vote");
    add_role(lockstep::newcomer_role::reader, "the new machine receives the files, and its own edits are set back");
    add_role(lockstep::newcomer_role::witness, "the new machine gives two servers a third vote, and stores no files");

    CLI::App& members = add_port_request(app, "members", "show each member's role, address and lag", line);
    add_operand(members, "[DIR]", directory_help);
    members.add_flag("--json", line.json, "print them as JSON");

    add_changes(*app.add_subcommand("member", "add, replace, remove, promote or demote a member"), line);

    CLI::App& securing =
        add_port_request(app, "secure", "give an open cluster keys, so that its links are encrypted", line);
    add_operand(securing, "[DIR]", directory_help);
    add_text(securing, "--timeout", "TIME", line.timeout, "give up after this time (default: 10m)");
    securing.footer("Every member must be running. There is no way back.");

    CLI::App& transfer = add_port_request(app, "transfer", "make another member the leader", line);
    add_operand(transfer, "[ID]", "the new leader (default: any other voter)");
    add_text(transfer, "--timeout", "TIME", line.timeout, "give up after this time (default: 30s)");

    CLI::App& leaving =
        *app.add_subcommand("leave", "take a stopped node's directory out of its cluster, and keep the files");
    add_operand(leaving, "DIR", "the replicated directory");
    add_directory(leaving, "-C", line, "the same as DIR");

    CLI::App& recovering =
        *app.add_subcommand("recover", "after a majority is lost for good, make a stopped node a cluster of its own");
    add_operand(recovering, "DIR", "the replicated directory");
    add_directory(recovering, "-C", line, "the same as DIR");
    recovering.add_flag("--force", line.force, "do not ask whether a former member knows a leader or has a newer log");
    recovering.footer("This forces a new cluster, which lacks the commits that this node has missed.");
}

/// Sorts the commands under the headings of --help. help.awk knows a heading by its last word.
void group_commands(CLI::App& app) {
    const auto group = [&](const std::string& topic, std::initializer_list<const char*> names) {
        for (const char* name : names) app.get_subcommand(name)->group(topic + " commands");
    };
    group("Everyday", {"run", "status", "page", "why", "invite"});
    group("Scripting", {"barrier", "watch", "lock", "unlock"});
    group("Repair", {"accept-removals", "restore-removals", "conflicts", "resolve", "untrack", "release", "verify"});
    group("History", {"log", "show", "cat", "restore", "history"});
    group("Cluster", {"members", "member", "secure", "transfer", "leave", "recover"});
}

/// The command line, divided before CLI11 sees it. CLI11 gives a meaning to words that can be file names, such as
/// "barrier" and "++". A PATH that it took for one of those would be missing, and no PATH means all paths.
struct divided {
    std::vector<std::string> words;  ///< the command and its options
    std::string command;
    std::vector<std::string> operands;
    std::optional<std::vector<std::string>> program;  ///< all words after --, if the command runs a PROGRAM
    bool is_directory = false;                        ///< the only operand is a DIR
    /// The first unknown argument. It is reported before other errors, since a misspelt option often causes them.
    std::optional<std::string> unknown;
    std::string meant;  ///< the command or option that is nearest to `unknown`; or empty
};

std::string nearest_command(const CLI::App& parent, const std::string& typed) {
    std::vector<std::string> names;
    for (const CLI::App* one : parent.get_subcommands([](const CLI::App*) { return true; }))
        names.push_back(one->get_name());
    if (!parent.get_parent()) names.insert(names.end(), {"help", "version"});
    const std::string nearest = nearest_word(typed, names);
    return nearest == typed ? std::string() : nearest;  // the word is right, and its place is wrong
}

std::string nearest_option(const CLI::App& command, const std::string& typed) {
    std::vector<std::string> names;
    for (const CLI::Option* option : command.get_options())
        for (const std::string& name : option->get_lnames()) names.push_back("--" + name);
    return nearest_word(typed, names);
}

std::string unknown_text(const divided& line) {
    const std::string start = "unknown argument " + line.unknown.value_or("");
    if (!line.meant.empty()) return start + ": did you mean " + line.meant + "?";
    return start + " (see lockstep " + (line.command.empty() ? "" : line.command + " ") + "--help)";
}

divided divide(const CLI::App& app, const std::vector<std::string>& arguments) {
    const CLI::App* command = &app;
    divided line;
    bool options_ended = false;
    for (std::size_t i = 0; i < arguments.size() && !line.unknown; ++i) {
        const std::string& text = arguments[i];
        const bool has_next = i + 1 < arguments.size();
        const auto operands = command->get_options([](const CLI::Option* one) { return one->get_positional(); });
        const bool takes_program = command->get_option_no_throw("PROGRAM") != nullptr;
        const bool takes_many =
            !takes_program && !operands.empty() && operands.back()->get_option_text().ends_with("...");
        const bool takes_operand = takes_many || line.operands.size() < operands.size() - (takes_program ? 1 : 0);
        if (takes_program && text == "--") {
            line.program.emplace(arguments.begin() + static_cast<std::ptrdiff_t>(i) + 1, arguments.end());
            break;
        }
        const auto named = command->get_subcommands([&](const CLI::App* one) { return one->get_name() == text; });
        const bool may_be_command = line.operands.empty() && !options_ended;
        if (may_be_command && !named.empty()) {
            command = named.front();
            line.command += (line.command.empty() ? "" : " ") + text;
            line.is_directory = command->get_option_no_throw("DIR") != nullptr;
            line.words.push_back(text);
        } else if (options_ended || text.size() < 2 || text.front() != '-') {
            // `history` takes a command or a DIR. A word that names no file may be a mistyped command.
            std::error_code ignored;
            const bool is_file = takes_operand && std::filesystem::exists(text, ignored);
            line.meant = may_be_command && !is_file ? nearest_command(*command, text) : "";
            if (takes_operand && line.meant.empty()) line.operands.push_back(text);
            else line.unknown = text;
            options_ended = false;  // options may follow the operand
        } else if (text == "--" && takes_operand && has_next) {
            options_ended = true;
        } else if (const auto* option = command->get_option_no_throw(text.substr(0, text.find('=')))) {
            line.words.push_back(text);
            const bool has_value = text.contains('=');
            if (!has_value && has_next && option->get_expected_max() > 0) line.words.push_back(arguments[++i]);
        } else {
            line.unknown = text.substr(0, text.find('='));
            line.meant = nearest_option(*command, *line.unknown);
        }
    }
    return line;
}

/// The options of `run` that a file may set, and whether the parsed command line has them.
known_options options_for_file(const CLI::App& command) {
    known_options known;
    for (const CLI::Option* option : command.get_options())
        for (const std::string& name : option->get_lnames())
            known[name] = {.is_flag = option->get_expected_max() == 0,
                           .repeats = option->get_expected_max() > 1,
                           .is_given = option->count() > 0};
    known.erase("help");
    known.erase("config");
    return known;
}

/// Returns an exit status if it has printed the help, the version or an error.
std::optional<int> parse(CLI::App& app, const std::vector<std::string>& words) {
    try {
        std::vector<std::string> reversed(words.rbegin(), words.rend());  // as CLI11 wants them
        app.parse(reversed);
    } catch (const CLI::Success& help_or_version) {
        return app.exit(help_or_version);
    } catch (const CLI::ParseError& error) {
        std::string text = error.what();
        std::ranges::replace(text, '\n', ' ');
        return complain(text, wrong_usage);
    }
    return std::nullopt;
}

/// Parses the command line again, with the settings of the file that it names.
std::optional<int> parse_with_file(CLI::App& app, std::vector<std::string> words, command_line& line) {
    options_file file{line.config.value_or("")};
    if (const file_refusal wrong = file.read(options_for_file(*app.get_subcommand("run"))); !wrong.text.empty())
        return complain(wrong.text, wrong.is_unreadable ? 1 : wrong_usage);
    for (const options_file::setting& one : file.settings) {
        words.push_back("--" + one.key);
        if (!one.value.empty()) words.push_back(one.value);
    }
    line = {};
    line.file = std::move(file);
    return parse(app, words);
}

}  // namespace

std::variant<command_line, int> read_command_line(std::vector<std::string> arguments) {
    command_line line;
    CLI::App app{"Keeps a directory identical on every node of a cluster.", "lockstep"};
    app.formatter_fn(
        [](const CLI::App* command, const std::string& name, CLI::AppFormatMode) { return help_text(*command, name); });
    app.set_version_flag("--version", std::string("lockstep ") + lockstep::library_version,
                         "print the version and exit, as `lockstep version` does");
    add_directory(app, "-C", line, directory_help);
    add_run(app, line);
    add_file_commands(app, line);
    add_history_commands(app, line);
    add_untrack(app, line);
    add_release(app, line);
    add_verify(app, line);
    add_watch(app, line);
    add_lock(app, line);
    add_member_commands(app, line);
    group_commands(app);

    if (!arguments.empty() && arguments.front() == "help") {  // "help barrier" means "barrier --help"
        arguments.erase(arguments.begin());
        arguments.emplace_back("--help");
    }
    if (!arguments.empty() && arguments.front() == "version") arguments.front() = "--version";
    const divided parts = divide(app, arguments);
    if (parts.unknown) return complain(unknown_text(parts), wrong_usage);
    if (const auto ended = parse(app, parts.words)) return *ended;
    if (const auto ended = line.config ? parse_with_file(app, parts.words, line) : std::nullopt) return *ended;
    line.command = parts.command;
    line.history.program = parts.program;
    std::ranges::copy(parts.operands, std::back_inserter(parts.is_directory ? line.directories : line.operands));
    return line;
}

}  // namespace program
