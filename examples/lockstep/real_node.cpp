#include "real_node.hpp"

#include "describe_entry.hpp"
#include "spare_memory.hpp"

#include <lockstep/default_tls_policies.hpp>
#include <lockstep/node/folder_node.hpp>

#include <utility>

namespace program {
namespace {

struct observer {
    std::function<void(const lockstep::report&)> tell;
    void observe(const lockstep::report& r) { tell(r); }
};

using policies = lockstep::default_tls_policies<observer>;
static_assert(lockstep::policies<policies>, "see docs/concepts");

}  // namespace

struct real_node::parts {
    parts(lockstep::asio_runtime& rt, lockstep::node_options options,
          std::function<void(const lockstep::report&)> observe)
        : streams(rt), kernel(rt.context()), watching{std::move(observe)},
          node(std::move(options), rt, fs, streams, kernel, watching), memory(rt) {}

    lockstep::os::posix_file_system fs;
    lockstep::tls_streams streams;
    lockstep::linux_kernel_events kernel;
    observer watching;
    lockstep::folder_node<policies> node;
    spare_memory memory;
};

real_node::real_node(lockstep::asio_runtime& rt, lockstep::node_options options,
                     std::function<void(const lockstep::report&)> observe)
    : parts_(std::make_unique<parts>(rt, std::move(options), std::move(observe))) {}

real_node::~real_node() = default;

void real_node::report_entries() {
    parts_->node.on_applied = [parts = parts_.get()](const lockstep::raft::entry& entry,
                                                     const lockstep::folder::tree& tree) {
        std::string text = describe_entry(entry, tree);
        if (!text.empty()) parts->watching.observe({lockstep::report::level::debug, std::move(text)});
    };
}

void real_node::start(lockstep::unique_function<void(lockstep::start_result)> started) {
    parts_->node.start(std::move(started));
}

void real_node::stop() { parts_->node.stop(); }

std::uint64_t real_node::barrier(lockstep::duration timeout,
                                 lockstep::unique_function<void(lockstep::barrier_result)> done,
                                 lockstep::barrier_scope scope) {
    return parts_->node.barrier(timeout, std::move(done), scope);
}

void real_node::give_up_barrier(std::uint64_t number) { parts_->node.give_up_barrier(number); }

std::size_t real_node::decide_removals(const std::string& path, lockstep::removal_choice choice) {
    return parts_->node.decide_removals(path, choice);
}

lockstep::invite_result real_node::invite(lockstep::node_id replaces) { return parts_->node.invite(replaces); }

void real_node::change_members(const lockstep::member_change& change, lockstep::duration timeout,
                               lockstep::unique_function<void(lockstep::change_result)> done) {
    parts_->node.change_members(change, timeout, std::move(done));
}

void real_node::hand_over(lockstep::unique_function<void()> done) { parts_->node.hand_over(std::move(done)); }

lockstep::history::reader& real_node::history() { return parts_->node.history(); }

void real_node::why(std::string path, lockstep::unique_function<void(lockstep::path_explanation)> done) {
    parts_->node.why(std::move(path), std::move(done));
}
void real_node::ask_peers() { parts_->node.ask_peers(); }

lockstep::node_status real_node::status() const { return parts_->node.status(); }

lockstep::error_code real_node::failure() const { return parts_->node.failure(); }

}  // namespace program
