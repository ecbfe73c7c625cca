#pragma once

#include <sim/commands/history/history_file.hpp>

#include <lockstep/base/parse_number.hpp>

#include <algorithm>
#include <map>
#include <optional>

namespace lockstep::sim {
namespace detail {

/// Calls f(number, line) for each non-empty line. Stops at the first error from f and returns it with the line number.
template <class F>
std::string for_each_line(std::string_view text, F f) {
    for (std::int64_t number = 1; !text.empty(); ++number) {
        const auto end = std::min(text.find('\n'), text.size());
        std::string_view line = text.substr(0, end);
        text.remove_prefix(std::min(end + 1, text.size()));
        if (line.ends_with('\r')) line.remove_suffix(1);
        if (line.empty()) continue;
        if (const std::string wrong = f(number, line); !wrong.empty())
            return "line " + std::to_string(number) + ": " + wrong;
    }
    return {};
}

inline constexpr std::string_view blanks = " \t";

/// Removes the next word and the blanks after it from `text`, and returns the word.
inline std::string_view take_word(std::string_view& text) {
    const std::string_view word = text.substr(0, std::min(text.find_first_of(blanks), text.size()));
    text.remove_prefix(std::min(text.find_first_not_of(blanks, word.size()), text.size()));
    return word;
}

/// Collapses each run of blanks outside quotes into one space.
inline std::string with_single_spaces(std::string_view text) {
    std::string out;
    bool quoted = false;
    for (std::size_t at = 0; at < text.size(); ++at) {
        const char c = text[at];
        if (c == '"' && (at == 0 || text[at - 1] != '\\')) quoted = !quoted;
        const bool is_blank = !quoted && blanks.contains(c);
        if (!is_blank) out += c;
        else if (!out.ends_with(' ')) out += ' ';
    }
    return out;
}

/// Tracks each client's pending operation.
template <class History>
class open_calls {
public:
    using operation = typename History::value_type;

    explicit open_calls(History& history) : history_(history) {}

    std::string call(std::uint64_t client, std::int64_t at, decltype(operation::input) input) {
        if (!open_.emplace(client, history_.size()).second)
            return "client " + std::to_string(client) + " invokes an operation while another is pending";
        history_.push_back({client, at, std::nullopt, std::move(input), {}});
        return {};
    }
    /// Ends and returns the client's pending operation, or returns nullptr if it has none.
    operation* end(std::uint64_t client) {
        const auto found = open_.extract(client);
        return found.empty() ? nullptr : &history_[found.mapped()];
    }
    /// Marks an operation that certainly had no effect. finish() removes it from the history.
    void drop(const operation* op) { dropped_.push_back(static_cast<std::size_t>(op - history_.data())); }
    void finish() {
        std::sort(dropped_.begin(), dropped_.end());  // operations need not end in call order
        for (auto at = dropped_.rbegin(); at != dropped_.rend(); ++at)
            history_.erase(history_.begin() + static_cast<std::ptrdiff_t>(*at));
    }

private:
    History& history_;
    std::map<std::uint64_t, std::size_t> open_;
    std::vector<std::size_t> dropped_;
};

/// Parses lines such as "INFO jepsen.util - 3 :invoke :cas [1 2]". Tabs or spaces separate the fields.
class jepsen_parser {
public:
    static constexpr std::string_view mark = "jepsen.util";

    std::string line(std::int64_t at, std::string_view text) {
        const auto from = text.find(mark);
        if (text.starts_with("{:process ")) return "the file mixes two history formats";
        if (from == text.npos) return {};  // unrelated log output
        text.remove_prefix(from);
        take_word(text);
        if (take_word(text) != "-") return {};
        const std::string_view who = take_word(text), what = take_word(text), action = take_word(text), value = text;
        std::uint64_t client = 0;
        if (!parse_into(who, client)) return {};
        if (what == ":invoke") return call(client, at, action, value);
        auto* const op = calls_.end(client);
        if (!op) return "client " + std::to_string(client) + " completes an operation that it did not invoke";
        if (what != ":ok" && what != ":info" && what != ":fail")
            return "\"" + std::string(what) + "\" is not :invoke, :ok, :fail or :info";
        if (action != name_of(op->input.what)) return another(client);
        if (what == ":info") return {};
        if (what == ":ok") return returned(*op, at, value);
        // A failed compare-and-set still observed the register. Any other failed operation had no effect.
        if (op->input.what != kind::compare_and_set || value == ":timed-out") return calls_.drop(op), std::string{};
        op->returned = at;
        op->output.done = false;
        return {};
    }
    /// Whether a line is certainly complete. A line that ends with a number is not, since digits may be missing.
    static bool is_whole(std::string_view line) {
        return line.contains(mark) && (line.ends_with(']') || line.ends_with("nil") || line.ends_with(":timed-out"));
    }
    register_history take() {
        calls_.finish();
        return std::move(history_);
    }

private:
    using kind = testing::register_model::action;

    static std::string_view name_of(kind what) {
        return what == kind::read ? ":read" : what == kind::write ? ":write" : ":cas";
    }
    static std::string another(std::uint64_t client) {
        return "client " + std::to_string(client) + " completes a different operation than it invoked";
    }

    std::string call(std::uint64_t client, std::int64_t at, std::string_view action, std::string_view value) {
        testing::register_model::input in;
        if (std::string wrong = read_input(action, value, in); !wrong.empty()) return wrong;
        return calls_.call(client, at, in);
    }

    static std::string read_input(std::string_view action, std::string_view value, testing::register_model::input& in) {
        if (action == ":read") {
            in.what = kind::read;
        } else if (action == ":write") {
            in.what = kind::write;
            if (!parse_into(value, in.value)) return "\"" + std::string(value) + "\" is not a number";
        } else if (action == ":cas") {
            in.what = kind::compare_and_set;
            const bool is_pair = value.size() > 2 && value.starts_with('[') && value.ends_with(']');
            std::string_view second = is_pair ? value.substr(1, value.size() - 2) : std::string_view{};
            const std::string_view first = take_word(second);
            if (!parse_into(first, in.expected) || !parse_into(second, in.value))
                return "\"" + std::string(value) + "\" is not a pair of numbers";
        } else {
            return "\"" + std::string(action) + "\" is not a register operation";
        }
        return {};
    }

    std::string returned(register_history::value_type& op, std::int64_t at, std::string_view value) {
        op.returned = at;
        if (op.input.what != kind::read) {
            testing::register_model::input done;
            if (std::string wrong = read_input(name_of(op.input.what), value, done); !wrong.empty()) return wrong;
            return done.value == op.input.value && done.expected == op.input.expected ? std::string{}
                                                                                      : another(op.client);
        }
        if (value != "nil" && !parse_into(value, op.output.value.emplace()))
            return "\"" + std::string(value) + "\" is not a number";
        return {};
    }

    register_history history_;
    open_calls<register_history> calls_{history_};
};

/// {:process 3, :type :invoke, :f :append, :key "7", :value "x 3 0 y"}
class text_map_parser {
public:
    std::string line(std::int64_t at, std::string_view written) {
        const std::string text = with_single_spaces(written);
        const auto who = field(text, ":process ", false), what = field(text, ":type ", false),
                   action = field(text, ":f ", false);
        const auto key = field(text, ":key ", true), value = field(text, ":value ", true);
        std::uint64_t client = 0;
        if (!who || !what || !action || !key || !parse_into(*who, client)) return "not a valid operation";
        if (*what == ":invoke") {
            using kind = testing::text_map_model::action;
            testing::text_map_model::input in{kind::get, std::string(*key), std::string(value.value_or(""))};
            if (*action == ":put") in.what = kind::put;
            else if (*action == ":append") in.what = kind::append;
            else if (*action != ":get") return "\"" + std::string(*action) + "\" is not :get, :put or :append";
            return calls_.call(client, at, std::move(in));
        }
        auto* const op = calls_.end(client);
        if (!op) return "client " + std::to_string(client) + " completes an operation that it did not invoke";
        if (*what == ":info") return {};
        if (*what == ":fail") return calls_.drop(op), std::string{};
        if (*what != ":ok") return "\"" + std::string(*what) + "\" is not :invoke, :ok, :fail or :info";
        if (*action != name_of(op->input.what) || *key != op->input.key)
            return "client " + std::to_string(client) + " completes a different operation than it invoked";
        if (!value && op->input.what == testing::text_map_model::action::get && !is_nil(text))
            return "a get returns without a value";
        op->returned = at;
        op->output.value = std::string(value.value_or(""));
        return {};
    }
    static bool is_whole(std::string_view line) { return line.ends_with('}'); }
    text_map_history take() {
        calls_.finish();
        return std::move(history_);
    }

private:
    static std::string_view name_of(testing::text_map_model::action what) {
        using kind = testing::text_map_model::action;
        return what == kind::get ? ":get" : what == kind::put ? ":put" : ":append";
    }
    static bool is_nil(std::string_view text) { return text.contains(":value nil"); }

    /// Returns a field's value, without its quotes but with escapes intact. Returns nullopt if it is
    /// missing, truncated or nil.
    static std::optional<std::string_view> field(std::string_view text, std::string_view name, bool quoted) {
        const auto at = text.find(name);
        if (at == text.npos) return std::nullopt;
        text.remove_prefix(at + name.size());
        if (quoted != text.starts_with('"')) return std::nullopt;
        if (quoted) text.remove_prefix(1);
        auto end = quoted ? text.find('"') : text.find_first_of(",}");
        while (quoted && end != text.npos && end != 0 && text[end - 1] == '\\') end = text.find('"', end + 1);
        return end == text.npos ? std::nullopt : std::optional(text.substr(0, end));
    }

    text_map_history history_;
    open_calls<text_map_history> calls_{history_};
};

template <class Parser>
parsed_history parse_as(std::string_view text) {
    Parser parser;
    parsed_history out;
    out.wrong =
        for_each_line(text, [&](std::int64_t number, std::string_view line) { return parser.line(number, line); });
    const std::string_view last = text.substr(text.find_last_of('\n') + 1);
    if (out.wrong.empty() && !last.empty() && !Parser::is_whole(last))
        out.wrong = "no final newline: the file may be truncated. If it is complete, add a newline";
    if (out.wrong.empty()) out.what = parser.take();
    return out;
}

inline std::string text_of(const register_history::value_type& op) {
    using kind = testing::register_model::action;
    const auto& in = op.input;
    const std::string value = std::to_string(in.value);
    if (in.what == kind::write) return "write " + value;
    if (in.what == kind::compare_and_set)
        return "compare and set " + std::to_string(in.expected) + " to " + value +
               (!op.returned     ? ""
                : op.output.done ? ": done"
                                 : ": not done");
    return std::string("read") + (!op.returned      ? ""
                                  : op.output.value ? " " + std::to_string(*op.output.value)
                                                    : " nothing");
}
inline std::string text_of(const text_map_history::value_type& op) {
    using kind = testing::text_map_model::action;
    const std::string key = "\"" + op.input.key + "\"";
    if (op.input.what == kind::get) return "get " + key + (op.returned ? ": \"" + op.output.value + "\"" : "");
    return (op.input.what == kind::put ? "put " : "append to ") + key + " \"" + op.input.value + "\"";
}

}  // namespace detail

LOCKSTEP_DECL parsed_history parse_history(std::string_view text) {
    if (text.contains(detail::jepsen_parser::mark)) return detail::parse_as<detail::jepsen_parser>(text);
    if (text.contains("{:process")) return detail::parse_as<detail::text_map_parser>(text);
    parsed_history out;
    out.wrong = "neither a Jepsen log nor a list of operations";
    return out;
}

LOCKSTEP_DECL testing::check_result check(const parsed_history& history, const testing::check_limits& limits) {
    if (const auto* of_register = std::get_if<register_history>(&history.what))
        return testing::check_linearizability<testing::register_model>(*of_register, limits);
    return testing::check_linearizability<testing::text_map_model>(std::get<text_map_history>(history.what), limits);
}

LOCKSTEP_DECL std::size_t size(const parsed_history& history) {
    return std::visit([](const auto& h) { return h.size(); }, history.what);
}

LOCKSTEP_DECL std::string describe(const parsed_history& history, std::size_t operation) {
    return std::visit(
        [&](const auto& h) {
            const auto& op = h.at(operation);
            return "client " + std::to_string(op.client) + ", lines " + std::to_string(op.called) + " to " +
                   (op.returned ? std::to_string(*op.returned) : "?") + ": " + detail::text_of(op);
        },
        history.what);
}

}  // namespace lockstep::sim
