// The replicated database: a stored machine (docs/stored_machines.md). It knows nothing of HTTP or of other nodes.
#pragma once

#include "backup.hpp"
#include "database.hpp"
#include "redo_file.hpp"
#include "sandbox.hpp"

#include <lockstep/base/bytes.hpp>

#include <atomic>
#include <cstdint>
#include <exception>
#include <filesystem>

namespace sql {

/// A transaction is always open. Each command is a savepoint in it, and commit() ends it.
///
/// All functions throw `fault`. Only an exception from apply() or commit() stops a running node, so these two also
/// throw what a query or a checkpoint has found.
class store {
public:
    using command = std::vector<statement>;  ///< all take effect, or none
    using answer = outcome;

    /// Version 2 has digest() and statement::has_newer_functions.
    static constexpr std::uint32_t version = 2;
    static std::uint32_t version_of(const command& c);
    /// The version of SQLite. Another one may store other rows for the same answers, so its node counts as diverged.
    static std::uint64_t digest();

    explicit store(const std::filesystem::path& directory);

    answer apply(const command& c);
    outcome query(const statement& s) const;

    void commit(const lockstep::shared_bytes& bookmark, bool durable);
    lockstep::shared_bytes bookmark() const;
    /// The returned function runs on another thread.
    auto checkpoint(const std::filesystem::path& to) const {
        return [this, copy = backup(db_, to / db_.file().filename())](const std::atomic<bool>& stop) {
            finish(copy, stop);
        };
    }

private:
    void restore_transaction();
    void finish(const backup& copy, const std::atomic<bool>& stop) const;
    void throw_earlier_fault() const;

    database db_;
    mutable sandbox sandbox_;
    redo_file redo_;
    mutable std::exception_ptr fault_of_query_;
    mutable std::atomic<bool> is_damaged_ = false;
};

}  // namespace sql
