#include <tests/catch.hpp>

#include <lockstep/folder/history/survey.hpp>

#include <map>

using namespace lockstep;
using namespace lockstep::history;
using namespace std::chrono_literals;

namespace {

/// Files that are saved and removed at given times. A content is its name.
class saved_files {
public:
    using time = std::chrono::milliseconds;

    void save(time at, const std::string& path, const std::string& content) {
        folder::entry e;
        e.id = files_[path] ? files_[path]->entry.id : entry_id{{node_id(1), 1}, last().value + 1};
        e.where.name = path;
        e.size = content.size();
        e.hash = sha256(as_bytes(content));
        e.content_version = last() + 1;
        names_[e.hash] = content;
        add(at, path, placed_entry{e, path});
    }
    void remove(time at, const std::string& path) { add(at, path, std::nullopt); }
    log_index last() const { return log_index(records_.size()); }

    /// Moves a file, or a directory without touching what is in it.
    void move(time at, const std::string& from, const std::string& to) {
        std::map<std::string, std::optional<placed_entry>> moved;
        std::erase_if(files_, [&](const auto& item) {
            if (!item.second || !folder::is_within(item.first, from)) return false;
            const std::string path = to + item.first.substr(from.size());
            moved[path] = placed_entry{item.second->entry, path};
            return true;
        });
        folder::entry directory;
        directory.type = folder::entry_type::directory;
        placed_entry before{moved.contains(to) ? moved[to]->entry : directory, from}, after{before.entry, to};
        after.entry.where.name = to;
        files_.merge(moved);
        records_.push_back({.at = {last() + 1, at.count(), at.count()}, .edits = {{before, after}}});
    }
    void make_last_a_copy_of(const std::string& path) { records_.back().edits.front().conflict_of = path; }
    void make_last_a_gap() { records_.back().gap_from = last() - 1; }

    survey survey_at(time now, const options& limits = {}) const {
        survey found(limits, now.count());
        for (const stored_record& r : records_) found.add(r);
        return found;
    }
    /// In the order in which they give way.
    std::string kept(survey found, const std::vector<folder::purge>& purges = {}) const {
        purged_contents purged(purges);
        for (; !purged.is_done(); purged.end_pass())
            for (const stored_record& r : records_) purged.add(r);
        std::string all;
        for (const old_content& c : found.take_contents(purged)) all.insert(0, names_.at(c.hash) + " ");
        return all;
    }

private:
    void add(time at, const std::string& path, const std::optional<placed_entry>& now) {
        records_.push_back({.at = {last() + 1, at.count(), at.count()},
                            .previous = last(),
                            .edits = {{std::exchange(files_[path], now), now}}});
    }

    std::map<std::string, std::optional<placed_entry>> files_;
    std::map<content_hash, std::string> names_;
    std::vector<stored_record> records_;
};

}  // namespace

TEST_CASE("all old contents stay until they expire, and the briefest give way first") {
    saved_files f;
    f.save(59min + 10s, "a", "hour");
    f.save(60min + 10s, "a", "minute");
    f.save(61min + 10s, "b", "removed");
    f.remove(61min + 11s, "b");
    f.save(61min + 12s, "a", "older");
    f.save(61min + 13s, "a", "newer");
    f.save(61min + 14s, "a", "current");
    CHECK(f.kept(f.survey_at(62min)) == "older newer removed minute hour ");
    CHECK(f.kept(f.survey_at(29 * 24h)) == "older newer removed minute hour ");
    CHECK(f.survey_at(26h).next_expiry_ms() == std::chrono::milliseconds(30 * 24h + 59min + 10s).count());
    CHECK(f.kept(f.survey_at(31 * 24h)).empty());
    CHECK(f.survey_at(29 * 24h).last_to_drop(1 << 20) == log_index{});
    CHECK(f.survey_at(31 * 24h).last_to_drop(1 << 20) == f.last());
}

TEST_CASE("the last content of a removed file is ranked by the life of the file") {
    saved_files f;
    f.save(10min, "old", "first");
    f.save(70min + 1s, "young", "");
    f.save(80min + 1s, "old", "second");
    f.save(80min + 2s, "old", "last");
    f.save(80min + 2s, "young", "young");
    for (const char* path : {"old", "young"}) f.remove(80min + 3s, path);
    CHECK(f.kept(f.survey_at(48h)) == "second young first last ");
}

TEST_CASE("with an age of 0 only records stay, for an hour") {
    saved_files f;
    f.save(1s, "a", "old");
    f.save(2s, "a", "new");
    CHECK(f.kept(f.survey_at(2s, {.age = {}})).empty());
    CHECK(f.survey_at(1h, {.age = {}}).last_to_drop(1 << 20) == log_index{});
    CHECK(f.survey_at(1h + 1s, {.age = {}}).last_to_drop(1 << 20) == log_index(1));
}

TEST_CASE("a purge drops the former contents of a path under every name, but not what ends later") {
    saved_files f;
    f.save(1s, "keys/a", "secret");
    f.save(2s, "copy", "secret");
    f.save(3s, "keys/b", "current");
    f.save(4s, "keys2", "neighbour");
    for (const char* path : {"keys/a", "copy", "keys2"}) f.remove(5s, path);
    const folder::purge purge{f.last(), {}, "keys"};
    f.remove(6s, "keys/b");
    CHECK(f.kept(f.survey_at(7s)) == "secret neighbour current ");
    CHECK(f.kept(f.survey_at(7s), {purge}) == "neighbour current ");
}

TEST_CASE("a purge follows the moves of files and directories in both directions") {
    saved_files f;
    f.save(1s, "download", "draft");
    f.save(1s, "download", "renamed");
    f.save(1s, "new/sub/pem", "before");
    f.save(1s, "new/sub/pem", "between");
    f.move(2s, "new", "keys");
    f.move(2s, "download", "keys/id");
    f.save(3s, "new/other", "reused");
    f.save(3s, "old/other", "earlier");
    for (const char* path : {"new/other", "old/other"}) f.remove(3s, path);
    f.move(4s, "keys", "old");
    for (const char* path : {"old/id", "old/sub/pem"}) f.remove(5s, path);
    CHECK(f.kept(f.survey_at(6s), {{f.last(), {}, "keys"}}) == "reused earlier ");
    CHECK(f.kept(f.survey_at(6s), {{f.last(), {}, "keys/id"}}) == "before reused earlier between ");
}

TEST_CASE("a purge takes the conflict copies of a file, also those from before its rename") {
    saved_files f;
    f.save(1s, "draft", "winner");
    f.save(1s, "draft.conflict-n2-2", "loser");
    f.make_last_a_copy_of("draft");
    f.move(2s, "draft", "db.conf");
    f.save(3s, "db.conflict-n2-4.conf", "unrecorded");
    f.save(3s, "db.conflict-notes.conf", "notes");
    for (const char* path : {"db.conf", "draft.conflict-n2-2", "db.conflict-n2-4.conf", "db.conflict-notes.conf"})
        f.remove(4s, path);
    CHECK(f.kept(f.survey_at(5s), {{f.last(), {}, "db.conf"}}) == "notes ");
}

TEST_CASE("a purge spares a file that becomes a conflict copy of the purged path only later") {
    saved_files f;
    f.save(1s, "key", "secret");
    f.save(1s, "plan", "draft");
    f.save(2s, "key", "public");
    f.save(2s, "plan", "final");
    const folder::purge earlier{f.last(), {}, "key"};
    f.move(3s, "plan", "key.conflict-n2-5");
    f.make_last_a_copy_of("key");
    const folder::purge later{f.last(), {}, "key"};
    f.save(4s, "key", "current");
    CHECK(f.kept(f.survey_at(5s), {earlier}) == "draft public ");
    CHECK(f.kept(f.survey_at(5s), {earlier, later}) == "public ");
}

TEST_CASE("a purge takes what was removed in a gap, whose names are unknown") {
    saved_files f;
    f.save(1s, "download", "secret");
    f.save(1s, "plan", "plan");
    f.remove(2s, "plan");
    f.remove(3s, "download");
    f.make_last_a_gap();
    CHECK(f.kept(f.survey_at(4s), {{f.last(), {}, "key"}}) == "plan ");
}

TEST_CASE("the oldest records go when all of them exceed their limit") {
    saved_files f;
    for (int i = 0; i < 1000; ++i) f.save(1s, "a", std::to_string(i));
    const survey found = f.survey_at(2s);
    const std::uint64_t kept = f.last() - found.last_to_drop(100'000);
    CHECK(kept <= 100'000 / 440);
    CHECK(kept >= 90'000 / 450);
    CHECK(found.last_to_drop(0) == f.last());
}
