// Which messages pass the payload gate and in which order, and which fetches it starts and cancels.
#include <lockstep/folder/transfer/payload_gate.hpp>

#include <lockstep/base/unique_function.hpp>
#include <lockstep/content/manifest.hpp>

#include <tests/catch.hpp>
#include <tests/transfer/chunked_command.hpp>

#include <algorithm>
#include <map>
#include <set>
#include <string>

using namespace lockstep;
using namespace test;

namespace {

/// Stands in for a content exchange.
struct contents {
    using id = int;
    struct wish {
        shared_bytes manifest;
        node_id source;
        unique_function<void()> done;
    };

    bool is_disk_full() const { return !has_room; }
    bool complete(const shared_bytes& manifest) const { return here.contains(sha256(manifest.view())); }
    int ensure(const shared_bytes& manifest, node_id source, unique_function<void()> done) {
        ++asked;
        if (at_once) return done(), 0;
        wishes.emplace(++last, wish{manifest, source, std::move(done)});
        return last;
    }
    int ensure_unless_gone(const shared_bytes& manifest, node_id source, unique_function<void()> done) {
        ++asked_unless_gone;
        return ensure(manifest, source, std::move(done));
    }
    void cancel(int w) { REQUIRE(wishes.erase(w) == 1); }
    void excuse(int, log_position at) { excused.insert(at.index.value); }
    void hint(const shared_bytes& manifest, node_id source, unique_function<void()> arrived = {}) {
        if (arrived) ensure(manifest, source, std::move(arrived));
        else hints.emplace_back(sha256(manifest.view()), source);
    }

    /// Marks a content as stored, and completes all requests for it.
    void arrives(std::uint64_t number) {
        const content_hash name = sha256(manifest_of(number).view());
        here.insert(name);
        for (auto at = wishes.begin(); at != wishes.end();) {
            if (sha256(at->second.manifest.view()) != name) {
                ++at;
                continue;
            }
            auto done = std::move(at->second.done);
            wishes.erase(at);
            done();
            at = wishes.begin();
        }
    }
    bool wants(std::uint64_t number) const {
        return std::ranges::any_of(wishes, [&](const auto& w) { return w.second.manifest == manifest_of(number); });
    }
    /// The index before the first entry of each append that went through.
    std::vector<std::uint64_t> appends() const {
        std::vector<std::uint64_t> out;
        for (const auto& m : through)
            if (const auto* a = std::get_if<raft::append_request>(&m.body)) out.push_back(a->prev_index.value);
        return out;
    }

    std::vector<raft::message> through;
    std::set<content_hash> here;
    std::set<std::uint64_t> excused;
    std::map<int, wish> wishes;
    std::vector<std::pair<content_hash, node_id>> hints;
    int last = 0;
    int asked = 0;
    int asked_unless_gone = 0;
    bool at_once = false;
    bool has_room = true;
};

struct guarded_core {
    void append(std::uint64_t prev, std::vector<raft::entry> entries, std::uint64_t of_term = 1,
                std::uint64_t from = 2) {
        gate.pass({node_id(from), node_id(1), term(of_term),
                   raft::append_request{log_index(prev), term(1), log_index(commit), std::move(entries)}});
    }
    void propose(std::vector<shared_bytes> commands) {
        gate.pass({node_id(3), node_id(1), term(), raft::forwarded_proposal{std::move(commands)}});
    }

    contents host;
    std::uint64_t commit = 0;  ///< the leader's commit index
    payload_gate<contents> gate{host, [this](raft::message m) { host.through.push_back(std::move(m)); }};
};

using indexes = std::vector<std::uint64_t>;

}  // namespace

TEST_CASE("a message passes at once if none of its contents is missing") {
    guarded_core c;
    c.host.arrives(1);
    c.append(0, {plain(1)});
    c.append(1, {naming(2, 1)});
    c.append(2, {});
    c.gate.pass({node_id(2), node_id(1), term(1), raft::heartbeat{}});
    CHECK(c.host.through.size() == 4);
    CHECK(c.host.asked == 0);
    CHECK(c.gate.waiting() == 0);
}

TEST_CASE("the fetches of committed entries may end without their data") {
    guarded_core c;
    c.append(0, {naming(1, 1), naming(2, 2)});
    CHECK(c.host.excused.empty());
    c.commit = 1;
    c.append(2, {});
    CHECK(c.host.excused == std::set<std::uint64_t>{1});
    c.commit = 3;
    c.append(2, {naming(3, 3), naming(4, 4)});
    CHECK(c.host.excused == std::set<std::uint64_t>{1, 2, 3});
}

TEST_CASE("an undecided entry may go without data that is gone only after two terms without a commit") {
    guarded_core c;
    c.append(0, {naming(1, 1)}, 1);
    c.append(1, {naming(2, 2)}, 1);
    c.append(0, {naming(1, 1)}, 2);
    CHECK(c.host.asked_unless_gone == 0);
    c.append(0, {naming(1, 1)}, 3);
    CHECK(c.host.asked_unless_gone == 1);
    c.commit = 1;
    c.append(1, {naming(2, 2)}, 4);
    CHECK(c.host.asked_unless_gone == 1);
}

TEST_CASE("on a full disk, only committed entries pass without their contents") {
    guarded_core c;
    c.append(0, {naming(1, 1)});
    c.append(1, {naming(2, 2)});
    c.host.has_room = false;
    c.append(2, {});
    CHECK(c.host.appends().empty());
    c.commit = 1;
    c.append(2, {});
    CHECK(c.host.appends() == indexes{0});
    CHECK_FALSE(c.host.wants(1));
    CHECK(c.host.wants(2));
    c.commit = 3;
    c.append(2, {naming(3, 3)});
    CHECK(c.host.appends() == indexes{0, 1, 2});
    CHECK(c.host.wishes.empty());
}

TEST_CASE("an append waits for all its contents, which are requested from its sender") {
    guarded_core c;
    c.append(0, {naming(1, 1), plain(2), naming(3, 2)});
    CHECK(c.host.appends().empty());
    REQUIRE(c.host.wishes.size() == 2);
    CHECK(c.host.wishes.begin()->second.source == node_id(2));
    c.host.arrives(2);
    CHECK(c.host.appends().empty());
    c.host.arrives(1);
    CHECK(c.host.appends() == indexes{0});
    CHECK(c.gate.waiting() == 0);
}

TEST_CASE("appends of one leader wait behind earlier ones, and pass in order") {
    guarded_core c;
    c.append(0, {naming(1, 1)});
    c.append(1, {plain(2)});
    c.append(2, {naming(3, 2)});
    c.append(3, {plain(4)});
    CHECK(c.host.appends().empty());
    c.host.arrives(2);
    CHECK(c.host.appends().empty());
    c.host.arrives(1);
    CHECK(c.host.appends() == indexes{0, 1, 2, 3});
}

TEST_CASE("an append that waits holds up nothing else: heartbeats, votes, another sender") {
    guarded_core c;
    c.append(0, {naming(1, 1)});
    c.gate.pass({node_id(2), node_id(1), term(1), raft::heartbeat{}});
    c.gate.pass({node_id(3), node_id(1), term(2), raft::vote_request{}});
    c.append(7, {plain(8)}, 1, 3);
    CHECK(c.host.through.size() == 3);
    CHECK(c.gate.waiting() == 1);
}

TEST_CASE("an empty append is dropped behind a waiting one") {
    guarded_core c;
    c.append(0, {naming(1, 1)});
    c.append(1, {});
    CHECK(c.gate.waiting() == 1);
    c.host.arrives(1);
    CHECK(c.host.appends() == indexes{0});
}

TEST_CASE("an append passes exactly once if its fetches complete immediately") {
    guarded_core c;
    c.host.at_once = true;
    c.append(0, {naming(1, 1), naming(2, 2)});
    CHECK(c.host.appends() == indexes{0});
    CHECK(c.gate.waiting() == 0);
}

TEST_CASE("a new term drops the waiting appends and cancels their fetches") {
    guarded_core c;
    c.append(0, {naming(1, 1), naming(2, 2)});
    c.append(2, {naming(3, 3)});
    c.host.arrives(2);
    c.append(0, {naming(1, 4)}, 2, 3);
    CHECK(c.gate.waiting() == 1);
    CHECK(c.host.wishes.size() == 1);
    CHECK(c.host.wants(4));
    c.host.arrives(1);
    CHECK(c.host.appends().empty());
    c.host.arrives(4);
    REQUIRE(c.host.through.size() == 1);
    CHECK(c.host.through[0].term == term(2));
}

TEST_CASE("a node that becomes the leader drops the waiting appends too") {
    guarded_core c;
    c.append(0, {naming(1, 1)});
    c.gate.pass({node_id(3), node_id(1), term(2), raft::append_reply{}});
    CHECK(c.gate.waiting() == 0);
    CHECK(c.host.wishes.empty());
}

TEST_CASE("entries that a snapshot covers pass without their contents, and their fetches are cancelled") {
    guarded_core c;
    c.append(0, {naming(1, 1), naming(2, 2)});
    c.append(2, {naming(3, 3)});
    c.gate.covered(log_index(1));
    CHECK(!c.host.wants(1));
    CHECK(c.host.wants(2));
    CHECK(c.host.appends().empty());
    c.gate.covered(log_index(2));
    CHECK(c.host.appends() == indexes{0});
    CHECK(c.host.wants(3));
    c.gate.covered(log_index(2));  // again: nothing is cancelled twice
    c.gate.covered(log_index(9));
    CHECK(c.host.appends() == indexes{0, 2});
    CHECK(c.host.wishes.empty());
}

TEST_CASE("proposals are cut before the first content that is missing, and all that are missing are fetched") {
    guarded_core c;
    c.host.arrives(1);
    c.propose({chunked(1), chunked(2), chunked(1), chunked(3)});
    REQUIRE(c.host.through.size() == 1);
    CHECK(std::get<raft::forwarded_proposal>(c.host.through[0].body).commands == std::vector{chunked(1)});
    REQUIRE(c.host.hints.size() == 2);
    CHECK(c.host.hints[0] == std::pair(sha256(manifest_of(2).view()), node_id(3)));
    CHECK(c.host.hints[1] == std::pair(sha256(manifest_of(3).view()), node_id(3)));

    c.propose({chunked(2), chunked(1)});  // the whole proposal waits
    CHECK(c.host.through.size() == 1);
    CHECK(c.host.hints.size() == 3);
}

TEST_CASE("the rest of a proposal follows its contents in order, without a resend") {
    guarded_core c;
    c.propose({chunked(1), chunked(2), chunked(3)});
    c.host.arrives(3);
    CHECK(c.host.through.empty());
    c.host.arrives(1);
    c.host.arrives(2);
    REQUIRE(c.host.through.size() == 2);
    CHECK(std::get<raft::forwarded_proposal>(c.host.through[0].body).commands == std::vector{chunked(1)});
    CHECK(std::get<raft::forwarded_proposal>(c.host.through[1].body).commands == std::vector{chunked(2), chunked(3)});
}

TEST_CASE("an entry that cannot be decoded passes at once") {
    guarded_core c;
    const shared_bytes whole = chunked(1);
    raft::entry broken = naming(1, 1);
    broken.data = shared_bytes::copy_of(whole.view().first(whole.size() / 2));
    REQUIRE(is_chunked_command(broken.data.view()));
    c.append(0, {broken});
    CHECK(c.host.appends() == indexes{0});
}

TEST_CASE("all contents of a waiting append are roots for a collection, whether stored or missing") {
    guarded_core c;
    c.host.arrives(1);
    c.append(0, {naming(1, 1), naming(2, 2), plain(3)});
    std::vector<content_hash> roots;
    c.gate.add_roots(roots);
    CHECK(roots == std::vector{sha256(manifest_of(1).view()), sha256(manifest_of(2).view())});
    c.host.arrives(2);
    roots.clear();
    c.gate.add_roots(roots);
    CHECK(roots.empty());
}

TEST_CASE("waiting appends are limited in bytes, but one append of each leader may always wait") {
    guarded_core c;
    raft::entry large = plain(2);
    large.data = shared_bytes(byte_buffer(payload_gate<contents>::waiting_bytes_max / 2));
    c.append(0, {naming(1, 1)});
    for (std::uint64_t i = 1; i <= 4; ++i) {
        large.index = log_index(i + 1);
        c.append(i, {large});
    }
    CHECK(c.gate.waiting() == 2);
    c.append(0, {naming(1, 2), large}, 1, 3);
    CHECK(c.gate.waiting() == 3);
    c.host.arrives(1);
    CHECK(c.host.appends() == indexes{0, 1});
    c.host.arrives(2);
    CHECK(c.host.appends().size() == 3);
    // Appends that have passed no longer count towards the limit.
    c.append(9, {naming(10, 3)});
    c.append(10, {large});
    CHECK(c.gate.waiting() == 2);
}

TEST_CASE("all missing contents of a proposal are fetched together") {
    guarded_core c;
    c.propose({chunked(1), chunked(2), chunked(3)});
    CHECK(c.host.through.empty());
    CHECK(c.host.hints.size() == 3);
}
