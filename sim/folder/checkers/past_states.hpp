// Reads the history of random nodes at random times. A node's tree at an index must equal the committed tree of that
// index, and an old content must have its hash. A node may refuse or break off only if it does not owe the answer, or if
// a call of its disk fails meanwhile. In some runs, this checker purges and trims.
// Source: docs/operating/history.md.
#pragma once

#include <sim/core/world.hpp>
#include <sim/folder/checkers/owed_history.hpp>

#include <lockstep/folder/history/reader.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class past_states {
public:
    /// Returns null if no node runs on that machine.
    using find_reader = std::function<history::reader*(node_id)>;

    past_states(world& w, std::uint64_t nodes, const owed_history& owed, find_reader find)
        : world_(w), nodes_(nodes), owed_(owed), find_(std::move(find)), random_(w.fork("past states")) {}

    /// Optional. Tells whether a node can get the chunks of a version.
    std::function<bool(node_id, const folder::entry&)> must_serve;
    /// Asks a node to purge a path. Without it, nothing is purged or trimmed.
    std::function<void(node_id, const std::string&)> purge;

    void start();
    void stop() noexcept { goes_on_ = false; }

private:
    struct reading;
    using shared_reading = std::shared_ptr<reading>;

    void come_again();
    void ask(node_id node, history::reader& reader);
    void compare(const reading& r, const folder::tree& tree);
    void open_any(const shared_reading& r, const folder::tree& tree);
    void erase(const reading& r, const std::string& path);
    void read_on(const shared_reading& r);
    bool is_undisturbed(const reading& r) const;
    bool is_owed(const reading& r) const;
    void wrong(const reading& r, const std::string& what);

    world& world_;
    std::uint64_t nodes_;
    const owed_history& owed_;
    find_reader find_;
    random_generator random_;
    bool goes_on_ = false;
    std::uint64_t purges_left_ = 0;
};

}  // namespace lockstep::sim
