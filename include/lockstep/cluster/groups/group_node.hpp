// One group on a host: a machine_node with borrowed policies, which starts in its turn and ends without blocking.
#pragma once

#include <lockstep/cluster/groups/group_directory.hpp>
#include <lockstep/cluster/groups/group_runtime.hpp>
#include <lockstep/cluster/groups/host_directory.hpp>
#include <lockstep/cluster/node/machine_node.hpp>
#include <lockstep/storage/group_log.hpp>
#include <lockstep/transport/group_transport.hpp>
#include <lockstep/transport/host_address.hpp>

#include <algorithm>
#include <chrono>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// A group has no connections of its own. These `byte_streams` only tell its member which addresses are valid.
struct no_streams {
    struct stream {
        void read(std::span<std::byte>, const unique_function<void(result<std::size_t>)>&) {}
        void write(const std::vector<shared_bytes>&, const unique_function<void(error_code)>&) {}
        void close() {}
    };
    static result<> listen(const std::string&, const unique_function<void(std::shared_ptr<stream>)>&) {
        return make_error_code(errc::unsupported);
    }
    void stop_listening() {}
    void connect(const std::string&, const unique_function<void(result<std::shared_ptr<stream>>)>&) {}
    static bool can_dial(std::string_view address) { return host_of(address).has_value(); }
};

template <class HostRuntime, class FileSystem, class Observer>
struct borrowed_policies {
    using host_runtime = HostRuntime;
    using runtime = group_runtime<HostRuntime>;
    using file_system = FileSystem;
    using byte_streams = no_streams;
    using transport = group_transport<runtime>;
    using log_storage = storage::group_log<runtime>;
    using observer = Observer;
};

/// A group ticks as often as it beats, and keeps little garbage.
inline machine_tuning group_tuning(const cluster_options& options) {
    constexpr std::size_t mib = 1 << 20;
    machine_tuning t;
    t.offers_rewind = false;
    t.turn_interval = std::clamp<duration>(options.raft.heartbeat_interval, t.turn_interval, std::chrono::seconds(1));
    t.note_interval = std::chrono::seconds(1);
    t.syncs_note = false;  // the host's summary does that for all its groups
    t.snapshots.store.pack_bytes = 4 * mib;
    t.snapshots.collection.grown_bytes = 8 * mib;
    t.snapshots.collection.unused_bytes_max = 8 * mib;
    t.snapshots.piece_bytes = mib;
    t.snapshots.pulls.queries_per_peer = 2;
    return t;
}

/// Adds the options that the host decides.
inline cluster_options placed_on(const group_host_options& host, group_id group, cluster_options options) {
    options.directory = group_path(host.directory, group);
    options.listen = on_host(host.id);
    return options;
}

/// `P` derives from borrowed_policies. Runs on the host's event loop. All objects passed by reference must outlive it.
/// Destroy it after end() has answered, or once the host's workers have stopped.
template <member_policies P, bool TakesStores = true>
class group_node {
public:
    using host_type = shared_parts<typename P::host_runtime>;

    /// Precondition: host_node::refusal_of(group) has no error.
    group_node(host_type& host, group_id group, const cluster_options& options, const machine_kind& kind,
               typename P::file_system& fs, typename P::observer& observer, const machine_tuning& tuning)
        : host_(host), fs_(fs), observer_(observer), rt_(host, group, [this](const std::string& what) { threw(what); }),
          node_(placed_on(host.options, group, options), kind, rt_, fs, streams_, observer, sharing(host, tuning)),
          may_be_new_(!founding_rules_of(options, {}).is_forbidden), lists_founders_(!options.founders.empty()) {}
    group_node(const group_node&) = delete;
    group_node& operator=(const group_node&) = delete;
    ~group_node() { stop(); }

    /// For calls. Start and stop it only through the functions below.
    auto& node(this auto& self) noexcept { return self.node_; }
    typename P::runtime& rt() noexcept { return rt_; }
    error_code failure() const noexcept { return has_thrown_ ? errc::other : node_.failure(); }

    /// As machine_node::start(). After an error or a fatal report, the owner must end the group.
    void start(unique_function<void(start_result)> started) {
        started_ = std::move(started);
        host_.starts.enter(rt_.group(), [this] { rt_.post([this] { check_and_start(); }); });
    }

    void stop() {
        node_.stop();
        rt_.stop();
        host_.starts.leave(rt_.group());
    }

    /// Stops the group, awaits its jobs, ends its calls, and closes its machine on a worker. `ended` may destroy it.
    void end(task ended) {
        stop();
        rt_.await_jobs([this, done = std::move(ended)]() mutable {
            node_.fail_calls();
            host_.system.run(rt_.group(), lane::scan, [this] { node_.close_machine(); }, alive_.guard(std::move(done)));
        });
    }

private:
    static constexpr std::size_t descriptors_of_a_start = 8;

    static machine_tuning sharing(const host_type& host, machine_tuning tuning) {
        tuning.hashing = host.hashing;
        return tuning;
    }

    std::string directory() const { return group_path(host_.options.directory, rt_.group()); }

    void check_and_start() {
        // Each group that runs may still open a pack.
        const std::size_t needed = host_.running.size() + host_.options.starts_max * descriptors_of_a_start;
        if (host_.system.free_descriptors() < needed)
            return end_start({errc::too_many_open_files,
                              "too few file descriptors are left for another group: raise the limit (ulimit -n)"});
        host_.log.begin_run(rt_.group());
        const bool is_logged = host_.log.holds(rt_.group());
        const std::uint64_t stamp = is_logged ? host_.log.stamp_of(rt_.group()) : rt_.random();
        auto job = [&fs = fs_, path = directory(), stamp, is_logged, may_be_new = may_be_new_,
                    lists_founders = lists_founders_]() -> stamped_directory {
            if (!may_be_new && !lists_founders)
                if (start_result why = check_joined(fs, path); why.code) return {std::move(why)};
            return is_logged ? check_stamp(fs, path, stamp) : write_stamp(fs, path, stamp, may_be_new);
        };
        offload(rt_, lane::files, std::move(job), [this, is_logged](stamped_directory found) {
            if (found.failure.code) return end_start(std::move(found.failure));
            if (!is_logged) host_.log.set_stamp(rt_.group(), found.stamp);
            start_node(found.doubts);
        });
    }

    void start_node(log_doubts doubts) {
        if (doubts.is_doubted) node_.doubt_log();
        node_.start([this, doubts](start_result outcome) {
            if (outcome.code || !doubts.any()) end_start(std::move(outcome));
            else clear_doubts();
        });
    }

    void clear_doubts() {
        auto cleared = [this](error_code error) {
            rt_.post([this, error] {
                end_start(error ? start_result{error, directory() + ": " + error.message()} : start_result{});
            });
        };
        host_.clear_doubts(rt_.group(), alive_.guard(std::move(cleared)));
    }

    void end_start(start_result outcome) {
        host_.starts.leave(rt_.group());
        std::exchange(started_, {})(std::move(outcome));
    }

    void threw(const std::string& what) {
        has_thrown_ = true;
        observer_.observe({report::level::fatal, "this node stops after an exception: " + what});
    }

    host_type& host_;
    typename P::file_system& fs_;
    typename P::observer& observer_;
    typename P::runtime rt_;
    typename P::byte_streams streams_;
    machine_node<P, TakesStores> node_;
    const bool may_be_new_;
    const bool lists_founders_;
    unique_function<void(start_result)> started_;
    bool has_thrown_ = false;
    lifetime alive_;
};

}  // namespace lockstep::detail
