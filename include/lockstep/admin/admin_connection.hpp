// One connection of the admin server: reads HTTP/1.1 requests, and sends their answers in order.
#pragma once

#include <lockstep/admin/admin_request.hpp>
#include <lockstep/admin/answer_text.hpp>
#include <lockstep/base/errc.hpp>

#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/basic_stream.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>

#include <list>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::detail {

class admin_connection;
using request_handler = unique_function<admin_reaction(const http_request&, admin_caller)>;

/// What the connections of one server share. It lives until the last of them has ended.
struct admin_connections {
    static constexpr std::size_t waits_max = 256;

    admin_connections(request_handler handler, const char* waiting) : react(std::move(handler)), waits_name(waiting) {}

    request_handler react;
    const char* waits_name;             ///< what waits, for a message
    std::list<admin_connection*> open;  ///< in the order of their last answers
    std::size_t waits = 0;              ///< requests that wait for the node, and streamed answers
    bool stopped = false;
};

/// Kept alive by its pending operation.
class admin_connection : public std::enable_shared_from_this<admin_connection> {
public:
    using protocol = boost::asio::generic::stream_protocol;

    admin_connection(protocol::socket socket, admin_caller caller, std::shared_ptr<admin_connections> all)
        : stream_(std::move(socket)), caller_(caller), all_(std::move(all)),
          place_(all_->open.insert(all_->open.end(), this)) {}
    ~admin_connection() {
        if (!closed_) all_->open.erase(place_);
        if (!waiting_) return;
        --all_->waits;
        if (give_up_ && !all_->stopped) give_up_();
    }

    void read() {
        parser_.emplace();
        parser_->header_limit(header_bytes_max);
        parser_->body_limit(body_bytes_max);
        stream_.expires_after(std::chrono::seconds(30));
        auto done = [self = shared_from_this()](error_code error, std::size_t) { self->request_read(error); };
        boost::beast::http::async_read(stream_, buffer_, *parser_, std::move(done));
    }

    bool is_idle() const noexcept { return !waiting_; }

    void close() {
        closed_ = true;
        all_->open.erase(place_);
        stream_.close();
    }

    /// Closes the connection if an answer is being streamed.
    void break_stream() {
        if (!pieces_) return;
        pieces_ = nullptr;
        stream_.close();
    }

    /// Closes the connection without the event loop, which may not run again. A request that waits first gets its answer,
    /// or else an error. Precondition: the server has stopped.
    void dismiss() {
        if (waiting_ && out_.empty() && !pieces_) {
            const admin_answer answer = awaited_ ? std::move(*awaited_) : stopping_answer();
            const std::string text = header_text(answer, /*keep_alive=*/false, /*is_chunked=*/false) + answer.body;
            error_code ignored;
            stream_.socket().non_blocking(true, ignored);
            stream_.socket().write_some(boost::asio::buffer(text) + (first_byte_sent_ ? 1 : 0), ignored);
        }
        stream_.close();
    }

private:
    static admin_answer stopping_answer() {
        return admin_answer::failure(http_status::service_unavailable, "the node is stopping");
    }

    /// Has room for the longest path, with every byte percent-encoded.
    static constexpr std::uint32_t header_bytes_max = 16 * 1024;
    static constexpr std::uint64_t body_bytes_max = 64 * 1024;

    void request_read(error_code error) {
        using wrong = boost::beast::http::error;
        if (closed_) return;
        if (!error) return handle(parser_->release());
        keep_alive_ = false;
        if (error == wrong::body_limit) return fail(http_status::payload_too_large, "the request body is too large");
        if (error == wrong::header_limit || error == wrong::buffer_overflow)
            return fail(http_status::request_header_fields_too_large, "the request header is too large");
        // Answer only if something arrived that is not HTTP. Otherwise the connection was closed, broke or was idle:
        // just close it.
        if (error == wrong::end_of_stream || error == wrong::partial_message) return;
        if (error.category() == make_error_code(wrong::bad_method).category())
            return fail(http_status::bad_request, "not an HTTP request");
    }

    void handle(const http_request& asked) {
        keep_alive_ = asked.keep_alive();
        knows_chunks_ = asked.version() >= 11;
        header_only_ = asked.method() == boost::beast::http::verb::head;
        if (all_->stopped) return respond(stopping_answer());
        auto reaction = all_->react(asked, caller_);
        if (auto* answer = std::get_if<admin_answer>(&reaction)) return respond(std::move(*answer));
        wait(std::get<admin_wait>(reaction));
    }

    /// Answers with an error if too many requests wait already.
    bool begin_waiting() {
        if (all_->waits >= admin_connections::waits_max) {
            fail(http_status::service_unavailable,
                 std::string("too many ") + all_->waits_name + " are open: wait for one to end");
            return false;
        }
        stream_.expires_never();
        ++all_->waits;
        waiting_ = true;
        return true;
    }

    void end_waiting() {
        waiting_ = false;
        --all_->waits;
        give_up_ = nullptr;
    }

    void wait(admin_wait& begin) {
        if (!begin_waiting()) return;
        watch_client();
        // The node holds only a weak pointer; the pending read keeps the connection alive. So it is freed as soon as the
        // client disconnects.
        give_up_ = begin([connection = weak_from_this()](admin_answer answer) {
            if (const auto self = connection.lock()) self->wait_ended(std::move(answer));
        });
    }

    /// Reads while a request waits, to notice when the client disconnects. Received data are kept for the next request.
    void watch_client() {
        static constexpr std::size_t step = 4096;
        if (buffer_.size() + step > buffer_.max_size()) return;
        stream_.async_read_some(buffer_.prepare(step),
                                [self = shared_from_this()](error_code error, std::size_t count) {
                                    self->buffer_.commit(count);
                                    if (self->awaited_) self->send_awaited();
                                    else if (!error) self->watch_client();
                                    else if (error == boost::asio::error::eof) self->ask_whether_client_left();
                                });
    }

    /// The client has closed its sending side. Either it is gone, or it still waits for the answer. Sending the first
    /// byte of the answer finds out: if the client is gone, its system resets the connection.
    void ask_whether_client_left() {
        static constexpr char first = 'H';
        keep_alive_ = false;
        first_byte_sent_ = true;
        error_code error;
        stream_.socket().write_some(boost::asio::buffer(&first, 1), error);
        if (error) return;
        stream_.socket().async_wait(protocol::socket::wait_error, [self = shared_from_this()](error_code) {
            if (self->awaited_) self->send_awaited();
        });
    }

    void wait_ended(admin_answer answer) {
        awaited_ = std::move(answer);
        stream_.cancel();  // ends the pending read or wait, which then sends the answer
    }

    void send_awaited() {
        end_waiting();
        respond(*std::exchange(awaited_, std::nullopt));
    }

    void fail(http_status status, const std::string& why) { respond(admin_answer::failure(status, why)); }

    void respond(admin_answer answer) {
        if (answer.takes_over) return answer.takes_over(stream_.release_socket());
        all_->open.splice(all_->open.end(), all_->open, place_);
        const bool is_streamed = answer.pieces && !header_only_;
        if (is_streamed && !begin_waiting()) return;
        if (answer.pieces && !answer.length && !knows_chunks_) keep_alive_ = false;  // closing ends the body
        is_chunked_ = answer.pieces && !answer.length && knows_chunks_;
        out_ = header_text(answer, keep_alive_, is_chunked_).substr(first_byte_sent_ ? 1 : 0);
        if (is_streamed) return begin_stream(std::move(answer));
        if (!header_only_) out_ += answer.body;
        stream_.expires_after(std::chrono::seconds(30));
        boost::asio::async_write(stream_, boost::asio::buffer(out_),
                                 [self = shared_from_this()](error_code error, std::size_t) { self->written(error); });
    }

    void written(error_code error) {
        out_ = std::string();
        if (!error && keep_alive_) return read();
        error_code ignored;
        stream_.socket().shutdown(protocol::socket::shutdown_send, ignored);
    }

    /// A stream has no time limit, since its reader may be a person at a pager. Between two pieces, only the wait for
    /// the client's departure keeps the connection alive.
    void begin_stream(admin_answer answer) {
        pieces_ = std::move(answer.pieces);
        auto left = [self = shared_from_this()](error_code error, auto...) {
            if (error != boost::asio::error::operation_aborted) self->break_stream();
        };
        if (answer.is_endless) stream_.socket().async_read_some(boost::asio::buffer(&unexpected_, 1), std::move(left));
        else stream_.socket().async_wait(protocol::socket::wait_error, std::move(left));
        write_piece();
    }

    void write_piece() {
        auto pull = [self = shared_from_this()](error_code error, std::size_t) {
            if (error || self->all_->stopped) return self->break_stream();
            if (!self->pieces_) return;
            self->out_ = std::string();
            self->pieces_([connection = self->weak_from_this()](body_piece piece) {
                if (const auto alive = connection.lock()) alive->send(std::move(piece));
            });
        };
        boost::asio::async_write(stream_, boost::asio::buffer(out_), std::move(pull));
    }

    /// May run inside `pieces_`, and so does not destroy it.
    void send(body_piece piece) {
        if (!pieces_) return;
        if (piece.next == body_piece::then::broken) return stream_.close();
        const bool is_last = piece.next == body_piece::then::end;
        out_ = is_chunked_ ? chunk_text(piece.bytes, is_last) : std::move(piece.bytes);
        if (!is_last) return write_piece();
        error_code ignored;
        stream_.socket().cancel(ignored);  // ends the wait of begin_stream()
        boost::asio::async_write(stream_, boost::asio::buffer(out_),
                                 [self = shared_from_this()](error_code error, std::size_t) {
                                     self->pieces_ = nullptr;
                                     self->end_waiting();
                                     self->written(error);
                                 });
    }

    boost::beast::basic_stream<protocol> stream_;
    admin_caller caller_;
    std::shared_ptr<admin_connections> all_;
    std::list<admin_connection*>::iterator place_;  ///< in all_->open, until close()
    boost::beast::flat_buffer buffer_{128 * 1024};
    std::optional<boost::beast::http::request_parser<boost::beast::http::string_body>> parser_;
    std::string out_;                            ///< what is being written
    unique_function<void(piece_taker)> pieces_;  ///< of the answer that is being streamed
    std::optional<admin_answer> awaited_;        ///< the answer to the waiting request, until it is sent
    unique_function<void()> give_up_;            ///< ends the wait; empty if the node does not support that
    char unexpected_ = 0;                        ///< what a client sends during an endless stream
    bool closed_ = false;
    bool waiting_ = false;
    bool first_byte_sent_ = false;
    bool keep_alive_ = false;
    bool header_only_ = false;
    bool knows_chunks_ = true;
    bool is_chunked_ = false;
};

}  // namespace lockstep::detail
