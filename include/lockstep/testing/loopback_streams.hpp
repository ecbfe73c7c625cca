// An in-memory `secure_streams` for tests, over any runtime. Tests can break connections, stall the network, limit the
// size of reads and damage bytes. Keys are handed to the other end without cryptography.
#pragma once

#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/secure_streams.hpp>
#include <lockstep/testing/pretend_keys.hpp>

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace lockstep::testing {

/// The network. It must outlive the streams of its nodes. All nodes share one runtime, and so one event loop.
template <class Runtime>
class loopback_network {
    struct connection;
    using connection_ptr = std::shared_ptr<connection>;

public:
    class stream;
    class node;

    explicit loopback_network(Runtime& rt) : runtime_(rt) {}
    loopback_network(const loopback_network&) = delete;
    loopback_network& operator=(const loopback_network&) = delete;

    // --- hooks ---

    /// The most bytes that a read returns.
    std::size_t read_max = 1 << 20;
    /// Called with the bytes of each read, which it may change.
    unique_function<void(std::span<std::byte>)> damage;
    std::size_t connects = 0;  ///< number of connect() calls so far

    /// Breaks all connections. Both ends get an error.
    void cut() {
        for (const auto& c : live()) cut(c);
    }
    /// Breaks the oldest or the newest connection. Precondition: an unbroken connection exists.
    void cut_first() { cut(uncut().front()); }
    void cut_last() { cut(uncut().back()); }
    /// Stalls the whole network: no data arrive, no connection is made or refused, and no errors are reported.
    /// Pass false to resume.
    void stall(bool stalled) {
        stalled_ = stalled;
        for (const auto& c : live()) wake(c);
    }
    /// Stalls all existing connections forever, as if the other ends had lost power.
    void strand() {
        for (const auto& c : live()) c->stranded = true;
    }
    std::size_t connections() { return live().size(); }

private:
    static constexpr std::size_t inbox_max = 256 * 1024;

    struct end {
        bool open = true;
        public_key key;  ///< empty on a clear connection
        std::span<std::byte> into;
        unique_function<void(result<std::size_t>)> read_done;
        std::deque<shared_bytes> outgoing;
        unique_function<void(error_code)> written;
        byte_buffer inbox;  ///< received but not read
    };
    struct connection {
        std::array<end, 2> ends;
        bool cut = false;
        bool stranded = false;
        bool awake = false;    ///< a call of move() is posted for this connection
        std::size_t turn = 0;  ///< the end that receives first in the next move()
    };

    void cut(const connection_ptr& c) {
        c->cut = true;
        wake(c);
    }

    std::vector<connection_ptr> live() {
        std::vector<connection_ptr> all;
        std::erase_if(connections_, [](const auto& c) { return c.expired(); });
        for (const auto& weak : connections_)
            if (auto c = weak.lock()) all.push_back(std::move(c));
        return all;
    }

    std::vector<connection_ptr> uncut() {
        auto all = live();
        std::erase_if(all, [](const auto& c) { return c->cut; });
        return all;
    }

    void wake(const connection_ptr& c) {
        if (std::exchange(c->awake, true)) return;
        runtime_.post([this, c] {
            c->awake = false;
            if (!stalled_ && !c->stranded) move(c);
        });
    }

    /// Transfers data, and completes at most one read or write. The two directions take turns. In each, reads come
    /// first, so that a busy writer does not delay them.
    void move(const connection_ptr& c) {
        for (const std::size_t to : {c->turn, 1 - c->turn}) {
            c->turn = 1 - to;
            if (finish_read(c, c->ends[to], c->ends[1 - to]) || finish_write(c, c->ends[1 - to], c->ends[to])) return;
        }
    }

    bool finish_write(const connection_ptr& c, end& from, end& to) {
        if (!from.open || !from.written) return false;
        while (!from.outgoing.empty() && to.inbox.size() < inbox_max && to.open && !c->cut) {
            const byte_view bytes = from.outgoing.front().view();
            const std::size_t part = std::min(bytes.size(), inbox_max - to.inbox.size());
            to.inbox.insert(to.inbox.end(), bytes.begin(), bytes.begin() + static_cast<std::ptrdiff_t>(part));
            from.outgoing.front() = from.outgoing.front().slice(part, bytes.size() - part);
            if (from.outgoing.front().empty()) from.outgoing.pop_front();
            wake(c);
        }
        const bool lost = c->cut || !to.open;
        if (!lost && !from.outgoing.empty()) return false;
        wake(c);
        from.outgoing.clear();
        const auto done = std::exchange(from.written, nullptr);
        done(lost ? error_code(errc::connection_lost) : error_code());
        return true;
    }

    bool finish_read(const connection_ptr& c, end& self, end& other) {
        if (!self.open || !self.read_done || (self.inbox.empty() && other.open && !c->cut)) return false;
        wake(c);
        const auto done = std::exchange(self.read_done, nullptr);
        if (c->cut || self.inbox.empty()) {
            done(error_code(c->cut ? errc::connection_lost : errc::end_of_stream));
            return true;
        }
        const std::size_t count = std::min({self.into.size(), self.inbox.size(), read_max});
        std::copy_n(self.inbox.begin(), count, self.into.begin());
        self.inbox.erase(self.inbox.begin(), self.inbox.begin() + static_cast<std::ptrdiff_t>(count));
        if (damage) damage(self.into.first(count));
        done(count);
        return true;
    }

    /// `key` is the dialler's, or empty for a clear connection.
    void connect(const std::string& address, const public_key& key,
                 unique_function<void(result<std::shared_ptr<stream>>)> connected) {
        ++connects;
        runtime_.post([this, address, key, connected = std::move(connected)]() mutable {
            if (stalled_) {
                unanswered_.push_back(std::move(connected));
                return;
            }
            const auto l = listeners_.find(address);
            if (l == listeners_.end()) return connected(error_code(errc::connection_refused));
            auto c = std::make_shared<connection>();
            connections_.push_back(c);
            const listener there = l->second;
            const bool unheard = !key.empty() && there.owner->key_.empty();
            if (unheard) c->ends[1].inbox = pretend_tls_hello();
            else if (!key.empty()) std::tie(c->ends[0].key, c->ends[1].key) = std::pair(key, there.owner->key_);
            (*there.accepted)(std::make_shared<stream>(*this, c, 1));
            auto mine = std::make_shared<stream>(*this, c, 0);
            if (unheard) connected(error_code(errc::end_of_stream));
            else connected(std::move(mine));
        });
    }

    using accept_function = unique_function<void(std::shared_ptr<stream>)>;
    struct listener {
        const node* owner;
        std::shared_ptr<accept_function> accepted;
    };
    Runtime& runtime_;
    bool stalled_ = false;
    std::uint64_t last_secret_ = 0;
    std::map<std::string, listener> listeners_;
    std::vector<std::weak_ptr<connection>> connections_;
    std::vector<unique_function<void(result<std::shared_ptr<stream>>)>> unanswered_;
};

template <class Runtime>
class loopback_network<Runtime>::stream {
public:
    stream(loopback_network& n, connection_ptr c, std::size_t which)
        : network_(n), connection_(std::move(c)), which_(which) {}
    ~stream() { close(); }
    stream(const stream&) = delete;
    stream& operator=(const stream&) = delete;

    void read(std::span<std::byte> into, unique_function<void(result<std::size_t>)> done) {
        LOCKSTEP_ASSERT(!into.empty() && !self().read_done);
        self().into = into;
        self().read_done = std::move(done);
        network_.wake(connection_);
    }
    void write(std::vector<shared_bytes> buffers, unique_function<void(error_code)> done) {
        LOCKSTEP_ASSERT(!self().written);
        std::erase_if(buffers, [](const shared_bytes& b) { return b.empty(); });
        self().outgoing.assign(buffers.begin(), buffers.end());
        self().written = std::move(done);
        network_.wake(connection_);
    }
    void close() {
        if (!std::exchange(self().open, false)) return;
        self().outgoing.clear();
        const auto read_dropped = std::exchange(self().read_done, nullptr);
        const auto write_dropped = std::exchange(self().written, nullptr);
        network_.wake(connection_);
    }
    public_key peer_key() const { return connection_->ends[1 - which_].key; }

private:
    end& self() { return connection_->ends[which_]; }
    loopback_network& network_;
    connection_ptr connection_;
    std::size_t which_;
};

/// The secure_streams of one node.
template <class Runtime>
class loopback_network<Runtime>::node {
public:
    using stream = typename loopback_network<Runtime>::stream;

    explicit node(loopback_network& n) : network_(n) {}
    ~node() { stop_listening(); }
    node(const node&) = delete;
    node& operator=(const node&) = delete;

    result<> listen(const std::string& address, unique_function<void(std::shared_ptr<stream>)> accepted) {
        if (network_.listeners_.contains(address)) return error_code(errc::address_in_use);
        network_.listeners_[address] = {this, std::make_shared<accept_function>(std::move(accepted))};
        address_ = address;
        return {};
    }
    void stop_listening() {
        if (!address_.empty()) network_.listeners_.erase(std::exchange(address_, {}));
    }
    void connect(const std::string& address, unique_function<void(result<std::shared_ptr<stream>>)> connected) {
        network_.connect(address, {}, std::move(connected));
    }

    private_key new_key() { return pretend_private_key(new_secret()); }
    invitation_secret new_secret() { return invitation_secret::from(++network_.last_secret_, 0); }
    public_key set_key(const private_key& key) {
        key_ = pretend_public_key(key);
        return key_;
    }
    void connect_secure(const std::string& address, unique_function<void(result<std::shared_ptr<stream>>)> connected) {
        LOCKSTEP_ASSERT(!key_.empty());
        network_.connect(address, key_, std::move(connected));
    }

private:
    friend class loopback_network;
    loopback_network& network_;
    std::string address_;
    public_key key_;
};

}  // namespace lockstep::testing
