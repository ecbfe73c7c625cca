// A client that follows the feed of changes as docs/operating/scripts.md says. It reads the tree, and then the events
// after that index. After a gap, or if a node's history begins later, it reads the tree again. It outlives the
// processes of the nodes. While there are faults, it also pauses, and resumes on other nodes.
#pragma once

#include <sim/folder/checkers/feed_listing.hpp>

#include <lockstep/folder/history/reader.hpp>

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class feed_client {
public:
    struct source {
        history::reader* reader = nullptr;  ///< null if no node runs on the machine
        const sim_disk* disk = nullptr;     ///< see feed_listing::apply()
        const edit_history* local = nullptr;
    };
    using find_source = std::function<source(node_id)>;

    feed_client(world& w, node_id home, std::uint64_t nodes, feed_listing listing, find_source find)
        : world_(w), home_(home), nodes_(nodes), listing_(std::move(listing)), find_(std::move(find)),
          random_(w.fork("feed client", home.value)) {}
    feed_client(const feed_client&) = delete;
    feed_client& operator=(const feed_client&) = delete;

    /// Looks after its connection from now on, at random times.
    LOCKSTEP_DECL void start();
    /// Follows only the node of its own machine from now on.
    void stay_home() noexcept { roams_ = false; }
    /// Call when a node's process starts.
    void started(node_id node) {
        if (node == server_) hang_up();
    }
    const feed_listing& listing() const noexcept { return listing_; }

private:
    static constexpr duration pause_max = std::chrono::seconds(1);
    static constexpr duration patience = std::chrono::seconds(15);

    LOCKSTEP_DECL void hang_up();
    LOCKSTEP_DECL void ask();
    LOCKSTEP_DECL void take(const history::past_tree& past);
    LOCKSTEP_DECL void take(const history::record_page& page);

    world& world_;
    node_id home_;
    std::uint64_t nodes_;
    feed_listing listing_;
    find_source find_;
    random_generator random_;
    node_id server_;                  ///< `no_node` without a connection
    std::uint64_t connection_ = 0;    ///< answers to earlier connections are dropped
    std::optional<log_index> after_;  ///< empty if the client must read the tree
    unique_function<void()> end_wait_;
    bool roams_ = true;
};

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/folder/users/impl/feed_client.ipp>
#endif
