// The files of the trace viewer (sim/view) by name. sim/view/embed.cmake embeds them in the program.
#pragma once

#include <map>
#include <string_view>

namespace lockstep::sim::commands {

extern const std::map<std::string_view, std::string_view> view_page;

}  // namespace lockstep::sim::commands
