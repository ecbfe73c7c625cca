// Runs the statements of clients. It refuses all that could differ between the nodes, or reach outside the database.
#pragma once

#include "database.hpp"

#include <cstdint>
#include <span>

namespace sql {

/// These limits decide answers, so they must be the same on all nodes.
namespace limits {
inline constexpr std::int64_t steps_max = 50'000'000;    ///< of SQLite's virtual machine, for a command or a query
inline constexpr int row_bytes_max = 1 << 20;            ///< of a stored row, and of any value
inline constexpr int columns_max = 128;                  ///< of a table or a result
inline constexpr int pattern_bytes_max = 1024;           ///< of LIKE and GLOB
inline constexpr std::size_t query_bytes_max = 4 << 20;  ///< of the result of a query
/// Of all results of a command. It is small because each session keeps its last answer in the bookmark.
inline constexpr std::size_t answer_bytes_max = 16 << 10;
inline constexpr std::size_t overhead_bytes = 16;  ///< what each value and column name of a result counts extra
}  // namespace limits

/// The limits and rules apply only within execute() and query(), so the program can still use the connection.
class sandbox {
public:
    /// `db` must outlive the sandbox, and must run no statement afterwards.
    explicit sandbox(const database& db);
    sandbox(const sandbox&) = delete;

    /// Throws `fault`. After an error, the caller must undo the changes. SQLite may have rolled back the transaction.
    outcome execute(std::span<const statement> statements) { return run(statements, purpose::command); }
    /// Throws `fault`. Changes nothing.
    outcome query(const statement& s) { return run({&s, 1}, purpose::query); }

private:
    enum class purpose : std::uint8_t { command, query };

    /// The state of one execute() or query().
    struct call {
        purpose of;
        std::size_t bytes_left;
        std::int64_t steps_left = limits::steps_max;
        bool counts_steps = false;         ///< not while compiling: only some nodes have to load the schema then
        bool has_newer_functions = false;  ///< of the current statement
        std::optional<std::string> altered_table{};  ///< set if the current statement is ALTER TABLE
        const char* verdict = nullptr;               ///< why a callback has refused; it replaces SQLite's message
    };

    outcome run(std::span<const statement> statements, purpose of);
    result run_one(const statement& s);
    result collect(cursor& rows);
    void spend_bytes(std::size_t bytes);
    void forbid(const char* why);

    int authorize(int action, const char* object, const char* schema);
    bool take_steps();
    void note_rowid(std::int64_t rowid);

    const database& db_;
    std::optional<call> call_;
};

}  // namespace sql
