// A folder_node of any policies behind virtual calls, so that the code which uses it need not compile it.
#pragma once

#include <lockstep/base/result.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/folder/history/reader.hpp>
#include <lockstep/folder/mirror/local/rights_fit.hpp>
#include <lockstep/folder/node/folder_changes.hpp>
#include <lockstep/folder/node/locks/lock_service.hpp>
#include <lockstep/folder/node/options.hpp>
#include <lockstep/folder/node/path_explanation.hpp>
#include <lockstep/folder/node/status.hpp>
#include <lockstep/folder/spares/verification.hpp>
#include <lockstep/raft/message.hpp>

#include <functional>
#include <memory>

namespace lockstep {

class asio_runtime;
struct tls_policies;

/// folder_node describes the calls, which all run on its event loop. This node calls ask_peers() itself once a second.
class any_folder_node {
public:
    any_folder_node() = default;
    any_folder_node(const any_folder_node&) = delete;
    any_folder_node& operator=(const any_folder_node&) = delete;
    virtual ~any_folder_node() = default;

    virtual void start(unique_function<void(start_result)> started) = 0;
    virtual void stop() = 0;
    virtual void hand_over(unique_function<void()> done) = 0;
    virtual error_code failure() const = 0;
    virtual node_status status() const = 0;
    virtual member_kind kind() const = 0;
    virtual void ask_peers() = 0;

    virtual std::uint64_t barrier(duration timeout, unique_function<void(barrier_result)> done, barrier_scope scope,
                                  const covered_edits& edits) = 0;
    virtual void give_up_barrier(std::uint64_t number) = 0;
    virtual std::uint64_t changes(std::uint64_t cursor, unique_function<void(folder_changes)> done) = 0;
    virtual void give_up_changes(std::uint64_t number) = 0;
    virtual void why(std::string path, unique_function<void(path_explanation)> done) = 0;
    virtual std::size_t decide_removals(const std::string& path, removal_choice choice) = 0;
    virtual result<> untrack(const std::string& path) = 0;
    virtual result<std::size_t> release(const std::string& path) = 0;
    virtual result<> withhold() = 0;
    virtual result<> announce_rights(const std::string& path, std::optional<sync::rights_announcement> rights) = 0;
    virtual lockstep::history::reader& history() = 0;
    virtual lock_service& locks() = 0;
    virtual result<std::shared_ptr<verification>> verify(const std::string& path) = 0;

    virtual invite_result invite(node_id replaces, newcomer_role role) = 0;
    virtual std::uint64_t change_members(const member_change& change, duration timeout,
                                         unique_function<void(change_result)> done) = 0;
    virtual void give_up_change(std::uint64_t number) = 0;
    virtual void on_applied(std::function<void(const raft::entry&, const folder::tree&)> hook) = 0;
};

/// Defined in folder/embed/real_folder.hpp. `rt` must outlive the node. Once the node has started, call rt.stop() before you
/// destroy it, since background jobs use its members.
template <class Policies>
std::unique_ptr<any_folder_node> make_folder_node(asio_runtime& rt, node_options options,
                                                  std::function<void(const report&)> reports);

}  // namespace lockstep
