// The example's store keeps the contract of a stored machine.
#include <tests/sqlite/scratch_store.hpp>

#include <atomic>
#include <fstream>

using namespace sqlite_test;

namespace {

void overwrite(const std::filesystem::path& file, std::streamoff offset, std::size_t bytes) {
    std::fstream damaged(file, std::ios::in | std::ios::out | std::ios::binary);
    REQUIRE(damaged.seekp(offset).write(std::string(bytes, 'x').data(), static_cast<std::streamsize>(bytes)));
}

/// Leaves a table whose pages are overwritten, in a store that opens.
void damage_a_table(scratch_store& s) {
    s.run("CREATE TABLE t (x)", fill("t", 100));
    s.commit("filled");
    s.store.reset();
    overwrite(s.directory.path / "data.db", 10 * 4096, 4 * 4096);
    s.reopen();
}

}  // namespace

TEST_CASE("commands and the bookmark survive together or not at all") {
    scratch_store s;
    CHECK(s.bookmark().empty());
    s.run("CREATE TABLE t (x)", "INSERT INTO t VALUES (1)");
    s.commit("first");
    s.run("INSERT INTO t VALUES (2)");
    CHECK(s.value_of("SELECT sum(x) FROM t") == "3");
    s.reopen();
    CHECK(s.bookmark() == "first");
    CHECK(s.value_of("SELECT sum(x) FROM t") == "1");
}

TEST_CASE("a bookmark may exceed the limit of a row") {
    scratch_store s;
    const std::string large(3 * std::size_t{sql::limits::row_bytes_max}, '\0');
    s.run("SELECT 1");
    s.commit(large);
    s.reopen();
    CHECK((s.bookmark() == large));
}

TEST_CASE("values of every type come back unchanged") {
    scratch_store s;
    const sql::row values{sql::null(),   std::int64_t{INT64_MIN},        0.1,        std::string("a\0'b", 4),
                          std::string(), sql::blob{0, 255, 's', 'q', 0}, sql::blob()};
    const sql::outcome done = s.store->apply(
        {{"CREATE TABLE t (a, b, c, d, e, f, g)"}, {"INSERT INTO t VALUES (?, ?, ?, ?, ?, ?, ?) RETURNING *", values}});
    REQUIRE(done.results.size() == 2);
    CHECK((done.results[1] == sql::result{{"a", "b", "c", "d", "e", "f", "g"}, {values}, 1, 1}));
}

TEST_CASE("a failed command has no effect, and keeps the earlier commands of the transaction") {
    scratch_store s;
    s.run("CREATE TABLE t (x UNIQUE)", "CREATE TABLE parent (id INTEGER PRIMARY KEY AUTOINCREMENT, name UNIQUE)",
          "CREATE TABLE child (id REFERENCES parent DEFERRABLE INITIALLY DEFERRED)",
          "CREATE TABLE strict (x UNIQUE ON CONFLICT ROLLBACK)", "INSERT INTO parent VALUES (1, 'taken')",
          "CREATE TRIGGER no BEFORE DELETE ON t BEGIN SELECT RAISE(ROLLBACK, 'raised'); END");
    s.run("INSERT INTO t VALUES (1)");
    s.commit("schema");
    const std::pair<const char*, const char*> failures[] = {
        {"INSERT OR FAIL INTO t VALUES (50), (1)", "statement 3: UNIQUE"},
        {"INSERT OR ROLLBACK INTO t VALUES (1)", "UNIQUE"},
        {"INSERT INTO strict VALUES (1), (1)", "UNIQUE"},
        {"DELETE FROM t", "raised"},
        {"INSERT INTO child VALUES (7)", "FOREIGN KEY"},
        {"SELECT nothing_here", "no such column"},
        {"INSERT OR IGNORE INTO parent VALUES (9223372036854775807, 'taken'), (NULL, 'new')", "AUTOINCREMENT"},
        {"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) INSERT INTO t SELECT count(*) FROM n", "steps"},
    };
    int rows = 1;
    for (const auto& [text, error] : failures) {
        CAPTURE(text);
        s.run("INSERT INTO t VALUES (" + std::to_string(++rows) + ")");
        CHECK_THAT(s.error_of("INSERT INTO t VALUES (99)", "CREATE TABLE extra (x)", text), says(error));
        CHECK(s.value_of("SELECT count(*) || ' ' || max(x) FROM t") ==
              std::to_string(rows) + ' ' + std::to_string(rows));
        CHECK(s.value_of("SELECT 1 FROM extra") == "no such table: extra");
    }
    s.commit("all");
    s.reopen();
    CHECK(s.value_of("SELECT count(*) FROM t") == std::to_string(rows));
}

TEST_CASE("a deferred foreign key may be violated within a command") {
    scratch_store s;
    s.run("CREATE TABLE parent (id INTEGER PRIMARY KEY)",
          "CREATE TABLE child (id REFERENCES parent DEFERRABLE INITIALLY DEFERRED)");
    s.run("INSERT INTO child VALUES (7)", "INSERT INTO parent VALUES (7)");
    CHECK_NOTHROW(s.commit("both"));
}

TEST_CASE("a restart between two commands changes no answer") {
    const std::vector<sql::store::command> commands{
        {{"CREATE TABLE t (id INTEGER PRIMARY KEY, x)"}, {"INSERT INTO t (x) VALUES (1), (2), (3)"}},
        {{"SELECT last_insert_rowid()"}},
        {{"CREATE INDEX by_x ON t (x)"}, {"SELECT missing"}},
        {{"SELECT missing"}},
        {{"ALTER TABLE t ADD COLUMN y DEFAULT 1 CHECK (y > 0)"}},
        {{"INSERT INTO t (x) VALUES (4)"}, {"UPDATE t SET y = last_insert_rowid() RETURNING *"}},
        {{"ALTER TABLE t RENAME TO u"}, {"SELECT * FROM u"}},
        {{"DROP TABLE u"}},
    };
    scratch_store steady, restarted;
    for (const sql::store::command& c : commands) {
        CAPTURE(c.front().text);
        const sql::outcome expected = steady.store->apply(c);
        CHECK(expected.error.has_value() == (c.back().text == "SELECT missing"));
        CHECK((restarted.store->apply(c) == expected));
        restarted.commit("each");
        restarted.reopen();
    }
}

TEST_CASE("a checkpoint holds the commit before it, although commands go on") {
    scratch_store s, copy;
    copy.store.reset();
    std::filesystem::remove(copy.directory.path / "data.db");
    s.run("CREATE TABLE t (x)", fill("t", 20'000));
    s.commit("before");
    const auto finish = s.store->checkpoint(copy.directory.path);
    s.run("DELETE FROM t WHERE rowid > 10", fill("t", 5'000));
    s.commit("after");
    finish(std::atomic(false));
    copy.reopen();
    CHECK(copy.bookmark() == "before");
    CHECK(copy.value_of("SELECT count(DISTINCT x) FROM t") == "20000");
}

TEST_CASE("a stopped checkpoint copies nothing more") {
    scratch_store s;
    const scratch_directory to;
    s.run("CREATE TABLE t (x)", fill("t", 100));
    s.commit("filled");
    s.store->checkpoint(to.path)(std::atomic(true));
    CHECK(std::filesystem::file_size(to.path / "data.db") == 0);
}

TEST_CASE("a database whose file was removed gives no checkpoint") {
    const scratch_store s;
    const scratch_directory to;
    std::filesystem::remove(s.directory.path / "data.db");
    CHECK_THROWS_WITH(s.store->checkpoint(to.path), says("data.db was removed or replaced"));
}

TEST_CASE("damage is thrown, and is never an answer") {
    scratch_store s;
    damage_a_table(s);
    const auto names_the_file = says("data.db: database disk image is malformed");
    SECTION("by a command") { CHECK_THROWS_WITH(s.error_of("UPDATE t SET x = 1"), names_the_file); }
    SECTION("by a query, and by all that follows it") {
        CHECK_THROWS_WITH(s.value_of("SELECT max(x) FROM t"), names_the_file);
        CHECK_THROWS_WITH(s.store->apply({}), names_the_file);
        CHECK_THROWS_WITH(s.commit("later"), names_the_file);
    }
    SECTION("by a checkpoint, and by all that follows it") {
        const scratch_directory to;
        CHECK_THROWS_WITH(s.store->checkpoint(to.path)(std::atomic(false)), names_the_file);
        CHECK_THROWS_WITH(s.commit("later"), names_the_file);
    }
    SECTION("by the constructor") {
        s.store.reset();
        overwrite(s.directory.path / "data.db", 0, 100);
        CHECK_THROWS_WITH(s.reopen(), says("data.db: file is not a database"));
    }
}
