#include "store.hpp"

#include <algorithm>
#include <span>

namespace sql {
namespace {

database open(const std::filesystem::path& directory) {
    database db(std::filesystem::absolute(directory) / "data.db");
    db.run("PRAGMA journal_mode = WAL");
    db.run("PRAGMA synchronous = NORMAL");           // a power failure may undo commits, but does no damage
    db.run("PRAGMA checkpoint_fullfsync = ON");      // on macOS, a plain fsync does not reach the disk
    db.run("PRAGMA cache_size = -16384");            // 16 MiB; a larger transaction spills into the WAL
    db.run("PRAGMA journal_size_limit = 67108864");  // the WAL grows during a backup, and shrinks to 64 MiB
    db.run("PRAGMA cell_size_check = ON");           // finds more kinds of damage
    db.run("PRAGMA foreign_keys = ON");
    db.run("CREATE TABLE IF NOT EXISTS lockstep_bookmark (id INTEGER PRIMARY KEY, bytes BLOB NOT NULL)");
    return db;
}

}  // namespace

store::store(const std::filesystem::path& directory) : db_(open(directory)), sandbox_(db_), redo_(directory / "redo") {
    db_.run("BEGIN");
}

std::uint32_t store::version_of(const command& c) {
    return std::ranges::any_of(c, &statement::has_newer_functions) ? 2 : 1;
}

std::uint64_t store::digest() {
    constexpr int patch_levels = 1000;
    return static_cast<std::uint64_t>(sqlite3_libversion_number() / patch_levels);
}

store::answer store::apply(const command& c) {
    throw_earlier_fault();
    db_.run("SAVEPOINT command");
    outcome done = sandbox_.execute(c);
    if (!db_.in_transaction()) {
        restore_transaction();
        return done;
    }
    if (done.error) db_.run("ROLLBACK TO command");
    else redo_.append(c);
    db_.run("RELEASE command");
    return done;
}

/// Some errors roll back the whole transaction, and with it commands that have been answered: the limit of steps,
/// ON CONFLICT ROLLBACK and RAISE(ROLLBACK).
void store::restore_transaction() {
    db_.run("BEGIN");
    redo_.for_each([this](const command& c) {
        const outcome again = sandbox_.execute(c);
        if (again.error) throw fault(db_.file().string() + ": a command has failed when repeated: " + *again.error);
    });
}

outcome store::query(const statement& s) const try {
    throw_earlier_fault();
    return sandbox_.query(s);
} catch (...) {
    fault_of_query_ = std::current_exception();  // it may have rolled back the transaction
    throw;
}

void store::commit(const lockstep::shared_bytes& bookmark, bool durable) {
    throw_earlier_fault();
    const std::string_view bytes = lockstep::as_text(bookmark.view());
    db_.run("REPLACE INTO lockstep_bookmark VALUES (1, ?)", {blob(bytes.begin(), bytes.end())});
    db_.run("COMMIT");
    if (durable) db_.sync_wal();
    redo_.clear();
    db_.run("BEGIN");
}

lockstep::shared_bytes store::bookmark() const {
    const std::vector<row> rows = db_.run("SELECT CAST(bytes AS BLOB) FROM lockstep_bookmark");
    if (rows.empty()) return {};
    return lockstep::shared_bytes::copy_of(std::as_bytes(std::span(std::get<blob>(rows[0][0]))));
}

void store::finish(const backup& copy, const std::atomic<bool>& stop) const try { copy(stop); } catch (const damage&) {
    is_damaged_ = true;  // this node must make way for one that can give a copy
    throw;
}

void store::throw_earlier_fault() const {
    if (fault_of_query_) std::rethrow_exception(fault_of_query_);
    if (is_damaged_) db_.check(SQLITE_CORRUPT);
}

}  // namespace sql
