// Checks the options of a shared_folder before its node is made.
#pragma once

#include <lockstep/cluster/embed/option_checks.hpp>
#include <lockstep/folder/node/options.hpp>
#include <lockstep/folder/node/parts/rendezvous_options.hpp>
#include <lockstep/folder/tree/tree_part.hpp>

#include <algorithm>
#include <string>

namespace lockstep::embed {

inline std::string check_peers(const node_options& o, policy_traits traits) {
    if (o.peers.empty()) return {};
    if (!o.founders.empty()) return "founders: give either founders or peers, not both";
    if (o.id != no_node && std::ranges::contains(o.peers, o.id, &peer_address::node))
        return "peers: " + node_text(o.id) + " is this node; list only the others, or use founders";
    return check_members("peers", o.peers, raft::voters_max - 1, traits);
}

inline std::string check_limits(const node_options& o) {
    if (o.inline_max > 256 << 10) return "inline_max: must not be more than 256 KiB";
    if (!content::well_formed(o.cuts))
        return "cuts: the sizes must be in the order 0 < min <= average <= max <= " +
               std::to_string(content::chunk_bytes_max) + ", with an average of at least " +
               std::to_string(content::chunk_average_min);
    if (o.upload_limit != 0 && o.upload_limit < upload_limit_min)
        return "upload_limit: must be 0, or at least " + std::to_string(upload_limit_min);
    if (o.rest_after < duration::zero()) return "rest_after: must not be negative";
    return check_above_zero({{"piece_bytes", o.piece_bytes > 0},
                             {"open_file_rate", o.open_file_rate > 0},
                             {"resend_after", o.resend_after > duration::zero()},
                             {"retry_after", o.retry_after > duration::zero()},
                             {"formation_interval", o.formation_interval > duration::zero()},
                             {"proposals_max", o.proposals_max > 0},
                             {"proposal_bytes_max", o.proposal_bytes_max > 0},
                             {"batch_actions_max", o.batch_actions_max > 0},
                             {"batch_bytes_max", o.batch_bytes_max > 0},
                             {"log_bytes_max", o.log_bytes_max > 0},
                             {"pack_bytes", o.pack_bytes > 0},
                             {"spares.check_every", o.spares.check_every > duration::zero()},
                             {"digest_interval", o.digest_interval > 0},
                             {"large_files_at_once", o.large_files_at_once > 0}});
}

inline std::string check_part(const node_options& o) {
    if (!o.only.empty() && !o.reader) return "only: needs the option reader";
    if (o.only.size() > folder::tree_part::tops_max)
        return "only: must not have more than " + std::to_string(folder::tree_part::tops_max) + " paths";
    const auto wrong = std::ranges::find_if_not(o.only, folder::valid_path);
    return wrong == o.only.end() ? "" : "only: \"" + *wrong + "\" is no path from the top, such as site/public";
}

/// One line that begins with the name of a wrong option, or an empty string.
inline std::string check_folder_options(const node_options& o, policy_traits traits) {
    const auto is_address = [traits](const std::string& name) { return check_address({}, name, traits).empty(); };
    if (!o.cluster.empty() && !traits.has_keys) return "cluster: needs tls_policies";
    return first_of({check_rendezvous_options(o, is_address), check_identity(o, traits), check_peers(o, traits),
                     check_raft(o.raft), check_limits(o), check_part(o)});
}

}  // namespace lockstep::embed
