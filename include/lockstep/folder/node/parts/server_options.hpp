// Decides when sticky bits, `owners`, `xattrs` and `hide_conflicts` act. All need log format 6 on every member.
#pragma once

#include <lockstep/cluster/member/member_change.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/concepts/metadata.hpp>
#include <lockstep/folder/mirror/local/options.hpp>
#include <lockstep/folder/node/options.hpp>
#include <lockstep/folder/node/status.hpp>

#include <algorithm>
#include <set>
#include <string>

namespace lockstep::detail {

/// Refuses a start whose options could not be kept.
template <file_system FileSystem>
start_result check_server_options([[maybe_unused]] FileSystem& fs, const node_options& o) {
    const std::string option = option_for_servers(o);
    if (!option.empty() && o.log_format < revival_log_format)
        return {errc::invalid_argument, option + " needs log_format " + std::to_string(revival_log_format)};
    if constexpr (stores_metadata<FileSystem>) {
        if (o.owners != owner_matching::off && !fs.may_set_owners())
            return {errc::permission_denied,
                    option + " needs the capabilities CAP_CHOWN, CAP_DAC_OVERRIDE, CAP_FOWNER and CAP_FSETID: run the "
                             "node as root, or as the system's service"};
    } else if (o.owners != owner_matching::off || o.xattrs) {
        return {errc::unsupported, option + " needs a file system policy that stores metadata"};
    }
    return {};
}

/// `Member` is a lockstep::member, and `Session` its folder_session. Runs on the event loop.
template <class Member, class Session>
class server_options {
public:
    server_options(Member& member, const Session& session, const node_options& options)
        : member_(member), session_(session), options_(options) {}

    /// Once the options act, they do so until the node stops. Precondition: the consensus core runs.
    replicated_rights rights(time_point now) {
        if (!is_acting_ && !has_format()) {
            if (name_.empty()) return {};
            first_asked_ = std::min(first_asked_, now);
            const bool has_heard_all = member_.members().all_peers_read(first_log_format);
            return {.is_undecided = !has_heard_all && now < first_asked_ + connecting_max};
        }
        is_acting_ = !name_.empty();
        return {.sticky_bits = true, .metadata = {options_.owners, options_.xattrs}};
    }

    /// Has the cluster refuse older programs from now on. The leader raises the format as far as all members read it.
    void turn() {
        if (name_.empty() || is_asking_ || !Member::can_change_members || member_.kind() != member_kind::data) return;
        if (member_.changes().has_raised_format() || !member_.members().all_read_revivals(options_.log_format)) return;
        if (member_.leader() == no_node || !member_.may_store_configurations()) return;
        is_asking_ = true;
        member_.changes().raise_format(request_timeout, [this](const change_result&) { is_asking_ = false; });
    }

    void fill(node_status& s) const {
        s.owners = options_.owners;
        s.xattrs = options_.xattrs;
        s.hide_conflicts = options_.hide_conflicts;
        if (name_.empty() || is_acting_ || !member_.core() || has_format()) return;
        std::set<node_id> older = member_.members().peers();
        std::erase_if(older, [this](node_id peer) { return member_.members().reads(peer, revival_log_format); });
        s.warnings.push_back(name_ + " waits for " + nodes_text(older) + " to be upgraded and connected");
    }

private:
    /// How long the first scan waits for members that start at the same time.
    static constexpr duration connecting_max = std::chrono::seconds(3);
    static constexpr duration request_timeout = std::chrono::seconds(10);

    bool has_format() const { return session_.usable_format() >= revival_log_format; }

    Member& member_;
    const Session& session_;
    const node_options& options_;
    const std::string name_ = option_for_servers(options_);
    time_point first_asked_ = never;
    bool is_acting_ = false;
    bool is_asking_ = false;
};

}  // namespace lockstep::detail
