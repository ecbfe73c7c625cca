// A host of many groups: it opens the directory, the shared log and the links, admits groups, and erases them. It makes
// all decisions for `group_host`, which only adds threads and completion tokens. The simulator runs this class.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/groups/badge_file.hpp>
#include <lockstep/cluster/groups/host_directory.hpp>
#include <lockstep/cluster/groups/log_keeper.hpp>
#include <lockstep/cluster/groups/older_log.hpp>
#include <lockstep/cluster/groups/shared_parts.hpp>
#include <lockstep/cluster/member/start/certificate_use.hpp>
#include <lockstep/concepts/policies.hpp>
#include <lockstep/concepts/secure_streams.hpp>

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// What a user has no reason to change, and a simulation draws small.
struct host_tuning {
    group_links_options links{};
    storage::shared_log_options log{};
    std::uint64_t reused_log_bytes = 64 << 20;
    bool has_keys = true;  ///< counts only if the streams model `secure_streams`
    duration summary_interval = std::chrono::milliseconds(500);
};

/// Runs on the event loop. All objects passed by reference must outlive it, and it must outlive its groups. Destroying
/// it is like a crash of the process. A handler may be called before its function returns.
template <member_policies P>
class host_node {
    using runtime_type = typename P::runtime;
    using parts_type = shared_parts<runtime_type>;
    using directory_type = host_directory<typename P::file_system>;

public:
    static constexpr std::size_t listings_max = 128;

    host_node(group_host_options options, runtime_type& rt, typename P::file_system& fs,
              typename P::byte_streams& streams, host_system& system, typename P::observer& observer,
              const host_tuning& tuning = {})
        : options_(std::move(options)), tuning_(tuning), rt_(rt), streams_(streams), observer_(observer),
          badges_(rt, fs, options_.directory, [this](std::string text) { warn(std::move(text)); }),
          directory_(std::make_shared<directory_type>(fs, options_.directory, options_.id)), transport_(rt, streams),
          storage_(rt, fs, log_path_),
          keeper_(rt, fs, log_, storage_,
                  {options_.directory, tuning.summary_interval, tuning.log.slack_bytes, tuning.reused_log_bytes}),
          parts_{options_, rt, system, links_, log_} {
        parts_.clear_doubts = [this](group_id group, unique_function<void(error_code)> done) {
            keeper_.clear_doubts(group, std::move(done));
        };
    }
    host_node(const host_node&) = delete;
    host_node& operator=(const host_node&) = delete;
    ~host_node() { stop(); }

    /// Calls `started` once; after an error, nothing is left running. Call only once.
    void start(unique_function<void(start_result)> started) {
        started_ = std::move(started);
        auto tell = alive_.guard([this](const report& r) { observer_.observe(r); });
        if (auto wrong = use_certificates<P>(options_.certificates, streams_, std::move(tell)); wrong.code)
            return fail(std::move(wrong));
        if constexpr (takes_certificates<P>)
            if (has_certificates()) transport_.require_certificates();
        on_disk([](directory_type& d) { return d.open(); },
                [this](start_result why) { why.code ? fail(std::move(why)) : open_log(); });
    }
    /// No handler is called afterwards. The owner must stop the groups.
    void stop() {
        is_open_ = false;
        alive_.end();
        badges_.stop();
        links_.stop();
        keeper_.stop();
    }
    /// Notes where the log has ended. Blocking. Precondition: the host has stopped, and no background job of it runs.
    void finish() { keeper_.finish(); }
    /// Why the host has stopped by itself. The observer has received a fatal report.
    error_code failure() const noexcept { return failure_; }
    /// From a successful start until the stop.
    bool is_open() const noexcept { return is_open_; }

    /// Why a group_node must not be made now.
    start_result refusal_of(group_id group) const {
        if (!is_open_) return {errc::halted, "the host does not run"};
        if (parts_.running.contains(group)) return {errc::busy, group_text(group) + " runs on this host already"};
        if (erasing_.contains(group)) return {errc::busy, group_text(group) + " is being erased"};
        if (half_erased_.contains(group)) return {errc::busy, group_text(group) + " is half erased: erase it again"};
        if (parts_.running.size() < options_.groups_max) return {};
        return {errc::would_block, "groups_max: this host runs " + std::to_string(options_.groups_max) + " groups"};
    }
    parts_type& parts() noexcept { return parts_; }
    typename P::log_storage& inner_log() noexcept { return storage_; }
    std::uint64_t log_bytes() const { return any_log_.bytes(); }
    transport_counters traffic() const { return transport_.counters(); }

    // --- calls, which require is_open() ------------------------------------------------------------------------------

    /// Empty if the host has no keys.
    const public_key& key() const noexcept { return key_; }
    std::optional<std::chrono::seconds> certificate_expiry() {
        return has_certificates() ? lockstep::detail::certificate_expiry<P>(streams_) : std::nullopt;
    }
    void set_hosts(std::vector<peer_address> hosts) { links_.set_hosts(peers_of(std::move(hosts))); }

    /// `done` gets the stored groups in ascending order, whether they run or not.
    void groups(unique_function<void(error_code, std::vector<stored_group>)> done) {
        if (listings_ >= listings_max) return done(errc::would_block, {});
        ++listings_;
        // A group writes its identity before its log. So only one that is in the log by now can have lost it.
        auto listed = [this, logged = log_.groups(),
                       tell = std::move(done)](result<std::map<group_id, node_id>> found) {
            --listings_;
            if (!found) return tell(found.error(), {});
            for (const group_id group : logged)
                if (log_.holds(group)) found->try_emplace(group);
            std::vector<stored_group> all;
            for (const auto& [group, member] : *found)
                if (!erasing_.contains(group)) all.push_back({group, member});
            tell({}, std::move(all));
        };
        on_disk([](const directory_type& d) { return d.members(); }, std::move(listed));
    }

    /// Removes all that is stored of a group, if anything. The rename of its directory decides: after a crash, the
    /// group is either whole, or the next start completes the erasure.
    void erase(group_id group, unique_function<void(error_code)> done) {
        if (parts_.running.contains(group) || erasing_.contains(group)) return done(errc::busy);
        if (erasing_.size() >= options_.groups_max) return done(errc::would_block);
        erasing_.emplace(group, std::move(done));
        on_disk([group](const directory_type& d) { return d.retire(group).error(); },
                [this, group](error_code error) { error ? end_erasure(group, error) : erase_files(group); });
    }

private:
    /// All hosts greet each other with this id, so a node of any plain cluster is refused.
    static cluster_id cluster_of_hosts() { return cluster_id::from(0x6c6f636b73746570, 0x2020686f73747320); }

    bool has_certificates() const noexcept { return !options_.certificates.empty(); }

    template <class Job, class Done>
    void on_disk(Job job, Done done, lane l = lane::files) {
        auto run = [directory = directory_, work = std::move(job)] { return work(*directory); };
        offload(rt_, l, std::move(run), alive_.guard(std::move(done)));
    }

    void fail(start_result why) {
        failure_ = why.code;
        stop();
        if (started_) std::exchange(started_, {})(std::move(why));
        else observer_.observe({report::level::fatal, std::move(why.text)});
    }
    void fail_log(const storage_error& e) {
        std::string text = "the log in " + log_path_ +
                           (started_ ? " cannot be opened" : " has failed, this host stops") + " (" + e.detail + ": " +
                           e.code.message() + ")";
        if (e.code == errc::no_space)
            text += started_ ? ". Make room" : ". Make room, or start the host again and erase groups";
        if (e.code == errc::corrupt && started_)
            text += ". If the next start fails too, move that directory away: "
                    "the members then catch up from their peers, without their votes";
        fail({e.code, std::move(text)});
    }

    // --- starting ----------------------------------------------------------------------------------------------------

    void open_log() {
        keeper_.open([this] { identify(); }, [this](const storage_error& e) { fail_log(e); },
                     [this](std::string text) { warn(std::move(text)); });
    }

    void identify() {
        std::optional<private_key> fresh;
        if constexpr (secure_streams<typename P::byte_streams>)
            if (tuning_.has_keys && !has_certificates()) fresh = streams_.new_key();
        on_disk([fresh](directory_type& d) { return d.complete(fresh); },
                [this](start_result why) { why.code ? fail(std::move(why)) : resume_erasures(0); });
    }

    void resume_erasures(std::size_t next) {
        if (next == directory_->retired().size()) return check_log_age();
        erase(directory_->retired()[next], [this, next](error_code) { resume_erasures(next + 1); });
    }

    void check_log_age() {
        auto job = [path = options_.directory, logged = logged_groups(log_)](const directory_type& d) {
            const auto stored = d.members();
            return stored ? doubt_older_log(d.fs(), path, *stored, logged) : stored.error();
        };
        on_disk(std::move(job), [this](const result<std::set<group_id>>& ahead) {
            if (!ahead) return fail({ahead.error(), groups_path(options_.directory) + ": " + ahead.error().message()});
            if (!ahead->empty()) warn(older_log_text(options_.directory, *ahead->begin()));
            listen();
        });
    }

    void listen() {
        const bool uses_key = directory_->key() && !has_certificates();
        parts_.is_encrypted = uses_key || has_certificates();
        if constexpr (secure_streams<typename P::byte_streams>)
            if (uses_key) key_ = streams_.set_key(*directory_->key());
        if (uses_key && key_.empty())
            return fail({errc::unsupported, options_.directory + " has a key: this host needs tls_policies",
                         start_option::directory});
        if (key_.empty()) badges_.read([this](known_badges known) { start_links(std::move(known)); });
        else start_links({});  // keys already tell services apart
    }

    void start_links(known_badges known) {
        peer_list hosts = peers_of(options_.hosts);
        hosts.badges = std::move(known);
        // Only the groups have disks that count. For the transport, each run of a host is a new one.
        const std::uint64_t run = rt_.random() | 1;
        const hello self{options_.id, disk_id::from(run, run), cluster_of_hosts(), newest_log_format, run};
        const result<> up = links_.start(
            self, options_.listen, std::move(hosts), [this](std::string text) { warn(std::move(text)); },
            [this](const known_badges& changed) { badges_.write(changed); });
        if (!up)
            return fail({up.error(), "cannot listen on " + options_.listen + ": " + up.error().message(),
                         start_option::listen});
        is_open_ = true;
        report_outages();
        std::exchange(started_, {})({});
    }

    peer_list peers_of(std::vector<peer_address> hosts) {
        peer_list list;
        list.keyed = list.has_key = !key_.empty();
        list.log_format_min = revival_log_format;
        for (peer_address& host : hosts) {
            if (host.node == options_.id) {
                list.other_addresses[host.node] = host.address;
                if (!host.key.empty() && host.key != key_)
                    warn("this host is listed with another key than its own. If it has lost its file `key`, give the "
                         "new key " +
                         key_.to_string() + " to async_set_hosts() on all hosts");
                continue;
            }
            if (list.keyed && host.key.empty()) {
                warn("host " + std::to_string(host.node.value) + " is listed without a key, and is not linked");
                host.address.clear();  // it is not dialled, and no connection proves an empty key
            }
            list.peers.push_back(std::move(host));
        }
        return list;
    }

    void report_outages() {
        for (const report& r : parts_.outages.look(links_, rt_.now())) observer_.observe(r);
        rt_.schedule(next_multiple(rt_.now(), host_outages::look_interval), alive_.guard([this] { report_outages(); }));
    }
    void warn(std::string text) { observer_.observe({report::level::warning, std::move(text)}); }

    // --- erasing -----------------------------------------------------------------------------------------------------

    /// The last step repeats what fails here.
    void erase_files(group_id group) {
        on_disk([group](const directory_type& d) { return d.empty_retired(group).error(); },
                [this, group](error_code) { erase_log(group); }, lane::large);
    }

    void erase_log(group_id group) {
        log_.erase(group, alive_.guard([this, group](const storage_error& e) {
            if (e.code) return end_erasure(group, e.code);
            on_disk([group](const directory_type& d) { return d.remove_retired(group).error(); },
                    [this, group](error_code error) { end_erasure(group, error); }, lane::large);
        }));
    }

    void end_erasure(group_id group, error_code error) {
        half_erased_.erase(group);
        if (error) {
            half_erased_.insert(group);
            warn(group_text(group) + " cannot be erased from " + options_.directory + ": " + error.message());
        }
        erasing_.extract(group).mapped()(error);
    }

    const group_host_options options_;
    const host_tuning tuning_;
    std::string log_path_ = host_log_path(options_.directory);
    runtime_type& rt_;
    typename P::byte_streams& streams_;
    typename P::observer& observer_;
    badge_file<runtime_type, typename P::file_system> badges_;
    std::shared_ptr<directory_type> directory_;
    typename P::transport transport_;
    typename P::log_storage storage_;
    host_transport_of<typename P::transport> any_transport_{transport_};
    host_log_of<typename P::log_storage> any_log_{storage_};
    typename parts_type::links_type links_{rt_, any_transport_, tuning_.links};
    typename parts_type::log_type log_{rt_, any_log_, tuning_.log};
    log_keeper<runtime_type, typename P::file_system, typename parts_type::log_type, typename P::log_storage> keeper_;
    parts_type parts_;

    unique_function<void(start_result)> started_;  ///< empty once the start has ended
    bool is_open_ = false;
    error_code failure_;
    public_key key_;
    std::size_t listings_ = 0;
    std::map<group_id, unique_function<void(error_code)>> erasing_;
    std::set<group_id> half_erased_;  ///< their erasure has failed, and the next start of the host may complete it
    lifetime alive_;
};

}  // namespace lockstep::detail
