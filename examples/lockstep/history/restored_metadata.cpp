#include "restored_metadata.hpp"

#include <lockstep/folder/http/wording/json_fields.hpp>

namespace program {
namespace {

using lockstep::wording::is_true;
using lockstep::wording::text_of;

lockstep::folder::metadata_scope restored_scope(node_connection& node, bool may_set_owners) {
    const answer status = node.get("/status");
    lockstep::folder::metadata_scope scope{.xattrs = is_true(status.body, "xattrs")};
    for (const auto how : {lockstep::owner_matching::names, lockstep::owner_matching::numbers})
        if (may_set_owners && text_of(status.body, "owners") == to_string(how)) scope.owners = how;
    return scope;
}

/// Whether `present` has an owner, ACL or attribute whose former state `wanted` does not tell.
bool has_part_without_past(const lockstep::file_metadata& present, const lockstep::file_metadata& wanted) {
    const lockstep::file_metadata added = present.only(~wanted.known());
    return added.owner || (added.acls && *added.acls != lockstep::file_acls{}) ||
           (added.xattrs && !added.xattrs->empty());
}

}  // namespace

restored_metadata::restored_metadata(node_connection& node)
    : scope_(restored_scope(node, files_.may_set_owners())),
      accounts_(files_, scope_.owners, lockstep::sync::detail::lookup_wait::unlimited) {}

bool restored_metadata::is_same(const tree_item& present, const tree_item& wanted) {
    left_out_ |= present.metadata->differences(*wanted.metadata) & ~scope_.parts();
    lacks_past_ = lacks_past_ || has_part_without_past(present.metadata->only(scope_.parts()), *wanted.metadata);
    tree_item rest = present;
    rest.metadata = wanted.metadata;
    return rest == wanted && scope_.outdated(present.metadata, wanted.metadata) == 0;
}

lockstep::result<lockstep::file_metadata> restored_metadata::for_disk(const tree_item& wanted) {
    const lockstep::file_metadata& value = *wanted.metadata;
    const bool has_xattrs = value.xattrs && !value.xattrs->empty();
    left_out_ |= value.known() & ~scope_.parts() & ~(has_xattrs ? 0 : lockstep::xattrs_part);
    return accounts_.for_disk(value.only(scope_.parts()));
}

std::string restored_metadata::left_out_text() const {
    std::string text;
    const auto add = [&text](const char* remark) { text.append(text.empty() ? "" : "; ").append(remark); };
    if ((left_out_ & ~lockstep::xattrs_part) != 0)
        add("owners and ACLs are not restored: that needs root, and a node with --owners");
    if ((left_out_ & lockstep::xattrs_part) != 0)
        add("extended attributes are not restored: that needs a node with --xattrs");
    if (lacks_past_) add("some paths keep their owner, ACL or attributes: no node had sent the former ones");
    return text;
}

}  // namespace program
