// lockstep-sqlite-simulate [SEEDS]: takes the store through crashes, power failures, partitions and new members.
#include "store.hpp"

#include <sim/check_machine.hpp>

#include <charconv>
#include <iostream>
#include <string>
#include <string_view>

namespace {

/// Moves money between few accounts. Some commands fail. None makes SQLite roll back the transaction: the reference
/// machine never commits, so it would repeat all its commands each time.
sql::store::command draw(lockstep::random_generator& random) {
    const auto below = [&random](std::uint64_t end) { return static_cast<std::int64_t>(random.below(end)); };
    const std::int64_t from = below(4), to = below(4), amount = below(80);
    sql::store::command c{
        {"CREATE TABLE IF NOT EXISTS accounts (id INTEGER PRIMARY KEY, balance CHECK (balance >= 0))"},
        {"CREATE TABLE IF NOT EXISTS transfers (amount)"},
        {"INSERT OR IGNORE INTO accounts VALUES (?, 100), (?, 100)", {from, to}},
        {"INSERT INTO transfers VALUES (?)", {amount}},
        {"UPDATE accounts SET balance = balance + ? WHERE id = ? RETURNING balance", {amount, to}},
        {"UPDATE accounts SET balance = balance - ? WHERE id = ?", {amount, from}},
    };
    if (random.one_in(10)) c.push_back({"DROP TABLE transfers"});
    if (random.one_in(10)) c.push_back({"UPDATE accounts SET balance = abs(random())"});
    return c;
}

bool keeps_the_money(const sql::store& s) {
    const sql::outcome sum = s.query({"SELECT sum(balance) - 100 * count(*) FROM accounts"});
    if (sum.error) return *sum.error == "no such table: accounts";
    return sum.results.front().rows == std::vector<sql::row>{{std::int64_t{0}}};
}

/// No answer shows the transfers.
std::string read_a_table(const sql::store& s, lockstep::random_generator& random) {
    const sql::outcome all = s.query({random.one_in(2) ? "SELECT 'balances ' || total(id * balance) FROM accounts"
                                                       : "SELECT 'transfers ' || total(amount) FROM transfers"});
    return all.error ? *all.error : std::get<std::string>(all.results.front().rows.front().front());
}

bool parse(std::string_view text, std::uint64_t& number) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    return error == std::errc{} && end == text.data() + text.size() && number != 0;
}

}  // namespace

int main(int argc, char** argv) {
    lockstep::sim::machine_test<sql::store> test;
    test.draw = draw;
    test.holds = keeps_the_money;
    test.read = read_a_table;
    test.seeds = 5;
    if (argc > 2 || (argc == 2 && !parse(argv[1], test.seeds))) {
        std::cerr << "usage: lockstep-sqlite-simulate [SEEDS], with a number above 0\n";
        return 2;
    }
    const lockstep::sim::machine_report report = lockstep::sim::check_machine(test);
    std::cout << report.text << '\n';
    return report.passed ? 0 : 1;
}
