// A random log with its records and its trees, and files in memory to store the records in.
#pragma once

#include <lockstep/folder/history/archive.hpp>

#include <tests/folder/random_history.hpp>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace lockstep::history::test {

struct recorded_log {
    recorded_log(std::uint64_t seed, int steps) {
        folder::test::history log;
        folder::tree tree;
        trees.push_back(tree);
        for (const folder::command& c : folder::test::run(seed, steps, log, [](auto&&...) {})) {
            const log_index index(trees.size());
            std::vector<folder::entry> former;
            const folder::outcome outcome = folder::apply(tree, index, c, former);
            trees.push_back(tree);
            if (outcome.touched.empty()) continue;
            const log_index previous = records.empty() ? log_index{} : records.back().at.index;
            records.push_back({point_at(index), previous, c.session.node, std::nullopt, tree.bytes(), tree.size(),
                               edits_of(c, outcome, former, tree)});
        }
    }

    const folder::tree& tree_at(log_index index) const { return trees.at(index.value); }
    point point_at(log_index index) const {
        const auto time = static_cast<std::int64_t>(index.value);
        return {index, time, time, tree_at(index).entries_digest()};
    }
    log_index last() const { return records.back().at.index; }

    std::vector<folder::tree> trees;  ///< by index
    std::vector<stored_record> records;
};

struct memory_disk {
    std::map<std::string, byte_buffer> files;
    bool is_full = false;
    std::map<std::string, byte_buffer> synced;  ///< what a power failure leaves
    std::set<std::string> spoiled;              ///< by a failed sync: later syncs write nothing
    int calls_to_failure = 0;
    bool lacks_descriptors = false;

    bool fails() { return --calls_to_failure == 0; }
};

class memory_files final : public files {
public:
    explicit memory_files(memory_disk& disk) : disk_(disk) {}

    result<std::vector<std::string>> list() override {
        if (disk_.fails()) return make_error_code(errc::io_error);
        if (disk_.lacks_descriptors) return make_error_code(errc::too_many_open_files);
        std::vector<std::string> names;
        for (const auto& [name, bytes] : disk_.files) names.push_back(name);
        return names;
    }
    result<beginning> read(const std::string& name, std::uint64_t bytes_max) override {
        if (disk_.fails()) return make_error_code(errc::io_error);
        if (!disk_.files.contains(name)) return make_error_code(errc::not_found);
        beginning out{disk_.files[name], disk_.files[name].size()};
        out.bytes.resize(std::min(out.file_bytes, bytes_max));
        return out;
    }
    result<> write_from(const std::string& name, std::uint64_t at, byte_view bytes) override {
        if (disk_.fails()) return make_error_code(errc::io_error);
        if (at != 0 && !disk_.files.contains(name)) return make_error_code(errc::not_found);
        byte_buffer& file = disk_.files[name];
        if (file.size() < at) return make_error_code(errc::truncated);
        file.resize(at);
        if (disk_.is_full) bytes = bytes.first(bytes.size() / 2);
        file.insert(file.end(), bytes.begin(), bytes.end());
        return disk_.is_full ? result<>(make_error_code(errc::no_space)) : result<>();
    }
    result<> sync(const std::string& name) override {
        if (disk_.fails()) {
            disk_.spoiled.insert(name);
            return make_error_code(errc::io_error);
        }
        if (!disk_.spoiled.contains(name)) disk_.synced[name] = disk_.files.at(name);
        return {};
    }
    result<> rename(const std::string& from, const std::string& to) override {
        disk_.files[to] = disk_.files.at(from);
        disk_.spoiled.erase(to);
        return remove(from);
    }
    result<> remove(const std::string& name) override {
        disk_.files.erase(name);
        disk_.synced.erase(name);
        return {};
    }
    result<std::uint64_t> free_bytes() override { return 0u; }
    bool is_on_disk_of(const std::string&) override { return true; }

private:
    memory_disk& disk_;
};

inline bool have_same_entries(const folder::tree& a, const folder::tree& b) {
    bool same = true;
    diff(a, b, [&](entry_id, const folder::entry*, const folder::entry*) { same = false; });
    return same;
}

}  // namespace lockstep::history::test
