// Traces the files in a machine's directory. It reads the inodes, so it works while the node is down, and does not
// affect the run.
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/core/checker.hpp>
#include <sim/trace/recorder.hpp>

#include <lockstep/base/checksum.hpp>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::sim {

/// Lifetime: lives until the world's last step, and ends before the machine.
class files_trace final : public checker, private disk_observer {
public:
    static constexpr std::uint64_t listed_max = 40;

    files_trace(trace_recorder& r, machine& m, std::string root) : recorder_(r), machine_(m), root_(std::move(root)) {
        machine_.disk().add_observer(*this);
    }
    ~files_trace() override { machine_.disk().remove_observer(*this); }

    void after_event(world&) override {
        // A start or a crash clears the node's state in the trace, and a power failure changes files without an event.
        const std::uint64_t lives = machine_.starts() + machine_.counts().crashes;
        if (lives != lives_) told_ = {};
        else if (!is_stale_) return;
        lives_ = lives;
        is_stale_ = false;
        listing now;
        if (const inode_ptr top = machine_.disk().find(root_)) list(*top, "", now);
        if (now == told_) return;
        told_ = now;
        recorder_.record(trace_lane::of(machine_.id()), traced::files, "files: " + std::to_string(now.count), {},
                         trace_values().add("files", now.lines).add("file_count", now.count));
    }

private:
    static constexpr std::string_view state_name = ".lockstep";

    struct listing {
        std::string lines;
        std::uint64_t count = 0;
        bool operator==(const listing&) const = default;
    };

    static void list(const disk_inode& directory, const std::string& prefix, listing& out) {
        for (const auto& [name, inode] : directory.entries) {
            if (name == state_name) continue;
            const std::string path = prefix + name + (inode->is_directory() ? "/" : "");
            if (inode->entries.empty()) add(*inode, path, out);
            else list(*inode, path, out);
        }
    }
    static void add(const disk_inode& inode, std::string path, listing& out) {
        ++out.count;
        if (out.count > listed_max) return;
        std::ranges::replace(path, '\n', '?');
        const auto digest = static_cast<std::uint32_t>(checksum(byte_view(inode.content)));
        out.lines += std::to_string(inode.content.size()) + " " + std::to_string(digest) + " " + path + "\n";
    }

    static bool is_in_state(const disk_inode& directory) {
        const inode_ptr parent = directory.parent.lock();
        return directory.name == state_name || (parent && parent->name == state_name);
    }
    void changed(const disk_inode& directory, event_kind, bool, std::uint32_t, std::string_view) override {
        is_stale_ = is_stale_ || !is_in_state(directory);
    }
    void altering(const disk_inode&, alteration how) override { is_stale_ = is_stale_ || how == alteration::decay; }

    trace_recorder& recorder_;
    machine& machine_;
    std::string root_;
    listing told_;
    std::uint64_t lives_ = 0;  ///< the machine's starts and crashes at the last listing
    bool is_stale_ = false;
};

}  // namespace lockstep::sim
