#include "sandbox.hpp"

#include "functions.hpp"

#include <boost/scope_exit.hpp>

#include <limits>

namespace sql {
namespace {

constexpr int steps_between_checks = 1000;

/// The authorizer misses some reads of a table, as in `INSERT INTO a SELECT * FROM b`. A search for the name misses none.
void refuse_name(const std::string& text, std::string_view prefix) {
    for (const char* at = text.c_str(); *at != '\0'; ++at)
        if (sqlite3_strnicmp(at, prefix.data(), static_cast<int>(prefix.size())) == 0)
            throw refusal("names with " + std::string(prefix) + " are reserved: pass such text as a parameter");
}

/// Returns null for an action that is allowed.
const char* objection_to(int action) {
    switch (action) {
        case SQLITE_SELECT:
        case SQLITE_READ:
        case SQLITE_RECURSIVE:
        case SQLITE_FUNCTION:
        case SQLITE_INSERT:
        case SQLITE_UPDATE:
        case SQLITE_DELETE:
        case SQLITE_CREATE_TABLE:
        case SQLITE_CREATE_INDEX:
        case SQLITE_CREATE_VIEW:
        case SQLITE_CREATE_TRIGGER:
        case SQLITE_DROP_TABLE:
        case SQLITE_DROP_INDEX:
        case SQLITE_DROP_VIEW:
        case SQLITE_DROP_TRIGGER:
        case SQLITE_ALTER_TABLE:
        case SQLITE_REINDEX: return nullptr;
        case SQLITE_TRANSACTION:
        case SQLITE_SAVEPOINT: return "transaction control is not allowed: each command is one transaction";
        case SQLITE_ATTACH:
        case SQLITE_DETACH: return "other databases are not allowed";
        case SQLITE_PRAGMA: return "PRAGMA is not allowed";
        case SQLITE_ANALYZE: return "ANALYZE is not allowed";
        case SQLITE_CREATE_VTABLE: return "virtual tables are not allowed";
        default: return "this kind of statement is not allowed";
    }
}

std::size_t bytes_of(const value& v) {
    if (const auto* text = std::get_if<std::string>(&v)) return text->size();
    if (const auto* bytes = std::get_if<blob>(&v)) return bytes->size();
    return 0;
}

bool violates_deferred_keys(const database& db) {
    int violated = 0, unused = 0;
    db.check(sqlite3_db_status(db.handle(), SQLITE_DBSTATUS_DEFERRED_FKS, &violated, &unused, 0));
    return violated != 0;
}

/// An index may use these words already. A column of that name would change its meaning, and damage it on all nodes.
void refuse_shadowing_columns(const database& db, const std::string& table) {
    std::string quoted = "\"";
    for (const char c : table) quoted.append(c == '"' ? 2 : 1, c);
    const bool was_renamed = sqlite3_table_column_metadata(db.handle(), "main", table.c_str(), nullptr, nullptr,
                                                           nullptr, nullptr, nullptr, nullptr) != SQLITE_OK;
    if (was_renamed) return;
    const cursor all(db, "SELECT * FROM " + quoted + '"', {});
    for (int column = 0; column < all.columns(); ++column)
        for (const std::string word : {"rowid", "oid", "_rowid_", "true", "false"})
            if (sqlite3_stricmp(all.name(column).c_str(), word.c_str()) == 0)
                throw refusal("an altered table must have no column named " + word);
}

sandbox& self(void* context) { return *static_cast<sandbox*>(context); }

}  // namespace

sandbox::sandbox(const database& db) : db_(db) {
    sqlite3* const handle = db.handle();
    keep_only_deterministic_functions(db);
    const char* kept_modules[] = {"json_each", "json_tree", nullptr};
    db.check(sqlite3_drop_modules(handle, kept_modules));
    db.check(sqlite3_db_config(handle, SQLITE_DBCONFIG_DEFENSIVE, 1, nullptr));
    // A "string" in an index would become a column that is added later, and the index would count as damaged.
    db.check(sqlite3_db_config(handle, SQLITE_DBCONFIG_DQS_DDL, 0, nullptr));
    db.check(sqlite3_db_config(handle, SQLITE_DBCONFIG_DQS_DML, 0, nullptr));
    sqlite3_limit(handle, SQLITE_LIMIT_COLUMN, limits::columns_max);
    sqlite3_limit(handle, SQLITE_LIMIT_LIKE_PATTERN_LENGTH, limits::pattern_bytes_max);

    const auto on_action = [](void* s, int action, const char* first, const char* second, const char* schema,
                              const char*) {
        return self(s).authorize(action, action == SQLITE_ALTER_TABLE || action == SQLITE_FUNCTION ? second : first,
                                 schema);
    };
    const auto on_steps = [](void* s) { return self(s).take_steps() ? 0 : 1; };
    const auto on_row = [](void* s, int, const char*, const char*, sqlite3_int64 id) { self(s).note_rowid(id); };
    db.check(sqlite3_set_authorizer(handle, on_action, this));
    sqlite3_progress_handler(handle, steps_between_checks, on_steps, this);
    sqlite3_update_hook(handle, on_row, this);
}

outcome sandbox::run(std::span<const statement> statements, purpose of) {
    call_ = call{of, of == purpose::query ? limits::query_bytes_max : limits::answer_bytes_max};
    const int usual_bytes_max = sqlite3_limit(db_.handle(), SQLITE_LIMIT_LENGTH, limits::row_bytes_max);
    BOOST_SCOPE_EXIT_ALL(&) {
        sqlite3_limit(db_.handle(), SQLITE_LIMIT_LENGTH, usual_bytes_max);
        call_.reset();
    };
    sqlite3_set_last_insert_rowid(db_.handle(), 0);  // as on a node that has just started

    std::vector<result> results;
    try {
        for (const statement& s : statements) results.push_back(run_one(s));
    } catch (const refusal& refused) {
        const std::string where = statements.size() > 1 ? "statement " + std::to_string(results.size() + 1) + ": " : "";
        return {.error = where + (call_->verdict != nullptr ? call_->verdict : refused.what())};
    }
    // SQLite would find this only at the commit, after the command has been answered.
    if (violates_deferred_keys(db_)) return {.error = "FOREIGN KEY constraint failed"};
    return {std::move(results)};
}

result sandbox::run_one(const statement& s) {
    const bool is_command = call_->of == purpose::command;
    refuse_name(s.text, "lockstep_bookmark");
    refuse_name(s.text, "pragma_");
    if (is_command) refuse_name(s.text, "sqlite_");  // sqlite_schema has page numbers, which differ between the nodes

    call_->counts_steps = false;
    call_->has_newer_functions = !is_command || s.has_newer_functions;
    call_->altered_table.reset();
    cursor rows(db_, s.text, s.parameters);
    if (is_command && sqlite3_stmt_isexplain(rows.handle()) != 0) throw refusal("EXPLAIN is allowed only in a query");
    if (!is_command && sqlite3_stmt_readonly(rows.handle()) == 0) throw refusal("a query must not write");

    call_->counts_steps = true;
    const std::int64_t changes_before = sqlite3_total_changes64(db_.handle());
    result done = collect(rows);
    if (call_->verdict != nullptr) throw refusal(call_->verdict);
    if (call_->altered_table) refuse_shadowing_columns(db_, *call_->altered_table);
    done.changes = sqlite3_total_changes64(db_.handle()) - changes_before;
    done.last_insert_id = sqlite3_last_insert_rowid(db_.handle());
    return done;
}

result sandbox::collect(cursor& rows) {
    result all;
    spend_bytes(0);
    for (int column = 0; column < rows.columns(); ++column) {
        all.columns.push_back(rows.name(column));
        spend_bytes(all.columns.back().size());
    }
    while (rows.next()) {
        row& values = all.rows.emplace_back();
        for (int column = 0; column < rows.columns(); ++column) {
            values.push_back(rows.at(column));
            spend_bytes(bytes_of(values.back()));
        }
    }
    return all;
}

void sandbox::spend_bytes(std::size_t bytes) {
    const std::size_t cost = bytes + limits::overhead_bytes;
    if (cost > call_->bytes_left) throw refusal("the results are too large: ask for fewer rows at a time");
    call_->bytes_left -= cost;
}

/// The first verdict stays. What follows it, such as a random rowid, may differ between the nodes.
void sandbox::forbid(const char* why) {
    if (call_->verdict == nullptr) call_->verdict = why;
}

int sandbox::authorize(int action, const char* object, const char* schema) {
    if (!call_) return SQLITE_OK;
    if (action == SQLITE_ALTER_TABLE) call_->altered_table = object;
    // ALTER TABLE checks the constraints of a new column with this pragma.
    if (action == SQLITE_PRAGMA && call_->altered_table && sqlite3_stricmp(object, "quick_check") == 0)
        return SQLITE_OK;
    if (action == SQLITE_FUNCTION && !call_->has_newer_functions && is_newer_function(object)) {
        forbid("the functions of SQLite after 3.40 need this version of the program on all nodes");
        return SQLITE_DENY;
    }
    // Each temporary object begins as a row of that schema's catalogue.
    const bool is_temporary = action == SQLITE_INSERT && sqlite3_stricmp(schema, "temp") == 0;
    const char* const why = is_temporary ? "temporary objects are not allowed" : objection_to(action);
    if (why == nullptr) return SQLITE_OK;
    forbid(why);
    return SQLITE_DENY;
}

/// A limit in seconds would end a statement only on the slower nodes.
bool sandbox::take_steps() {
    if (!call_ || !call_->counts_steps) return true;
    call_->steps_left -= steps_between_checks;
    if (call_->steps_left < 0) forbid("too many steps: split the work, or add an index");
    return call_->verdict == nullptr;
}

void sandbox::note_rowid(std::int64_t rowid) {
    if (call_ && rowid == std::numeric_limits<std::int64_t>::max())
        forbid("the largest rowid is not allowed: SQLite would choose the next one at random");
}

}  // namespace sql
