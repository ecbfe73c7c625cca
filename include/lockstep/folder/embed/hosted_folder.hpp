// Carries out the calls of a `shared_folder` on its node's thread: checks arguments and limits, and chooses the errors.
#pragma once

#include <lockstep/cluster/embed/call.hpp>
#include <lockstep/cluster/embed/hosted_node.hpp>
#include <lockstep/folder/embed/hosted_locks.hpp>
#include <lockstep/folder/node/any_folder_node.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <optional>
#include <string>
#include <utility>

namespace lockstep {

struct file_version {
    history::refusal refused = history::refusal::none;
    std::string bytes{};  ///< of a link: its target
};

namespace embed {

struct folder_place {
    asio_runtime* runtime = nullptr;
    std::string directory;
    std::string state_directory;
};

class hosted_folder : public hosted_node {
public:
    static constexpr std::size_t barriers_max = 1024;  ///< pending at a time
    static constexpr std::size_t readers_max = 1024;   ///< pending calls of changes()
    static constexpr std::size_t questions_max = 64;   ///< pending calls of why(), records(), tree() and content()

    std::optional<folder_place> place;  ///< set once the node has started, and so has locked its state directory
    std::shared_ptr<void> server;       ///< of shared_folder::async_serve(); destroyed before the node stops

    virtual any_folder_node& face() = 0;
    node_status status() { return face().status(); }

    void barrier(duration timeout, barrier_scope scope, const std::string& path, const call_ptr<barrier_result>& c) {
        if (!folder::is_tree_path(path)) return c->fail(errc::invalid_argument);
        if (!refusal_of(face().kind(), scope).empty()) return c->fail(errc::refused);
        if (is_full(barriers_, barriers_max)) return c->fail(errc::would_block);
        auto ended = [c, counted = barriers_](barrier_result result) {
            const errc cause = result.why == barrier_failure::late ? errc::timed_out : errc::needs_person;
            const error_code error = result.ok ? error_code() : cause;
            c->complete(error, std::move(result));
        };
        const auto number = face().barrier(timeout, std::move(ended), scope, {path});
        c->on_cancel = [this, number] { face().give_up_barrier(number); };
    }

    void changes(std::uint64_t cursor, const call_ptr<folder_changes>& c) {
        if (face().kind() == member_kind::witness) return c->fail(errc::refused);
        if (is_full(readers_, readers_max)) return c->fail(errc::would_block);
        const auto number = face().changes(
            cursor, [c, counted = readers_](folder_changes found) { c->complete({}, std::move(found)); });
        c->on_cancel = [this, number] { face().give_up_changes(number); };
    }

    virtual hosted_locks& locks() = 0;
    virtual void lock(const lock_options& wanted, const call_ptr<folder_lock>& c) = 0;
    void unlock(const folder_lock& held, const call_ptr<std::string>& c) { locks().unlock(held, c); }

    void decide_removals(const std::string& path, removal_choice choice, const call_ptr<std::size_t>& c) {
        if (!folder::is_tree_path(path)) return c->fail(errc::invalid_argument);
        if (face().kind() != member_kind::data && choice == removal_choice::accept) return c->fail(errc::refused);
        c->complete({}, face().decide_removals(path, choice));
    }

    void why(const std::string& path, const call_ptr<path_explanation>& c) {
        if (const error_code error = check_question(path)) return c->fail(error);
        face().why(path, [c, counted = questions_](path_explanation about) { c->complete({}, std::move(about)); });
    }

    void records(const history::record_query& query, const call_ptr<history::record_page>& c) {
        if (query.limit == 0 || query.limit > history::record_query::limit_max) return c->fail(errc::invalid_argument);
        if (const error_code error = check_question(query.path)) return c->fail(error);
        face().history().records(query, [c, counted = questions_](auto page) { answer(*c, std::move(page)); });
    }

    void tree(history::moment at, const call_ptr<history::past_tree>& c) {
        if (const error_code error = check_question({})) return c->fail(error);
        face().history().tree_at(at, [c, counted = questions_](auto past) { answer(*c, std::move(past)); });
    }

    void content(const std::string& path, history::moment at, std::size_t bytes_max, const call_ptr<file_version>& c) {
        if (const error_code error = check_question(path)) return c->fail(error);
        face().history().tree_at(at, [this, path, bytes_max, c, counted = questions_](const history::past_tree& past) {
            if (past.refused != history::refusal::none) return answer(*c, {past.refused});
            const auto id = past.tree.resolve(path);
            if (!id) return c->fail(errc::not_found);
            if (past.tree.is_directory(*id)) return c->fail(errc::is_a_directory);
            const folder::entry& file = *past.tree.find(*id);
            if (file.size > bytes_max) return c->fail(errc::too_large);
            face().history().open(file, [c, counted, size = file.size](history::past_content opened) {
                if (opened.refused != history::refusal::none) return answer(*c, {opened.refused});
                read_on(std::make_shared<reading>(reading{c, counted, std::move(opened.next), size, {}}));
            });
        });
    }

private:
    /// The work of each call holds a copy. So a cancelled call counts for as long as the node works on it.
    using counter = std::shared_ptr<bool>;

    struct reading {
        call_ptr<file_version> caller;
        counter counted;
        history::content_pieces next;
        std::uint64_t size;
        std::string bytes;
    };

    static bool is_full(const counter& calls, std::size_t most) { return std::cmp_greater(calls.use_count(), most); }

    error_code check_question(std::string_view path) {
        if (face().kind() == member_kind::witness) return errc::refused;
        if (!folder::is_tree_path(path)) return errc::invalid_argument;
        return is_full(questions_, questions_max) ? errc::would_block : error_code();
    }

    template <class Answer>
    static void answer(completion<Answer>& c, Answer given) {
        const errc cause = given.refused == history::refusal::busy ? errc::would_block : errc::not_found;
        const error_code error = given.refused == history::refusal::none ? error_code() : cause;
        c.complete(error, std::move(given));
    }

    static void read_on(const std::shared_ptr<reading>& r) {
        if (r->caller->is_done()) return;  // cancelled
        if (r->bytes.size() == r->size) return answer(*r->caller, {.bytes = std::move(r->bytes)});
        r->bytes.reserve(r->size);
        r->next([r](const std::optional<shared_bytes>& piece) {
            if (!piece || piece->empty()) return answer(*r->caller, {history::refusal::not_kept});
            r->bytes += as_text(piece->view());
            read_on(r);
        });
    }

    counter barriers_ = std::make_shared<bool>();
    counter readers_ = std::make_shared<bool>();
    counter questions_ = std::make_shared<bool>();
};

/// Defined in make_folder.hpp.
template <class Policies>
made_node make_folder(asio_runtime& rt, report_handler reports, const node_options& options);

}  // namespace embed
}  // namespace lockstep
