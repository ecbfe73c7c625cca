// Tests that both checkers of chunks see the chunks behind a list in pieces.
#include <tests/catch.hpp>

#include <sim/folder/checkers/chunks_before_apply.hpp>
#include <sim/folder/checkers/content_checker.hpp>

#include <lockstep/content/cutter.hpp>

using namespace lockstep;
using namespace lockstep::sim;

TEST_CASE("a content whose list is in pieces needs its manifest, the pieces and every chunk") {
    const content::chunking cuts{32, 128, 512, 1};
    std::string text;
    while (text.size() < 1500) text += std::to_string(text.size());
    edit_history written;
    written.stood(as_bytes(text));
    std::vector<content::chunk_ref> chunks;
    const auto add = [&](const content::chunk_ref& ref, byte_view) { chunks.push_back(ref); };
    content::cutter cutter(cuts);
    cutter.feed(as_bytes(text), add);

    folder::command open;
    open.session = {node_id(1), 1};
    folder::command file = open;
    file.what = folder::operation::create;
    file.sequence = 1;
    file.entry = {file.session, file.sequence};
    file.path = "f";
    file.where = {root_entry, "f"};
    file.chunked = true;
    file.hash = cutter.finish(add);
    file.size = text.size();
    const content::manifest list = content::build_manifest(chunks, cuts.listed_max).value().what;
    REQUIRE(list.level == 2);
    file.content = shared_bytes(content::encode(list));
    const auto logged = [](std::uint64_t index, const folder::command& c) {
        raft::entry e;
        e.index = log_index(index);
        e.kind = raft::entry_kind::command;
        e.data = encode_command(c);
        return e;
    };

    for (const content_hash& missing : {content_hash{}, sha256(file.content.view()), list.refs.front().hash,
                                        chunks.front().hash, chunks.back().hash}) {
        const auto stored = [&](const content_hash& hash) { return hash != missing; };
        world applying{1};
        chunks_before_apply before(applying, [&](node_id, const content_hash& hash) { return stored(hash); },
                                   {written, cuts});
        before.applied(node_id(1), logged(2, file));
        CHECK(applying.failed().value_or(failure{}).checker == (missing.empty() ? "" : "chunks_before_apply"));

        world keeping{1};
        const content_view view{node_id(1), {}, log_index(0), log_index(2), stored};
        content_checker majority([&] { return std::vector{view}; }, {}, {written, cuts});
        majority.applied(logged(1, open));
        majority.applied(logged(2, file));
        majority.at_end(keeping);
        CHECK(keeping.failed().value_or(failure{}).checker == (missing.empty() ? "" : "content_checker"));
    }
}
