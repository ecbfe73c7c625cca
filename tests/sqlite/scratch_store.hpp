// The example's store in a temporary directory, and short ways to ask it.
#pragma once

#include <examples/sqlite/store.hpp>
#include <tests/catch.hpp>

#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string>

namespace sqlite_test {

struct scratch_directory {
    scratch_directory() {
        std::string name = (std::filesystem::temp_directory_path() / "lockstep-sqlite-XXXXXX").string();
        REQUIRE(::mkdtemp(name.data()) != nullptr);
        path = name;
    }
    scratch_directory(const scratch_directory&) = delete;
    ~scratch_directory() { std::filesystem::remove_all(path); }

    std::filesystem::path path;
};

struct scratch_store {
    /// Drops the open transaction, as a crash does.
    void reopen() { store.emplace(directory.path); }
    void commit(std::string_view bookmark) { store->commit(lockstep::shared_bytes::copy_of(bookmark), true); }
    std::string bookmark() const { return std::string(lockstep::as_text(store->bookmark().view())); }

    /// Applies the statements as one command. Returns its error, or "".
    template <class... Text>
    std::string error_of(const Text&... texts) {
        return store->apply({sql::statement{texts}...}).error.value_or("");
    }
    template <class... Text>
    void run(const Text&... texts) {
        REQUIRE(error_of(texts...).empty());
    }
    std::string error_of_query(const std::string& text) const { return store->query({text}).error.value_or(""); }
    /// The value of an expression or a subquery, as text.
    std::string value_of(const std::string& expression) const {
        const sql::outcome found = store->query({"SELECT coalesce(CAST((" + expression + ") AS TEXT), 'NULL')"});
        return found.error ? *found.error : std::get<std::string>(found.results.at(0).rows.at(0).at(0));
    }

    scratch_directory directory;
    std::optional<sql::store> store{std::in_place, directory.path};
};

/// Matches a text that contains `part`.
inline auto says(const std::string& part) {
    return Catch::Matchers::Predicate<std::string>(
        [part](const std::string& text) { return text.find(part) != std::string::npos; }, "contains " + part);
}

/// A statement that inserts `count` rows of 1,000 bytes into `table`, which has one column.
inline std::string fill(const std::string& table, int count) {
    return "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < " + std::to_string(count) +
           ") INSERT INTO " + table + " SELECT printf('%1000d', i) FROM n";
}

}  // namespace sqlite_test
