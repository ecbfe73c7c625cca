// Finds room for contents whose drafts have met a full disk. The packs take such a content only if all of it fits. On
// the file's own disk, a part of it in the packs would take the room that the file needs later.
#pragma once

#include <lockstep/folder/spares/context.hpp>

#include <map>

namespace lockstep::spares {

class room_watch {
public:
    enum class target : std::uint8_t { draft, packs };

    explicit room_watch(context& shared) : context_(shared) {}

    void add(std::uint64_t ticket, std::string volume, std::uint64_t bytes) {
        if (waiting_.try_emplace(ticket, content{std::move(volume), bytes}).second) look_at_ = {};
    }
    void remove(std::uint64_t ticket) { waiting_.erase(ticket); }
    /// The tickets whose contents have room now.
    std::map<std::uint64_t, target> take_found() { return std::exchange(found_, {}); }
    /// Whether a content fits on no disk.
    bool lacks_room() const {
        return std::ranges::any_of(waiting_, [](const auto& w) { return w.second.has_waited; });
    }

    void turn() {
        if (!waiting_.empty() && !is_looking_ && look_at_ <= context_.now()) look();
    }

private:
    static constexpr duration look_again_after = std::chrono::seconds(1);

    struct content {
        std::string volume;
        std::uint64_t bytes = 0;
        bool has_waited = false;
    };
    using free_space = std::map<place, std::optional<std::uint64_t>>;

    void look() {
        is_looking_ = true;
        look_at_ = context_.now() + look_again_after;
        free_space asked{{place{area::state}, std::nullopt}};
        for (const auto& [ticket, c] : waiting_) asked[{area::staging, c.volume}];
        auto job = [asked](files& disk) -> result<free_space> {
            free_space measured = asked;
            for (auto& [folder, bytes] : measured)
                if (const auto free = disk.free_bytes(folder)) bytes = *free;
            return measured;
        };
        context_.run(lane::large, std::move(job), [this](const result<free_space>& measured) {
            is_looking_ = false;
            for (auto& [ticket, c] : waiting_) {
                if (const auto to = choose(c, *measured)) found_[ticket] = *to;
                c.has_waited = true;
            }
            std::erase_if(waiting_, [this](const auto& w) { return found_.contains(w.first); });
        });
    }

    /// A disk that seems to have room right after it refused the draft is not tried again: it may have a quota.
    static std::optional<target> choose(const content& c, const free_space& measured) {
        const auto staging = measured.find({area::staging, c.volume});
        if (staging == measured.end()) return std::nullopt;
        if (c.has_waited && staging->second && c.bytes <= *staging->second) return target::draft;
        const std::optional<std::uint64_t> in_state = measured.at({area::state});
        if (!in_state || c.bytes <= *in_state) return target::packs;
        return std::nullopt;
    }

    context& context_;
    std::map<std::uint64_t, content> waiting_;  ///< by ticket
    std::map<std::uint64_t, target> found_;
    time_point look_at_{};
    bool is_looking_ = false;
};

}  // namespace lockstep::spares
