// The example's store refuses each statement that could differ between nodes, or reach outside the database.
#include <tests/sqlite/scratch_store.hpp>

using namespace sqlite_test;

TEST_CASE("functions that differ between nodes are refused") {
    scratch_store s;
    for (const std::string call :
         {"random()", "RANDOMBLOB(4)", "changes()", "total_changes()", "sin(1)", "pow(2, .5)", "CURRENT_TIME",
          "CURRENT_DATE", "CURRENT_TIMESTAMP", "load_extension('x')", "fts3_tokenizer('simple')", "fts5_source_id()"}) {
        CAPTURE(call);
        CHECK_THAT(s.error_of("SELECT " + call), says("may differ between the nodes"));
    }
    CHECK_THAT(s.error_of_query("SELECT sqlite_version()"), says("may differ between the nodes"));
}

TEST_CASE("date functions work, except with the clock or the time zone") {
    scratch_store s;
    CHECK(s.value_of("date('2024-02-28', '+2 days')") == "2024-03-01");
    CHECK(s.value_of("strftime('%Y %H', 90000, 'unixepoch')") == "1970 01");
    CHECK(s.value_of("unixepoch('1970-01-02')") == "86400");
    CHECK(s.value_of("date(NULL)") == "NULL");
    s.run("CREATE TABLE t (at)", "CREATE INDEX by_day ON t (date(at))", "INSERT INTO t VALUES ('2024-02-28 10:00')");
    for (const std::string call : {"date()", "time('NOW')", "datetime('n' || 'ow')", "julianday(x'6e6f77')",
                                   "unixepoch('now' || char(0) || '1')", "strftime('%s')", "strftime('%s', 'now')",
                                   "datetime(0, 'unixepoch', 'localtime')", "date('2024-01-01', 'utc')"}) {
        CAPTURE(call);
        CHECK_THAT(s.error_of("SELECT " + call), says("the clock and the time zone"));
    }
}

#if SQLITE_VERSION_NUMBER >= 3044000
TEST_CASE("newer functions work, except in the commands of version 1") {
    scratch_store s;
    CHECK(s.value_of("SELECT string_agg(concat('a', unhex('62')), ',')") == "ab");
    CHECK_THAT(s.value_of("timediff('now', '2024-01-01')"), says("the clock and the time zone"));
    CHECK_THAT(s.error_of("SELECT CONCAT(1, 2)"), says("on all nodes"));
    CHECK_FALSE(s.store->apply({{.text = "SELECT concat(1, 2)", .has_newer_functions = true}}).error);
}
#endif

TEST_CASE("the schema cannot hide a function that differs") {
    scratch_store s;
    s.run("CREATE TABLE stamped (x, at DEFAULT CURRENT_TIMESTAMP)", "CREATE TABLE dated (x, at DEFAULT (date('now')))",
          "CREATE TABLE checked (x CHECK (random() > 0))", "CREATE VIEW dice AS SELECT random()", "CREATE TABLE t (x)",
          "CREATE TRIGGER shuffle AFTER INSERT ON t BEGIN UPDATE t SET x = random(); END");
    for (const std::string table : {"stamped", "dated", "checked", "t"})
        CHECK_THAT(s.error_of("INSERT INTO " + table + " (x) VALUES (1)"), says("differ between the nodes"));
    CHECK_THAT(s.error_of("SELECT * FROM dice"), says("differ between the nodes"));
}

TEST_CASE("statements that leave the database or its transaction are refused") {
    scratch_store s;
    const std::string outside = (s.directory.path / "outside.db").string();
    s.run("CREATE TABLE t (x)", "INSERT INTO t VALUES (1)", "CREATE TABLE loot (id INTEGER PRIMARY KEY, bytes BLOB)");
    const std::pair<std::string, std::string> refused[] = {
        {"ATTACH '" + outside + "' AS other", "other databases"},
        {"VACUUM INTO '" + outside + "'", "cannot VACUUM"},
        {"VACUUM", "cannot VACUUM"},
        {"COMMIT", "transaction control"},
        {"ROLLBACK", "transaction control"},
        {"RELEASE command", "transaction control"},
        {"SAVEPOINT mine", "transaction control"},
        {"PRAGMA foreign_keys = OFF", "PRAGMA"},
        {"PRAGMA quick_check", "PRAGMA"},
        {"SELECT * FROM Pragma_Page_Count", "reserved"},
        {"ANALYZE", "ANALYZE"},
        {"CREATE TEMP TABLE scratch (x)", "temporary"},
        {"CREATE TABLE temp.scratch (x)", "temporary"},
        {"CREATE VIEW TEMP.scratch AS SELECT 1", "temporary"},
        {"CREATE TRIGGER temp.scratch AFTER INSERT ON t BEGIN SELECT 1; END", "temporary"},
        {"CREATE VIRTUAL TABLE words USING fts5(x)", "virtual tables"},
        {"SELECT * FROM dbstat", "no such table"},
        {"SELECT * FROM sqlite_stmt", "reserved"},
        {"SELECT rootpage FROM 'SQLITE_master'", "reserved"},
        {"UPDATE sqlite_sequence SET seq = 0", "reserved"},
        {"INSERT INTO loot SELECT * FROM lockstep_bookmark", "reserved"},
        {"DROP TABLE [lockstep_bookmark]", "reserved"},
        {"EXPLAIN SELECT * FROM t", "EXPLAIN"},
        {"INSERT INTO loot (id) VALUES (9223372036854775807), (NULL)", "largest rowid"},
        {"UPDATE t SET rowid = 9223372036854775807", "largest rowid"},
        {"SELECT 1; DELETE FROM t", "exactly one"},
        {" -- nothing", "exactly one"},
        {"", "exactly one"},
        {std::string("SELECT 1\0; DELETE FROM t", 24), "zero byte"},
        {"SELECT ?", "expected 1 parameters"},
    };
    for (const auto& [text, error] : refused) {
        CAPTURE(text);
        CHECK_THAT(s.error_of(text), says(error));
    }
    CHECK_FALSE(std::filesystem::exists(outside));
    CHECK(s.value_of("SELECT group_concat(rowid) FROM t") == "1");
}

TEST_CASE("a new column cannot change the meaning of an index") {
    scratch_store s;
    s.run("CREATE TABLE p (name)", "INSERT INTO p VALUES ('a')", "CREATE INDEX i ON p (name) WHERE rowid < 0 OR false");
    CHECK_THAT(s.error_of("CREATE INDEX j ON p (\"email\")"), says("no such column"));
    // SQLite 3.54 refuses the names of the rowid itself.
    for (const std::string change : {"ADD rowid DEFAULT -1", "ADD \"FALSE\" DEFAULT 1", "RENAME name TO _rowid_"})
        CHECK_THAT(s.error_of("ALTER TABLE p " + change), says("no column named") || says("rowid alias"));
    s.run("ALTER TABLE p ADD email DEFAULT true", "ALTER TABLE p RENAME TO \"a\"\"b\"", "ALTER TABLE \"a\"\"b\" ADD x",
          "DELETE FROM \"a\"\"b\" WHERE name = 'a'");
}

TEST_CASE("usual statements are allowed") {
    scratch_store s;
    s.run("CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE, n INTEGER) STRICT; -- a comment",
          "INSERT INTO t (name, n) SELECT value, key FROM json_each('[\"a\", \"b\"]')",
          "INSERT INTO t (name, n) VALUES ('a', 5) ON CONFLICT (name) DO UPDATE SET n = excluded.n",
          "CREATE VIEW ranked AS SELECT name, rank() OVER (ORDER BY n) AS place FROM t",
          "CREATE TABLE copy AS SELECT * FROM t", "CREATE INDEX by_name ON copy (lower(name))", "REINDEX",
          "ALTER TABLE copy RENAME COLUMN n TO m", "ALTER TABLE copy DROP COLUMN m", "DROP INDEX by_name");
    CHECK(s.value_of("SELECT name FROM ranked WHERE place = 1") == "b");
    CHECK(s.value_of("'{\"a\": [7]}' ->> '$.a[0]'") == "7");
    CHECK(s.value_of("SELECT type FROM sqlite_schema WHERE name = 'ranked'") == "view");
    CHECK(s.error_of_query("EXPLAIN QUERY PLAN SELECT * FROM t").empty());
    s.run("DROP VIEW ranked", "DROP TABLE t");
}

TEST_CASE("a query changes nothing") {
    scratch_store s;
    s.run("CREATE TABLE t (x)", "INSERT INTO t VALUES (1)");
    for (const std::string text :
         {"DELETE FROM t RETURNING x", "WITH n AS (SELECT 1) UPDATE t SET x = 2", "COMMIT", "DROP TABLE t", "VACUUM",
          "PRAGMA query_only = ON", "ATTACH '' AS other",
          "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT max(i) FROM n, t"}) {
        CAPTURE(text);
        CHECK_FALSE(s.error_of_query(text).empty());
    }
    s.run("INSERT INTO t VALUES (10)");
    s.commit("kept");
    CHECK(s.value_of("SELECT sum(x) FROM t") == "11");
}

TEST_CASE("rows and results have limits") {
    scratch_store s;
    s.run("CREATE TABLE t (x)", fill("t", 5'000));
    CHECK_THAT(s.error_of("INSERT INTO t VALUES (zeroblob(2000000))"), says("too big"));
    CHECK_THAT(s.error_of("DELETE FROM t WHERE rowid <= 20 RETURNING x"), says("results are too large"));
    CHECK_THAT(s.error_of_query("SELECT x FROM t"), says("results are too large"));
    CHECK(s.error_of_query("SELECT x FROM t LIMIT 4000").empty());
    CHECK(s.value_of("SELECT count(*) FROM t") == "5000");
}
