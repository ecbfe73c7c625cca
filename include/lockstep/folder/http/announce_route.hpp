// POST /announce-rights: `lockstep restore` tells what the stand-ins of a path stand for. API: docs/http_api.md.
#pragma once

#include <lockstep/folder/http/admin_hooks.hpp>
#include <lockstep/folder/http/admin_route.hpp>
#include <lockstep/folder/tree/metadata.hpp>

#include <optional>
#include <string>
#include <utility>

namespace lockstep::detail {

/// Returns nothing unless a parameter holds an encoded owner, and at most ACLs beside it.
inline std::optional<file_metadata> accounts_in(const std::string& parameter) {
    byte_reader from(as_bytes(parameter));
    file_metadata value = folder::read_metadata(from);
    const bool is_valid = from.finished() && folder::well_formed(value) && value.owner && !value.xattrs;
    return is_valid ? std::optional(std::move(value)) : std::nullopt;
}

/// Lifetime: `hooks` must outlive the route.
inline admin_route announce_route(const admin_hooks& hooks) {
    auto react = [&hooks](const query& given, const http_request&) -> admin_reaction {
        if (!hooks.announce_rights)
            return admin_answer::failure(http_status::not_implemented, "this server takes no announcements");
        std::optional<sync::rights_announcement> rights;
        if (!given.text("real").empty()) {
            const auto mode = given.number("mode", 0), disk_mode = given.number("disk_mode", 0);
            const auto real = accounts_in(given.text("real")), on_disk = accounts_in(given.text("on_disk"));
            if (!mode || !disk_mode || *mode > 0777 || *disk_mode > 0777 || !real || !on_disk)
                return bad_request("these are no rights of a path");
            rights = {static_cast<std::uint32_t>(*mode), *real, static_cast<std::uint32_t>(*disk_mode), *on_disk};
        }
        const result<> taken = hooks.announce_rights(given.path(), std::move(rights));
        if (taken) return ok_answer();
        if (taken.error() == errc::already_exists)
            return admin_answer::failure(http_status::conflict, "the directory has these rights on this disk already");
        return busy_answer();
    };
    return {"/announce-rights",
            http_verb::post,
            admin_route::access::socket,
            {"path", "mode", "real", "disk_mode", "on_disk"},
            std::move(react)};
}

}  // namespace lockstep::detail
