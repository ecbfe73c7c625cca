// A batch with so many files that they share one sync and one watch.
#include <tests/mirror/disk_fixture.hpp>

using namespace lockstep;

namespace {

struct many_files : sync_test::disk_world {
    static constexpr std::uint64_t count = 20;
    static constexpr std::int64_t mtime_ns = 1'000'000'007;

    many_files() {
        make_durable();
        box().set_before_call([this](sim::fs_call call) { ++calls[call]; });
    }

    static sync::disk_action write_step(std::uint64_t n) {
        sync::disk_action step;
        step.what = sync::disk_action::kind::write;
        step.path = std::to_string(n);
        step.content = shared_bytes::copy_of("text");
        step.entry = step.record.id = sync_test::id(n);
        step.record.where = {root_entry, step.path};
        step.record.type = folder::entry_type::file;
        step.record.mode = 0644;
        step.record.mtime_ns = mtime_ns;
        step.record.hash = sha256(step.content.view());
        step.record.size = step.content.size();
        return step;
    }
    sync::disk_result receive(const std::string& prefix = {}) {
        std::vector<sync::disk_action> steps;
        for (std::uint64_t n = 1; n <= count; ++n) steps.emplace_back(write_step(n)).path.insert(0, prefix);
        return materialise(steps);
    }
    sync::disk_result save_and_confirm() {
        std::vector<sync::disk_action> steps;
        for (std::uint64_t n = 1; n <= count; ++n) {
            sync::disk_action& step = steps.emplace_back(write_step(n));
            write(step.path, "text");
            step.what = sync::disk_action::kind::confirm;
            step.sync_content = true;
            step.record = record_at(step.path, n);
        }
        return materialise(steps);
    }
    void check_files_survive_power_failure() {
        box().crash(sim::crash_kind::power);
        CHECK(picture().size() == count);
        for (const auto& [path, file] : picture()) CHECK(file == "file 0644 text");
    }

    std::map<sim::fs_call, std::uint64_t> calls;
};

}  // namespace

TEST_CASE("many files are durable after one sync of their volume") {
    many_files w;
    SECTION("received") { REQUIRE_FALSE(w.receive().fatal); }
    SECTION("saved here") { REQUIRE_FALSE(w.save_and_confirm().fatal); }
    CHECK(w.calls[sim::fs_call::sync_volume] == 1);
    CHECK(w.calls[sim::fs_call::sync_file] <= 1);  // the journal, or the first confirmed file
    w.check_files_survive_power_failure();
}

TEST_CASE("after a failed sync of the volume, the files are built anew and synced one by one") {
    many_files w;
    w.box().fail_at_call(1, errc::io_error, [](sim::fs_call call) { return call == sim::fs_call::sync_volume; });
    const auto failed = w.receive();
    CHECK_FALSE(failed.fatal);
    for (const auto& outcome : failed.outcomes) CHECK(outcome.what == sync::disk_outcome::status::not_tried);
    CHECK(w.picture().empty());
    CHECK(w.staging().empty());

    REQUIRE_FALSE(w.receive().fatal);
    CHECK(w.calls[sim::fs_call::sync_volume] == 1);
    w.check_files_survive_power_failure();
}

TEST_CASE("no more files arrive in a directory that a user has moved away") {
    many_files w;
    w.make_directory("d");
    w.box().set_before_call([&w](sim::fs_call) {
        if (w.disk().find("/r/d/1")) w.rename("d", "away");
    });
    REQUIRE_FALSE(w.receive("d/").fatal);
    CHECK(w.disk().find("/r/away")->entries.size() == 1);
    CHECK(w.staging().empty());
}

TEST_CASE("many files that nobody has touched need no second read") {
    many_files w;
    for (const auto& outcome : w.receive().outcomes)
        CHECK_FALSE(sync::needs_read(outcome.record, w.status(outcome.record.where.name)));
}

TEST_CASE("an edit that keeps size and mtime is found, however soon it follows the arrival of many files") {
    for (int calls_before_edit = 0;; ++calls_before_edit) {
        CAPTURE(calls_before_edit);
        many_files w;
        const auto edit = [&w] {
            w.write("1", "edit");
            w.set_mtime("1", many_files::mtime_ns);
        };
        int left = calls_before_edit;
        w.box().set_before_call([&](sim::fs_call) {
            if (w.disk().find("/r/1") && left-- == 0) edit();
        });
        const auto result = w.receive();
        const bool is_after_batch = left >= 0;
        if (is_after_batch) edit();
        CHECK(sync::needs_read(result.outcomes.front().record, w.status("1")));
        if (is_after_batch) break;
    }
}
