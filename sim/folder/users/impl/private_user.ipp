#pragma once

#include <sim/folder/users/private_names.hpp>
#include <sim/folder/users/private_user.hpp>

#include <lockstep/folder/mirror/local/skip_reason.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <utility>

namespace lockstep::sim {

LOCKSTEP_DECL private_user::private_user(world& w, sim_disk& disk, node_id node, const scenario& run,
                                         edit_history& history, ignored_files& promises, ask_function why,
                                         std::function<void()> release)
    : world_(w), disk_(disk), node_(node), run_(run), promises_(promises), why_(std::move(why)),
      release_(std::move(release)), user_(w, disk, node, history, run.tuned.user),
      random_(w.fork("private user", node.value)) {}

LOCKSTEP_DECL void private_user::start() {
    const duration pause_max = std::max<duration>(2 * run_.tuned.user.pause_max, std::chrono::seconds(1));
    world_.after(draw(random_, duration(1000), pause_max), trace_kind::user, nullptr, node_.value, [this] {
        if (is_stopped_) return;
        act();
        start();
    });
}

LOCKSTEP_DECL void private_user::power_lost() {
    user_.power_lost();
    // Excuse: "A crash can leave files that look exactly like a user's work, so the node replicates them."
    promises_.set_edited(true);
}

LOCKSTEP_DECL bool private_user::remove_rules() {
    if (!has_rules_file()) return user_.idle();
    user_.edit([this] { remove_rules_file(); });
    return false;
}

LOCKSTEP_DECL void private_user::release_withheld(const mirror_status& status) {
    if (!user_.idle()) return;
    const auto lists = [&](sync::skip_reason why) {
        return std::ranges::contains(status.skipped.first, explain(why), &skipped_path::why);
    };
    const bool is_in_the_way = lists(sync::skip_reason::ignored_in_the_way);
    if (!status.ignore_error.empty() || is_in_the_way) remove_rules();
    // Only once the rule is gone for good, so that the checker judges the withheld files for as long as it can.
    if (!has_rules_file() && (is_in_the_way || lists(sync::skip_reason::withheld))) release();
}

LOCKSTEP_DECL void private_user::release() {
    promises_.releasing();
    release_();
}

LOCKSTEP_DECL void private_user::act() {
    if (!last_path_.empty() && random_.one_in(4))
        why_(last_path_, [this, path = last_path_, asked = world_.now()](path_state state) {
            promises_.explained(path, asked, state);
        });
    user_.edit([this] {
        promises_.set_edited(false);
        if (node_.value == 1 && !has_rules_file()) write_rules(true);
        else if (random_.one_in(4 * run_.nodes)) write_rules(!random_.one_in(3));
        else if (random_.one_in(16 * run_.nodes)) remove_rules_file();
        else if (random_.one_in(32)) release();
        else write_private();
    });
}

/// Each version is unique. No mix of two versions that a power failure leaves can match the names of other users.
LOCKSTEP_DECL void private_user::write_rules(bool is_on) {
    const std::string path(folder::ignore_file_name);
    const std::string text = std::string(is_on ? private_rule : "") + "# VERSION " + next_number() + "\n";
    const bool synced = random_.one_in(run_.tuned.user.synced_one_in);
    promises_.set_edited(true);
    if (random_.one_in(3)) user_.save_by_rename(path, shared_bytes::copy_of(text), synced);
    else user_.write_file(path, shared_bytes::copy_of(text), /*truncate=*/true, synced);
}

LOCKSTEP_DECL void private_user::remove_rules_file() {
    promises_.set_edited(true);
    user_.remove(std::string(folder::ignore_file_name));
}

LOCKSTEP_DECL void private_user::write_private() {
    const std::string name = std::string(private_prefix) + next_number() + ".own";
    const shared_bytes content = shared_bytes::copy_of("the content of " + name + "\n");
    promises_.making(name, content.view());
    const bool is_at_top = random_.one_in(3);
    last_path_ = folder::join(is_at_top ? std::string() : user_.some_path(/*directories=*/true), name);
    if (random_.one_in(4)) {
        user_.make_directory(last_path_);
        last_path_ += "/inner";
    }
    user_.write_file(last_path_, content, /*truncate=*/true, /*synced=*/!random_.one_in(4));
}

LOCKSTEP_DECL bool private_user::has_rules_file() const {
    return disk_.find(folder::join(run_.tuned.user.root, folder::ignore_file_name)) != nullptr;
}

LOCKSTEP_DECL std::string private_user::next_number() {
    return std::to_string(node_.value) + "-" + std::to_string(++written_);
}

}  // namespace lockstep::sim
