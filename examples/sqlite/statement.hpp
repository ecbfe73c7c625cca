// Statements and their results, as the nodes send them to each other.
#pragma once

#include <cereal/types/optional.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/variant.hpp>
#include <cereal/types/vector.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace sql {

using null = std::monostate;
using blob = std::vector<std::uint8_t>;
using value = std::variant<null, std::int64_t, double, std::string, blob>;
using row = std::vector<value>;

struct statement {
    std::string text;
    row parameters{};
    /// Whether a command may call the functions that version 1 of the store refuses. Old commands stay refused.
    bool has_newer_functions = false;

    void serialize(auto& ar) {
        ar(text, parameters);
        if constexpr (requires { ar.version(); })  // the archive of redo_file has none
            if (ar.version() < 2) return;
        ar(has_newer_functions);
    }
};

struct result {
    std::vector<std::string> columns;
    std::vector<row> rows;
    std::int64_t changes = 0;         ///< rows that were inserted, updated or deleted, also by triggers
    std::int64_t last_insert_id = 0;  ///< the last rowid that this command has inserted so far; otherwise 0
    void serialize(auto& ar) { ar(columns, rows, changes, last_insert_id); }
    bool operator==(const result&) const = default;
};

/// Either a result for each statement, or an error. After an error, no statement has had an effect.
struct outcome {
    std::vector<result> results{};
    std::optional<std::string> error{};
    void serialize(auto& ar) { ar(results, error); }
    bool operator==(const outcome&) const = default;
};

}  // namespace sql
