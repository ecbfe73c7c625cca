#pragma once

#include <lockstep/folder/history/service.hpp>

namespace lockstep::history {
namespace detail {

inline std::string joined_reasons(const std::vector<std::string>& reasons) {
    std::string text;
    for (const std::string& reason : reasons) text += (text.empty() ? "" : "; ") + reason;
    return text;
}

}  // namespace detail

LOCKSTEP_DECL service::service(host& node, std::unique_ptr<files> place, const options& limits, std::string directory,
                               const folder::tree_part& part)
    : host_(node), is_enabled_(limits.enabled), has_part_(!part.is_whole()), directory_(std::move(directory)),
      records_(node, std::make_shared<archive>(std::move(place), limits.segment_bytes)),
      retention_(node, records_, limits), trees_(node, records_), contents_(node), pages_(node, records_, part),
      purges_(node, records_) {}

LOCKSTEP_DECL void service::start(log_index log_end, unique_function<void()> done) {
    if (!is_enabled_) return done();
    records_.open(log_end, [this, log_end, then = std::move(done)](log_index purged_before) {
        eraser_.begin(purged_before);
        retention_.begin(log_end);
        retention_.set_purged(purged_before);
        records_.run([directory = directory_](archive& a) { return a.place().is_on_disk_of(directory); },
                     [this](bool is_shared) { shares_disk_ = is_shared; });
        then();
    });
}

LOCKSTEP_DECL void service::close() {
    alive_.end();
    records_.close();
    retention_.close();
    contents_.close();
    thin_.close();
    purges_.close();
}

LOCKSTEP_DECL bool service::turn(bool is_directory_full, const arrivals& arrived) {
    if (!records_.is_open()) return false;
    const bool is_collection_due = retention_.turn(is_directory_full && shares_disk_);
    trees_.turn();
    thin_.turn();
    pages_.turn(arrived);
    return is_collection_due;
}

LOCKSTEP_DECL void service::peer_holds(node_id peer, const holdings_answer& answer) { thin_.handle(peer, answer); }

LOCKSTEP_DECL void service::erased(const std::vector<std::string>& obstacles) {
    const log_index index = purged();
    purges_.purged(host_.self(), index, detail::joined_reasons(obstacles));
    retention_.set_purged(index);
    trees_.forget();
    if (records_.is_open()) records_.run([index](archive& a) { a.note_purged(index); }, [] {});
}

/// The node that was asked for the purge lists its own open files as holders.
LOCKSTEP_DECL std::string service::left_by_purge(std::vector<std::string> obstacles) const {
    for (const kept_file& file : host_.kept_files())
        if (retention_.has_just_purged(file.hash)) obstacles.push_back("a program may have " + file.path + " open");
    return detail::joined_reasons(obstacles);
}

LOCKSTEP_DECL extent service::range() const {
    extent out = records_.range();
    out.newest = records_.newest();
    out.bytes += retention_.chunk_bytes();
    if (!records_.is_open()) out.oldest = out.newest;
    return out;
}

LOCKSTEP_DECL void service::records(record_query query, unique_function<void(record_page)> done) {
    if (records_.is_open()) pages_.read(std::move(query), {}, std::move(done));
    else refuse(std::move(done));
}

LOCKSTEP_DECL unique_function<void()> service::follow(log_index after, std::string path, duration patience,
                                                      unique_function<void(record_page)> done) {
    if (records_.is_open()) return pages_.follow(after, std::move(path), patience, std::move(done));
    refuse(std::move(done));
    return [] {};
}

LOCKSTEP_DECL void service::tree_at(moment at, unique_function<void(past_tree)> done) {
    if (!records_.is_open()) return refuse(std::move(done));
    host_.post(alive_.guard([this, at, then = std::move(done)]() mutable { trees_.find(at, std::move(then)); }));
}

LOCKSTEP_DECL void service::open(const folder::entry& file, unique_function<void(past_content)> done) {
    if (!records_.is_open()) return refuse(std::move(done));
    if (!file.manifest.empty() && (has_part_ || host_.may_be_thin(file.size)))
        return thin_.open(file, thin_contents::sources::any, std::move(done));
    host_.post(alive_.guard([this, file, then = std::move(done)]() mutable { contents_.open(file, std::move(then)); }));
}

LOCKSTEP_DECL void service::open_copy(const folder::entry& file, unique_function<void(past_content)> done) {
    const bool is_thin = !file.manifest.empty() && host_.may_be_thin(file.size) && host_.lacks_spare(file.manifest);
    if (is_thin && records_.is_open()) thin_.open(file, thin_contents::sources::peers, std::move(done));
    else open(file, std::move(done));
}

LOCKSTEP_DECL void service::trim(unique_function<void()> done) {
    eraser_.trim(std::move(done));
    host_.turn_soon();
}

LOCKSTEP_DECL void service::purge(std::string path, duration timeout, unique_function<void(purge_result)> done) {
    purges_.add(std::move(path), timeout, std::move(done));
}

}  // namespace lockstep::history
