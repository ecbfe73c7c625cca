// The transport, the log and the workers of a host, behind virtual calls. So one type of group runs on every host.
#pragma once

#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/storage/inner_log.hpp>

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// The threads and descriptors that the groups of a host share. All calls run on the event loop.
class host_system {
public:
    host_system() = default;
    host_system(const host_system&) = delete;
    host_system& operator=(const host_system&) = delete;
    virtual ~host_system() = default;

    /// Like runtime::offload(), but jobs may run in parallel and in any order.
    virtual void run(group_id owner, lane l, task job, task done) = 0;
    /// May skip the jobs of `owner` that have not begun. Their `done` still follows.
    virtual void withdraw([[maybe_unused]] group_id owner) {}
    /// An estimate.
    virtual std::size_t free_descriptors() const { return std::numeric_limits<std::size_t>::max(); }
};

class host_transport {
public:
    host_transport() = default;
    host_transport(const host_transport&) = delete;
    host_transport& operator=(const host_transport&) = delete;
    virtual ~host_transport() = default;

    virtual result<> start(const hello& self, const std::string& listen, std::vector<peer_address> peers,
                           transport_callbacks callbacks) = 0;
    virtual void set_cluster(cluster_id cluster) = 0;
    virtual void set_peers(peer_list list) = 0;
    virtual bool send(node_id to, channel on, shared_bytes frame) = 0;
    virtual std::size_t queued_bytes(node_id to, channel on) const = 0;
    virtual std::optional<std::size_t> room(node_id to, channel on) = 0;
    virtual bool is_connected(node_id to, channel on) const = 0;
    virtual duration round_trip(node_id peer) const = 0;
    virtual std::string why_unconnected(node_id peer) const = 0;
    virtual bool has_explained(node_id peer) const = 0;
    virtual transport_counters counters() const = 0;
    virtual void stop() = 0;
    /// The bytes of one group must not vouch for the leader of another.
    static time_point arriving_at(node_id, channel) { return {}; }
};

template <changes_peers Transport>
class host_transport_of final : public host_transport {
public:
    explicit host_transport_of(Transport& inner) : inner_(inner) {}

    result<> start(const hello& self, const std::string& listen, std::vector<peer_address> peers,
                   transport_callbacks callbacks) override {
        return inner_.start(self, listen, std::move(peers), std::move(callbacks));
    }
    void set_cluster(cluster_id cluster) override { inner_.set_cluster(cluster); }
    void set_peers(peer_list list) override { inner_.set_peers(std::move(list)); }
    bool send(node_id to, channel on, shared_bytes frame) override {
        return inner_.send(to, carrier(on), std::move(frame));
    }
    std::size_t queued_bytes(node_id to, channel on) const override { return inner_.queued_bytes(to, carrier(on)); }
    std::optional<std::size_t> room(node_id to, channel on) override {
        if constexpr (measures_room<Transport>) return inner_.room(to, carrier(on));
        else return std::nullopt;
    }
    bool is_connected(node_id to, channel on) const override { return inner_.is_connected(to, carrier(on)); }
    duration round_trip(node_id peer) const override {
        if constexpr (measures_links<Transport>) return inner_.round_trip(peer);
        else return {};
    }
    std::string why_unconnected(node_id peer) const override {
        if constexpr (measures_links<Transport>) return inner_.why_unconnected(peer);
        else return is_connected(peer, channel::control) ? "" : "there is no connection";
    }
    bool has_explained(node_id peer) const override { return detail::has_explained(inner_, peer); }
    transport_counters counters() const override { return inner_.counters(); }
    void stop() override { inner_.stop(); }

private:
    static channel carrier(channel on) {
        return on == channel::urgent && !measures_links<Transport> ? channel::control : on;
    }

    Transport& inner_;
};

class host_log {
public:
    using opened_handler = unique_function<void(recovered_log, storage_error)>;
    using written_handler = unique_function<void(storage_error)>;
    using records_handler = unique_function<void(std::vector<log_record>, storage_error)>;

    host_log() = default;
    host_log(const host_log&) = delete;
    host_log& operator=(const host_log&) = delete;
    virtual ~host_log() = default;

    virtual void open(opened_handler done) = 0;
    virtual void append(log_batch batch, written_handler done) = 0;
    virtual void reset(log_position at, term current, node_id voted_for, written_handler done) = 0;
    virtual void drop_prefix(log_position to) = 0;
    virtual void read(log_index from, log_index to, std::size_t bytes_max, records_handler done) = 0;
    virtual std::uint64_t bytes() const = 0;
    virtual void close() = 0;
    virtual void share(const storage::detail::sharing_terms& terms) = 0;
    virtual storage::detail::log_damage damage() const = 0;
    virtual storage::detail::log_room room() const = 0;
    virtual void make_room(const storage::detail::room_demand& demand, written_handler done) = 0;
};

template <log_storage Log>
class host_log_of final : public host_log {
public:
    explicit host_log_of(Log& inner) : inner_(inner) {}

    void open(opened_handler done) override { inner_.open(std::move(done)); }
    void append(log_batch batch, written_handler done) override { inner_.append(std::move(batch), std::move(done)); }
    void reset(log_position at, term current, node_id voted_for, written_handler done) override {
        inner_.reset(at, current, voted_for, std::move(done));
    }
    void drop_prefix(log_position to) override { inner_.drop_prefix(to); }
    void read(log_index from, log_index to, std::size_t bytes_max, records_handler done) override {
        inner_.read(from, to, bytes_max, std::move(done));
    }
    std::uint64_t bytes() const override { return inner_.bytes(); }
    void close() override { inner_.close(); }
    void share(const storage::detail::sharing_terms& terms) override { storage::detail::share_log(inner_, terms); }
    storage::detail::log_damage damage() const override { return storage::detail::damage_of(inner_); }
    storage::detail::log_room room() const override { return storage::detail::room_of(inner_); }
    void make_room(const storage::detail::room_demand& demand, written_handler done) override {
        storage::detail::make_room_in(inner_, demand, std::move(done));
    }

private:
    Log& inner_;
};

}  // namespace lockstep::detail
