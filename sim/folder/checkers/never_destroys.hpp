// Checks that a node never removes or overwrites its last durable copy of a chunk that the tree or its history needs.
// A chunk is exempt while the node may not know yet that its user has changed a file with it.
// Source: docs/internals/decisions/0035-stored-once.md.
#pragma once

#include <sim/folder/checkers/disk_checker.hpp>
#include <sim/folder/checkers/disk_chunks.hpp>

#include <functional>
#include <string>

namespace lockstep::sim {

class never_destroys final : public disk_checker {
public:
    /// Tells whether the node must keep the content with this hash now.
    using need = std::function<bool(const content_hash&)>;

    never_destroys(world& w, node_id node, sim_disk& disk, disk_chunks& chunks, const chunked_contents& contents,
                   need is_needed)
        : disk_checker(w, disk, node), chunks_(chunks), contents_(contents), is_needed_(std::move(is_needed)) {}

    /// A twin is no copy, so a file is destroyed when it becomes one.
    void changed(const disk_inode& directory, event_kind kind, bool, std::uint32_t, std::string_view name) override {
        if (kind != event_kind::moved_to || !disk_chunks::is_twin(name)) return;
        const auto found = chunks_.files().find(directory.entries.at(std::string(name))->serial);
        if (found != chunks_.files().end()) check_loss(found->second, /*own_copies=*/0);
    }
    void altering(const disk_inode& inode, alteration how) override {
        if (disk_.actor() == sim_disk::user || how == alteration::append || !chunks_.may_count(inode)) return;
        if (how == alteration::unlink && inode.links > 1) return;
        const auto found = chunks_.files().find(inode.serial);
        if (found == chunks_.files().end() || found->second.in == disk_chunks::reach::twins) return;
        const disk_chunks::known_file& file = found->second;
        const bool is_pack = file.in == disk_chunks::reach::packs;
        if (is_pack && how != alteration::unlink) return;     // only a tail that never counted is cut off
        if (!is_pack && chunks_.has_part(file.hash)) return;  // a rename replaces it by its equal
        check_loss(file, /*own_copies=*/1);
    }

private:
    void check_loss(const disk_chunks::known_file& file, std::size_t own_copies) {
        if (!file.chunks.empty() && !chunks_.is_excused(file.chunks.front()) &&
            std::ranges::any_of(contents_.with(file.chunks.front()), is_needed_))
            world_.judged(checker_id::never_destroys);
        const std::string where = file.in == disk_chunks::reach::packs ? "a pack" : "a file";
        for (const content_hash& chunk : file.chunks)
            if (chunks_.count(chunk) == own_copies && !chunks_.is_excused(chunk)) check(chunk, where);
    }

    void check(const content_hash& chunk, const std::string& where) {
        for (const content_hash& hash : contents_.with(chunk)) {
            if (!is_needed_(hash)) continue;
            const chunked_content& c = *contents_.find(hash);
            wrong("destroys " + where + " with its last durable copy of a chunk of " + c.path +
                  ", committed at index " + std::to_string(c.first.value));
        }
    }

    disk_chunks& chunks_;
    const chunked_contents& contents_;
    need is_needed_;
};

}  // namespace lockstep::sim
