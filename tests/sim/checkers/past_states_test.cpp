// Tests past_states with a history whose answers the test chooses.
#include <tests/catch.hpp>

#include <sim/checkers/past_states.hpp>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

/// The history of node 1, which has applied the creation of one file at index 1.
class chosen_history final : public history::reader {
public:
    explicit chosen_history(bool keeps_all) : checker(w, {1, false, keeps_all}, [this](node_id) { return this; }) {
        folder::entry file;
        file.id = {{node_id(1), 1}, 1};
        file.where = {root_entry, "f"};
        file.type = folder::entry_type::file;
        file.hash = sha256(as_bytes(content));
        past.tree.put(file);
        checker.applied(node_id(1), log_index(1), past.tree);
    }

    failure outcome() {
        checker.start();
        w.run_until(w.now() + std::chrono::seconds(5));
        return w.failed().value_or(failure{});
    }

    history::extent range() const override { return {.newest = log_index(1)}; }
    void tree_at(history::moment, unique_function<void(history::past_tree)> done) override { done(past); }
    void open(const folder::entry&, unique_function<void(history::past_content)> done) override {
        done({content_refused, [left = content](unique_function<void(std::optional<shared_bytes>)> give) mutable {
                  give(shared_bytes::copy_of(std::exchange(left, {})));
              }});
    }
    void records(history::record_query, unique_function<void(history::record_page)>) override {}
    unique_function<void()> follow(log_index, std::string, duration,
                                   unique_function<void(history::record_page)>) override {
        return {};
    }
    void trim(unique_function<void()>) override {}
    void purge(std::string, duration, unique_function<void(history::purge_result)>) override {}

    world w{1};
    past_states checker;
    history::past_tree past;
    std::string_view content = "text";
    history::refusal content_refused = history::refusal::none;
};

}  // namespace

TEST_CASE("a history that gives the committed tree and its contents passes") {
    chosen_history h(true);
    CHECK(h.outcome().text.empty());
    CHECK(h.checker.trees() > 0);
    CHECK(h.checker.contents() == h.checker.trees());
}

TEST_CASE("a past tree or content that differs from the committed one is detected") {
    chosen_history h(false);
    SECTION("a tree") {
        h.past.tree = folder::tree();
        CHECK(h.outcome().text == "the history of node 1 differs from the committed tree in f at index 1");
    }
    SECTION("a content") {
        h.content = "next";
        CHECK(h.outcome().text == "the history of node 1 has other bytes for f at index 1");
    }
    CHECK(h.outcome().checker == "past_states");
}

TEST_CASE("a history may refuse only if the run can drop records or contents") {
    const bool keeps_all = GENERATE(false, true);
    chosen_history h(keeps_all);
    SECTION("a tree") {
        h.past.refused = history::refusal::too_old;
        CHECK(h.outcome().text == (keeps_all ? "the history of node 1 refuses its tree at index 1" : ""));
    }
    SECTION("a content") {
        h.content_refused = history::refusal::not_kept;
        CHECK(h.outcome().text == (keeps_all ? "the history of node 1 lacks the content of f at index 1" : ""));
    }
}

TEST_CASE("a restart excuses only the records after the start of the log") {
    const bool is_saved = GENERATE(false, true);
    chosen_history h(true);
    h.past.refused = history::refusal::in_gap;
    if (is_saved) h.checker.saved(node_id(1), log_index(1));
    h.checker.started(node_id(1));
    CHECK(h.outcome().text.empty() != is_saved);
}

TEST_CASE("a fault excuses only the history of its own node") {
    const node_id troubled(GENERATE(1u, 2u));
    chosen_history h(true);
    h.past.refused = history::refusal::too_old;
    h.checker.may_forget = [&](node_id id, time_point) { return id == troubled; };
    CHECK(h.outcome().text.empty() == (troubled.value == 1));
}
