// Chooses whether an arriving content goes into packs or into a draft, and hands drafts to the writer.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/folder/spares/drafts.hpp>
#include <lockstep/folder/spares/room_watch.hpp>
#include <lockstep/folder/spares/spare_keeper.hpp>

namespace lockstep::spares {

class arrivals {
public:
    arrivals(context& shared, drafts& growing, spare_keeper& keeper, progress_note& progress)
        : context_(shared), drafts_(growing), keeper_(keeper), progress_(progress) {}

    void expect(const content_hash& manifest, const content::file_label& file) {
        if (expected_.size() < expected_max) expected_[manifest] = {file, context_.now() + expected_for};
    }
    /// Call when a content enters the tree, and so counts against the budget itself.
    void committed(const content_hash& manifest) {
        if (const auto was = expected_.extract(manifest)) end_promise(was.mapped().file.path);
    }

    bool would_be_thin(const content::file_label& file, bool is_in_tree = false) const {
        const std::uint64_t budget = keeper_.budget();
        if (budget == all_spares || promised_.contains(file.path)) return false;
        const std::uint64_t wanted = keeper_.offered() + promised_bytes_ + (is_in_tree ? 0 : file.size);
        return file.size > budget || context_.is_very_large(file.size) || wanted > budget ||
               context_.can_clone(volume_of(file));
    }

    bool take_ahead(node_id peer, const content::file_label& file, std::optional<std::uint64_t> first,
                    std::span<const content::chunk_ref> chunks) {
        if (!drafts_.is_announced(peer, file.path) && !would_be_thin(file)) {
            promise(file);
            return false;
        }
        const bool is_late = first == 0u && !chunks.empty() && is_here(chunks.front());
        if (first && !is_late) drafts_.announced(peer, file, volume_of(file), *first, chunks);
        return true;
    }

    /// A fetch has `received`, and the writer has `taken`.
    struct request {
        content_hash manifest;
        chunk_list chunks;
        node_id source{};
        unique_function<void(chunk_list)> received{};
        unique_function<void(result<sync::taken_draft>)> taken{};
        entry_id entry{};
        std::string volume{};
    };
    void add(std::uint64_t ticket, request r) {
        requests_.emplace(ticket, std::move(r));
        unrouted_.insert(ticket);
    }

    void cancel(std::uint64_t ticket) {
        const auto r = requests_.extract(ticket);
        unrouted_.erase(ticket);
        room_.remove(ticket);
        if (r && drafting_.erase({r.mapped().manifest, ticket}) != 0 && waiting_for(r.mapped().manifest).empty())
            drafts_.unwant(r.mapped().manifest);
    }

    std::optional<std::uint64_t> drafted(std::uint64_t ticket) const {
        const auto r = requests_.find(ticket);
        if (r == requests_.end() || !drafting_.contains({r->second.manifest, ticket})) return std::nullopt;
        return drafts_.bytes_of(r->second.manifest);
    }

    /// Precondition: the catalog is loaded.
    void turn() {
        for (const drafts::outcome& ended : drafts_.take_outcomes())
            for (const std::uint64_t ticket : waiting_for(ended.manifest)) draft_ended(ticket, ended.error);
        for (const auto& [ticket, target] : room_.take_found()) found_room(ticket, target);
        room_.turn();
        context_.node.set_lacks_room(room_.lacks_room());
        while (!unrouted_.empty()) route(unrouted_.extract(unrouted_.begin()).value());
        if (context_.now() < expire_at_) return;
        expire_at_ = context_.now() + promised_for / 4;
        std::erase_if(expected_, [this](const auto& e) { return e.second.until <= context_.now(); });
        for (auto at = promised_.begin(); at != promised_.end();)
            if (const auto& [path, promise] = *at++; promise.until <= context_.now()) end_promise(path);
    }

    void check_invariants() const {
        std::uint64_t bytes = 0;
        for (const auto& [path, promise] : promised_) bytes += promise.file.size;
        LOCKSTEP_ASSERT(bytes == promised_bytes_);
    }

private:
    static constexpr std::size_t expected_max = 1 << 22;  ///< a snapshot names all its contents at once
    static constexpr duration expected_for = std::chrono::hours(1);
    static constexpr duration promised_for = std::chrono::seconds(60);

    struct expected_file {
        content::file_label file;
        time_point until;
    };

    std::string volume_of(const content::file_label& file) const {
        return sync::volume_of(context_.mirror.local(), file.path);
    }
    bool is_here(const content::chunk_ref& chunk) {
        return context_.node.is_packed(chunk.hash) || known_.use(chunk.hash);
    }
    chunk_list missing_of(const chunk_list& chunks) {
        chunk_list missing = without_runs(chunks);
        std::erase_if(missing, [this](const content::chunk_ref& chunk) { return is_here(chunk); });
        return missing;
    }

    /// Sets a part of the budget aside for a file that is on its way into the packs.
    void promise(const content::file_label& file) {
        if (keeper_.budget() == all_spares) return;
        const auto [at, is_new] = promised_.try_emplace(file.path, expected_file{file, {}});
        at->second.until = context_.now() + promised_for;
        if (is_new) promised_bytes_ += file.size;
    }
    void end_promise(const std::string& path) {
        if (const auto was = promised_.extract(path)) promised_bytes_ -= was.mapped().file.size;
    }

    std::vector<std::uint64_t> waiting_for(const content_hash& manifest) const {
        std::vector<std::uint64_t> tickets;
        for (auto at = drafting_.lower_bound({manifest, 0}); at != drafting_.end() && at->first == manifest; ++at)
            tickets.push_back(at->second);
        return tickets;
    }

    void route(std::uint64_t ticket) {
        request& r = requests_.at(ticket);
        const known_content* const c = known_.find(r.manifest);
        const bool is_in_tree = c && !c->entries.empty();
        if (!c && !r.taken && !expected_.contains(r.manifest)) return receive(ticket, r.chunks);
        if (r.taken && take_draft(ticket)) return;
        content::file_label file{{}, size_of(r.chunks)};
        if (is_in_tree) file.path = context_.node.committed().path_of(c->entries.front()).value_or("");
        else if (expected_.contains(r.manifest)) file.path = expected_.at(r.manifest).file.path;

        chunk_list missing = missing_of(r.chunks);
        const bool is_begun = drafts_.has(r.manifest) || drafts_.is_announced(r.source, file.path);
        const bool is_mostly_new = size_of(missing) > size_of(without_runs(r.chunks)) / 2;
        const bool is_thin = would_be_thin(file, is_in_tree) && !(c && c->closed_files != 0);
        const bool is_arriving = is_in_tree && context_.are_arriving(missing);
        if (!missing.empty() && (is_begun || (is_mostly_new && is_thin && !is_arriving))) {
            drafting_.emplace(r.manifest, ticket);
            if (!r.taken) r.volume = volume_of(file);
            drafts_.want(r.manifest, file, r.volume, r.chunks, r.source);
            return context_.node.turn_soon();
        }
        if (!is_thin && !is_in_tree && !missing.empty()) promise(file);
        if (!r.taken) return receive(ticket, std::move(missing));
        if (!missing.empty()) return give(ticket, sync::taken_draft{.name = {}, .lacks_chunks = true});
        const auto is_packed = [this](const content::chunk_ref& chunk) { return context_.node.is_packed(chunk.hash); };
        if (std::ranges::all_of(r.chunks, is_packed)) give(ticket, sync::taken_draft{});
        else give_thin(ticket, {.name = {}, .equal_file = c ? path_to_clone(*c, r.volume) : std::string()});
    }

    std::string path_to_clone(const known_content& c, const std::string& volume) const {
        if (!context_.can_clone(volume)) return {};
        for (const catalog::user_file& file : known_.user_files(c.hash))
            if (file.at.in == area::directory && file.at.volume == volume) return file.at.name;
        return {};
    }

    /// If the file's disk takes no draft, the packs get the content, once they have room for it.
    void draft_ended(std::uint64_t ticket, error_code why) {
        const auto at = requests_.find(ticket);
        if (at == requests_.end()) return;
        const request& r = at->second;
        if (!why) {
            route_again(ticket);
        } else if (r.taken) {
            give(ticket, why);
        } else if (why == errc::no_space) {
            room_.add(ticket, r.volume, size_of(without_runs(r.chunks)));
        } else if (why != errc::no_content) {
            receive(ticket, missing_of(r.chunks));
        }
    }

    void found_room(std::uint64_t ticket, room_watch::target target) {
        if (!requests_.contains(ticket)) return;
        if (target == room_watch::target::draft) route_again(ticket);
        else receive(ticket, missing_of(requests_.at(ticket).chunks));
    }

    void route_again(std::uint64_t ticket) {
        room_.remove(ticket);
        drafting_.erase({requests_.at(ticket).manifest, ticket});
        unrouted_.insert(ticket);
    }

    /// Returns false if there is no draft for the entry. A draft that this run has not just built is hashed first.
    bool take_draft(std::uint64_t ticket) {
        const request& r = requests_.at(ticket);
        const place at = drafts::place_of(r.manifest, r.volume);
        extra_file* const file = known_.find_extra(at);
        if (!file || file->manifest != r.manifest || catalog::has_failed(*known_.find(r.manifest), at)) return false;
        if (file->taker != root_entry && file->taker != r.entry) return false;
        file->taker = r.entry;
        if (file->checksum) {
            give_thin(ticket, {at.name, std::exchange(file->checksum, std::nullopt)});
            return true;
        }
        sometimes(probe::earlier_draft_taken);
        compare(context_, {at, std::nullopt, r.chunks}, [this, ticket, at, manifest = r.manifest](error_code why) {
            if (why) context_.failed(manifest, at);
            if (!requests_.contains(ticket)) return;
            if (why) unrouted_.insert(ticket);
            else give_thin(ticket, {at.name});
        });
        return true;
    }

    /// Users can destroy the content once the file is in the directory.
    void give_thin(std::uint64_t ticket, const sync::taken_draft& draft) {
        const folder::entry* const e = context_.node.committed().find(requests_.at(ticket).entry);
        progress_.record(e ? e->content_version : context_.node.applied().index, [this, ticket, draft] {
            if (requests_.contains(ticket)) give(ticket, draft);
        });
    }

    void give(std::uint64_t ticket, result<sync::taken_draft> draft) {
        const auto done = std::move(requests_.at(ticket).taken);
        cancel(ticket);
        done(std::move(draft));
    }
    void receive(std::uint64_t ticket, chunk_list for_packs) {
        const auto done = std::move(requests_.at(ticket).received);
        cancel(ticket);
        done(std::move(for_packs));
    }

    context& context_;
    catalog& known_ = context_.known;
    drafts& drafts_;
    spare_keeper& keeper_;
    progress_note& progress_;
    room_watch room_{context_};
    std::map<std::uint64_t, request> requests_;
    std::set<std::uint64_t> unrouted_;
    std::set<std::pair<content_hash, std::uint64_t>> drafting_;  ///< manifests, and the tickets that wait for them
    std::map<content_hash, expected_file> expected_;
    std::map<std::string, expected_file> promised_;
    std::uint64_t promised_bytes_ = 0;
    time_point expire_at_{};
};

}  // namespace lockstep::spares
