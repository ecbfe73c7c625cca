// The history of a node: connects its parts, and answers its readers. Runs on the event loop.
//
//   applied commands ──► recorder ──► archive ──► past_trees, record_pages
//   collection ──► retention ──► survey          purge_calls ──► the log ──► eraser
#pragma once

#include <lockstep/folder/history/eraser.hpp>
#include <lockstep/folder/history/past_contents.hpp>
#include <lockstep/folder/history/past_trees.hpp>
#include <lockstep/folder/history/purge_calls.hpp>
#include <lockstep/folder/history/record_pages.hpp>
#include <lockstep/folder/history/retention.hpp>
#include <lockstep/folder/history/thin_contents.hpp>

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::history {

class service final : public reader {
public:
    /// `directory` is the replicated one, and `part` is what it holds of the tree.
    LOCKSTEP_DECL service(host& node, std::unique_ptr<files> place, const options& limits, std::string directory,
                          const folder::tree_part& part = {});
    service(const service&) = delete;
    service& operator=(const service&) = delete;
    ~service() = default;

    /// Call once the snapshot is loaded and the log is open. `done` may run inside the call.
    LOCKSTEP_DECL void start(log_index log_end, unique_function<void()> done);
    LOCKSTEP_DECL void close();
    /// `is_directory_full`: the replicated directory lacks room. `arrived` matters only if has_followers().
    /// Returns whether a collection is due.
    [[nodiscard]] LOCKSTEP_DECL bool turn(bool is_directory_full, const arrivals& arrived);
    bool has_followers() const noexcept { return pages_.has_followers(); }

    // The node drives these parts.
    recorder& recording() noexcept { return records_; }
    retention& retaining() noexcept { return retention_; }
    eraser& erasing() noexcept { return eraser_; }
    purge_calls& purging() noexcept { return purges_; }

    std::vector<std::string> warnings() const { return retention_.doubts(); }
    /// The size of the old chunks that are kept.
    std::uint64_t chunk_bytes() const noexcept { return retention_.chunk_bytes(); }
    void check_invariants() const { records_.check_invariants(); }

    /// Up to which index this node has carried out the purges.
    log_index purged() const noexcept { return eraser_.purged(); }
    /// Call when purged() has changed. `obstacles` tell a person why the directory may keep purged contents.
    LOCKSTEP_DECL void erased(const std::vector<std::string>& obstacles);
    /// See purge_result::left. `obstacles` are those of a purge that this node has carried out.
    LOCKSTEP_DECL std::string left_by_purge(std::vector<std::string> obstacles) const;
    LOCKSTEP_DECL void peer_holds(node_id peer, const holdings_answer& answer);

    LOCKSTEP_DECL extent range() const override;
    LOCKSTEP_DECL void records(record_query query, unique_function<void(record_page)> done) override;
    LOCKSTEP_DECL unique_function<void()> follow(log_index after, std::string path, duration patience,
                                                 unique_function<void(record_page)> done) override;
    LOCKSTEP_DECL void tree_at(moment at, unique_function<void(past_tree)> done) override;
    LOCKSTEP_DECL void open(const folder::entry& file, unique_function<void(past_content)> done) override;
    LOCKSTEP_DECL void open_copy(const folder::entry& file, unique_function<void(past_content)> done) override;
    LOCKSTEP_DECL void trim(unique_function<void()> done) override;
    LOCKSTEP_DECL void purge(std::string path, duration timeout, unique_function<void(purge_result)> done) override;
    void catch_up(unique_function<void(bool)> done) override { host_.catch_up(alive_.guard(std::move(done))); }

private:
    template <class Answer>
    void refuse(unique_function<void(Answer)> done) {
        const refusal why = is_enabled_ ? refusal::busy : refusal::too_old;
        host_.post(alive_.guard([then = std::move(done), why] { then(Answer{why}); }));
    }

    host& host_;
    const bool is_enabled_;
    const bool has_part_;
    const std::string directory_;
    bool shares_disk_ = false;  ///< with the replicated directory
    recorder records_;
    retention retention_;
    past_trees trees_;
    past_contents contents_;
    thin_contents thin_{host_, records_};
    record_pages pages_;
    eraser eraser_;
    purge_calls purges_;
    lifetime alive_;
};

}  // namespace lockstep::history

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/history/impl/service.ipp>
#endif
