// The commands of lockstep-sim. Each parses its own arguments (argv[0] is its name), prints, and returns the exit code.
// They may use files, processes and real clocks, which the simulation itself may not.
#pragma once

#include <sim/core/checker.hpp>

#include <cstdint>
#include <functional>
#include <iosfwd>
#include <string>

namespace lockstep::sim::commands {

/// Runs seeds. This is the default command.
int run(int argc, char** argv);
/// Runs seeds that draw the workload too.
int run_all(int argc, char** argv);
/// Runs seeds of clusters that replicate registers for clients.
int run_consensus(int argc, char** argv);
/// Runs seeds of clusters that replicate a plain struct, as lockstep::cluster does.
int run_machine(int argc, char** argv);
int run_rendezvous(int argc, char** argv);
/// Runs hosts of several groups.
int run_groups(int argc, char** argv);
/// Runs all stories of two edits.
int stories(int argc, char** argv);
/// Checks histories in files for linearizability.
int check_history(int argc, char** argv);
/// Shows a trace.
int view(int argc, char** argv);
/// Checks every state that a small cluster of consensus cores can reach within bounds.
int explore(int argc, char** argv);
/// Tells one run in plain words, then finds a planted bug.
int demo(int argc, char** argv);
/// Serves a page on which a person breaks a cluster by hand.
int play(int argc, char** argv);

/// Prints one line to stderr and returns the exit code for bad usage.
int complain(const std::string& line);
/// The upper bound of counts on the command line. It catches -1, which parses as a huge number.
inline constexpr std::uint64_t number_max = 1'000'000'000;
/// Parses "A..B", both included. Returns an error message, or nothing.
std::string parse_range(const std::string& text, std::uint64_t& from, std::uint64_t& to);
/// Reads a file and cleans its text (clean_text.hpp). Returns an error message, or nothing.
std::string read_file(const std::string& path, std::string& text);
/// Whether an operand is meant as a scenario's file, and not as a seed or a command.
bool names_scenario(const std::string& word);
/// Tests whether a file can be written, without changing it.
bool can_be_written(const std::string& path);
/// Replaces a file once `write` has written all of its new content. Pipes, devices and links are written directly.
/// Returns an error message, or nothing.
std::string write_file(const std::string& path, const std::function<void(std::ostream&)>& write);
/// Whether two paths name one file, which need not exist yet.
bool is_same_file(const std::string& a, const std::string& b);
/// Quotes a text for the shell if necessary.
std::string shell_word(const std::string& text);
const char* name_of(exit_class what);
/// Exit code if the limits were reached before the property was decided.
inline constexpr int exit_unknown = 2;

}  // namespace lockstep::sim::commands
