// Tests the write patterns of various programs. Readers on a peer must see only complete files.
#include <tests/traps/three_nodes.hpp>

#include <sys/mman.h>

#include <atomic>
#include <thread>

using namespace traps_test;

namespace {

/// A thread that reads a file repeatedly and records the first invalid content.
class reader {
public:
    /// `judge` returns an error message, or an empty string for valid content. A missing file is an error.
    reader(fs::path path, std::function<std::string(const std::string&)> judge)
        : thread_([this, path = std::move(path), judge = std::move(judge)] {
              while (!over_) {
                  std::string wrong = "missing";
                  if (std::ifstream file(path, std::ios::binary); file) {
                      std::ostringstream text;
                      text << file.rdbuf();
                      wrong = judge(text.str());
                  }
                  ++reads_;
                  if (!wrong.empty() && wrong_.empty()) wrong_ = "at read " + std::to_string(reads_) + ": " + wrong;
                  pause(milliseconds(1));
              }
          }) {}
    reader(const reader&) = delete;
    reader& operator=(const reader&) = delete;
    ~reader() { stop(); }

    /// Stops reading and returns the first error, or an empty string.
    std::string wrong() {
        stop();
        CHECK(reads_ > 20);
        return wrong_;
    }

private:
    void stop() {
        over_ = true;
        if (thread_.joinable()) thread_.join();
    }

    std::atomic<bool> over_{false};
    std::atomic<int> reads_{0};
    std::string wrong_;  ///< only the thread may access this until it is joined
    std::thread thread_;
};

/// Returns a document whose first line is its version. The version determines the length and the fill character.
std::string document(int version) {
    return std::to_string(version) + "\n" +
           std::string(static_cast<std::size_t>(3000 + version * 37 % 5000), char('a' + version % 26));
}

std::string judge_document(const std::string& text) {
    const int version = std::atoi(text.c_str());
    return text == document(version) ? "" : "of " + std::to_string(text.size()) + " bytes: " + text.substr(0, 10);
}

constexpr std::size_t block = 4096;
constexpr std::size_t blocks = 256;

/// Returns the content of a large file in which every eight bytes hold the version number.
std::string numbered(std::uint64_t version) {
    std::string text(block * blocks, '\0');
    for (std::size_t at = 0; at < text.size(); at += sizeof version)
        std::memcpy(text.data() + at, &version, sizeof version);
    return text;
}

/// Checks that the content could have existed during a front-to-back rewrite. The version may only drop by one, at most
/// `steps_max` times.
std::string judge_numbered(const std::string& text, std::uint64_t steps_max) {
    if (text.size() != block * blocks) return "of " + std::to_string(text.size()) + " bytes";
    std::uint64_t before = 0, changes = 0;
    for (std::size_t at = 0; at < text.size(); at += sizeof before) {
        std::uint64_t version = 0;
        std::memcpy(&version, text.data() + at, sizeof version);
        if (at > 0 && version != before) {
            if (version + 1 != before || ++changes > steps_max)
                return "version " + std::to_string(before) + " is followed by " + std::to_string(version) + " at " +
                       std::to_string(at);
        }
        before = version;
    }
    return {};
}

/// One editor's saves of a document on node 1.
struct editor {
    fs::path beside(const char* name) const { return nodes.dir(1) / name; }
    /// Runs the part of a save in which the document has no name. If that takes longer than the grace period, the file
    /// counts as removed, and disappears on peers too.
    void without_a_name(const std::function<void()>& f) {
        const auto begun = steady::now();
        f();
        if (steady::now() - begun > milliseconds(15)) may_look_removed = true;
    }

    three_nodes nodes;
    const fs::path file = beside("document");
    int version = 1;
    bool may_look_removed = false;   ///< the machine held the editor up while the document had no name
    bool may_look_complete = false;  ///< the machine held the editor up in the midst of writing the document
};

/// Checks that a reader on a peer sees only complete versions while `save_many` runs. If a stall of the editor explains
/// the reader's error, the attempt proves nothing, and is repeated.
void check_saves(const std::function<void(editor&)>& save_many) {
    constexpr int attempts_max = 8;
    std::string wrong;
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
        editor e;
        write(e.file, document(e.version));
        e.nodes.settle();
        reader there(e.nodes.dir(3) / "document", judge_document);
        save_many(e);
        e.nodes.settle();
        CHECK(text_of(e.nodes.dir(3) / "document") == document(e.version - 1));
        for (int id : {1, 2, 3}) CHECK(tree_of(e.nodes.dir(id)).size() == 1);
        CHECK(e.nodes.number(1, "conflicts") == 0);
        wrong = there.wrong();
        const bool is_explained = wrong.ends_with("missing") ? e.may_look_removed : e.may_look_complete;
        if (wrong.empty() || !is_explained) break;
    }
    CHECK(wrong == "");
}

void save_like_vim(editor& e) {
    for (; e.version < 60; ++e.version) {
        write(e.beside("4913"), "");
        fs::remove(e.beside("4913"));
        e.without_a_name([&] {
            fs::rename(e.file, e.beside("document~"));
            write(e.file, document(e.version));
        });
        fs::permissions(e.file, fs::perms(0644));
        fs::remove(e.beside("document~"));
        if (e.version % 4 == 0) REQUIRE(e.nodes.barrier(1).code == 0);
    }
}

void save_like_nano(editor& e) {
    for (; e.version < 60; ++e.version) {
        auto last = steady::now();
        const std::string text = document(e.version);
        const opened out(e.file, O_WRONLY | O_TRUNC);
        for (std::size_t at = 0; at < text.size(); at += 512) {
            const auto size = std::min<std::size_t>(512, text.size() - at);
            REQUIRE(::write(out.fd, text.data() + at, size) == static_cast<ssize_t>(size));
            if (at % 2048 == 0) pause(milliseconds(e.version % 12));
            // An open file that is not written for half a second counts as completely saved.
            if (steady::now() - last > milliseconds(400)) e.may_look_complete = true;
            last = steady::now();
        }
    }
}

void save_like_gedit(editor& e) {
    for (; e.version < 200; ++e.version) {
        write(e.beside(".goutputstream-X"), document(e.version));
        fs::rename(e.beside(".goutputstream-X"), e.file);
        if (e.version % 20 == 0) REQUIRE(e.nodes.barrier(1).code == 0);
    }
}

void save_like_libreoffice(editor& e) {
    for (; e.version < 60; ++e.version) {
        write(e.beside(".~lock.document#"), "me");
        write(e.beside("lu1.tmp"), document(e.version));
        e.without_a_name([&] {
            fs::rename(e.file, e.beside("lu2.tmp"));
            fs::rename(e.beside("lu1.tmp"), e.file);
        });
        fs::remove(e.beside("lu2.tmp"));
        fs::remove(e.beside(".~lock.document#"));
        if (e.version % 4 == 0) REQUIRE(e.nodes.barrier(1).code == 0);
    }
}

}  // namespace

TEST_CASE("row 8: a reader on a peer sees only complete files, whichever way an editor saves") {
    SECTION("vim: rename the old file to a backup, write the new file, remove the backup") {
        check_saves(save_like_vim);
    }
    SECTION("nano: in place, in small pieces") { check_saves(save_like_nano); }
    SECTION("gedit: a new file is renamed over the old one") { check_saves(save_like_gedit); }
    SECTION("LibreOffice: a lock file, a temporary file, and two renames") { check_saves(save_like_libreoffice); }
}

TEST_CASE("row 9: a log that stays open is replicated promptly, and peers see only prefixes of it") {
    three_nodes nodes;
    const auto log = nodes.dir(1) / "log";
    std::string all;
    for (int line = 0; line < 20'000; ++line) all += "line " + std::to_string(line) + "\n";
    write(log, "");
    nodes.settle();
    reader there(nodes.dir(3) / "log", [&](const std::string& text) {
        return text == all.substr(0, text.size()) ? "" : "not a prefix: " + text.substr(0, 40);
    });
    {
        const opened out(log, O_WRONLY | O_APPEND);
        std::size_t at = 0;
        const auto append = [&](std::size_t bytes) {
            REQUIRE(::write(out.fd, all.data() + at, bytes) == static_cast<ssize_t>(bytes));
            at += bytes;
        };
        // The writer never pauses, and yet its lines arrive again and again.
        for (int round = 0; round < 3; ++round) {
            const std::size_t written = at;
            REQUIRE(within(patience, [&] {
                append(7);
                return fs::file_size(nodes.dir(3) / "log") > written;
            }));
        }
        // The last write before a pause arrives without a close.
        append(7);
        CHECK(within(patience, [&] { return fs::file_size(nodes.dir(3) / "log") == at; }));
        append(7);
    }
    nodes.settle();
    const auto commands = nodes.commands();
    for (int i = 0; i < 20; ++i) opened(log, O_WRONLY | O_APPEND);
    nodes.settle();
    CHECK(nodes.commands() == commands);
    CHECK(there.wrong() == "");
}

TEST_CASE("row 10: writes through a memory mapping are replicated after munmap()") {
    three_nodes nodes;
    const auto file = nodes.dir(1) / "mapped";
    const std::size_t size = 64 << 10;
    write(file, std::string(size, 'a'));
    nodes.settle();
    const auto map = [&](int fd) {
        void* at = ::mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        REQUIRE(at != MAP_FAILED);
        return static_cast<char*>(at);
    };
    char* at = nullptr;
    {
        const opened mapped(file, O_RDWR);
        at = map(mapped.fd);
        std::memset(at, 'b', size / 2);
    }
    // The descriptor is closed, the mapping still writes.
    std::memset(at, 'c', size);
    ::munmap(at, size);
    CHECK(within(patience, [&] { return text_of(nodes.dir(3) / "mapped") == std::string(size, 'c'); }));
    nodes.settle();
    {
        const opened mapped(file, O_RDWR);
        at = map(mapped.fd);
        at[size - 1] = 'd';
        ::munmap(at, size);
        at = map(mapped.fd);
        at[0] = 'd';
        ::munmap(at, size);
    }
    nodes.settle();
    CHECK(text_of(nodes.dir(2) / "mapped") == "d" + std::string(size - 2, 'c') + "d");
}

TEST_CASE("row 11: a file that is being rewritten is replicated as it was at one moment") {
    three_nodes nodes;
    const auto file = nodes.dir(1) / "big";
    std::uint64_t version = 1;
    write(file, numbered(version));
    nodes.settle();
    const auto save = [&](int fd) {
        const std::string text = numbered(++version);
        REQUIRE(::pwrite(fd, text.data(), text.size(), 0) == static_cast<ssize_t>(text.size()));
    };
    const auto until = steady::now() + seconds(5);
    SECTION("opened and closed for each version") {
        reader there(nodes.dir(3) / "big", [](const std::string& text) { return judge_numbered(text, 0); });
        while (steady::now() < until) save(opened(file, O_WRONLY).fd);
        nodes.settle();
        CHECK(there.wrong() == "");
    }
    SECTION("held open all the time") {
        reader there(nodes.dir(3) / "big", [](const std::string& text) { return judge_numbered(text, 1); });
        {
            const opened held(file, O_WRONLY);
            while (steady::now() < until) save(held.fd);
        }
        nodes.settle();
        CHECK(there.wrong() == "");
    }
    CHECK(text_of(nodes.dir(3) / "big") == numbered(version));
}

TEST_CASE("continuous edits on one node block neither barriers nor other nodes' edits") {
    three_nodes nodes;
    std::atomic<bool> over{false};
    std::thread writer([&] {
        for (int k = 0; !over; ++k) {
            write(nodes.dir(1) / ("circle" + std::to_string(k % 1000)), std::to_string(k));
            if (k % 4 == 0) pause(milliseconds(2));
        }
    });
    CHECK(within(seconds(90), [&] { return nodes.commands() > 2000; }));
    CHECK(nodes.barrier(2).code == 0);
    CHECK(nodes.barrier(1).code == 0);
    // The delay depends on the disk, so limit the work instead. Only a few rounds of node 1's writes may overtake this
    // edit.
    const std::uint64_t before = nodes.number(3, "files_read");
    write(nodes.dir(2) / "mine", "x");
    CHECK(within(seconds(90), [&] { return fs::exists(nodes.dir(3) / "mine"); }));
    CHECK(nodes.number(3, "files_read") - before < 5000);
    over = true;
    writer.join();
    nodes.settle();
}
