// Checks the options `cluster`, `secret` and `reader_secret` of a folder_node.
#pragma once

#include <lockstep/folder/node/options.hpp>
#include <lockstep/folder/rendezvous/settings.hpp>

#include <string>

namespace lockstep {

/// One line that begins with the name of a wrong option, or an empty string. `is_address` judges one name.
template <class Predicate>
std::string check_rendezvous_options(const node_options& o, Predicate is_address) {
    if (o.cluster.empty() != o.secret.empty()) return "cluster: give both cluster and secret, or neither";
    if (o.secret.empty() && o.reader_secret.empty()) return {};
    const std::string name = o.secret.empty() ? "reader_secret" : "cluster";
    if (o.id != no_node) return name + ": is for a cluster with keys; leave id 0";
    if (o.listen.empty() && !o.reader) return "listen: must not be empty with " + name;
    if (!o.reader_secret.empty()) {
        if (o.reader) return "reader_secret: is for members; a reader gives it as its secret";
        if (o.reader_secret == o.secret) return "reader_secret: must differ from secret";
        if (auto wrong = rendezvous::check_secret(o.reader_secret); !wrong.empty()) return "reader_secret: " + wrong;
    }
    if (o.cluster.empty()) return {};
    if (!o.join.empty() || !o.peers.empty() || !o.founders.empty())
        return "cluster: cannot be combined with join, peers or founders";
    if (auto wrong = rendezvous::check_secret(o.secret); !wrong.empty()) return "secret: " + wrong;
    const std::string wrong = rendezvous::check_names(rendezvous::full_names(o.cluster, o.listen), is_address);
    return wrong.empty() ? wrong : "cluster: " + wrong;
}

}  // namespace lockstep
