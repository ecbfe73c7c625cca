// The C++ examples in docs/ are compiled: the one below, and those in examples/.
#include <lockstep/raft/core.hpp>

#include <tests/catch.hpp>
#include <tests/program/process.hpp>

#include <sstream>
#include <string>
#include <vector>

namespace raft = lockstep::raft;

TEST_CASE("the example of the consensus core in docs/library_layers.md commits a command") {
    // begin
    raft::initial_state initial;
    initial.self = lockstep::node_id(1);
    initial.voters = {initial.self};
    initial.seed = 1;  // for election time-outs: give each node another one
    lockstep::time_point now{};
    raft::core core(raft::options{}, initial, now);

    std::vector<raft::message> to_send;  // each peer passes those that it receives to its core.step()
    std::vector<raft::entry> applied;
    auto turn = [&] {
        raft::output out = core.take_output();
        to_send.insert(to_send.end(), out.send.begin(), out.send.end());
        if (out.persist) {
            // Make out.persist->hard and out.persist->entries durable here. Only then may votes leave.
            to_send.insert(to_send.end(), out.persist->send_durable.begin(), out.persist->send_durable.end());
            core.step(raft::input::persisted{out.persist->ticket}, now);
        }
        for (const raft::entry& e : out.commit) {
            if (e.kind == raft::entry_kind::command) applied.push_back(e);  // the other kinds are the core's own
            core.step(raft::input::applied{e.index}, now);                  // or the core holds later entries back
        }
    };
    while (core.state_role() != raft::role::leader) {
        now = core.deadline();
        core.step(raft::input::wake{}, now);
        turn();
    }
    core.step(raft::input::propose{{lockstep::shared_bytes::copy_of("hello")}}, now);
    for (int i = 0; i < 3; ++i) turn();
    // end
    REQUIRE(applied.size() == 1);
    CHECK(applied.back().data == lockstep::shared_bytes::copy_of("hello"));
}

namespace {

/// The lines between "// begin" and "// end" of a source, without the indentation of these marks.
std::vector<std::string> shown_parts(const std::string& file) {
    std::vector<std::string> parts;
    bool inside = false;
    std::size_t indent = 0;
    std::istringstream source(program_test::text_of(LOCKSTEP_SOURCE_DIR "/" + file));
    for (std::string line; std::getline(source, line);) {
        const std::size_t begins = line.find("// begin");
        if (begins != std::string::npos && line.substr(begins) == "// begin") {
            parts.emplace_back();
            indent = begins;
            inside = true;
        } else if (line.size() > indent && line.substr(indent) == "// end") {
            inside = false;
        } else if (inside) {
            parts.back() += (line.empty() ? line : line.substr(indent)) + "\n";
        }
    }
    return parts;
}

}  // namespace

TEST_CASE("the examples in the docs match the compiled sources") {
    struct example {
        const char *page, *source;
        std::size_t parts;
    };
    for (const example& e : {example{"docs/library_layers.md", "tests/program/docs_test.cpp", 1},
                             {"docs/library_layers.md", "examples/embed/main.cpp", 3},
                             {"docs/simulating_a_service.md", "examples/job_queue/client.hpp", 1},
                             {"docs/simulating_a_service.md", "examples/job_queue/requests.hpp", 1},
                             {"docs/shared_folder.md", "examples/follow_folder/main.cpp", 1}}) {
        const std::string page = program_test::text_of(std::string(LOCKSTEP_SOURCE_DIR "/") + e.page);
        const auto parts = shown_parts(e.source);
        CHECK(parts.size() == e.parts);
        for (const auto& part : parts) {
            INFO(e.page << " does not show this part of " << e.source << ":\n" << part);
            CHECK(page.find(part) != std::string::npos);
        }
    }
}

TEST_CASE("each figure in the README's tables of speed is from docs/performance.md") {
    const std::string readme = program_test::text_of(LOCKSTEP_SOURCE_DIR "/README.md");
    const std::string page = program_test::text_of(LOCKSTEP_SOURCE_DIR "/docs/performance.md");
    const std::size_t begin = readme.find("\n## Speed\n");
    std::istringstream cells(readme.substr(begin, readme.find("\n## ", begin + 1) - begin));
    std::size_t figures = 0;
    bool is_label = false;
    for (std::string cell; std::getline(cells, cell, '|'); is_label = cell.ends_with('\n')) {
        if (is_label || cell.find_first_of("0123456789") != 1) continue;
        const std::string figure = cell.substr(0, cell.size() - 1).substr(0, cell.find(", not durable"));
        INFO("docs/performance.md lacks" << figure);
        const auto precedes = [&](const char* end) { return page.find('|' + figure + end) != std::string::npos; };
        CHECK((precedes(" |") || precedes(", not durable |")));
        ++figures;
    }
    CHECK(figures > 0);
}
