// Keeps the ignore rules of a running node: takes what scans have read, stores the rules for the next start, and
// reports a file that cannot be used. rules_in_force.hpp decides which rules count.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/folder/tree.hpp>
#include <lockstep/mirror/local/callbacks.hpp>
#include <lockstep/mirror/local/local_tree.hpp>
#include <lockstep/mirror/scan/rules_in_force.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace lockstep {

/// Runs on the event loop. Lifetime: all arguments must outlive this object.
class ignore_keeper {
public:
    ignore_keeper(const folder::tree& committed, const sync::local_tree& local, folder_mirror_callbacks& callbacks)
        : committed_(committed), local_(local), callbacks_(callbacks) {}

    /// The first scan comes before the first write. So a node that joins, or that was down when a rule came, would
    /// propose what the rule ignores. It therefore reads the committed rules first, and then calls `ready`.
    void start(std::string stored, unique_function<void()> ready) {
        rules_.restore(std::move(stored));
        const folder::entry* const file = unwritten_file();
        if (!file) return;
        is_starting_ = true;
        auto read = [this, ready = std::move(ready)](const std::optional<shared_bytes>& bytes) {
            if (bytes) rules_.await(sync::rules_of(folder::decode_ignore_file(as_text(bytes->view())).text));
            is_starting_ = false;
            ready();
        };
        callbacks_.read_content(file->content_version, {file->hash, static_cast<std::uint32_t>(file->size)},
                                alive_.guard(std::move(read)));
    }
    /// Whether scans must wait for the call of `ready`.
    bool is_starting() const noexcept { return is_starting_; }

    /// Call with the file as a scan has found it.
    void read(sync::rule_file file, time_point now, std::uint64_t generation) {
        const std::string error_before = rules_.error();
        if (file.doubts != rules_.doubts())
            for (const std::string& doubt : file.doubts) callbacks_.observe({report::level::warning, doubt});
        if (rules_.awaits() && !unwritten_file()) rules_.arrived();
        rules_.read(std::move(file), now, generation);
        store();
        if (rules_.error() == error_before) return;
        const std::string name(folder::ignore_file_name);
        if (rules_.error().empty()) callbacks_.observe({report::level::info, name + " can be used again"});
        else callbacks_.observe({report::level::warning, name + ": " + error()});
    }

    /// See rules_in_force::expire().
    std::optional<std::uint64_t> expire(time_point now) {
        const auto generation = rules_.expire(now);
        store();
        return generation;
    }

    const sync::rules_in_force& rules() const noexcept { return rules_; }
    /// Why the file cannot be used, for a person. Empty if it can.
    std::string error() const {
        if (rules_.error().empty()) return {};
        return rules_.error() + (rules_.has_rules() ? ". The last good rules apply" : ". Nothing is ignored");
    }

private:
    /// The committed file of the rules, if the disk is not known to hold its content.
    const folder::entry* unwritten_file() const {
        const auto id = committed_.child(root_entry, folder::ignore_file_name);
        const folder::entry* const file = id ? committed_.find(*id) : nullptr;
        if (!file || file->type != folder::entry_type::file || !file->manifest.empty()) return nullptr;
        const sync::known_record here = local_.find(*id);
        return file->size > folder::ignore_file_bytes_max || (here && here->hash == file->hash) ? nullptr : file;
    }

    void store() {
        auto text = rules_.take_to_store();
        if (text && callbacks_.store_ignore_rules) callbacks_.store_ignore_rules(std::move(*text));
    }

    const folder::tree& committed_;
    const sync::local_tree& local_;
    folder_mirror_callbacks& callbacks_;
    sync::rules_in_force rules_;
    bool is_starting_ = false;
    lifetime alive_;
};

}  // namespace lockstep
