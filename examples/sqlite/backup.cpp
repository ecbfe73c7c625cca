#include "backup.hpp"

#include <utility>

namespace sql {
namespace {

/// 16 MiB. One large sync at the end would stall the node's log, which is on the same disk.
constexpr int pages_between_syncs = 4096;

/// A second connection opens the file by its name. It would copy another database, or create an empty one.
const std::filesystem::path& unmoved_file(const database& db) {
    int has_moved = 0;
    db.check(sqlite3_file_control(db.handle(), "main", SQLITE_FCNTL_HAS_MOVED, &has_moved));
    if (has_moved != 0) throw fault(db.file().string() + " was removed or replaced");
    return db.file();
}

}  // namespace

backup::backup(const database& source, std::filesystem::path file)
    : source_(unmoved_file(source)), file_(std::move(file)) {
    source_.run("BEGIN");
    source_.run("SELECT count(*) FROM sqlite_schema");  // the first read fixes the state that a transaction sees
}

void backup::operator()(const std::atomic<bool>& stop) const {
    check_source(stop);
    const database copy(file_);
    copy.run("PRAGMA journal_mode = OFF");
    const std::unique_ptr<sqlite3_backup, decltype(&sqlite3_backup_finish)> pages(
        sqlite3_backup_init(copy.handle(), "main", source_.handle(), "main"), sqlite3_backup_finish);
    if (!pages) copy.check(sqlite3_errcode(copy.handle()));
    for (int code = SQLITE_OK; code != SQLITE_DONE && !stop;) {
        code = sqlite3_backup_step(pages.get(), pages_between_syncs);
        copy.check(code);
        copy.sync_file();
    }
}

/// SQLite copies pages without looking at them, so damage would spread to the node that gets the copy.
void backup::check_source(const std::atomic<bool>& stop) const try {
    const auto is_stopped = [](void* flag) { return *static_cast<const std::atomic<bool>*>(flag) ? 1 : 0; };
    sqlite3_progress_handler(source_.handle(), 1000, is_stopped, const_cast<std::atomic<bool>*>(&stop));
    const std::string finding = std::get<std::string>(source_.run("PRAGMA quick_check(1)").at(0).at(0));
    // Other findings are about the values in rows, which all nodes share.
    if (finding.starts_with("*** in database")) source_.check(SQLITE_CORRUPT);
} catch (const refusal&) {
    // The check was stopped, or an expression of the schema has failed. The pages are checked before any expression.
}

}  // namespace sql
