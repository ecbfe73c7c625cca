// The one instantiation of a shared folder's node for programs that define LOCKSTEP_COMPILED.
#pragma once

#include <lockstep/os/platform.hpp>

#ifndef LOCKSTEP_PORTABLE
#include <lockstep/folder/embed/make_folder.hpp>
#include <lockstep/standard_policies.hpp>

namespace lockstep::embed {

template made_node make_folder<standard_policies>(asio_runtime&, report_handler, const node_options&);

}  // namespace lockstep::embed
#endif
