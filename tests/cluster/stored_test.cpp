// A machine on disk starts from its bookmark, cuts the log without a copy, and reaches other nodes as a checkpoint.
#include <tests/cluster/nodes.hpp>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>

using namespace cluster_test;
namespace fs = std::filesystem;

namespace {

struct store_counts {
    std::atomic<int> applies = 0, checkpoints = 0;
    std::atomic<bool> commit_throws = false, checkpoint_throws = false, copies_nothing = false, doubles_lines = false;
};
std::array<store_counts, 5> counts_by_node;

/// A diary whose commit() replaces one file. Its checkpoint has a second file in a directory, written by the rest.
class filed_diary {
public:
    using command = std::string;
    using answer = std::uint64_t;
    std::vector<std::string> lines;

    explicit filed_diary(const fs::path& directory)
        : file_(directory / "diary"),
          counts_(counts_by_node.at(std::stoul(directory.parent_path().parent_path().filename()))) {
        std::ifstream in(file_, std::ios::binary);
        if (!in) return;
        archives::read_value(shared_bytes::copy_of(std::string(std::istreambuf_iterator<char>(in), {})), saved_, 1);
        lines = saved_.lines;
    }

    answer apply(const command& line) {
        ++counts_.applies;
        lines.push_back(line);
        if (counts_.doubles_lines) lines.push_back(line);
        return lines.size();
    }
    void commit(const shared_bytes& mark, bool /*durable*/) {
        if (counts_.commit_throws) throw std::runtime_error("the disk is full");
        saved_ = {mark, lines};
        byte_sink to;
        archives::write_value(to, saved_, 1);
        const fs::path next = fs::path(file_).replace_extension("next");
        std::ofstream(next, std::ios::binary) << as_text(to.held());
        fs::rename(next, file_);
    }
    shared_bytes bookmark() const { return saved_.mark; }
    auto checkpoint(const fs::path& to) const {
        ++counts_.checkpoints;
        if (counts_.checkpoint_throws) throw std::runtime_error("no copy");
        if (!counts_.copies_nothing) fs::create_hard_link(file_, to / "diary");
        return [&to] {
            fs::create_directories(to / "extra/empty");
            std::ofstream(to / "extra/note") << "late";
        };
    }

private:
    struct contents {
        shared_bytes mark;
        std::vector<std::string> lines;
        void serialize(auto& ar) { ar(mark, lines); }
    };

    fs::path file_;
    store_counts& counts_;
    contents saved_;
};
static_assert(stored_machine<filed_diary> && !stored_machine<diary<>>);

class stored_nodes : public nodes {
public:
    explicit stored_nodes(std::uint64_t founders, std::uint64_t log_bytes_max = 64 << 20)
        : nodes(founders), log_bytes_max_(log_bytes_max) {
        for (store_counts& c : counts_by_node)
            c.applies = c.checkpoints = c.commit_throws = c.checkpoint_throws = c.copies_nothing = c.doubles_lines =
                false;
        for (std::uint64_t id = 1; id <= founders; ++id) run(id);
        for (std::uint64_t id = 1; id <= founders; ++id) lines(id);
    }

    ~stored_nodes() { apply_gate.open(); }

    void run(std::uint64_t id, const std::string& found_anew = {}) {
        cluster_options o = options(id);
        o.found_anew = found_anew;
        o.log_bytes_max = log_bytes_max_;
        all_[id] = started<filed_diary>(o);
    }
    void stop(std::uint64_t id) {
        get(at(id).async_stop(use_future));
        all_.erase(id);
    }
    cluster<filed_diary>& at(std::uint64_t id) { return *all_.at(id); }
    void add(std::uint64_t id, int count, std::size_t bytes = 1) {
        for (int i = 0; i < count; ++i) get(at(id).async_apply(std::string(bytes, 'x'), use_future));
    }
    std::vector<std::string> lines(std::uint64_t id) { return lines_of(at(id)); }
    void await_cut(std::uint64_t id, log_index beyond = {}) {
        get(at(id).async_wait_status([=](const cluster_status& s) { return s.log_base > beyond; }, use_future));
    }
    fs::path store(std::uint64_t id) const { return fs::path(directory(id)) / "store"; }
    /// Why a start is refused.
    template <class Machine = filed_diary>
    std::string refusal(std::uint64_t id, const std::string& found_anew = {}) {
        cluster_options o = options(id);
        o.found_anew = found_anew;
        const auto node = make<Machine>(o);
        CHECK(error_of(node->async_start(use_future)));
        return node->failure();
    }

private:
    std::uint64_t log_bytes_max_;
    std::map<std::uint64_t, std::unique_ptr<cluster<filed_diary>>> all_;
};

constexpr std::uint64_t short_log = 16 << 10;

int checkpoints_made() {
    int sum = 0;
    for (const store_counts& c : counts_by_node) sum += c.checkpoints;
    return sum;
}
bool soon(const auto& holds) {
    const auto deadline = std::chrono::steady_clock::now() + 60s;
    while (!holds() && std::chrono::steady_clock::now() < deadline) std::this_thread::sleep_for(5ms);
    return holds();
}
bool has_text(const std::string& text, const std::string& part) { return text.find(part) != std::string::npos; }

}  // namespace

TEST_CASE("a machine on disk applies nothing again after a stop, and keeps its sessions") {
    stored_nodes n(1);
    n.add(1, 10);
    const request_id request{get(n.at(1).async_open_session(use_future)), 1};
    CHECK(get(n.at(1).async_apply_once(request, "once", use_future)) == 11);
    n.stop(1);
    n.run(1);
    CHECK(get(n.at(1).async_apply_once(request, "once", use_future)) == 11);
    CHECK(n.lines(1).size() == 11);
    CHECK(counts_by_node[1].applies == 11);
}

TEST_CASE("the log is cut without a checkpoint, also by a node that restarts often") {
    stored_nodes n(1, short_log);
    for (int run = 0; run < 8; ++run) {
        n.add(1, 4, 1000);
        n.stop(1);
        n.run(1);
    }
    n.await_cut(1);
    CHECK(n.lines(1).size() == 32);
    CHECK(checkpoints_made() == 0);
}

TEST_CASE("a node that was away gets a checkpoint, and all old directories go") {
    stored_nodes n(3, short_log);
    const log_index left = get(n.at(3).async_status(use_future)).log_end.index;
    n.stop(3);
    n.add(1, 40, 100'000);
    for (const std::uint64_t id : {1U, 2U}) n.await_cut(id, left + 5);
    CHECK(checkpoints_made() == 0);
    n.run(3);
    CHECK(n.lines(3) == n.lines(1));
    CHECK(checkpoints_made() >= 1);
    CHECK(soon([&] { return !fs::exists(n.store(3) / "1"); }));
    const fs::path installed = *fs::directory_iterator(n.store(3));
    CHECK(fs::file_size(installed / "extra/note") == 4);
    CHECK(fs::is_directory(installed / "extra/empty"));
    for (const std::uint64_t id : {1U, 2U})
        CHECK(soon([&] { return std::distance(fs::directory_iterator(n.store(id)), {}) == 1; }));
    n.add(3, 1);
    n.stop(3);
    n.run(3);
    CHECK(n.lines(3).size() == 41);
}

TEST_CASE("a removed machine comes back from the log") {
    stored_nodes n(1);
    n.add(1, 5);
    n.stop(1);
    n.run(1);
    n.stop(1);
    fs::remove_all(n.store(1));
    n.run(1);
    CHECK(n.lines(1).size() == 5);
    CHECK(n.reported("has lost the entries after index 0: this node applies them again"));
}

TEST_CASE("a machine that is older than the log comes back from another member") {
    stored_nodes n(3, short_log);
    n.add(3, 40, 1000);
    n.await_cut(3);
    n.stop(3);
    fs::remove_all(n.store(3));
    n.run(3);
    CHECK(get(n.at(3).async_read_local([](const filed_diary& d) { return d.lines.size(); }, use_future)) == 40);
    CHECK(n.reported("this node needs a copy from another member"));
    n.stop(1);
    n.add(3, 1);  // node 3 has kept its vote
    CHECK(n.lines(2).size() == 41);
}

TEST_CASE("a machine comes back from another member if its own checkpoint is gone too") {
    stored_nodes n(3);
    n.add(3, 2);
    get(n.at(3).async_snapshot(use_future));
    n.stop(3);
    fs::remove_all(n.store(3));
    fs::remove_all(n.directory(3) + "/chunks");
    n.run(3);
    CHECK(n.lines(3).size() == 2);
    CHECK(n.reported("cannot be read from the chunk store"));
}

TEST_CASE("the only member stops if its machine is older than its log") {
    stored_nodes n(1, short_log);
    n.add(1, 40, 1000);
    n.await_cut(1);
    n.stop(1);
    fs::rename(n.store(1), n.directory(1) + "/aside");
    n.run(1);
    CHECK(error_of(n.at(1).async_stopped(use_future)) == errc::corrupt);
    CHECK(has_text(n.at(1).failure(), "no other member has it"));
    fs::remove_all(n.store(1));
    fs::rename(n.directory(1) + "/aside", n.store(1));
    n.run(1);
    CHECK(n.lines(1).size() == 40);
}

TEST_CASE("a machine that is ahead of the log reveals the loss, and is not applied twice") {
    stored_nodes n(1);
    n.add(1, 2);
    n.stop(1);
    const std::string wal = n.directory(1) + "/wal", old = n.directory(1) + "/old";
    fs::copy(wal, old);
    n.run(1);
    n.add(1, 3);
    n.stop(1);
    fs::remove_all(wal);
    fs::rename(old, wal);
    fs::remove(n.directory(1) + "/applied");
    for (int start = 0; start < 2; ++start) CHECK(has_text(n.refusal(1), "has lost entries"));
    n.run(1, "after the loss");
    n.add(1, 1);
    CHECK(n.lines(1).size() == 6);
}

TEST_CASE("a failed commit stops one node, which starts again later") {
    stored_nodes n(3);
    counts_by_node[2].commit_throws = true;
    (void)error_of(n.at(1).async_apply("a", use_future));
    CHECK(error_of(n.at(2).async_stopped(use_future)) == errc::machine_failed);
    CHECK(n.at(2).failure() == "the machine failed in commit(), this node stops (the disk is full)");
    n.add(1, 1);
    counts_by_node[2].commit_throws = false;
    n.run(2);
    CHECK(n.lines(2) == n.lines(1));
}

TEST_CASE("a failed checkpoint stops nothing") {
    stored_nodes n(1);
    n.add(1, 3);
    counts_by_node[1].checkpoint_throws = true;
    CHECK(error_of(n.at(1).async_snapshot(use_future)) == errc::machine_failed);
    n.await_cut(1);
    CHECK(n.reported("this node cannot make a checkpoint (no copy)"));
    n.add(1, 1);
    CHECK(soon([&] { return std::distance(fs::directory_iterator(n.store(1)), {}) == 1; }));
}

TEST_CASE("a leader that cannot make a checkpoint hands over to one that can") {
    stored_nodes n(3, short_log);
    const log_index left = get(n.at(3).async_status(use_future)).log_end.index;
    n.stop(3);
    n.add(1, 40, 1000);
    for (const std::uint64_t id : {1U, 2U}) n.await_cut(id, left + 5);
    get(n.at(1).async_transfer_leadership(node_id(1), use_future));
    SECTION("it throws") { counts_by_node[1].checkpoint_throws = true; }
    SECTION("its copy is empty") { counts_by_node[1].copies_nothing = true; }
    SECTION("a read does not end") {
        apply_gate.close();
        n.at(1).async_read([](const filed_diary&) { apply_gate.pass(); }, [](error_code) {});
        apply_gate.await_visitors(1);
    }
    n.run(3);
    CHECK(n.lines(3).size() == 40);
}

TEST_CASE("a leader without a checkpoint also hands over for a member that has lost only its machine") {
    stored_nodes n(3, short_log);
    n.add(2, 40, 1000);
    n.await_cut(2);
    n.stop(2);
    fs::remove_all(n.store(2));
    get(n.at(1).async_transfer_leadership(node_id(1), use_future));
    counts_by_node[1].checkpoint_throws = true;
    n.run(2);
    CHECK(n.lines(2).size() == 40);
}

TEST_CASE("a diverged machine on disk does not start again, nor does its checkpoint") {
    stored_nodes n(3);
    if (GENERATE(false, true)) {  // the majority needs a node that has installed a checkpoint
        n.stop(2);
        n.add(1, 1);
        for (const std::uint64_t id : {1U, 3U}) leave_behind(n.at(id), node_id(2));
        n.run(2);
        n.lines(2);
    }
    counts_by_node[3].doubles_lines = true;
    (void)error_of(n.at(3).async_apply("doubled", use_future));
    counts_by_node[3].doubles_lines = false;
    (void)error_of(n.at(3).async_snapshot(use_future));
    for (int i = 0; i < 1024; ++i) n.at(1).async_apply("fills the window", [](error_code, std::uint64_t) {});
    CHECK(error_of(n.at(3).async_stopped(use_future)));
    n.add(1, 1);
    for (int start = 0; start < 2; ++start) CHECK(has_text(n.refusal(3), "Move " + n.store(3).string() + " away"));
    fs::remove_all(n.store(3));
    for (int start = 0; start < 2; ++start) {
        n.run(3);
        CHECK((n.lines(3) == n.lines(1)));
        n.stop(3);
    }
}

TEST_CASE("the backup of a machine founds a cluster") {
    stored_nodes n(3, short_log);
    const testing::temporary_directory place;
    const fs::path backup = fs::path(place.path()) / "store";
    n.add(1, 3);
    n.stop(1);
    fs::copy(n.store(1), backup, fs::copy_options::recursive);
    n.run(1);
    const log_index saved = get(n.at(1).async_status(use_future)).snapshot;
    n.add(1, 40, 1000);
    for (const std::uint64_t id : {1U, 2U, 3U}) n.await_cut(id, saved);
    for (const std::uint64_t id : {1U, 2U, 3U}) {
        n.stop(id);
        fs::remove_all(n.store(id));
        fs::copy(backup, n.store(id), fs::copy_options::recursive);
    }
    SECTION("after all members have got it, and have said so") {
        for (const std::uint64_t id : {1U, 2U, 3U}) n.run(id);
        CHECK(soon([&] { return n.reported("no member that this node reaches has the machine"); }));
        for (const std::uint64_t id : {1U, 2U, 3U}) n.stop(id);
    }
    SECTION("after an interrupted attempt, which must not lead back to the old cluster") {
        const std::string obstacle = n.directory(1) + "/identity.new";
        fs::create_directory(obstacle);
        CHECK(has_text(n.refusal(1, "restored"), "identity"));
        fs::remove(obstacle);
        CHECK(has_text(n.refusal(1), "restore was interrupted"));
    }
    SECTION("in a directory that has nothing else") {
        fs::remove_all(n.directory(1));
        fs::create_directories(n.store(1));
        CHECK(has_text(n.refusal(1, "restored"), "belongs to no cluster"));
        fs::copy(backup, n.store(1), fs::copy_options::recursive);
    }
    n.run(1, "restored");
    CHECK(n.reported("is a backup of log index " + std::to_string(saved.value) + ": all later commands are lost"));
    n.add(1, 1);
    n.stop(1);
    n.run(1, "restored");
    n.run(4);
    get(n.at(1).async_add_member({node_id(4), n.address(4)}, use_future));
    n.add(4, 1);
    CHECK(n.lines(4).size() == 5);
}

TEST_CASE("the machine of another cluster is refused at the same index too, and at an earlier one") {
    stored_nodes n(1), other(1);
    for (stored_nodes* each : {&n, &other}) {
        each->add(1, 2);
        get(each->at(1).async_snapshot(use_future));
        each->stop(1);
    }
    const fs::path file = n.store(1) / "1/diary", own = n.directory(1) + "/own";
    for (int round = 0; round < 2; ++round) {
        fs::rename(file, own);
        fs::copy(other.store(1) / "1/diary", file);
        CHECK(has_text(n.refusal(1), "belongs to another cluster"));
        fs::rename(own, file);
        n.run(1);
        n.add(1, 2);
        get(n.at(1).async_snapshot(use_future));
        n.stop(1);
    }
}

TEST_CASE("a machine on disk founds a cluster anew, also if the node fails before its next commit") {
    stored_nodes n(3);
    n.add(1, 3);
    for (const std::uint64_t id : {1U, 2U, 3U}) n.stop(id);
    n.run(1);  // records the bookmark, so that the next start need not commit
    n.stop(1);
    counts_by_node[1].commit_throws = true;
    n.run(1, "alone");
    CHECK(error_of(n.at(1).async_stopped(use_future)) == errc::machine_failed);
    counts_by_node[1].commit_throws = false;
    n.run(1);
    n.add(1, 1);
    n.stop(1);
    n.run(1);
    CHECK(n.lines(1).size() == 4);
}

TEST_CASE("a start refuses a damaged machine, a foreign one, and one of the other kind") {
    stored_nodes n(1), other(1);
    n.add(1, 2);
    get(n.at(1).async_snapshot(use_future));
    n.stop(1);
    CHECK(has_text(n.refusal<diary<>>(1), "of a machine on disk"));

    other.add(1, 20);
    other.stop(1);
    const fs::path file = n.store(1) / "1/diary";
    fs::rename(file, n.directory(1) + "/aside");
    fs::copy(other.store(1) / "1/diary", file);
    CHECK(has_text(n.refusal(1), "belongs to another cluster"));
    fs::resize_file(file, 30);
    CHECK(has_text(n.refusal(1), "cannot be opened"));

    fs::remove_all(n.store(1));  // the checkpoint of async_snapshot() is still there
    n.run(1);
    CHECK(n.lines(1).size() == 2);
    n.stop(1);
    n.run(1);
    n.stop(1);
    CHECK(has_text(n.refusal<diary<>>(1), "belongs to a machine on disk"));
}

TEST_CASE("a machine on disk is not rewound, and keeps its commands") {
    stored_nodes n(1);
    n.add(1, 3);
    n.stop(1);
    cluster_options options = n.options(1);
    options.found_anew = "rescue";
    options.found_anew_at = log_index(2);
    CHECK(error_of(n.make<filed_diary>(options)->async_start(use_future)) == errc::unsupported);
    n.run(1);
    CHECK(n.lines(1).size() == 3);
}
