// Tests whether a type fulfils the requirements of `log_storage` (docs/concepts/log_storage.md).
//
// A Fixture provides an empty log. A new one is created for each test:
//     using storage = …;                the type to test
//     storage& log();                   the log, not opened yet
//     void reopen();                    simulates a restart: log() is then a new object on the same disk
//     bool drive(predicate);            runs the event loop until predicate() is true; false if it never will be
//
// check_log_storage<Fixture>(args...) creates fixtures from args, and returns one line per failure.
#pragma once

#include <lockstep/base/random.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/testing/fixture.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::testing {

template <class Fixture>
class log_storage_check : conformance_suite<Fixture> {
    using suite = conformance_suite<Fixture>;
    using suite::expect, suite::fixture_, suite::failures_;
    static_assert(log_storage<typename Fixture::storage>);

public:
    explicit log_storage_check(fixture_maker<Fixture> fixtures) : suite(std::move(fixtures)) {}
    std::vector<std::string> run() {
        run("a new log is empty", [](auto& c) { c.empty(); });
        run("appended records can be read", [](auto& c) { c.round_trip(); });
        run("appends complete in order", [](auto& c) { c.order(); });
        run("a read stops at bytes_max but returns at least one record", [](auto& c) { c.bounded_reads(); });
        run("reading outside the log fails", [](auto& c) { c.reads_outside(); });
        run("a batch replaces all records from its first index on", [](auto& c) { c.truncation(); });
        run("term and vote change without records", [](auto& c) { c.hard_state(); });
        run("a vote in term 0 is kept, so that a node can tell a lost log from a new one",
            [](auto& c) { c.first_write(); });
        run("records of any content and size", [](auto& c) { c.odd_records(); });
        run("many appends at once", [](auto& c) { c.many(); });
        run("drop_prefix() keeps all later records", [](auto& c) { c.dropping(); });
        run("drop_prefix() frees disk space", [](auto& c) { c.freed(); });
        run("reset() removes all records", [](auto& c) { c.reset_log(); });
        run("close() drops pending callbacks", [](auto& c) { c.closing(); });
        run("a random sequence of operations", [](auto& c) { c.random_history(); });
        return std::move(failures_);
    }

private:
    /// The expected contents of the log.
    struct model {
        lockstep::term term;
        node_id voted_for;
        log_position base;                ///< set by drop() and reset(); the real log may keep older records
        std::vector<log_record> records;  ///< the records after `base`
        std::vector<log_position> past;   ///< earlier values of `base`, where the log may still start

        log_index last() const { return base.index + records.size(); }
        log_position at(log_index i) const {
            return i == base.index ? base : log_position{i, records[static_cast<std::size_t>(i - base.index - 1)].term};
        }
        void drop(log_index to) {
            const log_position begin = at(to);
            past.push_back(base);
            records.erase(records.begin(), records.begin() + static_cast<std::ptrdiff_t>(to - base.index));
            base = begin;
        }
        void reset(log_position to, lockstep::term t, node_id vote) {
            term = t;
            voted_for = vote;
            base = to;
            records.clear();
            past.clear();
        }
        void take(const log_batch& batch) {
            term = batch.term;
            voted_for = batch.voted_for;
            if (batch.records.empty()) return;
            records.resize(static_cast<std::size_t>(batch.records.front().index - base.index - 1));
            records.append_range(batch.records);
        }
        std::vector<log_run> runs() const {
            std::vector<log_run> all;
            for (const auto& r : records) {
                if (all.empty() || all.back().term != r.term) all.push_back({r.index, r.term});
            }
            return all;
        }
    };
    struct answer {
        std::vector<log_record> records;
        storage_error error;
    };

    template <class Check>
    void run(std::string name, Check check) {
        model_ = {};
        suite::with_fixture(std::move(name), [&] { check(*this); });
    }

    auto& log() { return fixture_->log(); }

    static log_record record(std::uint64_t index, std::uint64_t term, std::string_view data = "data") {
        return {log_index(index), lockstep::term(term), static_cast<std::uint8_t>(index % 3),
                shared_bytes::copy_of(data)};
    }
    static log_batch batch(std::uint64_t term, std::vector<log_record> records) {
        return {lockstep::term(term), node_id(term % 4), std::move(records)};
    }

    std::optional<recovered_log> open() {
        auto found = std::make_shared<std::optional<recovered_log>>();
        auto error = std::make_shared<storage_error>();
        auto answered = std::make_shared<bool>(false);
        log().open([=](recovered_log recovered, storage_error failed) {
            *found = std::move(recovered);
            *error = std::move(failed);
            *answered = true;
        });
        if (!expect(!*answered, "open() called the callback before it returned")) return {};
        if (!expect(fixture_->drive([&] { return *answered; }), "open() never called the callback")) return {};
        if (!expect(!error->code, "open failed: " + error->code.message() + ", " + error->detail)) return {};
        return std::move(*found);
    }

    bool append(log_batch b) {
        model_.take(b);
        auto error = std::make_shared<std::optional<storage_error>>();
        log().append(std::move(b), [=](storage_error e) { *error = std::move(e); });
        if (!expect(!error->has_value(), "append() called the callback before it returned")) return false;
        if (!expect(fixture_->drive([&] { return error->has_value(); }), "append() never called the callback"))
            return false;
        return expect(!(*error)->code, "append failed: " + (*error)->code.message() + ", " + (*error)->detail);
    }

    bool reset(log_position at, std::uint64_t term) {
        model_.reset(at, lockstep::term(term), node_id(term % 4));
        auto error = std::make_shared<std::optional<storage_error>>();
        log().reset(at, lockstep::term(term), node_id(term % 4), [=](storage_error e) { *error = std::move(e); });
        if (!expect(!error->has_value(), "reset() called the callback before it returned")) return false;
        if (!expect(fixture_->drive([&] { return error->has_value(); }), "reset() never called the callback"))
            return false;
        return expect(!(*error)->code, "reset failed: " + (*error)->code.message() + ", " + (*error)->detail);
    }

    void drop(std::uint64_t to) {
        model_.drop(log_index(to));
        log().drop_prefix(model_.base);
    }

    answer read(std::uint64_t from, std::uint64_t to, std::size_t bytes_max) {
        auto got = std::make_shared<std::optional<answer>>();
        log().read(log_index(from), log_index(to), bytes_max,
                   [=](std::vector<log_record> records, storage_error error) {
                       *got = answer{std::move(records), std::move(error)};
                   });
        expect(!got->has_value(), "read() called the callback before it returned");
        if (!expect(fixture_->drive([&] { return got->has_value(); }), "read() never called the callback")) return {};
        return std::move(**got);
    }

    /// Reads the whole log and compares it with the model.
    void compare() {
        std::vector<log_record> all;
        while (all.size() < model_.records.size()) {
            const answer part = read(model_.base.index.value + all.size() + 1, model_.last().value, 100'000);
            if (!expect(!part.error.code, "read failed: " + part.error.code.message() + ", " + part.error.detail))
                return;
            if (!expect(!part.records.empty(), "read() returned no records")) return;
            all.append_range(part.records);
        }
        expect(all == model_.records, "the log differs from the appended records");
    }

    void reopen_and_compare() {
        fixture_->reopen();
        const auto found = open();
        if (!found) return;
        expect(found->term == model_.term && found->voted_for == model_.voted_for,
               "wrong term or vote after reopening");
        expect(found->last_index == model_.last(), "wrong last index after reopening");
        const bool known = found->base == model_.base || std::ranges::contains(model_.past, found->base);
        expect(known, "the log starts at a position that was never its base");
        auto runs = found->runs;
        expect(runs.empty() || runs.front().first == found->base.index + 1,
               "the first run does not start just after the base");
        while (runs.size() > 1 && runs[1].first <= model_.base.index + 1) runs.erase(runs.begin());
        if (model_.records.empty()) runs.clear();
        else if (!runs.empty()) runs.front().first = std::max(runs.front().first, model_.base.index + 1);
        expect(runs == model_.runs(), "wrong runs after reopening");
        compare();
    }

    void empty() {
        const auto found = open();
        if (!found) return;
        expect(found->last_index.value == 0 && found->runs.empty(), "a new log has records");
        expect(found->term.value == 0 && found->voted_for == no_node, "a new log has a term or a vote");
        reopen_and_compare();
    }

    void round_trip() {
        if (!open() || !append(batch(3, {record(1, 1, "one"), record(2, 3, "two"), record(3, 3, "")}))) return;
        compare();
        const answer middle = read(2, 2, 1000);
        expect(middle.records.size() == 1 && middle.records.front() == model_.records[1],
               "reading a single record returned something else");
        reopen_and_compare();
    }

    void order() {
        if (!open()) return;
        std::vector<std::uint64_t> answered;
        for (std::uint64_t i = 1; i <= 20; ++i) {
            log_batch b = batch(1, {record(i, 1)});
            model_.take(b);
            log().append(std::move(b), [&, i](storage_error e) {
                if (!e.code) answered.push_back(i);
            });
        }
        expect(answered.empty(), "append() called a callback before it returned");
        expect(fixture_->drive([&] { return answered.size() == 20; }), "not all appends succeeded");
        expect(std::is_sorted(answered.begin(), answered.end()), "the callbacks ran out of order");
        reopen_and_compare();
    }

    void bounded_reads() {
        const std::string kilobyte(1000, 'x');
        if (!open()) return;
        if (!append(batch(1, {record(1, 1, kilobyte), record(2, 1, kilobyte), record(3, 1, kilobyte)}))) return;
        const answer some = read(1, 3, 1500);
        expect(!some.records.empty() && some.records.size() < 3, "a read with bytes_max returned all records or none");
        const answer one = read(2, 3, 0);
        expect(one.records.size() == 1 && one.records.front() == model_.records[1],
               "a read with a bytes_max of 0 did not return one record");
        const answer all = read(1, 3, 1'000'000);
        expect(!all.records.empty() && all.records.front() == model_.records[0],
               "a read did not start at the first record");
    }

    void reads_outside() {
        if (!open() || !append(batch(1, {record(1, 1), record(2, 1)}))) return;
        const answer behind = read(3, 9, 1000);
        expect(behind.records.empty() && behind.error.code == errc::not_found,
               "reading after the end did not fail with not_found");
        const answer zero = read(0, 0, 1000);
        expect(zero.records.empty() && zero.error.code == errc::not_found,
               "reading index 0 did not fail with not_found");
        const answer beyond = read(2, 9, 1000);
        expect(beyond.records.size() == 1 && !beyond.error.code,
               "a read across the end did not return the existing records");
    }

    void truncation() {
        if (!open()) return;
        if (!append(batch(1, {record(1, 1), record(2, 1), record(3, 1), record(4, 1)}))) return;
        if (!append(batch(2, {record(3, 2, "new")}))) return;
        expect(read(4, 4, 100).error.code == errc::not_found, "truncated records can still be read");
        compare();
        reopen_and_compare();
        if (!append(batch(3, {record(1, 3, "all new")}))) return;
        compare();
        reopen_and_compare();
    }

    void hard_state() {
        if (!open() || !append(batch(5, {})) || !append(batch(5, {record(1, 5)})) || !append(batch(7, {}))) return;
        reopen_and_compare();
    }

    void first_write() {
        if (!open() || !append({lockstep::term(0), node_id(1), {}})) return;
        reopen_and_compare();
        if (append(batch(1, {record(1, 1)}))) reopen_and_compare();
    }

    void odd_records() {
        if (!open()) return;
        std::string bytes(256, '\0');
        for (std::size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<char>(i);
        const std::string large(300'000, '\7');
        if (!append(batch(1, {record(1, 1, ""), record(2, 1, bytes), record(3, 1, large), record(4, 1, "x")}))) return;
        compare();
        reopen_and_compare();
    }

    void many() {
        if (!open()) return;
        std::size_t answered = 0;
        const std::string data(700, 'm');
        for (std::uint64_t i = 1; i <= 1000; ++i) {
            log_batch b = batch(1 + i / 300, {record(i, 1 + i / 300, data)});
            model_.take(b);
            log().append(std::move(b), [&](storage_error e) { answered += e.code ? 0 : 1; });
        }
        if (!expect(fixture_->drive([&] { return answered == 1000; }), "not all operations succeeded")) return;
        compare();
        expect(log().bytes() >= 700'000, "bytes() is less than the size of the records");
        reopen_and_compare();
    }

    void dropping() {
        if (!open()) return;
        std::vector<log_record> some;
        for (std::uint64_t i = 1; i <= 9; ++i) some.push_back(record(i, 1 + i / 4, std::string(9000, 'x')));
        for (const auto& r : some) {
            if (!append(batch(3, {r}))) return;
        }
        drop(4);
        compare();
        const answer gone = read(4, 4, 100);
        expect(gone.error.code == errc::not_found || (gone.records.size() == 1 && gone.records[0] == some[3]),
               "reading a dropped record returned neither the record nor not_found");
        if (!append(batch(4, {record(8, 4, "in place of two")}))) return;
        reopen_and_compare();
        drop(8);  // drops every record
        if (!append(batch(4, {record(9, 4, "behind all")}))) return;
        reopen_and_compare();
        drop(9);
        log().drop_prefix(model_.base);
        reopen_and_compare();
        if (!append(batch(5, {record(10, 5)}))) return;
        reopen_and_compare();
    }

    void freed() {
        if (!open()) return;
        for (std::uint64_t i = 1; i <= 200; ++i) {
            if (!append(batch(1, {record(i, 1, std::string(9000, 'x'))}))) return;
            if (i % 10 == 0) drop(i - 5);
        }
        fixture_->drive([&] { return log().bytes() < 900'000; });
        expect(log().bytes() < 900'000, "bytes() did not decrease after drop_prefix()");
        compare();
        reopen_and_compare();
        expect(log().bytes() < 900'000, "all dropped records are back after reopening");
    }

    void reset_log() {
        if (!open()) return;
        if (!append(batch(2, {record(1, 1), record(2, 2, std::string(70'000, 'x')), record(3, 2)}))) return;
        if (!reset({log_index(40), lockstep::term(5)}, 6)) return;
        expect(read(2, 2, 100).error.code == errc::not_found, "records from before the reset can still be read");
        reopen_and_compare();
        // Reset between two appends, without waiting for them.
        if (!append(batch(6, {record(41, 6)}))) return;
        std::size_t answered = 0;
        const auto count = [&](storage_error e) { answered += e.code ? 0 : 1; };
        model_.take(batch(6, {record(42, 6)}));
        log().append(batch(6, {record(42, 6)}), count);
        model_.reset({log_index(42), lockstep::term(7)}, lockstep::term(8), node_id(1));
        log().reset(model_.base, lockstep::term(8), node_id(1), count);
        model_.take(batch(8, {record(43, 8), record(44, 8)}));
        log().append(batch(8, {record(43, 8), record(44, 8)}), count);
        if (!expect(fixture_->drive([&] { return answered == 3; }), "not all operations succeeded")) return;
        compare();
        reopen_and_compare();
        drop(43);
        if (!reset({log_index(50), lockstep::term(8)}, 8)) return;
        reopen_and_compare();
        if (!append(batch(8, {record(51, 8)}))) return;
        reopen_and_compare();
    }

    void closing() {
        if (!open() || !append(batch(1, {record(1, 1)}))) return;
        bool answered = false;
        log().append(batch(1, {record(2, 1)}), [&](storage_error) { answered = true; });
        log().close();
        fixture_->drive([&] { return answered; });
        expect(!answered, "append() called a callback after close()");
    }

    void random_history() {
        if (!open()) return;
        random_generator random(7);
        std::uint64_t term = 1;
        for (int round = 0; round < 4; ++round) {
            for (int i = 0; i < 40; ++i) {
                const std::uint64_t last = model_.last().value;
                const std::uint64_t kept = model_.records.size();
                std::uint64_t first = last + 1;
                if (kept > 0 && random() % 5 == 0) first = 1 + last - random() % std::min<std::uint64_t>(kept, 6);
                if (first <= last || random() % 4 == 0) ++term;
                std::vector<log_record> records;
                const std::uint64_t count = random() % 5;
                for (std::uint64_t n = 0; n < count; ++n) {
                    const std::string data(static_cast<std::size_t>(random() % 9000), static_cast<char>('a' + n));
                    records.push_back(record(first + n, term, data));
                }
                if (!append(batch(term, std::move(records)))) return;
                if (random() % 6 == 0) drop(model_.base.index.value + random() % (model_.records.size() + 1));
                if (random() % 30 != 0) continue;
                if (!reset({model_.last() + random() % 9 + 1, lockstep::term(term)}, term)) return;
            }
            compare();
            reopen_and_compare();
        }
    }

    model model_;
};

template <class Fixture, class... Args>
std::vector<std::string> check_log_storage(const Args&... args) {
    return log_storage_check<Fixture>(fixtures_from<Fixture>(args...)).run();
}

}  // namespace lockstep::testing
