// The admin server of a node: HTTP/1.1, in the event loop of the node. API: docs/formats/admin.md.
//
//   GET /status               200 with the status as JSON
//   GET /healthz              200 if the node works and knows a leader, else 503 with the reason
//   POST /barrier             200 once the reachable nodes have all changes, 504 with what is missing after timeout_ms
//                             (in the body or query; default 30000). With all=true it waits for every member
//   POST /accept-removals     200 with the number of held paths that were removed. Body: a path, or empty for all
//   POST /restore-removals    200 with the number of held paths that were restored. Body: as above
//
// A held path is missing on this node although no user is known to have removed it. Its removal awaits a decision.
//
// Errors are 400, 403, 404, 405, 413, 431 or 503, with a JSON body {"error": …}.
#pragma once

#include <lockstep/base/result.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/http/barrier_parameters.hpp>
#include <lockstep/http/foreign_requests.hpp>
#include <lockstep/http/status_json.hpp>
#include <lockstep/node/status.hpp>
#include <lockstep/os/asio_streams.hpp>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http.hpp>

#include <algorithm>
#include <list>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

struct admin_hooks {
    unique_function<node_status()> status;
    unique_function<void(duration, unique_function<void(barrier_result)>)> barrier;
    unique_function<std::size_t(const std::string& path, removal_choice)> removals;  ///< may be empty
    /// Used instead of `barrier` if set. Returns a function that ends the barrier; it is called when the
    /// client disconnects.
    unique_function<unique_function<void()>(duration, unique_function<void(barrier_result)>)> open_barrier;
    /// Like `open_barrier`, and used instead of it if set. Without it, a barrier for all members is refused.
    unique_function<unique_function<void()>(duration, barrier_scope, unique_function<void(barrier_result)>)>
        open_scoped_barrier{};
};

/// Runs in the event loop of the io_context. Limits: connections_max connections, barriers_max of them waiting for a
/// barrier, and 64 KiB per request. A connection above the limit replaces the one that has been idle for longest.
class admin_server {
public:
    static constexpr std::size_t connections_max = 320;
    /// Less than connections_max, so that /status still answers when many scripts wait for barriers.
    static constexpr std::size_t barriers_max = 256;
    static constexpr std::uint64_t timeout_ms_max = 24 * 3600 * 1000ull;

    admin_server(boost::asio::io_context& context, admin_hooks hooks)
        : shared_(std::make_shared<shared_state>(context, std::move(hooks))) {}
    admin_server(const admin_server&) = delete;
    admin_server& operator=(const admin_server&) = delete;
    ~admin_server() { stop(); }

    /// Starts accepting connections. Fails with the errors of listen_at().
    result<> listen(const std::string& host, const std::string& port) {
        namespace ip = boost::asio::ip;
        boost::system::error_code error;
        ip::tcp::resolver resolver(shared_->context);
        const auto found = resolver.resolve(host, port, ip::tcp::resolver::passive, error);
        if (error) return make_error_code(errc::host_not_found);
        LOCKSTEP_TRY(listen_at(shared_->acceptor, {found.begin(), found.end()}));
        shared_->is_loopback = detail::is_loopback(shared_->acceptor.local_endpoint(error).address());
        allow_host(host);
        shared_state::accept(shared_);
        return {};
    }

    /// On a loopback address, a request is refused if its Host is a name with a dot. This allows one such name, for
    /// example that of a proxy. The name given to listen() is always allowed.
    void allow_host(std::string name) { shared_->host_names.push_back(std::move(name)); }

    /// The port in use. After listening on port 0, the port that the system chose. Precondition:
    /// listen() has succeeded.
    std::uint16_t port() const {
        boost::system::error_code ignored;
        return shared_->acceptor.local_endpoint(ignored).port();
    }

    void stop() {
        shared_->stopped = true;
        boost::system::error_code ignored;
        shared_->acceptor.close(ignored);
        shared_->retry.cancel();
    }

private:
    using request = boost::beast::http::request<boost::beast::http::string_body>;
    using response = boost::beast::http::response<boost::beast::http::string_body>;
    using http_status = boost::beast::http::status;

    struct session;

    struct shared_state {
        shared_state(boost::asio::io_context& c, admin_hooks h)
            : context(c), acceptor(c), retry(c), hooks(std::move(h)) {}

        static void accept(const std::shared_ptr<shared_state>& self) {
            self->acceptor.async_accept([self](boost::system::error_code error, boost::asio::ip::tcp::socket socket) {
                if (self->stopped) return;
                if (error) {
                    // The usual cause is too many open files, so retry after a delay.
                    self->retry.expires_after(std::chrono::milliseconds(100));
                    self->retry.async_wait([self](boost::system::error_code cancelled) {
                        if (!cancelled && !self->stopped) accept(self);
                    });
                    return;
                }
                // TCP keepalive detects clients whose machine has failed.
                tune_socket(socket.native_handle(), asio_streams_options{}.unacknowledged_max);
                if (self->sessions.size() >= connections_max) self->close_oldest_idle();
                std::make_shared<session>(std::move(socket), self)->read();
                accept(self);
            });
        }

        void close_oldest_idle() {
            static_assert(barriers_max < connections_max, "at the limit, some connection must be idle");
            (*std::ranges::find_if(sessions, [](const session* each) { return each->is_idle(); }))->close();
        }

        boost::asio::io_context& context;
        boost::asio::ip::tcp::acceptor acceptor;
        boost::asio::steady_timer retry;
        admin_hooks hooks;
        std::vector<std::string> host_names;
        bool is_loopback = false;
        std::list<session*> sessions;  ///< the open connections, in the order of their last answers
        std::size_t barriers = 0;
        bool stopped = false;
    };

    struct session : std::enable_shared_from_this<session> {
        session(boost::asio::ip::tcp::socket socket, std::shared_ptr<shared_state> shared)
            : stream_(std::move(socket)), shared_(std::move(shared)),
              place_(shared_->sessions.insert(shared_->sessions.end(), this)) {}
        ~session() {
            if (!closed_) shared_->sessions.erase(place_);
            if (!barrier_open_) return;
            --shared_->barriers;
            if (give_up_ && !shared_->stopped) give_up_();
        }

        void read() {
            parser_.emplace();
            parser_->body_limit(64 * 1024);
            stream_.expires_after(std::chrono::seconds(30));
            auto done = [self = this->shared_from_this()](boost::system::error_code error, std::size_t) {
                self->request_read(error);
            };
            boost::beast::http::async_read(stream_, buffer_, *parser_, std::move(done));
        }

        bool is_idle() const noexcept { return !barrier_open_; }

        void close() {
            closed_ = true;
            shared_->sessions.erase(place_);
            stream_.close();
        }

    private:
        void request_read(boost::system::error_code error) {
            using wrong = boost::beast::http::error;
            if (closed_) return;
            if (!error) return answer(parser_->release());
            keep_alive_ = false;
            if (error == wrong::body_limit)
                return fail(http_status::payload_too_large, "the request body is too large");
            if (error == wrong::header_limit || error == wrong::buffer_overflow)
                return fail(http_status::request_header_fields_too_large, "the request header is too large");
            // Answer only if something arrived that is not HTTP. Otherwise the connection was closed, broke or was
            // idle: just close it.
            if (error == wrong::end_of_stream || error == wrong::partial_message) return;
            if (error.category() == make_error_code(wrong::bad_method).category())
                return fail(http_status::bad_request, "not an HTTP request");
        }

        void answer(const request& asked) {
            namespace http = boost::beast::http;
            keep_alive_ = asked.keep_alive();
            header_only_ = asked.method() == http::verb::head;
            const std::string target(asked.target());
            const std::string path = target.substr(0, target.find('?'));
            if (shared_->stopped) return fail(http_status::service_unavailable, "the node is stopping");
            const std::string host(asked[http::field::host]), origin(asked[http::field::origin]);
            if (shared_->is_loopback && path != "/healthz" && detail::is_foreign_host(host, shared_->host_names))
                return fail(http_status::forbidden,
                            "the Host " + host +
                                " is not a name of this node: use its IP address, or allow the name (--admin-host)");
            const bool has_origin = asked.count(http::field::origin) != 0;
            if (asked.method() == http::verb::post && has_origin && detail::is_foreign_origin(origin, host))
                return fail(http_status::forbidden, "a page of another site may not send this request");
            if (path == "/status" || path == "/healthz") {
                if (asked.method() != http::verb::get && asked.method() != http::verb::head)
                    return fail(http_status::method_not_allowed, "use GET", "GET, HEAD");
                return path == "/status" ? respond(http_status::ok, to_json(shared_->hooks.status())) : health();
            }
            const bool accepts = path == "/accept-removals", restores = path == "/restore-removals";
            if (path != "/barrier" && !accepts && !restores)
                return fail(http_status::not_found,
                            "no such page; use /status, /healthz, /barrier, /accept-removals or /restore-removals");
            if (asked.method() != http::verb::post) return fail(http_status::method_not_allowed, "use POST", "POST");
            // Ignoring "?path=x" would decide all paths.
            if ((accepts || restores) && target != path)
                return fail(http_status::bad_request, path + " takes no query: send the path as the body");
            if (accepts || restores)
                return decide_removals(asked.body(), accepts ? removal_choice::accept : removal_choice::restore);
            barrier(target == path ? std::string() : target.substr(path.size() + 1), asked.body());
        }

        void health() {
            const node_status s = shared_->hooks.status();
            const bool good = s.leader != no_node && s.works();
            const std::string why = s.waiting_for.empty() ? "no leader" : "waiting for " + s.waiting_for;
            if (good) return respond(http_status::ok, R"({"ok":true})");
            fail(http_status::service_unavailable, why);
        }

        void decide_removals(const std::string& path, removal_choice choice) {
            auto& decide = shared_->hooks.removals;
            std::size_t paths = decide ? decide(path, choice) : 0;
            const std::string unescaped = path_shown_as(path);
            if (decide && paths == 0 && unescaped != path) paths = decide(unescaped, choice);
            respond(http_status::ok, "{\"paths\":" + std::to_string(paths) + "}");
        }

        void barrier(const std::string& query, const std::string& body) {
            detail::barrier_parameters given;
            // Beside a query the body is ignored, unless that would lose `all`.
            const bool reads_body = query.empty() || body.find("all") != std::string::npos;
            if ((reads_body && !given.read(body)) || !given.read(query) || given.timeout_ms > timeout_ms_max)
                return fail(http_status::bad_request,
                            "timeout_ms must be a number of milliseconds, and all must be true or false");
            auto& hooks = shared_->hooks;
            if (given.all && !hooks.open_scoped_barrier)
                return fail(http_status::bad_request, "this node has no barrier for all members");
            if (shared_->barriers >= barriers_max)
                return fail(http_status::service_unavailable, "too many barriers are open: wait for one to end");
            stream_.expires_never();
            ++shared_->barriers;
            barrier_open_ = true;
            // The barrier holds only a weak pointer; the pending read keeps the session alive. So the connection is
            // freed as soon as the client disconnects.
            auto done = [session = this->weak_from_this()](const barrier_result& result) {
                if (const auto self = session.lock()) self->barrier_ended(result);
            };
            watch_client();
            const duration timeout = std::chrono::milliseconds(given.timeout_ms);
            const auto scope = given.all ? barrier_scope::all_members : barrier_scope::reachable_nodes;
            if (hooks.open_scoped_barrier) give_up_ = hooks.open_scoped_barrier(timeout, scope, std::move(done));
            else if (hooks.open_barrier) give_up_ = hooks.open_barrier(timeout, std::move(done));
            else hooks.barrier(timeout, std::move(done));
        }

        /// Reads while a barrier is open, to notice when the client disconnects. Received data are kept
        /// for the next request.
        void watch_client() {
            static constexpr std::size_t step = 4096;
            if (buffer_.size() + step > buffer_.max_size()) return;
            stream_.async_read_some(buffer_.prepare(step), [self = this->shared_from_this()](
                                                               boost::system::error_code error, std::size_t count) {
                self->buffer_.commit(count);
                if (self->barrier_result_) self->send_barrier_result();
                else if (!error) self->watch_client();
                else if (error == boost::asio::error::eof) self->ask_whether_client_left();
            });
        }

        /// The client has closed its sending side. Either it is gone, or it still waits for the answer. Sending the
        /// first byte of the answer finds out: if the client is gone, its system resets the connection.
        void ask_whether_client_left() {
            static constexpr char first = 'H';
            keep_alive_ = false;
            first_byte_sent_ = true;
            boost::system::error_code error;
            stream_.socket().write_some(boost::asio::buffer(&first, 1), error);
            if (error) return;
            stream_.socket().async_wait(boost::asio::ip::tcp::socket::wait_error,
                                        [self = this->shared_from_this()](boost::system::error_code) {
                                            if (self->barrier_result_) self->send_barrier_result();
                                        });
        }

        void barrier_ended(const barrier_result& result) {
            barrier_result_ = result;
            stream_.cancel();  // ends the pending read or wait, which then sends the answer
        }

        void send_barrier_result() {
            barrier_open_ = false;
            --shared_->barriers;
            const barrier_result result = *std::exchange(barrier_result_, std::nullopt);
            respond(result.ok ? http_status::ok : http_status::gateway_timeout, to_json(result));
        }

        void fail(http_status status, const std::string& why, const char* allow = nullptr) {
            respond(status, error_json(why), allow);
        }

        void respond(http_status status, std::string body, const char* allow = nullptr) {
            namespace http = boost::beast::http;
            shared_->sessions.splice(shared_->sessions.end(), shared_->sessions, place_);
            response_ = response(status, 11);
            response_.set(http::field::server, "lockstep");
            response_.set(http::field::content_type, "application/json");
            if (allow) response_.set(http::field::allow, allow);
            response_.keep_alive(keep_alive_);
            response_.body() = std::move(body);
            response_.prepare_payload();
            if (header_only_) response_.body().clear();
            stream_.expires_after(std::chrono::seconds(30));
            auto written = [self = this->shared_from_this()](boost::system::error_code error, std::size_t) {
                if (!error && self->keep_alive_) return self->read();
                boost::system::error_code ignored;
                self->stream_.socket().shutdown(boost::asio::ip::tcp::socket::shutdown_send, ignored);
            };
            if (!first_byte_sent_) return http::async_write(stream_, response_, std::move(written));
            std::ostringstream text;
            text << response_;
            rest_ = text.str().substr(1);
            boost::asio::async_write(stream_, boost::asio::buffer(rest_), std::move(written));
        }

        boost::beast::tcp_stream stream_;
        std::shared_ptr<shared_state> shared_;
        std::list<session*>::iterator place_;  ///< in shared_->sessions, until close()
        boost::beast::flat_buffer buffer_{128 * 1024};
        std::optional<boost::beast::http::request_parser<boost::beast::http::string_body>> parser_;
        response response_;
        std::string rest_;                              ///< the rest of the answer, after its first byte
        std::optional<barrier_result> barrier_result_;  ///< result of the barrier, until it is sent
        unique_function<void()> give_up_;  ///< ends the open barrier; empty if the node does not support that
        bool closed_ = false;
        bool barrier_open_ = false;
        bool first_byte_sent_ = false;
        bool keep_alive_ = false;
        bool header_only_ = false;
    };

    std::shared_ptr<shared_state> shared_;
};

}  // namespace lockstep
