#include "functions.hpp"

#include <algorithm>
#include <memory>
#include <span>

namespace sql {
namespace {

// sin(), exp() and their kind are missing because their last digit depends on the C library and the processor.
// last_insert_rowid() is safe because each command starts with 0.
constexpr std::string_view deterministic_functions =
    " abs char coalesce format glob hex ifnull iif instr last_insert_rowid length like likelihood likely lower ltrim"
    " max min nullif printf quote replace round rtrim sign soundex substr substring trim typeof unicode unlikely upper"
    " zeroblob ceil ceiling degrees floor mod pi radians sqrt trunc avg count group_concat sum total"
    " cume_dist dense_rank first_value lag last_value lead nth_value ntile percent_rank rank row_number"
    " -> ->> json json_array json_array_length json_extract json_group_array json_group_object json_insert json_object"
    " json_patch json_quote json_remove json_replace json_set json_type json_valid ";
constexpr std::string_view date_functions = " date datetime julianday strftime time timediff unixepoch ";
constexpr std::string_view newer_functions =
    " concat concat_ws if octet_length string_agg timediff unhex unistr unistr_quote"
    " json_array_insert json_error_position json_pretty jsonb jsonb_array jsonb_array_insert jsonb_extract"
    " jsonb_group_array jsonb_group_object jsonb_insert jsonb_object jsonb_patch jsonb_remove jsonb_replace jsonb_set ";

bool is_listed(std::string_view list, const std::string& name) { return list.contains(' ' + name + ' '); }

struct replaced_function {
    std::string name;
    std::shared_ptr<database> originals;  ///< a connection that still has SQLite's own function
};

const replaced_function& called(sqlite3_context* call) {
    return *static_cast<const replaced_function*>(sqlite3_user_data(call));
}

void refuse(sqlite3_context* call, int, sqlite3_value**) noexcept {
    const std::string why = called(call).name + "() may differ between the nodes: pass its value as a parameter";
    sqlite3_result_error(call, why.c_str(), -1);
}

bool names_clock_or_zone(sqlite3_value* argument) {
    const int type = sqlite3_value_type(argument);
    if (type != SQLITE_TEXT && type != SQLITE_BLOB) return false;
    const auto* text = reinterpret_cast<const char*>(sqlite3_value_text(argument));
    const auto words = {"now", "subsec", "subsecond", "localtime", "utc"};
    return std::ranges::any_of(words, [text](const char* word) { return sqlite3_stricmp(text, word) == 0; });
}

void call_original(sqlite3_context* call, std::span<sqlite3_value*> arguments) {
    std::string text = "SELECT " + called(call).name + "(?";
    for (std::size_t more = 1; more < arguments.size(); ++more) text += ",?";
    const database& originals = *called(call).originals;
    const row placeholders(arguments.size());
    cursor original(originals, text + ')', placeholders);
    for (int position = 0; const sqlite3_value* argument : arguments)
        originals.check(sqlite3_bind_value(original.handle(), ++position, argument));
    original.next();
    sqlite3_result_value(call, sqlite3_column_value(original.handle(), 0));
}

void call_without_clock(sqlite3_context* call, int count, sqlite3_value** values) noexcept try {
    const std::span arguments(values, static_cast<std::size_t>(count));
    const bool lacks_time = count < (called(call).name == "strftime" ? 2 : 1);  // which means 'now'
    if (lacks_time || std::ranges::any_of(arguments, names_clock_or_zone))
        throw refusal("the clock and the time zone differ between the nodes: pass the time as a parameter");
    call_original(call, arguments);
} catch (const refusal& refused) {
    sqlite3_result_error(call, refused.what(), -1);
} catch (...) {
    sqlite3_result_error_nomem(call);  // the only fault of a database in memory
}

}  // namespace

bool is_newer_function(const std::string& name) { return is_listed(newer_functions, name); }

void keep_only_deterministic_functions(const database& db) {
    const auto originals = std::make_shared<database>(":memory:");
    for (const row& function : db.run("SELECT DISTINCT name, max(narg, -1) FROM pragma_function_list")) {
        const auto& name = std::get<std::string>(function[0]);
        const bool is_date = is_listed(date_functions, name);
        if (is_listed(deterministic_functions, name) || (is_newer_function(name) && !is_date)) continue;
        const auto arguments = static_cast<int>(std::get<std::int64_t>(function[1]));
        const int flags = SQLITE_UTF8 | (is_date ? SQLITE_DETERMINISTIC : 0);
        db.check(sqlite3_create_function_v2(db.handle(), name.c_str(), arguments, flags,
                                            new replaced_function{name, originals},
                                            is_date ? call_without_clock : refuse, nullptr, nullptr,
                                            [](void* owned) { delete static_cast<replaced_function*>(owned); }));
    }
}

}  // namespace sql
