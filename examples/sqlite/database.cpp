#include "database.hpp"

#include <cerrno>
#include <new>
#include <system_error>

namespace sql {
namespace {

/// An unknown code counts as a fault: a node that stops does less harm than one that differs.
bool is_same_on_all_nodes(int code) {
    switch (code) {
        case SQLITE_AUTH:
        case SQLITE_CONSTRAINT:
        case SQLITE_ERROR:
        case SQLITE_INTERRUPT:
        case SQLITE_MISMATCH:
        case SQLITE_SCHEMA:
        case SQLITE_TOOBIG: return true;
        default: return false;
    }
}

/// SQLite returns null for a string if it lacks memory.
template <class T>
const T* allocated(const T* bytes) {
    if (bytes == nullptr) throw std::bad_alloc();
    return bytes;
}

}  // namespace

database::database(const std::filesystem::path& file) : file_(file) {
    sqlite3* opened = nullptr;
    const int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
    const int code = sqlite3_open_v2(file.c_str(), &opened, flags, nullptr);
    handle_.reset(opened);
    check(code);
}

std::vector<row> database::run(std::string_view text, const row& parameters) const {
    std::vector<row> rows;
    for (cursor c(*this, text, parameters); c.next();) {
        row& values = rows.emplace_back();
        for (int column = 0; column < c.columns(); ++column) values.push_back(c.at(column));
    }
    return rows;
}

void database::check(int code) const {
    if (code == SQLITE_OK || code == SQLITE_ROW || code == SQLITE_DONE) return;
    if (is_same_on_all_nodes(code)) throw refusal(sqlite3_errmsg(handle()));
    std::string what = file_.string() + ": " + sqlite3_errstr(code);
    if (code == SQLITE_CORRUPT || code == SQLITE_NOTADB) throw damage(what);
    const int cause = code == SQLITE_IOERR || code == SQLITE_CANTOPEN ? sqlite3_system_errno(handle()) : 0;
    if (cause != 0) what += " (" + std::generic_category().message(cause) + ')';
    throw fault(what);
}

void database::sync(int which_file) const {
    sqlite3_file* open_file = nullptr;
    check(sqlite3_file_control(handle(), "main", which_file, static_cast<void*>(&open_file)));
    check(open_file->pMethods->xSync(open_file, SQLITE_SYNC_FULL));
}

cursor::cursor(const database& db, std::string_view text, const row& parameters)
    : db_(db), handle_(take_statement(text)) {
    if (!handle_ || has_statement(text)) throw refusal("expected exactly one SQL statement");
    const int wanted = sqlite3_bind_parameter_count(handle());
    if (wanted != std::ssize(parameters))
        throw refusal("expected " + std::to_string(wanted) + " parameters, got " + std::to_string(parameters.size()));
    for (int position = 0; const value& parameter : parameters) bind(++position, parameter);
}

bool cursor::next() {
    errno = 0;
    const int code = sqlite3_step(handle());
    // SQLite has one code for a full disk and for a used-up counter. Only the disk makes a system call fail.
    if (code == SQLITE_FULL && errno == 0) throw refusal("AUTOINCREMENT has no rowid left");
    db_.check(code);
    return code == SQLITE_ROW;
}

std::string cursor::name(int column) const { return allocated(sqlite3_column_name(handle(), column)); }

value cursor::at(int column) const {
    const int type = sqlite3_column_type(handle(), column);
    if (type == SQLITE_NULL) return null();
    if (type == SQLITE_INTEGER) return std::int64_t{sqlite3_column_int64(handle(), column)};
    if (type == SQLITE_FLOAT) return sqlite3_column_double(handle(), column);
    const auto size = static_cast<std::size_t>(sqlite3_column_bytes(handle(), column));
    const auto* bytes = static_cast<const char*>(size > 0 ? allocated(sqlite3_column_blob(handle(), column)) : "");
    if (type == SQLITE_BLOB) return blob(bytes, bytes + size);
    return std::string(bytes, size);
}

/// Compiles the first statement of `text`, and removes it from there. Returns null if there is none.
cursor::owner cursor::take_statement(std::string_view& text) const {
    if (text.contains('\0')) throw refusal("SQL text must not contain a zero byte");
    sqlite3_stmt* compiled = nullptr;
    if (!text.empty()) {
        const char* rest = nullptr;
        db_.check(sqlite3_prepare_v2(db_.handle(), text.data(), static_cast<int>(text.size()), &compiled, &rest));
        text.remove_prefix(static_cast<std::size_t>(rest - text.data()));
    }
    return {compiled, sqlite3_finalize};
}

bool cursor::has_statement(std::string_view text) const try {
    return take_statement(text) != nullptr;
} catch (const refusal&) {
    return true;
}

void cursor::bind(int position, const value& parameter) {
    struct binder {
        sqlite3_stmt* to;
        int at;
        int operator()(null) const { return sqlite3_bind_null(to, at); }
        int operator()(std::int64_t number) const { return sqlite3_bind_int64(to, at, number); }
        int operator()(double number) const { return sqlite3_bind_double(to, at, number); }
        int operator()(const std::string& text) const {
            return sqlite3_bind_text64(to, at, text.data(), text.size(), SQLITE_STATIC, SQLITE_UTF8);
        }
        int operator()(const blob& bytes) const {
            if (bytes.empty()) return sqlite3_bind_zeroblob(to, at, 0);  // a null pointer would bind NULL
            return sqlite3_bind_blob64(to, at, bytes.data(), bytes.size(), SQLITE_STATIC);
        }
    };
    db_.check(std::visit(binder{handle(), position}, parameter));
}

}  // namespace sql
