// A thin layer over SQLite's C interface. It tells the errors of a statement from the faults of one node.
#pragma once

#include "statement.hpp"

#include <sqlite3.h>

#include <filesystem>
#include <memory>
#include <stdexcept>
#include <string_view>

namespace sql {

/// The statement is wrong or not allowed. Every node finds the same, so this becomes an answer.
struct refusal : std::runtime_error {
    using runtime_error::runtime_error;
};

/// This node's disk, memory or file has failed. The other nodes have succeeded, so this must never become an answer.
struct fault : std::runtime_error {
    using runtime_error::runtime_error;
};

/// The content of the file is wrong.
struct damage : fault {
    using fault::fault;
};

/// One connection, for one thread at a time. Its functions throw the errors above.
class database {
public:
    /// Creates the file if it is missing.
    explicit database(const std::filesystem::path& file);

    /// Runs one statement of the program itself.
    std::vector<row> run(std::string_view text, const row& parameters = {}) const;

    bool in_transaction() const { return sqlite3_get_autocommit(handle()) == 0; }
    /// Makes all commits so far durable. Precondition: the database is in WAL mode, and has been read.
    void sync_wal() const { sync(SQLITE_FCNTL_JOURNAL_POINTER); }
    void sync_file() const { sync(SQLITE_FCNTL_FILE_POINTER); }

    const std::filesystem::path& file() const { return file_; }
    sqlite3* handle() const { return handle_.get(); }
    /// Throws unless `code` reports success.
    void check(int code) const;

private:
    void sync(int which_file) const;

    std::filesystem::path file_;
    std::unique_ptr<sqlite3, decltype(&sqlite3_close)> handle_{nullptr, sqlite3_close};
};

/// A statement that is being run. The database and the parameters must outlive it.
class cursor {
public:
    /// Refuses a text that is not exactly one statement, and a wrong number of parameters.
    cursor(const database& db, std::string_view text, const row& parameters);

    /// Returns false after the last row.
    bool next();
    int columns() const { return sqlite3_column_count(handle()); }
    std::string name(int column) const;
    value at(int column) const;
    sqlite3_stmt* handle() const { return handle_.get(); }

private:
    using owner = std::unique_ptr<sqlite3_stmt, decltype(&sqlite3_finalize)>;

    owner take_statement(std::string_view& text) const;
    bool has_statement(std::string_view text) const;
    void bind(int position, const value& parameter);

    const database& db_;
    owner handle_;
};

}  // namespace sql
