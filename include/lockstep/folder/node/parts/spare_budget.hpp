// Decides which budget for spares a folder_node has, and tells its user how they could take less of a full disk.
#pragma once

#include <lockstep/cluster/codec/member_messages.hpp>
#include <lockstep/cluster/member/member_change.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/folder/node/options.hpp>
#include <lockstep/folder/node/status.hpp>
#include <lockstep/raft/core.hpp>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member>
class spare_budget {
public:
    spare_budget(Member& member, const node_options& options) : member_(member), options_(options) {
        static_assert(detail::offers_core<Member> && detail::offers_log<Member> && detail::offers_membership<Member> &&
                      detail::offers_changes<Member>);
    }

    /// Call once the state is open. Returns the budget, in the form of node_options::spare_max.
    std::optional<std::uint64_t> open(bool state_has_budget) {
        bytes_ = state_has_budget ? options_.spare_max : all_spares;
        return bytes_;
    }

    /// Asks for the log format without which no file goes thin. Call once the consensus core runs, and after each
    /// applied entry. The request then precedes the first edit.
    void turn() {
        if (is_asking_ || !wants_format() || !member_.may_store_configurations()) return;
        // A leader takes no configuration before an entry of its term is committed.
        if (member_.leader() == no_node ||
            member_.core()->term_at(member_.log().commit_index()) != member_.current_term())
            return;
        is_asking_ = true;
        member_.changes().request({.kind = change_request::what::raise_format}, request_timeout,
                                  [this](const change_result&) { is_asking_ = false; });
    }

    /// Logs the advice once each time that a disk becomes full.
    template <class Spares>
    void watch_disk(bool is_full, const Spares& service) {
        if (std::exchange(was_full_, is_full) || !is_full) return;
        if (member_.kind() == member_kind::reader) return;  // files that are aside are the likelier cause
        if (std::string text = advice(service.status()); !text.empty())
            member_.observe(report::level::warning, std::move(text));
    }

    /// Call with a status that has its state and its transfers.
    void fill(node_status& s, const spares::status& kept) const {
        s.spare_bytes = kept.spare_bytes;
        s.spare_max = kept.spare_max;
        s.thin_files = kept.thin_files;
        s.thin_bytes = kept.thin_bytes;
        if (!member_.core()) return;
        if (s.state_kind == node_state::disk_full) {
            const bool gives_way = s.aside.count != 0 && member_.kind() == member_kind::reader && !s.is_taking;
            const std::string remedy =
                !gives_way ? advice(kept) : "files in .lockstep/aside give way if that makes enough room";
            if (!remedy.empty()) s.waiting_for += " (" + remedy + ")";
        }
        if (const transfer_status* const file = too_large_to_send(s))
            s.warnings.push_back("sending " + file->path + " needs room for a copy of it in " + state_path(options_) +
                                 ": make room, or move the file out of the directory");
        if (kept.lacks_room)
            s.warnings.push_back("the disk of " + state_path(options_) +
                                 " has no room for all spares that this node must keep");
    }

private:
    static constexpr duration request_timeout = std::chrono::seconds(10);

    bool wants_format() const {
        const auto& members = member_.members();
        if (!Member::can_change_members || bytes_ == all_spares || members.peers_of(member_kind::data).empty())
            return false;
        return members.known().committed().value.log_format < shapes_log_format &&
               (bytes_.has_value() || members.is_founder());
    }

    /// On a full disk, the large file of which most is still to be read. Otherwise null.
    static const transfer_status* too_large_to_send(const node_status& s) {
        if (s.state_kind != node_state::disk_full) return nullptr;
        const auto unread = [](const transfer_status& t) {
            return t.kind == transfer_kind::reading ? t.bytes - std::min(t.bytes, t.done) : 0;
        };
        const auto most = std::ranges::max_element(s.transfers, {}, unread);
        return most != s.transfers.end() && unread(*most) != 0 ? &*most : nullptr;
    }

    /// How the spares could take less of a full disk. Empty if they cannot.
    std::string advice(const spares::status& kept) const {
        const std::string& option = options_.names.spare_max;
        if (member_.kind() == member_kind::witness) return {};
        if (member_.kind() == member_kind::reader && member_.members().data_peers().size() == 1)
            return "beside a single data member, a reader stores each file twice";
        if (member_.members().data_peers().empty())
            return "a single node stores each file twice: a second node ends this" +
                   (bytes_ == all_spares ? ", with " + option : "");
        if (!kept.spare_max) return "this node stores each file twice: " + option + " limits that";
        if (kept.spare_bytes > *kept.spare_max)
            return "a spare beyond " + option + " goes once its file is written here, and all voters have it";
        return kept.spare_bytes == 0 ? "" : "lower " + option + " to keep fewer spare copies";
    }

    Member& member_;
    const node_options& options_;
    std::optional<std::uint64_t> bytes_ = all_spares;
    bool is_asking_ = false;
    bool was_full_ = false;
};

}  // namespace lockstep
